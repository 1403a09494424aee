package sim

import (
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/control"
)

// drain is the drain of a node. With reboot, the machine restarts once it is empty.
type drain struct {
	node     *node
	deadline time.Time
	reboot   bool
	// standbys has the copies of the database from before the drain.
	standbys []int32
}

func (r *busyRack) beginDrain() *drain {
	d := &drain{node: r.w.nodes[r.w.pick(r.nodes)], reboot: r.w.pick(2) == 0, standbys: r.databaseCopies()}
	if r.w.pick(3) == 0 {
		d.deadline = r.w.Now.Add(30 * time.Second)
	}
	r.must(state.UpdateNode{Node: d.node.id, Draining: new(true), Deadline: d.deadline})
	return d
}

// databaseCopies returns the generations of the primary and its standbys.
func (r *busyRack) databaseCopies() []int32 {
	record := recordOf(r.view())
	all := []int32{record.Current.Number}
	for _, s := range record.Standbys {
		all = append(all, s.Number)
	}
	slices.Sort(all)
	return all
}

// left returns the processes on a node. Timers come and go.
func (r *busyRack) left(d *drain) []*api.Process {
	return slices.DeleteFunc(slices.Collect(r.view().ProcessesOn(d.node.id)),
		func(q *api.Process) bool { return q.Kind == api.KindTimer })
}

// finishDrain waits until a node is empty. Whenever the drain is stuck, it checks that the app still works, and removes
// the blocker that the rack names.
func (r *busyRack) finishDrain(d *drain) {
	empty := func() bool { return len(r.left(d)) == 0 }
	for round := 0; !r.runUntil(r.drainTime(), empty); round++ {
		switch remedy := r.remedy(d); {
		case remedy == nil || round > 4:
			r.w.fail("the drain of %s does not end, and names no true blocker: %+v", d.node.id, r.plan(d))
		case round == 0:
			r.checkAppWorks()
		default:
			remedy()
		}
	}
	if d.reboot && len(r.w.broken) == 0 {
		d.node.kill()
		r.run(time.Duration(5+r.w.pick(180)) * time.Second)
		d.node.reboot()
		r.run(5 * time.Second)
	}
	r.must(state.UpdateNode{Node: d.node.id, Draining: new(false)})
	r.awaitWhole()
	if now := r.databaseCopies(); r.standbys && len(r.w.nodes) == 3 && !slices.Equal(now, d.standbys) {
		r.w.fail("the database had the copies %v before the drain, and has %v now", d.standbys, now)
	}
}

// drainTime is how long a drain may take without a blocker.
func (r *busyRack) drainTime() time.Duration {
	if r.slowWorker {
		return longGrace + promptly
	}
	return promptly
}

func (r *busyRack) plan(d *drain) api.DrainPlan {
	inspector := control.Inspector{View: r.view(), Scheduler: server.Planner{}, Now: r.w.Now, IDs: api.NewIDs(1)}
	plan, err := inspector.PlanDrain(d.node.id)
	if err != nil {
		r.w.fail("the drain of %s has no plan: %v", d.node.id, err)
	}
	return plan
}

// remedy returns what a person would do after reading why a drain waits; nil if none of the reasons is true.
func (r *busyRack) remedy(d *drain) func() {
	for _, m := range r.plan(d).Moves {
		for q := range r.view().ProcessesOfApp(busyApp) {
			isOneOff := q.Live() && q.Kind == api.KindRun && q.Run.Hook == ""
			usesData := m.Service != "resource-db" || !r.standbys // a switch to a standby does not wait for clients
			if isOneOff && (m.Process == q.ID || usesData && strings.Contains(m.Reason, string(q.ID))) {
				return func() { r.must(state.StopProcess{Process: q.ID, Cause: api.StopRequested}) }
			}
		}
		if m.Wait != "" && r.lacksRoom(m.Service) {
			return r.addNode
		}
	}
	return nil
}

// checkAppWorks checks that the app can run its timer and deploy.
func (r *busyRack) checkAppWorks() {
	since := r.w.Now
	ran := func() bool {
		return slices.ContainsFunc(slices.Collect(r.view().ProcessesOfApp(busyApp)), func(q *api.Process) bool {
			return q.Kind == api.KindTimer && q.Created.After(since) && q.Observed.State == api.StateExited &&
				q.Desired == api.DesiredRun
		})
	}
	if !r.runUntil(6*time.Minute, ran) && !r.lacksRoom("web") {
		r.w.fail("the timer has not run for six minutes")
	}
	r.deploy(r.build(good), false)
	r.awaitDeployments()
}
