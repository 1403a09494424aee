package fleet

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/e2e/rig"
)

// Config is the configuration of a Fleet.
type Config struct {
	Nodes    int
	Capacity api.Amount // of each node
	// Servers are the addresses that the nodes attach to; nil means those of the rack.
	Servers []string
	// Addresses gives each process an address in the subnet of its node.
	Addresses bool
	// Assigned is called for each service process that is new to a node, Timed for each new run of a timer, and Names
	// for each message with host names. All must return quickly, and may be nil.
	Assigned func(api.NodeID, api.AppName, api.ServiceName, int)
	Timed    func(api.AppName)
	Names    func(api.NodeID, *pb.Names)
}

// Fleet is a large number of nodes in one rack.
type Fleet struct {
	cfg        Config
	rack       *rig.Rack
	access     client.Context
	agents     []*agent
	connecting chan struct{} // limits how many nodes connect at once
	ctx        context.Context
	stop       context.CancelFunc
	running    sync.WaitGroup

	delivered atomic.Int64 // new service processes that nodes received
	reported  atomic.Int64 // statuses acknowledged by the server
	broken    atomic.Int64 // sessions that failed
	lastError atomic.Value // of the last failed session
	latest    atomic.Int64 // maximum delay of a heartbeat
}

// Joined is how long it took the nodes to join, and then to attach.
type Joined struct{ Join, Attach time.Duration }

// Start lets nodes join a rack and attach to it. Close ends them.
func Start(ctx context.Context, rack *rig.Rack, cfg Config) (*Fleet, Joined, error) {
	access, err := rack.Access(0)
	if err != nil {
		return nil, Joined{}, err
	}
	f := &Fleet{cfg: cfg, rack: rack, access: access, connecting: make(chan struct{}, handshakes)}
	f.ctx, f.stop = context.WithCancel(context.Background())
	took, err := f.Grow(ctx, cfg.Nodes)
	if err != nil {
		return nil, took, errors.Join(err, f.Close())
	}
	return f, took, nil
}

// Grow adds n nodes, and waits until they are attached.
func (f *Fleet) Grow(ctx context.Context, n int) (took Joined, err error) {
	began, first := time.Now(), len(f.agents)
	if err := f.join(ctx, n); err != nil {
		return took, err
	}
	took.Join = time.Since(began)
	began = time.Now()
	for _, a := range f.agents[first:] {
		f.running.Go(func() { a.run(f.ctx) })
	}
	err = f.Await(ctx, "new nodes attached", func() (attached int64) {
		for _, a := range f.agents[first:] {
			if a.attached.Load() {
				attached++
			}
		}
		return attached
	}, int64(n))
	took.Attach = time.Since(began)
	return took, err
}

// Await waits until count returns at least want.
func (f *Fleet) Await(ctx context.Context, what string, count func() int64, want int64) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for count() < want {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d of %d %s; %d delivered, %d reported, %s\n%s",
				count(), want, what, f.delivered.Load(), f.reported.Load(), f.Broken(), f.rack.Output())
		case <-tick.C:
		}
	}
	return nil
}

// Delivered returns how many new service processes the nodes have received.
func (f *Fleet) Delivered() int64 { return f.delivered.Load() }

// Reported returns how many process statuses the server has stored durably.
func (f *Fleet) Reported() int64 { return f.reported.Load() }

// Held returns how many service copies should be running on the nodes that have power.
func (f *Fleet) Held() (n int64) {
	for _, a := range f.agents {
		if a.dead.Load() {
			continue
		}
		a.mu.Lock()
		for _, p := range a.has {
			if p.kind == api.KindService && p.desired == api.DesiredRun {
				n++
			}
		}
		a.mu.Unlock()
	}
	return n
}

// late records the delay of a heartbeat.
func (f *Fleet) late(by time.Duration) {
	for {
		most := f.latest.Load()
		if int64(by) <= most || f.latest.CompareAndSwap(most, int64(by)) {
			return
		}
	}
}

// Broken describes how many sessions have failed, why the last one did, and the maximum delay of a heartbeat. If
// heartbeats were sent late, the test machine was too slow, and lost nodes are not the fault of the servers.
func (f *Fleet) Broken() string {
	err, _ := f.lastError.Load().(error)
	return fmt.Sprintf("%d sessions broken, the last by: %v; heartbeats up to %s late", f.broken.Load(), err,
		time.Duration(f.latest.Load()).Round(time.Millisecond))
}

// Alive returns how many nodes have power.
func (f *Fleet) Alive() (n int) {
	for _, a := range f.agents {
		if !a.dead.Load() {
			n++
		}
	}
	return n
}

// Kill cuts the power of a node.
func (f *Fleet) Kill(id api.NodeID) error {
	i := slices.IndexFunc(f.agents, func(a *agent) bool { return a.id == id })
	return f.agents[i].losePower()
}

// Close ends all nodes.
func (f *Fleet) Close() error {
	f.stop()
	f.running.Wait()
	return nil
}

// address returns address n of a subnet, or "" without a subnet. After 250 addresses it starts again.
func address(subnet string, n int) string {
	p, err := netip.ParsePrefix(subnet)
	if err != nil {
		return ""
	}
	b := p.Addr().As4()
	b[3] = byte(2 + n%250)
	return netip.AddrFrom4(b).String()
}
