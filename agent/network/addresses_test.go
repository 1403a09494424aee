package network

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// allocator starts and ends processes on a node without a kernel.
type allocator struct {
	t      *testing.T
	claims claims
	used   map[netip.Addr]bool
	last   netip.Addr
	now    time.Time
	count  int
}

func newAllocator(t *testing.T) *allocator {
	return &allocator{t: t, claims: claims{}, used: map[netip.Addr]bool{}, now: time.Unix(1e9, 0)}
}

// start starts a copy of an app, or a job for "".
func (a *allocator) start(app string) netip.Addr {
	a.count++
	who := applicant{api.ProcessID(fmt.Sprint("p", a.count)), api.ServiceKey{App: api.AppName(app)}}
	addr, err := a.claims.choose(who, netip.MustParsePrefix("10.88.1.0/24"), a.last, a.used, a.now)
	if err != nil || a.used[addr] {
		a.t.Fatalf("process %d gets %s, %v", a.count, addr, err)
	}
	if _, reused := a.claims[addr]; !reused {
		a.last = addr
	}
	a.claims.grant(who, addr)
	a.used[addr] = true
	return addr
}

func (a *allocator) end(addr netip.Addr) {
	delete(a.used, addr)
	process := a.claims[addr].Process
	a.claims.release(func(id api.ProcessID) bool { return id == process }, a.now)
	a.now = a.now.Add(time.Second)
}

func TestAnAddressStaysWithItsService(t *testing.T) {
	a := newAllocator(t)
	random := rand.New(rand.NewPCG(1, 2))
	owners := map[netip.Addr]string{}
	for range 3000 {
		app := ""
		if random.IntN(2) == 0 {
			app = fmt.Sprint("app", random.IntN(20))
		}
		addr := a.start(app)
		if owners[addr] != "" && owners[addr] != app {
			t.Fatalf("%s has gone from %s to %q", addr, owners[addr], app)
		}
		owners[addr] = app
		a.end(addr)
	}
}

func TestAFullSubnetGivesUpItsOldestClaim(t *testing.T) {
	a := newAllocator(t)
	var order []netip.Addr
	for i := range 253 {
		order = append(order, a.start(fmt.Sprint("app", i)))
		a.end(order[i])
	}
	for i, want := range order {
		if got := a.start(""); got != want {
			t.Fatalf("job %d gets %s, want %s", i, got, want)
		}
	}
}

// reboot removes all that a host has in its kernel and in its directory under /run, and opens its network again.
func (h *host) reboot() {
	h.disk.Finish()
	h.Network.cfg.StateDir = "" // a machine that loses its power writes nothing more
	h.do(func() error { return h.Close(context.Background()) })
	h.open()
}

func TestANodeRebootsWithoutServers(t *testing.T) {
	need.Time(t)
	t.Parallel()
	hosts := machines(t, 2, DirectAuto)
	h := hosts[0]
	h.cfg.StateDir = t.TempDir()
	newMesh(t, hosts).enter(starting, on)
	add := func(id api.ProcessID, app api.AppName) (e Endpoint) {
		h.do(func() (err error) {
			e, err = h.AddFor(t.Context(), id, api.ServiceKey{App: app}, 0, HostPorts{})
			return err
		})
		return e
	}
	ended, kept := add("pended", "shop"), add("pkept", "shop")
	far := hosts[1].process("pfar")
	h.reboot()
	h.do(func() error { return h.Collect(t.Context(), map[api.ProcessID]bool{"pkept": true}) })
	for _, e := range []Endpoint{add("pblog", "blog"), add("pjob", "")} {
		if e.Addr == ended.Addr || e.Addr == kept.Addr {
			t.Errorf("%s has the address %s of another app", e.Hostname, e.Addr)
		}
	}
	if h.claims[ended.Addr].Freed.IsZero() {
		t.Error("the address of a collected process is still reserved")
	}
	again := add("pkept", "shop")
	if again.Addr != kept.Addr {
		t.Errorf("the process had %s, and has %s", kept.Addr, again.Addr)
	}
	if err := echo(t, again.NetNS, far.Addr.String(), 5000); err != nil || h.WireGuard().Phase != on {
		t.Errorf("a call to the other node in phase %q: %v", h.WireGuard().Phase, err)
	}
}
