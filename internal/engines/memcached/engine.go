// Package memcached describes Memcached.
package memcached

import (
	"strconv"

	"slipway/api"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// Memcached returns the type memcached.
func Memcached() *engine.Engine {
	return &engine.Engine{
		Type: "memcached", Title: "Memcached", Family: "memcached", DefaultName: "memcached", Cache: true,
		Image: "memcached", Version: upstream.DefaultTag("memcached"), Images: []string{"memcached"},

		Scheme: "memcached", Port: 11211, NoPassword: true, Memory: 64 * api.MiB, Options: engine.CommonOptions(),

		Command: func(_ string, memory int64) []string {
			return []string{"memcached", "-m", strconv.FormatInt(memory*3/4, 10)}
		},
		Greeting: &engine.Greeting{Say: "version\r\n", Answer: engine.Line("VERSION")},
		Flags:    engine.Flags{Short: map[string]string{"-p": "port"}},

		Abilities: abilities(),
	}
}

func abilities() engine.Abilities {
	a := engine.Stateless()
	a.Console = engine.No("its image has no client program")
	a.Connections = a.Console
	a.Activity = a.Console
	a.Settings.Ability = engine.No("it takes only arguments")
	return a
}
