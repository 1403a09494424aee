package sizing

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/capacity/jobs"
	"slipway/server/steps/pools"
)

// tasksMax is for how many tasks of a job one decision looks for room.
const tasksMax = 10_000

// Tasks returns the room that admitted tasks lack in a pool. Another node is no help for those with volumes.
func Tasks(v *state.View, pool api.PoolName, now time.Time) (rooms []pools.Room) {
	for _, w := range jobs.Admitted(v, now) {
		if w.Spec.PoolName() == pool && !w.Spec.LendsVolumes() {
			rooms = append(rooms, pools.Room{Ask: w.Spec.Scale.Ask, Count: min(w.Ready, tasksMax), For: w.Spec})
		}
	}
	return rooms
}
