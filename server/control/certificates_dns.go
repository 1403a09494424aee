package control

import (
	"context"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
)

const (
	// variablesMax limits the variables of a DNS provider, in bytes.
	variablesMax = 16 << 10
	// providerDomainsMax limits the domains of a DNS provider.
	providerDomainsMax = 1000
)

// ListDNSProviders lists the DNS providers with which the rack proves wildcards.
func (s *Server) ListDNSProviders(ctx context.Context, _ *pb.ListDNSProvidersRequest) ([]api.DNSProvider, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	list := []api.DNSProvider{}
	for p := range v.DNSProviders() {
		list = append(list, p.DNSProvider)
	}
	return list, nil
}

// PutDNSProvider stores a DNS provider. It does not call it; the next request for a wildcard does.
func (s *Server) PutDNSProvider(ctx context.Context, r *pb.PutDNSProviderRequest) (*api.DNSProvider, error) {
	variables, err := s.variables(ctx, r)
	if err != nil {
		return nil, err
	}
	size := 0
	for name, value := range variables {
		size += len(name) + len(value)
	}
	if size > variablesMax || len(r.GetDomain()) > providerDomainsMax {
		return nil, api.Errorf(api.CodeExhausted,
			"a DNS provider has up to %d bytes of variables and %d domains", variablesMax, providerDomainsMax)
	}
	if err := s.cfg.CheckDNSProvider(r.GetName(), variables); err != nil {
		return nil, err
	}
	record := state.DNSProvider{DNSProvider: api.DNSProvider{
		Name: r.GetName(), Variables: slices.Sorted(maps.Keys(variables)),
	}}
	for _, d := range r.GetDomain() {
		d = strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(d, "*."), "."))
		if err := manifest.CheckHost(d); err != nil {
			return nil, err
		}
		record.Domains = append(record.Domains, d)
	}
	if err := s.secrets.SealDNSProvider(&record, variables); err != nil {
		return nil, err
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "DNS provider", state.PutDNSProvider{Provider: record})
	return document(record.DNSProvider, err)
}

// variables returns the variables that a provider gets.
func (s *Server) variables(ctx context.Context, r *pb.PutDNSProviderRequest) (map[string]string, error) {
	if !r.GetKeep() {
		return r.GetVariables(), nil
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	kind, _, _ := strings.Cut(r.GetName(), "-")
	var base *state.DNSProvider
	for p := range v.DNSProviders() {
		if same, _, _ := strings.Cut(p.Name, "-"); p.Name == r.GetName() || same == kind && base == nil {
			base = p
		}
	}
	next := map[string]string{}
	if base != nil {
		if next, err = s.secrets.DNSProvider(base); err != nil {
			return nil, err
		}
	}
	maps.Copy(next, r.GetVariables())
	maps.DeleteFunc(next, func(_, value string) bool { return value == "" })
	return next, nil
}

// RemoveDNSProvider makes the rack forget a DNS provider.
func (s *Server) RemoveDNSProvider(ctx context.Context, r *pb.RemoveDNSProviderRequest) error {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "DNS provider", state.RemoveDNSProvider{Name: r.GetName()})
	return err
}
