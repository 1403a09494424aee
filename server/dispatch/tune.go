package dispatch

import (
	"cmp"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
)

// tune sizes the server of a resource to the memory of its process. command is that of the release: a one-off with
// another one is no server.
func tune(a *api.Assignment, command []string) {
	if a.Spec.Resource == "" || !slices.Equal(a.Command, command) {
		return
	}
	tuned, env := manifest.Tune(&a.Spec, command, cmp.Or(a.Spec.Scale.MemoryLimit, a.Ask.Memory))
	a.Command = tuned
	maps.Copy(a.Env, env)
}
