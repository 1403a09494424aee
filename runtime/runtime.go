package runtime

import (
	"context"
	"errors"
	"io"
	"syscall"
	"time"

	"slipway/api"
)

// Runtime is a container engine.
type Runtime interface {
	Images
	Containers
	Lister
	Watcher
	Attacher
	Meter
	Freezer
	Monitor
}

// Freezer stops all processes of a container for a moment, without their knowledge.
type Freezer interface {
	// Freeze returns when they have stopped, or CodeNotFound if the container does not run. They go on when thaw is
	// called, which must happen once, and also when the caller dies, or after limit.
	Freeze(ctx context.Context, id api.ProcessID, limit time.Duration) (thaw func() error, err error)
	// Thaw lets them go on, whoever has frozen them. It is no error if they are not frozen, or do not exist.
	Thaw(id api.ProcessID) error
}

// Images pulls and stores images. A ref is "host/repository@sha256:…" and always has a digest. The host api.RackHost
// is the rack's own registry.
type Images interface {
	// Pull fetches and unpacks an image. It returns at once if the image exists. Concurrent calls for the same ref
	// share one fetch. progress can be nil. It is called from one goroutine with the compressed bytes fetched so far
	// and the total, which is 0 while unknown.
	Pull(ctx context.Context, ref string, progress func(done, total api.Bytes)) (ImageInfo, error)
	// Image returns an unpacked image, or CodeNotFound.
	Image(ctx context.Context, ref string) (ImageInfo, error)
	// ListImages returns every image, sorted by ref.
	ListImages(ctx context.Context) ([]ImageInfo, error)
	// RemoveImage removes an image. Containers that use it are not affected. It is not an error if the image does not
	// exist.
	RemoveImage(ctx context.Context, ref string) error
}

// ProbeImage is a Spec.Image that needs no registry and no Pull. Its command is "sliplog probe". See agent/hostprobe.
const ProbeImage = "slipway-probe"

// Containers creates, starts and removes containers.
type Containers interface {
	// Create creates a container that is ready to start. If it fails, it leaves nothing behind.
	Create(ctx context.Context, spec Spec) error
	// Start runs the main process of a created container and returns its PID on the host.
	Start(ctx context.Context, id api.ProcessID) (pid int, err error)
	// Signal sends a signal to the main process, or SIGKILL to all processes of the container. It returns CodeNotFound
	// if there is no container or no running process.
	Signal(ctx context.Context, id api.ProcessID, sig syscall.Signal) error
	// EndOutput ends the log of a container whose main process has ended. It writes the remaining output, including a
	// last line without a newline, and the end marker. Afterwards the engine may no longer know how the process ended.
	// It returns CodeConflict while the process runs.
	EndOutput(ctx context.Context, id api.ProcessID) error
	// Remove kills all processes and removes the container with everything but its log. It is idempotent: it is not an
	// error if the container does not exist.
	Remove(ctx context.Context, id api.ProcessID) error
}

// Lister returns the existing containers.
type Lister interface {
	// Inspect returns one container, as List would, or CodeNotFound.
	Inspect(ctx context.Context, id api.ProcessID) (Container, error)
	// List returns every container of this rack on this node, sorted by ID.
	List(ctx context.Context) ([]Container, error)
}

// Watcher reports events.
type Watcher interface {
	// Events returns a channel of events. The subscription is active when the call returns, and the channel is closed
	// when ctx ends. If the receiver is too slow, or the engine was not available, there is an EventGap. After that,
	// the receiver must call List for the current state.
	Events(ctx context.Context) (<-chan Event, error)
}

// Attacher connects streams to processes.
type Attacher interface {
	// Exec runs an additional process in a running container and waits for it. It returns the exit code after all
	// output was delivered, but does not wait for children that still run. When ctx ends, it kills the process and
	// returns ctx's cause. It returns CodeConflict if the container is not running.
	Exec(ctx context.Context, id api.ProcessID, spec ExecSpec) (exitCode int, err error)
	// Attach connects to the main process of a container that was created with Spec.Attach. It can be called before
	// Start. It returns nil when the process has ended and all output was delivered. When ctx ends, it returns ctx's
	// cause; the process keeps running, and a later Attach continues where this one stopped. Only one client can be
	// attached at a time: others get CodeConflict. It returns CodeNotFound if the process has already ended; its
	// output is in the log.
	Attach(ctx context.Context, id api.ProcessID, streams Streams) error
}

// Meter measures resource usage.
type Meter interface {
	// Stats returns the resource usage of a container, or CodeNotFound if the engine no longer has its main process.
	Stats(ctx context.Context, id api.ProcessID) (Stats, error)
}

// ImageInfo describes an unpacked image.
type ImageInfo struct {
	Ref        string
	Entrypoint []string
	Cmd        []string
	Env        []string // NAME=value
	User       string   // as written in the image
	WorkDir    string
	// Volumes are paths that the image declares as volumes. They get no storage of their own.
	Volumes []string
	// StopSignal is the stop signal of the image, such as "SIGINT"; empty means SIGTERM.
	StopSignal string
	Size       api.Bytes // compressed
	Health     HealthCheck
}

// HealthCheck is the HEALTHCHECK of an image. Numbers that the image does not set are 0.
type HealthCheck struct {
	Args                           []string // empty if the image has no check
	Interval, Timeout, StartPeriod time.Duration
	Retries                        int
}

// Streams are the caller's ends of the streams of a process.
type Streams struct {
	// Stdin can be nil for an empty input. If its Read blocks, calls still return. At most one goroutine then remains,
	// which ends after that Read.
	Stdin io.Reader
	// Stdout and Stderr can be nil to discard output. Stderr is unused with a terminal.
	Stdout io.Writer
	Stderr io.Writer
	// Resize receives new sizes of the terminal. It can be nil.
	Resize <-chan Size
}

// Size is the size of a terminal in characters.
type Size struct{ Rows, Cols uint16 }

// ExecSpec describes an additional process in a container.
type ExecSpec struct {
	// Args is the command to run. The image's entrypoint is not used.
	Args []string
	// Env is added to the container's environment, NAME=value.
	Env []string
	// TTY gives the process a terminal of the given size.
	TTY  bool
	Size Size
	// User and WorkDir override those of the container; empty keeps them.
	User    string
	WorkDir string
	Streams Streams
	// Limit is how long the process may run, 0 for ever. With a limit, whatever the process has started is killed with it.
	Limit time.Duration
}

// ErrLimit is the error of an Exec whose process was killed at its Limit.
var ErrLimit = errors.New("the process has reached its time limit")

// Context returns a context that ends with ErrLimit when the Limit has passed.
func (x *ExecSpec) Context(ctx context.Context) (context.Context, context.CancelFunc) {
	if x.Limit <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, x.Limit, ErrLimit)
}

// Stats is the resource usage of all processes in a container.
type Stats struct {
	At time.Time
	// CPU is the CPU time since the start. Throttled is how long the CPU limit has stopped processes.
	CPU       time.Duration
	Throttled time.Duration
	// Memory is the working set: usage without page cache that can be dropped.
	Memory api.Bytes
	// Resident is anonymous and shared memory, which only the end of the container can free.
	Resident api.Bytes
	// Received and Sent are what went over the network, without the loopback. They are 0 for processes that use the
	// network of the machine. Read and Written are what went from and to disks, when it does.
	Received, Sent, Read, Written api.Bytes
}
