package control

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// HasSource reports whether a source is in the store already, and on request what an upload may leave out.
func (s *Server) HasSource(ctx context.Context, r *pb.HasSourceRequest) (*pb.HasSourceReply, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	reply := &pb.HasSourceReply{Present: s.cfg.Objects.Has(r.GetDigest())}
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
	return s.createBuild(ctx, r, "", nil)
}

// createBuild is CreateBuild with more authors, and with an ID unless that is "".
func (s *Server) createBuild(
	ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID, authors []string,
) (*api.BuildInfo, error) {
	req := s.request(ctx, r.GetRequestId())
	v, build, err := s.checkBuild(ctx, r, cmp.Or(id, req.ids.Build()), nil)
	if err != nil {
		return nil, err
	}
	build.Author, build.Reason, build.Authors = req.actor, req.reason, append(s.otherNames(ctx, v), authors...)
	held, err := heldOf(v, r)
	if err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, req, "build", state.CreateBuild{Build: *build, Held: held}); err != nil {
		return nil, err
	}
	return s.GetBuild(ctx, &pb.ObjectRequest{App: r.GetApp(), Id: string(build.ID)})
}

// checkBuild returns the build that a request would create if the app had some more variables. It proposes nothing.
func (s *Server) checkBuild(
	ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID, more map[string]string,
) (*state.View, *api.Build, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, nil, err
	}
	if a.Deleting {
		return nil, nil, api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	files, err := s.describeConfigs(ctx, r.GetSource(), r.GetManifest())
	if err != nil {
		return nil, nil, err
	}
	build, err := s.newBuild(v, a, id, r, release{files: files, more: more})
	if err == nil {
		err = s.checkSource(build.Services, r.GetSource())
	}
	if err == nil {
		err = s.readPages(ctx, build)
	}
	if err == nil && build.Options.Rehearse {
		err = checkRehearsable(v, build.Services)
	}
	if err == nil && build.Options.Promote {
		err = s.checkPromotable(ctx, v, build)
	}
	return v, build, err
}

// checkPromotable returns an error if a build could not be deployed.
func (s *Server) checkPromotable(ctx context.Context, v *state.View, b *api.Build) error {
	if err := s.checkHosts(ctx, v, b.App, b.Services); err != nil {
		return err
	}
	if err := s.checkVersions(ctx, v, b.App, b.Services, nil); err != nil {
		return err
	}
	if err := v.CheckQuota(planned(b.App, b.Services)); err != nil {
		return err
	}
	return checkPrivileges(v, b.Services)
}

// remarkMax limits each text that a user gives with a build, in bytes, because lists show them.
const remarkMax = 4 << 10

// newBuild checks a request and creates the record of the build. Of its release, lenient, moves, files and more
// are given.
func (s *Server) newBuild(
	v *state.View, a *api.App, id api.BuildID, r *pb.CreateBuildRequest, of release,
) (*api.Build, error) {
	options, err := buildOptions(r.GetOptions())
	if err != nil {
		return nil, err
	}
	options.Moves, options.Upgrades, options.Job, options.Update = of.moves, "", "", ""
	for what, text := range map[string]string{"description": r.GetDescription(), "commit": r.GetGitSha(),
		"name of the manifest": r.GetManifestFile()} {
		if len(text) > remarkMax {
			return nil, api.Errorf(api.CodeInvalid, "the %s is %d bytes long, the limit is %d", what, len(text), remarkMax)
		}
	}
	env := map[string]string{}
	if newest, ok := newestRelease(v, a.Name); ok {
		if env, err = s.releaseEnv(newest); err != nil {
			return nil, err
		}
	}
	if len(of.more) > 0 {
		if env, err = changedEnv(env, &pb.SetEnvRequest{Set: of.more}); err != nil {
			return nil, err
		}
	}
	if env, err = s.generate(a.Name, r.GetManifest(), env, nil); err != nil {
		return nil, err
	}
	shared, err := s.withShared(v, a.Name, env)
	if err != nil {
		return nil, err
	}
	if options.Development {
		if of.session, err = api.SessionVariables(options.Args); err != nil {
			return nil, err
		}
	}
	read, _ := overlay(v, a.Name, r.GetManifest(), shared.env, of.session)
	o := s.optionsFor(a.Name, manifest.Options{Env: read, SkipRequired: of.lenient, Files: of.files})
	m, err := manifest.Load(r.GetManifest(), o)
	if err == nil {
		if of.places = choosePlaces(v, a, m, of.moves); of.places != nil {
			o.Places = of.places
			m, err = manifest.Load(r.GetManifest(), o)
		}
	}
	if err == nil && options.Promote {
		err = s.checkLinked(v, a, m.Unlinked(), "nothing was built")
	}
	if err == nil && !of.lenient && of.moves == "" { // these repeat a manifest that has run
		err = m.CheckSlips()
	}
	if err == nil {
		err = cmp.Or(checkOrigins(v, a.Name, m, read), checkTypes(v, a, m, read), s.checkAlerts(m))
	}
	if err != nil {
		return nil, err
	}
	specs := m.Builds()
	leaveToOthers(v, a.Name, specs)
	if len(specs) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "the manifest has no services; there is nothing to build")
	}
	build := &api.Build{
		ID: id, App: a.Name, Description: r.GetDescription(), GitSHA: r.GetGitSha(), Source: r.GetSource(),
		Manifest: r.GetManifest(), ManifestFile: r.GetManifestFile(), Options: options,
		Services: specs, Places: of.places,
	}
	if build.Project, err = projectOf(v, r); err != nil {
		return nil, err
	}
	if err := s.checkSize(build, env, of); err != nil {
		return nil, err
	}
	return build, s.secrets.SealBuild(build, api.BuildSecrets{Env: shared.env, Files: of.files})
}

// checkSize returns an error if the release of a build would be too large for the log. The user should know before the
// build, not after it.
func (s *Server) checkSize(b *api.Build, env map[string]string, of release) error {
	end := state.EndBuild{Build: b.ID, Images: map[api.ServiceName]api.Image{}}
	for i := range b.Services {
		end.Images[b.Services[i].Name] = api.Image{Repository: string(b.App), Digest: "sha256:" + strings.Repeat("0", 64)}
	}
	of.id, of.app, of.build, of.manifest, of.description = api.ReleaseID(b.ID), b.App, b.ID, b.Manifest, b.Description
	r, err := s.compile(of, env)
	if err != nil {
		return err
	}
	end.Release = r
	return raftstore.CheckSize(end)
}

func buildOptions(doc []byte) (api.BuildOptions, error) {
	if len(doc) == 0 {
		return api.BuildOptions{}, nil
	}
	return pb.Unmarshal[api.BuildOptions](doc)
}

// checkSource returns an error if services cannot be built.
func (s *Server) checkSource(specs []api.ServiceSpec, source string) error {
	if source != "" && !s.cfg.Objects.Has(source) {
		return api.Errorf(api.CodeNotFound, "source %s is not in the store; upload it again", source)
	}
	for i := range specs {
		if specs[i].Build != nil && source == "" {
			return api.Errorf(api.CodeInvalid, "service %q is built from source, and no source was uploaded", specs[i].Name)
		}
	}
	return nil
}

// ListBuilds lists the builds of an app, newest first.
func (s *Server) ListBuilds(ctx context.Context, r *pb.AppRequest) ([]api.BuildInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	builds := []api.BuildInfo{}
	for b := range v.Builds(a.Name) {
		builds = append(builds, buildInfo(v, b))
	}
	return builds, nil
}

// GetBuild describes one build; "" is the newest.
func (s *Server) GetBuild(ctx context.Context, r *pb.ObjectRequest) (*api.BuildInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	b, err := findBuild(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	return document(buildInfo(v, b), nil)
}

// findBuild returns a build of an app; "" is the newest.
func findBuild(v *state.View, a *api.App, id string) (*api.Build, error) {
	var known []string
	for b := range v.Builds(a.Name) {
		if id == "" && !b.Options.OnlyImages() || string(b.ID) == id {
			return b, nil
		}
		known = append(known, string(b.ID))
	}
	if id == "" {
		return nil, api.Errorf(api.CodeNotFound, "app %q has no builds; make one with: slipway build -a %s", a.Name, a.Name)
	}
	return nil, api.NotFoundSee("build", id, known, "slipway builds -a "+string(a.Name))
}

func buildInfo(v *state.View, b *api.Build) api.BuildInfo {
	return api.BuildInfo{
		ID: b.ID, Status: b.Status, Release: b.Release, Deployment: b.Deployment, Promote: b.Options.Promote,
		Author: b.Author, Description: b.Description, GitSHA: b.GitSHA, Waiting: buildWaitingReason(v, b),
		Created: b.Created, Started: b.Started, Ended: b.Ended, Process: b.Process, Images: b.Images, Failure: b.Failure,
		Proposal: b.Proposal, Project: b.Project,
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

// stopBuild cancels a build that has not ended.
func (s *Server) stopBuild(ctx context.Context, v *state.View, b *api.Build, req request) error {
	why := "cancelled by " + req.actor
	var cmd state.Command = v.CancelBuild(b.ID, why)
	if p, ok := v.Process(b.Process); ok && p.Live() { // the build ends with it
		cmd = state.StopProcess{Process: p.ID, Reason: why}
	}
	_, err := s.propose(ctx, req, "build", cmd)
	return err
}
