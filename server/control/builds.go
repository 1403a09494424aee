package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// HasSource reports whether a source is in the store already, and on request what an upload may leave out.
func (s *Server) HasSource(ctx context.Context, r *pb.HasSourceRequest) (*pb.HasSourceReply, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	reply := &pb.HasSourceReply{Present: s.cfg.Objects.Has(r.GetDigest()), TakesVariables: true}
	if r.GetPieces() {
		reply.Base, reply.Pieces = s.describeBase(ctx, v, a.Name)
	}
	return reply, nil
}

// UploadSource stores a source. It has only one chunk in memory at a time.
func (s *Server) UploadSource(stream grpc.ClientStreamingServer[pb.UploadSourceRequest, pb.UploadSourceReply]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	ctx := stream.Context()
	v, a, err := s.readApp(ctx, first.GetApp())
	if err != nil {
		return err
	}
	source := &changedSource{recv: stream.Recv}
	source.take(first)
	if first.GetBase() != "" {
		base, err := s.openBase(ctx, v, a.Name, first.GetBase())
		if err != nil {
			return err
		}
		defer base.Close()
		source.base = base
	}
	digest, size, err := s.cfg.Objects.Put(ctx, source, s.cfg.SourceMax)
	if err != nil {
		return err
	}
	return stream.SendAndClose(&pb.UploadSourceReply{Digest: digest, Size: int64(size)})
}

// sourceChunks reads an upload.
type sourceChunks[M interface{ GetChunk() []byte }] struct {
	recv func() (M, error)
	rest []byte
}

// Read implements io.Reader.
func (c *sourceChunks[M]) Read(p []byte) (int, error) {
	for len(c.rest) == 0 {
		m, err := c.recv()
		if err != nil {
			return 0, err
		}
		c.rest = m.GetChunk()
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// CreateBuild checks the manifest and stores a build. The steps of the leader do the rest.
func (s *Server) CreateBuild(ctx context.Context, r *pb.CreateBuildRequest) (*api.BuildInfo, error) {
	if r.GetManifest() == "" && r.GetSource() != "" {
		return s.buildUpload(ctx, r, upload{})
	}
	if r.GetRebuild() != "" {
		return s.rebuild(ctx, r)
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	if dropsEdits(v, r) {
		return nil, outdatedCLI("would erase the changes that were made to the manifest of app " + r.GetApp())
	}
	if err := s.checkOldConversion(ctx, r); err != nil {
		return nil, err
	}
	return s.createBuild(ctx, r, "", nil)
}

// createBuild is CreateBuild with more authors, and with an ID unless that is "".
func (s *Server) createBuild(
	ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID, authors []string,
) (*api.BuildInfo, error) {
	req := s.request(ctx, r.GetRequestId())
	id = cmp.Or(id, req.ids.Build())
	if err := s.admitVariables(ctx, r, id); err != nil {
		return nil, err
	}
	v, build, err := s.checkBuild(ctx, r, id, nil)
	if err != nil {
		return nil, err
	}
	build.Author, build.Reason, build.Authors = req.actor, req.reason, append(s.otherNames(ctx, v), authors...)
	build.Notes = notesOf(r)
	if err := s.releases.RecordRecipe(ctx, v, s.content, build, build); err != nil {
		return nil, err
	}
	held, err := heldOf(r)
	if err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, req, "build", state.CreateBuild{Build: *build, Held: held}); err != nil {
		return nil, err
	}
	return s.GetBuild(ctx, &pb.ObjectRequest{App: r.GetApp(), Id: string(build.ID)})
}

// notesMax is how many notes a build keeps.
const notesMax = 50

// notesOf returns the notes that a build stores.
func notesOf(r *pb.CreateBuildRequest) (notes []string) {
	for i, note := range r.GetNotes() {
		if i == notesMax {
			return append(notes, "there are more notes; to read them all, run: slipway apps validate")
		}
		notes = append(notes, fmt.Sprintf("%.1000s", note))
	}
	return notes
}

// checkBuild returns the build that a request would create if the app had some more variables. It proposes nothing.
func (s *Server) checkBuild(
	ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID, more map[string]string,
) (*state.View, *api.Build, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, nil, err
	}
	build, err := s.draftBuild(ctx, v, a, r, id, more)
	if err == nil {
		err = checkNetworksKnown(v, build)
	}
	if err == nil {
		err = s.content.CheckSource(build.Services, r.GetSource())
	}
	if err == nil {
		err = s.content.ReadPages(ctx, build)
	}
	if err == nil && build.Options.Rehearse {
		err = releases.CheckRehearsable(build.Services)
	}
	if err == nil && build.Options.Promote {
		err = s.checkPromotable(ctx, v, build)
	}
	if err == nil {
		build.Options.Consent = releases.StoredConsent(cmp.Or(build.Options.Consent, pb.Consent(ctx)))
	}
	if err == nil && build.Options.Promote {
		err = s.reviewBuild(ctx, v, a, build, r)
	}
	return v, build, err
}

// draftBuild loads the manifest of a request, and returns the record of its build.
func (s *Server) draftBuild(
	ctx context.Context, v *state.View, a *api.App, r *pb.CreateBuildRequest, id api.BuildID, more map[string]string,
) (*api.Build, error) {
	if a.Deleting {
		return nil, api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	files, err := s.content.DescribeConfigs(ctx, r.GetSource(), r.GetManifest())
	if err != nil {
		return nil, err
	}
	set := map[string]string{}
	maps.Copy(set, more)
	maps.Copy(set, r.GetVariables())
	return s.releases.NewBuild(v, a, id, r, releases.Draft{Files: files, More: set})
}

// checkNetworksKnown refuses a build with networks until all machines of the rack can enforce them.
func checkNetworksKnown(v *state.View, b *api.Build) error {
	hasNetworks := slices.ContainsFunc(b.Services, func(s api.ServiceSpec) bool { return len(s.Networks) > 0 })
	if !hasNetworks || v.Format() >= state.FormatV07 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "nothing was built, because the networks in %s need the rack's upgrade to be "+
		"finished; an admin can run: slipway rack upgrade --finish", cmp.Or(b.ManifestFile, "the manifest"))
}

// checkPromotable returns an error if a build could not be deployed.
func (s *Server) checkPromotable(ctx context.Context, v *state.View, b *api.Build) error {
	if err := s.checkHosts(ctx, v, b.App, b.Services); err != nil {
		return err
	}
	if err := s.releases.CheckVersions(ctx, v, b.App, b.Services, nil); err != nil {
		return err
	}
	if err := v.CheckQuota(releases.Planned(b.App, b.Services)); err != nil {
		return err
	}
	return cmp.Or(releases.CheckPrivileges(v, b.Services), releases.CheckWriters(v, b.App, b.Services))
}

// ListBuilds lists the builds of an app, newest first.
func (s *Server) ListBuilds(ctx context.Context, r *pb.AppRequest) ([]api.BuildInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	builds := []api.BuildInfo{}
	for b := range v.Builds(a.Name) {
		if b.Options.Completes == "" { // that is a part of a deployment
			builds = append(builds, buildInfo(v, b))
		}
	}
	return builds, nil
}

// GetBuild describes one build; "" is the newest.
func (s *Server) GetBuild(ctx context.Context, r *pb.ObjectRequest) (*api.BuildInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	b, err := releases.FindBuild(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	return document(buildInfo(v, b), nil)
}

func buildInfo(v *state.View, b *api.Build) api.BuildInfo {
	return api.BuildInfo{
		ID: b.ID, Status: b.Status, Release: b.Release, Deployment: b.Deployment, Promote: b.Options.Promote,
		Author: b.Author, Description: b.Description, GitSHA: b.GitSHA, Waiting: buildWaitingReason(v, b),
		Created: b.Created, Started: b.Started, Ended: b.Ended, Process: b.Process, Images: b.Images, Failure: b.Failure,
		Proposal: b.Proposal, Project: b.Project, Notes: b.Notes, Unconfirmed: b.Unconfirmed(),
	}
}

// openBuild returns the newest build of the source of an app that has not ended; nil if there is none.
func openBuild(v *state.View, app api.AppName) *api.Build {
	for b := range v.SourceBuilds(app) {
		if !b.Status.Ended() {
			return b
		}
	}
	return nil
}

// buildWaitingReason returns why a build has no node yet, or "" if it does not wait for one.
func buildWaitingReason(v *state.View, b *api.Build) string {
	if p, ok := v.Process(b.Process); ok && !b.Status.Ended() && p.Live() && p.Node == "" {
		return p.Waiting
	}
	return ""
}

// cancelBuild cancels the open build that an app waits for: the newest one that will be deployed, or else the newest.
// It returns false if there is none.
func (s *Server) cancelBuild(
	ctx context.Context, v *state.View, a *api.App, req request,
) (*api.Deployment, bool, error) {
	var chosen *api.Build
	for b := range v.Builds(a.Name) {
		if !b.Status.Ended() && (chosen == nil || b.Options.Promote && !chosen.Options.Promote) {
			chosen = b
		}
	}
	if chosen == nil {
		return nil, false, nil
	}
	return &api.Deployment{
		App: a.Name, Status: api.DeployCancelled, Author: req.actor, Ended: s.cfg.Now(),
		Cause: fmt.Sprintf("build %s was cancelled, nothing was deployed", chosen.ID),
	}, true, s.stopBuild(ctx, v, chosen, req)
}

// buildCanceller returns the command that cancels a build which has not ended.
func buildCanceller(v *state.View, b *api.Build, why string) state.Command {
	if p, ok := v.Process(b.Process); ok && p.Live() { // the build ends with it
		return state.StopProcess{Process: p.ID, Cause: api.StopObsolete, Reason: why}
	}
	return v.CancelBuild(b.ID, why)
}

// stopBuild cancels a build that has not ended.
func (s *Server) stopBuild(ctx context.Context, v *state.View, b *api.Build, req request) error {
	_, err := s.propose(ctx, req, "build", buildCanceller(v, b, "cancelled by "+req.actor))
	return err
}
