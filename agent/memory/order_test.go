package memory

import (
	"testing"

	"slipway/api"
	"slipway/runtime"
)

// process returns an assignment with an explicit size in MiB, or with the default size if that is 0.
func process(kind api.Kind, resource string, size, limit api.Bytes) *api.Assignment {
	a := &api.Assignment{Kind: kind, Ask: api.Amount{Memory: size * mib}}
	if size == 0 {
		a.Ask.Memory = defaultSize
	}
	a.Spec.Resource = resource
	a.Spec.Scale = api.Scale{Ask: a.Ask, MemoryLimit: limit * mib, Defaults: api.DefaultsOf(true, size == 0)}
	return a
}

func TestOOMScores(t *testing.T) {
	pooler := process(api.KindService, "", 0, 0)
	pooler.Spec.PoolerOf = "database"
	for name, c := range map[string]struct {
		process *api.Assignment
		want    int
	}{
		"default size":                {process(api.KindService, "", 0, 0), 700},
		"explicit size":               {process(api.KindService, "", 200, 0), 300},
		"limit at the size":           {process(api.KindService, "", 200, 200), 300},
		"limit above the size":        {process(api.KindService, "", 200, 400), 600},
		"size of nearly all the node": {process(api.KindService, "", 1900, 0), 100},
		"task":                        {process(api.KindTask, "", 0, 0), 575},
		"timer run":                   {process(api.KindTimer, "", 0, 0), 575},
		"restore":                     {process(api.KindRun, "postgres", 0, 0), 575},
		"one-off with a size":         {process(api.KindRun, "", 200, 0), 175},
		"database":                    {process(api.KindService, "postgres", 0, 0), 100},
		"database with a size":        {process(api.KindService, "postgres", 200, 0), 100},
		"standby":                     {process(api.KindStandby, "postgres", 0, 0), 100},
		"pooler":                      {pooler, 100},
	} {
		u := UserOf(c.process, runtime.Stats{})
		if got := u.OOMScore(2000 * mib); got != c.want {
			t.Errorf("%s: score %d, want %d", name, got, c.want)
		}
		if got := u.OOMScore(0); got < runtime.OOMScore || got > 1000 {
			t.Errorf("%s: score %d on a node without capacity", name, got)
		}
	}
}

func TestWhichOfTwoIsKilled(t *testing.T) {
	using := func(a *api.Assignment, used, cached api.Bytes) User {
		return UserOf(a, runtime.Stats{Resident: used * mib, Memory: (used + cached) * mib})
	}
	app := process(api.KindService, "", 0, 0)
	restore := process(api.KindRun, "postgres", 0, 0)
	oneOff := process(api.KindRun, "", 0, 0)
	burstable := process(api.KindService, "", 700, 1400)
	for name, c := range map[string]struct{ killed, spared User }{
		"a leak beside a restore":         {using(app, 348, 0), using(restore, 32, 0)},
		"an app beside a larger one-off":  {using(app, 50, 0), using(oneOff, 200, 0)},
		"a one-off that leaks":            {using(oneOff, 300, 0), using(app, 50, 0)},
		"cached files do not count":       {using(app, 100, 0), using(app, 30, 400)},
		"nor do they exceed a size":       {using(app, 20, 0), using(burstable, 690, 400)},
		"only use beyond the size counts": {using(app, 100, 0), using(burstable, 750, 0)},
		"far beyond the size":             {using(burstable, 900, 0), using(app, 100, 0)},
		"a build beside a large app":      {User{Class: Build, Used: 60 * mib}, using(app, 500, 0)},
	} {
		for _, users := range [][]User{{c.killed, c.spared}, {c.spared, c.killed}} {
			if got := victims(users, 1536*mib)[0]; got != c.killed {
				t.Errorf("%s: killed %+v", name, got)
			}
		}
	}
}
