package postgres

import (
	"embed"

	"slipway/internal/engines/engine"
)

//go:embed scripts
var scripts embed.FS

func script(names ...string) string { return engine.Join(scripts, names...) }

func adaptProgram() string { return script("pieces.awk", "postgres_read.awk", "postgres_adapt.awk") }

func tools() engine.Tools {
	const alternate = "alternate=" + Alternate + "\n"
	login := script("postgres_login.sh")
	ready := login + script("await.sh", "postgres_ready.sh")
	adapt := engine.Variable("adapt", adaptProgram())
	load := login + alternate + adapt +
		script("common.sh", "receive.sh", "pieces.sh", "postgres.sh", "postgres_load.sh")
	rehearse := ready + load + "replace"
	enter := login + script("postgres_enter.sh")
	head := enter + alternate + script("common.sh", "postgres.sh")
	backup := head + script("postgres_settings.sh", "postgres_backup.sh")
	count := login + script("postgres_count.sh")
	upgrade := head + script("postgres_upgrade.sh")
	return engine.Tools{
		Ready:   ready,
		Console: enter + script("postgres_console.sh"),
		Logins:  head + script("postgres_logins.sh"),

		Export:   enter + script("postgres_export.sh"),
		Others:   enter + alternate + script("postgres.sh") + "other_databases",
		Import:   load + "import",
		Backup:   backup,
		Replace:  load + "replace",
		Rehearse: rehearse,
		Count:    count,
		Try:      engine.Then(rehearse, count),

		CheckImport: load + "check_import",

		Schema:     "no_rows=--schema-only\n" + backup,
		Extensions: upgrade + "used_extensions",
		Available:  upgrade + "available_extensions",
		Unused:     upgrade + "unused_extensions",
		Obstacles:  upgrade + "obstacles",

		Connections: login + script("postgres_connections.sh"),
		Activity:    head + script("postgres_activity.sh"),
		End:         head + script("session.sh", "postgres_end.sh"),
		Locks:       login + script("postgres_locks.sh"),

		Losses: head + script("postgres_settings.sh", "postgres_losses.sh"),
		Carry:  head + script("postgres_settings.sh", "postgres_carry.sh"),
		Adopt:  script("postgres_adopt.sh"),
	}
}
