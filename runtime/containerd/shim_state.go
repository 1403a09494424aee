package containerd

import (
	"context"
	"net"
	"time"

	shimapi "github.com/containerd/containerd/api/runtime/task/v2"
	"github.com/containerd/containerd/api/types/task"
	"github.com/containerd/ttrpc"

	"slipway/api"
	"slipway/runtime"
)

// shimStateMax is how long a shim may take to tell the state of its container.
const shimStateMax = 3 * time.Second

// askShim returns the main process of a container as its shim knows it, without the daemon. It only reads, so the
// daemon finds everything in order when it returns.
func (e *Engine) askShim(ctx context.Context, id api.ProcessID) (*task.Process, bool) {
	ctx, cancel := context.WithTimeout(ctx, shimStateMax)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", e.shimSocket(id))
	if err != nil {
		return nil, false
	}
	shim := ttrpc.NewClient(conn)
	defer shim.Close()
	// The shims of containerd 2 have the second name, and the same messages.
	for _, service := range []string{"containerd.task.v2.Task", "containerd.task.v3.Task"} {
		var s shimapi.StateResponse
		if shim.Call(ctx, service, "State", &shimapi.StateRequest{ID: string(id)}, &s) == nil {
			return &task.Process{Pid: s.Pid, Status: s.Status, ExitStatus: s.ExitStatus, ExitedAt: s.ExitedAt}, true
		}
	}
	return nil, false
}

// Exited returns the exit of a container, as its shim reports it.
func (e *Engine) Exited(ctx context.Context, id api.ProcessID) (runtime.Event, bool) {
	p, ok := e.askShim(ctx, id)
	if !ok || p.Status != task.Status_STOPPED {
		return runtime.Event{}, false
	}
	code := int(p.ExitStatus)
	limit, node := e.wasOOM(id, code)
	return runtime.Event{Kind: runtime.EventExit, ID: id, At: p.ExitedAt.AsTime(), ExitCode: code,
		OOM: limit, NodeOOM: node, PeakMemory: e.cgroup(id).peak()}, true
}
