package control

import (
	"context"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/backups"
	"slipway/server/term"
)

// firstBackupWait is how long a call waits for a first backup. New data is small, so that usually takes seconds.
const firstBackupWait = 30 * time.Second

// awaitFirstBackups waits for the first backups of an app's data. They start while someone is likely to work on the
// app, and must not be the reason why that person's next command is refused.
func (s *Server) awaitFirstBackups(ctx context.Context, app string) {
	name := api.AppName(app)
	term.AwaitFor(ctx, s.cfg.Store, firstBackupWait, func(v *state.View) bool {
		return !s.cfg.Callers.Visible(ctx, name) || !slices.Contains(backups.FirstRunning(v), name)
	})
}
