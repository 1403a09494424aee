package develop

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"slipway/api"
	"slipway/api/tree"
)

// triesMax is how often files are sent until the process has them.
const triesMax = 3

// remote has the files of running processes; the client of the rack implements it.
type remote interface {
	Sync(ctx context.Context, app api.AppName, process api.ProcessID, archive io.Reader) error
	Compare(ctx context.Context, app api.AppName, process api.ProcessID, want []tree.Entry) ([]tree.Entry, error)
}

// follower keeps a process in step with the files of the developer.
type follower struct {
	remote  remote
	app     api.AppName
	process api.ProcessID
	dir     string
	image   *image
	pending []fileChange // that the process may not have yet
	held    []fileChange // that wait for the build in progress: it has them
	fresh   bool         // nothing was compared yet
}

// send sends files, and then compares: some may have changed while they were sent. It returns what it has sent.
func (f *follower) send(ctx context.Context, files []file) (sent []file, err error) {
	if f.fresh { // it may have most of them already
		if files, err = f.missing(ctx, files); err != nil {
			return nil, err
		}
		f.fresh = false
	}
	tries := 0
	for sent = files; len(files) > 0; tries++ {
		if tries == triesMax {
			return nil, fmt.Errorf("%s changes all the time", files[0].local)
		}
		r, w := io.Pipe()
		written := make(chan struct{})
		go func() {
			defer close(written)
			w.CloseWithError(writeArchive(w, f.dir, files))
		}()
		err := f.remote.Sync(ctx, f.app, f.process, r)
		r.Close()
		<-written
		if err != nil {
			return nil, err
		}
		if files, err = f.missing(ctx, files); err != nil {
			return nil, err
		}
	}
	return sent, nil
}

// missing returns the files that the process does not have as the developer has them now.
func (f *follower) missing(ctx context.Context, files []file) (out []file, err error) {
	if len(files) == 0 {
		return nil, nil
	}
	want, names := make([]tree.Entry, 0, len(files)), map[string]string{}
	for _, one := range files {
		e := f.now(one)
		want, names[e.Path] = append(want, e), one.local
	}
	there, err := f.remote.Compare(ctx, f.app, f.process, want)
	if err != nil {
		return nil, err
	}
	sum := func(e tree.Entry) string { return fileSum(filepath.Join(f.dir, filepath.FromSlash(names[e.Path]))) }
	for _, e := range missingChanges(want, there, sum) {
		out = append(out, file{e, names[e.Path]})
	}
	return out, nil
}

// now returns what the process should have, as the file is at the moment.
func (f *follower) now(one file) tree.Entry {
	name := filepath.Join(f.dir, filepath.FromSlash(one.local))
	info, err := os.Lstat(name)
	if err != nil {
		return tree.Entry{Path: one.Path}
	}
	e := tree.Of(one.Path, info)
	if e.Type == tree.Link {
		to, err := os.Readlink(name)
		if err != nil {
			return tree.Entry{Path: one.Path}
		}
		e.Target = filepath.ToSlash(to)
	}
	if one.Type == e.Type && one.Mode == 0 {
		e.Mode = 0
	}
	return e
}

// writeArchive writes the archive of changed files that a process gets.
func writeArchive(w io.Writer, dir string, files []file) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		if err := writeOne(t, filepath.Join(dir, filepath.FromSlash(f.local)), f.Entry); err != nil {
			return fmt.Errorf("read %s: %w", f.local, err)
		}
	}
	return t.Close()
}

func writeOne(t *tar.Writer, name string, e tree.Entry) error {
	if e.Type != tree.File {
		return t.WriteHeader(e.Header())
	}
	r, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // deleted meanwhile
	}
	if err != nil {
		return err
	}
	defer r.Close()
	info, err := r.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return nil
	}
	e.Size, e.Time = info.Size(), info.ModTime().UnixNano()
	if err := t.WriteHeader(e.Header()); err != nil {
		return err
	}
	n, err := io.CopyN(t, r, e.Size)
	if errors.Is(err, io.EOF) { // it became shorter; the comparison finds that
		_, err = io.CopyN(t, zeros{}, e.Size-n)
	}
	return err
}

// zeros is an endless reader.
type zeros struct{}

// Read implements io.Reader.
func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
