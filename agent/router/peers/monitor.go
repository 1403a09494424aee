package peers

import (
	"context"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"slipway/api"
)

const (
	// settleMax is how long a router that starts waits for the first answers of its peers.
	settleMax = 500 * time.Millisecond
	// awaitMax limits a call of Await. The agent must call again within evidenceFor.
	awaitMax = 3 * time.Second
)

// Config configures a Monitor.
type Config struct {
	// Dir has RackFile and AddressesFile; "" for a router that knows nothing about nodes.
	Dir string
	// Changed is called when the View has changed, and Activity once a round. Both may call the Monitor.
	Changed  func()
	Activity func(View) map[netip.Prefix]Activity
	Log      *slog.Logger
}

// Monitor probes the other nodes for a router, and answers their routers.
type Monitor struct {
	cfg     Config
	link    link
	wake    chan struct{} // capacity 1
	settled chan struct{}
	failing bool // the sockets cannot be opened, and that was logged

	mu              sync.Mutex
	rack, addresses watchedFile
	watch           watch
	view            View
	problem         Problem
	verdict         Verdict
	news            chan struct{} // closed and replaced when the verdict changes
}

// New returns a Monitor. The caller must call Run.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, wake: make(chan struct{}, 1), settled: make(chan struct{}), news: make(chan struct{})}
	if cfg.Dir != "" {
		m.rack.path, m.addresses.path = RackFile(cfg.Dir), AddressesFile(cfg.Dir)
	}
	m.link.onMessage, m.link.onICMP = m.onMessage, m.onICMP
	m.watch.booting = true
	m.verdict.Revision = uint64(time.Now().UnixNano()) // different from every revision of an earlier router
	return m
}

// Settled is closed when the peers have answered for the first time, or have had their chance to.
func (m *Monitor) Settled() <-chan struct{} { return m.settled }

// SetTable records the table that the router is about to use, and returns the View for it.
func (m *Monitor) SetTable(t *api.RouteTable) View {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readLocked()
	m.watch.setTable(t.Version, t.Draining)
	m.view = m.watch.view(time.Now())
	return m.view
}

// SetCoverage records how much of its table the router can serve.
func (m *Monitor) SetCoverage(c Coverage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watch.setCoverage(c)
}

// View returns what is known about the nodes.
func (m *Monitor) View() View {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.view
}

// Problem returns why a load balancer should not use the router; "" if it should. state is its BalancerHeader.
func (m *Monitor) Problem(state string) Problem {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.watch.problemFor(state, time.Now())
}

// Await returns the verdict when its revision is not after, or after a few seconds. current means that the agent has a
// session, and that the router has the last table from it.
func (m *Monitor) Await(ctx context.Context, after uint64, current bool) Verdict {
	ctx, cancel := context.WithTimeout(ctx, awaitMax)
	defer cancel()
	select {
	case <-m.settled:
	case <-ctx.Done():
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if current {
		m.watch.contact = time.Now()
	}
	m.readLocked()
	if news := m.news; m.verdict.Revision == after {
		m.mu.Unlock()
		select {
		case <-news:
		case <-ctx.Done():
		}
		m.mu.Lock()
	}
	return m.verdict
}

// readLocked reads the agent's files if they have changed.
func (m *Monitor) readLocked() {
	var rack Rack
	if m.rack.read(&rack) {
		rack.Peers = slices.DeleteFunc(rack.Peers, func(p Peer) bool { return !gateway(p.Subnet).Next().Is4() })
		m.watch.setRack(rack, time.Now())
		m.wakeUp()
	}
	var addresses map[api.ProcessID]netip.Addr
	if m.addresses.read(&addresses) {
		m.watch.own = make(holders, len(addresses))
		for id, addr := range addresses {
			m.watch.own[addr] = fingerprint(id)
		}
	}
}

func (m *Monitor) wakeUp() {
	select {
	case m.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Run probes and answers until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	defer m.link.close()
	settle := sync.OnceFunc(func() { close(m.settled) })
	defer settle()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for began := time.Now(); m.cfg.Dir != ""; {
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-timer.C:
		}
		again := m.probe(time.Now())
		timer.Reset(again)
		if m.conclude(time.Now()) {
			m.cfg.Changed()
		}
		if again != retryEvery || time.Since(began) >= settleMax {
			settle()
		}
	}
}

// probe sends the probes that are due, and returns when to call it again.
func (m *Monitor) probe(now time.Time) (again time.Duration) {
	m.mu.Lock()
	m.readLocked()
	rack := m.watch.rack
	round := m.watch.roundDue(now)
	m.mu.Unlock()
	if len(rack.Peers) == 0 || !m.open(rack.Subnet) {
		return roundEvery
	}
	if round {
		activity := m.cfg.Activity(m.View())
		m.mu.Lock()
		m.watch.observe(activity, now)
		m.mu.Unlock()
	}
	m.mu.Lock()
	probes, again := m.watch.step(now)
	question := message{version: m.watch.version}
	m.mu.Unlock()
	m.link.send(probes, question.encode())
	return again
}

// open reports whether probes can be sent. A router that cannot send any concludes nothing from that.
func (m *Monitor) open(subnet netip.Prefix) bool {
	err := m.link.open(gateway(subnet))
	if err != nil && !m.failing {
		m.cfg.Log.Error("other nodes cannot be probed", "err", err)
	}
	m.failing = err != nil
	return err == nil
}

// conclude brings the verdict and the View up to date, and reports whether the View has changed.
func (m *Monitor) conclude(now time.Time) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watch.booting = m.watch.booting && !m.failing
	verdict := m.watch.verdict(now)
	verdict.Revision = m.verdict.Revision
	if !slices.Equal(verdict.Unreached, m.verdict.Unreached) {
		m.cfg.Log.Info("unreachable nodes changed", "count", len(verdict.Unreached),
			"subnets", verdict.Unreached[:min(len(verdict.Unreached), batchMax)])
	}
	if !reflect.DeepEqual(verdict, m.verdict) {
		verdict.Revision++
		m.verdict = verdict
		close(m.news)
		m.news = make(chan struct{})
	}
	if problem := m.watch.problem(now); problem != m.problem {
		m.problem = problem
		m.cfg.Log.Info("health of the router changed", "healthy", problem == "", "problem", problem)
	}
	before := m.view
	m.view = m.watch.view(now)
	return !reflect.DeepEqual(before, m.view)
}

func (m *Monitor) onMessage(b []byte, from netip.Addr) (answer []byte) {
	got, ok := decode(b, from)
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.watch.peerAt(from)
	switch {
	case !ok || p == nil || from != gateway(p.Subnet):
		return nil
	case got.answer:
		if p.unreached() {
			m.wakeUp()
		}
		m.watch.hearRouter(p, got, time.Now())
		return nil
	case got.version < m.watch.version:
		m.readLocked()
	}
	p.hearQuestion()
	return m.watch.answer(got, time.Now()).encode()
}

func (m *Monitor) onICMP(b []byte, from netip.Addr) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if probed, ok := decodeICMP(b, from); ok {
		m.watch.hearKernel(probed, from, time.Now())
	} else if isRefusal(b) {
		m.watch.hearRefusal(from, time.Now())
	}
}
