package strays

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

const (
	// restSuffix marks the directory with those files of a process that were not reported.
	restSuffix = "@rest"
	// restsMax limits such directories for one app.
	restsMax = 100
	// restTime limits how long the successor of a process waits for KeepRest.
	restTime = 5 * time.Second
)

// KeepRest keeps the files of an ended process that Keep has not. To stay within the app's limit, it deletes those of
// the oldest processes, but never a reported file. It may be repeated.
func (s Store) KeepRest(ctx context.Context, app api.AppName, id api.ProcessID, l Layer, reported []api.Stray) error {
	ctx, cancel := context.WithTimeout(ctx, restTime)
	defer cancel()
	dir := filepath.Join(string(s), string(app), string(id)+restSuffix)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	room := keptMax - s.reportedSize(app)
	size, err := linkRest(ctx, l.Written, dir, reported, room)
	if size > 0 {
		err = errors.Join(err, unshift(dir, l.Written), os.WriteFile(dir+sizeSuffix, fmt.Append(nil, int64(size)), 0o600))
	}
	return errors.Join(err, s.trimRests(app, room))
}

// sizeSuffix marks the file with the size of such a directory, which saves walking through all of them again.
const sizeSuffix = ".size"

// linkRest links the regular files that fit into room, and returns their size. It leaves out empty files, since each
// mounted file leaves one.
func linkRest(ctx context.Context, from, to string, except []api.Stray, room api.Bytes) (size api.Bytes, err error) {
	var skipped error
	err = filepath.Walk(from, func(name string, info fs.FileInfo, err error) error {
		at := name[len(from):]
		reported := slices.ContainsFunc(except, func(s api.Stray) bool { return strings.HasPrefix(at+"/", s.Path+"/") })
		switch {
		case err != nil:
			skipped = err
		case reported || !info.Mode().IsRegular() || info.Size() == 0:
		case size+api.Bytes(info.Size()) > room:
			skipped = fmt.Errorf("a node keeps at most %s of an app", keptMax)
		default:
			size += api.Bytes(info.Size())
			if err := errors.Join(mirrorDirs(from, to, filepath.Dir(at)), linkFile(name, to+at)); err != nil {
				skipped = err
			}
		}
		return ctx.Err()
	})
	return size, errors.Join(err, skipped)
}

// mirrorDirs creates the absolute path dir below to, with the owners and modes that it has below from.
func mirrorDirs(from, to, dir string) error {
	if _, err := os.Lstat(to + dir); err == nil {
		return nil
	}
	if dir == "/" {
		return os.MkdirAll(to, 0o700)
	}
	if err := mirrorDirs(from, to, filepath.Dir(dir)); err != nil {
		return err
	}
	return makeLike(to+dir, from+dir)
}

// entries lists what the store has of an app, the newest first.
func (s Store) entries(app api.AppName) (all []fs.FileInfo) {
	list, _ := os.ReadDir(filepath.Join(string(s), string(app))) // it may have nothing
	for _, entry := range list {
		if info, err := entry.Info(); err == nil && info.IsDir() {
			all = append(all, info)
		}
	}
	slices.SortFunc(all, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return all
}

// reportedSize returns the size of what Keep has kept of an app within the last day. Older strays do not count, so
// that they never keep newer ones out; they go when the disk is nearly full.
func (s Store) reportedSize(app api.AppName) (size api.Bytes) {
	for _, info := range s.entries(app) {
		if !strings.HasSuffix(info.Name(), restSuffix) && time.Since(info.ModTime()) < api.StraysKeptMin {
			size += sizeOf(filepath.Join(string(s), string(app), info.Name()))
		}
	}
	return size
}

// trimRests deletes the oldest unreported files of an app until the others fit into room.
func (s Store) trimRests(app api.AppName, room api.Bytes) (failed error) {
	rests := slices.DeleteFunc(s.entries(app), func(e fs.FileInfo) bool {
		return !strings.HasSuffix(e.Name(), restSuffix)
	})
	for i, info := range rests {
		dir := filepath.Join(string(s), string(app), info.Name())
		var size int64
		text, _ := os.ReadFile(dir + sizeSuffix) // missing after a crash
		if _, err := fmt.Sscan(string(text), &size); err != nil {
			size = int64(sizeOf(dir))
		}
		if room -= api.Bytes(size); room < 0 || i >= restsMax {
			failed = errors.Join(failed, os.RemoveAll(dir), os.RemoveAll(dir+sizeSuffix))
		}
	}
	return failed
}

// DropRests deletes all files that were not reported.
func (s Store) DropRests() error {
	all, err := filepath.Glob(filepath.Join(string(s), "*", "*"+restSuffix+"*"))
	for _, name := range all {
		err = errors.Join(err, os.RemoveAll(name))
	}
	return err
}
