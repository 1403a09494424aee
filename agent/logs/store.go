package logs

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/runtime/logfmt"
)

// Limits of the stored logs.
const (
	systemMax = 256 << 10 // size of the agent's own log per process, in bytes
	// completeMax limits the wait for a log writer that died without writing the end mark.
	completeMax = 2 * time.Second
	describedIn = "process.json"
	// tailTextMax is the maximum length of a line from Tail, in bytes.
	tailTextMax = 4 << 10
	// partsPerLine is the number of parts per line that Tail expects. It may lose the start of lines with more.
	partsPerLine = 4
)

// Store has the logs of one node.
type Store struct {
	root string

	mu      sync.Mutex
	systems map[api.ProcessID]*logfmt.Writer
	// policies say how long the lines of some apps are kept. The map never changes, it is replaced.
	policies map[api.AppName]api.LogPolicy

	size  float64 // of all files, at the time sized
	sized time.Time
}

// process describes the process to which a log directory belongs.
type process struct {
	ID      api.ProcessID   `json:"id"`
	App     api.AppName     `json:"app"`
	Service api.ServiceName `json:"service"`
	Release api.ReleaseID   `json:"release,omitempty"`
	// Job and Task are set for a task.
	Job  api.JobID `json:"job,omitempty"`
	Task *int      `json:"task,omitempty"`
}

// Open opens the log store in the directory root.
func Open(root string) (*Store, error) {
	if err := os.MkdirAll(root, 0o750); err != nil {
		return nil, fmt.Errorf("logs: %w", err)
	}
	s := &Store{root: root, systems: map[api.ProcessID]*logfmt.Writer{}}
	return s, s.loadPolicies()
}

// Close closes the agent's own logs.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, w := range s.systems {
		w.Close(false)
		delete(s.systems, id)
	}
}

// Dir creates the log directory of a process, and returns the directory for its output.
func (s *Store) Dir(
	id api.ProcessID, app api.AppName, service api.ServiceName, release api.ReleaseID,
) (string, error) {
	return s.create(process{ID: id, App: app, Service: service, Release: release})
}

// TaskDir is Dir for a task, whose lines are found by its job when no server knows the process any more.
func (s *Store) TaskDir(a *api.Assignment) (string, error) {
	return s.create(process{ID: a.Process, App: a.App, Service: a.Service, Release: a.Release, Job: a.Run.Task.Job,
		Task: &a.Run.Index})
}

func (s *Store) create(of process) (string, error) {
	id := of.ID
	dir := filepath.Join(s.root, string(id))
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", fmt.Errorf("log of process %s: %w", id, err)
	}
	doc, err := json.Marshal(of)
	if err != nil {
		return "", fmt.Errorf("log of process %s: %w", id, err)
	}
	if err := os.WriteFile(filepath.Join(dir, describedIn), doc, 0o640); err != nil {
		return "", fmt.Errorf("log of process %s: %w", id, err)
	}
	out := filepath.Join(dir, "out")
	if limit := of.limit(s.current()[of.App]); limit > 0 {
		return out, logfmt.WriteLimit(out, limit)
	}
	return out, nil
}

// limit returns how much is kept of the output of a process; 0 for the default of its writer. The output of a job with
// a single task is its result, and the reader may be slow. A node does not know how many tasks a job has.
func (p process) limit(policy api.LogPolicy) int64 {
	if policy.Size == 0 && p.Task != nil && *p.Task == 0 {
		return int64(firstTaskMax)
	}
	return int64(policy.Size)
}

// WriteSystem adds a line to the agent's own log of a process. If the process has no log directory, the line is
// dropped.
func (s *Store) WriteSystem(id api.ProcessID, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.systems[id]
	if w == nil {
		dir := filepath.Join(s.root, string(id))
		if _, err := os.Stat(dir); err != nil {
			return
		}
		w, _ = logfmt.NewWriter(filepath.Join(dir, "system"), systemMax) // the writer retries errors itself
		s.systems[id] = w
	}
	w.Write(logfmt.Stdout, time.Now(), []byte(text+"\n"))
}

// CloseSystem closes the agent's own log of a process.
func (s *Store) CloseSystem(id api.ProcessID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.systems[id]; w != nil {
		w.Close(true)
		delete(s.systems, id)
	}
}

// WaitComplete waits until the log of a process has its end mark, because the log writer is a separate process and may
// lag behind. The output must already be closed; otherwise the mark never comes.
func (s *Store) WaitComplete(ctx context.Context, id api.ProcessID) {
	dir := filepath.Join(s.root, string(id), "out")
	if _, err := os.Stat(dir); err != nil {
		return // the process never started
	}
	ctx, cancel := context.WithTimeout(ctx, completeMax)
	defer cancel()
	r := logfmt.NewReader(dir)
	defer r.Close()
	if err := r.SeekTail(1); err != nil {
		return
	}
	for _, err := range r.Follow(ctx) {
		if err != nil {
			return
		}
	}
}

// Tail returns the last n lines that a process wrote, oldest first. It joins lines that are stored in parts, and cuts
// off very long ones.
func (s *Store) Tail(id api.ProcessID, n int) []string {
	r := logfmt.NewReader(filepath.Join(s.root, string(id), "out"))
	defer r.Close()
	if err := r.SeekTail(partsPerLine * n); err != nil {
		return nil
	}
	var lines []string
	open := map[logfmt.Stream]int{} // index of the incomplete line per stream
	for {
		e, err := r.Next()
		if err != nil {
			return lines[max(0, len(lines)-n):]
		}
		if e.Stream == logfmt.Dropped {
			continue
		}
		at, goesOn := open[e.Stream]
		if !goesOn {
			at, lines = len(lines), append(lines, "")
		}
		lines[at] += string(e.Text[:min(len(e.Text), tailTextMax-len(lines[at]))])
		delete(open, e.Stream)
		if e.Partial {
			open[e.Stream] = at
		}
	}
}

// sizeMaxAge is how old the result of Size can be: it looks at each file, and metrics ask every 10 seconds.
const sizeMaxAge = time.Minute

// Size returns the total size of the logs, in bytes. Files that are deleted meanwhile are not counted.
func (s *Store) Size() float64 {
	s.mu.Lock()
	size, sized := s.size, s.sized
	s.mu.Unlock()
	if time.Since(sized) < sizeMaxAge {
		return size
	}
	size = 0
	_ = filepath.WalkDir(s.root, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			size += float64(info.Size())
		}
		return nil
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size, s.sized = size, time.Now()
	return size
}

// newest returns the time of the last write below dir.
func newest(dir string) (at time.Time, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.ModTime().After(at) {
			at = info.ModTime()
		}
		return err
	})
	return at, err
}

// Root is the directory with the logs of all processes.
func (s *Store) Root() string { return s.root }

// Process describes the process of a directory in Root. It returns false if the directory is not complete.
func (s *Store) Process(name string) (api.LogLine, bool) {
	p, ok := s.describe(name)
	return api.LogLine{App: p.App, Service: p.Service, Process: p.ID}, ok
}

func (s *Store) describe(name string) (p process, ok bool) {
	b, err := os.ReadFile(filepath.Join(s.root, name, describedIn))
	return p, err == nil && json.Unmarshal(b, &p) == nil
}

// matching returns the processes that match a query, sorted by ID.
func (s *Store) matching(q api.LogQuery) ([]process, error) {
	entries, err := os.ReadDir(s.root)
	if err != nil {
		return nil, fmt.Errorf("list logs: %w", err)
	}
	var out []process
	for _, e := range entries {
		if q.Process != "" && e.Name() != string(q.Process) {
			continue
		}
		p, ok := s.describe(e.Name())
		if !ok {
			continue // it is being created or deleted
		}
		if q.Job != "" && p.Job != q.Job || q.Task != nil && (p.Task == nil || *p.Task != *q.Task) {
			continue
		}
		if slices.Contains(q.Except, p.Service) {
			continue
		}
		if p.App == q.App && (q.Service == "" || p.Service == q.Service) && (q.Release == "" || p.Release == q.Release) {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b process) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	return out, nil
}
