package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/updates"
)

// proposeUpdate looks for the new images of an app now. If an update waits, it returns that one.
func (s *Server) proposeUpdate(ctx context.Context, v *state.View, a *api.App, req request) (api.Proposal, error) {
	if err := needFormat(v, state.FormatDocker); err != nil {
		return api.Proposal{}, err
	}
	if err := state.OnlyPromoted(a); err != nil {
		return api.Proposal{}, err
	}
	if why := updates.Refusal(v, a); why != "" {
		return api.Proposal{}, api.Errorf(api.CodeConflict, "an update of app %s cannot be tried: %s", a.Name, why)
	}
	p := updates.Propose(v, a, req.ids.Proposal(), req.actor)
	p.Reason = req.reason
	if p.Authors != nil {
		p.Authors = append(p.Authors, s.otherNames(ctx, v)...)
	}
	return s.store(ctx, req, "proposal", p)
}

// nextOfTrial returns what the trial of an update needs now; nil if it only waits.
func (s *Server) nextOfTrial(v *state.View, p *state.Proposal) gateWork {
	ids := api.NewIDs(s.cfg.Rand())
	cmd, visit := updates.Next(v, p, ids, s.cfg.Now())
	if cmd == nil && !visit {
		return nil
	}
	return func(ctx context.Context) (err error) {
		if visit {
			pages := s.visitTrial(ctx, v, p)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			cmd = updates.Visited(v, p, pages, ids)
		}
		if move, ok := cmd.(state.MoveTrial); ok {
			if cmd, err = s.completeMove(ctx, v, p, move); err != nil {
				return err
			}
		}
		return s.proposeAsRack(ctx, cmd)
	}
}

// completeMove adds what a step cannot make: the secrets of a build, and the images of the clone.
func (s *Server) completeMove(
	ctx context.Context, v *state.View, p *state.Proposal, move state.MoveTrial,
) (_ state.MoveTrial, err error) {
	switch {
	case move.From == api.TrialNew:
		var runs api.ReleaseSecrets
		if r, ok := v.Release(p.Basis.Target); ok {
			runs, err = s.secrets.Release(r)
		}
		return move, cmp.Or(err, s.secrets.SealBuild(move.Build, api.BuildSecrets{Env: runs.Env})) // for logins
	case move.From != api.TrialClone:
		return move, nil
	}
	clone, _ := v.App(p.Trial.Clone) // the step has seen it
	if move.Build, err = s.withNewImages(v, p, clone, move.Trial.Build); err != nil {
		return move, err
	}
	move.Build.Options.Promote = true
	fetched, _ := v.Build(p.Trial.Fetch) // withNewImages has seen it
	return move, s.copyImages(ctx, p.App, fetched, move.Build)
}

// withNewImages returns a build like the one that an app runs, with the images that an update has found.
func (s *Server) withNewImages(v *state.View, p *state.Proposal, a *api.App, id api.BuildID) (*api.Build, error) {
	runs, ok := v.Build(v.ActiveBuild(a))
	fetched, found := v.Build(p.Trial.Fetch)
	if !ok || !found {
		return nil, api.NotFound("build", string(p.Trial.Fetch), nil)
	}
	secrets, err := s.secrets.Build(runs)
	if err != nil {
		return nil, err
	}
	b := &api.Build{
		ID: id, App: a.Name, Author: p.Author, Reason: p.Reason, Description: p.Summary, GitSHA: runs.GitSHA,
		Source: runs.Source, Manifest: runs.Manifest, ManifestFile: runs.ManifestFile, Services: runs.Services,
		Platform: runs.Platform, Project: runs.Project, Held: runs.Held, Places: runs.Places, Images: maps.Clone(runs.Images),
	}
	for _, name := range p.Trial.Services {
		image := fetched.Images[name]
		image.Repository = string(a.Name)
		b.Images[name] = image
	}
	return b, s.secrets.SealBuild(b, secrets)
}

// updatedRelease returns the build and the release of an update.
func (s *Server) updatedRelease(
	v *state.View, a *api.App, p *state.Proposal, req request,
) (*api.Release, *api.Build, error) {
	b, err := s.withNewImages(v, p, a, req.ids.Build())
	if err != nil {
		return nil, nil, err
	}
	active, _ := v.Release(a.Release) // it has the build
	env, err := s.releaseEnv(active)
	files, failed := s.filesOf(active.Build, b.Manifest, b.Images)
	if err := cmp.Or(err, failed); err != nil {
		return nil, nil, err
	}
	r, err := s.compile(release{id: req.ids.Release(), app: a.Name, build: b.ID, manifest: b.Manifest, author: p.Author,
		description: p.Summary, images: b.Images, files: files, built: b.Services, places: b.Places}, env)
	if err != nil {
		return nil, nil, fmt.Errorf("make the release of the update: %w", err)
	}
	return r, b, nil
}
