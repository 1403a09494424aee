export PGPASSWORD="$POSTGRES_PASSWORD" PGHOST=127.0.0.1 PGUSER="$POSTGRES_USER" PGDATABASE=postgres PGAPPNAME=slipway
export PGOPTIONS='-c statement_timeout=0 -c default_transaction_read_only=off -c synchronous_commit=local -c role=none
	-c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic -c pg_stat_statements.track=none'

# connect WHERE ARGUMENTS runs psql, under the command in $limited. A server without a free connection still takes one
# for replication, which speaks SQL too.
connect() {
	where=$1
	shift
	$limited psql -X -qAt -v ON_ERROR_STOP=1 -d "$where" "$@" </dev/null && return
	code=$?
	test $code = 2 || return $code
	$limited psql -X -qAt -v ON_ERROR_STOP=1 -d "$where replication=database" "$@" </dev/null
}
limited=

# sql asks this copy, and there the primary.
sql() { connect host=127.0.0.1 "$@"; }
there() (
	PGPASSWORD=$(cut -d : -f 5 "$data/slipway-standby.pass")
	connect "host=$primary user=slipway_standby connect_timeout=10 tcp_user_timeout=20000 keepalives_idle=5" "$@"
)
others="SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
	WHERE backend_type = 'client backend' AND application_name <> 'slipway'"

revisions() { ls "$roles" 2>/dev/null | sed -n 's/^0*\([0-9]*\)\.conf$/\1/p'; }
newest() { revisions | tail -n 1; }

# refuse_older ends an order that is older than the settings of this copy.
refuse_older() {
	test -e "$data/slipway-standby.conf" || return 0
	has=$(newest)
	test "${has:-0}" -le "$revision" || { echo "$has $(timeline)"; exit 67; }
}

# take gives the running server the settings of $revision. ALTER SYSTEM would win over them.
take() {
	refuse_older
	printf '%s' "$settings" | install_role "$revision" || exit 1
	# This works when all connections are taken, as they soon are while commits wait.
	kill -HUP "$(head -n 1 "$data/postmaster.pid")"
	for name in synchronous_standby_names primary_conninfo primary_slot_name; do
		! grep -qi "^ *$name" "$data/postgresql.auto.conf" ||
			sql -c "ALTER SYSTEM RESET $name" -c 'SELECT pg_reload_conf()' >/dev/null || exit 1
	done
	await "SELECT 1 WHERE current_setting('slipway.revision', true) = '$revision'" 200 >/dev/null
	for older in $(revisions); do
		test "$older" -ge "$revision" || rm -f "$roles/$(printf %020d "$older").conf"
	done
	kill -HUP "$(head -n 1 "$data/postmaster.pid")" # what only they had set ends now
}

# await QUERY TRIES writes the first answer that is not empty.
await() {
	n=0
	until found=$(sql -c "$1") || exit 1; test -n "$found"; do
		refuse_older
		n=$((n + 1))
		test $n -lt "$2" || fail 'Postgres does not take its settings; see its log'
		sleep 0.02
	done
	echo "$found"
}

# lead ends with 68 if this copy has become a standby, which the servers have forgotten. Their revision may have caught
# up with its own. But a database whose standby is to be promoted is never safe.
lead() {
	if test -e "$data/standby.signal"; then
		has=$(newest)
		test "${has:-0}" -le "$revision" && test "$safe" = false || { timeline; exit 68; }
		take
		keep_ready_slots
		# Who has connected to read must not find a primary.
		test "$(sql -c "$others" -c 'SELECT NOT pg_is_in_recovery() OR pg_promote(false)' | tail -n 1)" = t ||
			fail 'Postgres refuses to be promoted'
		await 'SELECT 1 WHERE NOT pg_is_in_recovery()' 100000 >/dev/null
		return
	fi
	take
	# The checkpointer tells the sessions that there are standbys to wait for. After a checkpoint, it has done so.
	test -z "$first" || sql -c CHECKPOINT
}

follow() {
	refuse_primary
	take
}

# A standby that waits to look for WAL again has read all on its disk, and has seen that it has no primary. What it has
# received may be more than it has replayed.
fence() {
	follow
	sql -c "$others" >/dev/null || exit 1
	await "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' FROM pg_stat_activity
		WHERE backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'
		AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver)" 100000
}

# invite prepares the primary for a standby, and writes the login. pg_rewind learns the timeline from a checkpoint.
invite() {
	test "$(cat "$data/PG_VERSION" | cut -d . -f 1)" -ge 13 || fail 'standbys need Postgres 13 or later'
	spaces=$(sql -c "SELECT string_agg(spcname, ', ') FROM pg_tablespace WHERE oid >= 16384") || exit 1
	test -z "$spaces" || {
		echo "standbys cannot have tablespaces: move the tables in $spaces to pg_default, and type DROP TABLESPACE" >&2
		exit 69
	}
	login=$data/slipway-standby.pass
	test -s "$login" || echo "*:*:*:slipway_standby:$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')" | put "$login" || exit 1
	grep -q slipway_standby "$data/pg_hba.conf" || {
		printf 'host %s slipway_standby all scram-sha-256\n' replication postgres
		cat "$data/pg_hba.conf"
	} | put "$data/pg_hba.conf" || exit 1
	(umask 077 && cat >/tmp/slipway-invite$$) <<END || exit 1
SET password_encryption = 'scram-sha-256';
SELECT pg_advisory_lock(hashtext('slipway_standby')); -- two standbys may ask at once
SELECT 'CREATE ROLE slipway_standby' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'slipway_standby') \gexec
ALTER ROLE slipway_standby SUPERUSER LOGIN REPLICATION PASSWORD '$(cut -d : -f 5 "$login")';
SELECT pg_reload_conf();
CHECKPOINT;
END
	trap 'rm -f /tmp/slipway-invite$$' EXIT
	sql -f /tmp/slipway-invite$$ >/dev/null || exit 1
	cat "$login"
}

# join reads the login, and leaves the order for the script that waits for it.
join() {
	put /tmp/slipway-join.pass
	printf '%s' "$settings" | put /tmp/slipway-join.conf || exit 1
	printf '%s\n' "$revision $primary" "$safe" | put /tmp/slipway-join
}
