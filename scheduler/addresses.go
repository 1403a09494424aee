package scheduler

import (
	"math"

	"slipway/api"
)

// noAddress is the refusal of a node whose processes have all addresses of its subnet.
var noAddress = refusal{addressesTaken, "addresses"}

// addressAdvice says what helps then. The subnet of a node cannot be made larger.
const addressAdvice = "add a node, or run fewer and larger copies"

// freeAddresses returns how many more processes can have an address on a node. It is negative if an older version
// has placed too many.
func freeAddresses(n *api.Node, used api.Usage) int16 {
	return int16(max(math.MinInt16/2, min(n.Addresses()-used.Addresses, math.MaxInt16)))
}

// lacksAddress reports whether a node has no address for a process of a shape.
func (sh *shape) lacksAddress(c *Cluster, i int32) bool {
	return sh.addresses > 0 && int(c.table[i].addresses) < sh.addresses
}
