package purge

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Step checks all deleted apps; there are few.
func Step(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	for d := range v.DeletedApps() {
		if due := d.Deleted.Add(api.KeptDeleted); in.Now.Before(due) {
			wake = steps.Sooner(wake, due)
			continue
		}
		purge := state.PurgeApp{ID: d.ID}
		for range d.Directories() {
			purge.Processes = append(purge.Processes, in.IDs.Process())
		}
		cmds = append(cmds, purge)
	}
	return cmds, wake
}
