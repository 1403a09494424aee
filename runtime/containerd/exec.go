package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/cio"
	"github.com/containerd/errdefs/pkg/errgrpc"
	"github.com/opencontainers/runtime-spec/specs-go"

	"slipway/api"
	"slipway/runtime"
)

// linger is how long Exec waits for more output after its process has ended. After that, it assumes that only children
// that still run hold the output open.
const linger = time.Second

// startTime limits the start of an exec.
const startTime = 30 * time.Second

// Exec runs an additional process until it ends.
func (e *Engine) Exec(ctx context.Context, id api.ProcessID, x runtime.ExecSpec) (int, error) {
	if err := x.Check(); err != nil {
		return 0, err
	}
	p, err := e.process(ctx, id)
	if err != nil {
		return 0, err
	}
	if p.Status != task.Status_RUNNING {
		return 0, api.Errorf(api.CodeConflict, "container %s is %s, not running", id, strings.ToLower(p.Status.String()))
	}
	t, err := e.task(ctx, id)
	if err != nil {
		return 0, err
	}
	spec, err := e.execSpec(ctx, id, &x)
	if err != nil {
		return 0, err
	}
	in, out := &input{Reader: x.Streams.Stdin, eof: make(chan struct{})}, &output{}
	opts := []cio.Opt{cio.WithStreams(in, out.to(x.Streams.Stdout), out.to(x.Streams.Stderr)), cio.WithFIFODir(e.pipes())}
	if x.TTY {
		opts = append(opts, cio.WithTerminal)
	}
	proc, err := t.Exec(ctx, fmt.Sprintf("x%d", time.Now().UnixNano()), spec, cio.NewCreator(opts...))
	if err != nil {
		return 0, fmt.Errorf("exec in container %s: %w", id, classify(err))
	}
	return e.follow(ctx, id, proc, &x, in, out)
}

// execSpec returns the container's process spec with the changes of x.
func (e *Engine) execSpec(ctx context.Context, id api.ProcessID, x *runtime.ExecSpec) (*specs.Process, error) {
	ct, err := e.client.LoadContainer(ctx, string(id))
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", id, classify(err))
	}
	info, err := ct.Info(ctx, client.WithoutRefreshedMetadata)
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", id, classify(err))
	}
	spec, err := ct.Spec(ctx)
	if err != nil {
		return nil, fmt.Errorf("spec of container %s: %w", id, classify(err))
	}
	if x.User != "" {
		if err := withUser(x.User)(ctx, e.client, &info, spec); err != nil {
			return nil, err
		}
	}
	p := spec.Process
	p.Args, p.Terminal, p.ConsoleSize = limited(spec, x.Args), x.TTY, nil
	p.Env = runtime.MergeEnv(p.Env, x.Env)
	if x.TTY {
		p.ConsoleSize = &specs.Box{Width: uint(x.Size.Cols), Height: uint(x.Size.Rows)}
		p.Env = runtime.MergeEnv([]string{"TERM=xterm"}, p.Env)
	}
	if x.WorkDir != "" {
		p.Cwd = x.WorkDir
	}
	return p, nil
}

// input is the caller's reader, or an empty one. eof is closed when it ends.
type input struct {
	io.Reader
	eof  chan struct{}
	once sync.Once
}

// Read implements io.Reader.
func (r *input) Read(p []byte) (n int, err error) {
	err = io.EOF
	if r.Reader != nil {
		n, err = r.Reader.Read(p)
	}
	if err != nil {
		r.once.Do(func() { close(r.eof) })
	}
	return n, err
}

// output tracks when output was last delivered.
type output struct {
	mu      sync.Mutex
	writing int // writes in progress
	last    time.Time
}

// silent reports whether there was no output for a time. A slow reader does not count as silence.
func (o *output) silent(d time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writing == 0 && time.Since(o.last) > d
}

func (o *output) count(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writing, o.last = o.writing+n, time.Now()
}

func (o *output) to(w io.Writer) io.Writer {
	if w == nil {
		w = io.Discard
	}
	return counted{w, o}
}

type counted struct {
	io.Writer
	output *output
}

// Write implements io.Writer.
func (c counted) Write(p []byte) (int, error) {
	c.output.count(1)
	defer c.output.count(-1)
	return c.Writer.Write(p)
}

// follow runs a process that Exec created to its end, even if the caller gives up.
func (e *Engine) follow(
	ctx context.Context, id api.ProcessID, proc client.Process, x *runtime.ExecSpec, in *input, out *output,
) (int, error) {
	detached, held := context.WithoutCancel(ctx), false
	remove := func() {
		_, err := proc.Delete(detached, client.WithProcessKill)
		if err != nil { // then it has not removed the pipes, as when the container has gone first
			proc.IO().Cancel()
			_ = proc.IO().Close() // a failed start has closed them already
		}
		if ignoreNotFound(err) != nil {
			e.cfg.Log.Warn("exec not removed", "process", id, "err", err)
		}
	}
	defer func() {
		if held { // the shim also waits for the children, for 10 seconds in containerd 2
			go remove()
			return
		}
		remove()
	}()
	exit, err := proc.Wait(detached)
	if err != nil {
		return 0, fmt.Errorf("exec in container %s: %w", id, classify(err))
	}
	// The start is not cancelled with ctx, because a process in an unknown state could not be killed.
	starting, started := context.WithTimeout(detached, startTime)
	defer started()
	if err := proc.Start(starting); err != nil {
		return 0, startError(id, err)
	}
	e.scoreExec(id, int(proc.Pid()))
	running, stop := x.Context(ctx)
	defer stop()
	go resize(running, proc, x.Streams.Resize)
	go func() {
		select {
		case <-in.eof:
			// Errors do not matter: a process that has ended needs no end of input.
			_ = proc.CloseIO(running, client.WithStdinCloser)
		case <-running.Done():
		}
	}()
	select {
	case status := <-exit:
		if held, err = deliver(ctx, proc.IO(), out); err != nil {
			return 0, err
		}
		code, _, err := status.Result()
		if err != nil { // the client returns this error as gRPC gave it, such as when the daemon has stopped
			return 0, fmt.Errorf("exec in container %s: %w", id, classify(errgrpc.ToNative(err)))
		}
		return int(code), nil
	case <-running.Done():
		return 0, errors.Join(context.Cause(running), e.killExec(detached, id, proc, exit, x.Limit > 0))
	}
}

// killExec kills the process of an exec and waits for its end. whole also kills what it has started.
func (e *Engine) killExec(
	ctx context.Context, id api.ProcessID, proc client.Process, exit <-chan client.ExitStatus, whole bool,
) error {
	if g, leader := e.cgroup(id), int(proc.Pid()); whole {
		g.killYoungestFirst(leader)
		defer func() { signalRelatives(g.family(leader), syscall.SIGKILL) }() // what it has started meanwhile
	}
	err := proc.Kill(ctx, syscall.SIGKILL)
	if err == nil {
		<-exit
	}
	return ignoreNotFound(err)
}

// deliver waits until the caller has received all output. Children that still run can hold the output open for ever.
// So it also returns after a time without output, and then held is true.
func deliver(ctx context.Context, streams cio.IO, out *output) (held bool, err error) {
	done := make(chan struct{})
	go func() {
		streams.Wait()
		close(done)
	}()
	out.count(0)
	tick := time.NewTicker(linger / 10)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return false, nil
		case <-ctx.Done():
			streams.Cancel()
			return false, context.Cause(ctx)
		case <-tick.C:
			if out.silent(linger) {
				streams.Cancel()
				return true, nil
			}
		}
	}
}
