#!/bin/sh
# up.sh DIR LDFLAGS PROGRAM...: checks this machine, installs the programs, compiles Slipway, starts a rack in the
# background and deploys examples/hello. SLIPWAYD_FLAGS holds more flags for "slipwayd dev".
set -eu
dir=$1
ldflags=$2
shift 2
cd "$(dirname "$0")/.."
go=${GO:-go}
build_log=bin/build.log
job=      # the compiler or the deployment, while it runs in the background
changed=  # set once this run has changed the rack
warnings= # from slipwayd check
trap '[ -z "$job" ] || kill "$job" 2>/dev/null || true' EXIT
trap 'exit 130' INT TERM HUP

step() { echo "[$1/5] $2"; }
alive() { kill -0 "$1" 2>/dev/null; }
rack_runs() { [ -e "$dir/lock" ] && ! flock -n 9 9<"$dir/lock"; }
url() { slipway -r dev ps services -a hello --json 2>/dev/null | jq -r '.[0].url // empty' 2>/dev/null || true; }

fail() {
	printf '%s\n' "" "$@" >&2
	exit 1
}

# await_job SECONDS FUNCTION calls the function at that interval until the job ends, and returns the job's exit code.
await_job() {
	ticks=0
	while alive "$job"; do
		sleep 0.2
		ticks=$((ticks + 1))
		[ $((ticks % ($1 * 5))) != 0 ] || $2
	done
	ended=$job
	job=
	wait "$ended"
}

start_build() {
	packages=$*
	total=
	mkdir -p bin
	[ -z "${SUDO_USER:-}" ] || chown -h --reference=. bin # so that make test works without sudo
	"$go" build -v -ldflags "$ldflags" -o bin/ "$@" >$build_log 2>&1 &
	job=$!
}

show_progress() {
	if ! compiled=$(grep -c -v '^go: ' $build_log); then
		echo "      downloading Go modules: $(grep -c '^go: downloading' $build_log) so far"
		return
	fi
	# shellcheck disable=SC2086 # a list
	[ -n "$total" ] || total=$("$go" list -deps $packages 2>/dev/null | wc -l)
	echo "      compiled $compiled of at most $total packages"
}

finish_build() {
	await_job 15 show_progress ||
		fail "Go could not build Slipway:" "$(grep ' ' $build_log | grep -v '^go: downloading' | head -n 4)" \
			"The full output is in $build_log. If a download failed, check your network and: $go env GOPROXY"
}

# check_node stops if containers cannot run. Other failures become warnings, and the rack chooses its own ports.
check_node() {
	report=$(slipwayd check --role dev --dir "$dir" --json 2>/dev/null) || true
	fatal=$(findings true)
	[ -z "$fatal" ] || fail "This machine cannot run containers:" "$fatal"
	warnings=$(findings false)
}

findings() {
	printf '%s' "$report" | jq -r --argjson fatal "$1" '.findings[]
		| select(.status == "failed" and .check != "port" and .object != "vxlan")
		| select(((.check | IN("kernel", "cgroups", "program")) or .object == "start") == $fatal)
		| "  \(.check) \(.object): \(.message)\n    To fix it, run as root: \(.fix)"'
}

start_rack() {
	is_new=
	[ -d "$dir/server" ] || is_new=yes
	mkdir -p "$dir"
	rm -f "$dir/ready"
	# shellcheck disable=SC2086 # a list
	setsid slipwayd dev ${SLIPWAYD_FLAGS:-} --dir "$dir" --log "$dir/slipwayd.log" \
		>"$dir/slipwayd.out" 2>&1 </dev/null &
	daemon=$!
	ticks=0
	until [ -f "$dir/ready" ]; do
		alive $daemon || abandon_start "The rack failed to start:" "$(head -n 20 "$dir/slipwayd.out")"
		ticks=$((ticks + 1))
		[ $ticks -lt 1200 ] || abandon_start "The rack is not ready after two minutes:" "$(tail -n 5 "$dir/slipwayd.log")"
		sleep 0.1
	done
	sed 's/^/      /' "$dir/slipwayd.out"
	changed=yes
}

# abandon_start stops what a new rack has started. An older rack may have containers that are still running.
abandon_start() {
	[ -z "$is_new" ] || slipwayd down --dir "$dir" || true
	fail "$@" "The logs are in $dir. Fix the cause and run make up again, or stop everything with make down."
}

# log_in logs root in, and also the user who called sudo.
log_in() {
	[ -f "$dir/ready" ] || fail "The rack in $dir is running, but is not ready. To restart it, run: make down up"
	addr=$(jq -r .addr "$dir/ready")
	token=$(jq -r .token "$dir/ready")
	install -m 0644 "$(jq -r .ca "$dir/ready")" bin/ca.pem
	set -- bin/slipway login "$addr" --ca bin/ca.pem --name dev
	if [ "${SUDO_USER:-root}" != root ]; then
		runuser -u "$SUDO_USER" -- "$@" <"$token" >/dev/null 2>&1 ||
			echo "      Could not log $SUDO_USER in to the rack, so run bin/slipway with sudo."
		# With sudo -E, root shares the user's configuration file, and must not take it over.
		[ "$(stat -c %U "$HOME")" != "$SUDO_USER" ] || return 0
	fi
	said=$("$@" <"$token" 2>&1) || fail "Could not log in to the rack:" "$said"
}

# watch_rack ends a wait that can no longer succeed.
watch_rack() {
	rack_runs || fail "The rack has stopped:" "$(head -n 20 "$dir/slipwayd.out")" "Its log is $dir/slipwayd.log."
	if slipway -r dev status --json 2>/dev/null | grep -q -E '"reason": *"(node_unrouted|disk_full|disk_nearly.full)"'; then
		fail "The rack cannot serve apps:" "$(slipway -r dev status 2>&1)"
	fi
}

deploy_hello() {
	slipwayd image push --dir "$dir" busybox >/dev/null
	slipway -r dev deploy examples/hello -a hello &
	job=$!
	await_job 2 watch_rack || {
		watch_rack
		fail "The deployment failed. For details, run: bin/slipway why -a hello"
	}
	changed=yes
}

await_hello() {
	deadline=$(($(date +%s) + 60))
	until said=$(curl -fsSk --noproxy '*' --max-time 5 "$(url)" 2>&1); do
		watch_rack
		[ "$(date +%s)" -lt $deadline ] ||
			fail "hello does not answer at $(url): $said" "For details, run: bin/slipway why web -a hello"
		sleep 0.5
	done
}

push_base_images() {
	for image in golang postgres redis; do
		[ -n "$changed" ] || [ ! -e "$dir/$image.pushed" ] || continue
		if said=$(GOROOT=$("$go" env GOROOT) slipwayd image push --dir "$dir" $image 2>&1); then
			touch "$dir/$image.pushed"
			changed=yes
			echo "      created the $image image"
		else
			echo "      The rack will pull $image from Docker Hub when an app needs it, because it could not be created here:"
			echo "        $(echo "$said" | tail -n 1)"
		fi
	done
}

step 1 "Checking this machine"
scripts/preflight.sh up "$dir"
scripts/install.sh --check "$@"

step 2 "Compiling Slipway (a few minutes the first time)"
start_build ./cmd/slipwayd ./cmd/slipway ./cmd/sliplog
scripts/install.sh "$@"
finish_build

step 3 "Starting the rack"
export PATH="$PWD/bin:$PATH:/usr/sbin:/sbin"
check_node
rack_runs || start_rack
log_in

step 4 "Deploying examples/hello"
[ -n "$(url)" ] || deploy_hello
await_hello
echo "      hello answers at $(url)"

step 5 "Preparing images of Go, Postgres and Redis, and slipbox for buckets and mail"
start_build ./cmd/slipbox
push_base_images
finish_build

[ -z "$warnings" ] || printf '\n%s\n%s\n' "Warning: other apps may not work until you fix this:" "$warnings" >&2
[ -n "$changed" ] || printf '\n%s\n' "The rack was already running. Nothing was changed."
cat <<TXT

hello answers at $(url)

Try next:
  curl -k $(url)
  bin/slipway scale web --count 3 -a hello && bin/slipway ps -a hello
  bin/slipway env set GREETING=hi --promote -a hello && bin/slipway why web -a hello
  bin/slipway deploy examples/shop    # a page, a worker and a timer with postgres, redis, a bucket and mail

To use slipway in the directory of your own app:
  export PATH="$PWD/bin:\$PATH"
TXT
