package recovery

import (
	"net/http/httptest"
	"testing"

	"slipway/api"
	"slipway/e2e/s3"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// TestOpenJobsComeBackEnded: no task starts by itself, results stay, and a retry runs exactly the rest.
func TestOpenJobsComeBackEnded(t *testing.T) {
	web := httptest.NewServer(s3.New("backups", "ann", "secret"))
	defer web.Close()
	m := newMemory(t)
	create := func(id, after api.JobID, spec api.JobSpec, running ...api.ProcessID) {
		j := state.NewJob(id, "shop", spec, &api.ServiceSpec{Name: "work"})
		j.Release, j.After = "R1", after
		m.Must(state.CreateJob{Job: j})
		for _, p := range running {
			m.Must(state.StartTasks{Job: id, On: []api.Assign{{Process: p, Node: "old"}}})
		}
	}
	create("JHALF", "", api.JobSpec{Tasks: 4}, "pa", "pb")
	create("JONCE", "", api.JobSpec{AtMostOnce: true}, "pc")
	create("JDONE", "", api.JobSpec{}, "pd")
	create("JSTOPS", "", api.JobSpec{}, "pe")
	create("JWAITS", "", api.JobSpec{})
	create("JAFTERHALF", "JHALF", api.JobSpec{})
	create("JAFTERWAITS", "JWAITS", api.JobSpec{})
	m.Must(state.StopJob{Job: "JSTOPS", Result: api.JobCancelled},
		state.Reporting("old", map[api.ProcessID]api.ProcessStatus{"pa": {State: api.StateExited}, "pd": {State: api.StateExited}}))

	store, _ := m.View().BackupStore()
	f := &Found{Exported: raftstore.Exported{State: m.State()}, at: place{openBucket(t, web.URL, "", "secret"), "c1", "first"}}
	if err := f.Begin(t.Context(), *store, "2-b", 1, false); err != nil || len(f.Notes) > 0 {
		t.Fatalf("%v, %q", err, f.Notes)
	}
	job := func(id api.JobID) *state.Job { j, _ := m.View().Job(id); return j }
	for id, want := range map[api.JobID]api.JobStatus{
		"JHALF": api.JobFailed, "JONCE": api.JobFailed, "JDONE": api.JobSucceeded, "JSTOPS": api.JobCancelled,
		"JWAITS": api.JobFailed, "JAFTERHALF": api.JobFailed, "JAFTERWAITS": api.JobSkipped,
	} {
		if j := job(id); j.Status != want || want == api.JobFailed && j.Cause != interrupted {
			t.Errorf("%s is %s (%s), want %s", id, j.Status, j.Cause, want)
		}
	}
	if failures := job("JONCE").Failures; len(failures) != 1 || !failures[0].Unknown {
		t.Errorf("a task with rerun: false: %+v", failures)
	}

	m.Must(node("new"), state.RetryJob{Job: "JHALF"})
	if j := job("JHALF"); j.Todo.String() != "1-3" || j.Counts.Succeeded != 1 {
		t.Errorf("a retry runs %s, after %+v", j.Todo, j.Counts)
	}
	m.Must(state.StartTasks{Job: "JHALF", On: []api.Assign{{Process: "pf", Node: "new"}}})
}
