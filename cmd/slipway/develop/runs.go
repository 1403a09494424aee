package develop

import (
	"context"
	"errors"
	"fmt"
	"io"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// oneOff is a process of slipway run whose command waits for its files.
type oneOff struct {
	service api.ServiceName
	started bool // it has been told to go on
}

// startRuns syncs the changed files into each new one-off, and lets its command start.
func (s *session) startRuns(ctx context.Context) error {
	var problems []error
	for id, run := range s.runs {
		if run.started {
			continue
		}
		err := s.openGate(ctx, id, s.syncRun(ctx, id, run.service))
		code := api.CodeOf(err)
		if err != nil && code != api.CodeConflict && code != api.CodeNotFound { // a short command may have ended already
			problems = append(problems, fmt.Errorf("start the command of process %s: %w", id, err))
			continue
		}
		run.started = true
		s.runs[id] = run
	}
	return errors.Join(problems...)
}

// syncRun sends a one-off what has changed since the build of its image. It fails if that cannot bring the one-off up
// to date.
func (s *session) syncRun(ctx context.Context, id api.ProcessID, service api.ServiceName) error {
	f, followed := s.followers[id]
	newest := s.builds[len(s.builds)-1].plan.imageOf(service)
	switch {
	case newest == nil: // its image has none of the files
		return nil
	case s.again != "", s.building && (!followed || f.image != newest):
		return errors.New("a new build is in progress")
	case !followed:
		return errors.New("the active release was not built by this slipway start")
	}
	ctx, cancel := context.WithTimeout(ctx, sendMax)
	defer cancel()
	if _, err := f.send(ctx, f.image.wanted(f.pending)); err != nil {
		return err
	}
	f.pending = nil
	return nil
}

// openGate lets the command of a one-off start. If the sync has failed, the one-off fails with that reason instead.
func (s *session) openGate(ctx context.Context, id api.ProcessID, failed error) error {
	ctx, cancel := context.WithTimeout(ctx, sendMax)
	defer cancel()
	e := client.Exec{Process: id, Command: []string{api.SyncGatePath, "synced"}}
	if failed != nil {
		e.Command = append(e.Command, shell.OneLine(failed.Error()))
	}
	_, err := s.rack.Exec(ctx, s.app, e, client.Streams{Out: io.Discard, Err: io.Discard})
	return err
}
