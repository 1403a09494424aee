package server

import (
	"testing"
	"time"

	"slipway/e2e/virtual"
	"slipway/e2e/virtual/gossip"
)

// network connects the servers of a test in virtual time.
type network struct{ gossip.Network }

// inVirtualTime runs a test that mostly waits for timeouts. Its servers must be attached to the network.
func inVirtualTime(t *testing.T, test func(*testing.T, *network)) {
	virtual.Test(t, func(t *testing.T) {
		n := &network{}
		t.Cleanup(func() {
			n.Disconnect()
			time.Sleep(time.Minute) // goroutines of Raft and memberlist end at their next timeout
		})
		test(t, n)
	})
}

// attach makes a server use the network instead of sockets.
func (n *network) attach(cfg *Config) { cfg.UseNetwork(n) }
