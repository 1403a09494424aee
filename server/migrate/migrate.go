// Package migrate converts records that older versions stored, so that no other code has to understand them.
//
// A migration recognizes its old records in a view, and returns ordinary commands that rewrite them. It returns nothing
// once they are gone, so it is safe to run again, and a new leader continues where the last one stopped. Because the
// commands go through the log, all replicas stay equal, including those that still run the previous version.
package migrate

import (
	"context"
	"log/slog"
	"time"

	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/term"
)

// Config has what the migrations need.
type Config struct {
	Store    term.Proposer
	Releases *releases.Maker
	Now      func() time.Time
	Log      *slog.Logger
}

// A migration converts one kind of old record.
type migration struct {
	// format is the format that the rack needs for the commands. A migration with the newest format therefore waits
	// until the upgrade is finished, and any other must leave a state that the previous version can work with.
	format   uint32
	name     string
	commands func(Config, *state.View) []state.Command
}

// migrations run in this order, and each sees the result of the ones before it.
var migrations = []migration{
	{state.FormatV05, "record which sizes are defaults", markDefaults},
	{state.FormatV05, "take over the moves that a client was driving", takeOverMoves},
	{state.FormatV07, "record which services share volumes between copies", recordSharedVolumes},
	{state.FormatV07, "encrypt the settings that contain values of variables", sealTexts},
}

// Run applies the migrations that the rack's format allows. The leader calls it before it decides anything else, when
// an upgrade is finished, and when a deleted app comes back with its old records.
func Run(ctx context.Context, cfg Config) error { return run(ctx, cfg, migrations) }

func run(ctx context.Context, cfg Config, migrations []migration) error {
	for _, m := range migrations {
		v := cfg.Store.View()
		if v.Format() < m.format {
			continue
		}
		commands := m.commands(cfg, v)
		if len(commands) > 0 {
			cfg.Log.Info("migrating stored data", "migration", m.name, "commands", len(commands))
		}
		for _, cmd := range commands {
			// One record that cannot be converted must not stop the whole rack. The next run tries it again.
			if err := term.Do(ctx, cfg.Store, cfg.Now, cmd); term.Refused(err) {
				cfg.Log.Warn("a record was not migrated", "migration", m.name, "command", cmd.Type(), "err", err)
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}
