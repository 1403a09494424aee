# The second server needs the modules that the image gave the first.
modules=$("$client" module list </dev/null) || exit 1
set --
for module in $(printf '%s\n' "$modules" | grep '^/.*\.so$'); do set -- "$@" --loadmodule "$module"; done
unset REDISCLI_AUTH
d=$(mktemp -d) && cat >"$d/dump.rdb" || fail 'the dump cannot be stored'

# $lasting is how many keys of the dump have no expiry.
checked=$("${server%server}check-rdb" "$d/dump.rdb" 2>&1) || case $checked in
*'RDB ERROR DETECTED'*) refuse "$(printf '%s\n' "$checked" | grep -A 2 'RDB ERROR DETECTED')" ;;
*) fail "the dump cannot be checked: $checked" ;;
esac
lasting=$(printf '%s\n' "$checked" | awk '/ keys read$/ { n += $2; seen = 1 } /^.info. [0-9]+ expires$/ { n -= $2 } END { if (seen) print n }')

"$server" --port 6390 --protected-mode no --dir "$d" --save '' --appendonly no --daemonize yes --pidfile "$d/pid" \
	--repl-diskless-sync-delay 0 --logfile "$d/log" "$@" >/dev/null || exit 1
until test "$("$client" -p 6390 ping 2>/dev/null)" = PONG; do
	sleep 0.1
	# A server that has ended stays a zombie, because the first process of the container does not wait for it.
	test -e "$d/pid" && grep -qs '^State:[[:space:]]*[RSDT]' "/proc/$(cat "$d/pid")/status" && continue
	! grep -qE 'Fatal error loading|no matching module' "$d/log" || refuse "$(tail -n 3 "$d/log")"
	fail "the server that was to load the dump ended: $(tail -n 3 "$d/log")"
done
