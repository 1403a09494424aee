# The backup is a script for psql. It loads the database of the app into the one that psql is connected to, and then
# creates the others.

# options DATABASE writes what CREATE DATABASE needs, if encoding or locale are not those of the server.
options() {
	on "$1" <<'END'
WITH d AS (SELECT datname, concat_ws(' ',
	format('ENCODING %L LC_COLLATE %L LC_CTYPE %L', pg_encoding_to_char(encoding), datcollate, datctype),
	CASE j->>'datlocprovider' WHEN 'c' THEN 'LOCALE_PROVIDER libc'
		WHEN 'i' THEN format('LOCALE_PROVIDER icu ICU_LOCALE %L', coalesce(j->>'datlocale', j->>'daticulocale'))
		WHEN 'b' THEN format('LOCALE_PROVIDER builtin BUILTIN_LOCALE %L', j->>'datlocale') END,
	'ICU_RULES ' || quote_literal(j->>'daticurules')) AS options FROM pg_database p, to_jsonb(p) j)
SELECT options FROM d WHERE datname = current_database() EXCEPT SELECT options FROM d WHERE datname = 'template0';
END
}

backup_database() {
	options=$(options "$1") || return 1
	mark "database $1"
	# DISCARD fails in a transaction, which \connect would end without a word.
	test "$1" = "$POSTGRES_DB" || on "$1" -v options="$options" <<'END' || return 1
SELECT 'DISCARD ALL;';
SELECT format('CREATE DATABASE %I TEMPLATE template0 %s;', current_database(), :'options')
WHERE current_database() NOT IN ('postgres', 'template1');
SELECT format('\connect %I', current_database());
END
	mark "contents $options"
	PGDATABASE=$1 pg_dump --no-tablespaces $no_rows $excluded </dev/null || return 1
	mark properties
	properties "$1"
}

excluded=
for name in ${left_out-}; do excluded="$excluded --exclude-extension=$name"; done

neutral
begin_backup PostgreSQL
mark "user $app"
mark roles
roles || fail 'the roles cannot be dumped'
backup_database "$POSTGRES_DB" || fail "database $POSTGRES_DB cannot be dumped"

others=$(on "$POSTGRES_DB" <<'END'
SELECT CASE WHEN datname ~ '[\n\r]' THEN 'odd ' || translate(datname, E'\n\r', '  ')
	WHEN datallowconn THEN 'open ' || datname ELSE 'closed ' || datname END
FROM pg_database WHERE datname NOT IN (current_database(), 'template0') AND datname !~ '^slipway_(new|old)_[0-9_]+$'
	AND datconnlimit <> -2 ORDER BY datname
END
) || fail 'the databases cannot be listed'
while IFS= read -r row; do
	name=${row#* }
	case $row in
	'') continue ;;
	odd*) fail "database $name has a line break in its name, and cannot be dumped; rename it" ;;
	closed*) mark "note database $name accepts no connections, and is left out"; continue ;;
	'open postgres' | 'open template1')
		n=$(on "$name" -c "$own_objects" </dev/null) || fail "database $name cannot be read"
		test "$n" != 0 || continue ;;
	esac
	backup_database "$name" || fail "database $name cannot be dumped"
done <<END
$others
END

# Settings of ALTER SYSTEM are comments, so that psql does not change the server of who loads the backup by hand.
mark settings
on "$POSTGRES_DB" -v assignment="$assignment" -v altered="$altered" -v key="$key" <<'END' || fail 'the settings cannot be read'
SELECT '--: ALTER SYSTEM SET ' || :assignment || ';' FROM (:altered) a WHERE safe ORDER BY name;
SELECT format('-- %s note %s of ALTER SYSTEM is left out: use the option settings', :'key', string_agg(name, ', ' ORDER BY name))
FROM (:altered) a WHERE NOT safe HAVING count(*) > 0;
END
end_backup
