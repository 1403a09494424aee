package machines

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/quorum"
)

// sshLabel is the label of a node that says how ssh reaches it.
const sshLabel = "ssh"

// member is a machine of the rack: a server, a node, or both.
type member struct {
	server *api.Server
	node   *api.Node
}

// fleet is all machines of a rack.
type fleet []member

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // the rack has checked it
	return host
}

// group finds out which servers and nodes are one machine: those with the same address, or else the only ones with a
// name.
func group(servers []api.Server, nodes []api.Node) (all fleet) {
	for i := range nodes {
		all = append(all, member{node: &nodes[i]})
	}
	for i := range servers {
		s := &servers[i]
		at := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Addr == hostOf(s.Addr) })
		named := func(n api.Node) bool { return n.Name == s.Name }
		if at < 0 && count(nodes, named) == 1 && count(servers, func(o api.Server) bool { return o.Name == s.Name }) == 1 {
			at = slices.IndexFunc(nodes, named)
		}
		if at >= 0 && all[at].server == nil {
			all[at].server = s
		} else {
			all = append(all, member{server: s})
		}
	}
	slices.SortFunc(all, func(a, b member) int {
		return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.id(), b.id()))
	})
	return all
}

func count[T any](all []T, is func(T) bool) (n int) {
	for _, one := range all {
		if is(one) {
			n++
		}
	}
	return n
}

func (m member) id() string {
	if m.node != nil {
		return string(m.node.ID)
	}
	return m.server.ID
}

func (m member) name() string {
	if m.node != nil {
		return m.node.Name
	}
	return m.server.Called()
}

// is reports whether the user means this machine by a name or an ID.
func (m member) is(word string) bool {
	return word == m.id() || word == m.name() || m.server != nil && word == m.server.ID
}

// votes reports whether the machine has a server that counts for the majority now.
func (m member) votes() bool { return m.server != nil && m.server.Voter && m.server.Status == "alive" }

// missing says why the machine does not do its part; "" if it does.
func (m member) missing() string {
	switch {
	case m.server != nil && m.server.Status != "alive":
		return "its server does not answer"
	case m.server != nil && !m.server.Voter:
		return "its server is not a voter yet"
	case m.node != nil && m.node.Problem != "":
		return "its agent does not start: " + m.node.Problem
	case m.node != nil && m.node.Status != api.NodeReady:
		return "its node is " + string(m.node.Status)
	}
	return ""
}

// find returns the machine that a name or an ID stands for.
func (all fleet) find(word string) (member, error) {
	var found, known []string
	for _, m := range all {
		known = append(known, m.name())
		if m.is(word) {
			found = append(found, m.id())
		}
	}
	switch len(found) {
	case 0:
		return member{}, api.NotFoundSee("machine", word, known, "slipway rack upgrade")
	case 1:
		return all[slices.IndexFunc(all, func(m member) bool { return m.is(word) })], nil
	}
	return member{}, api.Errorf(api.CodeConflict, "%d machines are called %q; use the ID: %s", len(found), word,
		strings.Join(found, ", "))
}

// next returns the machine to work on among those that are due. One that is out of order comes first, because that
// stops nothing that works. Then come the servers, the leader last, and then the other nodes.
func (all fleet) next(due func(member) bool) (member, bool) {
	rank := func(m member) int {
		switch {
		case m.server == nil:
			return 3
		case !m.votes():
			return 0
		case m.server.Leader:
			return 2
		}
		return 1
	}
	left := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return !due(m) })
	if len(left) == 0 {
		return member{}, false
	}
	return slices.MinFunc(left, func(a, b member) int { return cmp.Compare(rank(a), rank(b)) }), true
}

// mayStop returns an error if the servers would lose their majority without a machine.
func (all fleet) mayStop(m member) error {
	if m.server == nil {
		return nil
	}
	var servers []api.Server
	for _, o := range all {
		if o.server != nil {
			servers = append(servers, *o.server)
		}
	}
	return quorum.MayStop(servers, m.server)
}

// Reach says which machines of a rack to leave out, and how ssh reaches the others.
type Reach struct {
	Skip  []string
	User  string   // in place of the user that the rack knows
	Hosts []string // MACHINE=HOST
	// SessionManager reaches machines at AWS without a key pair or an open port.
	SessionManager bool
}

// hosts returns the destination of each machine that is not skipped, by ID: the one that the user names, the one in its
// label, or root at its address.
func (r Reach) hosts(all fleet) (map[string]Host, error) {
	texts := map[string]string{}
	for _, m := range all {
		var text string
		switch {
		case m.node == nil:
			text = "root@" + hostOf(m.server.Addr)
		case r.SessionManager:
			text = "root@" + m.node.Addr
		default:
			text = cmp.Or(m.node.Labels[sshLabel], "root@"+m.node.Addr)
		}
		texts[m.id()] = asUser(text, r.User)
	}
	for _, pair := range r.Hosts {
		word, text, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, shell.Usage("--ssh takes MACHINE=HOST, such as n3=admin@203.0.113.3, got %q", pair)
		}
		m, err := all.find(word)
		if err != nil {
			return nil, err
		}
		texts[m.id()] = text
	}
	for _, word := range r.Skip {
		m, err := all.find(word)
		if err != nil {
			return nil, err
		}
		delete(texts, m.id())
	}
	hosts := map[string]Host{}
	for _, m := range all {
		if text, ok := texts[m.id()]; ok {
			host, err := parseHost(text)
			if err != nil {
				return nil, fmt.Errorf("machine %s: %w", m.name(), err)
			}
			hosts[m.id()] = host
		}
	}
	return hosts, nil
}

// asUser returns a destination with another user; "" keeps it.
func asUser(host, user string) string {
	if user == "" {
		return host
	}
	rest, url := strings.CutPrefix(host, "ssh://")
	host = user + "@" + rest[strings.IndexByte(rest, '@')+1:]
	if url {
		return "ssh://" + host
	}
	return host
}

// checkSame returns an error if ssh has reached another machine than the one that the rack means.
func checkSame(m member, f *facts) error {
	var server, node string
	if m.server != nil {
		server = m.server.ID
	}
	if m.node != nil {
		node = string(m.node.ID)
	}
	switch {
	case server != "" && f.server.ID != server, node != "" && f.node.ID != node:
		return api.Errorf(api.CodeConflict, "%s is not the machine %s of this rack: it belongs to another rack, or has no such "+
			"identity in /var/lib/slipway; say how to reach the right one: --ssh %s=USER@HOST", f.host, m.name(), m.id())
	case server == "" && f.server.active, node == "" && f.node.active:
		return api.Errorf(api.CodeConflict, "%s runs a server and an agent, but the rack does not have them at one address "+
			"or under one name; leave it out with --skip %s, and work on it by hand", f.host, m.id())
	}
	return nil
}

// stopped says which service of a machine does not run; "" if all do.
func stopped(m member, f *facts) string {
	switch {
	case m.server != nil && !f.server.active:
		return "slipway-server does not run"
	case m.node != nil && !f.node.active:
		return "slipway-agent does not run"
	}
	return ""
}
