package control

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
)

const (
	// unpackedMax limits how much of a source is read: a small archive can unpack to any size.
	unpackedMax = 4 << 30
	// windowMax limits the memory that a zstd archive can make the decoder use.
	windowMax = 32 << 20
)

// readSourceFiles returns the texts of some files of a tar archive, plain or compressed with gzip or zstd, by name. A
// file that is missing or has more than max bytes is an error.
func readSourceFiles(archive io.Reader, names []string, most api.Bytes) (map[string]string, error) {
	plain, err := decompress(bufio.NewReader(archive))
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "read the source: %w", err)
	}
	defer plain.Close()
	found := map[string]string{}
	for files := tar.NewReader(io.LimitReader(plain, unpackedMax)); len(found) < len(names); {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "read the source: %w", err)
		}
		name := path.Clean(h.Name)
		if !slices.Contains(names, name) || h.Typeflag != tar.TypeReg {
			continue
		}
		if api.Bytes(h.Size) > most {
			return nil, api.Errorf(api.CodeInvalid,
				"the file %s has %s, the limit is %s; make it smaller, for example by linking to images",
				name, api.Bytes(h.Size), most)
		}
		text, err := io.ReadAll(files)
		if err != nil {
			return nil, fmt.Errorf("read %s in the source: %w", name, err)
		}
		found[name] = string(text)
	}
	for _, name := range names {
		if _, ok := found[name]; !ok {
			return nil, api.Errorf(api.CodeInvalid,
				"the source has no file %s; create it, or correct its path in the manifest, which begins at the directory of the manifest", name)
		}
	}
	return found, nil
}

func decompress(r *bufio.Reader) (io.ReadCloser, error) {
	magic, _ := r.Peek(4) // a shorter archive is neither
	switch {
	case len(magic) == 4 && string(magic[:2]) == "\x1f\x8b":
		return gzip.NewReader(r)
	case string(magic) == "\x28\xb5\x2f\xfd":
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	}
	return io.NopCloser(r), nil
}
