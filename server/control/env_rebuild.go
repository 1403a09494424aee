package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// argumentsKept is for how many builds a server remembers the arguments.
const argumentsKept = 1000

// argumentCache has the result of releases.Arguments by build. Clients poll releases, and a source may be large.
type argumentCache struct {
	mu  sync.Mutex
	all map[api.BuildID][]string
}

// argumentsOf returns the variables that a build takes as arguments; none if the rack no longer has its source.
func (s *Server) argumentsOf(ctx context.Context, b *api.Build) []string {
	c := &s.arguments
	c.mu.Lock()
	names, known := c.all[b.ID]
	c.mu.Unlock()
	if known {
		return names
	}
	dockerfiles, err := releases.Dockerfiles(ctx, s.content.WalkSource, b)
	if err != nil {
		return nil
	}
	names = releases.Arguments(dockerfiles, b.Manifest)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil || len(c.all) >= argumentsKept {
		c.all = map[api.BuildID][]string{}
	}
	c.all[b.ID] = names
	return names
}

// noteChangedArguments warns of the variables whose values in a release differ from those in its images.
func (s *Server) noteChangedArguments(ctx context.Context, v *state.View, r *api.Release, info *api.ReleaseInfo) error {
	b, ok := v.Build(r.Build)
	if !ok || b.Source == "" || b.Promoted != "" { // a promotion has warned about the variables of its images
		return nil
	}
	built, err1 := s.secrets.Build(b)
	now, err2 := s.secrets.Release(r)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	var changed []string
	for _, d := range releases.DiffValues(built.Env, now.Env, false) {
		if _, given := built.Args[d.Name]; !given {
			changed = append(changed, d.Name)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	arguments := s.argumentsOf(ctx, b)
	changed = slices.DeleteFunc(changed, func(name string) bool { return !slices.Contains(arguments, name) })
	if len(changed) == 0 {
		return nil
	}
	next := "deploy"
	if _, none := v.Connected(r.App); none == nil {
		next = "git deploy"
	}
	info.Notes = append(info.Notes, fmt.Sprintf("the images were built before %s changed, so what the Dockerfile reads "+
		"with ARG is out of date; to build again, run: slipway %s -a %s", strings.Join(changed, ", "), next, r.App))
	if s.checkRebuild(v, r, b) == nil {
		info.Rebuild = changed
	}
	return nil
}

// checkRebuild returns an error unless the source of a release can be built again without displacing newer work.
func (s *Server) checkRebuild(v *state.View, r *api.Release, b *api.Build) error {
	why := ""
	switch newest, _ := releases.Newest(v, r.App); {
	case b == nil || b.Source == "" || !s.cfg.Objects.Has(b.Source):
		why = "the rack does not have its source"
	case b.Options.Development:
		why = "it was built for development"
	case newest.ID != r.ID:
		why = "the app has a newer release"
	case openBuild(v, r.App) != nil:
		why = "another build is in progress"
	default:
		return nil
	}
	return api.Errorf(api.CodeConflict, "v%d cannot be built again, because %s; deploy the source: slipway deploy -a %s",
		r.Number, why, r.App)
}

// rebuild builds the source of a release again with its variables, and deploys the result.
func (s *Server) rebuild(ctx context.Context, r *pb.CreateBuildRequest) (*api.BuildInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	id := s.request(ctx, r.GetRequestId()).ids.Build()
	if b, ok := v.Build(id); ok && b.App == a.Name { // the call is a retry
		return new(buildInfo(v, b)), nil
	}
	release, err := releases.Find(v, a, r.GetRebuild())
	if err != nil {
		return nil, err
	}
	b, _ := v.Build(release.Build)
	if err := s.checkRebuild(v, release, b); err != nil {
		return nil, err
	}
	secrets, err := s.secrets.Build(b)
	if err != nil {
		return nil, err
	}
	again := &pb.CreateBuildRequest{
		App: r.GetApp(), RequestId: r.GetRequestId(), Source: b.Source, Manifest: release.Manifest,
		ManifestFile: b.ManifestFile, Description: b.Description, GitSha: b.GitSHA, Project: pb.Marshal(b.Project),
		Notes: b.Notes, Options: pb.Marshal(api.BuildOptions{Promote: true, KeepImages: true, Args: secrets.Args}),
	}
	if b.Held && a.Held != nil {
		held := *cmp.Or(b.Stored, a.Held)
		held.Revision, held.Settled = a.Held.Revision, a.Held.Settled
		again.Held = pb.Marshal(held)
	}
	return s.createBuild(ctx, again, id, append([]string{b.Author}, b.Authors...))
}
