package troubles

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/condition"
)

// connectingMax is how long a new node may take for its first WireGuard handshake, which is tried every 5 seconds.
const connectingMax = 30 * time.Second

const orEncryptOff = "If you trust the network between the nodes, run instead: slipway rack encrypt off"

// connecting finds the new nodes that get no work, because WireGuard does not connect them to the others.
func (s *search) connecting() {
	for n := range s.v.Nodes() {
		c := condition.Find(n.Conditions, api.NodeNetwork, condition.Connecting)
		if c == nil || s.Now.Sub(c.Since) < connectingMax || isAway(n) {
			continue
		}
		if _, faulty := nodeFault(n); faulty { // that trouble has the same key
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleNode, Object: string(n.ID), State: "unconnected", Urgent: true, Since: c.Since,
			Summary:  "node " + nodeName(n) + " gets no work, because WireGuard does not connect it to the other nodes",
			Evidence: s.wireGuardProblems(), Next: []string{command("", "rack", "encrypt")},
			Advice: "Fix this, and the node connects automatically. " + orEncryptOff,
		}
		if len(t.Evidence) == 0 && n.WireGuard != nil {
			t.Evidence = []string{"its handshakes get no answer; it listens at " + n.WireGuard.Addr}
			t.Advice = fmt.Sprintf("Open UDP port %d between the nodes, including in your provider's firewall. %s",
				api.WireGuardPort, orEncryptOff)
		}
		s.add(t)
	}
}

// wireGuardProblems says on which nodes WireGuard does not work, and why.
func (s *search) wireGuardProblems() (lines []string) {
	for n := range s.v.Nodes() {
		if n.WireGuard != nil && n.WireGuard.Problem != "" && !isAway(n) && len(lines) < pairsShown {
			lines = append(lines, "WireGuard on node "+nodeName(n)+": "+n.WireGuard.Problem)
		}
	}
	return lines
}

// unencrypted finds that nodes send each other plain packets, although no admin has chosen that.
func (s *search) unencrypted() {
	undecided := s.v.EncryptionUndecided()
	if !undecided && s.v.Rack().Encryption != api.EncryptionStarting {
		return
	}
	nodes := slices.Collect(s.v.Nodes())
	if len(nodes) < 2 {
		return
	}
	reasons := append(s.wireGuardProblems(), s.silentPairs(nodes)...)
	if undecided {
		reasons = append(reasons, s.untestable(nodes)...)
	}
	if len(reasons) == 0 {
		return // the rack is about to switch
	}
	s.add(api.Trouble{
		Kind: api.TroubleUpgrade, Object: "encryption", State: "unencrypted",
		Summary: "traffic between the nodes is not encrypted", Evidence: reasons,
		Advice: "The rack switches automatically once this is fixed. " + orEncryptOff,
		Next:   []string{command("", "rack", "encrypt")},
	})
}

// silentPairs names some pairs of nodes that have tried to reach each other in vain.
func (s *search) silentPairs(nodes []*api.Node) (lines []string) {
	for _, from := range nodes {
		if from.WireGuard == nil || from.WireGuard.Problem != "" || isAway(from) {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(from.WireGuard.Links)) {
			to, ok := s.v.Node(id)
			if ok && to.WireGuard != nil && from.WireGuard.Links[id].Silent && len(lines) < pairsShown {
				lines = append(lines, fmt.Sprintf("node %s gets no answer from node %s; let UDP through to %s",
					nodeName(from), nodeName(to), to.WireGuard.Addr))
			}
		}
	}
	return lines
}

// untestable says why an upgraded rack cannot prove that encryption would work.
func (s *search) untestable(nodes []*api.Node) (lines []string) {
	var away, old, slow []string
	for _, n := range nodes {
		switch kernel := n.Attributes[api.AttributeKernelWireGuard]; {
		case isAway(n):
			away = append(away, nodeName(n))
		case kernel == "":
			old = append(old, nodeName(n))
		case kernel != "true":
			slow = append(slow, nodeName(n))
		}
	}
	add := func(names []string, text string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf(text, some(names)))
		}
	}
	add(away, "the rack cannot test the connection to %s; start or remove each of these nodes")
	add(old, "the agent is too old on %s; upgrade it")
	add(slow, "the kernel has no WireGuard on %s; upgrade it, or use the slower wireguard-go: slipway rack encrypt on")
	if app, claim := s.v.WireGuardPortUser(); app != "" {
		lines = append(lines, fmt.Sprintf("app %s uses %s; give it another port, or start the agents with "+
			"--wireguard-addr :PORT", app, claim))
	}
	return lines
}
