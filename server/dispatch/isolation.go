package dispatch

import (
	"bytes"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
	"slipway/server/dispatch/callers"
)

// isolationDoc is who may call whom. It has addresses only while the policy guards something, so that an open rack does
// not tell each node of each process. A nil one is never sent. sharedDocs.mu guards it.
type isolationDoc struct {
	reader callers.Reader
	log    *slog.Logger
	// current is the policy, before it is encoded.
	current isolation.Policy

	policy    []byte
	guards    bool
	byDefault bool
	version   uint64 // counts the changes of the policy
	addresses names
	published isolationVersion                       // what sessions were last woken for
	messages  map[isolationVersion]*pb.ServerMessage // from a version to that of cached
	cached    isolationVersion
}

// isolationVersion identifies a version of the document; zero for none.
type isolationVersion struct{ policy, addresses uint64 }

func (d *isolationDoc) now() isolationVersion { return isolationVersion{d.version, d.addresses.at} }

// follow updates the policy. It does not wait for the next round of documents, because sessions send assignments in
// between, and a process must not start under an older policy than that of its assignment.
func (d *isolationDoc) follow(v *state.View, ch state.Changes) {
	if d == nil || !ch.All && len(ch.Apps) == 0 {
		return
	}
	p, err := d.reader.Policy(v, ch)
	if err != nil {
		d.log.Error("links to shared resources left out", "err", err)
	}
	d.current = p
	if doc := pb.Marshal(p); !bytes.Equal(doc, d.policy) {
		d.policy = doc
		d.version++
	}
	if d.guards == p.Guards() && d.byDefault == p.ByDefault && d.addresses.at > 0 {
		return
	}
	d.guards, d.byDefault = p.Guards(), p.ByDefault
	d.addresses = names{journal: journal[nameEndpoint]{at: d.addresses.at}}
	d.locate(v, state.Everything())
	d.addresses.fill()
}

// write updates the addresses, and reports whether the document has changed since the last call.
func (d *isolationDoc) write(v *state.View, stale state.Changes) (moved bool) {
	if d == nil {
		return false
	}
	d.locate(v, stale)
	moved, d.published = d.published != d.now(), d.now()
	return moved
}

// urgent reports whether nodes wait for a change.
func (d *isolationDoc) urgent(stale state.Changes) bool {
	return d != nil && (d.published != d.now() || d.guards && len(stale.Addresses) > 0)
}

// locate reads the addresses that may have changed.
func (d *isolationDoc) locate(v *state.View, stale state.Changes) {
	if !d.guards {
		return
	}
	keys := stale.Addresses
	if stale.All {
		keys = map[api.ServiceKey]bool{}
		for p := range v.LiveProcesses() {
			keys[p.Key()] = true
		}
		for name := range maps.Keys(d.addresses.all) {
			if k := (api.ServiceKey{}); k.UnmarshalText([]byte(name)) == nil {
				keys[k] = true
			}
		}
	}
	for k := range keys {
		var all []string
		for p := range v.LiveOf(k) {
			all = append(all, state.Address(p))
		}
		d.set(k.String(), all)
	}
	if stale.All || len(stale.Nodes) > 0 {
		d.locateNodes(v)
	}
}

// locateNodes reads the addresses of the nodes. One is not away if a node that is up has it too.
func (d *isolationDoc) locateNodes(v *state.View) {
	up := map[string]bool{}
	var checking []string
	for n := range v.Nodes() {
		up[n.Addr] = up[n.Addr] || n.Status == api.NodeReady
		if d.byDefault && n.Status == api.NodeReady && n.NoIsolation() == "" {
			first, _, _ := strings.Cut(n.Subnet, "/")
			checking = append(checking, first)
		}
	}
	d.set(isolation.CheckingName, checking)
	all := slices.Collect(maps.Keys(up))
	d.set(isolation.NodesName, all)
	d.set(isolation.AwayName, slices.DeleteFunc(all, func(addr string) bool { return up[addr] }))
}

func (d *isolationDoc) set(name string, addresses []string) {
	var all []netip.AddrPort
	for _, text := range addresses {
		if a, err := netip.ParseAddr(text); err == nil && a.Is4() {
			all = append(all, netip.AddrPortFrom(a, 0))
		}
	}
	slices.SortFunc(all, netip.AddrPort.Compare)
	d.addresses.set(name, slices.Compact(all))
}

// since returns the message for an agent that has a version, and updates that; nil if it has the newest.
func (d *isolationDoc) since(has *isolationVersion) *pb.ServerMessage {
	if d == nil || has == nil || *has == d.now() {
		return nil
	}
	if d.cached != d.now() {
		d.cached, d.messages = d.now(), map[isolationVersion]*pb.ServerMessage{}
	}
	m := d.messages[*has]
	if m == nil {
		doc, known := &pb.Isolation{}, false
		if has.policy != d.version {
			doc.Policy = d.policy
		}
		if doc.Addresses, known = d.addresses.changes(has.addresses); !known {
			doc.Addresses = d.addresses.whole()
		}
		m = &pb.ServerMessage{Kind: &pb.ServerMessage_Isolation{Isolation: doc}}
		d.messages[*has] = m
	}
	*has = d.now()
	return m
}
