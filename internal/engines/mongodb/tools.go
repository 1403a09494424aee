package mongodb

import (
	"embed"

	"slipway/internal/engines/engine"
)

//go:embed scripts
var scripts embed.FS

func script(names ...string) string { return engine.Join(scripts, names...) }

// Ready is a file that exists when the server takes writes. Its port is open before that.
const Ready = "/tmp/slipway-ready"

// Server returns the script that runs the server. Its arguments are more flags. A change of it restarts each MongoDB at
// the next deployment.
func Server() string { return "ready=" + Ready + "\n" + script("mongodb_server.sh") }

// tools write and read archives of mongodump. A backup has the log of what was written while it was made, so that it
// gives the state of one moment.
func tools() engine.Tools {
	ready := script("await.sh") + "await_server test -e " + Ready + "\n"
	head := script("common.sh", "receive.sh", "mongodb.sh")
	strict := engine.Variable("strict", script("mongodb_strict.js"))
	return engine.Tools{
		Ready:       ready,
		Console:     head + strict + script("mongodb_console.sh"),
		Connections: head + "connections",

		Export:   head + "dump --db app",
		Others:   head + "others",
		Import:   head + "import",
		Backup:   head + "dump --oplog",
		Replace:  head + "replace",
		Rehearse: ready + head + "replace",
		Snapshot: ready + head + "snapshot",

		CheckImport: head + "receive_archive",
	}
}
