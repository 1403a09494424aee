package bubble

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
)

var operatorSeed = flag.Uint64("operator-seed", 1, "the first seed of TestAnOperatorsYear")

const (
	// rebootTime is longer than a lease.
	rebootTime = 90 * time.Second
	// moveMax is how long a copy without data may take to leave a node that is being drained. It starts in 8 seconds.
	moveMax = time.Minute
	// agedAfter is how long a leader must have led before its rack counts as established.
	agedAfter = 11 * time.Minute
)

// operator maintains a rack with three nodes, and one or three servers on machines of their own.
type operator struct {
	*serverGroup
	witness *witness
	rand    *rand.Rand

	drained  string          // the node of the current chore; "" for none
	releases []api.ReleaseID // of the shop, whose deployments have succeeded
	data     []savedData
}

// chore is one month's maintenance. It happens during a job, a timer run and a deployment.
type chore struct {
	name   string
	do     func(*operator)
	during releaseKind // "" lets the seed choose
}

// TestAnOperatorsYear does twelve months' maintenance on one rack, in an order drawn from a seed. Whatever the drain's
// preview or the list of risks has not announced must not happen. At the end, every release that once ran is rolled
// back to, and every listed backup is restored.
//
// The quiet weeks between the chores are left out, because virtual time costs CPU: the year takes about an hour and a
// half. So the rack ages by its history and by the term of its leader, but nothing expires. TestAYearOnASmallServer
// covers the calendar.
func TestAnOperatorsYear(t *testing.T) {
	need.Time(t)
	for n := range uint64(need.Size(1, 6)) {
		seed := *operatorSeed + n
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			dir := t.TempDir()
			virtual.Test(t, func(t *testing.T) {
				r := &rack{t: t, ctx: t.Context(), dir: dir, listeners: map[string]listener{},
					machines: map[string]*machine{}, cloud: awsfake.New(time.Now), ledger: newLedger()}
				o := &operator{serverGroup: &serverGroup{rack: r}, witness: &witness{rack: r},
					rand: rand.New(rand.NewPCG(seed, 0))}
				defer o.shutDown()
				o.addServer(false)
				for _, name := range []string{"n1", "n2", "n3"} {
					defer o.newNode(name).shutDown()
				}
				for _, m := range o.machines {
					m.startAgent()
				}
				o.awaitNodes(3)
				o.liveYear()
			})
		})
	}
}

func (o *operator) newNode(name string) *machine {
	m := newMachine(o.rack, name)
	m.configure = func(cfg *agent.Config) {
		conn := cfg.Server.(*client.Conn)
		cfg.Runtime = registryEngine{guarded{m.engine, m}, o.serverGroup}
		cfg.Servers = func(list *pb.Servers) {
			var addrs []string
			for _, s := range list.GetServer() {
				addrs = append(addrs, s.GetAddr())
			}
			conn.SetServers(addrs)
		}
	}
	return m
}

// plan returns the chores of a year. The rack grows from one server to three, and shrinks again.
func (o *operator) plan() []chore {
	alone := []chore{
		{name: "the only server reboots", do: (*operator).rebootServer},
		{name: "the only server crashes", do: (*operator).crashServer},
		{name: "the only server is replaced over a slow link", do: (*operator).replaceServer},
	}
	three := []chore{
		{name: "one of three servers reboots", do: (*operator).rebootServer},
		{name: "a dead server is replaced", do: (*operator).replaceDeadServer},
	}
	long := []releaseKind{stuckRelease, hookedRelease}
	o.rand.Shuffle(len(long), func(i, j int) { long[i], long[j] = long[j], long[i] })
	services := []string{"shop/resource-orders", "office/files", "office/clock", "low/web"}
	other := services[o.rand.IntN(len(services))]
	for _, c := range []chore{
		{"the node of shop/web is drained", func(o *operator) { o.drainAndReboot("shop/web") }, long[0]},
		{"the node of shop/web reboots", func(o *operator) { o.rebootNode("shop/web") }, long[1]},
		{"the node of high/web is drained", func(o *operator) { o.drainAndReboot("high/web") }, ""},
		{"the node of " + other + " is drained", func(o *operator) { o.drainAndReboot(other) }, ""},
	} {
		if o.rand.IntN(3) > 0 { // three servers cost more CPU
			alone = append(alone, c)
		} else {
			three = append(three, c)
		}
	}
	for _, list := range [][]chore{alone, three} {
		o.rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	}
	return slices.Concat(alone, []chore{
		{name: "two servers join", do: (*operator).grow},
		{name: "a server of an aged rack is replaced over a slow link", do: (*operator).replaceServerLater},
	}, three, []chore{{name: "two servers leave", do: (*operator).shrink}})
}

func (o *operator) liveYear() {
	o.installApps()
	began := time.Now()
	stop := o.witness.watch()
	defer stop()
	for month, c := range o.plan() {
		if c.during == "" {
			c.during = []releaseKind{plainRelease, hookedRelease, stuckRelease}[o.rand.IntN(3)]
		}
		name := fmt.Sprintf("month %d, in which %s during %s", month+1, c.name, c.during)
		o.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), name)
		if found := o.liveMonth(c); len(found) > 0 {
			o.t.Errorf("%s:\n%s", name, strings.Join(found, "\n"))
		}
	}
	if missed := o.witness.missedTicks(began); len(missed) > 0 {
		o.t.Errorf("the timer tick did not run at %s", missed)
	}
	o.rollBackToEveryRelease()
	restored := o.restoreEveryBackup()
	o.t.Logf("rolled back to %d releases and restored %d backups, after %s", len(o.releases), restored,
		time.Since(began).Round(time.Minute))
}

// liveMonth does a chore while the rack is busy, and returns what has gone wrong.
func (o *operator) liveMonth(c chore) (found []string) {
	o.addDataAndBackUp()
	job, err := o.RunJob(o.ctx, "office", api.JobRequest{Name: "report"})
	o.must(nil, err)
	o.must(o.RunTimer(o.ctx, "office", "bill"))
	d := o.beginShop(c.during)
	wait(2*time.Second + time.Duration(o.rand.IntN(8000))*time.Millisecond)

	o.drained = ""
	c.do(o)

	if c.during == stuckRelease {
		_, _ = o.CancelDeployment(o.ctx, "shop") // it may have failed by itself
	}
	d = o.outcome(d)
	if d.Status == api.DeploySucceeded {
		o.releases = append(o.releases, d.Release)
	} else if c.during != stuckRelease && !o.hookWasAnnounced(d) {
		found = append(found, fmt.Sprintf("the deployment is %s: %s", d.Status, d.Cause))
	}
	o.awaitCalm()
	if job, err = o.Job(o.ctx, "office", job.ID); err != nil || job.Status != api.JobSucceeded {
		found = append(found, fmt.Sprintf("the job is %s: %s (%v)", job.Status, job.Cause, err))
	}
	return append(found, o.witness.surprises(o.drained)...)
}

// hookWasAnnounced reports whether the hook of a deployment was known to end with its machine.
func (o *operator) hookWasAnnounced(d api.Deployment) bool {
	hooks := o.witness.containers(func(c *container) bool { return c.Release == d.Release && c.Kind == api.KindRun })
	o.witness.notesMu.Lock()
	defer o.witness.notesMu.Unlock()
	return slices.ContainsFunc(hooks, func(c container) bool { return o.witness.announced[string(c.Process)] })
}

// awaitCalm waits until all services serve, and all other work has ended.
func (o *operator) awaitCalm() {
	o.t.Helper()
	o.await("calm", 10*time.Minute, func() bool {
		working := o.witness.containers(func(c *container) bool { return c.runs() && c.Service == "worker" })
		if len(working) > 0 || len(o.witness.missing()) > 0 || len(o.witness.copiesOf("logs/shipper")) < 3 {
			return false
		}
		open, err := o.Operations(o.ctx, "", false)
		return err == nil && len(open) == 0
	})
}

// preview reads what a drain of a service's node will do, and tells the witness.
func (o *operator) preview(service string) (*machine, api.DrainPlan) {
	o.drained = o.witness.copiesOf(service)[0].node
	plan, err := o.PlanDrain(o.ctx, o.drained)
	o.must(nil, err)
	for _, m := range plan.Moves {
		if m.Downtime {
			o.witness.announce(serviceName(m.App, m.Service))
		}
		if m.Kind == api.KindTask { // it runs again, so its job must still succeed
			o.witness.announce(string(m.Process))
		}
	}
	for _, e := range plan.Evictions {
		o.witness.announce(serviceName(e.App, e.Service))
	}
	return o.machines[o.drained], plan
}

// acceptDowntime accepts the loss of what the preview has said cannot leave, as --allow-downtime does.
func (o *operator) acceptDowntime(plan api.DrainPlan) {
	for _, m := range plan.Moves {
		if (m.Stays || m.Wait != "") && m.App != "logs" {
			o.witness.announce(serviceName(m.App, m.Service))
		}
	}
}

// drainAndReboot takes the steps of slipway nodes reboot.
func (o *operator) drainAndReboot(service string) {
	m, plan := o.preview(service)
	o.must(o.UpdateNode(o.ctx, m.name, client.NodeChange{Draining: new(true)}))
	wait(moveMax)
	for _, c := range o.witness.containers(func(c *container) bool { return c.runs() && c.node == m.name }) {
		promised := func(m api.DrainMove) bool { return m.Process == c.Process && m.To != "" && !m.Downtime }
		if c.Kind == api.KindService && slices.ContainsFunc(plan.Moves, promised) {
			o.t.Errorf("the preview promised to move %s, which is still on %s after %s", c.name(), m.name, moveMax)
		}
	}
	o.await("end of the drain", 15*time.Minute, func() bool {
		now, err := o.PlanDrain(o.ctx, m.name)
		return err == nil && now.Leaving() == ""
	})
	o.acceptDowntime(plan)
	m.agent.ShutDown(o.ctx)
	m.powerCycle(rebootTime)
	o.must(o.UpdateNode(o.ctx, m.name, client.NodeChange{Draining: new(false), Cordoned: new(false)}))
}

// rebootNode types reboot on the machine. As the manual says, work that outlasts its two-minute drain is stopped.
func (o *operator) rebootNode(service string) {
	m, plan := o.preview(service)
	o.acceptDowntime(plan)
	began := time.Now()
	m.agent.ShutDown(o.ctx)
	for _, c := range o.witness.containers(func(c *container) bool { return c.node == m.name }) {
		if c.Kind != api.KindService && c.ended.Sub(began) >= 2*time.Minute {
			o.witness.announce(string(c.Process))
		}
	}
	m.powerCycle(rebootTime)
}

func (o *operator) anyServer() *serverHost {
	all := o.hosts()
	return all[o.rand.IntN(len(all))]
}

// rebootServer must not harm anything, even if the rack has no other server.
func (o *operator) rebootServer() {
	h := o.anyServer()
	o.stopOnPurpose(h)
	wait(rebootTime)
	o.boot(h)
	o.awaitVote(h)
}

// readRisks tells the witness what the rack says about the loss of a server.
func (o *operator) readRisks() {
	all, err := o.Risks(o.ctx)
	o.must(nil, err)
	// All servers have this machine's host name, but the loss of each one has the same effect.
	at := slices.IndexFunc(all, func(r api.Risk) bool { return r.Kind == "server" })
	if at < 0 {
		o.t.Fatalf("the risks name no server: %+v", all)
	}
	for _, outage := range all[at].Down {
		o.witness.announce(serviceName(outage.App, outage.Service))
	}
	if slices.Contains(all[at].Leased, "timer office/bill") {
		for _, c := range o.witness.containers(func(c *container) bool { return c.runs() && c.Kind == api.KindTimer }) {
			if c.Service == "worker" {
				o.witness.announce(string(c.Process))
			}
		}
	}
}

func (o *operator) crashServer() {
	h := o.anyServer()
	o.readRisks()
	h.stop()
	wait(rebootTime)
	o.boot(h)
	o.awaitVote(h)
}

// replaceServer removes the oldest server as soon as the rack lets it, while its successor is still fetching files.
func (o *operator) replaceServer() {
	old, only := o.hosts()[0], len(o.hosts()) == 1
	successor := o.addServer(true)
	o.awaitVote(successor)
	if refusals := o.removeServer(old); only && refusals == 0 {
		o.t.Error("the only server could leave before its successor had fetched anything")
	}
	successor.slow.Store(false)
}

func (o *operator) replaceServerLater() {
	wait(agedAfter)
	o.replaceServer()
}

// replaceDeadServer first names a living server by mistake, which would cost the rack its majority.
func (o *operator) replaceDeadServer() {
	dead := o.anyServer()
	o.readRisks()
	dead.stop()
	o.await("a silent server", time.Minute, func() bool { return o.listed(dead).Status == "silent" })
	living := slices.DeleteFunc(o.hosts(), func(h *serverHost) bool { return h == dead })[o.rand.IntN(2)]
	if err := o.RemoveServer(o.ctx, o.listed(living).ID); api.CodeOf(err) != api.CodeConflict {
		o.t.Fatalf("the removal of a living server beside a dead one was not refused: %v", err)
	}
	o.removeServer(dead)
	o.awaitVote(o.addServer(false))
}

func (o *operator) grow() {
	for range 2 {
		o.awaitVote(o.addServer(false))
	}
}

// shrink keeps only the newest server.
func (o *operator) shrink() {
	for range 2 {
		o.removeServer(o.hosts()[0])
	}
}
