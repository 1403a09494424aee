package control

import (
	"context"
	"time"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
	"slipway/server/dispatch/callers"
	"slipway/server/term"
	"slipway/server/troubles"
)

const (
	// refusalsEvery is how often the leader asks the nodes for refused calls. A large rack waits refusalsPerNode for
	// each node instead.
	refusalsEvery, refusalsPerNode = 10 * time.Second, 20 * time.Millisecond
)

// watchRefusals tells the troubles which calls between apps are being refused. It is a loop of the leader.
func (s *Server) watchRefusals(ctx context.Context) error {
	for pause := refusalsEvery; term.Sleep(ctx, pause); {
		v, nodes := s.cfg.Store.View(), 0
		for range v.Nodes() {
			nodes++
		}
		s.troubles.NoteRefusals(s.refusedCalls(ctx, v))
		pause = max(refusalsEvery, time.Duration(nodes)*refusalsPerNode)
	}
	return nil
}

// refusedCalls returns the calls that were refused lately, and would be refused again.
func (s *Server) refusedCalls(ctx context.Context, v *state.View) (all []troubles.Refusal) {
	if len(v.AppNames()) < 2 {
		return nil
	}
	ask := func(query string) []api.Call {
		reports, _ := askEachNode[isolation.Report](ctx, s.cfg.Agents, v, isolation.StreamKind, query, callsWhyMax)
		return callsIn(reports) // a node that does not answer has a trouble of its own
	}
	if len(ask(isolation.OnlyRefusals)) == 0 {
		return nil
	}
	p, _ := s.policy(v) // without a link that cannot be read, as nodes have it
	calls := callers.Judge(v, &p, ask(""))
	for _, c := range calls {
		if c.Refusal != "" && c.RefusedLately(s.cfg.Now()) {
			all = append(all, troubles.Refusal{Call: c, Cause: callers.Cause(&c), Shared: callers.Shared(v, c.Callee()),
				Confined: p.Apps[c.FromApp].Confined, Allow: callers.AllowList(&p, calls, c.Callee()),
				Isolated: p.Service(api.ServiceKey{App: c.FromApp, Service: c.FromService}).Isolated})
		}
	}
	return all
}
