package edge

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// recordsMax is how many nodes a name leads to, for IPv4 and for IPv6. The answer then fits into a small packet.
	recordsMax = 8
	// spread is the time for a change to reach the name servers of a provider.
	spread = 5 * time.Second
)

// Record is an A or AAAA record at a DNS provider.
type Record struct {
	Addr netip.Addr
	TTL  time.Duration
}

// Plan is what to do about the records of a name: first store Note, then make the changes at the provider.
type Plan struct {
	Note api.NameRecords
	// Put are records to add, or to give another TTL.
	Put, Remove []Record
}

// Changes reports whether the provider has to change anything.
func (p Plan) Changes() bool { return len(p.Put)+len(p.Remove) > 0 }

// Records compares the records that the provider lists for a name with the healthy routers. It changes only the rack's
// own records, and removes one only when the provider lists another that leads to a healthy router.
func Records(v *state.View, name *api.DNSName, listed []Record, now time.Time) Plan {
	r := &records{name: name, listed: listed, now: now, all: Addresses(v, name.Pool), wanted: Wanted(v, name)}
	r.Note.Cached, r.Note.Synced = name.Cached, name.Synced
	r.sortOut()
	for _, w := range r.wanted {
		r.publish(w)
	}
	for _, own := range r.Note.Records {
		if l, there := r.find(own.Addr); there && index(r.wanted, own.Addr) < 0 && r.replaced(v, own) {
			r.Remove = append(r.Remove, l)
		}
	}
	if r.Changes() {
		r.Note.Cached, r.Note.Problem = r.cached(), name.Problem
	} else {
		r.Note.Synced = name.Version
	}
	if !r.Changes() && len(r.wanted) == 0 {
		r.Note.Problem = fmt.Sprintf("no node of pool %s has a healthy router and does not drain; the records stay", name.Pool)
	}
	slices.SortFunc(r.Note.Records, func(a, b api.NodeRecord) int { return cmp.Compare(a.Addr, b.Addr) })
	slices.Sort(r.Note.Foreign)
	return r.Plan
}

// records is one call of Records.
type records struct {
	Plan
	name        *api.DNSName
	listed      []Record
	all, wanted []api.NodeRecord
	now         time.Time
}

func index(list []api.NodeRecord, addr string) int {
	return slices.IndexFunc(list, func(r api.NodeRecord) bool { return r.Addr == addr })
}

func sameFamily(a, b string) bool { return strings.Contains(a, ":") == strings.Contains(b, ":") }

func (r *records) find(addr string) (Record, bool) {
	if i := slices.IndexFunc(r.listed, func(l Record) bool { return l.Addr.String() == addr }); i >= 0 {
		return r.listed[i], true
	}
	return Record{}, false
}

// sortOut notes which of the listed records are the rack's own, and which of its own are gone.
func (r *records) sortOut() {
	for _, l := range r.listed {
		addr := l.Addr.String()
		own, node := index(r.name.Records, addr), index(r.all, addr)
		record := api.NodeRecord{Addr: addr, State: api.RecordPublished}
		if isOwn := own >= 0 && r.name.Records[own].State != api.RecordRemoved; node >= 0 && (isOwn || r.name.Adopt) {
			record.Node = r.all[node].Node
		} else if isOwn {
			record.Node = r.name.Records[own].Node
		} else {
			r.Note.Foreign = append(r.Note.Foreign, addr)
			continue
		}
		r.Note.Records = append(r.Note.Records, record)
	}
	for _, own := range r.name.Records {
		if _, there := r.find(own.Addr); there || index(r.wanted, own.Addr) >= 0 {
			continue
		}
		if own.State != api.RecordRemoved {
			own.State, own.Until = api.RecordRemoved, later(r.now.Add(r.name.TTL), r.cached()).Add(spread)
		}
		if r.now.Before(own.Until) {
			r.Note.Records = append(r.Note.Records, own)
		}
	}
}

// cached returns until when resolvers may keep an answer whose TTL is longer than that of the name.
func (r *records) cached() time.Time {
	until := r.name.Cached
	for _, l := range r.listed {
		if l.TTL > r.name.TTL {
			until = later(until, r.now.Add(l.TTL))
		}
	}
	return until
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// publish plans a record for a healthy router. All records of one name and type share a TTL, so beside those of others
// it gets theirs.
func (r *records) publish(w api.NodeRecord) {
	want, shared := Record{netip.MustParseAddr(w.Addr), r.name.TTL}, false
	for _, addr := range r.Note.Foreign {
		if other, _ := r.find(addr); sameFamily(addr, w.Addr) {
			want.TTL, shared = other.TTL, true
		}
	}
	switch l, there := r.find(w.Addr); {
	case !there:
		w.State = api.RecordAdding
		r.Note.Records, r.Put = append(r.Note.Records, w), append(r.Put, want)
	case !shared && l.TTL != want.TTL:
		r.Put = append(r.Put, want)
	}
}

// replaced reports whether clients can do without a record: another one of its type leads to a healthy router. If its
// node no longer has the address, one of the other type will do.
func (r *records) replaced(v *state.View, own api.NodeRecord) bool {
	n, known := v.Node(own.Node)
	obsolete := !known || !slices.Contains(addressesOf(n), own.Addr)
	return slices.ContainsFunc(r.wanted, func(w api.NodeRecord) bool {
		_, there := r.find(w.Addr)
		return there && (obsolete || sameFamily(w.Addr, own.Addr))
	})
}

// Wanted returns the records that a name should have. Those that it has come first.
func Wanted(v *state.View, name *api.DNSName) []api.NodeRecord {
	var has, others, wanted []api.NodeRecord
	for _, r := range Addresses(v, name.Pool) {
		switch n, _ := v.Node(r.Node); {
		case n.Draining || unhealthy(v, n) != "":
		case index(name.Records, r.Addr) >= 0 || slices.Contains(name.Foreign, r.Addr):
			has = append(has, r)
		default:
			others = append(others, r)
		}
	}
	count := map[bool]int{}
	for _, r := range append(has, others...) {
		if six := strings.Contains(r.Addr, ":"); count[six] < recordsMax && index(wanted, r.Addr) < 0 {
			count[six]++
			wanted = append(wanted, r)
		}
	}
	return wanted
}

// Addresses returns the addresses at which clients reach the routers of a pool. Beside public ones, it leaves out the
// private ones that no label names: those nodes are behind NAT.
func Addresses(v *state.View, pool api.PoolName) (all []api.NodeRecord) {
	var open []api.NodeRecord
	public := false
	for n := range v.Nodes() {
		if n.Pool != pool || !n.Router {
			continue
		}
		for _, text := range addressesOf(n) {
			addr, r := netip.MustParseAddr(text), api.NodeRecord{Addr: text, Node: n.ID}
			private := addr.IsPrivate() || sharedSpace.Contains(addr)
			public = public || addr.Is4() && !private
			all = append(all, r)
			if !private || addr.Is6() || n.Labels[api.LabelPublicIPv4] != "" {
				open = append(open, r)
			}
		}
	}
	if public {
		return open
	}
	return all
}

// sharedSpace is the network behind the NAT of carriers (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// addressesOf returns the addresses at which clients reach a node.
func addressesOf(n *api.Node) (list []string) {
	for _, text := range []string{cmp.Or(n.Labels[api.LabelPublicIPv4], n.Addr), n.Labels[api.LabelPublicIPv6]} {
		if addr, err := netip.ParseAddr(text); err == nil && addr.IsGlobalUnicast() {
			list = append(list, addr.Unmap().WithZone("").String())
		}
	}
	return list
}

// CheckLabel returns an error if a label that names the public address of a node has no such address.
func CheckLabel(name, value string) error {
	example, known := map[string]string{api.LabelPublicIPv4: "192.0.2.7", api.LabelPublicIPv6: "2001:db8::7"}[name]
	addr, err := netip.ParseAddr(value)
	if known && (err != nil || !addr.IsGlobalUnicast() || addr.Is4In6() || !sameFamily(value, example)) {
		return api.Errorf(api.CodeInvalid, "label %s: %.80q is no address for a DNS record; write one such as %s",
			name, value, example)
	}
	return nil
}
