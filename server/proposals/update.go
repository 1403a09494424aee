package proposals

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/steps/updates"
)

// nextOfTrial returns what the trial of an update needs now; nil if it only waits.
func (rn *Runner) nextOfTrial(v *state.View, p *state.Proposal) gateWork {
	ids := api.NewIDs(rn.cfg.Rand())
	cmd, visit := updates.Next(v, p, ids, rn.cfg.Now())
	if cmd == nil && !visit {
		return nil
	}
	return func(ctx context.Context) (err error) {
		if visit {
			pages := rn.visitTrial(ctx, v, p)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			cmd = updates.Visited(v, p, pages, ids)
		}
		if move, ok := cmd.(state.MoveTrial); ok {
			if cmd, err = rn.completeMove(ctx, v, p, move); err != nil {
				return err
			}
		}
		return rn.proposeAsRack(ctx, cmd)
	}
}

// completeMove adds what a step cannot make: the secrets of a build, and the images of the clone.
func (rn *Runner) completeMove(
	ctx context.Context, v *state.View, p *state.Proposal, move state.MoveTrial,
) (_ state.MoveTrial, err error) {
	if back := move.Deployment; back != nil {
		if r, ok := v.Release(back.Deployment.Release); ok {
			back.Deployment.Plan, _, err = releases.Review(v, releases.Candidate{Release: r, Back: true}, api.ConsentAll)
		}
		return move, err
	}
	switch {
	case move.From == api.TrialNew:
		var runs api.ReleaseSecrets
		if r, ok := v.Release(p.Basis.Target); ok {
			runs, err = rn.cfg.Secrets.Release(r)
		}
		return move, cmp.Or(err, rn.cfg.Secrets.SealBuild(move.Build, api.BuildSecrets{Env: runs.Env})) // for logins
	case move.From != api.TrialClone:
		return move, nil
	}
	clone, _ := v.App(p.Trial.Clone) // the step has seen it
	if move.Build, err = rn.withNewImages(v, p, clone, move.Trial.Build); err != nil {
		return move, err
	}
	move.Build.Options.Promote = true
	fetched, _ := v.Build(p.Trial.Fetch) // withNewImages has seen it
	return move, rn.cfg.Content.CopyImages(ctx, p.App, fetched, move.Build)
}

// withNewImages returns a build like the one that an app runs, with the images that an update has found.
func (rn *Runner) withNewImages(v *state.View, p *state.Proposal, a *api.App, id api.BuildID) (*api.Build, error) {
	runs, ok := v.Build(v.ActiveBuild(a))
	fetched, found := v.Build(p.Trial.Fetch)
	if !ok || !found {
		return nil, api.NotFound("build", string(p.Trial.Fetch), nil)
	}
	runs = releases.WithKeptData(v, a, runs)
	secrets, err := rn.cfg.Secrets.Build(runs)
	if err != nil {
		return nil, err
	}
	b := &api.Build{
		ID: id, App: a.Name, Author: p.Author, Reason: p.Reason, Description: p.Summary, GitSHA: runs.GitSHA,
		Source: runs.Source, Manifest: runs.Manifest, ManifestFile: runs.ManifestFile, Services: runs.Services,
		Platform: runs.Platform, Project: runs.Project, Held: runs.Held, Places: runs.Places, Images: maps.Clone(runs.Images),
		Stored: runs.Stored, Notes: runs.Notes,
	}
	b.Pulls = slices.Concat(fetched.Pulls, slices.DeleteFunc(slices.Clone(runs.Pulls), func(old api.Pull) bool {
		return slices.ContainsFunc(fetched.Pulls, func(now api.Pull) bool { return now.Name == old.Name })
	}))
	for _, name := range p.Trial.Services {
		image := fetched.Images[name]
		image.Repository = string(a.Name)
		b.Images[name] = image
	}
	return b, rn.cfg.Secrets.SealBuild(b, secrets)
}

// updatedRelease returns the build and the release of an update.
func (rn *Runner) updatedRelease(
	v *state.View, a *api.App, p *state.Proposal, ids *api.IDs,
) (*api.Release, *api.Build, error) {
	b, err := rn.withNewImages(v, p, a, ids.Build())
	if err != nil {
		return nil, nil, err
	}
	active, _ := v.Release(a.Release) // it has the build
	env, err := rn.cfg.Releases.Env(active)
	files, failed := rn.cfg.Releases.FilesOf(active.Build, b.Manifest, b.Images)
	built, unsealed := rn.cfg.Secrets.Build(b)
	if err := cmp.Or(err, failed, unsealed); err != nil {
		return nil, nil, err
	}
	r, err := rn.cfg.Releases.Compile(releases.Draft{
		ID: ids.Release(), App: a.Name, Build: b.ID, Manifest: b.Manifest, Author: p.Author,
		Description: p.Summary, Images: b.Images, Files: files, Built: b.Services, Places: b.Places, BuildEnv: built.Env,
	}, env)
	if err != nil {
		return nil, nil, fmt.Errorf("make the release of the update: %w", err)
	}
	return r, b, nil
}

// UpdatePlan returns the plan of an update that waits after its trial; nil for any other proposal. It is not stored,
// because the images are unknown when an update is proposed.
func (rn *Runner) UpdatePlan(v *state.View, p *state.Proposal) *api.DeploymentPlan {
	if p.Trial == nil || p.Trying() || p.Status != api.ProposalWaiting || v.Stale(p, rn.cfg.Now()) != "" {
		return nil
	}
	a, _ := v.App(p.App) // or the proposal would be stale
	r, b, err := rn.updatedRelease(v, a, p, api.NewIDs(rn.cfg.Rand()))
	if err != nil { // the proposal fails with this error if it is approved
		return nil
	}
	return releases.Plan(v, releases.Candidate{Release: r, Build: b, Images: b.Images})
}
