package nomad

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"slipway/manifest/values"
)

const (
	firstChosen = 8080 // for a port without a number
	anyAddress  = "0.0.0.0"
)

// port is a port of a group.
type port struct {
	*node
	to, static int64 // in the container, and on the node
	chosen     bool  // the process must read its number from a variable
	owner      *task
	declarer   *task // if the port is among the resources of a task; other tasks may have one with the same label
	mapping    *node // where to is written
}

// variable returns the label as it is in the names of variables.
func (p *port) variable() string { return strings.ReplaceAll(p.label, "-", "_") }

// findPorts reads the ports of a group, and gives each a number and a task.
func (c *converter) findPorts(g *group) {
	if c.isBatch() {
		return
	}
	add := func(network *node, owner *task) {
		if mode := network.get("mode"); !slices.Contains([]string{"bridge", "host"}, c.text(mode)) {
			mode.leave("each process has an address in the network of the rack")
		}
		for _, n := range network.all("port") {
			p := &port{node: n, owner: owner, declarer: owner, mapping: n.get("to"),
				static: c.number(n.get("static"), 0, 65535, 0)}
			p.to = cmp.Or(max(0, c.number(p.mapping, -1, 65535, 0)), p.static)
			g.ports = append(g.ports, p)
		}
	}
	add(g.block("network"), nil)
	for _, t := range slices.Backward(g.tasks) {
		add(t.node.block("resources").block("network"), t)
		for _, n := range t.config.get("ports").items() {
			if p := t.port(c.text(n)); p != nil {
				p.owner = t
			} else {
				n.leave("its group has no such port")
			}
		}
		for _, n := range t.config.block("port_map").entries() {
			if p := t.port(n.name); p != nil {
				p.mapping.ignore("port_map has the number")
				p.to, p.mapping, p.owner = c.number(n, 1, 65535, p.to), n, t
			}
		}
	}
	g.guessOwners()
	next := int64(firstChosen)
	for _, p := range g.ports {
		for ; p.to == 0; next++ {
			if !slices.ContainsFunc(g.ports, func(other *port) bool { return other.to == next }) {
				p.to, p.chosen = next, true
			}
		}
	}
}

// guessOwners gives the first task the ports that no task lists. Tasks that share a network need not say who listens.
func (g *group) guessOwners() {
	several := slices.ContainsFunc(g.tasks[1:], func(t *task) bool { return t.hook != "prestart" })
	for _, p := range g.ports {
		if p.owner != nil {
			continue
		}
		p.owner = g.tasks[0]
		if several {
			p.change("no task lists it under ports, so the service %s has it; if another task listens on it, "+
				"list it there", p.owner.name)
		}
	}
}

// ports returns those that a task can name: first its own, and then those of its group.
func (t *task) ports() (all []*port) {
	for _, declarer := range []*task{t, nil} {
		for _, p := range t.group.ports {
			if p.declarer == declarer {
				all = append(all, p)
			}
		}
	}
	return all
}

// port returns the port that a label means in a task, or nil.
func (t *task) port(label string) *port {
	for _, p := range t.ports() {
		if p.label == label {
			return p
		}
	}
	return nil
}

// portValue returns a variable of Nomad about a port.
func (t *task) portValue(name string) (string, bool) {
	for _, p := range t.ports() {
		host := p.owner.name
		if p.owner == t {
			host = anyAddress
		}
		switch strings.TrimSuffix(strings.ReplaceAll(name, "-", "_"), "_"+p.variable()) {
		case "NOMAD_PORT", "NOMAD_ALLOC_PORT":
			return fmt.Sprint(p.to), true
		case "NOMAD_HOST_PORT":
			return fmt.Sprint(cmp.Or(p.static, p.to)), true
		case "NOMAD_IP":
			return host, true
		case "NOMAD_ADDR":
			return fmt.Sprintf("%s:%d", host, p.to), true
		}
	}
	return "", false
}

// portIn returns the port that an attribute names by its label or its number, or nil. It does not take the attribute.
func (t *task) portIn(n *node) *port {
	if p := t.port(t.peek(n)); p != nil {
		return p
	}
	if number, err := strconv.ParseUint(t.peek(n), 10, 16); err == nil && number > 0 {
		return &port{to: int64(number), owner: t}
	}
	return nil
}

// services returns the service blocks of a task, and those of its group that lead to it.
func (t *task) services() []*node {
	all := t.node.all("service")
	for _, n := range t.group.entries() {
		owner := t.group.tasks[0]
		if p := owner.port(t.peek(n.get("port"))); p != nil {
			owner = p.owner
		}
		if n.name == "service" && n.is(block) && owner == t {
			all = append(all, n.take())
		}
	}
	return all
}

// portOfService returns the port of a service of this job, or nil.
func (c *converter) portOfService(name string) *port {
	for _, t := range c.tasks {
		for _, n := range slices.Concat(t.node.entries(), t.group.entries()) {
			if n.name == "service" && c.peek(n.get("name")) == name {
				return t.portIn(n.get("port"))
			}
		}
	}
	return nil
}

// writeNetwork writes the names, the routes, the checks and the ports of a service.
func (t *task) writeNetwork() {
	if t.hook == "prestart" {
		return
	}
	var aliases []string
	r, services := &routes{task: t, strips: map[*node][]string{}}, t.services()
	for _, s := range services {
		shorthands := strings.NewReplacer("${JOB}", t.job.label, "${TASKGROUP}", t.group.label, "${TASK}", t.node.label)
		if name := shorthands.Replace(t.fixed(s.get("name"))); !values.LooseHost(name) {
			s.get("name").leave("it is no host name")
		} else if name != t.name && t.names["service "+strings.ToLower(name)] {
			s.get("name").leave("another service of the app has this name; this one is %s", t.name)
		} else {
			aliases = appendNew(aliases, name)
			if t.peek(s.get("provider")) != "nomad" {
				aliases = appendNew(aliases, name+".service.consul")
			}
		}
		r.read(s)
	}
	t.out.Some("aliases", slices.DeleteFunc(aliases, func(name string) bool { return name == t.name }))
	main := r.write()
	if main = t.writeHealth(services, main); main != 0 {
		t.out.Number("port", main)
		t.out.Flag("internal", !r.public())
	}
	t.writePorts(main)
	for _, s := range services {
		if n := s.get("port"); n != nil && !n.taken {
			n.ignore("the name of a service leads to all its ports")
		}
	}
}

func (t *task) writePorts(main int64) {
	var others []string
	for _, p := range t.group.ports {
		network := p.get("host_network")
		if t.peek(network) == "default" {
			network.ignore("a node has one network")
			network = nil
		}
		switch {
		case p.owner != t:
			continue
		case p.static == 80 || p.static == 443:
			p.get("static").leave("the router has this port; to get its requests, write port and domain")
		case p.static != 0 && network != nil:
			p.get("static").leave("hostPorts would open it on all networks of the node")
		case p.static != 0:
			p.get("static").change("it is OPEN on all networks of the node, for TCP and UDP; other services need no hostPorts")
			for _, protocol := range []string{"tcp", "udp"} {
				row := t.out.Row("hostPorts")
				row.Number("host", p.static)
				row.Number("port", p.to)
				row.Text("protocol", protocol)
			}
			continue
		}
		network.leave("a port is in the network of the rack")
		if p.to != main && t.kind == "system" { // whose ports would be opened on the node
			p.mapping.ignore("other services reach all ports of a process")
		} else if p.to != main {
			others = appendNew(others, fmt.Sprint(p.to))
		}
	}
	t.out.Some("ports", others)
	if len(others) > 0 {
		t.out.Table("health").Flag("ports", false) // it may be for UDP
	}
}
