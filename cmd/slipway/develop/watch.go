package develop

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"

	"slipway/api/tree"
)

const (
	// quiet is how long nothing must happen before a batch is complete, and batchMax the longest that a batch takes.
	quiet, batchMax = 80 * time.Millisecond, time.Second
	// slowShare is how much longer than a comparison the pause after it is, if there are not enough watches.
	slowShare = 50
	slowLeast = 2 * time.Second
)

// batch says where something happened.
type batch struct {
	dirs map[string]bool
	// renewed are paths where something was created: a directory there is a new one, even if there was one before.
	renewed map[string]bool
	// All means that events were lost.
	All bool
}

// localFiles are the files of a developer, and the watches for them.
type localFiles struct {
	*localTree

	watcher *fsnotify.Watcher // nil if the system has none left
	// short says why there are not enough watches; nil if there are. Then batches compares from time to time.
	short error
	took  time.Duration // by the last comparison of everything
}

// watchFiles reads a directory, and watches it from then on. The caller closes it.
func watchFiles(dir string, rules watchRules) (*localFiles, error) {
	f := &localFiles{localTree: &localTree{
		dir: dir, rules: rules, dirs: map[string]map[string]tree.Entry{}, recent: map[string]string{},
		problems: map[string]error{},
	}}
	var err error
	if f.watcher, err = fsnotify.NewWatcher(); err != nil {
		f.short = shortage(err)
	}
	f.watch, f.unwatch = f.add, f.remove
	if _, err := f.scanAll(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Dir is the directory.
func (f *localFiles) Dir() string { return f.dir }

// setRules replaces the rules. The next scanAll finds what they change.
func (f *localFiles) setRules(r watchRules) { f.rules = r }

// Close removes all watches.
func (f *localFiles) Close() error {
	if f.watcher == nil {
		return nil
	}
	return f.watcher.Close()
}

func (f *localFiles) add(dir string) error {
	if f.short != nil {
		return nil
	}
	err := f.watcher.Add(filepath.Join(f.dir, filepath.FromSlash(dir)))
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EMFILE) {
		f.short = shortage(err)
		return nil
	}
	return err
}

func (f *localFiles) remove(dir string) error {
	if f.watcher == nil {
		return nil
	}
	return f.watcher.Remove(filepath.Join(f.dir, filepath.FromSlash(dir)))
}

// Look reads the directories of a batch again, and returns what changed in them.
func (f *localFiles) Look(b batch) ([]fileChange, error) {
	if b.All {
		return f.scanAll()
	}
	changes := f.forget(b.dirs)
	for name := range b.renewed {
		if _, known := f.dirs[name]; known {
			changes = append(changes, f.drop(name)...)
		}
	}
	for dir := range b.dirs {
		if _, known := f.dirs[dir]; !known {
			continue // it has gone, or is found as a new one in its parent
		}
		more, err := f.scan(dir, false)
		if err != nil {
			return nil, err
		}
		changes = append(changes, more...)
	}
	return mergeChanges(changes), nil
}

// scanAll compares everything, and returns what changed.
func (f *localFiles) scanAll() ([]fileChange, error) {
	began := time.Now()
	changes := f.forget(nil)
	more, err := f.scan(".", true)
	f.took = time.Since(began)
	return mergeChanges(append(changes, more...)), err
}

// batches sends a batch whenever something has happened and it is quiet again, until ctx ends. While the receiver is
// busy, it goes on collecting.
func (f *localFiles) batches(ctx context.Context, to chan<- batch) {
	var events <-chan fsnotify.Event
	var failures <-chan error
	if f.watcher != nil {
		events, failures = f.watcher.Events, f.watcher.Errors
	}
	b := batch{dirs: map[string]bool{}, renewed: map[string]bool{}}
	var began time.Time
	timer := time.NewTimer(0)
	<-timer.C
	var ready chan<- batch
	for {
		select {
		case <-ctx.Done():
			return
		case e, ok := <-events:
			if !ok {
				return
			}
			if !f.note(&b, e) {
				continue
			}
		case <-failures: // mostly that the queue was full
			b.All = true
		case <-timer.C:
			ready = to
			continue
		case ready <- b:
			b = batch{dirs: map[string]bool{}, renewed: map[string]bool{}}
			ready, began = nil, time.Time{}
			continue
		}
		if began.IsZero() {
			began = time.Now()
		}
		if ready == nil {
			timer.Reset(max(0, min(quiet, batchMax-time.Since(began))))
		}
	}
}

// slowly is the pause until the next comparison if there are not enough watches; 0 if there are.
func (f *localFiles) slowly() time.Duration {
	if f.short == nil {
		return 0
	}
	return max(slowLeast, slowShare*f.took)
}

// note adds an event to a batch. It reports false if the event says nothing.
func (f *localFiles) note(b *batch, e fsnotify.Event) bool {
	name, err := filepath.Rel(f.dir, e.Name)
	if err != nil {
		return false
	}
	name = filepath.ToSlash(name)
	if temporary.MatchString(path.Base(name)) && name != "." {
		return false
	}
	b.dirs[path.Dir(name)] = true
	if e.Has(fsnotify.Create) {
		b.renewed[name] = true
	}
	return true
}

// shortage explains that the system has no watches left.
func shortage(err error) error {
	used, limit := watches()
	if limit == 0 {
		return fmt.Errorf("the system has no watches for files left: %w", err)
	}
	return fmt.Errorf("your programs use %d of %d watches for files; to allow more, run: "+
		"sudo sysctl fs.inotify.max_user_watches=%d", used, limit, max(4*limit, 524_288))
}
