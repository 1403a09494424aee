package backups

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"filippo.io/age"

	"slipway/api"
	"slipway/internal/textfile"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// upload is the dump of an import. Its file has no name and its key is only in memory, so a crash leaves nothing.
type upload struct {
	file *os.File
	key  *age.X25519Identity
}

// read is the Source of the dump.
func (u *upload) read(use func(io.Reader) error) error {
	_, err := read(io.NewSectionReader(u.file, 0, math.MaxInt64), u.key, use)
	return err
}

// uploads passes dumps from the calls that receive them to the loop that loads them.
type uploads struct {
	mu      sync.Mutex
	waiting map[api.OperationID]*upload
}

func (all *uploads) put(id api.OperationID, u *upload) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.waiting == nil {
		all.waiting = map[api.OperationID]*upload{}
	}
	all.waiting[id] = u
}

// take returns the dump of an import, or nil if it is not here. The caller closes its file.
func (all *uploads) take(id api.OperationID) *upload {
	all.mu.Lock()
	defer all.mu.Unlock()
	u := all.waiting[id]
	delete(all.waiting, id)
	return u
}

// handoverMax is how long a dump waits for the loop, which does not come if this server has stopped leading.
const handoverMax = time.Minute

// Import stores a whole dump, and then calls begin, which must start a replacing import with this ID. It returns
// when the import no longer depends on the caller.
func (r *Runner) Import(
	ctx context.Context, app api.AppName, id api.OperationID, dump io.Reader, begin func(size api.Bytes) error,
) error {
	u, size, err := r.receive(textfile.NewReader(dump))
	if err != nil {
		return fmt.Errorf("%w; nothing was imported", err)
	}
	r.uploads.put(id, u)
	defer func() {
		if left := r.uploads.take(id); left != nil {
			left.file.Close()
		}
	}()
	if err := begin(size); err != nil {
		return err
	}
	term.AwaitFor(context.WithoutCancel(ctx), r.cfg.Store, handoverMax, func(v *state.View) bool {
		return !slices.ContainsFunc(v.PartsOf(app, id),
			func(record *api.VolumeRecord) bool { return record.Importing() && record.Restore.Process == "" })
	})
	return nil
}

// receive stores a dump in the format of a backup, and returns its original size.
func (r *Runner) receive(dump io.Reader) (*upload, api.Bytes, error) {
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, 0, fmt.Errorf("generate a key for the dump: %w", err)
	}
	file, err := r.cfg.TempFile()
	if err != nil {
		return nil, 0, err
	}
	var size int64
	err = Write(&reserveWriter{to: file, free: r.cfg.Objects.Free}, key.Recipient(), func(w io.Writer) (err error) {
		size, err = io.Copy(w, dump)
		return err
	}, func() (rows, error) { return rows{}, nil })
	if err == nil && size == 0 {
		err = api.Errorf(api.CodeInvalid, "the dump is empty")
	}
	if err != nil {
		file.Close()
		return nil, 0, err
	}
	return &upload{file, key}, api.Bytes(size), nil
}

// reserveWriter fails before a write reaches into the disk's reserve. It asks each time, because other uploads and
// backups share the disk.
type reserveWriter struct {
	to   io.Writer
	free func() (api.Bytes, error)
}

// Write implements io.Writer.
func (w *reserveWriter) Write(p []byte) (int, error) {
	free, err := w.free()
	if err != nil {
		return 0, err
	}
	if api.Bytes(len(p)) > free {
		return 0, api.Errorf(api.CodeExhausted,
			"the dump does not fit on the server's disk; free space there: slipway rack disk")
	}
	return w.to.Write(p)
}
