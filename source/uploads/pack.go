package uploads

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"io"
	"io/fs"
	"path"
)

// Pack returns the files as an archive, from which Unpack and Finish make the same directory. The same files always
// give the same bytes. The caller must close it.
func (u *Dir) Pack() io.ReadCloser {
	r, w := io.Pipe()
	go func() { w.CloseWithError(u.writeArchive(w)) }()
	return r
}

func (u *Dir) writeArchive(w io.Writer) error {
	z, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		return err
	}
	top := "source" // Finish removes it, rather than the only directory of the source
	if u.Files == 1 {
		top = "." // a directory would count as a second file
	}
	out := tar.NewWriter(z)
	err = fs.WalkDir(u.root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		return u.writeEntry(out, name, path.Join(top, name))
	})
	return cmp.Or(err, out.Close(), z.Close())
}

func (u *Dir) writeEntry(out *tar.Writer, name, as string) error {
	info, err := u.root.Lstat(name)
	if err != nil {
		return err
	}
	h := &tar.Header{Name: as, Mode: int64(info.Mode().Perm())}
	switch {
	case info.IsDir():
		h.Typeflag = tar.TypeDir
		return out.WriteHeader(h)
	case info.Mode()&fs.ModeSymlink != 0:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = u.root.Readlink(name); err != nil {
			return err
		}
		return out.WriteHeader(h)
	}
	f, err := u.root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	h.Size = info.Size()
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	_, err = io.Copy(out, f)
	return err
}
