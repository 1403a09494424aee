package isolation

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"

	"slipway/api"
)

// Servers send addresses by name: those of processes by the key of their service, and those of nodes by these.
const (
	NodesName = "nodes" // all nodes
	AwayName  = "away"  // those that are down, and so may have an old table
	// CheckingName has the first address of the subnet of each node that is up and enforces the policy.
	CheckingName = "checking"
)

// StreamKind is the kind of stream that asks a node for its Report.
const StreamKind = "calls"

// OnlyRefusals is the query of such a stream that leaves out the calls that were not refused lately.
const OnlyRefusals = "refusals"

// Report is what a node enforces, and what it has counted.
type Report struct {
	Policy string     `json:"policy"` // the digest
	Calls  []api.Call `json:"calls"`
}

// Table is a policy with the addresses that it is about. It has none while the policy guards nothing.
type Table struct {
	Policy Policy `json:"policy"`
	// Network has the addresses of all processes. Each node has a part of it with SubnetBits.
	Network    netip.Prefix                    `json:"network"`
	SubnetBits int                             `json:"subnet_bits"`
	Processes  map[api.ServiceKey][]netip.Addr `json:"processes,omitempty"`
	// Nodes are the addresses of the other nodes, and Away those of them that are down.
	Nodes []netip.Addr `json:"nodes,omitempty"`
	Away  []netip.Addr `json:"away,omitempty"`
	// Checking are the subnets of the nodes that check the calls of their own processes, each by its first address.
	Checking []netip.Addr `json:"checking,omitempty"`
}

// ReadTable reads the file in which a node keeps its table.
func ReadTable(file string) (t Table, err error) {
	doc, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(doc, &t)
	}
	if err != nil {
		return Table{}, fmt.Errorf("read who may call whom from %s: %w", file, err)
	}
	return t, nil
}

// Owners returns the service of each process. An address that two services claim belongs to neither.
func (t *Table) Owners() map[netip.Addr]api.ServiceKey {
	size := 0
	for _, addrs := range t.Processes {
		size += len(addrs)
	}
	owners := make(map[netip.Addr]api.ServiceKey, size)
	var disputed []netip.Addr
	for key, addrs := range t.Processes {
		for _, a := range addrs {
			if other, taken := owners[a]; taken && other != key {
				disputed = append(disputed, a)
			}
			owners[a] = key
		}
	}
	for _, a := range disputed {
		delete(owners, a)
	}
	return owners
}

// ProcessMask has the bits of which one at least is set in the address of a process. The first two addresses of a
// subnet belong to its node.
func (t *Table) ProcessMask() netip.Addr { return maskOf(t.hostBits() &^ 1) }

// HostMask has the bits that differ within the subnet of a node, and SubnetMask has the others.
func (t *Table) HostMask() netip.Addr   { return maskOf(t.hostBits()) }
func (t *Table) SubnetMask() netip.Addr { return maskOf(^t.hostBits()) }

func (t *Table) hostBits() uint32 { return uint32(1)<<(32-t.SubnetBits) - 1 }

func maskOf(m uint32) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(m >> 24), byte(m >> 16), byte(m >> 8), byte(m)})
}

// ForProcesses reports whether a process may have an address.
func (t *Table) ForProcesses(a netip.Addr) bool {
	if !t.Network.Contains(a) {
		return false
	}
	b, m := a.As4(), t.ProcessMask().As4()
	return b[0]&m[0]|b[1]&m[1]|b[2]&m[2]|b[3]&m[3] != 0
}
