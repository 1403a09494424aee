package server

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/peers/forward"
	"slipway/server/term"
	"slipway/server/troubles"
)

const (
	// trustRetry is the wait after this server failed to renew its certificate or to report it.
	trustRetry = time.Second
	// recheckLinks is how often open connections from other servers are checked again.
	recheckLinks = 10 * time.Second
	// reportMax is the longest that the answer to a machine's report may take.
	reportMax = 10 * time.Minute
)

// trust notifies waiting callers when machines should have another certificate or other trusted CAs.
type trust struct {
	mu      sync.Mutex
	moved   chan struct{} // closed and replaced
	issuer  string
	trusted []string
}

// set records which CA should have signed the machines' certificates, and which ones they should trust.
func (t *trust) set(issuer string, trusted []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.moved != nil && t.issuer == issuer && slices.Equal(t.trusted, trusted) {
		return
	}
	if t.moved != nil {
		close(t.moved)
	}
	t.moved, t.issuer, t.trusted = make(chan struct{}), issuer, trusted
}

// current returns what set recorded, and a channel that is closed when it changes.
func (t *trust) current() (issuer string, trusted []string, moved <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.issuer, t.trusted, t.moved
}

// keepTrust follows the replacement of the rack CA, until ctx ends. It wakes the machines that wait for news,
// renews this server's certificate if it is from the wrong CA, and tells the leader which certificate and
// trusted CAs this server has.
func (s *Server) keepTrust(ctx context.Context) error {
	again := time.NewTimer(0)
	defer again.Stop()
	recheck := time.NewTicker(recheckLinks)
	defer recheck.Stop()
	// The loop reads the view, so it does not need the changes themselves.
	_, updates := s.store.Follow(ctx, func(state.Changes) state.Changes { return state.Changes{} })
	for {
		if s.link != nil {
			s.link.Recheck()
		}
		if err := s.followTrust(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Log.Debug("change of the rack CA not applied yet", "err", err)
			again.Reset(trustRetry)
		}
		for settled := false; !settled; {
			select {
			case <-ctx.Done():
				return nil
			case <-again.C:
				settled = true
			case <-recheck.C:
				settled = true
			case _, ok := <-updates:
				if !ok {
					return nil
				}
				settled = s.trustOutdated()
			}
		}
	}
}

// trustOutdated reads the newest state, and reports whether this server has to renew its certificate or its trusted
// CAs.
func (s *Server) trustOutdated() bool {
	issuer, trusted := expectedTrust(s.newestView())
	s.trust.set(issuer, trusted)
	have, all := s.identity.Holds()
	return have != issuer || !slices.Equal(all, trusted)
}

// followTrust renews this server's certificate and trusted CAs if necessary, and makes sure that the leader
// knows them.
func (s *Server) followTrust(ctx context.Context) error {
	v := s.store.View()
	if v.Rack().ClusterID == "" {
		return api.Errorf(api.CodeUnavailable, "this replica does not know its rack yet")
	}
	if s.trustOutdated() {
		if s.leaderID() == "" { // the state may be that of an old snapshot, with a CA that nobody trusts any more
			return api.Errorf(api.CodeUnavailable, "the rack has no leader")
		}
		if err := s.renew(ctx); err != nil {
			return err
		}
	}
	issuer, trusts := s.identity.Holds()
	h := state.Holding{Machine: "server/" + s.identity.Name().ID, Issuer: issuer, Trusts: trusts}
	from, until := s.identity.Life()
	s.guard.Saw(h.Machine, from, until)
	// While its renewal is due, the report shows the certificate to the leader, which warns if that lasts.
	if known, ok := v.Holding(h.Machine); ok && known.Equal(&h) && !s.identity.Due(time.Now()) {
		return nil
	}
	if s.store.IsLeader() {
		return s.recordTrust(ctx, h)
	}
	addr := s.leaderAddr()
	if addr == "" {
		return api.Errorf(api.CodeUnavailable, "the rack has no leader")
	}
	conn, err := s.forward.Connect(addr)
	if err != nil {
		return err
	}
	defer conn.Calls.Done()
	ctx, cancel := context.WithTimeout(ctx, forward.LeaderWait)
	defer cancel()
	_, err = pb.NewMachinesClient(conn).Report(ctx, &pb.ReportRequest{Issuer: issuer, Trusts: trusts})
	return pb.FromError(err)
}

// recordTrust stores which certificate and trusted CAs a machine has, if that has changed.
func (s *Server) recordTrust(ctx context.Context, h state.Holding) error {
	if known, ok := s.store.View().Holding(h.Machine); ok && known.Equal(&h) {
		return nil
	}
	_, err := term.Propose(ctx, s.store,
		state.Entry{At: time.Now(), Actor: h.Machine, Command: state.PutHolding{Holding: h}})
	return err
}

// Report receives which CA signed the certificate of a machine and which ones it trusts. It answers when that
// should change, or when the time of the request is over.
func (m machines) Report(ctx context.Context, r *pb.ReportRequest) (*pb.ReportReply, error) {
	s := m.server
	if !s.store.IsLeader() {
		addr := s.leaderAddr()
		_ = grpc.SetTrailer(ctx, metadata.Pairs(pb.LeaderKey, addr)) // fails only if the call is over
		return nil, pb.Error(api.Errorf(api.CodeNotLeader, "this server does not lead the rack, %s does", addr))
	}
	who, _ := auth.Caller(ctx)
	h := state.Holding{Machine: who.Name, Issuer: r.Issuer, Trusts: slices.Sorted(slices.Values(r.Trusts))}
	over := time.NewTimer(min(time.Duration(max(r.WaitMs, 0))*time.Millisecond, reportMax))
	defer over.Stop()
	s.trustOutdated()
	err := s.recordTrust(ctx, h)
	for waits := true; waits && api.CodeOf(err) == api.CodeNotFound; { // the node may register soon
		select {
		case <-ctx.Done():
			return nil, pb.Error(ctx.Err())
		case <-over.C:
			waits = false
		case <-time.After(trustRetry):
			err = s.recordTrust(ctx, h)
		}
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	for {
		issuer, trusted, moved := s.trust.current()
		if issuer != h.Issuer || !slices.Equal(trusted, h.Trusts) {
			return &pb.ReportReply{Issuer: issuer, Trusts: trusted, Trust: s.authority.trust()}, nil
		}
		select {
		case <-ctx.Done():
			return nil, pb.Error(ctx.Err())
		case <-over.C:
			return &pb.ReportReply{Issuer: issuer, Trusts: trusted, Trust: s.authority.trust()}, nil
		case <-moved:
		}
	}
}

// checkRemoved reports why a machine must not connect although its certificate is valid: it was removed.
func checkRemoved(v *state.View, name machine.Name) error {
	if name.Role == machine.RoleServer && v.ServerRemoved(name.ID) {
		return auth.ServerRemoved(name.ID)
	}
	return nil
}

// closeStaleConns closes a machine's connection after a request, if the machine has replaced the connection's
// certificate or is about to. Its next request then comes over a new connection.
func (s *Server) closeStaleConns(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
			chain := r.TLS.VerifiedChains[0]
			leaf := chain[0]
			late := leaf.NotBefore.Add(leaf.NotAfter.Sub(leaf.NotBefore) / 3 * 2)
			if issuer, _ := s.identity.Holds(); machine.Fingerprint(chain[len(chain)-1]) != issuer || time.Now().After(late) {
				w.Header().Set("Connection", "close")
			}
		}
		next.ServeHTTP(w, r)
	})
}

// sighting returns what this server has seen of a token, or of a machine's certificate.
func (s *Server) sighting(name string) troubles.Sighting {
	return troubles.Sighting(s.guard.Seen(name))
}
