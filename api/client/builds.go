package client

import (
	"context"
	"io"

	"slipway/api"
	"slipway/api/pb"
)

// chunkSize is the size of one message of an upload, in bytes.
const chunkSize = 256 << 10

// HasSource reports whether the rack has a source with the digest.
func (c *Client) HasSource(ctx context.Context, app api.AppName, digest string) (bool, error) {
	r, err := c.rpc.HasSource(ctx, &pb.HasSourceRequest{App: string(app), Digest: digest})
	return r.GetPresent(), pb.FromError(err)
}

// UploadSource uploads a source, a tar compressed with zstd or gzip, and returns its digest. If reading from r fails,
// the upload is cancelled and nothing is kept.
func (c *Client) UploadSource(ctx context.Context, app api.AppName, r io.Reader) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.UploadSource(ctx)
	if err != nil {
		return "", pb.FromError(err)
	}
	if err := stream.Send(&pb.UploadSourceRequest{App: string(app)}); err == nil {
		err = sendChunks(r, func(chunk []byte) error { return stream.Send(&pb.UploadSourceRequest{Chunk: chunk}) })
		if err != nil {
			return "", wrap("read the source", err)
		}
	}
	// After a failed Send, CloseAndRecv returns the reason.
	reply, err := stream.CloseAndRecv()
	return reply.GetDigest(), pb.FromError(err)
}

// sendChunks sends everything from r. It stops without an error if the server accepts no more, because the server's
// answer says why. It only returns errors of r.
func sendChunks(r io.Reader, send func([]byte) error) error {
	buf := make([]byte, chunkSize)
	for {
		// Not io.ReadFull: it returns the same error for a short last chunk as for a reader that was cut off.
		n, err := 0, error(nil)
		for n < len(buf) && err == nil {
			var m int
			m, err = r.Read(buf[n:])
			n += m
		}
		if err != nil && err != io.EOF { //nolint:errorlint // only the bare one is the end
			return err
		}
		if n > 0 && send(buf[:n]) != nil || err != nil {
			return nil
		}
	}
}

// Build has the parameters of a build.
type Build struct {
	Source       string // digest of an uploaded source
	Manifest     string
	ManifestFile string
	Description  string
	GitSHA       string
	Options      api.BuildOptions
	Project      *api.Project // nil if it is not known
	// Held is set if the source has no manifest. The rack then holds this one.
	Held *api.Held
	// Notes are stored with the build. They say how the source was read.
	Notes []string
	// Variables are given to the app with the build's release; see TakesVariables. IfRelease is as in EnvChange.
	Variables map[string]string
	IfRelease string
}

// TakesVariables reports whether the rack knows Build.Variables. Version 0.6.0 ignores them.
func (c *Client) TakesVariables(ctx context.Context, app api.AppName) (bool, error) {
	r, err := c.rpc.HasSource(ctx, &pb.HasSourceRequest{App: string(app)})
	return r.GetTakesVariables(), pb.FromError(err)
}

// CreateBuild starts a build.
func (c *Client) CreateBuild(ctx context.Context, app api.AppName, b Build) (api.BuildInfo, error) {
	var held []byte
	if b.Held != nil {
		held = pb.Marshal(b.Held)
	}
	return one[api.BuildInfo](c.rpc.CreateBuild(ctx, &pb.CreateBuildRequest{
		App: string(app), Source: b.Source, Manifest: b.Manifest, ManifestFile: b.ManifestFile,
		Description: b.Description, GitSha: b.GitSHA, Options: pb.Marshal(b.Options), RequestId: requestID(),
		Project: pb.Marshal(b.Project), Held: held, Notes: b.Notes, Variables: b.Variables, IfRelease: b.IfRelease,
	}))
}

// Rebuild builds the source of an app's newest release again with its variables, and deploys the result. See
// api.ReleaseInfo.Rebuild.
func (c *Client) Rebuild(ctx context.Context, app api.AppName, release api.ReleaseID) (api.BuildInfo, error) {
	return one[api.BuildInfo](c.rpc.CreateBuild(ctx,
		&pb.CreateBuildRequest{App: string(app), Rebuild: string(release), RequestId: requestID()}))
}

// Builds lists the builds of an app, newest first.
func (c *Client) Builds(ctx context.Context, app api.AppName) ([]api.BuildInfo, error) {
	return many[api.BuildInfo](c.rpc.ListBuilds(ctx, &pb.AppRequest{App: string(app)}))
}

// Build describes one build; "" means the newest.
func (c *Client) Build(ctx context.Context, app api.AppName, id string) (api.BuildInfo, error) {
	return one[api.BuildInfo](c.rpc.GetBuild(ctx, &pb.ObjectRequest{App: string(app), Id: id}))
}

// ExportBuild writes a complete build as a compressed tar: build.json, and the images in the format of `docker save`.
// "" means the newest.
func (c *Client) ExportBuild(ctx context.Context, app api.AppName, id string, w io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.ExportBuild(ctx, &pb.ObjectRequest{App: string(app), Id: id})
	if err != nil {
		return pb.FromError(err)
	}
	return writePieces(stream.Recv, "write the build", w)
}

// ImportBuild creates a build from an export of ExportBuild or of a Convox rack, and waits until it has its release.
func (c *Client) ImportBuild(ctx context.Context, app api.AppName, r io.Reader) (api.BuildInfo, error) {
	id, err := c.importBuild(ctx, app, r)
	if err != nil {
		return api.BuildInfo{}, err
	}
	return c.imported(ctx, app, id)
}

// imported waits until an imported build has its release.
func (c *Client) imported(ctx context.Context, app api.AppName, id api.BuildID) (api.BuildInfo, error) {
	if err := c.WatchBuild(ctx, app, id, true, func([]api.LogLine) error { return nil }); err != nil {
		return api.BuildInfo{}, err
	}
	b, err := c.Build(ctx, app, string(id))
	if err == nil && b.Failure != "" {
		err = api.Errorf(api.CodeInvalid, "build %s: %s", id, b.Failure)
	}
	return b, err
}

func (c *Client) importBuild(ctx context.Context, app api.AppName, r io.Reader) (api.BuildID, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.ImportBuild(ctx)
	if err != nil {
		return "", pb.FromError(err)
	}
	if err := stream.Send(&pb.ImportBuildRequest{App: string(app), RequestId: requestID()}); err == nil {
		err = sendChunks(r, func(chunk []byte) error { return stream.Send(&pb.ImportBuildRequest{Chunk: chunk}) })
		if err != nil {
			return "", wrap("read the build", err)
		}
	}
	// After a failed Send, CloseAndRecv returns the reason.
	b, err := one[api.BuildInfo](stream.CloseAndRecv())
	return b.ID, err
}

// WatchBuild calls see with the lines of a build's log. With follow, it continues until the build has ended.
func (c *Client) WatchBuild(
	ctx context.Context, app api.AppName, id api.BuildID, follow bool, see func([]api.LogLine) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.WatchBuild(ctx, &pb.WatchBuildRequest{App: string(app), Build: string(id), Follow: follow})
	if err != nil {
		return pb.FromError(err)
	}
	return eachLines(stream, see)
}
