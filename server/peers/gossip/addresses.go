package gossip

import "net"

// AddressesOf returns where the servers with these addresses for Raft probably gossip: with the port of this server. A
// replica without a snapshot knows no more until a leader reaches it. If its own address has changed, no leader does
// before it hears of that.
func AddressesOf(raft []string, own string) (out []string) {
	_, port, _ := net.SplitHostPort(own)
	for _, addr := range raft {
		host, _, err := net.SplitHostPort(addr)
		if addr := net.JoinHostPort(host, port); err == nil && addr != own {
			out = append(out, addr)
		}
	}
	return out
}
