package wal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"slipway/server/panics"
)

// Pieces are compressed while they are in memory, on their way in and on their way out.
const (
	// A piece is full when it has pieceMax bytes of log, or takes packedMax.
	pieceMax  = 16 << 20
	packedMax = 2 << 20
	// frameSize is how much log is compressed at a time.
	frameSize = 256 << 10
	// readAhead is how many pieces are fetched beside the one that is read, because they may come from the bucket.
	readAhead = 2
)

// compressor is shared by all archives, so that an idle database takes no memory for it.
var compressor = sync.OnceValue(func() *zstd.Encoder {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithZeroFrames(true),
		zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(frameSize)) // the options are valid
	return e
})

// packer collects the log of a piece. The zero value is empty.
type packer struct {
	size   lsn
	packed []byte
	rest   []byte // less than a frame, not compressed yet
}

func (p *packer) add(log []byte) {
	p.size += lsn(len(log))
	for len(log) > 0 {
		n := min(len(log), frameSize-len(p.rest))
		p.rest, log = append(p.rest, log[:n]...), log[n:]
		if len(p.rest) == frameSize {
			p.packed, p.rest = p.content(), p.rest[:0]
		}
	}
}

// Write implements io.Writer.
func (p *packer) Write(log []byte) (int, error) {
	p.add(log)
	return len(log), nil
}

func (p *packer) full() bool { return p.size >= pieceMax || len(p.packed) >= packedMax }

// content returns the file of the piece.
func (p *packer) content() []byte { return compressor().EncodeAll(p.rest, p.packed) }

func (a archive) putPiece(ctx context.Context, history string, p piece, log []byte) error {
	var packed packer
	packed.add(log)
	return a.putPacked(ctx, history, p, &packed)
}

func (a archive) putPacked(ctx context.Context, history string, p piece, log *packer) error {
	var delay time.Duration
	if a.delay != nil {
		delay = a.delay()
	}
	err := a.putDeferred(ctx, history, p.name(), log.content(), delay)
	if err == nil && a.logged != nil {
		a.logged(log.size)
	}
	return err
}

// joined returns the piece that has the WAL of pieces that follow each other.
func joined(list []piece) *piece {
	all := &piece{timeline: list[0].timeline, start: list[0].start}
	for _, p := range list {
		all.end, all.through = max(all.end, p.end), later(all.through, p.through)
	}
	return all
}

// join stores the WAL of pieces that follow each other as one more piece.
func (a archive) join(ctx context.Context, history string, list []piece) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all := joined(list)
	var whole run
	for _, p := range list {
		whole.parts = append(whole.parts, part{p, p.start, p.end})
	}
	var log packer
	if _, err := io.Copy(&log, a.readRun(ctx, &whole, all.start, all.end)); err != nil {
		return err
	}
	return a.put(ctx, history, all.name(), log.content())
}

// runReader reads a part of a run. It returns no byte of a piece that is damaged.
type runReader struct {
	fetched <-chan chan fetched
	ended   func() error // says why fetched was closed early
	decoder *zstd.Decoder
	left    lsn // of the piece in the decoder
	err     error
	// through is that of the last piece that could be read.
	through time.Time
}

type fetched struct {
	part
	packed []byte
	err    error
}

// readRun returns a reader of the WAL between two positions. It works until ctx ends.
func (a archive) readRun(ctx context.Context, r *run, from, to lsn) *runReader {
	queue := make(chan chan fetched, readAhead)
	go func() {
		defer close(queue)
		defer panics.Recover(ctx)
		for _, p := range r.parts {
			if p.to <= from || p.from >= to {
				continue
			}
			result := make(chan fetched, 1)
			select {
			case queue <- result:
			case <-ctx.Done():
				return
			}
			go func() { result <- a.fetch(ctx, part{p.piece, max(p.from, from), min(p.to, to)}) }()
		}
	}()
	// Without concurrency it has no goroutine, and need not be closed.
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2*pieceMax))
	return &runReader{fetched: queue, ended: ctx.Err, decoder: decoder, err: err}
}

func (a archive) fetch(ctx context.Context, p part) fetched {
	packed := bytes.NewBuffer(make([]byte, 0, min(p.Size, pieceMax)+bytes.MinRead))
	err := panics.Catch(ctx, func() error {
		f, err := a.vault.Get(ctx, p.Name)
		if err == nil {
			defer f.Close()
			_, err = packed.ReadFrom(f)
		}
		if err != nil {
			return &fileError{p.Name, err}
		}
		return nil
	})
	return fetched{p, packed.Bytes(), err}
}

// Read implements io.Reader.
func (r *runReader) Read(p []byte) (int, error) {
	for r.left == 0 && r.err == nil {
		r.err = r.next()
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := io.ReadFull(r.decoder, p[:min(lsn(len(p)), r.left)])
	r.left -= lsn(n)
	return n, err
}

// next moves on to the next piece.
func (r *runReader) next() error {
	result, more := <-r.fetched
	if !more {
		return cmp.Or(r.ended(), io.EOF)
	}
	f := <-result
	if f.err != nil {
		return f.err
	}
	size, err := r.seek(f.packed, f.end-f.start+1) // reads all checksums
	if err == nil && size != f.end-f.start {
		err = fmt.Errorf("it does not have the %d bytes of WAL that its name says", uint64(f.end-f.start))
	}
	if err == nil {
		_, err = r.seek(f.packed, f.from-f.start)
	}
	if err != nil {
		return &fileError{f.Name, err}
	}
	r.left, r.through = f.to-f.from, later(r.through, f.through)
	return nil
}

// seek decodes a piece up to an offset or its end, and returns how far it came.
func (r *runReader) seek(packed []byte, offset lsn) (lsn, error) {
	if err := r.decoder.Reset(bytes.NewReader(packed)); err != nil {
		return 0, err
	}
	n, err := io.CopyN(io.Discard, r.decoder, int64(offset))
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return lsn(n), err
}
