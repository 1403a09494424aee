package vault

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"slipway/api"
	"slipway/internal/space"
)

const (
	// tmpDir has the files that are being written. No name of a file begins with a dot.
	tmpDir = ".tmp"
	// A file is small up to smallMax, and large above mediumMax.
	smallMax, mediumMax = 1 << 20, 64 << 20
	// lookEvery is after how many bytes a writer looks at the free space again. syncEvery is how many it leaves to the
	// kernel: gigabytes of them would hold up every other sync on the disk.
	lookEvery, syncEvery = 4 << 20, 32 << 20
)

// Free returns how much the vault may still store on this server.
func (s *Store) Free() (api.Bytes, error) {
	disk, err := s.cfg.Measure(s.cfg.Dir)
	return disk.Room(), err
}

// room returns an error unless the disk has room for more bytes of a file that has a size then.
func (s *Store) room(more, size int64) error {
	disk, err := s.cfg.Measure(s.cfg.Dir)
	free := disk.Room()
	if size > mediumMax { // a base backup must not take the last room from the WAL
		free -= disk.At(space.Full)
	}
	if err == nil && free < api.Bytes(more) {
		return api.Errorf(api.CodeExhausted,
			"the disk of %s is nearly full, and the rest is kept for the state of the rack; "+
				"to see what uses it, run: slipway rack disk", s.cfg.Dir)
	}
	return err
}

// draft is a temporary file.
type draft struct {
	ctx   context.Context //nolint:containedctx // that of the call that writes it
	store *Store
	file  *os.File
	size  int64
}

// newDraft returns a synced temporary file with what fill writes. The caller discards it, also after it was recorded.
func (s *Store) newDraft(ctx context.Context, fill func(io.Writer) error) (*draft, error) {
	f, err := os.CreateTemp(filepath.Join(s.cfg.Dir, tmpDir), "")
	if err != nil {
		return nil, err
	}
	d := &draft{ctx: ctx, store: s, file: f}
	if err = fill(d); err == nil {
		err = f.Sync()
	}
	if err != nil {
		d.discard()
		return nil, err
	}
	return d, nil
}

// Write implements io.Writer.
func (d *draft) Write(p []byte) (int, error) {
	before, after := d.size, d.size+int64(len(p))
	err := context.Cause(d.ctx)
	if err == nil && (before == 0 || before/lookEvery != after/lookEvery) {
		err = d.store.room(lookEvery, after)
	}
	if err == nil && before/syncEvery != after/syncEvery {
		err = d.file.Sync()
	}
	if err != nil {
		return 0, err
	}
	n, err := d.file.Write(p)
	d.size += int64(n)
	return n, err
}

func (d *draft) discard() {
	d.file.Close()
	_ = os.Remove(d.file.Name()) // it was renamed, or the next start removes it
}

// receive stores the encrypted content of a file from elsewhere, if it is authentic.
func (s *Store) receive(ctx context.Context, term uint64, i id, r io.Reader) error {
	if err := s.room(i.Size, i.Size); err != nil {
		return err
	}
	d, err := s.newDraft(ctx, func(w io.Writer) error { return s.cfg.Key.Verify(i.sealedAs(), io.TeeReader(r, w)) })
	if err != nil {
		return err
	}
	defer d.discard()
	return s.record(term, change{entry{id: i, held: true}, d.file.Name()})
}

// verify reads the copy of a file on this server, and has it replaced if it is damaged.
func (s *Store) verify(ctx context.Context, i id) error {
	f, err := os.Open(s.at(entry{id: i, held: true}))
	if err == nil {
		defer f.Close()
		defer context.AfterFunc(ctx, func() { f.Close() })()
		err = s.cfg.Key.Verify(i.sealedAs(), f)
	}
	if err != nil && ctx.Err() == nil {
		s.distrust(i, err)
	}
	return err
}
