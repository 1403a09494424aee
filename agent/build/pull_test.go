package build

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/platforms"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"slipway/agent/build/stepnet"
	"slipway/api"
	"slipway/e2e/need"
	internet "slipway/e2e/upstream"
)

// copyImage pulls an image as for a service, and adds the pull to those that the job knows.
func copyImage(ctx context.Context, job *Job, image string, rack http.RoundTripper, from externalTransport) (api.Image, error) {
	if job.Log == nil {
		job.Log = func(string, string) {}
	}
	ref, err := parseImage(job.App, image)
	if err != nil {
		return api.Image{}, err
	}
	p := &puller{job: job, rack: rack, upstream: from.RoundTripper, silence: silenceMax}
	got, err := p.pull(ctx, wanted{ref: ref, logins: from.logins})
	job.Build.Pulls.Known = append(p.pulls(), job.Build.Pulls.Known...)
	return got, err
}

// earlierCopy pulls an image that may fall back, while its registry is down.
func earlierCopy(ctx context.Context, job *Job, image string, rack http.RoundTripper) (api.Image, error) {
	ref, err := parseImage(job.App, image)
	if err != nil {
		return api.Image{}, err
	}
	down := roundTrip(func(*http.Request) (*http.Response, error) { return nil, net.ErrClosed })
	p := &puller{job: job, rack: rack, upstream: down, silence: silenceMax}
	return p.pull(ctx, wanted{ref: ref, fallback: true})
}

// pullTest has two real registries, one outside and one as the rack's, and remembers pulls as a server does.
type pullTest struct {
	*internet.Registry
	t              *testing.T
	rack, upstream http.RoundTripper
	roots          *x509.CertPool // of upstream
	silence        time.Duration
	patience       time.Duration
	exchange       func(context.Context, string) (api.RegistryLogin, error)
	build          api.BuildAssignment
	known          []api.Pull
	log            string // of the last pull
	counts         internet.Counts
}

const layerSize = 200_000

func newPullTest(t *testing.T) *pullTest {
	t.Parallel()
	r := internet.Start(t, valueOf(net.Listen("tcp", "127.0.0.1:0")))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(r.CA)
	outside := upstreamTransport(stepnet.Egress{}, roots)
	outside.Proxy, outside.DialContext = nil, nil // the registry is on this machine
	t.Cleanup(outside.CloseIdleConnections)
	addr := internet.StartPlain(t)
	rack := &http.Transport{DialTLSContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}}
	t.Cleanup(rack.CloseIdleConnections)
	return &pullTest{Registry: r, t: t, rack: rack, upstream: outside, roots: roots, silence: silenceMax}
}

func valueOf[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func someImage() v1.Image { return valueOf(random.Image(layerSize, 1)) }

// pull gets an image for an app. use is "FROM", "image" or "database".
func (x *pullTest) pull(app api.AppName, use, image string) (got api.Image, err error) {
	var mu sync.Mutex
	x.log = ""
	job := &Job{App: app, Build: x.build, Exchange: x.exchange, Log: func(_, text string) {
		mu.Lock()
		defer mu.Unlock()
		x.log += text + "\n"
	}}
	var mine, public []api.Pull
	for _, known := range x.known {
		if known.Image.Repository == string(app) {
			mine = append(mine, known)
		} else if known.Public {
			public = append(public, known)
		}
	}
	job.Build.Pulls.Known = append(mine, public...)
	job.Build.Services = []api.ServiceSpec{{Name: "web", Image: image}}
	if use == "database" {
		job.Build.Services[0].Resource = "postgres"
	}
	job.puller = &puller{job: job, rack: x.rack, upstream: x.upstream, dir: x.t.TempDir(), silence: x.silence,
		patience: cmp.Or(x.patience, time.Minute)}
	if use == "FROM" {
		got, err = job.puller.base(x.t.Context(), baseRequest{image, platforms.DefaultSpec()})
	} else {
		got, err = new(Builder).mirror(x.t.Context(), job, []api.ServiceName{"web"})
	}
	x.known, x.counts = append(job.puller.pulls(), x.known...), x.Count()
	return got, err
}

// gets checks that a pull puts the whole of want into the app's repository.
func (x *pullTest) gets(app api.AppName, use, image string, want v1.Image) api.Image {
	x.t.Helper()
	got, err := x.pull(app, use, image)
	if digest := valueOf(want.Digest()).String(); err != nil || got.Digest != digest || got.Repository != string(app) {
		x.t.Fatalf("%s %s for %s: %+v, want %s: %v\n%s", use, image, app, got, digest, err, x.log)
	}
	if err := validate.Image(valueOf(remote.Image(valueOf(nameOf(got)), remote.WithTransport(x.rack)))); err != nil {
		x.t.Fatal(err)
	}
	return got
}

func (x *pullTest) fails(app api.AppName, use, image string, code api.Code, texts ...string) {
	x.t.Helper()
	_, err := x.pull(app, use, image)
	lacks := func(text string) bool { return !strings.Contains(fmt.Sprint(err), text) }
	if err == nil || api.CodeOf(err) != code || slices.ContainsFunc(texts, lacks) {
		x.t.Errorf("%s %s for %s: want %s with %q, got %s: %v", use, image, app, code, texts, api.CodeOf(err), err)
	}
}

func (x *pullTest) expect(what string, ok bool) {
	x.t.Helper()
	if !ok {
		x.t.Errorf("expected %s; the registry counted %+v, and the log is:\n%s", what, x.counts, x.log)
	}
}

func indexOf(image v1.Image, arch string) v1.ImageIndex {
	entry := func(image v1.Image, os, arch string) mutate.IndexAddendum {
		return mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: os, Architecture: arch}}}
	}
	return mutate.AppendManifests(empty.Index, entry(someImage(), "unknown", "unknown"), entry(image, "linux", arch))
}

func TestPullsAskOnlyForWhatIsNew(t *testing.T) {
	x := newPullTest(t)
	for i, use := range []string{"FROM", "image"} {
		image, as := someImage(), fmt.Sprint("team/app:", i)
		index := indexOf(image, platforms.DefaultSpec().Architecture)
		ref := x.Push(t, as, index)
		x.gets("shop", use, ref, image)
		x.expect("the download of one platform", x.counts.Bytes > layerSize && x.counts.Bytes < 2*layerSize)
		for _, app := range []api.AppName{"shop", "blog"} {
			x.gets(app, use, ref, image)
			x.expect("only a HEAD", x.counts.Requests > 0 && x.counts.Pulls+x.counts.Blobs == 0)
		}
		x.gets("shop", use, ref+"@"+valueOf(index.Digest()).String(), image)
		x.expect("no request for a pinned image", x.counts.Requests == 0)

		derived := valueOf(mutate.AppendLayers(image, valueOf(valueOf(random.Image(100, 1)).Layers())...))
		x.gets("wiki", use, x.Push(t, "team/derived:1", derived), derived)
		x.expect("no download of a common public layer", x.counts.Bytes < layerSize)

		moved := someImage()
		x.gets("shop", use, x.Push(t, as, moved), moved)
		x.expect("a note on the moved tag", strings.Contains(x.log, "has changed from"))
	}
}

func TestPullsKeepWhatTheyAreToldTo(t *testing.T) {
	need.Time(t)
	x := newPullTest(t)
	old := someImage()
	ref := x.Push(t, "team/app:1", old)
	kept := x.gets("shop", "image", ref, old)
	x.Push(t, "team/app:1", someImage())
	x.build.Pulls = api.PullOptions{Kept: map[api.ServiceName]api.Image{"web": kept}, KeptBases: x.known}
	for _, use := range []string{"FROM", "image", "database"} {
		x.gets("shop", use, ref, old)
		x.expect("no request", x.counts.Requests == 0)
	}
	x.rack = newFakeRegistry() // the base image was deleted to free space
	x.gets("shop", "FROM", ref, old)
}

func TestPullsInAnOutage(t *testing.T) {
	need.Time(t)
	x := newPullTest(t)
	old := someImage()
	ref := x.Push(t, "team/app:1", old)
	x.gets("shop", "image", ref, old)
	x.Push(t, "team/app:1", someImage())
	for status, advice := range map[int]string{429: "slipway rack registries add " + x.Addr, 503: "try again later"} {
		x.Status.Store(int64(status))
		answer := "the registry says " + http.StatusText(status)
		for _, use := range []string{"FROM", "database"} {
			x.gets("shop", use, ref, old)
			x.expect("a warning", strings.Contains(x.log, answer) && strings.Contains(x.log, "last known version"))
			x.gets("blog", use, ref, old)
		}
		x.fails("shop", "image", ref, api.CodeUnavailable, answer, advice)
		x.fails("shop", "FROM", x.Addr+"/team/app:2", api.CodeUnavailable, answer, advice)
	}
	x.build.Options.Upgrades = "db"
	x.fails("shop", "database", ref, api.CodeUnavailable, "the registry says")
	for _, refusal := range []int64{401, 404} {
		x.Status.Store(refusal)
		x.fails("shop", "FROM", ref, api.CodeInvalid, "the registry says", "slipway rack registries add")
	}
	x.Status.Store(0)
	x.fails("shop", "FROM", x.Push(t, "team/app:1", indexOf(old, "s390x")), api.CodeInvalid, "not published for linux/")
}

func TestPullsResumeAfterSilence(t *testing.T) {
	need.Time(t)
	x := newPullTest(t)
	x.silence = time.Second
	image := someImage()
	x.Stalls.Store(attemptsMax) // attempts that make progress do not count
	x.gets("shop", "FROM", x.Push(t, "team/app:1", image), image)
	x.expect("each byte once", x.counts.Bytes < layerSize*5/4)
	x.expect("progress and the cause", strings.Contains(x.log, "team/app:1: ") && strings.Contains(x.log, "sent nothing"))

	image = someImage()
	x.NoRanges.Store(true)
	x.Stalls.Store(1)
	x.gets("shop", "image", x.Push(t, "team/app:2", image), image)
	x.Stalls.Store(100)
	x.fails("shop", "FROM", x.Push(t, "team/app:3", someImage()), api.CodeUnavailable, "sent nothing for 1s")
}

func TestPullsShareNothingPrivate(t *testing.T) {
	x := newPullTest(t)
	private, public := someImage(), someImage()
	ref := x.Push(t, "private/app:1", private)
	x.build.Registries = []api.RegistryLogin{{Server: x.Addr, Username: internet.User, Password: internet.Password}}
	stored := x.gets("shop", "image", ref, private)
	x.gets("shop", "image", x.Push(t, "team/app:1", public), public)
	x.build.Registries = nil
	x.gets("blog", "image", x.Addr+"/team/app:1", public)
	x.expect("that a public image is shared, though it was pulled with a login", x.counts.Blobs == 0)
	for _, use := range []string{"FROM", "image"} {
		for _, image := range []string{ref, ref + "@" + stored.Digest, x.Addr + "/shop@" + stored.Digest,
			api.RackHost + "/blog@" + stored.Digest} {
			x.fails("blog", use, image, api.CodeInvalid)
		}
		x.fails("blog", use, stored.Ref(), api.CodeDenied)
	}

	// A foreign repository has the app's name, and a manifest that lists its layers, but it cannot deliver them.
	foreign := newFakeRegistry()
	foreign.push(t, "registry.test/shop:1", private)
	foreign.handler = change(foreign.handler, "/blobs/", func(w http.ResponseWriter, req *http.Request, _ []byte) {
		http.NotFound(w, req)
	})
	x.upstream = foreign
	x.fails("blog", "image", "registry.test/shop:1", api.CodeInvalid, "does not exist")
}

func TestAMovedAppNeedsALoginOfItsNewTeam(t *testing.T) {
	x := newPullTest(t)
	private := someImage()
	ref := x.Push(t, "private/app:1", private)
	login := []api.RegistryLogin{{Server: x.Addr, Username: internet.User, Password: internet.Password}}
	x.build.Registries = login
	pinned := ref + "@" + x.gets("shop", "FROM", ref, private).Digest
	x.build.Registries = nil
	x.gets("shop", "FROM", pinned, private)

	x.build.Team = &api.BuildTeam{Name: "blue"}
	for i := range x.known {
		x.known[i].OfFormerTeam = true
	}
	for _, image := range []string{ref, pinned} {
		x.fails("shop", "FROM", image, api.CodeInvalid, "slipway rack registries add "+x.Addr+" USER --team blue")
	}
	x.build.Registries = login
	x.gets("shop", "FROM", pinned, private)
}

func TestPullsPreferPushedImagesAndThenTheMirror(t *testing.T) {
	x := newPullTest(t)
	original, mirrored, pushed := someImage(), someImage(), someImage()
	ref := x.Push(t, "team/app:1", original)
	x.build.Pulls.Mirrors = map[string]string{x.Addr: x.Addr + "/cache"}
	x.gets("shop", "FROM", ref, original)
	x.expect("a warning", strings.Contains(x.log, "the mirror cannot provide"))
	x.Push(t, "cache/team/app:1", mirrored)
	x.gets("shop", "FROM", ref, mirrored)
	if err := remote.Write(rackRepository("team/app").Tag("1"), pushed, remote.WithTransport(x.rack)); err != nil {
		t.Fatal(err)
	}
	x.gets("shop", "FROM", ref, pushed)
	x.expect("no request", x.counts.Requests == 0)

	got := mirrorOf(valueOf(parseImage("shop", "node:22")), map[string]string{"docker.io": "mirror.test"})
	if fmt.Sprint(got) != "mirror.test/library/node:22" {
		t.Errorf("the mirror's name for node:22 is %v", got)
	}
}

func TestAFailedDefaultImageNamesThePushedOne(t *testing.T) {
	x := newPullTest(t)
	x.upstream = roundTrip(func(*http.Request) (*http.Response, error) { return nil, net.ErrClosed })
	advises := func(image string, want bool) {
		t.Helper()
		_, err := x.pull("shop", "database", image)
		const command = "holds postgres:15. To use it for a new resource, run `slipway resources add postgres --version 15 "
		if api.CodeOf(err) != api.CodeUnavailable || strings.Contains(err.Error(), command) != want {
			t.Errorf("%s, with advice %v: %v", image, want, err)
		}
	}
	advises("postgres:18", false)
	pushed := someImage()
	for _, tag := range []string{"latest", "15", "15.14"} {
		if err := remote.Write(rackRepository("library/postgres").Tag(tag), pushed, remote.WithTransport(x.rack)); err != nil {
			t.Fatal(err)
		}
	}
	advises("postgres:18", true)
	advises("postgres:16", false) // the user has chosen it
	x.gets("shop", "database", "postgres:15", pushed)
}
