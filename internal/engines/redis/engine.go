// Package redis describes Redis and its fork Valkey.
package redis

import (
	"fmt"
	"strings"
	"sync"

	"slipway/api"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// Redis returns the type redis.
func Redis() *engine.Engine { return describe("redis", "Redis", "redis") }

// Valkey returns the type valkey.
func Valkey() *engine.Engine { return describe("valkey", "Valkey", "valkey/valkey") }

func describe(name, title, image string) *engine.Engine {
	server := name + "-server"
	return &engine.Engine{
		Type: name, Title: title, Family: "redis", DefaultName: api.ResourceName(name), Cache: true, FillsUp: true,
		Image: image, Version: upstream.DefaultTag(image), Images: []string{image},

		Scheme: "redis", Port: 6379, Database: "0",
		Data: "/data", Memory: 128 * api.MiB, Options: engine.CommonOptions(),

		Env: env,
		// At its memory limit the server refuses writes, before the kernel's OOM killer would end it.
		Command: func(password string, memory int64) []string {
			limit := fmt.Sprintf("%dmb", max(1, memory*3/5))
			return []string{server, "--appendonly", "yes", "--maxmemory", limit, "--requirepass", password}
		},
		Greeting: &engine.Greeting{Say: "PING\r\n", Answer: engine.Line("+PONG", "-NOAUTH", "-ERR max number of clients")},
		Flags:    engine.Flags{FileFirst: true},
		Versions: engine.Versions{Variable: strings.ToUpper(name) + "_VERSION", ReadsOlder: true, ReadsForks: true},

		Detection: engine.Detection{Aliases: []string{name + "s"}, Tag: engine.MinorTag, Oldest: 6}, // the scheme with TLS

		Abilities: abilities(),
		Scripts:   sync.OnceValue(func() engine.Tools { return Tools(server, name+"-cli") }),
		Elsewhere: elsewhere,
	}
}

func abilities() engine.Abilities {
	yes := engine.Yes()
	return engine.Abilities{
		Console:     yes,
		Dump:        engine.Dump{Ability: yes, Format: engine.Keys, Load: engine.ByReplication},
		Prove:       yes,
		Archive:     engine.Archive{Ability: engine.No(engine.NoArchive)},
		Standbys:    engine.No(engine.NoStandbys),
		NewPassword: engine.NewPassword{Ability: yes},
		Upgrade:     engine.Upgrade{Ability: yes, Isolate: isolate},
		TLS:         engine.TLS{Ability: engine.No(engine.NoTLS)},
		Pooler:      engine.No(engine.NoPooler),
		Connections: yes,
		Activity:    yes,
		Locks:       engine.No("it has no tables to lock"),
		Settings:    engine.Settings{Ability: yes, Add: setting},
		OwnLogin:    ownLogin,
		Compose:     compose,
	}
}

func setting(command []string, name, value string) []string { return append(command, "--"+name, value) }

// isolate also lifts the server's own memory limit, so that it can take all the keys of a full one.
func isolate(command []string) []string {
	return append(command, "--bind", "127.0.0.1", "--maxmemory", "0", "--repl-diskless-sync-delay", "0")
}
