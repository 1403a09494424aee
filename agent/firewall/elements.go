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
	case setStamp:
		return nftables.SetElement{Key: number}
	}
	return nftables.SetElement{Key: e.addr.AsSlice()}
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

// rule is what the sets say about each process of a service.
type rule struct {
	app, team        uint32 // team is 0 for none
	closed, confined bool
	offline          bool
	callers          []uint32
}

func ruleOf(p *isolation.Policy, k api.ServiceKey, n numbers) rule {
	r := rule{app: n.of(k.App), closed: p.ClosedBy(k) != isolation.None, confined: p.Apps[k.App].Confined}
	r.offline = p.Apps[k.App].Offline
	if r.closed || r.confined {
		for _, app := range p.Callers(k) {
			r.callers = append(r.callers, n.of(app))
		}
	}
	if team := p.Apps[k.App].Team; team != "" {
		if p.ClosedBy(k) == isolation.ByTeam {
			r.callers = append(r.callers, n.ofTeam(team))
		}
		if r.confined {
			team = "" // a number that may call nothing
		}
		r.team = n.ofTeam(team)
	}
	return r
}

func (r rule) equal(o rule) bool {
	return r.app == o.app && r.closed == o.closed && r.confined == o.confined && r.team == o.team &&
		r.offline == o.offline && slices.Equal(r.callers, o.callers)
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
	if r.offline {
		all = append(all, element{set: setOffline, addr: a})
	}
	for _, app := range r.callers {
		all = append(all, element{set: setMay, addr: a, number: app})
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
		c.others[element{set: setPorts, link: p.Link}] = true
		c.others[element{set: setSources, link: p.Link, mac: string(p.MAC), addr: p.Addr}] = true
		if p.NoMail {
			c.others[element{set: setMailless, addr: p.Addr}] = true
		}
	}
	for _, a := range t.Nodes {
		c.others[element{set: setNodes, addr: a}] = true
	}
	for _, a := range t.Away {
		c.others[element{set: setAway, addr: a}] = true
	}
	return c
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
