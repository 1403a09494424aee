package tools

import "strings"

const (
	// postgresLogin connects over TCP, as the services of the app do, because the path of the socket differs between
	// images. $app is the user of the app, which is another one only with superuser: false.
	postgresLogin = `export PGPASSWORD="$POSTGRES_PASSWORD" PGHOST="${PGHOST:-127.0.0.1}" PGUSER="$POSTGRES_USER"
app=$PGUSER; test "$PGHOST" != 127.0.0.1 || app=${POSTGRES_APP_USER:-$app}
`
	// postgresConnections asks as a replication client if it can, for which a full server still has room.
	postgresConnections = postgresLogin + `count="SELECT count(*), current_setting('max_connections') FROM pg_stat_activity
	WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()"
test "$PGHOST" = 127.0.0.1 && psql -X -qAt -F ' ' -c "$count" 'dbname=postgres replication=database' 2>/dev/null ||
	exec psql -X -qAt -F ' ' -c "$count" "$POSTGRES_DB"`
	postgresCount = postgresLogin + `psql -X -qAt -F '|' -v ON_ERROR_STOP=1 "$POSTGRES_DB" <<'END'
SELECT format('SELECT %L, count(*) FROM %I.%I', schemaname || '.' || tablename, schemaname, tablename)
FROM pg_tables WHERE schemaname !~ '^pg_' AND schemaname <> 'information_schema' \gexec
END`
	postgresExtensions = `names=$(on postgres -c 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2') || exit 1
printf '%s\n' "$names" | while IFS= read -r name; do
	on "$name" -c "SELECT extname || ' in database ' || current_database() FROM pg_extension" </dev/null || exit 1
done`
	postgresObstacles = `on postgres <<'END'
SELECT format('database %s accepts no connections: allow them, or drop it', datname) FROM pg_database
WHERE NOT datallowconn AND datname <> 'template0' AND datconnlimit <> -2;
SELECT format('transaction %s is prepared: commit it, or roll it back', gid) FROM pg_prepared_xacts;
END`
)

// Postgres returns the tools of PostgreSQL.
func Postgres() Tools {
	ready := postgresLogin + awaitServer(`psql -c 'SELECT 1' "$POSTGRES_DB"`)
	adapt := "adapt='" + strings.ReplaceAll(script("postgres_adapt.awk"), "'", `'\''`) + "'\n"
	load := postgresLogin + "alternate=" + Alternate + "\n" + adapt +
		script("common.sh", "receive.sh", "postgres.sh", "postgres_load.sh")
	rehearse := ready + load + "replace"
	enter := postgresLogin + script("postgres_enter.sh")
	head := enter + "alternate=" + Alternate + "\n" + script("common.sh", "postgres.sh")
	backup := head + script("postgres_backup.sh")
	return Tools{
		Schema: "no_rows=--schema-only\n" + backup, Extensions: head + postgresExtensions,
		Obstacles: head + postgresObstacles, Logins: head + script("postgres_logins.sh"),
		Available: head + "on postgres -c 'SELECT name FROM pg_available_extensions'",

		Activity: head + script("postgres_activity.sh"), Losses: head + script("postgres_losses.sh"),
		End: head + script("session.sh") + `ended=$(on postgres -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
	WHERE pid::text = '$id' AND backend_type = 'client backend'") || exit 1
test "$ended" = t || unknown`,

		Console:     enter + `test "$app" = "$PGUSER" || export PGOPTIONS="-c role=$app"` + "\n" + `exec psql "$POSTGRES_DB"`,
		Export:      enter + `exec pg_dump --no-owner --no-acl "$POSTGRES_DB"`,
		Others:      enter + script("postgres.sh") + "other_databases",
		Import:      load + "import",
		Backup:      backup,
		Replace:     load + "replace",
		Count:       postgresCount,
		Locks:       postgresLogin + script("postgres_locks.sh"),
		Connections: postgresConnections,
		Ready:       ready, Rehearse: rehearse, Try: then(rehearse, postgresCount),
	}
}
