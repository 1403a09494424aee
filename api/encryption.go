package api

// EncryptionPhase says how nodes send and accept the packets of processes. A rack enters the next phase only when each
// node is in the present one, so that no node sends what another refuses.
type EncryptionPhase string

// The phases, in the order of a switch on and off again.
const (
	EncryptionOff      EncryptionPhase = ""         // no WireGuard
	EncryptionStarting EncryptionPhase = "starting" // send encrypted after a handshake, accept both
	EncryptionOn       EncryptionPhase = "on"       // send and accept only encrypted
	EncryptionOpening  EncryptionPhase = "opening"  // send encrypted, accept both
	EncryptionStopping EncryptionPhase = "stopping" // send plain, accept both
)

// EncryptionTesting is the phase in which an upgraded rack finds out whether it can switch by itself. Nodes exchange
// handshakes, and otherwise work as in EncryptionOff.
const EncryptionTesting EncryptionPhase = "testing"

// AttributeKernelWireGuard is the node attribute that is "true" if the kernel has WireGuard, and "false" if it does
// not. Agents before version 0.7.0 do not report it.
const AttributeKernelWireGuard = "kernel.wireguard"

// Wanted reports whether the phase is EncryptionOn or leads there.
func (p EncryptionPhase) Wanted() bool { return p == EncryptionStarting || p == EncryptionOn }

// WireGuardPort is the default UDP port of WireGuard between nodes. The usual 51820 often belongs to a VPN.
const WireGuardPort = 7425

// WireGuard is what a node reports about its end of the encrypted network.
type WireGuard struct {
	Key  string `json:"key"`  // the public one, in base64
	Addr string `json:"addr"` // IP:PORT to which other nodes send
	// Phase is the phase that the node's rules and routes are in.
	Phase EncryptionPhase `json:"phase,omitempty"`
	// Kernel means that the kernel encrypts, and not a process.
	Kernel bool `json:"kernel,omitempty"`
	// Problem is why WireGuard does not work on the node.
	Problem string `json:"problem,omitempty"`
	// Links has the other nodes whose link is not the zero value.
	Links map[NodeID]WireGuardLink `json:"links,omitempty"`
}

// Reaches reports whether the node encrypts, and has a working session with another. w may be nil.
func (w *WireGuard) Reaches(other NodeID) bool {
	return w != nil && w.Phase != EncryptionOff && w.Problem == "" && !w.Links[other].Unreached
}

// WireGuardLink is how a node reaches another. The zero value means: encrypted, directly, at its own address.
type WireGuardLink struct {
	// Plain means that the node sends to it without encryption.
	Plain bool `json:"plain,omitempty"`
	// Unreached means that there is no working session with it. Silent means that one was tried for some time.
	Unreached bool `json:"unreached,omitempty"`
	Silent    bool `json:"silent,omitempty"`
	// Via is the third node that forwards the packets.
	Via NodeID `json:"via,omitempty"`
	// NAT means that its packets come from another address than that of the node.
	NAT bool `json:"nat,omitempty"`
}

// EncryptionStatus says whether the packets of processes are encrypted between the nodes of a rack, or of a pair.
type EncryptionStatus string

// The statuses of a rack and of a pair of nodes.
const (
	// StatusEncrypted means for a pair that both nodes send only encrypted, and hear each other. For a rack it means
	// that this holds for all nodes that are not down, and that they refuse plain packets.
	StatusEncrypted EncryptionStatus = "encrypted"
	StatusPlain     EncryptionStatus = "plain"

	// Only of a rack. Incomplete means that plain packets are refused, and some nodes do not reach each other.
	StatusSwitchingOn  EncryptionStatus = "switching on"
	StatusSwitchingOff EncryptionStatus = "switching off"
	StatusIncomplete   EncryptionStatus = "incomplete"

	// Only of a pair.
	StatusNoConnection EncryptionStatus = "no connection"
	StatusNodeDown     EncryptionStatus = "node down"
)

// Encryption is the state of the encrypted network of a rack.
type Encryption struct {
	// On is what was asked for, and Status what the nodes have reached.
	On     bool             `json:"on"`
	Status EncryptionStatus `json:"status"`
	// Wait lists the reasons, one sentence each, why the rack is not as was asked for; empty if it is.
	Wait  []string        `json:"wait,omitempty"`
	Nodes []WireGuardNode `json:"nodes"`
	// Pairs are sorted by name. A large rack leaves some out, first those that are as was asked for; More counts them.
	Pairs []NodePair `json:"pairs"`
	More  int        `json:"more,omitempty"`
}

// WireGuardNode is a node of the encrypted network.
type WireGuardNode struct {
	ID      NodeID     `json:"id"`
	Name    string     `json:"name"`
	Version string     `json:"version"`
	Status  NodeStatus `json:"status"`
	// Key and Addr are "" if the node has not reported them.
	Key  string `json:"key,omitempty"`
	Addr string `json:"addr,omitempty"`
	// Runs is "kernel" or "wireguard-go"; "" if WireGuard does not run.
	Runs string `json:"runs,omitempty"`
	// NAT means that another node reaches it at a translated address, which needs WireGuard.
	NAT bool `json:"nat,omitempty"`
}

// NodePair is the connection between two nodes. It has their names.
type NodePair struct {
	A      string           `json:"a"`
	B      string           `json:"b"`
	Status EncryptionStatus `json:"status"`
	// Via is the third node that forwards their packets. It sees them in plain text.
	Via string `json:"via,omitempty"`
}
