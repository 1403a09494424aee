package redis

import (
	"embed"
	"fmt"

	"slipway/api"
	"slipway/internal/engines/engine"
)

//go:embed scripts
var scripts embed.FS

func script(names ...string) string { return engine.Join(scripts, names...) }

// Tools returns the scripts for a server and its client program. They load a dump with a second server on another port,
// because a server reads a dump only when it starts. The real server then replicates from it, or gets its keys one by
// one in an import.
func Tools(server, client string) engine.Tools {
	login := "server=" + server + " client=" + client + "\n" + script("redis_login.sh")
	ready := login + script("await.sh", "redis_ready.sh")
	export := login + script("redis_export.sh")
	load := ready + script("common.sh", "redis_load.sh")
	try := load + script("redis_count.sh") + "count_keys -p 6390\n"
	add := login + script("common.sh", "receive.sh", "redis_import.sh")
	follow := script("redis_follow.sh")
	return engine.Tools{
		Ready:   ready,
		Console: login + engine.Variable("decode", script("redis_decode.awk")) + script("redis_console.sh"),
		Logins:  login + script("common.sh", "redis_logins.sh"),

		Export:   export,
		Import:   add,
		Backup:   export,
		Serve:    load,
		Follow:   login + follow,
		Copy:     login + engine.Function("follow", follow) + script("redis_copy.sh"),
		Rehearse: try + `echo "dump|$lasting"`,
		Count:    login + script("redis_count.sh") + "count_keys\n",
		Try:      try,

		CheckImport: "only_check=yes\n" + add,

		Connections: login + fmt.Sprintf("exit_full=%d\n", api.ExitFull) + script("redis_connections.sh"),
		Memory:      login + script("redis_memory.sh"),
		Activity:    login + script("redis_activity.sh"),
		End:         login + script("common.sh", "session.sh", "redis_end.sh"),
	}
}
