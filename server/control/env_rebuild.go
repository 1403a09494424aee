package control

import (
	"cmp"
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// changedArguments returns the build arguments of a release that a client can ask to build again.
func (s *Server) changedArguments(ctx context.Context, v *state.View, r *api.Release) ([]string, error) {
	b, _ := v.Build(r.Build)
	if s.checkRebuild(v, r, b) != nil {
		return nil, nil
	}
	if built, err := s.secrets.Build(b); err != nil || built.Recipe == nil && b.Release == r.ID {
		return nil, err // clients poll releases, so the source is read only if variables may have changed
	}
	recipe, _, err := s.releases.Recipe(ctx, v, s.content, b)
	if recipe == nil {
		return nil, err
	}
	return s.releases.ChangedArguments(recipe, r)
}

// checkRebuild returns an error unless the source of a release can be built again without displacing newer work.
func (s *Server) checkRebuild(v *state.View, r *api.Release, b *api.Build) error {
	why := ""
	switch newest, _ := releases.Newest(v, r.App); {
	case b == nil || b.Source == "" || !s.cfg.Objects.Has(b.Source):
		why = "the rack does not have its source"
	case b.Promoted != "":
		why = "its images come from another app"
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
		Rebuild: r.GetRebuild(),
		Notes:   b.Notes, Options: pb.Marshal(api.BuildOptions{Promote: true, KeepImages: true, Args: secrets.Args}),
	}
	if b.Held && a.Held != nil {
		held := *cmp.Or(releases.WithKeptData(v, a, b).Stored, a.Held)
		held.Revision, held.Settled = a.Held.Revision, a.Held.Settled
		again.Held = pb.Marshal(held)
	}
	return s.createBuild(ctx, again, id, append([]string{b.Author}, b.Authors...))
}

// inheritRecipe gives an imported build the recipe of the build that it copies, if the rack has that one. Previews and
// the trials of updates use such a copy only for a short task.
func (s *Server) inheritRecipe(
	ctx context.Context, v *state.View, a *api.App, b *api.Build, found archivedBuild,
) error {
	original := found.original
	if found.moves != "" {
		original, _ = v.Build(v.ActiveBuild(a))
	}
	if original == nil || a.Preview != nil || a.Trial {
		return nil
	}
	return s.releases.RecordRecipe(ctx, v, s.content, b, original)
}
