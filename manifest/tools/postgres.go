package tools

import "strings"

const (
	// postgresLogin connects over TCP, as the services of the app do, because the path of the socket differs between
	// images.
	postgresLogin = `export PGPASSWORD="$POSTGRES_PASSWORD" PGHOST="${PGHOST:-127.0.0.1}" PGUSER="$POSTGRES_USER"
`
	postgresCount = postgresLogin + `psql -X -qAt -F '|' -v ON_ERROR_STOP=1 "$POSTGRES_DB" <<'END'
SELECT format('SELECT %L, count(*) FROM %I.%I', schemaname || '.' || tablename, schemaname, tablename)
FROM pg_tables WHERE schemaname !~ '^pg_' AND schemaname <> 'information_schema' \gexec
END`
)

// Postgres returns the tools of PostgreSQL.
func Postgres() Tools {
	ready := postgresLogin + awaitServer(`psql -c 'SELECT 1' "$POSTGRES_DB"`)
	adapt := "adapt='" + strings.ReplaceAll(script("postgres_adapt.awk"), "'", `'\''`) + "'\n"
	load := postgresLogin + adapt + script("common.sh", "receive.sh", "postgres.sh", "postgres_load.sh")
	rehearse := ready + load + "replace"
	return Tools{
		Console: postgresLogin + `exec psql "$POSTGRES_DB"`,
		Export:  postgresLogin + `exec pg_dump --no-owner --no-acl "$POSTGRES_DB"`,
		Others:  postgresLogin + script("postgres.sh") + "other_databases",
		Import:  load + "import",
		Backup:  postgresLogin + script("common.sh", "postgres.sh", "postgres_backup.sh"),
		Replace: load + "replace",
		Count:   postgresCount,
		Locks:   postgresLogin + script("postgres_locks.sh"),
		Connections: postgresLogin +
			`exec psql -X -qAt -F ' ' -c "SELECT count(*) - 1, current_setting('max_connections') FROM pg_stat_activity WHERE backend_type = 'client backend'" "$POSTGRES_DB"`,
		Ready: ready, Rehearse: rehearse, Try: then(rehearse, postgresCount),
	}
}
