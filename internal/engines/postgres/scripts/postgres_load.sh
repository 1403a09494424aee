# load DATABASE COMMAND runs the SQL that a command writes. psql cannot tell whether its input is complete, so the last
# line is written only if the command has succeeded, and must have been run. It returns 65 if the server refused the SQL
# for another reason than its own lack of disk or memory.
load() {
	into=$1
	shift
	said=$({ "$@" && printf '\n\\echo slipway: loaded\n'; } | on "$into" -v VERBOSITY=verbose -o /dev/null -f - 2>&1)
	code=$?
	case $code:$said in 0:*'slipway: loaded') return 0 ;; esac
	printf '%s\n' "${said:-the dump was not read to its end}" | grep -av '^LOCATION: ' | tail -n 8 | cut -c 1-300 |
		sed 's/^psql:<stdin>:/line /' >&2
	case $code:$said in
	3:*'ERROR:  '5[37]???:* | 3:*'ERROR:  '580?0:*) return 1 ;;
	3:*) return 65 ;;
	esac
	return 1
}

# What a dump of one database creates belongs to the app, also if that is no superuser.
as_app= rights=SUPERUSER
test "$app" = "$POSTGRES_USER" || as_app="SET ROLE \"$app\"; " rights=NOSUPERUSER

# adapted COMMAND writes the SQL of a command as postgres_adapt.awk changes it. plain writes $f as SQL.
adapted() {
	printf %s "$as_app" &&
		noting "$@" | pieces | awk -v dumped="$dumped" -v nested="$nested" -v as_app="$as_app" -v source="$source" \
			-v version="$version" -v unrestricted="$unrestricted" -v extensions="$work/extensions" "$adapt" && all_went_well
}
plain() { if begins '^(PGDMP|toc\.dat)'; then pg_restore --no-owner --no-acl -f - "$f"; else cat "$f"; fi; }

# Heroku and Supabase keep extensions in a schema that their servers have in the search path. Without it, operators such
# as = of citext are not found, and others are used without a word.
find_extensions() {
	cat <<'END'
SELECT format('ALTER DATABASE %I SET search_path TO "$user", public, %s', current_database(), string_agg(nspname, ', '))
FROM pg_catalog.pg_namespace n WHERE nspname IN ('heroku_ext', 'extensions')
	AND EXISTS (SELECT FROM pg_catalog.pg_extension WHERE extnamespace = n.oid)
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_db_role_setting, pg_catalog.pg_database d, unnest(setconfig) c
		WHERE setdatabase = d.oid AND datname = current_database() AND setrole = 0 AND c LIKE 'search_path=%')
HAVING count(*) > 0 \gexec
END
}

# Without statistics the first queries are slow, but the data are there.
analyze() { on "$1" -c 'SET client_min_messages TO error' -c ANALYZE </dev/null || echo 'warning: ANALYZE has failed' >&2; }

literal() { printf "'%s'" "$(printf %s "$1" | sed "s/'/''/g")"; }

# drop PATTERN drops the databases that this command, or an interrupted one, has loaded or replaced.
drop() {
	on postgres -v ON_ERROR_STOP=0 -v pattern="^slipway_$1" <<'END'
SELECT CASE WHEN datistemplate THEN format('ALTER DATABASE %I IS_TEMPLATE false', datname) END, format('DROP DATABASE %I', datname)
FROM pg_database WHERE datname ~ :'pattern' AND datname ~ '^slipway_(new|old)_[0-9_]+$' \gexec
END
}

# stage NAME OPTIONS creates the empty database $new, which swap will give that name. It is not a copy of template1,
# because a dump creates the extensions that an image has put there.
stage() {
	staged=$((staged + 1))
	new=slipway_new_${run}_$staged
	swaps="$swaps${swaps:+, }($(literal "$1"), '$new', 'slipway_old_${run}_$staged')"
	load postgres echo "CREATE DATABASE $new TEMPLATE template0 ${as_app:+OWNER \"$app\" }$2;" || exit
}

# swap gives all staged databases their names in one transaction, so it cannot end half done. A rename keeps new clients
# away and waits some seconds for the others, whose connections are ended meanwhile.
swap() {
	from=postgres
	case $swaps in *"('postgres',"*)
		from=slipway_new_${run}_0
		on postgres -c "CREATE DATABASE $from TEMPLATE template0" || exit 1 ;;
	esac
	swaps="(VALUES $swaps) s (name, new, old)"
	old=$(on "$from" -c "SELECT concat('0', string_agg(', ' || oid, '')) FROM pg_database JOIN $swaps ON datname = name") || exit 1
	leave="SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datid IN ($old) AND backend_type <> 'autovacuum worker'"
	(
		n=0
		while sleep 0.1 && test -e "$f" && test $((n += 1)) -lt 600; do on "$from" -c "$leave"; done
	) </dev/null >/dev/null 2>&1 &
	load "$from" printf '%s\n' "BEGIN; $leave;" \
		"SELECT format('ALTER DATABASE %I RENAME TO %I', name, old) FROM pg_database JOIN $swaps ON datname = name \\gexec" \
		"SELECT format('ALTER DATABASE %I RENAME TO %I', new, name) FROM $swaps \\gexec" 'COMMIT;'
	code=$?
	rm -f "$f"
	wait $!
	test $code = 0 || fail 'the databases cannot be swapped; nothing was replaced'
	swapped=yes
}

# exactly FILE writes SQL that gives the roles in a file the settings and memberships that they have there, and no others.
exactly() {
	echo 'BEGIN; CREATE TEMPORARY TABLE named (role regrole);' &&
		sed -n 's/^DO \$role\$ BEGIN CREATE ROLE \(.*\); EXCEPTION .*/INSERT INTO named SELECT to_regrole($role$\1$role$);/p' "$1" &&
		cat <<'END' && cat "$1" && echo 'COMMIT;'
SELECT format('ALTER ROLE %s RESET ALL', role) FROM named WHERE role IS NOT NULL \gexec
SELECT format('REVOKE %s FROM %s%s CASCADE', roleid::regrole, member::regrole,
	(SELECT ' GRANTED BY ' || quote_ident(rolname) FROM pg_roles WHERE oid = grantor))
FROM pg_auth_members JOIN named ON member = role \gexec
END
}

# Roles belong to the server, so they cannot be loaded beside the old ones. If the rest fails, they are changed back.
replace_roles() {
	roles >"$work/before" && part roles >"$work/roles" || fail 'the roles cannot be read; nothing was replaced'
	known=$(on postgres -c "SELECT string_agg(oid::text, ', ') FROM pg_roles") || exit 1
	load postgres exactly "$work/roles" || exit
	added=$(on postgres -c "SELECT concat('', string_agg(format('DROP ROLE %I;', rolname), ' ')) FROM pg_roles WHERE oid NOT IN ($known)") || exit 1
	test "$owner" != "$app" || return 0
	on postgres -v owner="$owner" -v app="$app" -v rights=$rights -v password="$POSTGRES_PASSWORD" <<'END' || exit 1
ALTER ROLE :"app" :rights LOGIN PASSWORD :'password' VALID UNTIL 'infinity';
ALTER ROLE :"owner" SUPERUSER;
END
}

# replace_server loads each database of a backup beside the old one. That of the app, and what its user owns, get the
# names that they have here. Databases and roles that the backup does not know stay.
replace_server() {
	owner=$(named user)
	replace_roles
	names=$(named database) && part settings >"$work/settings" || exit 1
	while IFS= read -r name; do
		test $staged = 0 || test "$name" != "$POSTGRES_DB" ||
			fail "the backup has a second database with the name of this one, $name; nothing was replaced"
		test $staged != 0 || name=$POSTGRES_DB
		stage "$name" "$(named contents | sed -n "$((staged + 1))p")"
		load "$new" unhurried part contents $staged || { code=$?; echo "in database $name; nothing was replaced" >&2; exit $code; }
		analyze "$new"
		load "$new" part properties $staged || exit
		test "$owner" = "$app" || echo 'REASSIGN OWNED BY :"owner" TO :"app"' | on "$new" -v owner="$owner" -v app="$app" || exit 1
	done <<END
$names
END
	swap
	grep -q '^--: ' "$work/settings" || return 0
	load postgres sed -n -e 's/^--: //p' -e '$a\
SELECT pg_reload_conf();' "$work/settings" || { code=$?; echo 'the data was replaced, but not the settings of ALTER SYSTEM' >&2; exit $code; }
}

# The commit of swap writes everything before it to the disk.
unhurried() { printf 'SET synchronous_commit TO off; ' && "$@"; }

# committed COMMAND ends a transaction that the command's SQL has left open. psql would roll it back and succeed.
committed() { "$@" && echo 'SET client_min_messages TO error; COMMIT;'; }

# replace_database loads the dump of one database, which keeps its grants and settings.
replace_database() {
	stage "$POSTGRES_DB" ''
	nested=
	load "$new" unhurried committed adapted plain || exit
	analyze "$new"
	test "$super" != t || load "$new" properties "$POSTGRES_DB" || exit 1
	load "$new" find_extensions || exit 1
	swap
}

replace() {
	neutral
	run=$(date +%s)_$$ staged=0 swaps= swapped= known= added=
	drop '' || exit 1
	undo() {
		drop "(new|old)_${run}_"
		test -n "$swapped" || test -z "$known" || { load postgres exactly "$work/before" && load postgres echo "$added"; } ||
			echo 'the roles could not be changed back' >&2
	}
	if test -n "$key"; then replace_server; else replace_database; fi
}

# is_empty DATABASE succeeds if there is no such database, or nothing in it but extensions and schemas.
is_empty() {
	n=$(on postgres -c "SELECT count(*) FROM pg_database WHERE datname = $(literal "$1")" </dev/null) || exit 1
	test "$n" = 0 || n=$(on "$1" <<'END'
SELECT (SELECT count(*) FROM pg_largeobject_metadata) + count(*) FROM pg_depend d
WHERE refclassid = 'pg_namespace'::regclass AND objid >= 16384 AND classid <> 'pg_extension'::regclass
	AND NOT EXISTS (SELECT FROM pg_depend e WHERE (e.classid, e.objid) = (d.classid, d.objid) AND deptype = 'e')
END
	) || exit 1
	test "$n" = 0
}

# If the SQL has told psql to ignore an error, the transaction is lost all the same, and its COMMIT would succeed.
in_transaction() {
	printf 'BEGIN; ' && adapted "$@" && printf '%s\n' '\set ON_ERROR_STOP on' && find_extensions && echo 'COMMIT;'
}

# A backup of a server is restored if that loses nothing. Otherwise its one database is added like any dump.
import_server() {
	names=$(named database) full=
	while IFS= read -r name; do
		is_empty "$name" || full=$name
	done <<END
$(printf '%s\n' "$POSTGRES_DB" "$names" | sed 2d)
END
	if test "$super" = t && test -z "$full"; then
		replace
	elif test "$(printf '%s\n' "$names" | wc -l)" -gt 1; then
		fail "the backup has several databases, and needs a resource in the rack without data${full:+; $full has some, so add --replace}; nothing was imported"
	else
		load "$POSTGRES_DB" in_transaction part contents || import_failed $?
		analyze "$POSTGRES_DB"
	fi
}

# find_source sets $source if a dump of plain SQL connects to one database, as those of pg_dump --create do.
find_source() {
	! begins '^(PGDMP|toc\.dat)' && grep -aqE '\\(c|connect)[[:space:]]' "$f" || return 0
	: >"$work/connections"
	pieces <"$f" | awk -v connections="$work/connections" -v extensions=/dev/null "$adapt" >/dev/null ||
		refuse 'nothing was imported'
	source=$(sort -u "$work/connections")
	case $source in - | *'
'*) source= ;; esac
}

# pg_restore cannot read the archives of a newer pg_dump, whichever server they are from.
check_archive() {
	! begins '^(PGDMP|toc\.dat)' || pg_restore --list "$f" >/dev/null ||
		refuse "the archive is damaged, or too new for $(pg_restore --version); dump the database as plain SQL" \
			'(pg_dump --format=plain), or convert the archive with a newer pg_restore' \
			'(pg_restore --no-owner --no-acl -f dump.sql ARCHIVE); nothing was imported'
}

# check_import reads the whole dump without loading it, and names all extensions that the server lacks.
check_import() {
	check_archive
	: >"$work/extensions"
	test -n "$key" || find_source
	if test -n "$key"; then adapted part contents; else adapted plain; fi >/dev/null || refuse 'nothing was imported'
	on "$POSTGRES_DB" -c 'SELECT name FROM pg_available_extensions' >"$work/available" || exit 1
	missing=$(sort -u "$work/extensions" | grep -vixF -f "$work/available" | awk '{ printf "%s%s", (NR > 1 ? ", " : ""), $0 }')
	test -z "$missing" || refuse "the dump needs extensions that the server lacks: $missing;" \
		'use an image that has them, or leave them out of the dump; nothing was imported'
}

# import_failed CODE ends an import whose transaction was rolled back. These codes mean that an object exists already.
import_failed() {
	case $RESOURCE_HOST:$said in :*'ERROR:  42P07:'* | :*'ERROR:  42710:'* | :*'ERROR:  42723:'*)
		echo 'to keep the other tables, drop only those in the dump; to delete ALL data and load just the dump, use:' \
			'slipway resources import --replace' >&2 ;;
	esac
	echo 'nothing was imported' >&2
	exit "$1"
}

# If this command is killed, psql would go on and commit. So its session is then ended, which rolls the import back.
roll_back_if_killed() {
	export PGAPPNAME="slipway_import_${work##*.}"
	(
		while test -e "$work" && kill -0 $$; do sleep 0.2; done
		test ! -e "$work" || on "$POSTGRES_DB" -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
			WHERE application_name = '$PGAPPNAME' AND pid <> pg_backend_pid()"
		rm -rf "$work"
	) </dev/null >/dev/null 2>&1 &
}

# import adds a dump to the database in one transaction. That needs a lock for each object, and thousands of tables need
# more than a server has: those are loaded beside an empty database.
import() {
	check_import
	test -z "${from_empty-}" || { replace; return; }
	nested=yes
	roll_back_if_killed
	test -z "$key" || { import_server; return; }
	load "$POSTGRES_DB" in_transaction plain 2>"$work/said" && { analyze "$POSTGRES_DB"; return; }
	code=$?
	case $said in *max_locks_per_transaction*)
		test -z "$dumped" || ! is_empty "$POSTGRES_DB" || { rm -f "$work/failed"; replace; return; } ;;
	esac
	cat "$work/said" >&2
	import_failed $code
}

receive
dumped=$key source= unrestricted=
psql --help=commands | grep -q unrestrict || unrestricted=yes
! begins '^(PGDMP|toc\.dat|-- PostgreSQL database dump)' || dumped=yes
about="SELECT rolsuper, current_setting('server_version_num') FROM pg_roles WHERE rolname = session_user"
about=$(on "$POSTGRES_DB" -c "$about" 2>/dev/null || on postgres -c "$about") || exit 1
super=${about%|*} version=${about#*|}
