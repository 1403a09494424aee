# A server reads a dump only when it starts. So a second one loads it, and moves its keys to the real one in small
# batches. The two then need little more memory than the real one has at the end.
receive
begins '^(REDIS[0-9]{4}|VALKEY[0-9]{3})' || refuse 'the dump is not an RDB file of Redis or Valkey; nothing was imported'

second() { (unset REDISCLI_AUTH; "$client" -s "$work/socket" "$@"); }
# field NAME reads a line of INFO. setting NAME asks the real server.
field() { tr -d '\r' | sed -n "s/^$1://p"; }
setting() { "$client" config get "$1" </dev/null | tail -n 1; }

checked=$("${server%server}check-rdb" "$f" 2>&1) || case $checked in
*'RDB format version'* | *'Wrong signature'*)
	refuse "the dump has the format $(head -c 9 "$f"), which is too new for this version of the server; upgrade it first: slipway resources upgrade; nothing was imported" ;;
*'RDB ERROR DETECTED'*)
	refuse "the dump is cut off or damaged: $(printf '%s\n' "$checked" | grep -A 1 'RDB ERROR DETECTED' | tail -n 1); nothing was imported" ;;
*) fail "the dump cannot be checked: $checked" ;;
esac

info=$("$client" info </dev/null) && most=$(printf '%s\n' "$info" | field maxmemory) && test -n "$most" ||
	fail "the server does not answer: $info"
room=$((most - $(printf '%s\n' "$info" | field used_memory)))
too_large() { fail "the dump does not fit into the $((room / 1048576)) MB that are free; raise the option mem, or delete keys; nothing was imported"; }

set --
for module in $("$client" module list </dev/null | grep '^/.*\.so$'); do set -- "$@" --loadmodule "$module"; done
(
	# If memory runs out, the kernel ends this server, and not the real one.
	echo 1000 >/proc/self/oom_score_adj
	exec "$server" --port 0 --unixsocket "$work/socket" --dir "$work" --dbfilename dump --save '' --appendonly no \
		--databases "$(setting databases)" "$@"
) </dev/null >"$work/log" 2>&1 &
loader=$!
# It also ends if this command is killed.
(while test -e "$f" && kill -0 $$; do sleep 1; done; test ! -e "$f" || { kill -9 $loader; rm -rf "$work"; }) </dev/null >/dev/null 2>&1 &
undo() { kill -9 $loader 2>/dev/null; wait $loader 2>/dev/null; }

while :; do
	info=$(second info </dev/null 2>/dev/null)
	used=$(printf '%s\n' "$info" | field used_memory) empty=$(printf '%s\n' "$info" | field used_memory_startup)
	test -z "$used" || test "$most" = 0 || test $((used - empty)) -le $room || too_large
	test "$(printf '%s\n' "$info" | field loading)" != 0 || break
	if ! grep -qs '^State:[[:space:]]*[RSDT]' /proc/$loader/status; then
		wait $loader
		test $? != 137 || too_large
		refuse "the server cannot load the dump: $(tail -n 3 "$work/log"); nothing was imported"
	fi
	sleep 0.1
done
test -z "${only_check-}" || exit 0

# move has the database, the port and the password as arguments. Keys never pass through the shell.
move='redis.call("SELECT", ARGV[1])
local cursor, batches = "0", 0
repeat
	local found = redis.call("SCAN", cursor, "COUNT", 100)
	cursor, batches = found[1], batches + 1
	if #found[2] > 0 then
		if ARGV[3] == "" then
			redis.call("MIGRATE", "127.0.0.1", ARGV[2], "", ARGV[1], 600000, "REPLACE", "KEYS", unpack(found[2]))
		else
			redis.call("MIGRATE", "127.0.0.1", ARGV[2], "", ARGV[1], 600000, "REPLACE", "AUTH", ARGV[3], "KEYS", unpack(found[2]))
		end
	end
	if batches % 10 == 0 then redis.pcall("MEMORY", "PURGE") end
until cursor == "0"
return "moved"'
partly() {
	test -z "${disposable-}" || fail "$1"
	fail "$1; some keys may have been imported: solve this, and import the dump again${way_back:+; to go back to the data from before the import, run: $way_back}"
}
for db in $(printf '%s\n' "$info" | sed -n 's/^db\([0-9]*\):.*/\1/p'); do
	said=$(printf %s "$REDISCLI_AUTH" | second -x eval "$move" 0 "$db" "$(setting port)" 2>&1)
	test "$said" = moved || partly "${said:-the server that had loaded the dump has ended}"
done
if second function list </dev/null | grep -q '^library_name'; then
	said=$(second --raw -D '' function dump </dev/null | "$client" -X code function restore code replace 2>&1)
	test "$said" = OK || partly "the functions were refused: $said"
fi

# The server syncs its file once a second.
sleep 1.1
test "$("$client" info persistence </dev/null | field aof_last_write_status)" = ok ||
	partly 'the server cannot write the keys to its disk; see its log'
