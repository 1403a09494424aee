package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"slipway/api"
	"slipway/server/panics"
)

// fetchDir has blobs that are being fetched. It is relative to the root, and nothing else uses it.
const fetchDir = "fetch"

// holdBack is how many bytes at the end of a blob are held back until the whole blob is verified. So a client that
// gets wrong bytes also gets too few, and notices. A blob that is not longer than this is never sent wrong.
const holdBack = 64 << 10

// errDiscarded ends the response to clients that have received bytes that turned out to be wrong.
var errDiscarded = errors.New("what came so far was wrong and is fetched again")

// transfer is the download of one blob from the peers into a repository of this registry. All requests for the blob
// share it and read along. It is cancelled when the last of them leaves.
type transfer struct {
	*Registry
	repo, hex string
	users     int // guarded by Registry.transfersMu
	cancel    context.CancelFunc
	ended     chan struct{} // closed when run has returned

	mu sync.Mutex

	moved chan struct{} // closed and replaced when anything below changes
	parts []*part       // the last one is current, the others were wrong
	done  bool
	err   error // set when done; nil if it succeeded
}

// part is one attempt to fetch the blob. It is guarded by transfer.mu.
type part struct {
	file *os.File
	size int64 // bytes
	have int64 // bytes in the file so far
}

// join returns the transfer of a blob, and starts it if there is none. The caller must call leave.
func (r *Registry) join(ctx context.Context, repo, hex string) *transfer {
	key := repo + "@" + hex
	r.transfersMu.Lock()
	defer r.transfersMu.Unlock()
	if f, ok := r.transfers[key]; ok {
		f.users++
		return f
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	f := &transfer{Registry: r, repo: repo, hex: hex, users: 1, cancel: cancel, ended: make(chan struct{}),
		moved: make(chan struct{})}
	r.transfers[key] = f
	go func() { // the last call of leave waits for it
		defer close(f.ended)
		err := panics.Catch(ctx, func() error { return f.run(ctx) })
		r.transfersMu.Lock()
		if r.transfers[key] == f {
			delete(r.transfers, key) // later callers find the blob here, or start again
		}
		r.transfersMu.Unlock()
		f.change(func() { f.done, f.err = true, err })
	}()
	return f
}

// leave cancels the transfer if its caller was the last user.
func (f *transfer) leave() {
	key := f.repo + "@" + f.hex
	f.transfersMu.Lock()
	f.users--
	last := f.users == 0
	if last && f.transfers[key] == f {
		delete(f.transfers, key)
	}
	f.transfersMu.Unlock()
	if !last {
		return
	}
	f.cancel()
	<-f.ended
	for _, p := range f.parts {
		p.file.Close()
		_ = os.Remove(p.file.Name()) // the good one was moved away
	}
}

// run fetches the blob and stores it.
func (f *transfer) run(ctx context.Context) error {
	if f.hasBlob(f.repo, f.hex) {
		return nil // it arrived since the caller checked
	}
	if f.hasData(f.hex) {
		return f.linkHere(ctx)
	}
	if err := f.peers.Download(ctx, peerBlob(f.repo, f.hex), "sha256:"+f.hex, f); err != nil {
		return err
	}
	return f.adopt(ctx, f.parts[len(f.parts)-1].file)
}

// linkHere adds a blob that exists in another repository of this registry, if a peer confirms that it belongs to this
// one too.
func (f *transfer) linkHere(ctx context.Context) error {
	if err := f.peers.Confirm(ctx, peerBlob(f.repo, f.hex)); err != nil {
		return err
	}
	if err := f.gate.Enter(ctx); err != nil {
		return err
	}
	defer f.gate.Leave()
	if !f.hasData(f.hex) {
		return api.Errorf(api.CodeUnavailable, "blob %s was just collected; try again", f.hex)
	}
	f.touch(blobData(f.hex))
	return f.link(ctx)
}

func (f *transfer) link(ctx context.Context) error {
	if err := f.driver.PutContent(ctx, layerLink(f.repo, f.hex), []byte("sha256:"+f.hex)); err != nil {
		return fmt.Errorf("link blob %s in %s: %w", f.hex, f.repo, err)
	}
	return nil
}

// adopt moves a verified file to its place in the store, after a sync to disk.
func (f *transfer) adopt(ctx context.Context, file *os.File) error {
	if err := file.Sync(); err != nil {
		return fmt.Errorf("store blob %s: %w", f.hex, err)
	}
	if err := f.gate.Enter(ctx); err != nil {
		return err
	}
	defer f.gate.Leave()
	now := time.Now()
	_ = os.Chtimes(file.Name(), now, now) // on failure, the blob only seems a little older
	if err := f.driver.Move(ctx, "/"+fetchDir+"/"+filepath.Base(file.Name()), blobData(f.hex)); err != nil {
		return fmt.Errorf("store blob %s: %w", f.hex, err)
	}
	return f.link(ctx)
}

// Reset implements Sink. It starts a new part.
func (f *transfer) Reset(size int64) error {
	if f.full() {
		return f.fullError()
	}
	file, err := os.CreateTemp(filepath.Join(f.config.Root, fetchDir), f.hex[:12]+"-")
	if err != nil {
		return fmt.Errorf("fetch blob %s: %w", f.hex, err)
	}
	f.change(func() { f.parts = append(f.parts, &part{file: file, size: size}) })
	return nil
}

// Write implements Sink.
func (f *transfer) Write(p []byte) (int, error) {
	last := f.parts[len(f.parts)-1] // only this goroutine appends
	if last.have/int64(checkEvery) != (last.have+int64(len(p)))/int64(checkEvery) && f.full() {
		return 0, f.fullError()
	}
	n, err := last.file.Write(p)
	f.change(func() { last.have += int64(n) })
	if err != nil {
		return n, fmt.Errorf("fetch blob %s: %w", f.hex, err)
	}
	return n, nil
}

// change calls do with mu held, and wakes the waiting goroutines.
func (f *transfer) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	close(f.moved)
	f.moved = make(chan struct{})
}

// await waits until ok returns true. It calls ok with mu held.
func (f *transfer) await(ctx context.Context, ok func() bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for !ok() {
		moved := f.moved
		f.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
		}
		f.mu.Lock()
		if err := context.Cause(ctx); err != nil {
			return err
		}
	}
	return nil
}

// wait waits until the blob is stored here.
func (f *transfer) wait(ctx context.Context) error {
	if err := f.await(ctx, func() bool { return f.done }); err != nil {
		return err
	}
	return f.err
}

// reader waits until there are bytes that may be read. It returns nil without an error if the blob is already stored
// here.
func (f *transfer) reader(ctx context.Context) (*reader, error) {
	var p *part
	err := f.await(ctx, func() bool {
		if len(f.parts) > 0 {
			p = f.parts[len(f.parts)-1]
		}
		return f.done || p != nil && f.readableLocked(p) > 0
	})
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.done {
		return nil, f.err
	}
	return &reader{ctx: ctx, transfer: f, part: p}, nil
}

// readableLocked returns how many bytes of a part may be read.
func (f *transfer) readableLocked(p *part) int64 {
	if f.done && f.err == nil {
		return p.size
	}
	return min(p.have, p.size-holdBack)
}

// reader reads a blob while it is being fetched. It is an io.ReadSeeker for http.ServeContent.
type reader struct {
	ctx      context.Context //nolint:containedctx // lives as long as one request
	transfer *transfer
	part     *part
	pos      int64
	err      error // why the blob could not be read to the end
}

// Seek implements io.Seeker.
func (r *reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.pos
	case io.SeekEnd:
		offset += r.part.size
	}
	if offset < 0 {
		return 0, fmt.Errorf("seek to %d", offset)
	}
	r.pos = offset
	return offset, nil
}

// Read implements io.Reader.
func (r *reader) Read(b []byte) (int, error) {
	if r.pos >= r.part.size {
		return 0, io.EOF
	}
	var readable int64
	err := r.transfer.await(r.ctx, func() bool {
		f := r.transfer
		readable = f.readableLocked(r.part)
		switch {
		case f.parts[len(f.parts)-1] != r.part:
			r.err = errDiscarded
		case f.done && f.err != nil:
			r.err = f.err
		}
		return r.err != nil || readable > r.pos
	})
	if err == nil {
		err = r.err
	}
	if err != nil {
		r.err = err
		return 0, err
	}
	n, err := r.part.file.ReadAt(b[:min(int64(len(b)), readable-r.pos)], r.pos)
	r.pos += int64(n)
	if errors.Is(err, io.EOF) && n > 0 {
		err = nil
	}
	return n, err
}
