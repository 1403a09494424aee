package control

import (
	"context"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// GetEnv returns the environment of a release. Without an ID, it returns the one that the next release starts from:
// the live variables, plus the saved changes that were never tried. An app without releases has an empty one.
func (s *Server) GetEnv(ctx context.Context, r *pb.ObjectRequest) (*pb.EnvReply, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if _, any := releases.Newest(v, a.Name); !any && r.GetId() == "" {
		return &pb.EnvReply{}, nil
	}
	release, err := releases.Find(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	env, err := s.releases.Env(release)
	if r.GetId() == "" {
		var start releases.Start
		start, err = s.releases.Start(v, a.Name)
		env = start.Env
	}
	if err == nil {
		err = s.noteRead(ctx, a.Name, string(release.ID))
	}
	if err != nil {
		return nil, err
	}
	return &pb.EnvReply{
		Env: manifest.WithoutFileValues(env), FileValues: manifest.FileValues(release.Manifest, env),
		Release: string(release.ID),
	}, nil
}

// SetEnv creates a release with a changed environment, or with another build. For what it is based on, see envPlan.
// If nothing would change, it creates no release and returns the existing one. If another release is created at the
// same time, SetEnv tries again from that one, or fails if the caller named the release that it must be based on.
func (s *Server) SetEnv(ctx context.Context, r *pb.SetEnvRequest) (*api.ReleaseInfo, error) {
	req := s.request(ctx, r.GetRequestId())
	id := req.ids.Release()
	if err := s.readReferences(ctx, r, req); err != nil {
		return nil, err
	}
	if err := s.readStores(ctx, r, req); err != nil {
		return nil, err
	}
	var info api.ReleaseInfo
	err := s.retryConflicts(ctx, func(try string) (overtaken bool, err error) {
		info, overtaken, err = s.setEnv(ctx, r, req, id, "release/"+try)
		return overtaken, err
	})
	return document(info, err)
}

// setEnv is one attempt of SetEnv. step is the name of its command.
func (s *Server) setEnv(
	ctx context.Context, r *pb.SetEnvRequest, req request, id api.ReleaseID, step string,
) (info api.ReleaseInfo, overtaken bool, err error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return info, false, err
	}
	made, exists := v.Release(id) // the call is a retry
	base, err := baseOf(v, a, r.GetIfRelease())
	if exists {
		base, err = releases.Before(v, made), nil
	}
	if err != nil {
		return info, false, err
	}
	if err := releases.CheckOwnVariables(r); err != nil && base.Build != "" { // a template sets them for its first build
		return info, false, err
	}
	if err := s.checkClosedLinks(ctx, v, a.Name, r.GetSet()); err != nil {
		return info, false, err
	}
	next, err := s.planEnv(v, a, base, r)
	if err != nil {
		return info, false, err
	}
	next.pending.author = req.actor
	if !exists {
		if like, ok, err := s.existingRelease(v, a, next); err != nil {
			return info, false, err
		} else if ok {
			return releaseInfo(v, a, like), false, nil
		}
		next.release.ID, next.release.Author = id, req.actor
		if made, err = s.compileEnv(v, a, next); err != nil {
			return info, false, err
		}
		made.AfterFailure = next.pending.AfterFailure
		if !next.pending.empty() { // refuse before anything is stored
			if _, err := s.carried(next.pending, made, made, releases.CarriedID(id)); err != nil {
				return info, false, err
			}
		}
		if _, err := s.propose(ctx, req, step, state.CreateRelease{Release: *made, Base: &base.ID}); err != nil {
			return info, s.baseChanged(ctx, err, a.Name, base.ID) && r.GetIfRelease() == "", err
		}
	}
	if v, a, err = s.readApp(ctx, r.GetApp()); err != nil {
		return info, false, err
	}
	stored, err := releases.Find(v, a, string(id))
	if err != nil {
		return info, false, err
	}
	return releaseInfo(v, a, stored), false, s.carry(ctx, req, next.pending, stored, releases.CarriedID(id))
}

// compileEnv creates the release of a change. One with a build that was live before is a rollback, and keeps the data.
func (s *Server) compileEnv(v *state.View, a *api.App, next envPlan) (*api.Release, error) {
	if build := next.release.Build; releases.ReturnsToBuild(v, a, build) {
		return s.releases.CompileBack(v, a, releases.LastLive(v, a.Name, build), next.release, next.env)
	}
	return s.releases.Compile(next.release, next.env)
}

// envDescription names what changed: "env add:FOO change:BAR remove:BAZ".
func envDescription(old, env map[string]string) string {
	var parts []string
	for _, d := range releases.DiffValues(manifest.WithoutFileValues(old), manifest.WithoutFileValues(env), false) {
		parts = append(parts, d.Change+":"+d.Name)
	}
	return strings.TrimSpace("env " + strings.Join(parts, " "))
}
