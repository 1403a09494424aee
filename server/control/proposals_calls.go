package control

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// proposalCalls implements proposals.Calls.
type proposalCalls struct{ s *Server }

// CheckHosts implements proposals.Calls.
func (c proposalCalls) CheckHosts(ctx context.Context, v *state.View, app api.AppName, specs []api.ServiceSpec) error {
	return c.s.checkHosts(ctx, v, app, specs)
}

// NewRun implements proposals.Calls.
func (c proposalCalls) NewRun(v *state.View, a *api.App, r *pb.RunRequest) (*api.Process, error) {
	return c.s.newRun(v, a, r, request{actor: "rack", ids: api.NewIDs(c.s.cfg.Rand())})
}

// BackupParts implements proposals.Calls.
func (c proposalCalls) BackupParts(v *state.View, a *api.App, ids *api.IDs) []api.BackupID {
	return backupParts(v, a, "", ids)
}

// PlanScale implements proposals.Calls.
func (c proposalCalls) PlanScale(v *state.View, a *api.App, p *state.Proposal) (*state.SetScale, error) {
	_, spec, err := findService(v, a, string(p.Change.Service))
	if err != nil {
		return nil, err
	}
	override, err := newOverride(spec, &pb.ScaleRequest{Count: new(int32(*p.Change.Count))})
	if err == nil {
		err = checkWriters(v, a, spec, override, nil)
	}
	if err != nil {
		return nil, err
	}
	override.Author, override.At = p.Author, c.s.cfg.Now()
	return &state.SetScale{Key: api.ServiceKey{App: a.Name, Service: spec.Name}, Override: override, Keep: true}, nil
}

// PlanRestart implements proposals.Calls.
func (c proposalCalls) PlanRestart(
	v *state.View, a *api.App, name api.ServiceName,
) (restarts []state.RestartService, err error) {
	services, err := restarted(v, a, string(name))
	for i := range services {
		restarts = append(restarts, state.RestartService{Key: api.ServiceKey{App: a.Name, Service: services[i].Name}})
	}
	return restarts, err
}

// PlanDiscards implements proposals.Calls.
func (c proposalCalls) PlanDiscards(v *state.View, a *api.App, change *api.ProposedChange) *api.DeploymentPlan {
	var copies []*api.Process
	if change.Kind == api.ProposeRestart {
		services, _ := restarted(v, a, string(change.Service)) // PlanRestart reports the error
		copies = releases.CopiesOf(v, a.Name, services)
	} else if _, spec, err := findService(v, a, string(change.Service)); err == nil {
		copies = releases.StoppedByScale(v, a.Name, spec, &api.ScaleOverride{Count: change.Count})
	}
	return releases.PlanStop(v, a, copies)
}

// CarryPending implements proposals.Calls.
func (c proposalCalls) CarryPending(ctx context.Context, author string, replaced, made api.ReleaseID) error {
	return c.s.carryPending(ctx, request{id: "rebuilt-" + string(made), actor: author}, replaced, made)
}
