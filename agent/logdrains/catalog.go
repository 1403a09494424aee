package logdrains

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// catalog knows the logs on the node.
type catalog struct {
	logs Logs

	mu      sync.Mutex
	listed  time.Time // when a drain last asked
	read    time.Time // when the directory was last read
	changed time.Time // when it had last changed then
	known   map[string]*process
	version int // of known
}

// process is a process with logs.
type process struct {
	logSource
	dir  string
	rack bool // it is a part of the rack itself
}

// listEvery is how often the drains look for logs of new processes. A process that writes 50 MB/s fills its log in less
// than twice that time.
const listEvery = 200 * time.Millisecond

// list returns all processes with logs, by the name of their directory, and a number that changes with them. The map
// itself never changes.
func (c *catalog) list(now time.Time) (map[string]*process, int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.listed) < listEvery {
		return c.known, c.version, nil
	}
	c.listed = now
	names, changed, err := entriesOf(c.logs.Root(), c.changed, c.read)
	if err != nil || names == nil {
		return c.known, c.version, err
	}
	next := make(map[string]*process, len(names))
	for _, name := range names {
		p := c.known[name]
		if p == nil {
			l, ok := c.logs.Process(name)
			if !ok {
				changed = time.Time{} // it is being created; look again
				continue
			}
			p = &process{logSource: logSource{App: l.App, Service: l.Service, Process: l.Process},
				dir: filepath.Join(c.logs.Root(), name)}
			if p.rack = l.App == ""; p.rack {
				p.App = rackApp
			}
		}
		next[name] = p
	}
	c.read, c.changed, c.known = now, changed, next
	c.version++
	return next, c.version, nil
}

// clockStep is more than the time between two steps of the kernel's clock for files.
const clockStep = 100 * time.Millisecond

// entriesOf lists a directory, and returns when it last changed. It returns nil if it has not changed since it was
// read: a node keeps the logs of thousands of processes, and rarely starts one.
func entriesOf(dir string, changed, read time.Time) ([]string, time.Time, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, changed, fmt.Errorf("look for logs: %w", err)
	}
	if at := info.ModTime(); at.Equal(changed) && read.Sub(at) > clockStep {
		return nil, changed, nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return nil, changed, fmt.Errorf("list logs: %w", err)
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	if err != nil {
		return nil, changed, fmt.Errorf("list logs: %w", err)
	}
	return append([]string{}, names...), info.ModTime(), nil
}
