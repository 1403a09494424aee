# await_server repeats a command until a server that has just started answers it. Servers accept connections over the
# network only when their initialisation is complete.
await_server() {
	n=0
	until "$@" >/dev/null 2>&1; do
		n=$((n + 1))
		test $n -lt 690 || { echo 'the server did not start within 10 minutes' >&2; exit 1; }
		if test $n -le 100; then sleep 0.1; else sleep 1; fi
	done
}
