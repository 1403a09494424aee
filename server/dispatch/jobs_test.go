package dispatch

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// batchRack has the nodes s0, s1, …, a release with the service web, and the jobs JONE and JTWO of that service.
type batchRack struct {
	*statetest.Rack
	t *testing.T
}

func newBatchRack(t *testing.T, nodes int) batchRack {
	r, web := batchRack{statetest.NewWith(t, statetest.Options{Tick: time.Hour}), t}, api.ServiceSpec{Name: "web"}
	r.must(state.CreateApp{App: api.App{Name: "shop"}})
	r.must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	r.must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{web}}})
	for i := range nodes {
		id := fmt.Sprint("s", i)
		r.must(state.RegisterNode{Node: api.Node{ID: api.NodeID(id), Name: id, Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	}
	for _, id := range []api.JobID{"JONE", "JTWO"} {
		j := state.NewJob(id, "shop", api.JobSpec{Tasks: 10_000, Tries: 2}, &web)
		j.Release = "R1"
		r.must(state.CreateJob{Job: j})
	}
	return r
}

// must applies a command, an hour after the one before.
func (r batchRack) must(c state.Command) raftstore.Update {
	r.t.Helper()
	res := r.Must(c)
	return raftstore.Update{View: r.View(), Changes: res.Changes}
}

func (r batchRack) placeCopy(node api.NodeID) raftstore.Update {
	k := api.ServiceKey{App: "shop", Service: "web"}
	r.must(state.SetWant{Key: k, Want: []api.Want{{Release: "R1", Count: 1}}})
	return r.must(state.ApplyPlan{Place: []api.Group{{Key: k, Release: "R1", Copies: []api.Copy{{ID: "pcopy", Slot: 1, Node: node}}}}})
}

// withParameters gives each job a value of its own, and variables with the names of those of the rack.
type withParameters struct{ plain }

func (withParameters) Job(j *state.Job) (api.JobSecrets, error) {
	return api.JobSecrets{Command: []string{string(j.ID)}, Env: map[string]string{"OF": `"` + string(j.ID), taskVariable: "no"}}, nil
}

// TestTasksShareATemplateAndNothingElse: the cache gives each task and copy what it would get without one.
func TestTasksShareATemplateAndNothingElse(t *testing.T) {
	r := newBatchRack(t, 1)
	r.placeCopy("s0")
	r.must(state.StartTasks{Job: "JONE", On: []api.Assign{{Process: "pa", Node: "s0"}, {Process: "pb", Node: "s0"}}})
	r.must(state.StartTasks{Job: "JTWO", On: []api.Assign{{Process: "pd", Node: "s0"}}})
	r.must(state.Reporting("s0", map[api.ProcessID]api.ProcessStatus{"pa": {State: api.StateExited, ExitCode: 1}}))
	r.must(state.StartTasks{Job: "JONE", On: []api.Assign{{Process: "psecond", Node: "s0"}, {Process: "pz", Node: "s0"}}})
	r.must(state.SetDesired{Moves: []state.DesiredMove{{Process: "pz", Desired: api.DesiredStop}}})
	cache := new(assignmentCache)
	for p := range r.View().Processes() {
		doc, err := cache.appendAssignment(nil, r.View(), p, withParameters{})
		if err != nil {
			t.Fatal(err)
		}
		whole, _ := assignment(r.View(), p, withParameters{})
		want, _ := pb.Unmarshal[api.Assignment](pb.Marshal(whole))
		got, err := pb.Unmarshal[api.Assignment](doc)
		if err != nil || !reflect.DeepEqual(got, want) || p.ID == "psecond" && got.Env[tryVariable] != "2" {
			t.Errorf("%s gets %s, %v; want %s", p.ID, doc, err, pb.Marshal(want))
		}
	}
	if len(cache.kept) != 3 {
		t.Errorf("%d templates for two jobs and a service", len(cache.kept))
	}
}

// TestCopiesPassTasks: a copy, and the stop of a task, do not wait until all nodes have been told of their tasks.
func TestCopiesPassTasks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const nodes = 3 * int(aheadMax/assignedCost)
		r, s := newBatchRack(t, nodes), New(Config{})
		all := addSessions(s, nodes)
		_, updates := startPacer(t, s, r.View())
		defer close(updates)
		told := func() (n int) {
			synctest.Wait()
			for _, c := range all {
				if c.stale.Load() && len(c.wake) > 0 {
					n++
				}
			}
			return n
		}
		start := state.StartTasks{Job: "JONE"}
		for i, c := range all {
			start.On = append(start.On, api.Assign{Process: api.ProcessID(fmt.Sprintf("p%05d", i)), Node: c.node})
		}
		s.storing.Store(storingMax + 1)
		updates <- r.must(start)
		time.Sleep(wakeMax / 2) // virtual
		if n := told(); n != batch(assignedCost) {
			t.Errorf("while the log is behind, %d nodes are told of tasks", n)
		}
		s.storing.Store(0)
		time.Sleep(2 * time.Millisecond) // virtual
		updates <- r.placeCopy(all[nodes-1].node)
		updates <- r.must(state.SetDesired{Moves: []state.DesiredMove{{Process: start.On[nodes-2].Process, Desired: api.DesiredStop}}})
		if n := told(); n > nodes/2 || !all[nodes-1].stale.Load() || !all[nodes-2].stale.Load() {
			t.Errorf("with %d nodes told, the copy or the stop waits", n)
		}
		before := told()
		time.Sleep(yieldFor / 2) // virtual
		if n, share := told()-before, int(yieldFor/2/yieldShare/assignedCost); n == 0 || n > share+batch(assignedCost) {
			t.Errorf("while a copy starts, %d nodes are told of tasks; their share is %d", n, share)
		}
		time.Sleep(yieldFor/2 + yieldShare*batchWork + 3*aheadMax) // virtual
		if n := told(); n != nodes {
			t.Errorf("%d of %d nodes were told", n, nodes)
		}
	})
}
