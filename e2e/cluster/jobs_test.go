package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestAJobOutlivesANodeAndTheLeader: a tenth of the tasks fail at first, while a node and the leader lose their power.
// The logs on the nodes say what has really run.
func TestAJobOutlivesANodeAndTheLeader(t *testing.T) {
	need.Long(t)
	const tasks = 1000
	r := start(t, "", 3, 3)
	r.deploy("shop", 3)
	r.complete("shop", 3)
	load := r.loaded("shop", 3, 0)
	load.begun(r)
	defer load.end()
	var j api.JobInfo
	out, err := r.CLI(t.Context(), "jobs", "run", r.Source("work", ""), "-a", "shop", "--tasks", fmt.Sprint(tasks),
		"--parallel", "9", "--tries", "2", "--cpu", "50", "--memory", "32", "--detach", "--json", "--", "task").Output()
	if err != nil || json.Unmarshal(out, &j) != nil {
		t.Fatalf("%v: %s", err, out)
	}
	id := j.ID
	reach := func(succeeded int) {
		r.Await(fmt.Sprint(succeeded, " tasks"), 20*time.Minute, func() (string, bool) {
			j, err = r.Job(t.Context(), "shop", id)
			return fmt.Sprintf("%+v, %v", j, err), err == nil && (j.Succeeded >= succeeded || j.Status.Ended())
		})
	}
	reach(tasks / 5)
	load.unharmed("a job")
	node, leader := r.Nodes()[0], r.leader()
	finished, lost := j.SucceededTasks, time.Now()
	if err := node.PowerOff(); err != nil {
		t.Fatal(err)
	}
	if err := leader.PowerOff(); err != nil {
		t.Fatal(err)
	}
	r.Await("tasks that were lost", 3*time.Minute, func() (string, bool) {
		j, err = r.Job(t.Context(), "shop", id)
		return fmt.Sprintf("%+v, %v", j, err), err == nil && j.Interrupted > 0
	})
	if err := node.PowerOn(); err != nil {
		t.Fatal(err)
	}
	if err := leader.PowerOn(); err != nil {
		t.Fatal(err)
	}
	r.Settle()
	reach(tasks)
	r.Must("jobs", "wait", string(id), "-a", "shop")
	r.answers("shop")
	load.unharmed("the loss of a node and the leader", node.Name())
	r.checkTasks(j, finished, lost)
	t.Logf("%s", r.Must("jobs", "info", string(id), "-a", "shop"))
}

// checkTasks compares a job with what its tasks have printed. finished are those that had succeeded before a time.
func (r *rack) checkTasks(j api.JobInfo, finished string, before time.Time) {
	r.T.Helper()
	worked, last := map[int]int{}, map[int]time.Time{}
	err := r.Logs(r.T.Context(), api.LogQuery{App: j.App, Job: j.ID, Previous: true}, func(lines []api.LogLine) error {
		for _, l := range lines {
			if l.Task != nil && l.Text == fmt.Sprint("done ", *l.Task) {
				worked[*l.Task]++
				last[*l.Task] = l.At
			}
		}
		return nil
	})
	twice := 0
	for _, n := range worked {
		twice += n - 1
	}
	// Only a task whose result went down with the node may do its work again.
	if err != nil || len(worked) != j.Tasks || twice > j.Interrupted || j.Retried != (j.Tasks+9)/10 {
		r.T.Errorf("%d tasks have worked, %d twice; %v; %+v", len(worked), twice, err, j)
	}
	for part := range strings.SplitSeq(finished, ",") {
		var from, to int
		fmt.Sscanf(part+"-"+part, "%d-%d", &from, &to)
		for i := from; i <= to; i++ {
			if last[i].After(before) {
				r.T.Errorf("task %d had finished, and ran again at %s", i, last[i])
			}
		}
	}
	r.T.Logf("%d tasks have worked, %d of them twice; %d were interrupted", len(worked), twice, j.Interrupted)
}
