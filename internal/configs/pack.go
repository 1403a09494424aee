package configs

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"slipway/api"
)

// Root is the name of the config itself in its archive, and so in the directory that it is unpacked to.
const Root = "config"

// Executable reports whether an entry is a program.
func (e Entry) Executable() bool { return e.Mode.IsRegular() && e.Mode&0o111 != 0 }

// Pack returns the archive of a config. contents has its files by Item.From. The archive depends on nothing but names,
// contents and what is executable, so a fresh checkout restarts no service.
func Pack(items []Item, contents map[string][]byte) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, item := range items {
		h := tar.Header{Typeflag: tar.TypeReg, Name: path.Join(Root, item.Name), Mode: 0o644}
		if item.Executable() || item.Mode.IsDir() {
			h.Mode = 0o755
		}
		h.Size = int64(len(contents[item.From]))
		if item.Mode.IsDir() {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if _, err := w.Write(contents[item.From]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

// Unpack writes the config of an archive to Root in an empty directory. Everybody can read it. If it is writable,
// everybody can also add and replace files, because many programs change their user after the start; the files
// themselves are not writable for all, because others refuse such settings. The archive may be from an import.
func Unpack(archive io.Reader, dir string, writable bool) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	left := int64(api.ConfigBytesMax)
	for in, files := tar.NewReader(archive), 0; ; files++ {
		h, err := in.Next()
		switch {
		case errors.Is(err, io.EOF) && files > 0:
			_, err = io.Copy(io.Discard, archive) // its sender may have failed
			return err
		case err != nil:
			return err
		case files == api.ConfigFilesMax || h.Size > left || !strings.HasPrefix(path.Clean(h.Name)+"/", Root+"/") ||
			h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir:
			return api.Errorf(api.CodeInvalid, "%.200q does not belong into a config", h.Name)
		}
		left -= h.Size
		if err := unpackOne(root, h, in, writable); err != nil {
			return err
		}
	}
}

func unpackOne(root *os.Root, h *tar.Header, content io.Reader, writable bool) error {
	name, mode := filepath.FromSlash(h.Name), fs.FileMode(0o644|h.Mode&0o111)
	if h.Typeflag == tar.TypeDir {
		mode = 0o755
		if writable {
			mode = 0o777
		}
		if err := root.Mkdir(name, mode); err != nil {
			return err
		}
		return root.Chmod(name, mode) // whatever the umask is
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Chmod(mode), f.Close())
}
