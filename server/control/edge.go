package control

import (
	"cmp"
	"context"
	"net/netip"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/steps/certificates"
	"slipway/server/steps/edge"
)

// The TTL of DNS records that follow the routers. All providers allow the default.
const ttlDefault, ttlMax = time.Minute, time.Hour

// GetEdge returns the floating addresses, and the DNS names that follow the routers.
func (s *Server) GetEdge(ctx context.Context, _ *pb.GetEdgeRequest) (*api.Edge, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	e := api.Edge{Floating: []api.FloatingStatus{}, Names: []api.DNSName{}}
	for f := range v.AllFloating() {
		e.Floating = append(e.Floating, edge.Status(v, f))
	}
	for name := range v.DNSNames() {
		e.Names = append(e.Names, *name)
	}
	return &e, nil
}

// PutAddress stores a floating address or a DNS name.
func (s *Server) PutAddress(ctx context.Context, r *pb.PutAddressRequest) error {
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	cmd, err := addressCommand(v, r)
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "address", cmd)
	}
	return err
}

// addressCommand checks a request for a floating address or a DNS name, and returns its command.
func addressCommand(v *state.View, r *pb.PutAddressRequest) (state.Command, error) {
	pool := cmp.Or(api.PoolName(r.GetPool()), api.DefaultPool)
	if err := checkRouters(v, pool); err != nil {
		return nil, err
	}
	address, isIP := storedAddress(r.GetAddress())
	if isIP && (r.GetTtlMs() != 0 || r.GetAdopt()) {
		return nil, api.Errorf(api.CodeInvalid, "%s is an IP address, and --ttl and --adopt are for DNS names", address)
	} else if isIP {
		return state.PutFloating{Addr: address, Pool: pool}, nil
	}
	if strings.ContainsAny(address, ":/") || strings.Trim(address, "0123456789.") == "" {
		return nil, api.Errorf(api.CodeInvalid,
			"%.80q is no IP address; write one such as 192.0.2.50, without a port or the length of a prefix", address)
	}
	if err := manifest.CheckHost(address); err != nil {
		return nil, err
	}
	ms := cmp.Or(r.GetTtlMs(), ttlDefault.Milliseconds())
	if ms < 0 || ms > ttlMax.Milliseconds() || ms%1000 != 0 {
		return nil, api.Errorf(api.CodeInvalid, "%s: the TTL must be whole seconds, from 1s to 1h", address)
	}
	if certificates.ProviderOf(v, address) == nil {
		return nil, api.Errorf(api.CodeConflict,
			"the rack has no DNS provider for %s; set one first: slipway rack certs dns set PROVIDER", address)
	}
	ttl := time.Duration(ms) * time.Millisecond
	return state.PutDNSName{Name: api.DNSName{Name: address, Pool: pool, TTL: ttl, Adopt: r.GetAdopt()}}, nil
}

// checkRouters returns an error if no node of a pool has a router.
func checkRouters(v *state.View, pool api.PoolName) error {
	for n := range v.Nodes() {
		if n.Pool == pool && n.Router {
			return nil
		}
	}
	return api.Errorf(api.CodeConflict, "pool %.80q has no node with a router; name another with --pool: slipway nodes", pool)
}

// storedAddress returns an IP address or a host name as the state has it.
func storedAddress(text string) (stored string, isIP bool) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return addr.Unmap().String(), true
	}
	return strings.ToLower(strings.TrimSuffix(text, ".")), false
}

// RemoveAddress removes a floating address or a DNS name.
func (s *Server) RemoveAddress(ctx context.Context, r *pb.RemoveAddressRequest) error {
	address, _ := storedAddress(r.GetAddress())
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "address", state.RemoveAddress{Address: address})
	return err
}
