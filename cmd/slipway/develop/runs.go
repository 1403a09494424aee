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

// startRuns syncs the changed files into each new one-off, and lets its command start.
func (s *session) startRuns(ctx context.Context) error {
	var problems []error
	for id, started := range s.runs {
		if started {
			continue
		}
		err := s.openGate(ctx, id, s.syncRun(ctx, id))
		switch code := api.CodeOf(err); {
		case err == nil, code == api.CodeConflict, code == api.CodeNotFound: // a short command may have ended already
			s.runs[id] = true
		default:
			problems = append(problems, fmt.Errorf("start the command of process %s: %w", id, err))
		}
	}
	return errors.Join(problems...)
}

// syncRun sends a one-off what has changed since the build of its image. One that was not built here gets nothing.
func (s *session) syncRun(ctx context.Context, id api.ProcessID) error {
	f, ok := s.followers[id]
	if !ok {
		return nil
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
