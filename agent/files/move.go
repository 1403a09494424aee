package files

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/filetree"
)

// blockSize is the length of the parts in which a move compares a file. Databases change theirs in place, so the parts
// are at fixed offsets.
const blockSize = 256 << 10

// send sends the volumes, and then what has changed, for as long as the leader asks.
func (j *job) send(ctx context.Context) error {
	size := &measurer{}
	first := &pass{visitor: size, frozen: true}
	if err := first.run(ctx, j.dir, j.Volumes, "", os.DevNull); err != nil {
		return err
	}
	if err := j.conn.Say(filetree.Note{Summary: &filetree.Summary{Files: first.Files, Size: size.total}}); err != nil {
		return err
	}
	s, l := &sender{buffer: make([]byte, blockSize)}, lists{dir: j.work}
	for {
		asked, err := j.conn.Hear()
		if err == nil && asked.Last {
			err = j.awaitUnused(ctx)
		}
		if err == nil {
			err = j.expectVolumes()
		}
		if err != nil {
			return err
		}
		s.out, s.sent = filetree.NewWriter(j.conn), 0
		p, last := &pass{visitor: s, frozen: asked.Last}, l.last()
		if err := p.run(ctx, j.dir, j.Volumes, last, l.next()); err != nil {
			return err
		}
		if err := s.out.End(); err != nil {
			return err
		}
		p.Sent = s.sent
		if err := j.conn.Say(filetree.Note{Summary: &p.Summary}); err != nil || asked.Last {
			return err
		}
	}
}

// measurer is a visitor that adds up the contents of files, without reading them.
type measurer struct{ total api.Bytes }

func (m *measurer) keeps(*filetree.Entry) bool       { return false }
func (m *measurer) other(_, _ *filetree.Entry) error { return nil }
func (m *measurer) gone(*filetree.Entry) error       { return nil }

func (m *measurer) contents(f *source, _, _ *filetree.Entry) error {
	return f.parts(func(offset, end int64) (int64, error) {
		m.total += api.Bytes(end - offset)
		return end, nil
	})
}

// sender is the visitor of a move. It writes the stream that makes the copy equal to the new list.
type sender struct {
	out            *filetree.Writer
	sent           api.Bytes
	codec          filetree.Codec
	buffer, packed []byte
}

func (s *sender) keeps(*filetree.Entry) bool { return true }

func (s *sender) other(e, old *filetree.Entry) error {
	if e == old && e.Is(filetree.Directory) { // it has not changed
		return s.out.Write(filetree.Record{Kind: filetree.Update, Entry: e})
	}
	return s.out.Add(e)
}

func (s *sender) gone(old *filetree.Entry) error {
	return s.out.Write(filetree.Record{Kind: filetree.Remove, Entry: old})
}

// contents sends the blocks that differ. The copy may change in place also if it has other names: these come later, and
// are made anew in each pass.
func (s *sender) contents(f *source, e, old *filetree.Entry) error {
	kind, done := filetree.Update, int64(0)
	if !old.HasContents() {
		kind, old = filetree.Create, nil
	}
	if err := s.out.Write(filetree.Record{Kind: kind, Entry: e}); err != nil {
		return err
	}
	holeUntil := func(offset int64) error {
		if old == nil || offset <= done {
			return nil
		}
		return s.out.Write(filetree.Record{Kind: filetree.Hole, Offset: done, Length: offset - done})
	}
	err := f.parts(func(offset, end int64) (int64, error) {
		b := s.buffer[:min(end-offset, blockSize-offset%blockSize)]
		if err := f.fill(b, offset); err != nil {
			return 0, err
		}
		if err := holeUntil(offset); err != nil {
			return 0, err
		}
		c := filetree.Chunk{Offset: offset, Length: uint32(len(b)), Hash: sha256.Sum256(b)}
		e.Chunks, done = append(e.Chunks, c), offset+int64(len(b))
		if was := chunkAt(old, offset); was != nil && *was == c {
			return done, nil
		}
		s.packed, s.sent = s.codec.Compress(s.packed[:0], b), s.sent+api.Bytes(len(b))
		return done, s.out.Write(filetree.Record{Kind: filetree.Data, Offset: offset, Hash: c.Hash, Data: s.packed})
	})
	if err != nil {
		return err
	}
	return holeUntil(e.Size)
}

// receive fills a new generation with what another node sends.
func (j *job) receive(ctx context.Context) error {
	return j.fill(ctx, func() (err error) {
		for first, last := true, false; err == nil; first = false {
			if err := j.conn.Say(filetree.Note{}); err != nil || last {
				return err
			}
			last, err = j.receivePass(first)
		}
		return err
	})
}

// receivePass applies one stream, and waits until it is on the disk.
func (j *job) receivePass(first bool) (last bool, err error) {
	written := &unsynced{many: first}
	defer written.close()
	if err := build(j.dir, j.conn, nil, written); err != nil {
		return false, err
	}
	told, err := j.conn.Hear()
	if err == nil && told.Last {
		err = j.markUnused()
	}
	if err != nil {
		return false, err
	}
	return told.Last, written.sync(j.dir)
}

// unsyncedMax is how many files are synced one by one.
const unsyncedMax = 128

// unsynced has the files and directories that a pass has changed. If they are few, they are synced one by one: to sync
// the whole file system would make the pause wait for all that other processes have written.
type unsynced struct {
	fds  []int
	many bool
}

// add adds a file. u may be nil.
func (u *unsynced) add(fd int) {
	if u == nil || u.many {
		return
	}
	own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err == nil {
		u.fds = append(u.fds, own)
	}
	u.many = err != nil || len(u.fds) > unsyncedMax
}

func (u *unsynced) sync(dir string) error {
	if u.many {
		return syncAll(dir)
	}
	for _, fd := range u.fds {
		if err := unix.Fsync(fd); err != nil {
			return fmt.Errorf("write %s to the disk: %w", dir, err)
		}
	}
	return nil
}

func (u *unsynced) close() {
	for _, fd := range u.fds {
		unix.Close(fd)
	}
}

// markUnused notes that the volume of a database may be empty, if it is. The sender has made sure of that.
func (j *job) markUnused() error {
	for _, name := range j.Volumes {
		if dir := filepath.Join(j.dir, name); j.Database && isEmpty(dir) {
			if err := durable.WriteFile(dir+unusedSuffix, nil); err != nil {
				return err
			}
		}
	}
	return nil
}
