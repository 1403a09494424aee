package sim

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// cutOffWithTask starts a job on the first of two nodes, and cuts that node off from the servers.
func (b batch) cutOffWithTask(spec api.JobSpec, take time.Duration) api.JobID {
	b.drain(1, true)
	id := b.run("a", spec, 100, Tasks{Take: take})
	b.Run(30 * time.Second)
	b.drain(1, false)
	b.Isolate(string(b.nodes[0].id))
	return id
}

func TestTheOlderTryContinues(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{Parallel: 1}, 10*time.Minute)
	b.Run(5 * time.Minute)
	b.starts(id, 2)
	b.Heal()
	j := b.ends(id, 5*time.Minute, api.JobSucceeded)
	if b.starts(id, 2); j.Counts != (state.JobCounts{Succeeded: 1, Interrupted: 1}) || len(j.Tried) != 2 {
		t.Errorf("%+v, %+v", j.Counts, j.Tried)
	}
}

func TestATaskThatFinishedDuringACutCounts(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{}, 10*time.Minute)
	b.drain(1, true) // no other try can start
	b.Run(15 * time.Minute)
	b.Heal()
	j := b.ends(id, time.Minute, api.JobSucceeded)
	if b.starts(id, 1); j.Counts != (state.JobCounts{Succeeded: 1}) {
		t.Errorf("%+v", j.Counts)
	}
}

func TestTheYoungerTryStaysAfterAReboot(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{}, 10*time.Minute)
	b.Run(3 * time.Minute)
	b.nodes[0].kill()
	b.Heal()
	b.nodes[0].reboot()
	b.ends(id, 10*time.Minute, api.JobSucceeded)
	b.starts(id, 2)
}

func TestACancelledJobTakesNoTaskBack(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{}, time.Hour)
	b.Run(3 * time.Minute)
	b.do(state.StopJob{Job: id, Result: api.JobCancelled})
	b.ends(id, time.Minute, api.JobCancelled)
	b.Heal()
	b.Run(time.Minute)
	if len(b.nodes[0].procs) > 0 {
		t.Error("the task is still on its node")
	}
}

func TestAJobCanWaitLongerForASilentNode(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{LostAfter: time.Hour}, 10*time.Hour)
	b.Run(59 * time.Minute)
	b.starts(id, 1)
	b.Run(2 * time.Minute)
	b.starts(id, 2)
}

func TestATaskThatRunsAtMostOnceOutlastsACut(t *testing.T) {
	b := newBatch(t, 1, 2)
	id := b.cutOffWithTask(api.JobSpec{AtMostOnce: true}, 5*time.Minute)
	b.Run(90 * time.Second)
	b.Heal()
	b.ends(id, 5*time.Minute, api.JobSucceeded)
}
