# These tell before an upgrade whether the new server can take the data.
in_each_database() {
	names=$(on postgres -c 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2') || exit 1
	printf '%s\n' "$names" | while IFS= read -r name; do
		"$1" "$name" </dev/null || exit 1
	done
}

extensions_of() { on "$1" -c "SELECT extname || ' in database ' || current_database() FROM pg_extension"; }
used_extensions() { in_each_database extensions_of; }

# The images of PostGIS before 3.7 create template_postgis, and put the geocoder into it and into the app's database.
# The geocoder is unused if nobody has configured it, no function names it, and it can be dropped. That is only tried.
# pg_dump can leave out an extension since version 17.
unused_geocoder_of() {
	if found=$(on "$1" 2>/dev/null <<'END'
BEGIN READ WRITE;
SET LOCAL lock_timeout TO '5s';
SELECT extname || ' in database ' || current_database() FROM pg_extension e
WHERE extname = 'postgis_tiger_geocoder' AND current_setting('server_version_num')::int >= 170000
	AND EXISTS (SELECT FROM pg_database WHERE datname = 'template_postgis')
	AND NOT EXISTS (SELECT FROM unnest(extconfig, extcondition) c (id, condition) JOIN pg_class r ON r.oid = id
		WHERE CASE relkind WHEN 'r' THEN
			query_to_xml(format('SELECT 1 FROM %s %s LIMIT 1', id::regclass, condition), false, true, '')::text <> '' END)
	AND NOT EXISTS (SELECT FROM pg_proc p WHERE p.oid >= 16384
		AND prosrc ~* '\m(tiger\.|((reverse_)?geocode(_intersection)?|(pagc_)?normalize_address|pprint_addy)\s*\()'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e'));
DROP EXTENSION IF EXISTS postgis_tiger_geocoder;
ROLLBACK;
END
	); then printf '%s\n' "$found"; fi
}
unused_extensions() { neutral && in_each_database unused_geocoder_of; }

available_extensions() { on postgres -c 'SELECT name FROM pg_available_extensions'; }

obstacles() {
	on postgres <<'END'
SELECT format('database %s accepts no connections: allow them, or drop it', datname) FROM pg_database
WHERE NOT datallowconn AND datname <> 'template0' AND datconnlimit <> -2;
SELECT format('transaction %s is prepared: commit it, or roll it back', gid) FROM pg_prepared_xacts;
END
}
