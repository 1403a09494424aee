package migrate

import (
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// recordSharedVolumes lets the services whose copies already share a volume go on doing so. Before version 0.7, that
// needed no permission.
func recordSharedVolumes(_ Config, v *state.View) (commands []state.Command) {
	for s := range v.AllServices() {
		if releases.HasSeveralWriters(v, s.Key) {
			commands = append(commands, state.ShareVolumes{Key: s.Key, Allowed: true})
		}
	}
	return commands
}
