package proposals

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// The pace of Run: it looks at most so often, and at least so often while a proposal waits.
const (
	proposalsRest  = 20 * time.Millisecond
	proposalsEvery = time.Second
)

// gateWork is one step of a proposal.
type gateWork func(ctx context.Context) error

// Run takes proposals through their gates, and makes those of automatic pipelines, until ctx ends. Only the
// leader runs it. All its progress is in the state, so it goes on where an earlier leader was. Apps do not wait for one
// another, and no proposal waits for one whose step fails.
func (rn *Runner) Run(ctx context.Context) error {
	defer rn.stalled.Clear()
	term.Each(ctx, rn.cfg.Store, term.Work[api.AppName, api.AppName]{
		Wanted: func(v *state.View) map[api.AppName]api.AppName {
			apps := map[api.AppName]api.AppName{}
			for app := range rn.dueWork(v, "") {
				apps[app] = app
			}
			return apps
		},
		Rest: proposalsRest, Do: rn.advanceProposals, Failed: "proposal not advanced", Log: rn.cfg.Log,
	})
	return nil
}

// advanceProposals takes the steps of the proposals of an app, until ctx ends or none succeeds.
func (rn *Runner) advanceProposals(ctx context.Context, app api.AppName) error {
	for ctx.Err() == nil {
		v := rn.cfg.Store.View()
		if err := takeStep(ctx, rn.dueWork(v, app)[app]); err != nil {
			return err
		}
		changed := func(now *state.View) bool { return now.Index() > v.Index() }
		term.AwaitFor(ctx, rn.cfg.Store, proposalsEvery, changed) // gates also open with time
		term.Sleep(ctx, proposalsRest)
	}
	return nil
}

// takeStep takes the first of some steps that succeeds. That one may outdate the others.
func takeStep(ctx context.Context, steps []gateWork) (failed error) {
	for _, step := range steps {
		err := step(ctx)
		if err == nil {
			return nil
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// dueWork returns the apps with proposals that wait, or only one, each with the next step of those that have one.
func (rn *Runner) dueWork(v *state.View, only api.AppName) map[api.AppName][]gateWork {
	due := map[api.AppName][]gateWork{}
	for p := range v.ProposalsWaiting() {
		if only == "" {
			due[p.App] = nil
		} else if p.App == only {
			if work := rn.nextStep(v, p); work != nil {
				due[only] = append(due[only], work)
			}
		}
	}
	for a := range v.AutomaticApps() {
		from, ok := v.Staging(a)
		if !ok || v.TargetRelease(a) != a.Release {
			continue
		}
		b, ok := v.Build(v.ActiveBuild(from))
		if !ok || !b.Created.After(a.Pipeline.Seen) || runsPromoted(v, a, b) {
			continue
		}
		if _, err := promotable(v, from.Name); err == nil {
			due[a.Name] = append(due[a.Name], func(ctx context.Context) error { return rn.proposeAutomatically(ctx, v, a, b) })
		}
	}
	return due
}

// nextStep returns what a proposal needs now; nil if it only waits.
func (rn *Runner) nextStep(v *state.View, p *state.Proposal) gateWork {
	command := func(cmd state.Command) gateWork {
		return rn.noteStall(p, func(ctx context.Context) error { return rn.proposeAsRack(ctx, cmd) })
	}
	if why := v.Stale(p, rn.cfg.Now()); why != "" {
		return command(state.EndProposal{Proposal: p.Key(), Status: api.ProposalStale, Cause: why})
	}
	if p.Problem != "" && !p.Asked {
		return command(state.EndProposal{Proposal: p.Key(), Status: api.ProposalFailed, Cause: p.Problem})
	}
	a, _ := v.App(p.App)
	if op := a.Operations.Open(); op != nil && op.Kind == api.OpRename && op.Exclusive {
		return nil // the app can neither build nor deploy until it runs under its new name
	}
	orFail := func(step func(context.Context, *state.View, *api.App, *state.Proposal) error) gateWork {
		return rn.noteStall(p, func(ctx context.Context) error { return rn.failOn(ctx, p, step(ctx, v, a, p)) })
	}
	closed := slices.DeleteFunc(v.Gates(p, rn.cfg.Now()), func(g api.Gate) bool { return g.Open })
	test, known := v.Process(p.Test)
	rebuilt := rebuildOf(v, p)
	switch {
	case rebuilt != nil && rebuilt.Status == api.BuildFailed:
		return command(state.EndProposal{Proposal: p.Key(), Status: api.ProposalFailed,
			Cause: fmt.Sprintf("build %s has failed: %s", rebuilt.ID, rebuilt.Failure)})
	case rebuilt != nil && !rebuilt.Status.Ended():
		return nil
	case len(closed) == 0 && !rn.waitIsConfirmed(v, p):
		return nil
	case len(closed) == 0:
		return orFail(rn.carryOut)
	case p.Trying():
		if work := rn.nextOfTrial(v, p); work != nil {
			return rn.noteStall(p, func(ctx context.Context) error { return rn.failOn(ctx, p, work(ctx)) })
		}
		return nil
	case p.Test != "" && (!known || !test.Live()):
		return command(state.EndGateTest{Proposal: p.Key()})
	case p.Test == "" && slices.ContainsFunc(closed, func(g api.Gate) bool { return g.Name == api.GateTests }):
		return orFail(rn.beginTest)
	case closed[0].Name != api.GateBackup: // which is the last
		return nil
	case p.Backup == "" && rebuilt == nil && p.Plan.Rebuilds(): // the backup should be as recent as possible
		return orFail(rn.rebuildFirst)
	case p.Backup == "" && len(v.BackupsRunning(a.Name)) > 0:
		return nil
	case p.Backup == "":
		return orFail(rn.backUpFirst)
	}
	if b, err := v.AppBackup(a.Name, string(p.Backup)); err != nil || b.Status != api.BackupRunning {
		return command(state.EndProposal{Proposal: p.Key(), Status: api.ProposalFailed,
			Cause: fmt.Sprintf("backup %s has failed; see: slipway backups -a %s", p.Backup, a.Name)})
	}
	return nil
}

// waitIsConfirmed reports whether the nodes that run a build in staging have been heard from since the pipeline's wait
// ended. After a power cut, the state calls their copies ready until they report, or until they count as down.
func (rn *Runner) waitIsConfirmed(v *state.View, p *state.Proposal) bool {
	if p.Change.From == "" || rn.cfg.Confirmed == nil {
		return true
	}
	known := rn.cfg.Now()
	for process := range v.ProcessesOfApp(p.Change.From) {
		if process.Kind == api.KindService && process.Live() && process.Ready {
			known = slices.MinFunc([]time.Time{known, rn.cfg.Confirmed(process.Node)}, time.Time.Compare)
		}
	}
	return !slices.ContainsFunc(v.Gates(p, known), func(g api.Gate) bool { return g.Name == api.GateWait && !g.Open })
}

// noteStall makes a step remember why it has failed, until one of its proposal succeeds.
func (rn *Runner) noteStall(p *state.Proposal, step gateWork) gateWork {
	return func(ctx context.Context) error {
		err := step(ctx)
		if err != nil {
			rn.stalled.Store(p.Key(), term.Clipped(err.Error()))
		} else {
			rn.stalled.Delete(p.Key())
		}
		return err
	}
}

// RackGate returns a closed gate if the last step of a proposal has failed. The cause may have values of variables.
func (rn *Runner) RackGate(p *state.Proposal, withCause bool) []api.Gate {
	cause, stalled := rn.stalled.Load(p.Key())
	if !stalled {
		return nil
	}
	if !withCause {
		cause = "a deployer can see the cause"
	}
	return []api.Gate{{Name: api.GateRack, Text: fmt.Sprint("the rack cannot go on, and tries again: ", cause)}}
}

func (rn *Runner) proposeAsRack(ctx context.Context, cmd state.Command) error {
	return term.Try(ctx, rn.cfg.Store, rn.cfg.Now, cmd)
}

// failOn ends a proposal because of an error, unless another attempt may succeed or the proposal has moved on.
func (rn *Runner) failOn(ctx context.Context, p *state.Proposal, err error) error {
	if err == nil || term.Temporary(err) {
		return err
	}
	v := rn.cfg.Store.View()
	if now, ok := v.Proposal(p.Key()); !ok || now != p || v.Stale(p, rn.cfg.Now()) != "" {
		return nil
	}
	return rn.proposeAsRack(ctx, state.EndProposal{Proposal: p.Key(), Status: api.ProposalFailed, Cause: err.Error()})
}

// proposeAutomatically proposes the new build of the app that a pipeline begins in. If it cannot be deployed, the
// proposal fails, so that somebody hears of it.
func (rn *Runner) proposeAutomatically(ctx context.Context, v *state.View, a *api.App, b *api.Build) error {
	if now, ok := rn.cfg.Store.View().App(a.Name); !ok || now.Pipeline != a.Pipeline {
		return nil
	}
	p := NewProposal(api.NewIDs(rn.cfg.Rand()).Proposal(), a, Author{Name: "rack"},
		api.ProposedChange{Kind: api.ProposePromotion, From: b.App})
	p.Build, p.Basis = b.ID, v.Basis(a, &p.Change)
	p.Consent = api.ConsentHold
	if err := rn.Describe(ctx, v, a, p); term.Temporary(err) {
		return err
	} else if err != nil {
		p.Problem = term.Clipped(err.Error())
	}
	return rn.proposeAsRack(ctx, state.CreateProposal{Proposal: *p, Automatic: true})
}

// beginTest runs the next test of the pipeline, in the app that the build comes from.
func (rn *Runner) beginTest(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	from, _ := v.App(p.Change.From)
	test := a.Pipeline.Tests[p.Passed]
	process, err := rn.cfg.Calls.NewRun(v, from,
		&pb.RunRequest{Service: string(test.Service), Command: []string{"sh", "-c", test.Command}, Detach: true})
	if err != nil {
		return fmt.Errorf("test %d: %w", p.Passed+1, err)
	}
	process.Cause = fmt.Sprintf("test %d of proposal %s", p.Passed+1, p.ID)
	return rn.proposeAsRack(ctx, state.BeginGateTest{Proposal: p.Key(), Passed: p.Passed, Process: *process})
}

// backUpFirst begins the backup that precedes a change.
func (rn *Runner) backUpFirst(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	ids := api.NewIDs(rn.cfg.Rand())
	backup := state.BeginAppBackup{App: a.Name,
		Set: api.BackupSet{ID: ids.Backup(), Before: p.Change.Backup, Proposal: p.ID}}
	backup.Parts = rn.cfg.Calls.BackupParts(v, a, ids)
	cmd := state.BackUpForProposal{Proposal: p.Key(), Backup: backup}
	_, err := term.Propose(ctx, rn.cfg.Store, state.Entry{At: rn.cfg.Now(), Actor: p.Approver, Command: cmd})
	return err
}

// rebuildFirst starts the rebuild of a proposal, or its backup if it no longer needs one.
func (rn *Runner) rebuildFirst(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	cmd, r, err := rn.plan(ctx, v, a, p)
	if err != nil {
		return err
	}
	if rb, err := rn.findRebuild(ctx, v, a, p, cmd.Build, r); err != nil {
		return err
	} else if rb != nil {
		return rn.beginRebuild(ctx, p, rb)
	}
	return rn.backUpFirst(ctx, v, a, p)
}

// carryOut makes the change of a proposal, in the name of its author. If its images must be built again, it starts that
// build instead.
func (rn *Runner) carryOut(ctx context.Context, v *state.View, a *api.App, p *state.Proposal) error {
	cmd, r, err := rn.plan(ctx, v, a, p)
	if err != nil {
		return err
	}
	var rb *rebuild
	if r != nil {
		if reference := sharedSince(v, a, p, r); reference != "" && a.Pipeline != nil && a.Pipeline.Approval {
			return rn.proposeAsRack(ctx, state.EndProposal{Proposal: p.Key(), Status: api.ProposalStale,
				Cause: reference + " has a new value, which the approval does not cover"})
		}
		rb, err = rn.findRebuild(ctx, v, a, p, cmd.Build, r)
	}
	if rb != nil {
		made := rebuildOf(v, p)
		if made == nil {
			return rn.beginRebuild(ctx, p, rb)
		}
		err = rn.useRebuilt(&cmd, p, rb, made)
		r = cmd.Release
	}
	if err == nil && r != nil {
		next := rn.cfg.Releases.WithSwitches(ctx, v, candidate(&cmd, r))
		cmd.Deployment.Deployment.Plan, err = finalPlan(v, p, next)
		rb.mark(cmd.Deployment.Deployment.Plan, true)
	}
	if origin, ok := v.Build(p.Build); err == nil && ok && p.Change.Kind == api.ProposePromotion {
		err = rn.cfg.Content.CopyImages(ctx, p.Change.From, origin, cmd.Build)
	}
	if err == nil {
		_, err = term.Propose(ctx, rn.cfg.Store,
			state.Entry{At: rn.cfg.Now(), Actor: p.Author, Reason: p.Reason, Command: cmd})
	}
	if err == nil && rb != nil && p.Change.Kind == api.ProposeRelease {
		err = rn.cfg.Calls.CarryPending(ctx, p.Author, p.Change.Release, r.ID)
	}
	if err == nil && p.Change.Kind == api.ProposeRollback {
		err = rn.cfg.Calls.CarryPending(ctx, p.Author, a.Release, r.ID)
	}
	return err
}
