package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	"github.com/google/go-containerregistry/pkg/registry"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"slipway/agent"
	"slipway/agent/build"
	"slipway/api"
	"slipway/api/pb"
	"slipway/cmd/slipwayd/daemon"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/runtime/containerd"
)

// fakeServer is a server with one node. It assigns the processes that the test chooses, and records their statuses.
type fakeServer struct {
	pb.UnimplementedAgentsServer
	sets chan []api.Assignment // newest; capacity 1

	mu       sync.Mutex
	node     api.Node
	statuses map[api.ProcessID]api.ProcessStatus
}

// Register implements pb.AgentsServer.
func (o *fakeServer) Register(ctx context.Context, r *pb.RegisterRequest) (*pb.RegisterReply, error) {
	if err := grpc.SetHeader(ctx, metadata.Pairs(pb.LevelKey, api.CurrentLevel.String())); err != nil {
		return nil, err
	}
	node, err := pb.Unmarshal[api.Node](r.Node)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.node = node
	return &pb.RegisterReply{Rack: "test", ClusterId: "c1", HeartbeatMs: 1000}, err
}

// Attach implements pb.AgentsServer.
func (o *fakeServer) Attach(stream pb.Agents_AttachServer) error {
	received := make(chan uint64, 1000) // without acknowledgements, the node would restart its processes by itself
	go func() {
		for {
			select {
			case <-stream.Context().Done():
				return
			case seq := <-received:
				if stream.Send(&pb.ServerMessage{Kind: &pb.ServerMessage_Acknowledged{Acknowledged: seq}}) != nil {
					return
				}
			case list := <-o.sets:
				set := &pb.AssignmentSet{}
				for _, a := range list {
					set.Assignment = append(set.Assignment, pb.Marshal(a))
				}
				if stream.Send(&pb.ServerMessage{Kind: &pb.ServerMessage_Assignments{Assignments: set}}) != nil {
					return
				}
			}
		}
	}()
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		o.mu.Lock()
		for id, doc := range m.GetStatuses().GetProcess() {
			if status, err := pb.Unmarshal[api.ProcessStatus](doc); err == nil {
				o.statuses[api.ProcessID(id)] = status
			}
		}
		o.mu.Unlock()
		if reports := m.GetStatuses(); reports != nil {
			received <- reports.Seq
		}
	}
}

// await waits until ok accepts the status of a process. what describes that status.
func (o *fakeServer) await(t *testing.T, id api.ProcessID, what string, ok func(api.ProcessStatus) bool) (st api.ProcessStatus) {
	t.Helper()
	await.Eventually(t, fmt.Sprintf("process %s that is %s", id, what), func() (string, bool) {
		o.mu.Lock()
		defer o.mu.Unlock()
		st = o.statuses[id]
		return fmt.Sprintf("%+v", st), ok(st)
	})
	return st
}

// testNode is a node with everything that it needs: containerd, a registry and a server.
type testNode struct {
	*fakeServer
	p      paths
	conn   *grpc.ClientConn
	engine *containerd.Engine
	image  api.Image
}

// newTestNode starts containerd, a registry with one image, and a server. After the test, it removes everything and
// checks that nothing is left.
func newTestNode(t *testing.T) *testNode {
	t.Helper()
	need.Containers(t)
	dir, err := os.MkdirTemp("", "slwnode") // a path short enough for sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	p, err := createPaths(dir)
	if err != nil {
		t.Fatal(err)
	}
	b := &testNode{p: p, fakeServer: &fakeServer{sets: make(chan []api.Assignment, 1), statuses: map[api.ProcessID]api.ProcessStatus{}}}
	t.Cleanup(func() { b.leave(t) })
	if err := os.MkdirAll(p.data("node"), 0o700); err != nil {
		t.Fatal(err)
	}
	logger := p.data("sliplog")
	compile := exec.Command("go", "build", "-o", logger, "slipway/cmd/sliplog")
	compile.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	socket, _, err := ensureContainerd(t.Context(), p, daemon.ContainerdOwn, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	host := b.push(t)
	b.engine, err = containerd.New(t.Context(), containerd.Config{
		Socket: socket, Namespace: p.namespace(), Dir: p.run("containers"), Sliplog: logger, Cgroup: p.namespace(), Log: slog.New(slog.DiscardHandler),
		Hosts: func(string) ([]docker.RegistryHost, error) {
			return []docker.RegistryHost{{Client: &http.Client{Transport: &http.Transport{}}, Host: host, Scheme: "http", Path: "/v2", Capabilities: docker.HostCapabilityPull | docker.HostCapabilityResolve}}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.engine.Close() })
	b.serve(t)
	return b
}

// push starts a registry with an image of busybox, and returns its address.
func (b *testNode) push(t *testing.T) (host string) {
	t.Helper()
	web := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	t.Cleanup(web.Close)
	host = web.Listener.Addr().String()
	img, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	digest, err := images.Push(t.Context(), images.Target{Addr: host}, "busybox:1", img)
	if err != nil {
		t.Fatal(err)
	}
	b.image = api.Image{Repository: "busybox", Digest: digest}
	return host
}

// serve starts the gRPC server, and connects to it.
func (b *testNode) serve(t *testing.T) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	pb.RegisterAgentsServer(s, b.fakeServer)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	if b.conn, err = grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.conn.Close() })
}

// agent runs an agent until the returned function is called.
func (b *testNode) agent(t *testing.T, devices ...string) (stop func()) {
	t.Helper()
	node, err := agent.OpenNode(t.Context(), agent.Options{
		Dir: b.p.data("node"), Run: b.p.run("net"), Addr: "127.0.0.1", Rack: "test", ID: "n1", Version: "test", Server: b.conn, Runtime: b.engine,
		Devices: devices, Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		Build: build.Config{Root: b.p.data("build"), Cgroup: b.p.namespace() + "-build", Registry: build.Registry{Addr: "127.0.0.1:1"}}, // nothing is built
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- node.Run(ctx) }()
	return sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// leave stops the node, and checks that it leaves nothing behind.
func (b *testNode) leave(t *testing.T) {
	if err := down(context.Background(), b.p, daemon.ContainerdOwn); err != nil {
		t.Error(err)
	}
	rules, err := exec.Command("nft", "list", "ruleset").CombinedOutput()
	if err != nil {
		t.Errorf("list rules: %v: %s", err, rules)
	}
	if strings.Contains(string(rules), fmt.Sprint(hostPort)) {
		t.Errorf("rules are left:\n%s", rules)
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil || strings.Contains(string(mounts), b.p.Run) || strings.Contains(string(mounts), b.p.Dir) {
		t.Errorf("mounts are left: %v\n%s", err, mounts)
	}
}

// run returns an assignment that runs a shell script.
func (b *testNode) run(id api.ProcessID, script string, grant *api.Grant) api.Assignment {
	return api.Assignment{
		Process: id, App: "shop", Service: api.ServiceName(id), Kind: api.KindService, Release: "RONE", Image: b.image,
		Spec: api.ServiceSpec{Name: api.ServiceName(id), Grace: time.Second}, Ask: api.Amount{Memory: 64 * api.MiB},
		Env: map[string]string{"SAYS": string(id)}, Command: []string{"sh", "-c", script}, Grant: grant,
	}
}

// hostPort is the port of the node that these tests use.
const hostPort = 27441

// get reads a file from the web server at hostPort.
func get(addr, file string) (string, error) {
	c := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := c.Get(fmt.Sprintf("http://%s:%d/%s", addr, hostPort, file))
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	return strings.TrimSpace(string(text)), err
}

// ownAddr returns an address of this machine that is not on its loopback, or "".
func ownAddr(t *testing.T) string {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && !n.IP.IsLoopback() && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	return ""
}

func web(port *api.HostPort, devices ...string) *api.Grant {
	g := &api.Grant{Devices: devices}
	if port != nil {
		g.HostPorts = []api.HostPort{*port}
	}
	return g
}

// TestNodeDoesWhatIsGranted: a container answers on its host port and can use its device until it ends, even while the
// agent restarts. A process fails with a clear message if another one has its port or device, or if the node does not
// have it.
func TestNodeDoesWhatIsGranted(t *testing.T) {
	need.Rack(t)
	b := newTestNode(t)
	fuse := filepath.Join(b.p.Dir, "fuse")
	if out, err := exec.Command("mknod", "-m", "600", fuse, "c", "10", "229").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stop := b.agent(t, "fuse="+fuse+";vendor=linux")
	defer func() { stop() }()
	port := &api.HostPort{Host: hostPort, Port: 8080, Protocol: api.TCP}
	shop := b.run("pweb", "mkdir /www; echo $SAYS > /www/says; (exec 3<>"+fuse+") && echo yes > /www/device; exec httpd -f -p 8080 -h /www", web(port, fuse))
	shop.Spec.Port, shop.Spec.Health = api.Port{Number: 8080, Scheme: api.SchemeHTTP}, api.Health{Path: "/says"}
	b.sets <- []api.Assignment{shop}
	b.await(t, "pweb", "healthy", func(st api.ProcessStatus) bool { return st.Health == api.HealthHealthy })
	if d := b.node.Devices; len(d) == 0 || d[0].Kind != "fuse" || d[0].Vendor != "linux" || len(d[0].Instances) != 1 || d[0].Instances[0] != fuse {
		t.Errorf("the node registered devices %+v", d)
	}
	own := ownAddr(t)
	answers := func(when string) {
		t.Helper()
		for _, addr := range []string{"127.0.0.1", own} {
			if says, err := get(addr, "says"); says != "pweb" || err != nil {
				t.Errorf("%s, at %s: %q, %v", when, addr, says, err)
			}
		}
	}
	answers("from the node")
	if says, err := get("127.0.0.1", "device"); says != "yes" || err != nil {
		t.Errorf("its device: %q, %v", says, err)
	}

	busy, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	taken := busy.Addr().(*net.TCPAddr).Port
	b.sets <- []api.Assignment{
		shop,
		b.run("pguest", fmt.Sprintf("test $(wget -qO- http://%s:%d/says) = pweb", own, hostPort), nil),
		b.run("pnone", "test ! -e "+fuse+" && ! mknod /tmp/fuse c 10 229 2>/dev/null", nil),
		b.run("pport", "sleep 1000", web(port)), b.run("pdevice", "sleep 1000", web(nil, fuse)), b.run("pmissing", "sleep 1000", web(nil, "/dev/nvidia0")),
		b.run("pbusy", "sleep 1000", web(&api.HostPort{Host: taken, Port: 80, Protocol: api.TCP})),
	}
	for _, id := range []api.ProcessID{"pguest", "pnone"} {
		if st := b.await(t, id, "ended", func(st api.ProcessStatus) bool { return st.State.Ended() }); st.State != api.StateExited || st.ExitCode != 0 {
			t.Errorf("%s: %+v", id, st)
		}
	}
	for id, says := range map[api.ProcessID]string{
		"pport": fmt.Sprintf("host port %d/tcp belongs to process pweb", hostPort), "pdevice": "device " + fuse + " belongs to process pweb",
		"pmissing": "device /dev/nvidia0 is not one of the node", "pbusy": fmt.Sprintf("host port %d/tcp is in use by process %d", taken, os.Getpid()),
	} {
		st := b.await(t, id, "failed", func(st api.ProcessStatus) bool { return st.State.Ended() })
		if st.State != api.StateFailed || !strings.Contains(st.Message, says) {
			t.Errorf("%s: %s: %q, want %q", id, st.State, st.Message, says)
		}
	}

	stop()
	answers("without an agent")
	stop = b.agent(t, "fuse="+fuse)
	answers("with a new agent")
	late := b.run("plate", "sleep 1000", web(port))
	b.sets <- []api.Assignment{shop, late}
	b.await(t, "plate", "refused by the new agent", func(st api.ProcessStatus) bool { return st.State == api.StateFailed })
	b.sets <- []api.Assignment{}
	b.await(t, "pweb", "ended", func(st api.ProcessStatus) bool { return st.State.Ended() })
	await.Eventually(t, "closed port", func() (string, bool) {
		says, err := get("127.0.0.1", "says")
		return fmt.Sprintf("%q, %v", says, err), err != nil && strings.Contains(err.Error(), "connection refused")
	})
}
