package tools

// MySQL returns the tools of MySQL and MariaDB, which work with the client programs of both. The variables of the image
// begin with prefix.
func MySQL(prefix string) Tools {
	// Certificates elsewhere are of an authority that the image does not know. So they are not checked, as with
	// sslmode=require of Postgres.
	login := `export MYSQL_PWD="$` + prefix + `_ROOT_PASSWORD"
client=$(command -v mariadb || command -v mysql); dump=$(command -v mariadb-dump || command -v mysqldump)
db=$` + prefix + `_DATABASE user=$` + prefix + `_USER as=-uroot more=
if test -n "$RESOURCE_HOST"; then
	as="-u$user -h$RESOURCE_HOST -P$RESOURCE_PORT"
	case $dump in *mysqldump) more=--set-gtid-purged=OFF ;; *) as="$as --ssl --skip-ssl-verify-server-cert" ;; esac
fi
`
	const all = "--single-transaction --quick --routines --events --triggers --hex-blob --max-allowed-packet=1G"
	count := login +
		`tables=$("$client" $as -N -B -r -e "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'" "$db") || exit 1
test -z "$tables" || printf '%s\n' "$tables" | while IFS= read -r t; do
	n=$("$client" $as -N -B -e "SET SESSION sql_mode = 'ANSI_QUOTES'; SELECT count(*) FROM \"$t\"" "$db" </dev/null) || exit 1
	printf '%s|%s\n' "$t" "$n"
done`
	ready := login + awaitServer(`"$client" -h 127.0.0.1 -u"$user" -p"$`+prefix+`_PASSWORD" -e 'SELECT 1' "$db"`)
	load := login + script("common.sh", "receive.sh", "mysql.sh", "mysql_load.sh")
	// The events of a dump must not run a second time.
	rehearse := ready + `"$client" $as -e 'SET GLOBAL event_scheduler = OFF' </dev/null || exit 1
` + load + "replace"
	head := login + script("common.sh", "mysql.sh")
	const marker = "marker=slipway_base_backup_marker\n"
	replay := script("mysql_replay.sh")
	t := Tools{
		Schema: "no_rows=--no-data\n" + head + "backup", Logins: head + script("mysql_logins.sh"),
		Obstacles: head + `ask -e "SELECT CONCAT('table ', table_schema, '.', table_name, ' would lose its history: ',
	'change the version in the manifest and deploy instead') FROM information_schema.tables WHERE table_type = 'SYSTEM VERSIONED'"`,

		Activity: head + script("mysql_activity.sh"),
		End: head + script("session.sh") + `found=$(ask -e "SELECT id FROM information_schema.processlist WHERE id = $id") ||
	exit 1
test -n "$found" || unknown
ask -e "KILL CONNECTION $id"`,
		Base: marker + head + script("mysql_base.sh"), Replay: head + replay,
		TryReplay: marker + head + "replay() {\n" + replay + "\n}\n" + script("mysql_try_replay.sh"),
		Tail:      "own=" + BinaryLog + "\n" + head + script("mysql_tail.sh"),

		Console: login + `exec "$client" $as "$db"`,
		Export:  login + `exec "$dump" $as $more ` + all + ` "$db"`,
		Others:  login + script("mysql.sh") + "other_databases",
		Import:  load + "import",
		Backup:  head + "backup",
		Replace: load + "replace",
		Count:   count,
		Locks:   login + script("mysql_locks.sh"),
		Connections: login +
			`n=$("$client" $as -N -B -e "SHOW GLOBAL STATUS LIKE 'Threads_connected'; SELECT @@max_connections") && set -- $n && echo "$(($2 - 1)) $3"`,
		Ready: ready, Rehearse: rehearse, Try: then(rehearse, count),
		settings: login + `"$client" $as -N -B -e "SELECT CONCAT('ALTER DATABASE CHARACTER SET ', @@character_set_database, ` +
			`' COLLATE ', @@collation_database, ';')" "$db" || exit 1
`,
	}
	if prefix == "MYSQL" { // MariaDB has a plugin for it
		t.LocksFlag, t.LocksMemory = "--performance-schema=ON", 256
	}
	return t
}
