package troubles_test

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

func TestWhatIsMeantIsNoTrouble(t *testing.T) {
	for name, story := range map[string][]string{
		"first start":       {"release v1 web=2 resource-db=1 behave=(boot=4s)", "promote v1"},
		"rollout":           {"release v1 web=2", "promote v1", "release v2 web=3", "promote v2"},
		"singleton":         {"release v1 web=1 singleton", "promote v1", "release v2 web=1 singleton", "promote v2", "restart web"},
		"count 0":           {"release v1 web=2", "promote v1", "scale web=0", "scale web=2"},
		"asleep":            {"release v1 web=1 idle", "promote v1", "sleep web", "wake web"},
		"service removed":   {"release v1 web=1 worker=1", "promote v1", "release v2 web=1", "promote v2"},
		"copy stopped":      {"release v1 web=1", "promote v1", "stop web 1"},
		"node drained":      {"release v1 web=2", "promote v1", "drain n1"},
		"cancelled":         {"release v1 web=1", "promote v1", "release v2 web=1 behave=(boot=25s)", "promote v2", "cancel"},
		"app being deleted": {"release v1 web=1", "promote v1", "delete"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, "node n1 n2")
			for _, line := range story {
				r.do(line)
				r.stays(20 * time.Second)
			}
			r.skip(time.Hour)
			r.want()
		})
	}
}

func TestPauseIsNoTrouble(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1", "promote v1", "run 20s")
	r.apply(state.PauseApp{App: "shop"})
	r.stays(10 * time.Second)
	r.skip(time.Hour)
	r.want()
}

func TestCrashLoopIsOneTrouble(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1", "promote v1", "run 20s")
	first := r.Now()
	for range 2 { // these may be bad luck
		r.crash(r.copyOf("web", 1))
		r.says(r.want("service/shop/web down")[0], "0 of 1", "code 7", "last line: panic: no database")
		r.do("run 20s")
		r.want()
	}
	for range 3 {
		p := r.copyOf("web", 1)
		r.crash(p)
		for range 300 {
			if list := r.find(); len(list) != 1 || list[0].Key != "service/shop/web" || !list[0].Since.Equal(first) {
				t.Fatalf("at %s: %+v", r.Now(), list)
			}
			r.do("run 100ms")
		}
		r.says(r.want("service/shop/web crashing")[0], "1 of 1", "code 7", "last line: panic: no database",
			"slipway why web -a shop", "slipway logs --process "+string(p.ID))
	}
	r.says(r.find()[0], "copy 1 has crashed 5 times")
	r.skip(3 * time.Minute)
	r.want()
}

func TestFailedStartsAreOverWhenACopyIsReady(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1", "promote v1", "run 20s", "stop web 1")
	for failed := 0; failed < 4; r.do("run 1ms") {
		for p := range r.State.View().ProcessesOf(api.ServiceKey{App: "shop", Service: "web"}) {
			if p.Live() && p.Node != "" && p.Observed.Started.IsZero() {
				o := api.ProcessStatus{State: api.StateFailed, Finished: r.Now(), Message: "the volume is missing"}
				r.apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
				failed++
			}
		}
	}
	r.says(r.want("service/shop/web down")[0], "the volume is missing")
	r.do("run 40s")
	r.want()
}

func TestSlowCrashLoop(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=2", "promote v1", "run 20s")
	for range 3 {
		r.skip(40 * time.Minute)
		r.want()
		r.crash(r.copyOf("web", 2))
		r.do("run 10s")
	}
	r.skip(40 * time.Minute)
	r.want("service/shop/web crashing")
	r.do("release v2 web=2", "promote v2", "run 40s") // the correction
	r.want()
}

func TestOneCrashOfEachCopyIsNoLoop(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=4", "promote v1", "run 20s")
	for slot := 1; slot <= 4; slot++ {
		r.crash(r.copyOf("web", slot))
		r.stays(5 * time.Second)
	}
}

func TestRestartAfterAnOldCrashIsNoTrouble(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 singleton", "promote v1", "run 20s")
	r.crash(r.copyOf("web", 1))
	r.do("run 20s", "restart web")
	r.stays(20 * time.Second)
}

func TestDatabaseCausesTheTroubleOfItsService(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 resource-db=1 links=(db)", "promote v1", "run 40s")
	r.crash(r.copyOf("resource-db", 1))
	r.crash(r.copyOf("web", 1))
	list := r.want("database/shop/db down", "service/shop/web down < database/shop/db")
	r.says(list[0], "db is down", "slipway why resource-db -a shop")
	r.do("run 20s")
	r.want()
}

func TestUnhealthyCopy(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=2", "promote v1", "run 20s")
	report := func(slot int, health api.HealthState, probe *api.ProbeResult) {
		p := r.copyOf("web", slot)
		o := p.Observed
		o.Health, o.Probe = health, probe
		r.apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
		r.do("run 1s")
	}
	probe := &api.ProbeResult{Kind: "health", Target: "GET /", Status: 500, Failures: 3, At: r.Now()}
	report(1, api.HealthUnhealthy, probe)
	r.says(r.want("service/shop/web degraded")[0], "1 of 2", "returned status 500")
	report(2, api.HealthUnhealthy, probe)
	r.want("service/shop/web down")
	report(1, api.HealthHealthy, nil)
	report(2, api.HealthHealthy, nil)
	r.want()
}

func TestNoRoom(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 mem=3000", "promote v1", "run 20s", "scale web=2", "run 1s")
	r.says(r.want("service/shop/web degraded")[0], "1 of 2", "memory", "slipway nodes explain web -a shop")
	r.do("node n2", "run 5s")
	r.want()
}

func TestStartThatNeverEnds(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=0 behave=(never)", "promote v1", "run 5s", "scale web=1")
	r.stays(10 * time.Second)
	r.skip(6 * time.Minute)
	r.says(r.want("service/shop/web down")[0], "connection refused")
	r.do("scale web=0", "run 5s")
	r.want()
}

func TestLongWatchIsNoTrouble(t *testing.T) {
	r := newRack(t, "node n1", "release v1 worker=0", "promote v1", "run 5s")
	r.deploy(func(next *api.Release) { next.Services[0].Watch = 10 * time.Minute })
	r.do("scale worker=1", "run 5s")
	r.skip(9 * time.Minute)
	r.want()
}

func TestLostNodeIsTheCause(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 worker=1", "promote v1", "run 20s", "down n1", "run 40s")
	list := r.want("node/n1 away", "service/shop/web degraded < node/n1", "service/shop/worker degraded < node/n1")
	r.says(list[0], "slipway nodes info n1", "slipway nodes remove n1")
	r.do("node n2", "cordon n2", "run 40s") // a witness, which does not reach it either
	r.want("node/n1 away", "service/shop/web down < node/n1", "service/shop/worker down < node/n1")
	r.do("uncordon n2", "run 20s")
	r.want("node/n1 away")
	r.do("up n1", "run 1s")
	r.want()
}

func TestAServiceWhoseSuccessorDoesNotStartIsDown(t *testing.T) {
	for _, option := range []string{"singleton", "bounds=0/100"} {
		r := newRack(t, "node n1", "release v1 web=1 "+option, "promote v1", "run 20s",
			"release v2 web=1 behave=(never) "+option, "promote v2")
		r.stays(time.Minute)
		r.do("run 5s")
		r.says(r.want("service/shop/web down")[0], "0 of 1", "connection refused")
	}
}

func TestAServiceCanBeDownBeforeADeploymentRemovesIt(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 worker=1", "promote v1", "run 20s",
		"release v2 web=1 behave=(never)", "promote v2", "run 20s")
	r.crash(r.copyOf("worker", 1))
	r.want("service/shop/worker down")
	r.do("run 5s")
	r.want()
}
