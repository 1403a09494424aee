package firewall

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/isolation"
	"slipway/internal/writebehind"
)

const (
	// callsFor is how long a node remembers that one service has called another.
	callsFor = 90 * 24 * time.Hour
	// callsMax limits the pairs of services, so that a report fits a message. Those that were idle for longest go first.
	callsMax = 5000
)

// ledger has the calls between the services of different apps.
type ledger struct {
	file  string
	disk  writebehind.Queue
	calls map[[2]api.ServiceKey]*api.Call
	// counted is what the kernel had counted when it was last asked.
	counted map[flow]uint64
	// refused counts for the metric, by the service that was called.
	refused map[api.ServiceKey]uint64

	// These tell whose an address is. former has those that were given up since the last count.
	owners, former map[netip.Addr]api.ServiceKey
	names          map[string][]netip.AddrPort
}

// ledgerFile is what the next agent needs of a ledger.
type ledgerFile struct {
	Calls   []api.Call    `json:"calls"`
	Counted []flowCounter `json:"counted"`
}

type flowCounter struct {
	flow
	Count uint64 `json:"count"`
}

// load begins with the calls in a file.
func (l *ledger) load(file string, log *slog.Logger) {
	*l = ledger{file: file, calls: map[[2]api.ServiceKey]*api.Call{}, counted: map[flow]uint64{},
		refused: map[api.ServiceKey]uint64{}, former: map[netip.Addr]api.ServiceKey{}}
	var kept ledgerFile
	doc, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(doc, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("earlier calls between apps not read", "err", err)
	}
	for _, c := range kept.Calls {
		l.calls[[2]api.ServiceKey{{App: c.FromApp, Service: c.FromService}, {App: c.App, Service: c.Service}}] = &c
	}
	for _, c := range kept.Counted {
		l.counted[c.flow] = c.Count
	}
}

func (l *ledger) save() error {
	kept := ledgerFile{Calls: l.list()}
	for f, n := range l.counted {
		kept.Counted = append(kept.Counted, flowCounter{f, n})
	}
	doc, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	err = l.disk.Do(l.file, func() error { return durable.WriteFile(l.file, doc) })
	if errors.Is(err, writebehind.ErrPending) {
		return nil
	}
	return err
}

// list returns the calls, the newest first.
func (l *ledger) list() []api.Call {
	all := make([]api.Call, 0, len(l.calls))
	for _, c := range l.calls {
		all = append(all, *c)
	}
	slices.SortFunc(all, func(a, b api.Call) int { return b.Last().Compare(a.Last()) })
	return all
}

// reused reports whether an address gets another owner, and the calls of the last one may not be counted yet.
func (l *ledger) reused(owners map[netip.Addr]api.ServiceKey, locals map[api.ProcessID]Process) bool {
	for a, was := range l.former {
		if now, ok := owners[a]; ok && now != was {
			return true
		}
	}
	for _, p := range locals {
		if was := cmp.Or(l.owners[p.Addr], l.former[p.Addr], p.Key); was != p.Key {
			return true
		}
	}
	return false
}

// own sets whose the addresses are. It keeps owners, and adds the processes of the node.
func (l *ledger) own(owners map[netip.Addr]api.ServiceKey, locals map[api.ProcessID]Process) {
	for _, p := range locals {
		owners[p.Addr] = p.Key
	}
	for a, was := range l.owners {
		if _, stays := owners[a]; !stays {
			l.former[a] = was
		}
	}
	l.owners = owners
}

// restart notes that the kernel counts from zero.
func (l *ledger) restart() { clear(l.counted) }

// add takes what the kernel has counted in all, and what the router has counted since the last time.
func (l *ledger) add(kernel map[flow]uint64, routed []isolation.Count, now time.Time) error {
	ownerOf, changed := l.lookUp(), false
	for f, n := range kernel {
		if before := l.counted[f]; before <= n { // or else it has expired, and begun again
			n -= before
		}
		if n > 0 {
			changed = l.note(ownerOf(f.From), ownerOf(f.To), n, f.Refused, now) || changed
		}
	}
	for _, c := range routed {
		changed = l.note(ownerOf(c.From), c.To, c.Passed, false, now) || changed
		changed = l.note(ownerOf(c.From), c.To, c.Refused, true, now) || changed
	}
	l.counted = kernel
	clear(l.former)
	oldest := now.Add(-callsFor)
	if len(l.calls) > callsMax {
		oldest = l.list()[callsMax].Last()
	}
	maps.DeleteFunc(l.calls, func(_ [2]api.ServiceKey, c *api.Call) bool { return !c.Last().After(oldest) })
	if !changed {
		return nil
	}
	return l.save()
}

// lookUp returns a function that finds the service of an address; the zero key if it is not known.
func (l *ledger) lookUp() func(netip.Addr) api.ServiceKey {
	var named map[netip.Addr]api.ServiceKey
	return func(a netip.Addr) api.ServiceKey {
		if key := cmp.Or(l.owners[a], l.former[a]); key.App != "" {
			return key
		}
		if named == nil {
			named = map[netip.Addr]api.ServiceKey{}
			for name, endpoints := range l.names {
				service, app, _ := strings.Cut(name, ".") // that of an alias has no dot
				for _, e := range endpoints {
					if app != "" {
						named[e.Addr()] = api.ServiceKey{App: api.AppName(app), Service: api.ServiceName(service)}
					}
				}
			}
		}
		return named[a]
	}
}

// note adds some calls, and reports whether they are between apps.
func (l *ledger) note(from, to api.ServiceKey, n uint64, refused bool, now time.Time) bool {
	if n == 0 || from.App == "" || to.App == "" || from.App == to.App {
		return false
	}
	c := l.calls[[2]api.ServiceKey{from, to}]
	if c == nil {
		c = &api.Call{FromApp: from.App, FromService: from.Service, App: to.App, Service: to.Service}
		l.calls[[2]api.ServiceKey{from, to}] = c
	}
	if refused {
		c.Refused, c.LastRefused = c.Refused+n, now
		l.refused[to] += n
	} else {
		c.Passed, c.LastPassed = c.Passed+n, now
	}
	return true
}

var refusedDesc = prometheus.NewDesc("slipway_network_refused_total",
	"Connections and requests of other apps that were refused, by the service that they were for.",
	[]string{"app", "service"}, nil)

// Describe implements prometheus.Collector.
func (*Firewall) Describe(ch chan<- *prometheus.Desc) { ch <- refusedDesc }

// Collect implements prometheus.Collector.
func (f *Firewall) Collect(ch chan<- prometheus.Metric) {
	f.mu.Lock()
	refused := maps.Clone(f.ledger.refused)
	f.mu.Unlock()
	for to, n := range refused {
		ch <- prometheus.MustNewConstMetric(refusedDesc, prometheus.CounterValue, float64(n), string(to.App),
			string(to.Service))
	}
}
