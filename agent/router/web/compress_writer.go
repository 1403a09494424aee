package web

import (
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

const (
	// gzipLevel costs a third of the time of the usual level 6, for texts that are 5 % larger.
	gzipLevel = 4
	// window is how far back zstd looks. It is most of the memory of an encoder, and browsers accept up to 8 MiB.
	window = 256 << 10
)

// encoder is what gzip and zstd have in common.
type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

var pools = map[string]*sync.Pool{
	"gzip": {New: func() any {
		w, _ := gzip.NewWriterLevel(io.Discard, gzipLevel) // never fails at a valid level
		return encoder(w)
	}},
	"zstd": {New: func() any {
		w, _ := zstd.NewWriter(io.Discard, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
			zstd.WithWindowSize(window), zstd.WithEncoderLevel(zstd.SpeedFastest)) // never fails with valid options
		return encoder(w)
	}},
}

// Compressor compresses the body of a response.
type Compressor struct {
	encoder
	coding string
}

// newCompressor returns a writer with a coding from decideCompression.
func newCompressor(w io.Writer, coding string) *Compressor {
	e, _ := pools[coding].Get().(encoder)
	e.Reset(w)
	return &Compressor{e, coding}
}

// Free lets other responses use the memory of the writer. It must not be used after that. A response that was not
// closed before stays incomplete.
func (w *Compressor) Free() {
	w.encoder.Reset(io.Discard)
	pools[w.coding].Put(w.encoder)
	w.encoder = nil
}
