package tools

import "sync"

// MongoDBReady is a file that exists when the server of MongoDBServer takes writes.
const MongoDBReady = "/tmp/slipway-ready"

// MongoDBAlone is the flag with which that server listens only inside its container.
const MongoDBAlone = "--bind_ip=127.0.0.1"

// MongoDBServer returns the script that runs the server. Its arguments are more flags. A change of it restarts each
// MongoDB at the next deployment.
func MongoDBServer() string { return mongoDBServer() }

var mongoDBServer = sync.OnceValue(func() string {
	return "ready=" + MongoDBReady + "\n" + script("mongodb_server.sh")
})

// MongoDB returns the tools of MongoDB. Its dumps are archives of mongodump. A backup has the log of what was written
// while it was made, so that it gives the state of one moment.
func MongoDB() Tools {
	ready := awaitServer("test -e " + MongoDBReady)
	do := func(function string) string { return script("common.sh", "receive.sh", "mongodb.sh") + function }
	return Tools{
		Console: do("console"), Export: do("dump --db app"), Import: do("import"), Others: do("others"),
		Backup: do("dump --oplog"), Replace: do("replace"), Rehearse: ready + do("replace"), Snapshot: ready + do("snapshot"),
		Connections: do("connections"), Ready: ready,
	}
}
