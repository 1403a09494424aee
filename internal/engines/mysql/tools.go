package mysql

import (
	"embed"

	"slipway/internal/engines/engine"
)

//go:embed scripts
var scripts embed.FS

func script(names ...string) string { return engine.Join(scripts, names...) }

func surveyProgram() string   { return script("pieces.awk", "mysql_survey.awk", "mysql_adapt.awk") }
func redirectProgram() string { return script("pieces.awk", "mysql_redirect.awk") }

// tools work with the client programs of both MySQL and MariaDB.
func (f flavour) tools() engine.Tools {
	const marker = "marker=slipway_base_backup_marker\n"
	login := script(string(f)+"_variables.sh", "mysql_login.sh")
	count := login + script("mysql_count.sh")
	ready := login + script("await.sh", "mysql_ready.sh")
	programs := engine.Variable("survey", surveyProgram()) + engine.Variable("redirect", redirectProgram())
	load := login + programs +
		script("common.sh", "receive.sh", "pieces.sh", "mysql.sh", "mysql_floats.sh", "mysql_load.sh")
	rehearse := ready + script("mysql_no_events.sh") + "disposable=yes\n" + load + "replace"
	head := login + script("common.sh", "mysql.sh")
	dump := head + script("mysql_floats.sh")
	replay := script("mysql_replay.sh")
	t := engine.Tools{
		Ready:   ready,
		Console: login + script("mysql_console.sh"),
		Logins:  head + script("mysql_logins.sh"),

		Export:   dump + script("mysql_export.sh"),
		Settings: login + script("mysql_settings.sh"),
		Others:   login + script("mysql.sh") + "other_databases",
		Import:   load + "import",
		Backup:   dump + "backup",
		Replace:  load + "replace",
		Rehearse: rehearse,
		Count:    count,
		Try:      engine.Then(rehearse, count),

		CheckImport: load + "examine",

		Base:      marker + dump + script("mysql_base.sh"),
		Replay:    head + replay,
		TryReplay: marker + head + engine.Function("replay", replay) + script("mysql_try_replay.sh"),
		Tail:      "own=" + BinaryLog + "\n" + head + script("mysql_tail.sh"),

		Schema:    "no_rows=--no-data\n" + dump + "backup",
		Obstacles: head + script("mysql_obstacles.sh"),

		Losses: head + script("mysql_losses.sh"),
		Carry:  head + script("mysql_events.sh") + "enabled_events",
		Adopt:  head + script("mysql_events.sh") + "enable_events",

		Connections: login + script("mysql_connections.sh"),
		Activity:    head + script("mysql_activity.sh"),
		End:         head + script("session.sh", "mysql_end.sh"),
		Locks:       login + script("mysql_locks.sh"),
	}
	if f == mysql { // MariaDB has a plugin for it
		t.LocksFlag, t.LocksMemory = "--performance-schema=ON", 256
	}
	return t
}
