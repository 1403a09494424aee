package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// operatedShop starts in 8 seconds. Its releases differ only in the version of web.
const operatedShop = `services:
  web:
    build: .
    port: 8000
    health: {path: /check, interval: 1}
    environment: [MODE=limited, VERSION=%s]
    deployment: {watch: 1}
    hooks: {before-promote: [sleep, "3"]}
    scale: {count: 2, cpu: 50, memory: 32}
  files:
    build: .
    port: 8000
    internal: true
    health: {path: /check, interval: 1}
    environment: [MODE=limited]
    deployment: {watch: 1}
    volumes: [/data]
    scale: {count: 1, cpu: 50, memory: 32}
timers:
  bill: {schedule: "0 0 1 1 *", service: web, command: [sleep, "25"], concurrency: forbid}
jobs:
  report: {service: web, command: [sleep, "25"], tasks: 3}
`

// operator maintains a rack, and remembers what it must be able to return to.
type operator struct {
	*rack
	backups map[api.BackupID]string // the note that each has
}

// TestAnOperatorsYear replaces the servers and reboots a node of a busy rack. Afterwards, every release can be rolled
// back to, and every listed backup restored. The test of the same name in e2e/bubble does more, in virtual time.
func TestAnOperatorsYear(t *testing.T) {
	need.Long(t)
	o := operator{start(t, "", 3, 3), map[api.BackupID]string{}}
	first, second, third := o.Servers()[0], o.Servers()[1], o.Servers()[2]
	o.retire(third) // the rig cannot add machines for servers later
	o.retire(second)
	o.deploy("blog", 3)
	for _, version := range []string{"v1", "v2"} {
		o.deployShop(version)
		o.backUpNote("written under " + version)
	}

	o.rejoin(second)
	o.awaitVoters(2)
	o.retire(first)
	o.rejoin(third)
	o.rejoin(first)
	o.awaitVoters(3)

	third.Kill()
	o.says("rack servers", "silent")
	out, code := o.Slipway("rack", "servers", "remove", "--yes", first.Name())
	if code == 0 {
		t.Fatalf("a living server was removed beside a dead one:\n%s", out)
	}
	o.mentions(out, third.Name())
	o.must(third.Start())
	o.awaitVoters(3)

	o.rebootDuringWork("v3")
	o.rollBackToEach("v1", "v2", "v3")
	o.restoreEveryBackup()
}

func (o operator) deployShop(version string, flags ...string) {
	o.T.Helper()
	o.Must(append([]string{"deploy", o.Source("shop", fmt.Sprintf(operatedShop, version)), "-a", "shop"}, flags...)...)
}

// retire removes a server as soon as the rack lets it, and switches it off.
func (o operator) retire(p *rig.Part) {
	o.T.Helper()
	o.Await("the removal of "+p.Name(), time.Minute, func() (string, bool) {
		out, code := o.Slipway("rack", "servers", "remove", "--yes", p.Name())
		return out, code == 0
	})
	o.must(p.PowerOff())
}

func (o operator) awaitVoters(want int) {
	o.T.Helper()
	o.Await(fmt.Sprint(want, " voters"), time.Minute, func() (string, bool) {
		all, err := o.Client.Servers(o.T.Context())
		silent := func(s api.Server) bool { return !s.Voter || s.Status != "alive" }
		voters := slices.DeleteFunc(slices.Clone(all), silent)
		return fmt.Sprintf("%+v, %v", all, err), len(voters) == want
	})
}

func (o operator) listedBackups() []api.VolumeBackup {
	o.T.Helper()
	all, err := o.VolumeRecords(o.T.Context(), "shop")
	if err != nil || len(all) != 1 {
		o.T.Fatalf("the volumes are %+v: %v", all, err)
	}
	return all[0].Backups
}

func (o operator) backUpNote(note string) {
	o.T.Helper()
	o.Must("exec", "files", "-a", "shop", "--", "/testapp", "leave", "/data/note", note)
	o.Must("volumes", "backup", "files", "-a", "shop")
	o.backups[o.listedBackups()[0].ID] = note
}

// rebootDuringWork drains and reboots the volume's node during a deployment, a job and a timer run.
func (o operator) rebootDuringWork(version string) {
	o.deployShop(version, "--wait=false")
	o.Must("jobs", "run", "report", "-a", "shop", "--detach")
	o.Must("timers", "run", "bill", "-a", "shop")
	var before []api.ProcessInfo
	o.Await("the tasks and the timer run", time.Minute, func() (string, bool) {
		before = o.processes(client.ProcessFilter{})
		work := slices.DeleteFunc(slices.Clone(before), func(p api.ProcessInfo) bool {
			return p.Started.IsZero() || p.Kind != api.KindTask && p.Kind != api.KindTimer
		})
		return fmt.Sprintf("%+v", before), len(work) == 4
	})
	node := o.nodeNamed(o.processes(client.ProcessFilter{App: "shop", Service: "files"})[0].Node)
	all, err := o.Deployments(o.T.Context(), "shop")
	if !slices.ContainsFunc(all, func(d api.Deployment) bool { return !d.Status.Ended() }) {
		o.T.Fatalf("no deployment is running: %+v, %v", all, err)
	}

	var drain struct{ Plan api.DrainPlan }
	out, err := o.CLI(o.T.Context(), "nodes", "drain", node.Name(), "--yes", "--json").Output()
	if err != nil || json.Unmarshal(out, &drain) != nil {
		o.T.Fatalf("the drain: %v: %s", err, out)
	}
	o.slipwayd(node, "drain", "--dir", node.Data)
	o.reboot(node, func() error { return nil })
	o.Must("nodes", "uncordon", node.Name())

	o.Must("deploy", "--attach", "-a", "shop")
	o.Must("jobs", "wait", "report", "-a", "shop")
	o.says("timers -a shop", "complete")
	o.checkStops(before, drain.Plan)
}

func (o operator) processes(filter client.ProcessFilter) []api.ProcessInfo {
	o.T.Helper()
	all, err := o.Processes(o.T.Context(), filter)
	o.must(err)
	return all
}

// checkStops allows only the deployment and the drain's preview to stop copies. All other work must have finished.
func (o operator) checkStops(before []api.ProcessInfo, plan api.DrainPlan) {
	job, err := o.Job(o.T.Context(), "shop", "report")
	if err != nil || job.Succeeded != job.Tasks || job.Interrupted > 0 {
		o.T.Errorf("not every task has finished in its first try: %+v, %v", job, err)
	}
	now := o.processes(client.ProcessFilter{All: true})
	for _, old := range before {
		if old.Kind == api.KindTask { // only its job remembers a task that has succeeded
			continue
		}
		at := slices.IndexFunc(now, func(p api.ProcessInfo) bool { return p.ID == old.ID })
		if at < 0 {
			o.T.Errorf("%s of %s/%s is not listed any more", old.ID, old.App, old.Service)
			continue
		}
		p := now[at]
		announced := slices.ContainsFunc(plan.Moves, func(m api.DrainMove) bool { return m.Process == p.ID })
		deployed := p.App == "shop" && p.Service == "web"
		switch {
		case p.Kind != api.KindService && p.Status != "complete":
			o.T.Errorf("the %s %s has not finished: %+v", p.Kind, p.ID, p)
		case p.Kind == api.KindService && !p.Ready && !announced && !deployed:
			o.T.Errorf("%s was stopped, and the preview did not say so: %+v\n%+v", p.ID, p, plan)
		}
	}
}

// rollBackToEach takes the versions of all releases, which are also their names.
func (o operator) rollBackToEach(versions ...string) {
	if all, err := o.Releases(o.T.Context(), "shop"); err != nil || len(all) != len(versions) {
		o.T.Fatalf("the releases are %+v: %v", all, err)
	}
	for _, version := range versions {
		o.Must("rollback", version, "-a", "shop")
		o.servesPage("web.shop", version+" GET 0\n")
	}
}

func (o operator) restoreEveryBackup() {
	listed := o.listedBackups()
	for id := range o.backups {
		if !slices.ContainsFunc(listed, func(b api.VolumeBackup) bool { return b.ID == id }) {
			o.T.Errorf("the backup %s is not listed any more: %+v", id, listed)
		}
	}
	for _, b := range listed {
		o.Must("exec", "files", "-a", "shop", "--", "/testapp", "leave", "/data/note", "in no backup")
		o.Must("volumes", "restore", "files", string(b.ID), "-a", "shop", "--yes")
		got := o.Must("exec", "files", "-a", "shop", "--", "/testapp", "read", "/data/note")
		// The rack makes backups of its own too, at any time after the first deployment.
		if want, own := o.backups[b.ID]; own && got != want || !strings.HasPrefix(got, "written under") {
			o.T.Errorf("the backup %s has the note %q, want %q", b.ID, got, want)
		}
	}
}
