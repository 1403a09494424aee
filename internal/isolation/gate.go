package isolation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
)

const (
	// lookEvery is how often a gate looks at its file for clients that are no processes.
	lookEvery = 250 * time.Millisecond
	// learnMax is how long the request of a new process waits until the node knows its address, and learnEvery how often
	// it looks.
	learnMax, learnEvery = 3 * time.Second, 20 * time.Millisecond
	// countsMax limits the pairs that a gate counts while nobody takes them.
	countsMax = 1 << 16
)

// Gate enforces a table where a program of the node connects in place of a caller, so that the firewall does not see
// that one. It reads the file of the agent, and so works without it. A nil Gate admits all.
type Gate struct {
	file   string
	now    atomic.Pointer[gateTable]
	looked atomic.Int64 // when, in ns since 1970

	mu     sync.Mutex
	counts map[Pair]Count
}

// gateTable is a table as a gate has read it.
type gateTable struct {
	Table
	info   fs.FileInfo // of the file; nil if there is none
	err    error       // why it could not be read
	owners map[netip.Addr]api.ServiceKey
	nodes  map[netip.Addr]bool
	// confines means that even a public URL must know which process calls it.
	confines bool
}

// Pair is a caller, and the service that it calls.
type Pair struct {
	From netip.Addr     `json:"from"`
	To   api.ServiceKey `json:"to"`
}

// Count is how many requests of a pair have passed, and how many were refused.
type Count struct {
	Pair
	Passed  uint64 `json:"passed"`
	Refused uint64 `json:"refused"`
}

// NewGate returns a gate for the table in a file; nil for "".
func NewGate(file string) *Gate {
	if file == "" {
		return nil
	}
	g := &Gate{file: file}
	g.now.Store(&gateTable{})
	return g
}

// table returns what the file has now.
func (g *Gate) table() *gateTable {
	g.looked.Store(time.Now().UnixNano())
	info, missing := os.Stat(g.file)
	if t := g.now.Load(); t.is(info) {
		return t
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.now.Load()
	if old.is(info) {
		return old
	}
	t := &gateTable{info: info, nodes: map[netip.Addr]bool{}}
	if t.Table, t.err = ReadTable(g.file); t.err != nil {
		if old.Network.IsValid() || errors.Is(missing, fs.ErrNotExist) {
			return old // the last good one holds
		}
		t.info = nil // so that it is tried again
	}
	t.owners, t.confines = t.Owners(), t.Policy.confines()
	for _, a := range t.Nodes {
		t.nodes[a] = true
	}
	g.now.Store(t)
	return t
}

// is reports whether the table was read from this version of its file.
func (t *gateTable) is(info fs.FileInfo) bool {
	return t.info != nil && info != nil && os.SameFile(t.info, info) && t.info.ModTime().Equal(info.ModTime()) &&
		t.info.Size() == info.Size()
}

// recent returns a table that may be some moments old.
func (g *Gate) recent() *gateTable {
	if t := g.now.Load(); t.info != nil && time.Duration(time.Now().UnixNano()-g.looked.Load()).Abs() < lookEvery {
		return t
	}
	return g.table()
}

// Admits reports whether a client may send a request to a service, and counts those of processes. whitelist is that of
// the route, which the client has passed.
func (g *Gate) Admits(ctx context.Context, client netip.Addr, to api.ServiceKey, whitelist []netip.Prefix) bool {
	if g == nil {
		return true
	}
	client = client.Unmap()
	if !g.recent().ForProcesses(client) {
		return len(whitelist) == 0 && g.now.Load().err == nil || g.AdmitsOutsider(client, to, whitelist)
	}
	t, whitelisted := g.table(), limits(whitelist, to)
	if !t.Policy.Guards() || !t.confines && t.Policy.Restriction(to) == None && !whitelisted {
		g.count(Pair{client, to}, true)
		return true
	}
	from, known := t.owners[client]
	for end := time.Now().Add(learnMax); !known && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(learnEvery) // the agent is another process, and writes only the file
		t = g.table()
		from, known = t.owners[client]
	}
	ok := !t.Policy.Guards() || known && t.Policy.RefusesRequest(from, to, whitelisted) == None
	if from.App != to.App {
		g.count(Pair{client, to}, ok)
	}
	return ok
}

// limits reports whether a whitelist leaves out some processes. The console has no manifest that could name an app, so
// its whitelist decides alone.
func limits(whitelist []netip.Prefix, of api.ServiceKey) bool {
	all := func(p netip.Prefix) bool { return p.Bits() == 0 && p.Addr().Is4() }
	return len(whitelist) > 0 && !slices.ContainsFunc(whitelist, all) && of != api.ConsoleKey
}

// AdmitsProxy reports whether a trusted proxy may name the client of a request. A range of trusted proxies may cover
// all processes, so one of them must not get past a whitelist by naming an address on it.
func (g *Gate) AdmitsProxy(ctx context.Context, proxy netip.Addr, to api.ServiceKey, whitelist []netip.Prefix) bool {
	if g == nil || !limits(whitelist, to) || !g.recent().ForProcesses(proxy.Unmap()) {
		return true
	}
	if !g.recent().Policy.ByDefault {
		g.count(Pair{proxy.Unmap(), to}, true) // so that an upgrade keeps it open
		return true
	}
	return g.Admits(ctx, proxy, to, whitelist)
}

// AdmitsOutsider reports whether a client that is no process may connect to a service, if it has passed the whitelist.
// Builds have the address of their node, and so have processes that leave the rack and come back. So another node may
// not connect if the service is closed, or if the whitelist only covers it with a range.
func (g *Gate) AdmitsOutsider(client netip.Addr, to api.ServiceKey, whitelist []netip.Prefix) bool {
	if g == nil {
		return true
	}
	t, client := g.recent(), client.Unmap()
	switch {
	case t.err != nil:
		return !client.IsPrivate() // it may be anybody of the rack
	case !t.nodes[client]:
		return true
	case t.Policy.Restriction(to) != None:
		return false
	}
	return !t.Policy.ByDefault || !limits(whitelist, to) ||
		slices.Contains(whitelist, netip.PrefixFrom(client, client.BitLen()))
}

// Guards reports whether the gate may refuse anybody.
func (g *Gate) Guards() bool {
	if g == nil {
		return false
	}
	t := g.recent()
	return t.err != nil || t.Policy.Guards()
}

// Protects reports whether an address may be that of a process which some app may not call.
func (g *Gate) Protects(a netip.Addr) bool {
	return g.Guards() && g.recent().Network.Contains(a.Unmap())
}

// CheckService returns an error if the node may not send a request to a port of a service for an app.
func (g *Gate) CheckService(from api.AppName, to api.ServiceKey, port Port) error {
	if g == nil {
		return nil
	}
	t := g.table()
	if t.err == nil && t.Policy.RefusesConnection(api.ServiceKey{App: from}, to, port) != None {
		return fmt.Errorf("app %s may not call %s; list %[1]s under allow of that service", from, to)
	}
	return t.err
}

// CheckAddress returns an error if the node may not connect to an address for an app.
func (g *Gate) CheckAddress(from api.AppName, addr netip.Addr, port Port) error {
	if g == nil {
		return nil
	}
	t, to := g.table(), addr.Unmap()
	if t.err != nil || !t.Policy.Guards() {
		return t.err
	}
	key, known := t.owners[to]
	if t.Network.Contains(to) && (!known || t.Policy.RefusesConnection(api.ServiceKey{App: from}, key, port) != None) ||
		t.nodes[to] && t.Policy.Apps[from].Confined {
		return fmt.Errorf("app %s may not call %s; see: slipway apps network -a %s", from, to, from)
	}
	return nil
}

func (g *Gate) count(p Pair, passed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c, known := g.counts[p]
	if !known && len(g.counts) >= countsMax {
		return
	}
	c.Pair = p
	if passed {
		c.Passed++
	} else {
		c.Refused++
	}
	if g.counts == nil {
		g.counts = map[Pair]Count{}
	}
	g.counts[p] = c
}

// Take returns what the gate has counted since the last call.
func (g *Gate) Take() (counts []Count) {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	counts = slices.Grow(counts, len(g.counts))
	for _, c := range g.counts {
		counts = append(counts, c)
	}
	g.counts = nil
	return counts
}
