set -- ${RESOURCE_HOST:+-h "$RESOURCE_HOST" -p "$RESOURCE_PORT"} $RESOURCE_TLS
# A client from before version 6.2, which added the flag -e, holds back its output, and cannot be asked line by line.
if test -t 0 || ! "$client" --help 2>&1 | grep -q '^ *-e '; then exec "$client" "$@"; fi

# The client goes on after an error, even with -e, if it reads its commands from a pipe. So it gets one line at a time.
# It answers in CSV, where no value looks like an error, and redis_decode.awk writes the answers in the usual form.
work=$(mktemp -d) && mkfifo "$work/commands" "$work/answers" "$work/alive" || exit 1
"$client" "$@" --csv <"$work/commands" >"$work/answers" &
# The client ends with this command, also if that is killed during MONITOR.
running=$!
{ read -r _; kill $running 2>/dev/null; } <"$work/alive" &
exec 3>"$work/commands" 4<"$work/answers" 5>"$work/alive"
rm -r "$work"
trap 'exec 3>&- 4<&- 5>&-; wait' EXIT

# show writes an answer. Most are one number or one simple string, and need no other process.
show() {
	case $1 in
	*\\* | ?*\"*?) ;;
	\"*\") set -- "${1%?}"; printf '%s\n' "${1#?}"; return ;;
	*[!0-9]*) ;;
	*) printf '%s\n' "$1"; return ;;
	esac
	printf '%s\n' "$1" | LC_ALL=C awk "$decode"
}

# ask sends a command, and then an open quote. The client refuses that without asking the server, also in a transaction,
# which marks the end of the answer.
ask() {
	printf '%s\n"\n' "$1" >&3
	answered= failed=
	while IFS= read -r answer <&4 && test "$answer" != 'Invalid argument(s)'; do
		show "$answer"
		answered=yes
		# An answer to EXEC has several values. In a value, each quote has a backslash before it, but the last one.
		case $answer in
		'ERROR,"'* | 'ERR '* | 'NOAUTH '* | 'NOPERM '*) failed=yes ;;
		*',ERROR,"'[!,]*) failed=yes ;;
		esac
	done
	test -n "$answered" || printf '%s\n' "${answer:-the client has ended}" >&2
	test -n "$answered" && test -z "$failed"
}

number=0 return=$(printf '\r')
while IFS= read -r line || test -n "$line"; do
	number=$((number + 1))
	case ${line%"$return"} in
	[Qq][Uu][Ii][Tt] | [Ee][Xx][Ii][Tt]) break ;;
	*[![:space:]]*) ask "$line" || { echo "line $number has failed, and the lines after it were not run" >&2; exit 1; } ;;
	esac
done
