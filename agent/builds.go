package agent

import (
	"context"
	"io"
	"time"

	"google.golang.org/grpc"

	"slipway/agent/build"
	"slipway/agent/logs"
	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime/logfmt"
)

// imageBuilder runs image builds. The source comes from a server; the output goes to the log of the build's process.
type imageBuilder struct {
	builder *build.Builder
	agents  pb.AgentsClient
	logs    *logs.Store
	pushed  func(newImage) // receives new images as soon as the registry has them; may be nil
}

var _ builder = (*imageBuilder)(nil)

// Build runs one build. For pulled, see build.Job.
func (w *imageBuilder) Build(
	ctx context.Context, a *api.Assignment, pulled func([]api.Pull),
) (map[api.ServiceName]api.Image, error) {
	dir, err := w.logs.Dir(a.Process, a.App, a.Service, a.Release)
	if err != nil {
		return nil, err
	}
	log, err := logfmt.NewWriter(dir, 0)
	if err != nil {
		return nil, api.Errorf(api.CodeInternal, "log of build %s: %w", a.Build.ID, err)
	}
	defer log.Close(true)
	var pushed func([]api.ServiceName, api.Image)
	if w.pushed != nil {
		pushed = func(services []api.ServiceName, image api.Image) { w.pushed(newImage{a.App, services, image}) }
	}
	return build.Outlast(ctx, build.Job{
		App: a.App, Build: *a.Build, Fetch: w.fetch, Pushed: pushed, Pulled: pulled,
		Exchange: func(ctx context.Context, server string) (api.RegistryLogin, error) {
			reply, err := w.agents.GetRegistryLogin(ctx, &pb.RegistryLoginRequest{Process: string(a.Process), Server: server})
			return api.RegistryLogin{Server: server, Username: reply.GetUsername(), Password: reply.GetPassword()},
				pb.FromError(err)
		},
		Log: func(stream, text string) {
			s := logfmt.Stdout
			if stream == "stderr" {
				s = logfmt.Stderr
			}
			log.Write(s, time.Now(), []byte(text+"\n"))
		},
	}, w.builder.Build)
}

// CacheUse implements buildCache.
func (w *imageBuilder) CacheUse(ctx context.Context) (api.DiskUse, error) {
	return w.builder.CacheUse(ctx)
}

// TrimCache implements buildCache.
func (w *imageBuilder) TrimCache(ctx context.Context, bytes api.Bytes) error {
	return w.builder.TrimCache(ctx, bytes)
}

// fetch streams the source of a build from a server.
func (w *imageBuilder) fetch(ctx context.Context, digest string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := w.agents.FetchSource(ctx, &pb.FetchSourceRequest{Digest: digest})
	if err != nil {
		cancel()
		return nil, pb.FromError(err)
	}
	return &sourceReader{stream: stream, cancel: cancel}, nil
}

// fetcher returns a function that streams a config from a server, in the same way.
func fetcher(server grpc.ClientConnInterface) func(context.Context, string) (io.ReadCloser, error) {
	return (&imageBuilder{agents: pb.NewAgentsClient(server)}).fetch
}

// sourceReader reads the chunks of a source.
type sourceReader struct {
	stream pb.Agents_FetchSourceClient
	rest   []byte
	cancel context.CancelFunc
}

// Read implements io.Reader.
func (r *sourceReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		c, err := r.stream.Recv()
		if err == io.EOF {
			return 0, io.EOF
		}
		if err != nil {
			return 0, pb.FromError(err)
		}
		r.rest = c.Data
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Close ends the transfer.
func (r *sourceReader) Close() error {
	r.cancel()
	return nil
}
