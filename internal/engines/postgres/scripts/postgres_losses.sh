# This is the one list of what a database leaves behind when it gets other data files. $change says how it gets them.
neutral
change=${change:-standby}
# If $lasting is yes, it leaves out what the change rebuilds by itself.
slots="FROM pg_replication_slots WHERE NOT temporary AND slot_name <> 'slipway_archive' ORDER BY slot_name"

# What all standbys have is not lost. They get the WAL, and from the rack some more; see scripts/inherit.sh of package
# standbys.
standby_losses() {
	standbys=$(on postgres -c "SELECT host(client_addr) FROM pg_stat_replication
		WHERE usename = 'slipway_standby' AND application_name ~ '^slipway_[0-9]+$'" </dev/null) || exit 1
	test -n "$standbys" || exit 0
	settings="FROM ($altered) a WHERE context = 'postmaster' AND source <> 'command line'"

	# Each line begins with a word for what all standbys must have, or else that is lost.
	all=$(on postgres <<END
SELECT slot_name || '.ready the replication slot ' || slot_name || CASE
	WHEN slot_type <> 'logical' THEN ' is lost'
	WHEN current_setting('server_version_num')::int < 160000 THEN ' is lost: standbys can have it from Postgres 16 on'
	ELSE ' may be lost: its client has not come as far as its copies on the standbys begin' END
$slots;
SELECT md5(name || value) || ' ALTER SYSTEM SET ' || name || ' is undone: use the option settings' $settings ORDER BY 1;
END
	) || exit 1
	held=$(test -z "$all" || for at in $standbys; do
		PGPASSWORD=$(cut -d : -f 5 "$PGDATA/slipway-standby.pass") PGCONNECT_TIMEOUT=2 on postgres -h "$at" -U slipway_standby \
			-c "SELECT pg_ls_dir('slipway.slots', true, false) UNION SELECT md5(name || value) $settings" 2>/dev/null </dev/null
	done)
	set -- $standbys
	printf '%s\n' "$all" | while read -r word loss; do
		test -z "$word" || test "$(printf '%s\n' "$held" | grep -cxF "$word")" = $# || printf '%s\n' "$loss"
	done
}

server_losses() {
	on postgres -v change="$change" -v altered="$altered" -v slots="$slots" <<'END' || return 1
SELECT 'the replication slot ' || slot_name || ' is lost' :slots;
SELECT 'ALTER SYSTEM SET ' || name || CASE :'change' WHEN 'point' THEN ' may get an earlier value' ELSE ' is undone' END
	|| ': use the option settings'
FROM (:altered) a WHERE NOT CASE :'change' WHEN 'version' THEN safe ELSE carried END ORDER BY 1;
END
	test "$change" != import || other_databases | sed 's/.*/the database & is lost, unless the dump has it/'
}

# The log has no rows of unlogged tables. A dump has no rows of materialized views, and creates subscriptions disabled.
database_losses() {
	on "$1" -v change="$change" -v lasting="${lasting:-no}" <<'END'
SELECT regexp_replace(format(loss, name, current_database()), '\s', ' ', 'g') FROM (
	SELECT 'the unlogged table %s of database %s becomes empty', oid::regclass::text FROM pg_class
	WHERE :'change' IN ('standby', 'point') AND relpersistence = 'u' AND relkind = 'r'
		AND (pg_stat_file(pg_relation_filepath(oid), true)).size > 0
	UNION ALL SELECT 'the materialized view %s of database %s is refreshed', oid::regclass::text FROM pg_class
	WHERE :'change' IN ('backup', 'version') AND relkind = 'm' AND relispopulated AND :'lasting' <> 'yes'
	UNION ALL SELECT 'the subscription %s of database %s is disabled', subname::text FROM pg_subscription s, pg_database d
	WHERE :'change' IN ('backup', 'version') AND subenabled AND d.oid = subdbid AND datname = current_database()
) l (loss, name) ORDER BY 1 LIMIT 20;
END
}

if test "$change" = standby; then standby_losses; else server_losses || exit 1; fi
names=$(on postgres -c 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1' </dev/null) || exit 1
printf '%s\n' "$names" | while IFS= read -r name; do database_losses "$name" || exit 1; done
