# Copy all data from the server at $from. The data is safe when this server has rewritten its append-only file, which it
# retries if that fails. With $keep_all set, this server evicts no keys until it restarts, even if the data fills it.
test -z "${keep_all:-}" || "$client" config set maxmemory 0 >/dev/null
"$client" replicaof "$from" "${port:-6390}" >/dev/null || exit 1
give_up() { "$client" replicaof no one >/dev/null; echo "$1" >&2; exit 1; }
has() { case $info in *"$1"*) ;; *) return 1 ;; esac; }
n=0 failed=0
while :; do
	if info=$("$client" info) && has master_link_status:up; then
		has aof_rewrite_in_progress:0 && has aof_rewrite_scheduled:0 && has aof_last_bgrewrite_status:ok && break
		has aof_rewrite_in_progress:1 || has aof_last_bgrewrite_status:ok || failed=$((failed + 1))
		test $failed -lt 100 || give_up 'the data have arrived, but the server cannot write them to its disk; see its log'
	fi
	n=$((n + 1))
	test $n -lt 6000 || give_up 'the data did not arrive within 10 minutes'
	sleep 0.1
done
"$client" replicaof no one >/dev/null
