package source

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"runtime"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"
)

// An archive is one tar, compressed as many frames of zstd. Where a frame ends depends only on the files near it, so an
// edit changes few frames, and the rack has the others already. It also lets several cores read and compress.
const (
	// batchFiles is how many files a batch has on average. A batch begins a frame, and one goroutine packs it.
	batchFiles = 256
	// A file of aloneMin bytes has frames of its own. A frame has at most frameMax bytes before it is compressed.
	aloneMin, frameMax = 128 << 10, 1 << 20
	batchesMax         = 8 // at a time
)

// entry is a file, a link or a directory that is sent.
type entry struct {
	fs.DirEntry
	file, rel string
}

// batch is a part of an archive.
type batch struct {
	entries []entry
	index   *index // nil if it is packed anyway
	last    bool
	held    map[string]string // follow the entries of the last one
	frames  chan []byte       // closed after the last
	packed  packed            // complete when frames is closed
}

// pack writes the archive and returns what is in it, without the digest. The same files give the same bytes. They are
// streamed, so memory use does not depend on their size.
func (s *source) pack(ctx context.Context, w io.Writer) (p packed, err error) {
	workers := min(runtime.GOMAXPROCS(0), batchesMax)
	// The next level takes twice the time to save another 7% (measured with the sources of Go).
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(workers), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(frameMax))
	if err != nil {
		return p, fmt.Errorf("pack: %w", err)
	}
	group, ctx := errgroup.WithContext(ctx)
	batches := make(chan *batch, workers)
	group.Go(func() error {
		defer close(batches)
		return s.eachBatch(ctx, func(b *batch) error {
			group.Go(func() error { return b.pack(ctx, z, s.modes) })
			return send(ctx, batches, b)
		})
	})
	group.Go(func() error {
		for b := range batches {
			if err := b.writeTo(w, &p); err != nil {
				return err
			}
		}
		return nil
	})
	if err := group.Wait(); err != nil {
		return p, fmt.Errorf("pack %s: %w", s.dir, err)
	}
	if s.index != nil {
		s.index.prune()
	}
	return p, nil
}

func send[T any](ctx context.Context, to chan<- T, v T) error {
	select {
	case to <- v:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// eachBatch divides the source into batches. The name of an entry alone decides whether it ends one.
func (s *source) eachBatch(ctx context.Context, see func(*batch) error) error {
	var entries []entry
	count := 0
	end := func(last bool) error {
		b := &batch{entries: entries, last: last, held: s.held, frames: make(chan []byte, 2)}
		entries, count = nil, count+1
		if count > indexFrom && !last {
			b.index = s.index
		}
		return see(b)
	}
	err := s.walk(ctx, func(e entry) error {
		entries = append(entries, e)
		if crc32.ChecksumIEEE([]byte(e.rel))%batchFiles != 0 {
			return nil
		}
		return end(false)
	})
	if err != nil {
		return err
	}
	return end(true)
}

// pack delivers the frames of a batch: from the index, or else from its files.
func (b *batch) pack(ctx context.Context, z *zstd.Encoder, m *modes) (err error) {
	defer close(b.frames)
	infos := make([]fs.FileInfo, len(b.entries))
	for i, e := range b.entries {
		if infos[i], err = e.Info(); err != nil {
			return err
		}
	}
	key := ""
	if b.index != nil {
		key = b.index.keyOf(b.entries, infos)
	}
	if key != "" {
		if known, ok := b.index.get(key); ok {
			b.packed = packed{files: known.Files, size: known.Size, setuid: known.Setuid, crlf: known.CRLF}
			return send(ctx, b.frames, known.Frames)
		}
	}
	kept := &spool{max: indexedMax, over: key == ""}
	err = b.read(infos, m, func(plain []byte) error {
		frame := z.EncodeAll(plain, make([]byte, 0, len(plain)/3))
		_, _ = kept.Write(frame) // never fails
		return send(ctx, b.frames, frame)
	})
	if p := b.packed; err == nil && !kept.over {
		b.index.put(key, indexed{kept.data, p.files, p.size, p.setuid, p.crlf})
	}
	return err
}

// read reads the entries of a batch, and delivers the content of each frame.
func (b *batch) read(infos []fs.FileInfo, m *modes, deliver func(plain []byte) error) error {
	out := &frameWriter{deliver: deliver}
	t := tar.NewWriter(out)
	for i, e := range b.entries {
		if err := b.add(t, out, e, infos[i], m); err != nil {
			return err
		}
	}
	if b.last {
		if err := cmp.Or(writeHeld(t, b.held), t.Close()); err != nil {
			return err
		}
	}
	return out.endFrame()
}

func (b *batch) add(t *tar.Writer, out *frameWriter, e entry, info fs.FileInfo, m *modes) error {
	alone := info.Mode().IsRegular() && info.Size() >= aloneMin
	if alone {
		if err := out.endFrame(); err != nil {
			return err
		}
	}
	h, err := addFile(t, e.file, e.rel, info, m)
	if err == nil {
		err = t.Flush()
	}
	if err != nil || h.Typeflag != tar.TypeReg {
		return err
	}
	b.packed.files++
	b.packed.size += h.Size
	if info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) != 0 {
		b.packed.setuid = append(b.packed.setuid, e.rel)
	}
	if isBrokenScript(e.file, e.rel) {
		b.packed.crlf = append(b.packed.crlf, e.rel)
	}
	if alone {
		return out.endFrame()
	}
	return nil
}

// writeTo writes the frames of a batch, and adds what it has to a sum.
func (b *batch) writeTo(w io.Writer, sum *packed) error {
	for frame := range b.frames {
		if _, err := w.Write(frame); err != nil {
			return err
		}
		sum.compressed += int64(len(frame))
	}
	sum.files += b.packed.files
	sum.size += b.packed.size
	sum.setuid = append(sum.setuid, b.packed.setuid...)
	sum.crlf = append(sum.crlf, b.packed.crlf...)
	return nil
}

// frameWriter collects the content of frames.
type frameWriter struct {
	plain   []byte
	deliver func(plain []byte) error
}

// Write implements io.Writer.
func (f *frameWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), frameMax-len(f.plain))
		if f.plain, rest = append(f.plain, rest[:n]...), rest[n:]; len(f.plain) < frameMax {
			break
		}
		if err := f.endFrame(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (f *frameWriter) endFrame() error {
	if len(f.plain) == 0 {
		return nil
	}
	plain := f.plain
	f.plain = plain[:0]
	return f.deliver(plain)
}
