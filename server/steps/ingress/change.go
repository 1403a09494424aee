package ingress

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// wholeMax is up to how many targets the routes of an app are written as a whole when one of them changes. If there
// are more, only the change is written.
const wholeMax = 1000

// change returns the command that changes the routes of an app to want.
func change(v *state.View, app api.AppName, want []api.Route) state.Command {
	targets := 0
	for _, r := range want {
		targets += len(r.Targets)
	}
	if targets <= wholeMax {
		return state.SetRoutes{App: app, Routes: want}
	}
	cmd := state.ChangeRoutes{App: app}
	have := map[api.ServiceKey]api.Route{}
	for _, r := range v.Routes(app) {
		have[r.Key] = r
	}
	for _, r := range want {
		old := have[r.Key]
		delete(have, r.Key)
		added, gone := compare(r.Targets, old.Targets)
		cmd.Gone = append(cmd.Gone, gone...)
		r.Targets, old.Targets = nil, nil
		if len(added) == 0 && !same([]api.Route{r}, []api.Route{old}) {
			cmd.Put = append(cmd.Put, r)
		}
		for part := range slices.Chunk(added, perCommand) {
			r.Targets = part
			cmd.Put = append(cmd.Put, r)
		}
	}
	for key := range have {
		cmd.Drop = append(cmd.Drop, key.Service)
	}
	slices.Sort(cmd.Drop)
	return cmd
}

// compare returns the targets that are new or have moved, and the processes that are no longer targets.
func compare(want, have []api.Target) (added []api.Target, gone []api.ProcessID) {
	addr := make(map[api.ProcessID]string, len(have))
	for _, t := range have {
		addr[t.Process] = t.Addr
	}
	for _, t := range want {
		if addr[t.Process] != t.Addr {
			added = append(added, t)
		}
		delete(addr, t.Process)
	}
	for _, t := range have {
		if _, left := addr[t.Process]; left {
			gone = append(gone, t.Process)
		}
	}
	return added, gone
}
