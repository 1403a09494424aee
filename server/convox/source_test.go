package convox

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
)

// FuzzSource looks for a manifest in what may be no source. What it finds is bounded.
func FuzzSource(f *testing.F) {
	var plain bytes.Buffer
	w := tar.NewWriter(&plain)
	for _, name := range []string{"./app.js", "./convox.yml"} {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: 4, Typeflag: tar.TypeReg}); err != nil {
			f.Fatal(err)
		}
		io.WriteString(w, "a: b")
	}
	w.Close()
	for _, pack := range []func(io.Writer) io.WriteCloser{
		func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				f.Fatal(err)
			}
			return z
		},
	} {
		var b bytes.Buffer
		z := pack(&b)
		z.Write(plain.Bytes())
		z.Close()
		f.Add(b.Bytes(), "convox.yml")
		f.Add(b.Bytes()[:b.Len()/2], "../convox.yml")
	}
	f.Add([]byte{}, "")
	f.Fuzz(func(t *testing.T, source []byte, name string) {
		text, err := manifestOfSource(bytes.NewReader(source), name)
		if code := api.CodeOf(err); err != nil && code != api.CodeInvalid && code != api.CodeExhausted || len(text) > int(manifestMax) {
			t.Errorf("%d bytes, %v", len(text), err)
		}
	})
}
