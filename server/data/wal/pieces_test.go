package wal

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"io"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// TestPiecesAreCompatible: version 0.4 writes a piece as one frame, and reads it all at once.
func TestPiecesAreCompatible(t *testing.T) {
	a := newArchive(t)
	log := bytes.Repeat([]byte(rand.Text()), 650_000) // a little more than pieceMax
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20))
	a.check(err)
	old := piece{timeline: 1, end: lsn(len(log))}
	a.check(a.put(t.Context(), "000000000001-7", old.name(), encoder.EncodeAll(log, nil)))
	got, err := io.ReadAll(a.readRun(t.Context(), runs(a.catalog()[0].pieces, nil)[0], 5, old.end-3))
	if err != nil || !bytes.Equal(got, log[5:len(log)-3]) {
		t.Errorf("an old piece gives %d bytes: %v", len(got), err)
	}
	decoder, err := zstd.NewReader(nil)
	a.check(err)
	for _, size := range []int{0, 1, frameSize, len(log)} {
		var p packer
		p.add(log[:size])
		if got, err := decoder.DecodeAll(p.content(), nil); err != nil || !bytes.Equal(got, log[:size]) {
			t.Errorf("a new piece of %d bytes gives %d: %v", size, len(got), err)
		}
	}
}

// TestTheLogIsNotHeldUncompressed: storing and restoring four segments allocates less than the size of one.
func TestTheLogIsNotHeldUncompressed(t *testing.T) {
	a, log := newArchive(t), bytes.Repeat([]byte("sixteen bytes..."), segment/16)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for n := range lsn(4) {
		a.check(a.putPiece(t.Context(), "000000000001-7", piece{timeline: 1, start: n * segment, end: (n + 1) * segment}, log))
	}
	stored := a.readRun(t.Context(), runs(a.catalog()[0].pieces, nil)[0], 0, 4*segment)
	n, err := io.Copy(&segments{out: tar.NewWriter(io.Discard), size: segment}, stored)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != nil || n != 4*segment || used > segment {
		t.Errorf("%d bytes of log have taken %d of memory: %v", n, used, err)
	}
}
