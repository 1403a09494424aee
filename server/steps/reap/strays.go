package reap

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// rescuableProcesses returns the ended processes that stay because their nodes keep their strays. A service that
// crashes all week has thousands of these, so after the first day only those with the most data stay.
func rescuableProcesses(v *state.View, app api.AppName, now time.Time) map[api.ProcessID]bool {
	stay := map[api.ProcessID]bool{}
	for s := range v.Services(app) {
		older := map[api.ProcessID]api.Bytes{}
		for id := range s.Seen {
			p, ok := v.Process(id)
			if !ok {
				continue
			}
			for _, stray := range v.KeptStrays(p, now) {
				if now.Sub(p.Observed.Finished) < api.StraysKeptMin {
					stay[id] = true
				} else {
					older[id] += stray.Size
				}
			}
		}
		largest := slices.SortedFunc(maps.Keys(older), func(a, b api.ProcessID) int {
			return cmp.Or(cmp.Compare(older[b], older[a]), cmp.Compare(a, b))
		})
		for _, id := range largest[:min(len(largest), RecentPerService)] {
			stay[id] = true
		}
	}
	return stay
}
