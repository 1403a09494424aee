# shellcheck shell=sh
# What bench.sh and peers.sh share. part runs a test that writes rows of e2e/bench. table prints all rows, writes them
# to the file in $1 of the script, and fails if a part has failed.
#
# RUN is a regular expression for the names of the parts. BESIDE has words COMMIT or COMMIT:PARTS, where PARTS is such an
# expression too. These parts run again at once, with the programs of that commit, if they have a rack.
out=$1
rows=$(mktemp -d)
trap 'rm -rf "$rows"' EXIT
go=${GO:-go}
failed='' names='' count=100
set -f # the words are no patterns of files
for word in ${BESIDE:-}; do git rev-parse --verify "${word%%:*}^{commit}" >/dev/null; done

part() { # NAME VARIABLE PACKAGE [TEST [FLAG...]]
	names="$names $1"
	echo "$1" | grep -qE -- "${RUN:-}" || return 0
	measure '' "$@"
	case $3 in ./e2e/*) ;; *) return 0 ;; esac
	for word in ${BESIDE:-}; do
		case $word in *:*) echo "$1" | grep -qE -- "${word#*:}" || continue ;; esac
		measure "$(git rev-parse --short=8 "${word%%:*}^{commit}")" "$@"
	done
}

measure() { # COMMIT, and the arguments of part
	count=$((count + 1))
	commit=$1 name=$2${1:+@$1} variable=$3 package=$4 test=${5:-TestBench} file=$rows/$count began=$(date +%s)
	shift $(($# < 5 ? $# : 5))
	if env "SLIPWAY_BESIDE=$commit" "$variable=$file" "$go" test -vet=off -count=1 -timeout 30m -run "^$test\$" -v \
		"$package" -args "$@" >"$file.log" 2>&1 && [ -s "$file" ]; then
		jq --arg suffix "${commit:+@$commit}" 'map(.name += $suffix)' "$file" >"$file.json"
	else
		cat "$file.log" >&2
		failed="$failed $name"
	fi
	echo "$name: $(($(date +%s) - began)) s" >&2
}

table() {
	if [ $count = 100 ]; then
		echo "RUN=$RUN matches no part; there are:$names" >&2
		exit 2
	fi
	echo '[]' >"$rows/none.json"
	set +f
	jq -s add "$rows"/*.json >"$out"
	jq -r '["name","value","unit","against","value","ratio","note"],
		(.[] | [.name, .value, .unit, .against, .against_value, .ratio, .note]) | @tsv' "$out" |
		awk -F'\t' '
			NR == 1 { printf "%-40s %14s %-8s %-36s %14s %9s  %s\n", $1, $2, $3, $4, $5, $6, $7; next }
			{ printf "%-40s %14.3f %-8s %-36s %14.3f %9.2f  %s\n", $1, $2, $3, $4, $5, $6, $7 }'
	if [ -n "$failed" ]; then
		echo "no rows of:$failed" >&2
		exit 1
	fi
}
