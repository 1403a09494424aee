package check

import (
	"net/netip"
	"time"

	"slipway/agent/network"
	"slipway/api"
)

// facts are what check has found out about a machine. evaluate interprets them.
type facts struct {
	root      bool
	installer string // command that installs packages, "" if unknown
	kernel    string // release
	features  []featureFact
	cgroup    cgroupFacts
	programs  []programFact
	daemon    string // version of the containerd that answers, "" for none

	container   containerFacts
	inContainer bool // the machine itself is one
	boot        bootFacts

	dir   dirFacts
	clock clockFacts
	files uint64 // hard limit of open files per process
	swap  swapFacts

	link        linkFacts // of the default route
	forwarding  bool      // the kernel forwards IPv4
	connections network.Connections
	overlaps    []routeFact
	chains      []chainFact
	chainsError string // why they could not be read
	// noBridgeFilter means that the kernel lacks br_netfilter.
	noBridgeFilter bool

	ports []portFact
	peers []peerFact
}

// featureFact is the result of testing a kernel feature.
type featureFact struct {
	name string // overlay, bridge, veth, vxlan, nftables, wireguard
	err  string // "" if it works
}

type cgroupFacts struct {
	version     int // 1 or 2; 0 if there are none
	controllers []string
	writable    string // why no cgroup can be created, "" if one can
	boundsSwap  bool   // memory limits can include swap
}

type programFact struct {
	name    string
	path    string // "" if it is not on the PATH
	offPath string // where it was found outside the PATH
	version string // "" if unknown
}

type dirFacts struct {
	path       string // the requested directory, absolute
	existing   string // the directory itself, or its nearest existing parent
	err        string // why it could not be tested
	filesystem string
	quotas     bool // it enforces project quotas
	noExec     bool // programs on it cannot be run
	total      api.Bytes
	free       api.Bytes
	inodes     uint64 // free; 0, like inodesAll, if the file system has no limit
	inodesAll  uint64
	syncs      []time.Duration // times for 4 KiB each, in ascending order
}

type clockFacts struct {
	synchronised bool
	errorMax     time.Duration // the kernel's estimate
}

type swapFacts struct {
	size    api.Bytes
	devices []string
}

type linkFacts struct {
	name string // "" if there is no such route
	mtu  int
}

// routeFact is an existing route to addresses in the rack's network.
type routeFact struct {
	to   netip.Prefix
	link string
}

// chainFact is a base chain of a firewall.
type chainFact struct {
	family, table, name, hook, policy string
	legacy                            bool // iptables-legacy, not nftables
	ufw                               bool // it belongs to ufw
	docker                            bool // its policy is Docker's, from which a node exempts itself
	refuses                           bool // it has a rule that drops or rejects all that reaches it
	dropsSome                         bool // it has a rule that drops or rejects
	opensHostPorts                    bool // it accepts new connections to processes from anywhere
	fromBridge, toBridge              bool // it has rules that accept the traffic of processes
}

type portFact struct {
	protocol api.Protocol
	port     int
	use      string    // what it is for
	flag     string    // that changes the port, "" if there is none
	err      string    // why it could not be opened, "" if it could
	owner    portOwner // of a port in use
}

// portOwner is what uses a port.
type portOwner struct {
	program string // "" if unknown
	pid     int
	unit    string // systemd unit, "" for none
	device  string // a vxlan device of the kernel
}

type peerFact struct {
	addr      string
	err       dialError
	cause     string          // text of the error
	trips     []time.Duration // times to connect, in ascending order
	link      linkFacts       // of the route to it
	hasTime   bool            // it returned its time
	offset    time.Duration   // between its clock and ours
	precision time.Duration   // of offset
}

// dialError is the kind of a connection error.
type dialError string

// Why a connection to a peer failed.
const (
	dialUnknown dialError = "unknown name"
	dialRefused dialError = "refused"
	dialSilent  dialError = "no answer"
	dialOther   dialError = "other"
)
