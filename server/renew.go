package server

import (
	"context"
	"time"

	"slipway/api/machine"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// renewFromDisk renews the certificate of this server before its replica starts, if it is due. The others refuse a
// certificate that has expired, and without them the replica does not apply the log that has the CA.
func (s *Server) renewFromDisk() {
	if !s.identity.Due(time.Now()) || !raftstore.HasState(raftDir(s.cfg)) {
		return
	}
	v, err := raftstore.ReadState(raftDir(s.cfg))
	if err == nil {
		s.stored.Store(v)
		err = s.renewWith(v)
	}
	if err != nil { // its certificate may still do
		s.notRenewed(err)
	}
}

// newestView returns the state of the replica, or what renewFromDisk has read while that is newer. A clock that was
// wrong at the start may be corrected before the others accept this server.
func (s *Server) newestView() *state.View {
	v := s.store.View()
	if stored := s.stored.Load(); stored != nil && stored.Index() > v.Index() {
		return stored
	}
	s.stored.Store(nil)
	return v
}

// renew signs a new certificate for this server. Every server can do that.
func (s *Server) renew(context.Context) error {
	if err := s.renewWith(s.newestView()); err != nil {
		return err
	}
	s.forward.Redial()
	return nil
}

// renewWith signs a new certificate for this server, with the CA of a state.
func (s *Server) renewWith(v *state.View) error {
	key, request, err := machine.NewRequest()
	if err != nil {
		return err
	}
	signer := &authority{view: func() *state.View { return v }, keyring: s.keyring, life: s.cfg.certificateLife()}
	cert, err := signer.certify(s.identity.Name(), machine.ServerHosts(s.cfg.GRPCAddr, s.cfg.HTTPAddr), request)
	if err != nil {
		return err
	}
	return s.identity.Replace(key, cert.Chain, cert.Trust)
}

func (s *Server) notRenewed(err error) {
	s.cfg.Log.Warn("certificate of this server not renewed", "err", err)
}
