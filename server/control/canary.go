package control

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/steps/canary"
)

// canaryEvery is how often a watched deployment says anew what its canaries wait for.
const canaryEvery = time.Minute

// ContinueDeployment lets the next share of the clients move to the new release.
func (s *Server) ContinueDeployment(ctx context.Context, r *pb.AppRequest) (*api.Deployment, error) {
	if err := s.changeApp(ctx, r.GetApp(), r.GetRequestId(),
		state.ContinueCanary{App: api.AppName(r.GetApp())}); err != nil {
		return nil, err
	}
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	d, err := findDeployment(v, a, "")
	return d, err
}

// canaries says what each canary of a deployment waits for.
func (s *Server) canaries(v *state.View, d *api.Deployment) []api.CanaryStatus {
	if d.Canaries == nil || d.Status != api.DeployRunning {
		return nil
	}
	var counts map[api.CanaryID]api.CanaryCount
	if s.cfg.Canaries != nil {
		counts = s.cfg.Canaries()
	}
	return canary.Status(v, d, counts, s.cfg.Now())
}

// watchCanaries calls see as Follow does, and also from time to time while a canary goes on, because requests do not
// change the state.
func (s *Server) watchCanaries(
	ctx context.Context, v *state.View, id api.DeploymentID, see func(*state.View) (bool, error),
) error {
	for {
		more, err := see(v)
		if err != nil || !more {
			return err
		}
		wait, cancel := ctx, context.CancelFunc(func() {})
		if d, ok := v.Deployment(id); ok && len(s.canaries(v, d)) > 0 {
			wait, cancel = context.WithTimeout(ctx, canaryEvery)
		}
		next, err := s.cfg.Store.Next(wait, v.Index())
		late := wait.Err() != nil && ctx.Err() == nil
		cancel()
		if err != nil && !late {
			return err
		}
		if err == nil {
			v = next
		}
	}
}
