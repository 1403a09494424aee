# load DATABASE COMMAND runs the SQL that a command writes. The client cannot tell whether its input is complete, so the
# last statement is written only if the command has succeeded, and must have been run. It returns 65 if the server
# refused the SQL for another reason than its own lack of disk or memory, or its end.
load() {
	into=$1
	shift
	said=$({ "$@" && printf '\n;\nDELIMITER ;\nCOMMIT;\nSELECT "slipway: loaded";\n' | tr '"' "'"; } |
		{ ask_once --comments ${first:+"--init-command=$first"} "$into" 2>&1; echo "$?"; } | tail -n 8 | cut -c 1-400)
	case $said in *'slipway: loaded
0') return 0 ;; esac
	said=$(printf '%s\n' "$said" | sed -n '/^ERROR/,$p' | sed '$d')
	printf '%s\n' "${said:-the dump was not read to its end}" >&2
	case ${said#ERROR } in
	'' | 2[0-9][0-9][0-9]' '* | [35]' '* | 102[16]' '* | 103[078]' '* | 104[01]' '* | 1053' '* | 1114' '* | 1180' '* | 1317' '* | 1927' '* | 3675' '*) return 1 ;;
	*'No space left'* | *'rrno: 28'* | *'rror 28'*) return 1 ;;
	esac
	return 65
}

# pattern and replacement write a text for the two sides of the command s of sed.
pattern() { printf '%s\n' "$1" | sed 's/[][\\/.*^$]/\\&/g'; }
replacement() { printf '%s\n' "$1" | sed 's/[\\/&]/\\&/g'; }

me=$(replacement "$(quoted "$user")@\`%\`")

# examine finds what has to change in a dump of another server; see mysql_survey.awk and mysql_adapt.awk. It sets $found
# if the dump is of one database and names it. Some versions of awk cannot pass on the byte 0.
examine() {
	known=
	test -n "$RESOURCE_HOST" || known=$(ask -e "SELECT CONCAT(user, '@', host) FROM mysql.user" </dev/null) ||
		fail 'the accounts cannot be listed; nothing was changed'
	found=$(noting tr '\0' ' ' <"$f" | pieces | APP=$db EDITS=$work/edits KNOWN=$known awk "$survey") || exit
	all_went_well || fail 'the dump cannot be read; nothing was changed'
	! needs_edits || test "$(printf 'a\0b\n' | pieces | awk 'NR == 1 { print substr($0, 1) }' | tr '\0' -)" = a-b ||
		test "$(tr -cd '\0' <"$f" | wc -c)" -eq 0 ||
		refuse 'the dump has raw binary values; dump it with --hex-blob; nothing was imported'
}
has_edit() { grep -aqE "^[0-9 ]*($1) " "$work/edits"; }
needs_edits() { test -n "$found" || has_edit 'definer|setting|nothing|delimiter'; }

# What belongs to an unknown account goes to the user of the resource. Elsewhere everything does: that user may create
# nothing for others.
adapted() {
	needs_edits || { cat "$f"; return; }
	definer="DEFINER=$(quoted "$user")@\`%\`"
	test -z "$RESOURCE_HOST" || definer=
	pieces <"$f" | APP=$(quoted "$db") EDITS=$work/edits FOUND=$found DEFINER=$definer awk "$redirect" && all_went_well
}

# renamed PART writes a part of a backup with the names that the app's database and its user have here.
renamed() {
	was=$(pattern "$(quoted "$(named database | sed 1q)")") is=$(replacement "$(quoted "$db")")
	noting part "$1" | sed -e '/^INSERT INTO /b' -e '/^(/b' \
		-e "s/$(pattern "$(quoted "$(named user)")@\`%\`")/$me/" -e "s/^USE $was;/USE $is;/" \
		-e "/^CREATE DATABASE /s/$was/$is/" -e "s/^ALTER DATABASE $was /ALTER DATABASE $is /" \
		-e "/^GRANT /s/ $was\\./ $is./" -e "/^\\/\\*!50001 VIEW /s/$was\\.\\(\`[^\`]*\`\\)/$is.\\1/g" && all_went_well
}

# clear writes SQL that drops the databases and accounts of a backup.
clear() {
	{ printf '%s\n' "$db"; named database | sed 1d; } | sed 's/`/``/g; s/.*/DROP DATABASE IF EXISTS `&`;/' &&
		part accounts >"$work/accounts" && sed -n -e "/^CREATE USER IF NOT EXISTS $(pattern "$(quoted "$user")")@/d" \
		-e 's/^CREATE ROLE IF NOT/DROP ROLE IF/p' \
		-e "s/^CREATE USER IF NOT EXISTS \\([\`'][^\`']*[\`']@[\`'][^\`']*[\`']\\).*/DROP USER IF EXISTS \\1;/p" "$work/accounts"
}

# put_server loads a backup of a server. A server keeps the grants for a table that is dropped, and refuses to make
# them again.
put_server() {
	load mysql clear || return
	test "$(named database | wc -l)" -gt 1 || load mysql echo "CREATE DATABASE $(quoted "$db")" || return
	load mysql renamed accounts || return
	if test "$(named database | wc -l)" -gt 1; then load mysql renamed contents; else load "$db" renamed contents; fi || return
	renamed grants >"$work/grants" || return 1
	while IFS= read -r grant; do
		case $grant in --*) continue ;; esac
		load mysql printf '%s\n' "$grant" 2>"$work/said" && continue
		code=$?
		case $said in 'ERROR 1146 '*) ;; *) cat "$work/said" >&2; return $code ;; esac
	done <"$work/grants"
}

# Neither server can roll back changes of the schema. So for a live server, keep dumps the databases, and back reloads
# them after a failure. The rack's own restores use a disposable server, and its imports have a $way_back.
keep() {
	databases >"$work/had" || exit 1
	began=$(date -u +%Y-%m-%dT%H:%M:%SZ)
	test -z "${disposable-}${way_back-}" || return 0
	set -- "$db"
	test -n "$RESOURCE_HOST" || while IFS= read -r name; do test "$name" = "$db" || set -- "$@" "$name"; done <"$work/had"
	{ find_floats "$@" && "$dump" $as $more $everything --add-drop-database --databases -- "$@" && exact_floats named; } >"$work/before" ||
		fail 'the current data cannot be dumped first; nothing was changed'
	test -n "$RESOURCE_HOST" || return 0
	cut -c "$packet-" "$work/before" >"$work/excess" || exit 1
	! grep -aq . "$work/excess" ||
		fail "it has a row that is too large for its max_allowed_packet of $packet bytes to be loaded again after a failure; raise that setting; nothing was changed"
}
added() { databases >"$work/now" && { grep -vxF -f "$work/had" "$work/now" || test $? = 1; }; }
back() {
	failure=$?
	test -z "${disposable-}" || exit $failure
	if test -n "${way_back-}"; then
		how="run: $way_back"
		test -z "$RESOURCE_HOST" || how="add a resource with the options {$way_back, restoreTime: \"$began\"} and use it"
		echo "the rows since the dump's last schema change or commit were rolled back, but anything before that has taken" \
			"effect; to go back to the data from before the import, which also drops the app's later writes, $how" >&2
		exit $failure
	fi
	test -n "$RESOURCE_HOST" || added | sed 's/`/``/g; s/.*/DROP DATABASE `&`;/' | ask
	ask_once <"$work/before" || fail 'the previous data cannot be reloaded; restore a backup'
	echo 'the previous data has been put back' >&2
	exit $failure
}

recreate() { load information_schema echo "DROP DATABASE $(quoted "$db"); CREATE DATABASE $(quoted "$db")"; }

replace() {
	test -z "$key" || { put_server; return; }
	examine
	keep
	{ recreate && load "$db" adapted; } || back
}

# objects DATABASE counts its tables, views, routines and events.
objects() {
	ask -e "SET @db = $(literal "$1"); SELECT (SELECT count(*) FROM information_schema.tables WHERE table_schema = @db)
		+ (SELECT count(*) FROM information_schema.routines WHERE routine_schema = @db)
		+ (SELECT count(*) FROM information_schema.events WHERE event_schema = @db)" </dev/null
}

# A backup of a server is restored if that loses nothing. Otherwise its one database is added like any dump.
import_server() {
	full=
	while IFS= read -r name; do
		n=$(objects "$name") || exit 1
		test "$n" = 0 || full=$name
	done <<END
$(printf '%s\n' "$db"; named database | sed 1d)
END
	if test -n "${from_empty-}" || test -z "$RESOURCE_HOST$full"; then
		keep
		put_server || back
		exit
	fi
	test "$(named database | wc -l)" -le 1 ||
		fail "the backup has several databases, and needs a resource in the rack without data${full:+; $full has some, so add --replace}; nothing was imported"
	part contents >"$work/contents" && mv "$work/contents" "$f" || exit 1
	key=
}

import() {
	test -z "$key" || import_server
	examine
	test -z "${from_empty-}" || recreate || exit 1
	keep
	# A file that only changes rows is one transaction, unless its own ROLLBACK would then undo too much.
	test -z "${way_back-}" || has_edit rollback || first='SET autocommit = 0'
	load "$db" adapted || back
	test -n "$RESOURCE_HOST" || { new=$(added) && printf '%s\n' "$new" |
		sed "/^\$/d; s/\`/\`\`/g; s/[_%]/\\\\&/g; s/.*/GRANT ALL ON \`&\`.* TO $me;/" | ask; } || back
}

# A dump has binary values in hexadecimal, so a row that a server has accepted may be twice as long as its limit. In the
# rack, the limit is as high as it can be during the command. Elsewhere the user may not change it.
raise_limit() {
	packet=$(ask -e 'SELECT @@GLOBAL.max_allowed_packet' </dev/null) || exit 1
	test -z "$RESOURCE_HOST" || return 0
	undo() { lower_limit; }
	ask -e 'SET GLOBAL max_allowed_packet = 1073741824' </dev/null || exit 1
}
# If that fails the server has ended, and starts with its own limit.
lower_limit() { ask -e "SET GLOBAL max_allowed_packet = $packet" </dev/null 2>/dev/null; }

first=
receive
raise_limit
