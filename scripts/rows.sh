# shellcheck shell=sh
# What bench.sh and peers.sh share. part runs a test that writes rows of e2e/bench. table prints all rows, writes them
# to the file in $1 of the script, and fails if a part has failed.
out=$1
rows=$(mktemp -d)
trap 'rm -rf "$rows"' EXIT
go=${GO:-go}
failed=

part() { # NAME VARIABLE PACKAGE [TEST [FLAG...]]
	name=$1 variable=$2 package=$3 test=${4:-TestBench} log=$rows/$1.log began=$(date +%s)
	shift $(($# < 4 ? $# : 4))
	if ! env "$variable=$rows/$name.json" "$go" test -count=1 -timeout 30m -run "^$test\$" -v "$package" -args "$@" >"$log" 2>&1; then
		cat "$log" >&2
		failed="$failed $name"
	fi
	echo "$name: $(($(date +%s) - began)) s" >&2
}

table() {
	jq -s add "$rows"/*.json >"$out"
	jq -r '["name","value","unit","against","value","ratio","note"],
		(.[] | [.name, .value, .unit, .against, .against_value, .ratio, .note]) | @tsv' "$out" |
		awk -F'\t' '
			NR == 1 { printf "%-32s %14s %-8s %-36s %14s %9s  %s\n", $1, $2, $3, $4, $5, $6, $7; next }
			{ printf "%-32s %14.3f %-8s %-36s %14.3f %9.2f  %s\n", $1, $2, $3, $4, $5, $6, $7 }'
	if [ -n "$failed" ]; then
		echo "no rows of:$failed" >&2
		exit 1
	fi
}
