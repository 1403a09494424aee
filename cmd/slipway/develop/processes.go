package develop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// sendMax limits how long files may take to a process.
const sendMax = time.Minute

// refresh finds new processes. They get what has changed since the build of their image.
func (s *session) refresh(ctx context.Context) error {
	if s.flags.noSync || !s.outdated {
		return nil
	}
	list, err := s.rack.Processes(ctx, client.ProcessFilter{App: s.app})
	if err != nil {
		return err
	}
	running, runs := map[api.ProcessID]*follower{}, map[api.ProcessID]oneOff{}
	s.stranger = nil
	for _, p := range list {
		if p.Kind != api.KindService && !p.AwaitsFiles || p.Started.IsZero() || !p.Ended.IsZero() {
			continue
		}
		if p.AwaitsFiles {
			runs[p.ID] = oneOff{service: p.Service, started: s.runs[p.ID].started}
		}
		f, ok := s.followers[p.ID]
		if !ok {
			if f, err = s.newFollower(ctx, p); err != nil {
				return err
			}
		}
		if f != nil {
			running[p.ID] = f
		} else if s.builds[len(s.builds)-1].plan.imageOf(p.Service) != nil {
			s.stranger = fmt.Errorf("%s runs release %s, which was not built here, and gets no files; run slipway start again",
				p.Service, p.Release)
		}
	}
	s.followers, s.runs, s.outdated = running, runs, false
	return nil
}

// newFollower returns the follower for a process; nil if none of the builds made its image. A build may have many
// releases: each change of the environment makes one.
func (s *session) newFollower(ctx context.Context, p api.ProcessInfo) (*follower, error) {
	for _, release := range []api.ReleaseID{p.KeptFrom, p.Release} {
		id, err := s.buildOf(ctx, release)
		if err != nil {
			return nil, err
		}
		for _, b := range s.builds {
			if i := b.plan.imageOf(p.Service); i != nil && id != "" && b.id == id {
				return &follower{remote: s.rack, app: s.app, process: p.ID, dir: s.files.Dir(), image: i, fresh: true,
					pending: slices.Clone(b.changes)}, nil
			}
		}
	}
	return nil, nil
}

// buildOf returns the build of a release; "" if there is no such release.
func (s *session) buildOf(ctx context.Context, id api.ReleaseID) (api.BuildID, error) {
	if build, known := s.releases[id]; known || id == "" {
		return build, nil
	}
	r, err := s.rack.Release(ctx, s.app, string(id))
	if err != nil && api.CodeOf(err) != api.CodeNotFound {
		return "", err
	}
	s.releases[id] = r.Build
	return r.Build, nil
}

// send brings all processes in step, at the same time.
func (s *session) send(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sendMax)
	defer cancel()
	var sending sync.WaitGroup
	var mu sync.Mutex
	var problems []error
	began := s.Now()
	sent := map[string]bool{}
	for _, f := range s.followers {
		files := f.image.wanted(f.pending)
		if len(files) == 0 {
			f.pending, f.fresh = nil, false
			continue
		}
		sending.Go(func() {
			files, err := f.send(ctx, files)
			mu.Lock()
			defer mu.Unlock()
			switch api.CodeOf(err) {
			case api.CodeConflict, api.CodeNotFound: // it has ended, and an event tells about the next one
				return
			}
			if err != nil {
				problems = append(problems, fmt.Errorf("process %s of %s: %w", f.process, f.image.service, err))
				return
			}
			f.pending = nil
			s.touched[f.image.service] = s.touched[f.image.service] || len(files) > 0
			for _, one := range files {
				sent[one.local] = true
			}
		})
	}
	sending.Wait()
	if s.stranger != nil && !s.building { // else it is about to be replaced
		problems = append(problems, s.stranger)
	}
	if len(sent) > 0 && len(problems) == 0 {
		s.screen.print("start", fmt.Sprintf("%s in step after %.2f s", names(sent), s.Now().Sub(began).Seconds()))
	}
	return errors.Join(problems...)
}

// names describes some files.
func names(files map[string]bool) string {
	if len(files) > 1 {
		return shell.Count(len(files), "file")
	}
	for name := range files {
		return name
	}
	return ""
}

// watchProcesses reports when a process has started or ended.
func (s *session) watchProcesses(ctx context.Context, to chan<- struct{}) {
	tell := func() {
		select {
		case to <- struct{}{}:
		default: // it will look anyway
		}
	}
	_ = s.Retry(ctx, true, func(heard func()) error { // without the rack, sending files says what is wrong
		tell()
		return s.rack.Events(ctx, client.EventQuery{App: s.app}, func(e api.Event) error {
			heard()
			if strings.HasPrefix(e.Type, "process.") || e.Type == api.EventsLost {
				tell()
			}
			return nil
		})
	})
}

// logs shows the lines of all services.
func (s *session) logs(ctx context.Context) {
	q := api.LogQuery{App: s.app, Follow: true, Previous: true, Since: s.Now(), After: map[string]api.LogMark{}}
	own := *s.Shell // it remembers what was printed
	err := s.Retry(ctx, true, func(heard func()) error {
		return s.rack.Logs(ctx, q, func(lines []api.LogLine) error {
			heard()
			for i := range lines {
				l := &lines[i]
				if l.Seq > 0 {
					q.After[l.Log()] = api.LogMark{At: l.At, Seq: l.Seq}
				}
				if l.Release == "" && l.Service == "build" {
					continue // the build prints its own lines
				}
				if !s.JSON {
					s.screen.print(string(l.Service), l.Text)
				} else if err := own.PrintJSONLine(l); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil && ctx.Err() == nil {
		s.screen.print("start", "the log has ended: "+shell.OneLine(err.Error()))
	}
}
