package network

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"slipway/api"
)

const (
	// restFor is how long a free address should stay unused. Routers and DNS clients learn in that time that it is free.
	restFor = 10 * time.Minute
	// sparesMax is how many free addresses a service may collect before it must reuse one that has not rested. Otherwise
	// a service that keeps crashing would claim the whole subnet.
	sparesMax = 8
	// unclaimedMin is how many free addresses should belong to no service, so that jobs do not all get the same few.
	unclaimedMin = 16
)

// claim records that an address belongs to a service. It outlasts the process, because an old route table or an old
// DNS answer may still have the address.
type claim struct {
	Service api.ServiceKey `json:"service"`
	Process api.ProcessID  `json:"process"`        // the last one that had the address
	Freed   time.Time      `json:"freed,omitzero"` // zero while the address is reserved for that process
}

// claims are those of a node, by address.
type claims map[netip.Addr]claim

// applicant is a process that needs an address. Its service is the zero value if no route or name leads to it.
type applicant struct {
	process api.ProcessID
	service api.ServiceKey
}

// choose returns the address for a process: the one that it had before, or else one of its service, or else the next
// unclaimed one after last. It takes the address of another service only when the subnet runs out, and then the one
// that has been free for longest.
func (c claims) choose(
	who applicant, subnet netip.Prefix, last netip.Addr, used map[netip.Addr]bool, now time.Time,
) (netip.Addr, error) {
	taken := map[netip.Addr]bool{}
	for addr := range used {
		taken[addr] = true
	}
	for addr, one := range c {
		if one.Process == who.process && !used[addr] {
			return addr, nil
		}
		taken[addr] = true
	}
	own, foreign := c.spares(who.service, used)
	rested := func(spares []netip.Addr) bool { return len(spares) > 0 && now.Sub(c[spares[0]].Freed) >= restFor }
	scarce := 1<<(32-subnet.Bits())-2-len(taken) < unclaimedMin
	unclaimed, err := next(subnet, last, taken)
	switch {
	case rested(own), len(own) >= sparesMax, scarce && len(own) > 0:
		return own[0], nil
	case scarce && rested(foreign), err != nil && len(foreign) > 0:
		return foreign[0], nil
	}
	return unclaimed, err
}

// spares returns the free addresses of a service and those of all others, with the longest free first.
func (c claims) spares(service api.ServiceKey, used map[netip.Addr]bool) (own, foreign []netip.Addr) {
	for addr, one := range c {
		switch {
		case used[addr] || one.Freed.IsZero():
		case one.Service == service:
			own = append(own, addr)
		default:
			foreign = append(foreign, addr)
		}
	}
	byAge := func(a, b netip.Addr) int { return cmp.Or(c[a].Freed.Compare(c[b].Freed), a.Compare(b)) }
	slices.SortFunc(own, byAge)
	slices.SortFunc(foreign, byAge)
	return own, foreign
}

// grant records that a process has an address, and reports whether that has changed the claims.
func (c claims) grant(who applicant, addr netip.Addr) (changed bool) {
	before := c[addr]
	if who.service == (api.ServiceKey{}) {
		delete(c, addr)
	} else {
		c[addr] = claim{Service: who.service, Process: who.process}
	}
	return c[addr] != before
}

// release frees the addresses of the processes that have ended, and reports whether there were any.
func (c claims) release(ended func(api.ProcessID) bool, now time.Time) (changed bool) {
	for addr, one := range c {
		if one.Freed.IsZero() && ended(one.Process) {
			one.Freed = now
			c[addr] = one
			changed = true
		}
	}
	return changed
}
