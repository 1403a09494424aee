package runtime

import (
	"time"

	"slipway/api"
	"slipway/internal/userns"
)

// ContainerState is the state of a container.
type ContainerState string

// The states of a container, in order.
const (
	// ContainerCreated is ready to start.
	ContainerCreated ContainerState = "created"
	// ContainerRunning has a live main process.
	ContainerRunning ContainerState = "running"
	// ContainerExited has ended, with a known exit code.
	ContainerExited ContainerState = "exited"
	// ContainerLost has no process any more, and its exit was not observed, because the machine rebooted or the shim
	// died. Its exit code is ExitLost.
	ContainerLost ContainerState = "lost"
)

// ExitLost is the exit code of a container whose exit was not observed: 128 + SIGKILL.
const ExitLost = 137

// Container is one container as the engine knows it.
type Container struct {
	ID     api.ProcessID
	Image  string
	Labels map[string]string
	State  ContainerState
	Pid    int // on the host, 0 when not alive
	// ExitCode, ExitedAt and OOM are set in ContainerExited and ContainerLost. ExitedAt is zero if it is not known.
	ExitCode int
	ExitedAt time.Time
	OOM      bool
	// NodeOOM is set instead of OOM if it was killed because the node ran out of memory.
	NodeOOM bool
	// PeakMemory is the highest memory usage so far, 0 if it is not known.
	PeakMemory api.Bytes
}

// EventKind is the kind of an Event.
type EventKind string

// The kinds of event.
const (
	// EventExit: the main process ended. It is sent at least once for each exit while there is a subscription, and may
	// be repeated.
	EventExit EventKind = "exit"
	// EventOOM: the kernel killed a process of the container for lack of memory. The main process may still run.
	EventOOM EventKind = "oom"
	// EventGap: events may have been missed; call List.
	EventGap EventKind = "gap"
)

// Event is something that happened to a container.
type Event struct {
	Kind EventKind
	ID   api.ProcessID // empty for EventGap
	At   time.Time
	// NodeOOM means that the memory of the node ran out, not that of the container. OOM is false then.
	NodeOOM bool
	// The other fields are set for EventExit.
	ExitCode   int
	OOM        bool
	PeakMemory api.Bytes
}

// Spec describes a container completely: an engine adds nothing that depends on the node.
type Spec struct {
	ID    api.ProcessID
	Image string // ref of a pulled image
	// Entrypoint replaces the image's ENTRYPOINT if it is not nil; an empty one removes it. Command replaces the
	// image's CMD if it is not empty. The container runs entrypoint + command. An Entrypoint that is not empty removes
	// the image's CMD.
	Entrypoint []string
	Command    []string
	// Env is added to the image's variables and takes precedence, as NAME=value.
	Env []string
	// Defaults are variables that the image may replace.
	Defaults []string
	// User overrides the image's: "name", "uid", "name:group", "uid:gid". Empty keeps it.
	User string
	// Group overrides the group of that user, as "name" or "gid", and is then its only group. Empty keeps the groups.
	Group string
	// NonRoot makes Create fail if the user is 0.
	NonRoot bool
	WorkDir string // absolute; empty keeps the image's
	// Labels are stored with the container and returned by List. Values must not be empty.
	Labels map[string]string

	Network Network
	// Connect, if it is set, returns what replaces Network. Create makes the file system meanwhile, and fails with its
	// error. Create may call it more than once, but never after it has returned.
	Connect func() (Network, error)
	// Preload, if it is set, writes files into the container's own file system before it starts. root is where that is
	// mounted on the host meanwhile. Owners are those that the container will see.
	Preload func(root string) error
	Mounts  []Mount
	Files   []File
	// Devices are absolute paths of device nodes on the host, or of links to them. The process sees them at the same
	// path and can read and write them as any user. Otherwise it has only the devices that every container has.
	// With each comes what the host's specifications of CDI say that it needs, such as the libraries of its driver.
	Devices []string
	// Withheld are the devices of the host that are for other processes. CDI must not add them.
	Withheld []string
	Limits   Limits
	// OOMScore is the oom_score_adj of its processes; 0 is the constant OOMScore.
	OOMScore int
	// Ulimits win over Limits.Files. Sysctls are settings of the container's own namespaces; the caller decides which.
	Ulimits []api.Ulimit
	Sysctls map[string]string
	// ReadOnlyRootFS makes everything outside of mounts read-only.
	ReadOnlyRootFS bool
	// AllowSetuid lets programs gain the user and the capabilities of their files, up to those of the container's root.
	AllowSetuid bool
	// Allow32Bit permits the system calls of the machine's 32-bit architecture.
	Allow32Bit bool
	// CapDrop and CapAdd change the default capabilities ("NET_ADMIN" or "CAP_NET_ADMIN"; "ALL" can be dropped). The
	// engine does not restrict them: the caller decides what may be added.
	CapDrop []string
	CapAdd  []string
	// Privileged removes nearly all isolation. The caller decides which containers may have it.
	Privileged bool
	// Users is the range of IDs of its user namespace, which must own Network.NetNS; 0 for none. Files in the image and
	// in Mounts have the same owners on the disk with and without one.
	Users userns.Range
	// Init runs a small init process as PID 1 to reap orphans, if the engine has one.
	Init bool
	// AwaitsFiles holds the command back behind the program at api.SyncGatePath.
	AwaitsFiles bool

	// Log is where the output is stored.
	Log Log
	// TTY gives the main process a terminal of the given size.
	TTY  bool
	Size Size
	// Attach connects the streams of the main process to Attach instead of only the log. Output then waits for a
	// client: the process blocks when the pipe is full, and nothing is dropped. Output is written to the log when it
	// is delivered.
	Attach bool
}

// Network is the network configuration of a container.
type Network struct {
	// NetNS is the path of an existing network namespace. If it is empty, a new one has only a loopback interface.
	NetNS string
	// Host uses the node's network instead.
	Host     bool
	Hostname string // default: the ID
	// Hosts and ResolvConf are the contents of /etc/hosts and /etc/resolv.conf. Without Hosts, the file has localhost
	// and the hostname. Without ResolvConf, the image's file stays.
	Hosts      []byte
	ResolvConf []byte
}

// Mount is a directory or file in a container.
type Mount struct {
	// Source is an absolute path on the host. If it is empty, the mount is an empty tmpfs of at most Size, with mode
	// 1777.
	Source   string
	Target   string    // absolute, clean
	Size     api.Bytes // of a tmpfs; 0 is 64 MiB
	ReadOnly bool
	// Fill creates the directory Source if it does not exist, with the image's files at Target, their owners and modes.
	// One that exists stays as it is, even if it is empty: another container may have it.
	Fill bool
	// Exact is for an image in which Target is a symbolic link to its own parent, so that the mount would land there. The
	// container gets a directory in place of the link.
	Exact bool
	// Own gives Source and all that is in it to the user of the process.
	Own bool
	// Claim gives Source to the user of the process if it is an empty directory that belongs to root. ClaimFiles does
	// so even if Source is a file or has files, and includes those that belong to root.
	Claim, ClaimFiles bool
	// Shared is a volume that containers of other images have too, and Source is the directory Sub in it; "" for all of
	// it. That directory gets the image's files at Target whenever it has none.
	Shared, Sub string
}

// File is a file in a container. It is kept in memory and deleted with the container.
type File struct {
	Path string // absolute, clean
	Text string
	// Private files belong to the user of the process, and only that user can read them (mode 0400). Others belong to
	// root and are readable by all (0444).
	Private bool
	// Writable files belong to the user of the process too, who can change them. Everybody can run Executable ones.
	Writable, Executable bool
}

// FilesDefault is the default limit of open files per process. It is not higher because some programs close every
// possible file descriptor when they start, which would take long.
const FilesDefault = 65536

// Limits are the resource limits of a container. Unless noted, zero is no limit.
type Limits struct {
	// CPU is a hard limit. CPUShares is the weight relative to other containers when CPU time is short. Both are in
	// thousandths of a core.
	CPU       api.MilliCPU
	CPUShares api.MilliCPU
	Memory    api.Bytes // without any swap
	Pids      int       // processes and threads; 0 is 4096
	Files     int       // open files per process; 0 is FilesDefault
	// ShmSize is the size of /dev/shm; 0 is 64 MiB.
	ShmSize api.Bytes
}

// Log defines where the output of a container is stored, in the format of package logfmt.
type Log struct {
	// Dir is the directory. It is created if necessary, with mode 0750. If it is empty, output is discarded.
	Dir string
	// Max is the maximum size of all segments together; 0 is logfmt.DefaultMax.
	Max api.Bytes
}
