# This is the command of a standby. Its arguments are its status, and those of the server.
status=$1
shift
trap 'exit 0' INT TERM
# aside runs a command so that a signal ends the wait for it.
aside() { "$@" & wait $!; }

as_owner() {
	owner=$(stat -c %U "$data")
	if test "$(id -u)" != 0; then "$@"
	elif command -v gosu >/dev/null; then gosu "$owner" "$@"
	elif command -v su-exec >/dev/null; then su-exec "$owner" "$@"
	else su -s /bin/sh -c 'PATH=$0; exec "$@"' -- "$owner" "$PATH" "$@"
	fi
}

# clone copies the primary beside the data here, which go when the new ones are whole. If there is no room for both,
# they go first, but only while another standby has every commit. The volume is the data directory, hence the moves.
clone() {
	new=$data/slipway.new
	rm -rf "$new" || exit 1
	aside psql -X -qAt -c IDENTIFY_SYSTEM "$source replication=true" >/dev/null || fail 'error: the primary cannot be reached'
	if test -e "$data/PG_VERSION" &&
		test "$(df -Pk "$data" | awk 'END { print $(NF - 2) }')" -lt "$(du -sk "$data" | awk '{ print int($1 * 1.1) }')"; then
		test "$safe" = true || fail 'error: its disk has no space left for a new copy beside the old one; free some'
		remove_old
	fi
	aside pg_basebackup -D "$new" -d "$source" --checkpoint fast --wal-method stream --no-manifest --no-password ||
		{ rm -rf "$new"; exit 1; }
	remove_old
	find "$new" -mindepth 1 -maxdepth 1 -exec mv {} "$data" \; && rmdir "$new" && sync "$data" || exit 1
}
remove_old() { find "$data" -mindepth 1 -maxdepth 1 ! -name slipway.new -exec rm -rf {} + || exit 1; }

join() {
	until test -e /tmp/slipway-join; do aside sleep 0.1; done
	{ read -r revision primary; read -r safe; } </tmp/slipway-join
	PGPASSWORD=$(cut -d : -f 5 /tmp/slipway-join.pass)
	export PGPASSWORD
	source="host=$primary user=slipway_standby dbname=postgres connect_timeout=5 tcp_user_timeout=20000 keepalives_idle=5"
	if test "$status" = rewinding; then
		rm -rf "$data/postmaster.pid" "$data/standby.signal" "$data"/pg_replslot/*
		aside as_owner env LC_ALL=C pg_rewind -D "$data" --source-server "$source" >/tmp/slipway-rewind 2>&1
		code=$?
		cat /tmp/slipway-rewind
		# pg_rewind calls it a success if it finds both on one timeline, and changes nothing. But a former primary has gone
		# another way than its successor.
		test $code = 0 && ! grep -q 'on the same timeline' /tmp/slipway-rewind || fail 'error: it cannot be rewound'
	else
		clone
	fi
	unset PGPASSWORD
	rm -f "$data/slipway-standby.conf"
	put "$data/slipway-standby.pass" </tmp/slipway-join.pass
	install_role "$revision" </tmp/slipway-join.conf
	put "$data/standby.signal" </dev/null
	rm -f /tmp/slipway-join*
}

case $status in cloning | rewinding) join ;; esac
refuse_primary >/dev/null
trap - INT TERM
exec docker-entrypoint.sh "$@"
