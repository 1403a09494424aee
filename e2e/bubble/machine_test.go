package bubble

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/agent"
	"slipway/agent/health"
	"slipway/agent/logs"
	"slipway/api"
	"slipway/api/client"
	identity "slipway/api/machine"
	"slipway/api/pb"
	"slipway/runtime"
	"slipway/runtime/fake"
	"slipway/runtime/logfmt"
	"slipway/server"
)

// machine is one node. Its engine and its router outlive the agent, as on a real node.
type machine struct {
	firewall firewall
	routerMu sync.Mutex // guards router while the power goes off
	rack     *rack
	id       api.NodeID
	name     string
	version  string
	dir      string
	boot     int
	engine   *fake.Engine
	router   *router
	agent    *agent.Agent // the one that was started last
	stop     func()       // stops the agent; nil while none runs
	renew    func() error // renews its certificate, as slipwayd does
	line     line
	mounts   sync.Map // of each container that was created, by the ID of its process
	sick     sync.Map // has the IDs of the processes that fail their health check for now
	hung     sync.Map // has the IDs of the processes whose checks time out for now
	// leaderless means that no leader can take the processes out of the routes before they are stopped.
	leaderless atomic.Bool
	// removed means that it is no longer a node of the rack, so its router keeps its last table.
	removed atomic.Bool
	// capacity and reserved are what the next agent reports of the machine.
	capacity, reserved api.Amount
	// configure changes the configuration of the agent, unless it is nil.
	configure func(*agent.Config)
	// memory returns how much a process uses; nil means 1 MiB. Set it before the agent starts.
	memory   func(*api.Assignment) api.Bytes
	assigned sync.Map // the assignment of each process that got a network, by its ID
	// killed has the IDs of the processes that a user has asked to kill, which waits for no router.
	killed sync.Map
}

// line is the network connection of a machine. Its zero value holds nothing back.
type line struct {
	mu  sync.Mutex
	cut chan struct{} // closed when the pause ends; nil without a pause
	// refused breaks every connection on which the machine sends something.
	refused atomic.Bool
}

// pause holds back what the machine sends for a while, without closing any connection.
func (l *line) pause(d time.Duration) {
	cut := make(chan struct{})
	l.mu.Lock()
	l.cut = cut
	l.mu.Unlock()
	time.Sleep(d) // virtual time
	l.mu.Lock()
	l.cut = nil
	l.mu.Unlock()
	close(cut)
}

// dial returns a dialer whose connections send over the line.
func (l *line) dial(dial func(context.Context, string) (net.Conn, error)) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return lineConn{conn, l}, nil
	}
}

type lineConn struct {
	net.Conn
	line *line
}

// Write waits until the line is no longer paused.
func (c lineConn) Write(b []byte) (int, error) {
	if c.line.refused.Load() {
		return 0, errors.Join(syscall.ECONNRESET, c.Close())
	}
	c.line.mu.Lock()
	cut := c.line.cut
	c.line.mu.Unlock()
	if cut != nil {
		<-cut
	}
	return c.Conn.Write(b)
}

func newMachine(r *rack, name string) *machine {
	m := &machine{rack: r, id: api.NodeID(name), name: name, dir: filepath.Join(r.dir, name), engine: fake.New(), router: newRouter()}
	m.capacity = api.Amount{CPU: 4000, Memory: 8 * api.GiB, Disk: 100 * api.GiB}
	if err := os.MkdirAll(m.dir, 0o700); err != nil {
		r.t.Fatal(err)
	}
	r.machines[name] = m
	return m
}

// startAgent starts the agent, or starts it again with what the last one left on disk.
func (m *machine) startAgent() {
	m.rack.t.Helper()
	conn := m.dial()
	store, err := logs.Open(m.dir + "/logs")
	if err != nil {
		m.rack.t.Fatal(err)
	}
	cfg := agent.Config{
		Dir: m.dir, Server: conn, Runtime: guarded{m.engine, m}, Networks: &networks{m: m}, Logs: store, Observer: observer{m, store},
		Builder: builder{m, store}, Ingress: m.router, Isolation: &m.firewall, Streams: ports{agent.NewStreams(m.engine, store), m.rack.ledger}, Now: time.Now, Log: m.rack.log(m.name),
		Node: api.Node{
			ID: m.id, Name: m.name, Version: m.version, Addr: "10.0.0.1", BootID: fmt.Sprint(m.boot),
			Capacity: m.capacity, Reserved: m.reserved,
		},
	}
	if m.configure != nil {
		m.configure(&cfg)
	}
	a, err := agent.New(cfg)
	if err != nil {
		m.rack.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- a.Run(ctx) }()
	m.agent = a
	m.stop = func() {
		cancel()
		if err := <-ended; err != nil {
			m.rack.t.Errorf("agent of %s: %v", m.name, err)
		}
		store.Close()
		conn.Close()
		m.stop = nil
	}
}

// shutDown ends the agent and everything on the machine.
func (m *machine) shutDown() {
	if m.stop != nil {
		m.stop()
	}
	m.engine.Close()
}

// powerCycle turns the machine off for a while, and on again. Its containers are gone then.
func (m *machine) powerCycle(off time.Duration) {
	m.powerOff()
	time.Sleep(off) // virtual time
	m.powerOn()
}

func (m *machine) powerOff() {
	m.stop()
	list, err := m.engine.List(m.rack.ctx)
	if err != nil {
		m.rack.t.Fatal(err)
	}
	for _, c := range list {
		m.engine.KillShim(c.ID)
	}
	m.routerMu.Lock()
	defer m.routerMu.Unlock()
	m.router = newRouter()
}

// leadsTo reports whether the router sends requests to a process. The agents of other machines ask too.
func (m *machine) leadsTo(id api.ProcessID) bool {
	m.routerMu.Lock()
	defer m.routerMu.Unlock()
	return m.router.leadsTo(id)
}

func (m *machine) powerOn() {
	m.boot++
	m.startAgent()
}

// dial connects as cmd/slipwayd does: the first time the machine joins the rack.
func (m *machine) dial() *client.Conn {
	m.rack.t.Helper()
	dir := filepath.Join(m.dir, "machine")
	id, err := identity.Open(dir)
	if api.CodeOf(err) == api.CodeNotFound {
		id, _, err = identity.Join(m.rack.ctx, dir, identity.Joining{
			Servers: []string{grpcAddr}, Token: m.rack.file(server.JoinAgentTokenFile), Dial: m.rack.dial,
			Request: &pb.JoinRequest{Role: identity.RoleAgent, Id: m.name},
		})
	}
	if err != nil {
		m.rack.t.Fatal(err)
	}
	conn, err := client.NewConn([]string{grpcAddr}, grpc.WithContextDialer(m.line.dial(m.rack.dial)),
		grpc.WithTransportCredentials(credentials.NewTLS(id.Client(identity.RoleServer))))
	if err != nil {
		m.rack.t.Fatal(err)
	}
	m.renew = func() error { return errors.Join(id.Renew(m.rack.ctx, conn, nil), conn.Redial(false)) }
	return conn
}

// guarded is an engine that fails the test when a process gets a signal while a router still sends it requests.
type guarded struct {
	*fake.Engine
	m *machine
}

func (g guarded) Signal(ctx context.Context, id api.ProcessID, sig syscall.Signal) error {
	_, killed := g.m.killed.Load(id)
	for _, m := range g.m.rack.machines {
		if m.leadsTo(id) && !m.removed.Load() && !g.m.leaderless.Load() && !killed {
			g.m.rack.t.Errorf("process %s gets %s while the router of %s leads to it", id, sig, m.name)
		}
	}
	return g.Engine.Signal(ctx, id, sig)
}

// Pull finds every image if the rack has a ledger.
func (g guarded) Pull(ctx context.Context, ref string, progress func(done, total api.Bytes)) (runtime.ImageInfo, error) {
	if l := g.m.rack.ledger; l != nil {
		g.AddImage(ref, fake.Image{Program: l.programOf(ref), Info: runtime.ImageInfo{Entrypoint: []string{"/app"}, Size: api.MiB}})
	}
	return g.Engine.Pull(ctx, ref, progress)
}

// Start lets the main program begin before it returns. The ledger would otherwise take an early command for it.
func (g guarded) Start(ctx context.Context, id api.ProcessID) (pid int, err error) {
	defer time.Sleep(time.Microsecond) // virtual: it passes only when the program waits for something
	return g.Engine.Start(ctx, id)
}

// Stats reports the memory that the test has chosen.
func (g guarded) Stats(ctx context.Context, id api.ProcessID) (runtime.Stats, error) {
	stats, err := g.Engine.Stats(ctx, id)
	if a, ok := g.m.assigned.Load(id); ok && g.m.memory != nil {
		stats.Memory = g.m.memory(a.(*api.Assignment))
	}
	return stats, err
}

// Create notes what a container gets.
func (g guarded) Create(ctx context.Context, s runtime.Spec) error {
	g.m.mounts.Store(s.ID, s.Mounts)
	return g.Engine.Create(ctx, s)
}

// networks gives every process an address of its own.
type networks struct {
	m    *machine
	mu   sync.Mutex
	last byte
}

func (n *networks) Add(_ context.Context, a *api.Assignment) (runtime.Network, string, error) {
	n.m.assigned.Store(a.Process, a)
	if l := n.m.rack.ledger; l != nil {
		return runtime.Network{}, l.assign(a, n.m.name), nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last++
	return runtime.Network{}, fmt.Sprintf("10.0.1.%d", n.last), nil
}
func (*networks) Remove(context.Context, api.ProcessID) error { return nil }

// observer simulates the answers to the probes, as the behaviour of the process requires. The real tracker of package
// health evaluates them.
type observer struct {
	m    *machine
	logs *logs.Store
}

func (o observer) Watch(ctx context.Context, a *api.Assignment, _ string, started time.Time, report func(agent.HealthStatus)) {
	if !health.Checked(&a.Spec) {
		report(agent.HealthStatus{Health: api.HealthHealthy})
		return
	}
	h, b := health.NewTracker(&a.Spec, started), behaviourOf(a.Env)
	if isolated(a) {
		b.mode = "crash" // it refuses connections
	}
	last, lastReason := api.HealthUnknown, ""
	for n := 0; ctx.Err() == nil; n++ {
		r := api.ProbeResult{Kind: health.KindHealth, Target: "GET /", At: time.Now(), Error: b.answer(time.Since(started))}
		if path := o.m.rack.probeTarget; path != nil {
			r.Target = "GET " + path(a)
		}
		if _, sick := o.m.sick.Load(a.Process); sick {
			r.Error = "answered 500 Internal Server Error"
		}
		if r.Error == "answered 500 Internal Server Error" {
			r.Status = 500
		}
		if a.Spec.Startup != nil && last != api.HealthHealthy {
			h.Step(api.ProbeResult{Kind: health.KindStartup, At: r.At, Error: r.Error})
		}
		if _, hangs := o.m.hung.Load(a.Process); hangs {
			r.Error, r.Took = "no answer within 5s", 5*time.Second
		}
		if liveness := r; a.Spec.Liveness != nil {
			liveness.Kind = health.KindLiveness
			h.Step(liveness)
		}
		if v := h.Step(r); v.Health != last || v.StopReason != lastReason {
			last, lastReason = v.Health, v.StopReason
			report(agent.HealthStatus{Health: v.Health, Probe: v.Probe, StopReason: v.StopReason})
		}
		select {
		case <-ctx.Done():
		case <-time.After(h.Interval(health.KindHealth, n)):
		}
	}
}
func (o observer) Evidence(ctx context.Context, a *api.Assignment, last bool) agent.Evidence {
	if last && o.m.engine.EndOutput(ctx, a.Process) == nil {
		o.logs.WaitComplete(ctx, a.Process)
	}
	return agent.Evidence{Lines: o.LastLines(a), Sockets: []string{"tcp 0.0.0.0:9999"}}
}
func (o observer) LastLines(a *api.Assignment) []string { return o.logs.Tail(a.Process, 20) }
func (o observer) Note(id api.ProcessID, text string)   { o.logs.WriteSystem(id, text) }

// builder simulates builds. Its images run program, and every machine can pull them.
type builder struct {
	m    *machine
	logs *logs.Store
}

func (b builder) Build(
	ctx context.Context, a *api.Assignment, report func([]api.Pull),
) (map[api.ServiceName]api.Image, error) {
	dir, err := b.logs.Dir(a.Process, a.App, a.Service, a.Release)
	if err != nil {
		return nil, err
	}
	log, err := logfmt.NewWriter(dir, 0)
	if err != nil {
		return nil, err
	}
	defer log.Close(true)
	log.Write(logfmt.Stdout, time.Now(), []byte("mirrored\n"))
	if build := b.m.rack.buildAll; build != nil {
		return build(a, report)
	}
	if images, err := b.m.rack.ledger.followTag(a); images != nil || err != nil {
		return images, err
	}
	if images, takes := b.m.rack.ledger.rebuild(a); takes > 0 {
		awaitSignal(ctx, &fake.Process{}, takes)
		return images, ctx.Err()
	}
	out := map[api.ServiceName]api.Image{}
	for _, s := range a.Build.Services {
		if s.Image == brokenImage {
			return nil, errors.New("RUN false: exit code 1")
		}
		if build := b.m.rack.buildImage; build != nil {
			if out[s.Name], err = build(a.App, s); err != nil {
				return nil, err
			}
			continue
		}
		image := api.Image{Repository: string(a.App), Digest: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(s.Image)))}
		for _, m := range b.m.rack.machines {
			m.engine.AddImage(image.Ref(), fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}, Size: api.MiB}, PullTime: 200 * time.Millisecond})
		}
		out[s.Name] = image
	}
	return out, nil
}

// brokenImage is the image whose builds fail.
const brokenImage = "does-not-build"
