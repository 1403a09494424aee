package api

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api/pattern"
)

// Ulimit is a resource limit of each process in a container, as `ulimit` shows it.
type Ulimit struct {
	// Name is one of UlimitNames.
	Name string `json:"name,omitzero" since:"12"`
	// Soft and Hard are in the units of setrlimit, or UlimitMost.
	Soft int64 `json:"soft,omitzero" since:"12"`
	Hard int64 `json:"hard,omitzero" since:"12"`
}

// UlimitMost stands for the highest limit that a node can give.
const UlimitMost = -1

// UlimitNames returns the names of resource limits, in the order of their numbers in Linux.
func UlimitNames() []string {
	return []string{
		"cpu", "fsize", "data", "stack", "core", "rss", "nproc", "nofile", "memlock", "as", "locks", "sigpending",
		"msgqueue", "nice", "rtprio", "rttime",
	}
}

var (
	sysctlName = pattern.New(`^[a-z0-9_]+(\.[a-z0-9_-]+)+$`)
	// ipcSysctl matches the settings of a container's namespace for IPC.
	ipcSysctl = pattern.New(`^(kernel\.(shm(all|max|mni|_rmid_forced)|msg(max|mnb|mni)|sem)|fs\.mqueue\..*)$`)
	// socketSysctl matches the settings of its network that concern only its own sockets. With others, such as
	// forwarding and proxy_arp, it could answer for the addresses of its neighbours.
	socketSysctl = pattern.New(`^net\.(core\.somaxconn|unix\.max_dgram_qlen|ipv6\.conf\.[^.]+\.disable_ipv6|` +
		`ipv4\.((tcp|udp)_[^.]+|ip_local_(port_range|reserved_ports)|ip_unprivileged_port_start|ping_group_range|` +
		`conf\.[^.]+\.src_valid_mark))$`)
)

// OwnSysctl reports whether a name is that of a setting of the kernel that each container has for itself.
func OwnSysctl(name string) bool {
	return sysctlName.MatchString(name) && (strings.HasPrefix(name, "net.") || ipcSysctl.MatchString(name))
}

// signalNames are the signals of Linux on amd64 and arm64, from number 1 on.
var signalNames = strings.Fields("HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD " +
	"CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS")

// The real-time signals, as the C library numbers them.
const (
	realTimeMin = 34
	realTimeMax = 64
)

// ParseSignal returns the number in Linux of a signal that is written as SIGINT, int, 2, SIGRTMIN+3 or SIGRTMAX-1.
func ParseSignal(text string) (number int, ok bool) {
	name := strings.TrimPrefix(strings.ToUpper(text), "SIG")
	if i := slices.Index(signalNames, name); i >= 0 {
		return i + 1, true
	}
	for n := 1; n <= realTimeMax; n++ {
		realTime := n >= realTimeMin &&
			(name == "RTMIN"+offset("+", n-realTimeMin) || name == "RTMAX"+offset("-", realTimeMax-n))
		if realTime || text == strconv.Itoa(n) {
			return n, true
		}
	}
	return 0, false
}

// offset writes the distance of a real-time signal from the first or the last one.
func offset(sign string, n int) string {
	if n == 0 {
		return ""
	}
	return sign + strconv.Itoa(n)
}
