// Package mongodb describes MongoDB.
package mongodb

import (
	"fmt"
	"sync"

	"slipway/api"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// MongoDB returns the type mongodb. It runs as a replica set of one, which transactions and change streams need. The
// address of its process changes, so clients must not follow what the set says of itself.
func MongoDB() *engine.Engine {
	return &engine.Engine{
		Type: "mongodb", Title: "MongoDB", Family: "mongodb", DefaultName: "mongodb",
		Image: "mongo", Version: upstream.DefaultTag("mongo"), Images: []string{"mongo"},

		Scheme: "mongodb", Port: 27017, User: "app", Database: "app", Query: "authSource=admin&directConnection=true",
		Data: "/data/db", Memory: 1024 * api.MiB,
		Options: []string{"backups", "cpu", "limit", "mem", "schedule", "settings", "storage", "version"},

		Env: env, Command: command, KernelEnv: kernelEnv, Started: []string{"test", "-e", Ready},
		Versions: engine.Versions{Variable: "MONGO_VERSION"},
		// Images before version 5 lack mongosh, which starts the replica set.
		Detection: engine.Detection{
			Aliases: []string{"mongo"}, ImageNames: []string{"mongo"}, Tag: engine.MinorTag, Oldest: 5,
		},

		Abilities: abilities(), Scripts: sync.OnceValue(tools),
	}
}

func abilities() engine.Abilities {
	yes := engine.Yes()
	ownUser := engine.No("the rack creates its user and password itself")
	return engine.Abilities{
		Console:     yes,
		Dump:        engine.Dump{Ability: yes, Format: engine.Documents, Load: engine.ByScript, OneDatabase: true},
		Prove:       yes,
		Archive:     engine.Archive{Ability: engine.No(engine.NoArchive)},
		Standbys:    engine.No(engine.NoStandbys),
		NewPassword: engine.NewPassword{Ability: engine.No("it cannot have two passwords at a time")},
		Upgrade:     engine.Upgrade{Ability: yes, Isolate: isolate},
		TLS:         engine.TLS{Ability: engine.No(engine.NoTLS)},
		Pooler:      engine.No(engine.NoPooler),
		Connections: yes,
		Activity:    engine.No("the rack does not read its sessions"),
		Locks:       engine.No("it has no tables to lock"),
		Settings:    engine.Settings{Ability: yes, Add: setting},
		OwnLogin:    engine.OwnLogin{Ability: ownUser},
		Compose:     engine.Compose{Ability: engine.No("its clients would need another URL for the rack's replica set")},
	}
}

func env(password string) map[string]string { return map[string]string{"MONGO_PASSWORD": password} }

func command(_ string, memory int64) []string {
	// Its shell and its tools run in the same memory.
	cache := fmt.Sprintf("--wiredTigerCacheSizeGB=%.2f", max(0.25, float64(memory-1024)/2048))
	return []string{"sh", "-c", Server(), "mongod", cache}
}

// kernelEnv turns off the per-CPU caches of MongoDB 8's allocator, which the official image turns on. They crash on
// Linux 6.19 to 7.0.13 (SERVER-121912), and some releases refuse to start with them on any later kernel too.
func kernelEnv(major, minor int) map[string]string {
	if major < 6 || major == 6 && minor < 19 {
		return nil
	}
	return map[string]string{"GLIBC_TUNABLES": "glibc.pthread.rseq=1"}
}

func setting(command []string, name, value string) []string {
	return append(command, "--setParameter", name+"="+value)
}

// Alone is the flag with which the server listens only inside its container.
const Alone = "--bind_ip=127.0.0.1"

func isolate(command []string) []string {
	return setting(append(command, Alone), "ttlMonitorEnabled", "false")
}
