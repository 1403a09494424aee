package bubble

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipwayd/upload"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/server"
)

// The addresses of the only server. They exist only in the bubble.
const (
	grpcAddr = "server.test:1"
	httpAddr = "server.test:2"
)

// rack is one rack in a bubble.
type rack struct {
	*client.Client
	t   *testing.T
	ctx context.Context
	dir string

	mu        sync.Mutex
	listeners map[string]listener

	web        net.Listener // replaces the one in memory for HTTPS; nil in virtual time
	server     *server.Server
	stopServer func()
	machines   map[string]*machine
	cloud      *awsfake.Cloud
	forge      *forge // guarded by mu
	// onPanic gets the log record of each panic that the server recovers from. If it is nil, a panic fails the test.
	onPanic func(record string)
	// configure changes the configuration of the server, unless it is nil.
	configure func(*server.Config)
	ledger    *ledger // runs the programs of all images, unless it is nil
	// buildImage makes the image of a service for the simulated builder, unless it is nil.
	buildImage func(api.AppName, api.ServiceSpec) (api.Image, error)
	// probeTarget returns the path that a health check names in its results, unless it is nil.
	probeTarget func(*api.Assignment) string
	// buildAll replaces the simulated builder, unless it is nil.
	buildAll func(*api.Assignment, func([]api.Pull)) (map[api.ServiceName]api.Image, error)
}

// inBubble runs a test on a rack with one server and the given nodes, in virtual time.
func inBubble(t *testing.T, nodes []string, test func(r *rack)) {
	inBubbleWith(t, func(*rack) {}, func(r *rack) {
		for _, name := range nodes {
			m := newMachine(r, name)
			m.startAgent()
			defer m.shutDown()
		}
		r.awaitNodes(len(nodes))
		test(r)
	})
}

// awaitNodes waits until some nodes have registered. Their agents do that in the background.
func (r *rack) awaitNodes(count int) {
	r.t.Helper()
	synctest.Wait() // usually enough, and no time passes
	r.await(fmt.Sprint(count, " nodes"), time.Minute, func() bool {
		nodes, err := r.Nodes(r.ctx)
		return err == nil && len(nodes) == count
	})
}

// inBubbleWith runs a test on a rack without nodes. prepare runs before the server starts.
func inBubbleWith(t *testing.T, prepare, test func(r *rack)) {
	dir := t.TempDir()
	virtual.Test(t, func(t *testing.T) {
		r := &rack{t: t, ctx: t.Context(), dir: dir, listeners: map[string]listener{}, machines: map[string]*machine{},
			cloud: awsfake.New(time.Now)}
		prepare(r)
		r.startServer()
		defer func() { r.stopServer() }()
		r.login()
		defer r.Client.Close()
		test(r)
	})
}

// startServer starts the server, or starts it again with what it left on disk.
func (r *rack) startServer() {
	r.t.Helper()
	_, transport := raft.NewInmemTransport("server.test:3")
	cfg := server.Config{
		Dir: filepath.Join(r.dir, "server"), Bootstrap: true, Rack: "test", Domain: "rack.test", HTTPPort: 80, HTTPSPort: 443,
		GRPCAddr: grpcAddr, HTTPAddr: httpAddr, RaftAddr: "raft.test:1", Version: "test", Log: r.serverLog(), Listen: r.listen, Transport: transport,
		Metrics:     prometheus.NewRegistry(), // the default one reads /proc thousands of times in a virtual day
		DialChannel: func(ctx context.Context, _, addr string) (net.Conn, error) { return r.dial(ctx, addr) },
		DialGit:     func(ctx context.Context, _, addr string) (net.Conn, error) { return r.dial(ctx, addr) },
		FetchCommit: r.fetchCommit, FetchCatalogue: r.fetchCatalogue, ReadUpload: upload.Read, StorePrograms: filepath.Join(r.dir, "stores"),
		Development: true, LookUp: noNames{}, AWSClient: r.cloud.Client(), NoArchives: true, Died: func(err error) { r.t.Errorf("the server died: %v", err) },
	}
	if r.configure != nil {
		r.configure(&cfg)
	}
	s, err := server.New(r.ctx, cfg)
	if err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case <-s.Ready():
	case err := <-ended:
		r.t.Fatalf("the server ended: %v", err)
	}
	r.server = s
	r.stopServer = func() {
		cancel()
		if err := <-ended; err != nil {
			r.t.Errorf("the server ended: %v", err)
		}
	}
}

// noNames is a DNS without any name.
type noNames struct{}

func (noNames) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

// listener is an in-memory listener, with a method to connect to it.
type listener interface {
	net.Listener
	DialContext(ctx context.Context) (net.Conn, error)
}

// listen replaces TCP. A server that starts again gets a new listener.
func (r *rack) listen(addr string) (net.Listener, error) {
	if addr == httpAddr && r.web != nil {
		return r.web, nil
	}
	var l listener = bufconn.Listen(1 << 20)
	if addr == httpAddr {
		l = newPipes()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listeners[addr] = l
	return l, nil
}

func (r *rack) dial(ctx context.Context, addr string) (net.Conn, error) {
	r.mu.Lock()
	l := r.listeners[addr]
	r.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("nothing listens on %s", addr)
	}
	return l.DialContext(ctx)
}

// login connects the client, as the rack's first administrator.
func (r *rack) login() {
	r.t.Helper()
	c, err := client.Dial(r.ctx, client.Context{
		Addr: grpcAddr, CA: r.file(server.TrustFile), Token: r.file(server.AdminTokenFile), Dial: r.dial,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.Client = c
}

// file reads a file of the server.
func (r *rack) file(name string) string {
	r.t.Helper()
	b, err := os.ReadFile(filepath.Join(r.dir, "server", name))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(b)
}

var printLogs = flag.Bool("logs", false, "print the logs of servers and agents")

// log returns the logger of a part of the rack. It writes only with -logs.
func (r *rack) log(part string) *slog.Logger {
	if !*printLogs {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(r.t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})).With("part", part)
}

// deploy builds a manifest and promotes the release; it returns how the deployment ended.
func (r *rack) deploy(app api.AppName, manifest string) api.Deployment {
	r.t.Helper()
	return r.deployWith(app, manifest, api.BuildOptions{})
}

// deployWith is deploy with options for the build.
func (r *rack) deployWith(app api.AppName, manifest string, options api.BuildOptions) api.Deployment {
	r.t.Helper()
	return r.promote(app, string(r.build(app, manifest, options)))
}

// build builds a manifest, and returns its release. It creates the app if that does not exist.
func (r *rack) build(app api.AppName, manifest string, options api.BuildOptions) api.ReleaseID {
	r.t.Helper()
	if _, err := r.App(r.ctx, app); api.CodeOf(err) == api.CodeNotFound {
		r.must(r.CreateApp(r.ctx, app))
	}
	b, err := r.CreateBuild(r.ctx, app, client.Build{Manifest: manifest, ManifestFile: "convox.yml", Options: options})
	if err != nil {
		r.t.Fatal(err)
	}
	if err := r.WatchBuild(r.ctx, app, b.ID, true, func([]api.LogLine) error { return nil }); err != nil {
		r.t.Fatalf("watch build: %v", err)
	}
	r.await("end of the build", time.Minute, func() bool {
		b, err = r.Build(r.ctx, app, string(b.ID))
		return err != nil || b.Status.Ended()
	})
	if err != nil || b.Status != api.BuildComplete {
		r.t.Fatalf("build %s: %s %s %v", b.ID, b.Status, b.Failure, err)
	}
	return b.Release
}

// promote deploys a release and waits for the end.
func (r *rack) promote(app api.AppName, release string) api.Deployment {
	r.t.Helper()
	d, err := r.Promote(r.ctx, app, release)
	if err != nil {
		r.t.Fatal(err)
	}
	return r.end(app, d.ID)
}

// end follows a deployment to its end.
func (r *rack) end(app api.AppName, id api.DeploymentID) api.Deployment {
	r.t.Helper()
	if err := r.WatchDeployment(r.ctx, app, string(id), func(api.DeploymentUpdate) error { return nil }); err != nil {
		r.t.Fatalf("watch deployment: %v", err)
	}
	d, err := r.Deployment(r.ctx, app, string(id))
	if err != nil || !d.Status.Ended() {
		r.t.Fatalf("deployment %s is %s: %v", id, d.Status, err)
	}
	return d
}

// set changes variables of an app and deploys the new release.
func (r *rack) set(app api.AppName, env map[string]string) api.Deployment {
	r.t.Helper()
	release, err := r.SetEnv(r.ctx, app, client.EnvChange{Set: env})
	if err != nil {
		r.t.Fatal(err)
	}
	return r.promote(app, string(release.ID))
}

// processes lists the live processes of an app, without the usual parts.
func (r *rack) processes(app api.AppName) []api.ProcessInfo {
	r.t.Helper()
	list, err := r.Processes(r.ctx, client.ProcessFilter{App: app})
	if err != nil {
		r.t.Fatal(err)
	}
	return slices.DeleteFunc(list, func(p api.ProcessInfo) bool { return isUsual(p.Service) })
}

// await lets time pass until a condition holds. Each look takes processor time, so the longer it takes, the rarer they are.
func (r *rack) await(what string, limit time.Duration, ok func() bool) {
	r.t.Helper()
	for began := time.Now(); !ok(); time.Sleep(max(50*time.Millisecond, time.Since(began)/50)) { // virtual time
		if time.Since(began) > limit {
			r.t.Fatalf("no %s within %s; processes:\n%s", what, limit, r.picture())
		}
	}
}

// picture lists all processes and nodes that the rack knows, and its last events, for the message of a failed test.
func (r *rack) picture() string {
	var b strings.Builder
	list, err := r.Processes(r.ctx, client.ProcessFilter{All: true})
	for _, p := range list {
		fmt.Fprintf(&b, "%s %s %s on %s: %s %s %s\n", p.ID, p.Service, p.Release, p.Node, p.Status, p.Health, p.Message)
	}
	nodes, err2 := r.Nodes(r.ctx)
	for _, n := range nodes {
		fmt.Fprintf(&b, "node %s (boot %s) is %s since %s\n", n.Name, n.BootID, n.Status, n.Since.Format(time.DateTime))
	}
	err3 := r.Events(r.ctx, client.EventQuery{Last: 20, Past: true}, func(e api.Event) error {
		_, err := fmt.Fprintf(&b, "%s %s %s %s %s\n", e.At.Format(time.DateTime), e.Type, e.App, e.Object, e.Message)
		return err
	})
	if err := errors.Join(err, err2, err3); err != nil {
		fmt.Fprintln(&b, err)
	}
	return b.String()
}

// must fails the test on an error.
func (r *rack) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
