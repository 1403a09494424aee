package router

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/agent/router/accesslog"
	"slipway/agent/router/balancers"
	"slipway/agent/router/certificates"
	"slipway/agent/router/clients"
	"slipway/agent/router/http1"
	"slipway/agent/router/peers"
	"slipway/agent/router/routes"
	"slipway/agent/router/sockets"
	"slipway/agent/router/targets"
	"slipway/agent/router/web"
	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/isolation"
	"slipway/internal/writebehind"
)

// Router accepts HTTP requests and forwards them to processes.
type Router struct {
	cfg       Config
	logger    *slog.Logger
	httpsPort int // port in redirects to HTTPS; 0 if HTTPS is not served
	listeners listeners
	certs     *certificates.Directory
	balancers *balancers.Set
	grpc      *http.Transport
	verifiers *verifiers
	gate      *isolation.Gate
	peers     *peers.Monitor
	disk      writebehind.Queue // writes the state file
	compiler  routes.Compiler
	counters  counters
	failures  *failureLog
	logs      *accesslog.Logs
	// table is the route table that new requests use.
	table atomic.Pointer[routes.Table]
	// hasTable: the agent has sent a table, even if it has no routes.
	hasTable atomic.Bool
	// drainWake wakes the drain loop. Its buffer of one makes sure that no wake-up is lost.
	drainWake chan struct{}
	clients   *clients.Set
	// handshakes keeps many new TLS connections from holding up the requests of open ones.
	handshakes *sockets.Turns
	// persistent serves most requests of clients that send more than one.
	persistent *http1.Server
	// tunnels counts upgraded connections, which http.Server does not wait for.
	tunnels sync.WaitGroup
	// handedOver is closed when another router has taken over the listeners; Run then ends.
	handedOver chan struct{}
	// handingOver: a handover is in progress. replaced: it has succeeded, and responses ask clients to reconnect.
	handingOver, replaced atomic.Bool
	// socket is the path of the control socket, which changes in a handover.
	socket      atomic.Pointer[string]
	predecessor atomic.Pointer[predecessor]
	// applying serialises Apply, so that tables reach the disk in order and each is marked with the newest view.
	applying sync.Mutex

	mu sync.Mutex

	// known has the targets of the current table and those that drain. drains has the deadline of each target that
	// drains.
	known  map[targets.ID]*targets.Target
	drains map[*targets.Target]time.Time
	// revision increases with every change that watchers should see; updated is then closed and replaced.
	revision uint64
	updated  chan struct{}
}

// New returns a router that already listens, with the table from its state file. The caller must call Run.
func New(cfg Config) (*Router, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	settled := make(chan struct{}, 1)
	m, err := routes.NewMetrics(cfg.Registry)
	if err != nil {
		return nil, fmt.Errorf("router: register metrics: %w", err)
	}
	logs := accesslog.New(cfg.LogDir, cfg.Logger)
	r := &Router{
		logs:   logs,
		cfg:    cfg,
		logger: cfg.Logger,
		certs:  certificates.Open(cfg.CertificateDir, cfg.Logger),
		grpc:   newGRPCTransport(),
		compiler: routes.Compiler{Sticky: cfg.StickyKey, DrainWake: settled, Metrics: m, Web: web.New(logs),
			Woken: make(chan struct{}, 1), Servers: machine.ToServers(cfg.IdentityDir)},
		failures: newFailureLog(cfg.Logger),
		clients: clients.New(clients.Config{
			Max: cfg.bounds.clients, Stall: cfg.bounds.stall, HeaderRead: cfg.bounds.headerRead, Proxies: cfg.TrustedProxies,
			ProxiesSetProto: cfg.ProxiesSetProto,
		}),
		persistent: http1.NewServer(cfg.bounds.first, cfg.KeepAlive),
		drainWake:  settled,
		handedOver: make(chan struct{}),
		known:      make(map[targets.ID]*targets.Target),
		drains:     make(map[*targets.Target]time.Time),
		revision:   uint64(time.Now().UnixNano()), // different from every revision of a predecessor
		updated:    make(chan struct{}),
	}
	r.gate = isolation.NewGate(cfg.IsolationFile)
	r.peers = peers.New(peers.Config{Dir: cfg.NodeDir, Changed: r.peersChanged, Activity: r.activity, Log: cfg.Logger})
	r.verifiers = newVerifiers(r.table.Load, r.gate, r.peers.View, r.compiler.Servers)
	r.balancers = balancers.New(balancers.Config{
		Beside: cmp.Or(cfg.HTTPAddr, cfg.HTTPSAddr), Proxies: cfg.TrustedProxies, Certificate: r.certificate,
		Changed: r.changed, Gate: r.gate, Logger: cfg.Logger,
	})
	if err := r.register(cfg.Registry); err != nil {
		return nil, fmt.Errorf("router: register metrics: %w", err)
	}
	r.install(r.load())
	if r.handshakes, err = sockets.NewTurns(); err != nil {
		return nil, fmt.Errorf("router: %w", err)
	}
	if err := r.listen(); err != nil {
		r.handshakes.Close()
		return nil, fmt.Errorf("router: %w", err)
	}
	if r.predecessor.Load() != nil {
		r.peers.SetCoverage(peers.Coverage{}) // the node has not just booted
	}
	r.httpsPort = r.publicPort()
	return r, nil
}

// HTTPAddr returns the address of the HTTP listener, or "" if there is none.
func (r *Router) HTTPAddr() string { return addrOf(r.listeners.http) }

// HTTPSAddr returns the address of the HTTPS listener, or "" if there is none.
func (r *Router) HTTPSAddr() string { return addrOf(r.listeners.https) }

func addrOf(l net.Listener) string {
	if l == nil {
		return ""
	}
	return l.Addr().String()
}

func (r *Router) publicPort() int {
	if r.listeners.https == nil {
		return 0
	}
	if r.cfg.HTTPSPort != 0 {
		return r.cfg.HTTPSPort
	}
	if addr, ok := r.listeners.https.Addr().(*net.TCPAddr); ok {
		return addr.Port
	}
	return 443
}

// Run serves until ctx ends or another router takes over. Then it stops accepting, waits for open requests up to the
// shutdown limit, closes upgraded connections and returns.
func (r *Router) Run(ctx context.Context) error {
	defer r.grpc.CloseIdleConnections()
	defer r.verifiers.close()
	defer r.disk.Finish()
	defer r.certs.Finish()
	defer r.handshakes.Close()
	group, alive := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(alive)
	defer stop()
	loops, stopLoops := context.WithCancel(context.WithoutCancel(ctx))
	defer stopLoops()
	var background sync.WaitGroup
	background.Go(func() { r.watchPeers(loops) })
	if r.predecessor.Load() == nil {
		<-r.peers.Settled() // the stored table may be days old
	}
	servers := r.servers()
	control := r.controlServer(loops)
	for _, s := range append(servers, control) {
		group.Go(s.serve)
	}
	background.Go(func() { _ = r.drainLoop(loops) })
	background.Go(func() { r.sweepLoop(loops) })
	background.Go(func() { r.balancers.Run(loops) })
	background.Go(func() { r.logs.Run(loops) })
	background.Go(func() { routes.ReportTraffic(loops, r.changed, r.compiler.Canaries.Total, r.compiler.Traffic.Total) })
	background.Go(func() {
		routes.HeldCall(loops, r.compiler.Woken, func() routes.Gates { return r.table.Load().Asleep }, r.changed)
	})
	if p := r.predecessor.Load(); p != nil {
		background.Go(func() { r.watchPredecessor(loops, p) })
	}
	group.Go(func() error {
		select {
		case <-running.Done():
		case <-r.handedOver:
			r.stopAccepting(running, servers)
		}
		stop()
		r.shutdown(alive, servers)
		_ = control.http.Close()
		_ = os.Remove(*r.socket.Load())
		return nil
	})
	r.logger.Info("router started", "http", r.HTTPAddr(), "https", r.HTTPSAddr(), "version", r.table.Load().Spec.Version)
	err := group.Wait()
	stopLoops()
	background.Wait()
	r.closeIdle()
	r.logger.Info("router stopped")
	return err
}

// stopAccepting closes the listeners. For reconnectPeriod, responses ask their clients to reconnect; then the caller
// closes idle connections.
func (r *Router) stopAccepting(ctx context.Context, servers []*server) {
	r.replaced.Store(true)
	for _, s := range servers {
		_ = s.listener.Close()
	}
	r.balancers.Release()
	timer := time.NewTimer(reconnectPeriod)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// shutdown waits for open requests and then stops the servers. Once ctx has ended, it waits no longer than the
// shutdown limit. After a handover it may take predecessorMax, because the router still gets new tables and drains
// the targets that they remove.
func (r *Router) shutdown(ctx context.Context, servers []*server) {
	alive := ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(alive), predecessorMax)
	defer cancel()
	limit := make(chan struct{})
	unwatch := context.AfterFunc(alive, func() {
		defer close(limit)
		timer := time.NewTimer(r.cfg.ShutdownLimit)
		defer timer.Stop()
		select {
		case <-timer.C:
			cancel()
		case <-ctx.Done():
		}
	})
	defer func() {
		cancel()
		if !unwatch() {
			<-limit
		}
	}()
	var wait sync.WaitGroup
	wait.Go(func() { r.balancers.Shutdown(ctx) })
	wait.Go(func() { r.persistent.Shutdown(ctx) })
	for _, s := range servers {
		wait.Go(func() {
			if s.http.Shutdown(ctx) != nil {
				r.clients.Abandon()
				_ = s.http.Close()
			}
		})
	}
	wait.Wait()
	r.waitTunnels(ctx)
	r.waitPredecessor(ctx)
}

// waitPredecessor waits until the router that this one took over from has ended. After another handover, that router
// still gets its tables through this one, which gets them from its own successor.
func (r *Router) waitPredecessor(ctx context.Context) {
	for r.replaced.Load() && ctx.Err() == nil {
		r.mu.Lock()
		news := r.updated
		r.mu.Unlock()
		if r.predecessor.Load() == nil {
			return
		}
		select {
		case <-news:
		case <-ctx.Done():
		}
	}
}

// waitTunnels waits for upgraded connections, and closes them when ctx ends.
func (r *Router) waitTunnels(ctx context.Context) {
	cut := context.AfterFunc(ctx, func() {
		r.mu.Lock()
		targets := make([]*targets.Target, 0, len(r.known))
		for _, tg := range r.known {
			targets = append(targets, tg)
		}
		r.mu.Unlock()
		for _, tg := range targets {
			tg.CloseTunnels()
		}
	})
	r.tunnels.Wait()
	cut()
}

// sweepLoop closes connections that were idle for too long, and reloads changed certificates.
func (r *Router) sweepLoop(ctx context.Context) {
	sweep, certs := time.NewTicker(sweepInterval), time.NewTicker(CertificateInterval)
	defer sweep.Stop()
	defer certs.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-sweep.C:
			r.failures.sweep(now)
			for _, tg := range r.table.Load().Targets {
				tg.Sweep(now.Add(-targets.IdleMax))
			}
		case <-certs.C:
			r.certs.Reload()
		}
	}
}

func (r *Router) closeIdle() {
	for _, tg := range r.table.Load().Targets {
		tg.Sweep(time.Now().Add(time.Hour))
	}
}

// Apply makes a table the current one. When it returns, every request that has not chosen its target yet uses the
// table.
func (r *Router) Apply(t api.RouteTable) error {
	r.applying.Lock()
	defer r.applying.Unlock()
	if now := r.table.Load().Spec.Version; t.Version < now {
		return api.Errorf(api.CodeConflict, "route table %d is older than table %d, which is in force", t.Version, now)
	}
	if !r.replaced.Load() { // else the files belong to the successor
		r.certs.Keep(t)
	}
	r.install(t)
	r.hasTable.Store(true)
	r.store(t)
	r.changed()
	r.logger.Info("route table applied", "version", t.Version, "routes", len(t.Routes))
	return nil
}

// install compiles a table and swaps it in.
func (r *Router) install(spec api.RouteTable) {
	view := r.peers.SetTable(&spec)
	r.balancers.Apply(spec)
	r.mark(r.swap(spec, view), view)
}

// swap makes a table the one that requests use.
func (r *Router) swap(spec api.RouteTable, view peers.View) *routes.Table {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, problems := r.compiler.Compile(spec, r.known, r.table.Load())
	next.Mark(view.Of)
	r.reviveLocked(next)
	if old := r.table.Swap(next); old != nil {
		old.Gates.Open(next.Gates)
		old.Asleep.Open(next.Asleep)
		awaitLocked(old, next)
	}
	r.retireLocked(next, time.Now())
	r.compiler.Metrics.Keep(spec)
	r.compiler.Web.Keep(spec)
	r.wake()
	for _, p := range problems {
		r.logger.Warn("part of the route table was left out", "version", spec.Version, "problem", p)
	}
	return next
}

// wake wakes the drain loop.
func (r *Router) wake() {
	select {
	case r.drainWake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (r *Router) revisionNow() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.revision
}

// changed notifies the watchers that the status has changed.
func (r *Router) changed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revision++
	close(r.updated)
	r.updated = make(chan struct{})
}

// Status returns the version of the current table, the draining targets and the request counters.
func (r *Router) Status() api.RouterStatus {
	return api.RouterStatus{
		Version:   r.table.Load().Spec.Version,
		Draining:  r.draining(),
		Requests:  r.counters.requests.Load(),
		Errors:    r.counters.errors.Load(),
		Retries:   r.counters.retries.Load(),
		Balancers: r.balancers.Status(),
		Canaries:  r.compiler.Canaries.Status(),
		Services:  r.compiler.Traffic.Status(r.table.Load().Asleep.Held),
	}
}
