package uploads

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"strings"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
)

// Unpack adds the content of an archive, or a manifest or Compose file.
func (u *Dir) Unpack(name string, r *bufio.Reader) error {
	head, _ := r.Peek(262) // it may be shorter
	switch {
	case bytes.HasPrefix(head, []byte("PK")):
		return u.takeZip(r)
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return u.takeTarGz(r, tarMax)
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")):
		return u.takeTarZstd(r, tarMax)
	case bytes.HasSuffix(head, []byte("ustar")):
		return u.takeTar(r)
	case path.Ext(name) == ".yml" || path.Ext(name) == ".yaml":
		u.named = name
		return u.add(name, 0o644, r)
	}
	return fmt.Errorf("%.80q is no .zip, .tar, .tar.gz or .yaml", name)
}

func (u *Dir) takeTarGz(r io.Reader, limit api.Bytes) error {
	z, err := gzip.NewReader(r)
	if err != nil {
		return err
	}
	return u.takeLimitedTar(z, limit)
}

func (u *Dir) takeTarZstd(r io.Reader, limit api.Bytes) error {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
	if err != nil {
		return err
	}
	defer z.Close()
	return u.takeLimitedTar(z, limit)
}

// takeLimitedTar reads at most limit bytes of a tar. One that is cut between two files would look whole.
func (u *Dir) takeLimitedTar(z io.Reader, limit api.Bytes) (err error) {
	plain := &io.LimitedReader{R: z, N: int64(limit)}
	if err = u.takeTar(plain); err == nil {
		_, err = io.Copy(io.Discard, plain) // the checksum is at the end
	}
	if plain.N == 0 {
		return fmt.Errorf("it has %s or more when it is unpacked; leave out .git, and what the build does not need", limit)
	}
	return err
}

func (u *Dir) takeTar(r io.Reader) error {
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
		case h.Typeflag == tar.TypeSymlink:
			err = u.add(h.Name, fs.ModeSymlink, strings.NewReader(h.Linkname))
		case h.Typeflag == tar.TypeLink:
			err = u.addCopy(h.Name, h.Linkname, h.FileInfo().Mode())
		case h.Typeflag != tar.TypeXGlobalHeader:
			err = u.add(h.Name, h.FileInfo().Mode(), t)
		}
		if err != nil {
			return err
		}
	}
}

// addCopy adds a file with the content of an earlier one.
func (u *Dir) addCopy(name, of string, mode fs.FileMode) error {
	f, err := u.root.Open(path.Clean(of))
	if err != nil {
		return fmt.Errorf("%.200q is a hard link to %.200q, which is not in the archive", name, of)
	}
	defer f.Close()
	return u.add(name, mode, f)
}

func (u *Dir) takeZip(r io.Reader) error {
	spool, err := os.CreateTemp(u.dir, "zip") // its index is at the end
	if err != nil {
		return err
	}
	defer os.Remove(spool.Name())
	defer spool.Close()
	size, err := io.Copy(spool, r)
	if err != nil {
		return err
	}
	z, err := openZip(spool, size, indexMax)
	if err != nil {
		return err
	}
	for _, f := range z.File {
		content, err := f.Open()
		if err != nil {
			return err
		}
		const unix = 3
		if name := strings.ReplaceAll(f.Name, `\`, "/"); f.CreatorVersion>>8 != unix && !strings.HasSuffix(name, "/") {
			err = u.AddFile(name, content)
		} else if strings.HasSuffix(name, "/") {
			err = u.add(name, fs.ModeDir, content)
		} else {
			err = u.add(f.Name, f.Mode(), content)
		}
		if err = errors.Join(err, content.Close()); err != nil {
			return err
		}
	}
	return nil
}

// openZip reads the index of a zip, unless that is larger than limit.
func openZip(r io.ReaderAt, size int64, limit api.Bytes) (*zip.Reader, error) {
	limited := &limitedAt{r, int64(limit)}
	z, err := zip.NewReader(limited, size)
	if limited.left < 0 {
		return nil, fmt.Errorf("its list of files is larger than %s; leave out what the build does not need", limit)
	}
	limited.left = math.MaxInt64 // contents have their own limit
	return z, err
}

// limitedAt fails when more is asked of it than is left.
type limitedAt struct {
	r    io.ReaderAt
	left int64
}

// ReadAt implements io.ReaderAt.
func (l *limitedAt) ReadAt(p []byte, at int64) (int, error) {
	if l.left -= int64(len(p)); l.left < 0 {
		return 0, errors.New("read too much")
	}
	return l.r.ReadAt(p, at)
}
