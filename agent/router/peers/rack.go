// Package peers lets a router find out by itself which other nodes it reaches, which of its targets still exist, and
// whether the rack has left it behind. It needs neither an agent nor a server for that.
//
// watch.go decides whom to probe, view.go what that means for a target, and health.go what load balancers are told.
// These take the time as an argument. monitor.go is the loop around them, and link.go has the sockets.
package peers

import (
	"encoding/json"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"slipway/api"
)

// Rack is what the agent tells its router about the other machines.
type Rack struct {
	// Subnet is the node's own. Those of its peers have the same size.
	Subnet netip.Prefix `json:"subnet"`
	Peers  []Peer       `json:"peers,omitempty"`
	// Servers is the number of machines that are servers but not nodes.
	Servers int `json:"servers,omitempty"`
}

// Peer is another node.
type Peer struct {
	Node   api.NodeID   `json:"node"`
	Addr   netip.Addr   `json:"addr"` // of its host
	Subnet netip.Prefix `json:"subnet"`
	// Silent means that the leader does not hear the node, and Relayed that a third node forwards its packets.
	Silent  bool `json:"silent,omitempty"`
	Relayed bool `json:"relayed,omitempty"`
}

// Verdict is what a router tells its agent.
type Verdict struct {
	Revision uint64 `json:"revision"`
	// Unreached are the subnets of the peers that the router avoids.
	Unreached []netip.Prefix `json:"unreached,omitempty"`
	// Reaches are the silent peers that have answered since they fell silent, and still do.
	Reaches []api.NodeID `json:"reaches,omitempty"`
	// Outdated means that the servers keep other routers up to date, but not this one.
	Outdated bool `json:"outdated,omitempty"`
}

// RackFile returns the file that has the Rack as JSON. A reboot must empty its directory.
func RackFile(dir string) string { return filepath.Join(dir, "rack.json") }

// AddressesFile returns the file that has the address of each process on the node, as a JSON object by process ID.
func AddressesFile(dir string) string { return filepath.Join(dir, "processes.json") }

// watchedFile is a file that the agent replaces as a whole.
type watchedFile struct {
	path string
	seen fs.FileInfo
}

// read decodes the file if it has changed, and reports whether it did. Without a valid file, the last content holds.
func (f *watchedFile) read(into any) bool {
	info, err := os.Stat(f.path)
	if err != nil || f.seen != nil && os.SameFile(info, f.seen) && info.ModTime().Equal(f.seen.ModTime()) {
		return false
	}
	doc, err := os.ReadFile(f.path)
	if err != nil {
		return false
	}
	f.seen = info
	return json.Unmarshal(doc, into) == nil
}

func gateway(subnet netip.Prefix) netip.Addr { return subnet.Addr().Next() }

// subnetOf returns the subnet of the node that an address belongs to, given the subnet of any node.
func subnetOf(addr netip.Addr, like netip.Prefix) netip.Prefix {
	return netip.PrefixFrom(addr, like.Bits()).Masked()
}
