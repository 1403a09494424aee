package firewall

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/isolation"
)

// element is an element of one of the sets. Which fields it uses depends on the set.
type element struct {
	set    string
	addr   netip.Addr
	number uint32
	link   string
	mac    string // six bytes
	port   isolation.Port
}

// String returns the element as nft reads it.
func (e element) String() string {
	switch e.set {
	case setPorts:
		return fmt.Sprintf("%q", e.link)
	case setSources:
		return fmt.Sprintf("%q . %s . %s", e.link, net.HardwareAddr(e.mac), e.addr)
	case mapApps, mapTeams:
		return fmt.Sprintf("%s : %d", e.addr, e.number)
	case setMay:
		return fmt.Sprintf("%d . %s", e.number, e.addr)
	case setDeclared:
		return fmt.Sprintf("%d . %s . %d . %d", e.number, e.addr, protocolOf(e.port), e.port.Number)
	case mapSenders:
		return fmt.Sprintf("%q : %d", e.link, e.number)
	case setHears:
		return fmt.Sprintf("%d . %q", e.number, e.link)
	case setStamp:
		return fmt.Sprint(e.number)
	}
	return e.addr.String()
}

// binary returns the element as the kernel reads it. Each part of a key fills whole words of four bytes.
func (e element) binary() nftables.SetElement {
	number, link := binary.NativeEndian.AppendUint32(nil, e.number), make([]byte, unix.IFNAMSIZ)
	copy(link, e.link)
	switch e.set {
	case setPorts:
		return nftables.SetElement{Key: link}
	case setSources:
		return nftables.SetElement{Key: slices.Concat(link, []byte(e.mac), []byte{0, 0}, e.addr.AsSlice())}
	case mapApps, mapTeams:
		return nftables.SetElement{Key: e.addr.AsSlice(), Val: number}
	case setMay:
		return nftables.SetElement{Key: append(number, e.addr.AsSlice()...)}
	case setDeclared:
		port := binary.BigEndian.AppendUint16([]byte{protocolOf(e.port), 0, 0, 0}, e.port.Number)
		return nftables.SetElement{Key: slices.Concat(number, e.addr.AsSlice(), port, []byte{0, 0})}
	case mapSenders:
		return nftables.SetElement{Key: link, Val: number}
	case setHears:
		return nftables.SetElement{Key: append(number, link...)}
	case setStamp:
		return nftables.SetElement{Key: number}
	}
	return nftables.SetElement{Key: e.addr.AsSlice()}
}

func protocolOf(p isolation.Port) byte {
	if p.UDP {
		return unix.IPPROTO_UDP
	}
	return unix.IPPROTO_TCP
}

// numbers gives each app a number for the kernel, which stays while the agent runs. None has 0.
type numbers map[api.AppName]uint32

func (n numbers) of(app api.AppName) uint32 {
	if n[app] == 0 {
		n[app] = uint32(len(n) + 1)
	}
	return n[app]
}

// ofTeam returns the number of a team. No app has a name with a slash.
func (n numbers) ofTeam(team api.TeamName) uint32 { return n.of(api.AppName("team/" + team)) }

// ofCaller returns the number by which the sets know a service as a caller. That is the number of its app, unless it is
// separate: then it shares one with those of its app that have the same networks.
func (n numbers) ofCaller(p *isolation.Policy, k api.ServiceKey) uint32 {
	if s := p.Service(k); s.Separate() {
		return n.of(api.AppName(fmt.Sprintf("%s %t %q", k.App, s.Isolated, s.Networks)))
	}
	return n.of(k.App)
}

// rule is what the sets say about each process of a service.
type rule struct {
	app, team        uint32 // as a caller; team is 0 for none
	closed, confined bool
	callers          []uint32 // they may connect to all ports
	// ports are open to the team with the number owner.
	ports []isolation.Port
	owner uint32
}

func ruleOf(p *isolation.Policy, k api.ServiceKey, n numbers) rule {
	app := p.Apps[k.App]
	r := rule{app: n.ofCaller(p, k), closed: p.ClosedToNodes(k), confined: app.Confined || p.Service(k).Isolated}
	if p.ByDefault || r.closed || r.confined {
		for _, from := range p.Callers(k) {
			r.callers = append(r.callers, n.ofCaller(p, from))
		}
	}
	if app.Team != "" {
		r.owner = n.ofTeam(app.Team)
		r.team = r.owner
		if r.confined {
			r.team = n.ofTeam("") // a number that may call nothing
		}
	}
	ports, all := p.TeamPorts(k)
	if all {
		r.callers = append(r.callers, r.owner)
	}
	slices.Sort(r.callers)
	r.callers, r.ports = slices.Compact(r.callers), ports
	return r
}

func (r rule) equal(o rule) bool {
	return r.app == o.app && r.closed == o.closed && r.confined == o.confined && r.team == o.team &&
		r.owner == o.owner && slices.Equal(r.callers, o.callers) && slices.Equal(r.ports, o.ports)
}

// elements returns those of a process with the rule.
func (r rule) elements(a netip.Addr) (all []element) {
	all = append(all, element{set: setKnown, addr: a}, element{set: mapApps, addr: a, number: r.app})
	if r.team != 0 {
		all = append(all, element{set: mapTeams, addr: a, number: r.team})
	}
	if r.closed {
		all = append(all, element{set: setClosed, addr: a})
	}
	if r.confined {
		all = append(all, element{set: setConfined, addr: a})
	}
	for _, app := range r.callers {
		all = append(all, element{set: setMay, addr: a, number: app})
	}
	for _, port := range r.ports {
		all = append(all, element{set: setDeclared, addr: a, number: r.owner, port: port})
	}
	return all
}

// service is the processes that have one rule.
type service struct {
	rule  rule
	addrs []netip.Addr
}

// contents is what the sets have. The zero value is empty.
type contents struct {
	services map[api.ServiceKey]service // no address is in two of them
	others   map[element]bool           // those about ports and nodes
}

// contentsOf returns the contents for a table, whose processes have owners, and for the processes of the node.
func contentsOf(
	t *isolation.Table, owners map[netip.Addr]api.ServiceKey, locals map[api.ProcessID]Process, n numbers,
) contents {
	c := contents{services: make(map[api.ServiceKey]service, len(t.Processes)), others: map[element]bool{}}
	claims := 0
	for _, addrs := range t.Processes {
		claims += len(addrs)
	}
	for key, addrs := range t.Processes {
		if claims != len(owners) { // an address is listed twice, which is rare
			addrs = slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return owners[a] != key })
		}
		c.services[key] = service{ruleOf(&t.Policy, key, n), addrs}
	}
	for _, p := range locals {
		c.addLocal(&t.Policy, p)
	}
	for set, addrs := range map[string][]netip.Addr{setNodes: t.Nodes, setAway: t.Away, setChecking: t.Checking} {
		for _, a := range addrs {
			c.others[element{set: set, addr: a}] = true
		}
	}
	return c
}

// addLocal adds the elements of a process that only its own node needs.
func (c contents) addLocal(policy *isolation.Policy, p Process) {
	c.others[element{set: setPorts, link: p.Link}] = true
	c.others[element{set: setSources, link: p.Link, mac: string(p.MAC), addr: p.Addr}] = true
	if p.NoMail {
		c.others[element{set: setMailless, addr: p.Addr}] = true
	}
	if policy.Apps[p.Key.App].Offline || policy.Service(p.Key).Isolated && !p.Helper {
		c.others[element{set: setOffline, addr: p.Addr}] = true
	}
	if s, guarded := c.services[p.Key]; guarded {
		c.others[element{set: mapSenders, link: p.Link, number: s.rule.app}] = true
		c.others[element{set: setHears, link: p.Link, number: s.rule.app}] = true
		for _, caller := range s.rule.callers {
			c.others[element{set: setHears, link: p.Link, number: caller}] = true
		}
	}
}

// changesTo returns the elements that only c has, and those that only want has.
func (c contents) changesTo(want contents) (remove, add []element) {
	old, next := c.apartFrom(want), want.apartFrom(c)
	for e := range old {
		if !next[e] {
			remove = append(remove, e)
		}
		delete(next, e)
	}
	return remove, slices.Collect(maps.Keys(next))
}

// apartFrom returns the elements of c, less those of the services that are the same in other. So a change costs time
// only for the processes of the services that it touches.
func (c contents) apartFrom(other contents) map[element]bool {
	all := map[element]bool{}
	maps.Copy(all, c.others)
	for key, s := range c.services {
		if theirs := other.services[key]; s.rule.equal(theirs.rule) && slices.Equal(s.addrs, theirs.addrs) {
			continue
		}
		for _, a := range s.addrs {
			for _, e := range s.rule.elements(a) {
				all[e] = true
			}
		}
	}
	return all
}
