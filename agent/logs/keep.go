package logs

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/runtime/logfmt"
)

// policiesFile is beside the logs, because they are collected before a server has told the policies again.
func (s *Store) policiesFile() string { return s.root + ".json" }

// loadPolicies reads the policies from before a restart.
func (s *Store) loadPolicies() error {
	b, err := os.ReadFile(s.policiesFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(b, &s.policies)
	}
	if err != nil {
		return fmt.Errorf("read how long logs are kept: %w", err)
	}
	return nil
}

// Keep sets how long the logs of apps are kept. It replaces what was set before.
func (s *Store) Keep(policies map[api.AppName]api.LogPolicy) error {
	s.mu.Lock()
	before := s.policies
	s.policies = maps.Clone(policies)
	s.mu.Unlock()
	if maps.Equal(before, policies) {
		return nil
	}
	doc, err := json.Marshal(policies)
	if err == nil {
		err = durable.WriteFile(s.policiesFile(), doc)
	}
	entries, listed := os.ReadDir(s.root)
	err = errors.Join(err, listed)
	for _, e := range entries {
		p, ok := s.describe(e.Name())
		if ok && before[p.App] != policies[p.App] {
			err = errors.Join(err, logfmt.WriteLimit(filepath.Join(s.root, e.Name(), "out"), p.limit(policies[p.App])))
		}
	}
	if err != nil {
		return fmt.Errorf("set how long logs are kept: %w", err)
	}
	return nil
}

func (s *Store) current() map[api.AppName]api.LogPolicy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.policies
}

// Collect removes what need not be kept. known are the processes that the node still has.
func (s *Store) Collect(known map[api.ProcessID]bool, now time.Time, log *slog.Logger) {
	entries, err := os.ReadDir(s.root)
	policies := s.current()
	for _, e := range entries {
		dir, id := filepath.Join(s.root, e.Name()), api.ProcessID(e.Name())
		last, unread := newest(dir)
		if known[id] || unread != nil {
			continue
		}
		p, _ := s.describe(e.Name())
		out := filepath.Join(dir, "out")
		keep := keepFor(policies, p.App, logfmt.Needed(out) < logfmt.Finished)
		if files, _ := logfmt.Files(out); len(files) == 0 && keep == 0 {
			keep = keepEnded // there is nothing that could be kept for ever
		}
		if keep > 0 && now.Sub(last) >= keep {
			s.CloseSystem(id)
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	for _, x := range excess(s.segments(known), policies, now) {
		err = errors.Join(err, os.RemoveAll(x.path))
	}
	if err != nil {
		log.Warn("logs not collected", "err", err)
	}
}

// segments lists the output of all processes.
func (s *Store) segments(known map[api.ProcessID]bool) (all []segment) {
	entries, _ := os.ReadDir(s.root) // Collect reports the error
	for _, e := range entries {
		p, ok := s.describe(e.Name())
		if !ok {
			continue
		}
		dir := filepath.Join(s.root, e.Name(), "out")
		files, err := logfmt.Files(dir)
		if err != nil {
			continue // the process wrote nothing
		}
		needed, next := logfmt.Needed(dir), logfmt.Finished
		for i, f := range slices.Backward(files) {
			all = append(all, segment{
				app: p.App, path: f.Path, size: f.Size, last: f.Written, newest: i == len(files)-1,
				current: i == len(files)-1 && known[p.ID], needed: needed < next,
			})
			next = f.First
		}
	}
	return all
}

// kept returns what the node has of the logs of an app.
func (s *Store) kept(app api.AppName) (kept api.LogsKept) {
	processes, _ := s.matching(api.LogQuery{App: app}) // without a list, there is nothing
	for _, p := range processes {
		dir := filepath.Join(s.root, string(p.ID), "out")
		files, _ := logfmt.Files(dir)
		for i, f := range files {
			kept.Size += api.Bytes(f.Size)
			if i > 0 || f.Size == 0 {
				continue
			}
			if first := logfmt.FirstTime(f.Path); kept.Since.IsZero() || first.Before(kept.Since) {
				kept.Since = first
			}
		}
	}
	return kept
}
