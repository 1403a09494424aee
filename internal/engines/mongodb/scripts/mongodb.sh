export HOME=/tmp/slipway-home
uri="mongodb://app:$MONGO_PASSWORD@127.0.0.1"
login='?authSource=admin&directConnection=true'
shell() { mongosh --quiet --norc "$uri/app$login" "$@"; }
# theirs are the databases that do not belong to the server.
theirs='db.getMongo().getDBNames().filter(name => !["admin", "config", "local"].includes(name))'
others() { shell --eval "$theirs.filter(name => name != 'app').forEach(name => print(name))"; }
connections() { shell --eval 'const c = db.serverStatus().connections; print(Math.max(0, c.current - 5), c.current + c.available)'; }
clear() { shell --eval "$theirs.forEach(name => db.getSiblingDB(name).dropDatabase())" >/dev/null || fail 'the server cannot be emptied'; }

# The tools tell of each collection. Only their last words say what has failed.
dump() { mongodump --uri "$uri/$login" --archive "$@" 2>"$work/said" || fail "$(tail -n 3 "$work/said")"; }
restore() {
	mongorestore --uri "$uri/$login" --archive="$f" --stopOnError --bypassDocumentValidation --numParallelCollections 1 "$@" \
		2>"$work/said" && return
	test $? -lt 128 && shell --eval 'db.probe.insertOne({}); db.probe.drop()' >/dev/null 2>&1 || fail "$(tail -n 3 "$work/said")"
	refuse "$(grep -a Failed "$work/said" || tail -n 3 "$work/said")"
}

# receive_archive stores the dump in $f. The end of each collection has a checksum, so a restore notices damage.
receive_archive() {
	receive
	test "$(od -An -N4 -tx1 "$f" | tr -d ' \n')" = 6de29981 ||
		refuse 'the dump is not an archive; nothing was read; make one with: mongodump --archive'
	test "$(tail -c 4 "$f" | od -An -tx1 | tr -d ' \n')" = ffffffff ||
		refuse 'the dump is not whole: its end is missing; nothing was read'
}

# replace and snapshot are for a new server. Its user stays as it is.
replace() {
	receive_archive
	clear
	restore --oplogReplay
}
snapshot() {
	receive_archive
	clear
	restore --noIndexRestore --nsExclude 'admin.*' --nsExclude 'config.*'
}

# In a live server, import first tries the dump in a second database, so that a bad dump changes nothing.
import() {
	receive_archive
	test -z "${from_empty-}" || clear
	set -- --nsExclude 'admin.*' --nsExclude 'config.*' --nsFrom '$database$.$collection$'
	if test -z "${disposable-}"; then
		undo() { shell --eval 'db.getSiblingDB("slipway-import").dropDatabase()' >/dev/null; }
		undo
		restore "$@" --nsTo 'slipway-import.$collection$'
		undo
	fi
	(restore "$@" --nsTo 'app.$collection$' --drop) && return
	failure=$?
	test -z "${way_back-}" || echo "some collections may have been replaced; to go back to the data from before the import, run: $way_back" >&2
	exit $failure
}
