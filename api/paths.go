package api

import "fmt"

// Paths is what a node has found out by sending packets to the processes of other nodes.
type Paths struct {
	// Broken has the nodes that such packets do not reach, or whose answers do not come back.
	Broken []BrokenPath `json:"broken,omitempty" since:"13"`
}

// BrokenPath is the way to a node that loses packets.
type BrokenPath struct {
	To NodeID `json:"to,omitempty" since:"13"`
	// Port is the UDP port of WireGuard or the overlay; 0 if the packets take a direct route.
	Port uint16 `json:"port,omitempty" since:"13"`
	// Size is that of the packets that are lost on the link, in bytes, if small ones arrive; otherwise 0.
	Size int `json:"size,omitempty" since:"13"`
}

// Describe says what happens between two nodes.
func (p BrokenPath) Describe(from, to *Node) string {
	pair := fmt.Sprintf("from %s (%s) to %s (%s)", from.Name, from.Addr, to.Name, to.Addr)
	switch {
	case p.Size > 0:
		return fmt.Sprintf("packets of %d bytes %s are lost, and small ones arrive", p.Size, pair)
	case p.Port > 0:
		return fmt.Sprintf("packets %s on UDP port %d get no answer", pair, p.Port)
	}
	return fmt.Sprintf("packets of processes %s get no answer", pair)
}

// Advice says how to repair the path.
func (p BrokenPath) Advice() string {
	switch {
	case p.Size > 0:
		return "on each node, lower the MTU of the link between the nodes to what the network supports"
	case p.Port > 0:
		return fmt.Sprintf("open UDP port %d between the nodes, in both directions, including in your provider's firewall",
			p.Port)
	}
	return "allow the IP addresses of processes on the link between the nodes, or start the agents with --direct-routes never"
}
