package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// classResultOf returns the result of a shape for a node's class. It is zero for a removed node.
func (sh *shape) classResultOf(c *Cluster, i int32) classResult {
	if c.table[i].status == gone {
		return classResult{}
	}
	if sh.named {
		return sh.evaluate(c.nodes[i])
	}
	class := c.table[i].class
	for int(class) >= len(sh.classResults) {
		sh.classResults = append(sh.classResults, classResult{})
	}
	k := &sh.classResults[class]
	if !k.known {
		*k = sh.evaluate(c.samples[class])
	}
	return *k
}

func (sh *shape) evaluate(n *api.Node) classResult {
	k := classResult{known: true, why: candidate, affinity: int32(affinity(sh.spec, n) * pointsAffinity / 100),
		bucket: sh.bucketOf(n)}
	if n.Pool != sh.pool {
		k.why = sh.cause(refusal{wrongPool, "in pool " + string(sh.pool)})
		return k
	}
	if !n.Runs(sh.spec.Platforms) {
		k.why = sh.cause(refusal{wrongPlatform, strings.ReplaceAll(sh.spec.Platforms, ",", " or ")})
		return k
	}
	if n.Outdated() {
		k.why = sh.cause(refusal{kind: oldAgent})
		return k
	}
	for _, con := range sh.spec.Constraints {
		if value, ok := n.Attribute(con.Attribute); !con.Holds(value, ok) {
			k.why = sh.cause(refusal{failedConstraint, con.String()})
			return k
		}
	}
	return k
}

// bucketOf returns the bucket for the values of n.
func (sh *shape) bucketOf(n *api.Node) int32 {
	values := make([]string, len(sh.keyed))
	for j, name := range sh.keyed {
		values[j], _ = n.Attribute(name)
	}
	key := strings.Join(values, "\x00")
	b, ok := sh.byValues[key]
	if !ok {
		b = int32(len(sh.buckets))
		sh.byValues[key] = b
		sh.buckets = append(sh.buckets, &bucket{values: values})
	}
	return b
}

// cause returns the number of a refusal.
func (sh *shape) cause(r refusal) int32 {
	id, ok := sh.causeOf[r]
	if !ok {
		id = int32(len(sh.causes))
		sh.causeOf[r] = id
		sh.causes = append(sh.causes, r)
	}
	return id
}

// check returns why a node cannot take a copy now, or candidate if it can.
func (sh *shape) check(c *Cluster, i int32, k classResult) int32 {
	m := &c.table[i]
	switch {
	case m.status == gone:
		return absent
	case k.why != candidate:
		return k.why
	case m.status == down:
		return sh.cause(refusal{badStatus, string(c.nodes[i].Status)})
	case m.status == unusable:
		return sh.cause(refusal{badStatus, c.sick[i]})
	case m.status == draining:
		return sh.cause(refusal{badStatus, "draining"})
	case m.status == cordoned:
		return sh.cause(refusal{badStatus, "cordoned"})
	}
	if what := short(m.free, sh.ask); what != "" {
		return sh.cause(refusal{notEnough, what})
	}
	if sh.lacksAddress(c, i) {
		return sh.cause(noAddress)
	}
	if len(sh.spec.Devices)+len(sh.spec.HostPorts) > 0 {
		if r := sh.checkGrant(c, i); r != (refusal{}) {
			return sh.cause(r)
		}
	}
	return sh.checkConditions(c, i)
}

// short returns the resource that is insufficient, "" for none.
func short(free, ask api.Amount) string {
	switch {
	case ask.Memory > free.Memory:
		return "memory"
	case ask.CPU > free.CPU:
		return "cpu"
	case ask.Disk > free.Disk:
		return "disk"
	}
	return ""
}

// checkGrant returns which device or port a copy could not get on a node.
func (sh *shape) checkGrant(c *Cluster, i int32) refusal {
	_, r := c.grant(sh.spec, i, api.Usage{Grant: c.held[i]}, 0)
	return r
}

// grant selects devices and ports of node i for a copy, nil if it needs none. salt is the offset at which the search
// for dynamic ports begins, so that a port is not reused at once.
func (c *Cluster) grant(spec *api.ServiceSpec, i int32, held api.Usage, salt int) (*api.Grant, refusal) {
	if len(spec.Devices)+len(spec.HostPorts) == 0 {
		return nil, refusal{}
	}
	g := &api.Grant{}
	for j := range spec.Devices {
		if r := addDevices(&spec.Devices[j], c.nodes[i], &held, g); r != (refusal{}) {
			return nil, r
		}
	}
	for _, p := range spec.HostPorts { // fixed ports first, so that a dynamic one cannot take them
		if p.Host == 0 {
			continue
		}
		if held.HoldsPort(p.Host, p.Protocol) {
			return nil, refusal{portTaken, p.Name()}
		}
		held.HostPorts = append(held.HostPorts[:len(held.HostPorts):len(held.HostPorts)], p)
	}
	for _, p := range spec.HostPorts {
		if p.Host == 0 {
			if p.Host = c.dynamicPort(held, p.Protocol, salt); p.Host == 0 {
				return nil, refusal{portTaken, "every dynamic host port"}
			}
			held.HostPorts = append(held.HostPorts[:len(held.HostPorts):len(held.HostPorts)], p)
		}
		g.HostPorts = append(g.HostPorts, p)
	}
	return g, refusal{}
}

// addDevices adds the devices for one ask to a grant and to the usage.
func addDevices(ask *api.DeviceAsk, n *api.Node, held *api.Usage, g *api.Grant) refusal {
	missing, has := ask.Count, false
	for j := range n.Devices {
		if !ask.Suits(&n.Devices[j]) {
			continue
		}
		has = true
		for _, id := range n.Devices[j].Instances {
			one := &api.Grant{Devices: []string{id}}
			if missing > 0 && held.Collides(one) == "" {
				missing--
				*held = held.Add(api.Amount{}, one)
				g.Devices = append(g.Devices, id)
			}
		}
	}
	switch {
	case missing <= 0:
		return refusal{}
	case !has:
		return refusal{noDevice, ask.String()}
	}
	return refusal{devicesTaken, fmt.Sprintf("%d %s", ask.Count, ask)}
}

// dynamicPort returns the first free port from an offset, with wraparound; 0 for none.
func (c *Cluster) dynamicPort(held api.Usage, protocol api.Protocol, salt int) int {
	if c.balancers != nil {
		held.HostPorts = slices.Concat(held.HostPorts, c.balancers())
	}
	const all = api.LastDynamicPort - api.FirstDynamicPort + 1
	for i := range all {
		if port := api.FirstDynamicPort + (salt+i)%all; !held.HoldsPort(port, protocol) {
			return port
		}
	}
	return 0
}
