package containerd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	tasks "github.com/containerd/containerd/api/services/tasks/v1"
	"github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/cio"
	"github.com/containerd/errdefs/pkg/errgrpc"

	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/logfmt"
)

// attachment is the engine's end of the streams of an attachable container. It is open from Create to Remove, so that
// output waits in the pipes while no client is attached.
type attachment struct {
	io   *cio.DirectIO
	log  *logfmt.Writer // nil if there is no log
	busy bool           // a client is attached, or drain runs
	over bool           // the process has ended, and its output is in the log once closed is
	once sync.Once

	closed chan struct{} // after close
}

func newAttachment(near *cio.DirectIO) *attachment {
	return &attachment{io: near, closed: make(chan struct{})}
}

// close closes and removes the pipes after the process has ended.
func (a *attachment) close() {
	a.once.Do(func() {
		a.io.Cancel()
		// It is not an error if the other end is closed already.
		_ = a.io.Close()
		if a.log != nil {
			a.log.Close(true)
		}
		close(a.closed)
	})
}

// awaitClose waits until somebody who reads the output has read all of it, but not for a client that has stopped
// reading.
func (a *attachment) awaitClose(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	select {
	case <-a.closed:
	case <-ctx.Done():
	}
}

// release closes the engine's ends but keeps the pipes. This stops the goroutines that copy output.
func (a *attachment) release() {
	a.io.Cancel()
	for _, end := range []io.Closer{a.io.Stdin, a.io.Stdout, a.io.Stderr} {
		if end != nil {
			_ = end.Close() // may be closed already
		}
	}
}

// attachable creates the pipes of a container and opens the engine's ends.
func (e *Engine) attachable(s *runtime.Spec) cio.Creator {
	return func(id string) (cio.IO, error) {
		fifos, err := cio.NewFIFOSetInDir(e.pipes(), id, s.TTY)
		if err != nil {
			return nil, fmt.Errorf("pipes of container %s: %w", id, err)
		}
		near, err := cio.NewDirectIO(context.Background(), fifos)
		if err != nil {
			return nil, fmt.Errorf("pipes of container %s: %w", id, err)
		}
		a := newAttachment(near)
		if s.Log.Dir != "" {
			a.log, _ = logfmt.NewWriter(s.Log.Dir, int64(s.Log.Max)) // the writer retries after an error
		}
		e.mu.Lock()
		e.attached[s.ID] = a
		e.mu.Unlock()
		return a.io, nil
	}
}

// pipes returns the directory for the pipes of attachable containers and execs.
func (e *Engine) pipes() string { return filepath.Join(e.cfg.Dir, "pipes") }

// reopen opens the engine's ends of existing pipes. Package cio does that in the background, and waits forever for a
// pipe that the shim has closed by then. So each pipe of the output has one more writer until it is open.
func reopen(c cio.Config) (*cio.DirectIO, error) {
	paths := []string{c.Stdout}
	if !c.Terminal {
		paths = append(paths, c.Stderr)
	}
	for _, path := range paths {
		writer, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return nil, err
		}
		defer writer.Close()
	}
	near, err := cio.NewDirectIO(context.Background(),
		cio.NewFIFOSet(c, func() error { return os.RemoveAll(filepath.Dir(c.Stdout)) }))
	if err != nil {
		return nil, err
	}
	for _, end := range []io.Reader{near.Stdout, near.Stderr} {
		if end != nil {
			_, _ = end.Read(nil) // waits until it is open; the next Read has the same error
		}
	}
	return near, nil
}

// drainTime limits how long drain reads the remaining output of a process that has ended.
const drainTime = 2 * time.Second

// drain writes what is left in the pipes to the log, if no client is attached.
func (e *Engine) drain(id api.ProcessID) {
	e.mu.Lock()
	a := e.attached[id]
	if a == nil || a.busy {
		e.mu.Unlock()
		return
	}
	a.busy, a.over = true, true
	e.mu.Unlock()
	stop := time.AfterFunc(drainTime, a.close)
	defer stop.Stop()
	a.copyAll(runtime.Streams{})
	a.close()
}

// detach closes the streams of a container that is being removed, after the rest of its output was read.
func (e *Engine) detach(ctx context.Context, id api.ProcessID) {
	e.drain(id)
	e.mu.Lock()
	a := e.attached[id]
	delete(e.attached, id)
	e.mu.Unlock()
	if a != nil {
		a.awaitClose(ctx)
		a.close()
	}
}

// attachment returns the attachment of a container. After a restart of the agent it opens the pipes again.
func (e *Engine) attachment(ctx context.Context, id api.ProcessID) (*attachment, error) {
	e.mu.Lock()
	a := e.attached[id]
	e.mu.Unlock()
	if a != nil {
		return a, nil
	}
	p, err := e.process(ctx, id)
	if err != nil {
		return nil, err
	}
	ct, err := e.client.ContainerService().Get(ctx, string(id))
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", id, classify(err))
	}
	switch {
	case p.Status == task.Status_STOPPED:
		return nil, ended(id)
	case filepath.Dir(filepath.Dir(p.Stdout)) != e.pipes():
		return nil, api.Errorf(api.CodeConflict, "container %s was not made to be attached to", id)
	}
	near, err := reopen(cio.Config{Stdin: p.Stdin, Stdout: p.Stdout, Stderr: p.Stderr, Terminal: p.Terminal})
	if err != nil {
		return nil, fmt.Errorf("pipes of container %s: %w", id, err)
	}
	a = newAttachment(near)
	if dir := ct.Labels[labelLog]; dir != "" {
		a.log, _ = logfmt.NewWriter(dir, 0) // the writer retries after an error
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if other := e.attached[id]; other != nil {
		a.release()
		return other, nil
	}
	e.attached[id] = a
	return a, nil
}

// adoptPipes opens the pipes of attachable containers from before a restart of the agent. Otherwise unread output
// would be lost when their processes end.
func (e *Engine) adoptPipes(ctx context.Context) error {
	r, err := e.client.TaskService().List(ctx, &tasks.ListTasksRequest{})
	if err != nil {
		return fmt.Errorf("list tasks: %w", classify(errgrpc.ToNative(err)))
	}
	for _, p := range r.Tasks {
		if filepath.Dir(filepath.Dir(p.Stdout)) != e.pipes() {
			continue
		}
		if _, err := e.attachment(ctx, api.ProcessID(p.ID)); err != nil && api.CodeOf(err) != api.CodeNotFound {
			e.cfg.Log.Warn("pipes not adopted", "process", p.ID, "err", err)
		}
	}
	return nil
}

func ended(id api.ProcessID) error {
	return api.Errorf(api.CodeNotFound, "the process of container %s has ended", id)
}

// Attach connects to the main process.
func (e *Engine) Attach(ctx context.Context, id api.ProcessID, streams runtime.Streams) error {
	a, err := e.attachment(ctx, id)
	if err != nil {
		return err
	}
	e.mu.Lock()
	over, busy := a.over, a.busy
	a.busy = true
	e.mu.Unlock()
	switch {
	case over:
		a.awaitClose(ctx) // the caller reads the log next
		return ended(id)
	case busy:
		return api.Errorf(api.CodeConflict, "somebody is attached to container %s already", id)
	}
	t, err := e.task(ctx, id)
	if err != nil {
		e.mu.Lock()
		a.busy = false
		e.mu.Unlock()
		if api.CodeOf(err) == api.CodeNotFound {
			e.drain(id) // the end may have been told while a client seemed to read here
		}
		return err
	}
	here, leave := context.WithCancel(ctx)
	defer leave()
	go resize(here, t, streams.Resize)
	go feed(here, t, a.io.Stdin, streams.Stdin)
	done := make(chan struct{})
	go func() {
		a.copyAll(streams)
		close(done)
	}()
	select {
	case <-done:
		e.mu.Lock()
		a.over = true
		e.mu.Unlock()
		a.close()
		return nil
	case <-ctx.Done():
		e.leave(id, a, done)
		return context.Cause(ctx)
	}
}

// leave prepares the container for the next client. At least one end of the pipes stays open all the time.
func (e *Engine) leave(id api.ProcessID, a *attachment, copied <-chan struct{}) {
	near, err := reopen(a.io.Config())
	a.release()
	<-copied
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.attached[id] != a { // removed meanwhile
		if err == nil {
			_ = near.Close() // no longer needed
		}
		a.close()
		return
	}
	if err != nil { // the next Attach retries
		delete(e.attached, id)
		return
	}
	next := newAttachment(near)
	next.log = a.log
	e.attached[id] = next
}

// feed copies input until the caller's reader ends or ctx does, which it notices after the next Read. Without a reader
// the input is empty.
func feed(ctx context.Context, t client.Task, to io.WriteCloser, from io.Reader) {
	buf := make([]byte, 32<<10)
	for from != nil {
		n, err := from.Read(buf)
		if ctx.Err() != nil {
			return
		}
		if _, failed := to.Write(buf[:n]); failed != nil {
			return // the process has closed its input
		}
		if err != nil {
			break
		}
	}
	// Errors do not matter: a process that has ended needs no end of input.
	_ = to.Close()
	_ = t.CloseIO(ctx, client.WithStdinCloser)
}

// copyAll copies the output until the process closes it.
func (a *attachment) copyAll(streams runtime.Streams) {
	var wg sync.WaitGroup
	wg.Go(func() { a.copy(logfmt.Stdout, streams.Stdout, a.io.Stdout) })
	if a.io.Stderr != nil {
		wg.Go(func() { a.copy(logfmt.Stderr, streams.Stderr, a.io.Stderr) })
	}
	wg.Wait()
}

// copy copies one stream to the client and to the log.
func (a *attachment) copy(s logfmt.Stream, to io.Writer, from io.Reader) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			if a.log != nil {
				a.log.Write(s, time.Now(), buf[:n])
			}
			if to != nil {
				if _, failed := to.Write(buf[:n]); failed != nil {
					to = nil // the client has gone, but the log continues
				}
			}
		}
		if err != nil {
			return
		}
	}
}

// task loads the task of a container, for several calls.
func (e *Engine) task(ctx context.Context, id api.ProcessID) (client.Task, error) {
	ct, err := e.client.LoadContainer(ctx, string(id))
	if err != nil {
		return nil, fmt.Errorf("container %s: %w", id, classify(err))
	}
	t, err := ct.Task(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("task of container %s: %w", id, classify(err))
	}
	return t, nil
}

// resizer is a process with a terminal.
type resizer interface {
	Resize(ctx context.Context, w, h uint32) error
}

// resize applies new sizes of the terminal.
func resize(ctx context.Context, p resizer, sizes <-chan runtime.Size) {
	for sizes != nil {
		select {
		case <-ctx.Done():
			return
		case s, ok := <-sizes:
			if !ok {
				return
			}
			// Errors do not matter: the process may have ended.
			_ = p.Resize(ctx, uint32(s.Cols), uint32(s.Rows))
		}
	}
}
