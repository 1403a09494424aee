// Package nodefault names the node attributes with which a running agent reports a fault of its machine. Like
// api.AttributeDNSBlocked, each is present only while the fault lasts, and servers that do not know it just store it.
package nodefault

const (
	// ForwardingBlocked is "true" while another firewall drops the packets between the node's processes.
	ForwardingBlocked = "network.forwarding-blocked"
	// RouterDown says why the node's router does not answer.
	RouterDown = "router.down"
)
