package troubles

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// pools finds the pools whose provider fails, or whose nodes AWS does not take as targets.
func (s *search) pools() {
	problems := map[api.PoolName][]string{}
	for f := range s.v.Fleets() {
		if f.Manual {
			continue
		}
		if f.Problem != "" {
			problems[f.Pool] = append(problems[f.Pool], f.Problem)
		}
		if f.Failures > 0 && s.Now.Before(f.Next) {
			problems[f.Pool] = append(problems[f.Pool],
				fmt.Sprintf("consecutive new machines that never became ready: %d; next attempt at %s",
					f.Failures, stamp(f.Next)))
		}
		for _, m := range f.Machines {
			if m.Problem != "" && len(problems[f.Pool]) < namesMax {
				problems[f.Pool] = append(problems[f.Pool], fmt.Sprintf("machine %s: %s", m.ID, m.Problem))
			}
		}
	}
	if cloud, ok := s.v.Cloud(); ok {
		for _, targets := range cloud.Targets {
			if targets.Problem != "" {
				problems[targets.Pool] = append(problems[targets.Pool], "target groups: "+targets.Problem)
			}
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(problems)) {
		s.add(api.Trouble{
			Kind: api.TroublePool, Object: string(pool), State: "failed", Evidence: problems[pool],
			Summary: fmt.Sprintf("the provider for pool %s is failing", pool), Next: []string{command("", "rack", "pools")},
		})
	}
}
