package control

import (
	"cmp"
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/rackfile"
	"slipway/raftstore/state"
)

// lasts reports whether an app belongs into a file: it is no preview, and nothing else that ends by itself.
func lasts(a *api.App) bool { return a.Preview == nil && !a.Trial && !a.Deleting && a.Expires.IsZero() }

// appSection creates the apps that a file names. Their settings are sections of their own.
func (s *Server) appSection() filePart {
	return section[struct{}]{
		path: "apps.*",
		in: func(f *rackfile.File) map[string]struct{} {
			all := map[string]struct{}{}
			for name := range f.Apps {
				all[name] = struct{}{}
			}
			return all
		},
		into: func(f *rackfile.File, all map[string]struct{}) {
			f.Apps = map[string]rackfile.App{}
			for name := range all {
				f.Apps[name] = rackfile.App{}
			}
		},
		read: func(v *state.View) (map[string]struct{}, error) {
			all := map[string]struct{}{}
			for a := range v.Apps() {
				if lasts(a) {
					all[string(a.Name)] = struct{}{}
				}
			}
			return all, nil
		},
		put: func(ctx context.Context, name string, _ struct{}) error {
			if _, exists := s.cfg.Store.View().App(api.AppName(name)); exists {
				return api.Errorf(api.CodeConflict, "the app expires or is being deleted; see: slipway apps info -a %s", name)
			}
			if err := api.CheckName("app", name); err != nil {
				return err
			}
			_, err := s.propose(ctx, s.request(ctx, ""), "", state.CreateApp{App: api.App{Name: api.AppName(name)}})
			return err
		},
	}
}

// ofApps completes the section for one setting of apps. field returns where an app has it in a file, and read returns
// it from the rack; nil for none. A file says nothing about an app that it does not name.
func ofApps[V any](
	key string, field func(*rackfile.App) **V, read func(*state.View, *api.App) (*V, error), s section[V],
) filePart {
	s.path = "apps.*." + key
	s.about = func(f *rackfile.File, name string) bool {
		_, named := f.Apps[name]
		return named
	}
	s.in = func(f *rackfile.File) map[string]V {
		all := map[string]V{}
		for name, a := range f.Apps {
			if value := *field(&a); value != nil {
				all[name] = *value
			}
		}
		return all
	}
	s.into = func(f *rackfile.File, all map[string]V) {
		for name, value := range all {
			a := f.Apps[name]
			*field(&a) = &value
			f.Apps[name] = a
		}
	}
	s.read = func(v *state.View) (map[string]V, error) {
		all := map[string]V{}
		for a := range v.Apps() {
			value, err := read(v, a)
			if err != nil {
				return nil, err
			}
			if value != nil && lasts(a) {
				all[string(a.Name)] = *value
			}
		}
		return all, nil
	}
	return s
}

func (s *Server) appTeamSection() filePart {
	move := func(ctx context.Context, name string, team api.TeamName) error {
		return s.MoveApp(ctx, &pb.AppRequest{App: name, Team: string(team)})
	}
	return ofApps("team", func(a *rackfile.App) **api.TeamName { return &a.Team },
		func(_ *state.View, a *api.App) (*api.TeamName, error) {
			if a.Team == "" {
				return nil, nil
			}
			return &a.Team, nil
		},
		section[api.TeamName]{put: move, remove: func(ctx context.Context, name string) error { return move(ctx, name, "") }})
}

func (s *Server) pipelineSection() filePart {
	set := func(ctx context.Context, name string, p rackfile.Pipeline) error {
		return s.SetPipeline(ctx, &pb.SetPipelineRequest{App: name, Pipeline: pb.Marshal(api.Pipeline{From: p.From,
			Automatic: p.Automatic, Wait: time.Duration(p.Wait), Tests: p.Tests, Approval: p.Approval, Approvers: p.Approvers})})
	}
	return ofApps("pipeline", func(a *rackfile.App) **rackfile.Pipeline { return &a.Pipeline },
		func(_ *state.View, a *api.App) (*rackfile.Pipeline, error) {
			p := a.Pipeline
			if p == nil || p.From == "" && !p.Approval {
				return nil, nil
			}
			return &rackfile.Pipeline{From: p.From, Automatic: p.Automatic, Wait: rackfile.Span(p.Wait), Tests: p.Tests,
				Approval: p.Approval, Approvers: p.Approvers}, nil
		},
		section[rackfile.Pipeline]{put: set,
			remove: func(ctx context.Context, name string) error { return set(ctx, name, rackfile.Pipeline{}) }})
}

func (s *Server) gitSection() filePart {
	return ofApps("git", func(a *rackfile.App) **api.GitSettings { return &a.Git },
		func(v *state.View, a *api.App) (*api.GitSettings, error) {
			if g, none := v.Connected(a.Name); none == nil {
				return &g.GitSettings, nil
			}
			return nil, nil
		},
		section[api.GitSettings]{
			put: func(ctx context.Context, name string, set api.GitSettings) error {
				_, err := s.ConnectGit(ctx, &pb.ConnectGitRequest{App: name, Settings: pb.Marshal(set)})
				return err
			},
			remove: func(ctx context.Context, name string) error {
				return cmp.Or(s.checkNoPreviews(name), s.DisconnectGit(ctx, &pb.AppRequest{App: name}))
			},
		})
}

// checkNoPreviews returns an error if an app has a preview. A file deletes no data.
func (s *Server) checkNoPreviews(name string) error {
	v := s.cfg.Store.View()
	for _, p := range v.Pulls(api.AppName(name)) {
		if a, ok := v.Preview(p.App, p.Number); ok && !a.Deleting {
			return api.Errorf(api.CodeConflict, "preview %s would go with its data; for that, run: slipway git previews disable -a %s",
				a.Name, name)
		}
	}
	return nil
}

func (s *Server) previewSection() filePart {
	return ofApps("previews", func(a *rackfile.App) **rackfile.Previews { return &a.Previews }, s.readPreviews,
		section[rackfile.Previews]{put: s.putFilePreviews, remove: func(ctx context.Context, name string) error {
			return cmp.Or(s.checkNoPreviews(name), s.SetPreviews(ctx, &pb.SetPreviewsRequest{App: name}))
		}})
}

func (s *Server) readPreviews(v *state.View, a *api.App) (*rackfile.Previews, error) {
	g, none := v.Connected(a.Name)
	if none != nil || g.Previews == nil {
		return nil, nil
	}
	set := g.Previews
	p := &rackfile.Previews{Max: set.Max, Seed: set.Seed, Mask: set.Mask, Service: set.Service, Drafts: set.Drafts,
		Label: set.Label, Login: set.Visitors == api.VisitorsLogin, Forks: set.Forks, Variables: map[string]rackfile.Secret{}}
	env, err := s.secrets.PreviewVariables(g)
	for name, value := range env {
		p.Variables[name] = rackfile.Secret(value)
	}
	return p, err
}

func (s *Server) putFilePreviews(ctx context.Context, name string, p rackfile.Previews) error {
	_, g, err := s.readConnection(ctx, name)
	if err != nil {
		return err
	}
	set := api.PreviewSettings{Max: p.Max, Seed: p.Seed, Mask: p.Mask, Service: p.Service, Drafts: p.Drafts,
		Label: p.Label, Visitors: api.VisitorsAnyone, Forks: p.Forks}
	if p.Login {
		set.Visitors = api.VisitorsLogin
	}
	old := cmp.Or(g.Previews, &api.PreviewSettings{})
	if set.Label != "" && set.Label != old.Label { // pull requests without it lose theirs
		if err := s.checkNoPreviews(name); err != nil {
			return err
		}
	}
	r := &pb.SetPreviewsRequest{App: name, Settings: pb.Marshal(set), Set: map[string]string{}}
	for variable, value := range p.Variables {
		r.Set[variable] = string(value)
	}
	for _, variable := range old.Variables {
		if _, stays := p.Variables[variable]; !stays {
			r.Unset = append(r.Unset, variable)
		}
	}
	return s.SetPreviews(ctx, r)
}
