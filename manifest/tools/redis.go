package tools

import (
	"strconv"

	"slipway/api"
)

// redisLogin finds the password, if it has changed since the process started.
const redisLogin = `present=/tmp/.slipway-password; test ! -s $present || REDISCLI_AUTH=$(cat $present)
`

// Redis returns the tools of Redis and Valkey, whose programs have different names. They load a dump with a second
// server on another port, because a server reads a dump only when it starts. The real server then replicates from it,
// or gets its keys one by one in an import. Keys with an expiry are not counted.
func Redis(server, client string) Tools {
	count := func(at string) string {
		return `keyspace=$(` + client + at + ` info keyspace) || exit 1
case $keyspace in '# Keyspace'*) ;; *) echo "$keyspace" >&2; exit 1 ;; esac
echo "$keyspace" | tr -d '\r' | while IFS=:=, read -r db _ keys _ expires _; do case $db in db*) echo "$db|$((keys - expires))" ;; esac; done
`
	}
	ready, export := awaitServer(client+" ping | grep PONG"), "exec "+client+" --rdb -"
	programs := "server=" + server + " client=" + client + "\n"
	load := ready + programs + script("common.sh", "redis_load.sh")
	// The data are safe when the server has rewritten its append-only file. It tries again if that fails.
	follow := client + ` replicaof "$from" "${port:-6390}" >/dev/null || exit 1
give_up() { ` + client + ` replicaof no one >/dev/null; echo "$1" >&2; exit 1; }
has() { case $info in *"$1"*) ;; *) return 1 ;; esac; }
n=0 failed=0
while :; do
	if info=$(` + client + ` info) && has master_link_status:up; then
		has aof_rewrite_in_progress:0 && has aof_rewrite_scheduled:0 && has aof_last_bgrewrite_status:ok && break
		has aof_rewrite_in_progress:1 || has aof_last_bgrewrite_status:ok || failed=$((failed + 1))
		test $failed -lt 10 || give_up 'the data have arrived, but the server cannot write them to its disk; see its log'
	fi
	n=$((n + 1))
	test $n -lt 600 || give_up 'the data did not arrive within 10 minutes'
	sleep 1
done
` + client + " replicaof no one >/dev/null"
	t := Tools{
		Logins:   programs + script("common.sh", "redis_logins.sh"),
		Activity: programs + script("redis_activity.sh"),
		End: script("common.sh", "session.sh") + `test "$(` + client +
			` client kill id "$id" </dev/null)" = 1 || unknown`,
		Console: "exec " + client + ` ${RESOURCE_HOST:+-h "$RESOURCE_HOST" -p "$RESOURCE_PORT"} $RESOURCE_TLS`,
		Export:  export, Backup: export, Count: count(""),
		Import: programs + script("common.sh", "receive.sh", "redis_import.sh"),
		Connections: `said=$(` + client + ` info clients 2>&1)
case $said in *'max number of clients'*) echo "$said" >&2; exit ` + strconv.Itoa(api.ExitFull) + `;; esac
n=$(echo "$said" | tr -d '\r' | sed -n 's/^connected_clients://p') && test -n "$n" &&
	echo "$((n - 1)) $(` + client + ` config get maxclients | tail -n 1)"`,
		Try: load + count(" -p 6390"), Rehearse: load + count(" -p 6390") + `echo "dump|$lasting"`,
		Serve: load, Ready: ready, Follow: follow,
		// If the caller leaves, the part in brackets goes on. Otherwise the server would stay a replica.
		Copy: `read -r from port password || exit 1
if test -n "$keep" && ` + client + ` info keyspace | grep -q '^db'; then
	echo 'it has data already; nothing was copied: to delete them, type FLUSHALL in its console' >&2; exit 1
fi
(
	trap "echo 'config set masterauth \"\"' | ` + client + ` >/dev/null" EXIT
	echo "config set masterauth $password" | ` + client + ` >/dev/null
	` + follow + `
) & wait $!`,
	}
	for _, command := range []*string{
		&t.Logins, &t.Console, &t.Export, &t.Backup, &t.Count, &t.Import, &t.Connections, &t.Try, &t.Rehearse, &t.Serve,
		&t.Ready, &t.Follow, &t.Copy, &t.Activity, &t.End,
	} {
		*command = redisLogin + *command
	}
	return t
}
