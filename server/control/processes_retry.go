package control

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// waitStarted waits until a one-off runs or has ended. If its node cannot start it, waitStarted follows the process
// that repeats it. A repetition that finds no node is stopped, or it would start long after its user has left.
func (s *Server) waitStarted(ctx context.Context, v *state.View, id api.ProcessID) (*api.Process, error) {
	for {
		p, err := s.waitProcess(ctx, v, id, func(p *api.Process) bool {
			return p.Observed.State >= api.StateRunning || p.Attempt > 0 && p.Run.Attached && p.Waiting != ""
		})
		if err != nil {
			return nil, err
		}
		if p.Observed.State == api.StatePending {
			stop := state.StopProcess{Process: p.ID, Cause: api.StopObsolete, Reason: p.Waiting}
			if err := term.Try(ctx, s.cfg.Store, s.cfg.Now, stop); err != nil {
				return nil, err
			}
			return nil, api.Errorf(api.CodeConflict,
				"the node of process %s could not start it, and no other node can take it: %s; see: slipway status",
				p.Run.First, p.Waiting)
		}
		v = s.cfg.Store.View()
		if id = v.LastAttempt(p).ID; id == p.ID {
			return p, nil
		}
	}
}
