package bubble

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	memory "github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"slipway/agent"
	"slipway/agent/build"
	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/fake"
)

const mirrorHost = "mirror.test"

// outside stands for all registries outside the rack, in memory. Every tag of every repository names the same image,
// which is an older one at mirrorHost.
type outside struct {
	content http.Handler
	// rack replaces the rack's own registry for builds. The real one has a goroutine that never ends, which virtual time
	// does not allow.
	rack http.Handler

	mu                sync.Mutex
	current, mirrored string // digests
	down              bool   // all hosts but the mirror answer with 503
	requests          int
	downloads         int // of blobs, from other hosts than the mirror
}

// RoundTrip implements http.RoundTripper.
func (o *outside) RoundTrip(req *http.Request) (*http.Response, error) {
	inner, answer := req.Clone(req.Context()), httptest.NewRecorder()
	if inner.Body == nil {
		inner.Body = http.NoBody
	}
	if req.URL.Host == api.RackHost {
		o.rack.ServeHTTP(answer, inner)
	} else {
		o.serve(answer, inner)
	}
	resp := answer.Result()
	resp.Request = req
	return resp, nil
}

func (o *outside) serve(answer http.ResponseWriter, req *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.requests++
	isMirror, tagged := req.URL.Host == mirrorHost, o.current
	if isMirror {
		tagged = o.mirrored
	}
	kind, id := path.Base(path.Dir(req.URL.Path)), path.Base(req.URL.Path)
	if kind == "manifests" && !strings.HasPrefix(id, "sha256:") {
		req.URL.Path = "/v2/all/manifests/" + tagged
	} else if kind == "manifests" {
		req.URL.Path = "/v2/all/manifests/" + id
	} else if kind == "blobs" && req.Method == http.MethodGet && !isMirror {
		o.downloads++
	}
	if o.down && !isMirror {
		answer.WriteHeader(http.StatusServiceUnavailable)
	} else {
		o.content.ServeHTTP(answer, req)
	}
}

func (o *outside) with(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
}

// push stores a new image, and returns its digest. It moves no tag.
func (o *outside) push(r *rack) string {
	image, err := random.Image(100, 1)
	r.must(nil, err)
	digest, err := image.Digest()
	r.must(nil, err)
	ref, err := name.NewDigest(mirrorHost + "/all@" + digest.String())
	r.must(nil, err)
	r.must(nil, remote.Write(ref, image, remote.WithTransport(o)))
	return digest.String()
}

// pulledBuild is the result of a build that the real builder has run.
type pulledBuild struct {
	app    api.AppName
	images map[api.ServiceName]api.Image
	log    string
	err    error
}

// pullingRack is a rack whose node runs the real builder, which copies images from outside to the rack's registry.
type pullingRack struct {
	*rack
	outside *outside
	git     *forge
	builder *build.Builder

	ranMu sync.Mutex
	ran   []pulledBuild
}

func withRealPulls(t *testing.T, test func(r *pullingRack)) {
	root := t.TempDir() // the builder limits the length of its path
	inBubbleWith(t, func(*rack) {}, func(r *rack) {
		quiet := memory.Logger(log.New(io.Discard, "", 0))
		x := &pullingRack{rack: r, outside: &outside{content: memory.New(quiet), rack: memory.New(quiet)}}
		m := newMachine(r, "n1")
		m.configure = func(cfg *agent.Config) { cfg.Builder = x }
		var err error
		x.builder, err = build.New(build.Config{Root: root, Cgroup: "unused", Transport: x.outside,
			Registry: build.Registry{Addr: httpAddr}})
		r.must(nil, err)
		m.startAgent()
		defer m.shutDown()
		r.awaitNodes(1)
		x.git = r.newForge()
		defer x.git.stop()
		test(x)
	})
}

// Build runs a build with the real builder, and records it.
func (x *pullingRack) Build(
	ctx context.Context, a *api.Assignment, pulled func([]api.Pull),
) (map[api.ServiceName]api.Image, error) {
	b := pulledBuild{app: a.App}
	b.images, b.err = x.builder.Build(ctx, build.Job{App: a.App, Build: *a.Build, Pulled: pulled,
		Log: func(_, text string) { b.log += text + "\n" }})
	for _, image := range b.images {
		for _, image.Repository = range []string{string(a.App), "staging"} {
			x.machines["n1"].engine.AddImage(image.Ref(),
				fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}, Size: api.MiB}})
		}
	}
	x.ranMu.Lock()
	defer x.ranMu.Unlock()
	x.ran = append(x.ran, b)
	return b.images, b.err
}

// builds returns the builds that have ended since the last call.
func (x *pullingRack) builds() []pulledBuild {
	x.ranMu.Lock()
	defer x.ranMu.Unlock()
	ran := x.ran
	x.ran = nil
	return ran
}
