package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/scheduler"
	"slipway/server/capacity/jobs"
	"slipway/server/capacity/sizing"
	"slipway/server/steps"
	"slipway/server/steps/pools"
)

// batch is a rack with the apps a and b, and nodes of 4 cores.
type batch struct {
	*World
	t *testing.T
}

func newBatch(t *testing.T, servers, nodes int) batch {
	t.Parallel()
	w := NewCluster(1, servers, nodes)
	w.App("a")
	w.App("b")
	t.Cleanup(func() {
		if len(w.Broken()) > 0 {
			t.Errorf("broken: %q\n%s", w.Broken(), w.Trace())
		}
	})
	return batch{w, t}
}

func (b batch) do(c state.Command) {
	b.t.Helper()
	if err := b.Apply("ann", c).Err; err != nil {
		b.t.Fatal(err)
	}
}

func (b batch) run(app api.AppName, spec api.JobSpec, cpu api.MilliCPU, tasks Tasks) api.JobID {
	b.t.Helper()
	cmd := b.newJob(app, spec, api.Amount{CPU: cpu, Memory: api.MiB}, tasks)
	b.do(cmd)
	return cmd.Job.ID
}

func (b batch) job(id api.JobID) *state.Job {
	j, _ := b.State.View().Job(id)
	return j
}

func (b batch) until(id api.JobID, limit time.Duration, ok func(*state.Job) bool) *state.Job {
	b.t.Helper()
	if !b.RunUntil(limit, func(*state.View) bool { return ok(b.job(id)) }) {
		j := b.job(id)
		b.t.Fatalf("after %s the job is %s, %+v, %+v\n%s", limit, j.Status, j.Counts, j.Wait, b.Trace())
	}
	return b.job(id)
}

func (b batch) ends(id api.JobID, limit time.Duration, want api.JobStatus) *state.Job {
	b.t.Helper()
	j := b.until(id, limit, func(j *state.Job) bool { return j.Status.Ended() })
	if j.Status != want {
		b.t.Fatalf("the job is %s (%s), want %s", j.Status, j.Cause, want)
	}
	return j
}

// starts fails unless each task has had so many processes.
func (b batch) starts(id api.JobID, want int) {
	b.t.Helper()
	for i := range b.job(id).Spec.Tasks {
		if got := b.jobs[id].starts[i]; got != want {
			b.t.Fatalf("task %d has started %d times, want %d", i, got, want)
		}
	}
}

func (b batch) drain(node int, on bool) {
	b.do(state.UpdateNode{Node: b.nodes[node].id, Draining: &on})
}

func always(int, int) bool { return true }

func TestAFinishedJobStaysSoThroughRestarts(t *testing.T) {
	b := newBatch(t, 3, 2)
	b.nodes[1].kill()
	id := b.run("a", api.JobSpec{Tasks: 20}, 1000, Tasks{Take: time.Second})
	b.ends(id, 5*time.Minute, api.JobSucceeded)
	for p := range b.State.View().Processes() {
		t.Errorf("process %s is left", p.ID)
	}
	for _, s := range b.servers {
		s.compact()
		s.crash()
		s.restart()
	}
	b.nodes[1].reboot()
	b.Run(5 * time.Minute)
	b.starts(id, 1)
}

// TestADrainIsNoResult: the task exits with 0 on SIGTERM, on the only node.
func TestADrainIsNoResult(t *testing.T) {
	b := newBatch(t, 1, 1)
	id := b.run("a", api.JobSpec{Drain: time.Minute}, 100, Tasks{Take: 5 * time.Minute})
	b.Run(10 * time.Second)
	b.drain(0, true)
	j := b.until(id, 2*time.Minute, func(j *state.Job) bool { return j.Wait.Kind == api.WaitNode })
	if j.Counts != (state.JobCounts{Interrupted: 1}) || !strings.Contains(j.Wait.Text, "draining") {
		t.Errorf("%+v, %+v", j.Counts, j.Wait)
	}
	b.drain(0, false)
	b.ends(id, 6*time.Minute, api.JobSucceeded)
	b.starts(id, 2)
}

func TestTasksMayFinishInADrain(t *testing.T) {
	b := newBatch(t, 1, 1)
	soon := b.run("a", api.JobSpec{Tasks: 3}, 100, Tasks{Take: 4 * time.Minute})
	once := b.run("a", api.JobSpec{AtMostOnce: true}, 100, Tasks{Take: 10 * time.Minute})
	b.Run(10 * time.Second)
	b.drain(0, true)
	b.ends(soon, 5*time.Minute, api.JobSucceeded)
	b.ends(once, 10*time.Minute, api.JobSucceeded)
}

func TestALostNodeCostsNoTry(t *testing.T) {
	b := newBatch(t, 1, 2)
	b.drain(1, true)
	id := b.run("a", api.JobSpec{Tasks: 50}, 50, Tasks{Take: time.Minute})
	b.Run(10 * time.Second)
	b.drain(1, false)
	b.nodes[0].kill()
	b.ends(id, 3*time.Minute, api.JobSucceeded)
	b.starts(id, 2)
}

func TestAtMostOnceOnARemovedNode(t *testing.T) {
	b := newBatch(t, 1, 2)
	b.drain(1, true)
	id := b.run("a", api.JobSpec{AtMostOnce: true}, 50, Tasks{Take: time.Hour})
	b.Run(10 * time.Second)
	b.drain(1, false)
	b.nodes[0].kill()
	if b.Apply("ann", state.RemoveNode{Node: b.nodes[0].id}).Err == nil {
		t.Fatal("a node was removed while its task had no result")
	}
	j := b.ends(id, 3*time.Minute, api.JobFailed)
	b.do(state.RemoveNode{Node: b.nodes[0].id})
	b.Run(time.Minute)
	if b.starts(id, 1); !j.Failures[0].Unknown {
		t.Errorf("%+v", j.Failures)
	}
}

// TestMaxFailedStopsEveryProcessFirst: one of 5,000 tasks fails, while others start and more are placed.
func TestMaxFailedStopsEveryProcessFirst(t *testing.T) {
	b := newBatch(t, 1, 50)
	b.Run(5 * time.Second)
	id := b.run("a", api.JobSpec{Tasks: 15_000, MaxFailed: new(0)}, 40,
		Tasks{Take: time.Second, Fails: func(task, _ int) bool { return task == 100 }})
	b.until(id, time.Minute, func(j *state.Job) bool { return j.Counts.Running == 5000 })
	j := b.ends(id, time.Minute, api.JobFailed)
	for _, n := range b.nodes {
		for _, p := range n.procs {
			if p.l.Task && p.l.Exit == nil {
				t.Errorf("%s still runs", p.a.Process)
			}
		}
	}
	if j.Failed.String() != "100" || j.Counts.Running != 0 || j.Waiting() < 4000 {
		t.Errorf("%+v, failed: %s", j.Counts, j.Failed)
	}
}

// TestATaskHasOneResult: its process is reported as lost and as succeeded. The first report counts.
func TestATaskHasOneResult(t *testing.T) {
	for first, want := range map[string]state.JobCounts{"lost": {Succeeded: 1, Interrupted: 1}, "succeeded": {Succeeded: 1}} {
		t.Run(first, func(t *testing.T) {
			b := newBatch(t, 1, 2)
			id := b.run("a", api.JobSpec{}, 100, Tasks{Take: time.Minute})
			b.Run(10 * time.Second)
			b.jobs[id].worked[0] = true
			p := slices.Collect(b.State.View().TasksOf(b.job(id)))[0]
			reports := []state.Command{state.SetNodeStatus{Node: p.Node, Status: api.NodeDown},
				state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: {State: api.StateExited}})}
			if first == "succeeded" {
				slices.Reverse(reports)
			}
			b.do(reports[0])
			b.do(reports[1])
			b.Run(5 * time.Minute)
			if j := b.job(id); j.Status != api.JobSucceeded || j.Counts != want {
				t.Errorf("the job is %s, %+v", j.Status, j.Counts)
			}
			b.starts(id, 1+want.Interrupted)
		})
	}
}

func TestTriesOutliveLeaders(t *testing.T) {
	b := newBatch(t, 3, 1)
	id := b.run("a", api.JobSpec{Tries: 3}, 100, Tasks{Take: time.Second, Fails: always})
	for try := 1; try < 3; try++ {
		b.until(id, 2*time.Minute, func(j *state.Job) bool { return j.Counts.Retried == try && j.Wait.Kind == api.WaitPause })
		s := b.Leader()
		s.crash()
		b.after(5*time.Second, s.restart)
	}
	j := b.ends(id, 2*time.Minute, api.JobFailed)
	if b.starts(id, 3); j.Ended.Sub(j.Started) < 30*time.Second {
		t.Errorf("the pauses took only %s", j.Ended.Sub(j.Started))
	}
	b.do(state.RetryJob{Job: id})
	b.ends(id, 2*time.Minute, api.JobFailed)
	b.starts(id, 6)
}

func TestWhatFitsNowhereBlocksNothing(t *testing.T) {
	b := newBatch(t, 1, 1)
	huge := b.run("a", api.JobSpec{}, 64_000, Tasks{})
	var gpu api.JobID
	for range 3 {
		gpu = b.run("a", api.JobSpec{GPUs: 1}, 4000, Tasks{})
	}
	b.Run(5 * time.Minute)
	b.ends(b.run("a", api.JobSpec{}, 4000, Tasks{Take: time.Second}), 10*time.Second, api.JobSucceeded)
	for id, says := range map[api.JobID]string{huge: "not enough cpu", gpu: "has no gpu"} {
		if w := b.job(id).Wait; w.Kind != api.WaitNode || !strings.Contains(w.Text, says) {
			t.Errorf("%+v, want %q", w, says)
		}
	}
}

// TestALargeTaskDoesNotStarve: small jobs keep the node, or the queue, from ever being empty.
func TestALargeTaskDoesNotStarve(t *testing.T) {
	for name, q := range map[string]api.Queue{"node": {Name: "q"}, "queue": {Name: "q", CPU: 3500}} {
		t.Run(name, func(t *testing.T) {
			b := newBatch(t, 1, 1)
			b.do(state.PutQueue{Queue: q})
			small := func() { b.run("a", api.JobSpec{Queue: "q"}, 1000, Tasks{Take: 25 * time.Second}) }
			small()
			large := b.run("a", api.JobSpec{Queue: "q"}, 3500, Tasks{Take: time.Second})
			for range 12 {
				small()
				b.Run(10 * time.Second)
			}
			if j := b.job(large); j.Status != api.JobSucceeded || j.Started.Sub(j.Created) < time.Minute {
				t.Errorf("it is %s, since %s, %+v", j.Status, j.Started.Sub(j.Created), j.Wait)
			}
		})
	}
}

func TestAHugeJobIsOneSmallRecord(t *testing.T) {
	b := newBatch(t, 1, 1)
	id := b.run("a", api.JobSpec{Tasks: 100_000}, 64_000, Tasks{})
	b.Run(time.Second)
	commits := b.Commits
	b.do(state.StopJob{Job: id, Result: api.JobCancelled})
	record, _ := json.Marshal(b.job(id))
	if b.job(id).Status != api.JobCancelled || len(record) > 2000 || b.Commits > commits+2 {
		t.Errorf("%d commits for %s", b.Commits-commits, record)
	}
}

func TestAppsShareAndPrioritiesGoFirst(t *testing.T) {
	b := newBatch(t, 1, 2)
	b.do(state.PutQueue{Queue: api.Queue{Name: "urgent", Priority: 1}})
	work := Tasks{Take: time.Minute}
	first := b.run("a", api.JobSpec{Tasks: 200}, 1000, work)
	second, other := b.run("a", api.JobSpec{Tasks: 200}, 1000, work), b.run("b", api.JobSpec{Tasks: 200}, 1000, work)
	running := func(want ...int) {
		t.Helper()
		for i, id := range []api.JobID{first, second, other} {
			if got := b.job(id).Counts.Running; got != want[i] {
				t.Errorf("job %d runs %d tasks, want %d", i, got, want[i])
			}
		}
	}
	b.Run(90 * time.Second)
	running(4, 0, 4)
	b.run("a", api.JobSpec{Tasks: 200, Queue: "urgent"}, 1000, work)
	b.Run(time.Minute)
	running(0, 0, 0)
}

func TestTasksGiveWay(t *testing.T) {
	b := newBatch(t, 1, 2)
	web := Web(2, 50, 200)
	web.Priority = 50
	b.bare = true // it counts the room
	first(t, b.World, web)
	id := b.run("a", api.JobSpec{Tasks: 100}, 250, Tasks{Take: 10 * time.Minute})
	b.until(id, time.Minute, func(j *state.Job) bool { return j.Counts.Running == 30 })
	b.minimum[api.ServiceKey{App: "shop", Service: "web"}] = 2
	release := b.Release("shop", good, web)
	check(t, b.World, b.Await(b.Promote("shop", release), 30*time.Second), api.DeploySucceeded)
	clear(b.minimum)
	b.do(state.CreateProcess{Process: api.Process{ID: "poneoff", App: "shop", Service: "web", Kind: api.KindRun,
		Release: release, Ask: api.Amount{CPU: 2000}, Run: &api.RunSpec{}}})
	b.nodes[0].kill()
	b.Run(time.Minute)
	converge(t, b.World, time.Minute)
	if p, _ := b.State.View().Process("poneoff"); p.Node == "" {
		t.Errorf("the one-off waits: %s", p.Waiting)
	}
	if n := b.job(id).Counts; n.Failed+n.Retried > 0 || n.Interrupted == 0 {
		t.Errorf("%+v", n)
	}
}

func TestTasksCountTowardsTheQuota(t *testing.T) {
	b := newBatch(t, 1, 1)
	b.do(state.PutTeam{Team: api.Team{Name: "lab", Quota: api.Quota{CPU: new(api.MilliCPU(1000))}}, New: true})
	b.do(state.CreateApp{App: api.App{Name: "c", Team: "lab"}})
	id := b.run("c", api.JobSpec{Tasks: 6}, 400, Tasks{Take: time.Minute})
	b.Run(30 * time.Second)
	if j := b.job(id); j.Counts.Running != 2 || j.Wait.Kind != api.WaitQuota {
		t.Errorf("%+v, %+v", j.Counts, j.Wait)
	}
	b.ends(id, 4*time.Minute, api.JobSucceeded)
}

// TestEstimatesComeTrue: the second job has to wait for the first, and knows its time from an earlier one.
func TestEstimatesComeTrue(t *testing.T) {
	b := newBatch(t, 1, 2)
	work := Tasks{Take: time.Minute}
	first := b.run("a", api.JobSpec{Name: "x", Tasks: 40}, 1000, work)
	if e := jobs.Estimate(b.State.View(), b.job(first), b.Now); !e.End.IsZero() {
		t.Errorf("before any task has ended: %+v", e)
	}
	b.Run(90 * time.Second)
	second := b.run("a", api.JobSpec{Name: "x", Tasks: 12, Parallel: 4}, 1000, work)
	b.Run(time.Second)
	e := jobs.Estimate(b.State.View(), b.job(second), b.Now)
	j := b.ends(second, 20*time.Minute, api.JobSucceeded)
	if j.Started.Sub(e.Start).Abs() > 20*time.Second || j.Ended.Sub(e.End).Abs() > 20*time.Second {
		t.Errorf("it ran from %s to %s, the estimate was %+v", j.Started, j.Ended, e)
	}
}

func TestOnlyAdmittedTasksAskForMachines(t *testing.T) {
	b := newBatch(t, 1, 1)
	b.do(state.PutQueue{Queue: api.Queue{Name: "q", Tasks: 10}})
	for range 2 {
		b.run("a", api.JobSpec{Tasks: 1000, Queue: "q"}, 1000, Tasks{Take: time.Hour})
	}
	b.Run(10 * time.Second)
	b.run("b", api.JobSpec{Tasks: 100, GPUs: 1}, 100, Tasks{}) // no such node helps
	b.Run(time.Second)
	v := b.State.View()
	like, _ := v.Node(b.nodes[0].id)
	for add, want := range []int{106, 102, 100, 100} {
		trial := pools.Trial{Pool: api.DefaultPool, Rooms: sizing.Tasks(v, api.DefaultPool, b.Now), Add: add, Like: like}
		if got, err := sizing.Missing(v, trial, b.Now, api.NewIDs(1)); got != want || err != nil {
			t.Errorf("with %d more nodes, %d tasks lack room, want %d; %v", add, got, want, err)
		}
	}
}

func TestJobsEndAndGo(t *testing.T) {
	b := newBatch(t, 1, 1)
	late := b.run("a", api.JobSpec{Deadline: time.Minute}, 100, Tasks{Take: time.Hour})
	final := b.run("a", api.JobSpec{Tries: 3, FailOn: []int{1}}, 100, Tasks{Fails: always})
	deleted := b.run("b", api.JobSpec{Tasks: 100}, 100, Tasks{Take: time.Hour})
	b.ends(late, 2*time.Minute, api.JobFailed)
	b.starts(final, 1)
	b.do(state.DeleteApp{App: "b"})
	b.until(deleted, time.Minute, func(j *state.Job) bool { return j == nil })
	var snapshot bytes.Buffer
	if err := b.State.View().Encode(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := state.Decode(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	for age, want := range map[time.Duration]int{jobs.KeptFor - time.Hour: 0, jobs.KeptFor: 1} {
		if cmds, _ := jobs.Step(restored.View(), state.Everything(), steps.Input{Now: b.Now.Add(age)}); len(cmds) != want {
			t.Errorf("after %s: %+v", age, cmds)
		}
	}
}

func TestAJobWithAnImagePassesNoGate(t *testing.T) {
	b := newBatch(t, 1, 1)
	b.do(state.CreateApp{App: api.App{Name: "gated", Pipeline: &api.Pipeline{Approval: true}}})
	cmd := b.newJob("gated", api.JobSpec{}, api.Amount{}, Tasks{})
	cmd.Job.Build, cmd.Build = "BIMAGE", &api.Build{ID: "BIMAGE", App: "gated"}
	if err := b.Apply("ann", cmd).Err; err == nil || !strings.Contains(err.Message, "has gates") {
		t.Errorf("an image in an app with gates: %v", err)
	}
	if _, left := b.State.View().Build("BIMAGE"); left {
		t.Error("its build is left")
	}
}

// TestNodesGetAHugeJobInPortions: a plan that cannot place all tasks uses few nodes. Smaller jobs are spread.
func TestNodesGetAHugeJobInPortions(t *testing.T) {
	t.Parallel()
	s := statetest.New(t)
	for i := range 100 {
		id := fmt.Sprint("n", i)
		s.Must(state.RegisterNode{Node: api.Node{ID: api.NodeID(id), Name: id,
			Capacity:   api.Amount{CPU: 8000, Memory: api.GiB},
			Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()}}})
	}
	spec := &api.ServiceSpec{Name: "work", Batch: true, Scale: api.Scale{Ask: api.Amount{CPU: 1000}}}
	for ready, want := range map[int]int{80: 80, 400: 20, 1_000_000: 10} {
		w, on := &scheduler.Work{App: "a", Spec: spec, Ready: ready}, map[api.NodeID]bool{}
		scheduler.NewCluster(s.View()).Tasks(s.View(), []*scheduler.Work{w}, scheduler.Input{IDs: api.NewIDs(1), MovesMax: 80})
		for _, task := range w.On {
			on[task.Node] = true
		}
		if len(w.On) != 80 || len(on) != want {
			t.Errorf("%d of %d tasks are on %d nodes, want %d; %+v", len(w.On), ready, len(on), want, w.Wait)
		}
	}
}
