package control

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/steps/rotation"
)

// ListAuthorities describes the rack's CAs, the one that signs first.
func (s *Server) ListAuthorities(ctx context.Context, _ *pb.ListAuthoritiesRequest) ([]api.Authority, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	return authorities(v), nil
}

// RotateAuthority starts to replace the CA that signs, or continues a replacement without some machines.
func (s *Server) RotateAuthority(ctx context.Context, r *pb.RotateAuthorityRequest) ([]api.Authority, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	var cmd state.Command = state.LeaveBehind{Machines: r.GetLeave()}
	if len(r.GetLeave()) > 0 {
		err = checkSkippable(v, r.GetLeave())
	} else {
		cmd, err = s.rotation(v)
	}
	if err == nil {
		_, err = s.propose(ctx, req, "authority", cmd)
	}
	if err != nil {
		return nil, err
	}
	return authorities(s.cfg.Store.View()), nil
}

// rotation returns the command that adds the new CA.
func (s *Server) rotation(v *state.View) (state.Command, error) {
	if s.cfg.NewAuthority == nil {
		return nil, api.Errorf(api.CodeUnavailable, "this server cannot create a rack CA")
	}
	if _, _, under := v.Replacing(); under {
		return nil, api.Errorf(api.CodeConflict, "the rack CA is being replaced already; see: slipway rack ca")
	}
	next, err := s.cfg.NewAuthority()
	return state.PutAuthority{Authority: next}, err
}

// checkSkippable returns an error if a replacement cannot continue without some machines: it does not wait for them, or
// the remaining servers would not be a majority.
func checkSkippable(v *state.View, leave []string) error {
	waited, lost := map[string]bool{}, map[string]bool{}
	for _, l := range rotation.MachinesBehind(v) {
		waited[l.Machine] = true
		lost[l.Machine] = !l.Waited
	}
	for _, m := range leave {
		if !waited[m] {
			return api.Errorf(api.CodeConflict,
				"the rack is not waiting for %.80q to replace its CA; see: slipway rack ca", m)
		}
		lost[m] = true
	}
	servers, left := 0, 0
	for one := range v.Servers() {
		servers++
		if !lost["server/"+one.ID] {
			left++
		}
	}
	if servers > 0 && 2*left <= servers {
		return api.Errorf(api.CodeConflict,
			"without %s, only %d of %d servers would be left, which is no majority; start them, and see: slipway rack servers",
			strings.Join(leave, ", "), left, servers)
	}
	return nil
}

// authorities describes the rack's CAs, the one that signs first. The machines that a replacement waits for
// are listed with the new CA.
func authorities(v *state.View) (out []api.Authority) {
	comes, _, _ := v.Replacing()
	for a := range v.Authorities() {
		one := api.Authority{Fingerprint: a.Fingerprint, Stage: a.Stage(), Created: a.Created, Since: a.Since,
			Certificate: string(a.Cert)}
		if block, _ := pem.Decode(a.Cert); block != nil {
			if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
				one.Until = cert.NotAfter
			}
		}
		if comes != nil && comes.Fingerprint == a.Fingerprint {
			one.Behind = rotation.MachinesBehind(v)
		}
		out = append(out, one)
	}
	order := []api.AuthorityStage{api.AuthoritySigning, api.AuthorityAdded, api.AuthorityLeaving}
	slices.SortStableFunc(out, func(a, b api.Authority) int {
		return slices.Index(order, a.Stage) - slices.Index(order, b.Stage)
	})
	return out
}
