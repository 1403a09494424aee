package bubble

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

const (
	unsizedApp      = "environment: [VERSION=one]\nservices:\n  web:\n    image: app\n    port: 3000\n"
	unsizedPostgres = "resources:\n  database: {type: postgres}\n" + unsizedApp + "    resources: [database]\n"
)

// onCrowdedNode runs a test on one machine with 2 GB and two cores. A database uses 60 MiB there, and the rest 24.
func onCrowdedNode(t *testing.T, test func(r *rack, m *machine)) {
	inBubbleWith(t, func(r *rack) { r.ledger = newLedger() }, func(r *rack) {
		m := newMachine(r, "n1")
		m.capacity = api.Amount{CPU: 2000, Memory: 1920 * api.MiB, Disk: 38 * api.GiB}
		m.reserved = api.Amount{Memory: 384 * api.MiB}
		m.memory = func(a *api.Assignment) api.Bytes {
			switch {
			case a.Env["VERSION"] == "hungry":
				return 500 * api.MiB
			case a.Spec.Resource != "":
				return 60 * api.MiB
			}
			return 24 * api.MiB
		}
		m.startAgent()
		defer m.shutDown()
		test(r, m)
	})
}

// liveOfKind returns the live processes of a kind that run, and those that have no node. app may be "" for all.
func (r *rack) liveOfKind(app api.AppName, kind api.Kind) (running, waiting []api.ProcessInfo) {
	for _, p := range r.processes(app) {
		switch {
		case p.Kind != kind:
		case p.Node == "":
			waiting = append(waiting, p)
		case !p.Started.IsZero():
			running = append(running, p)
		}
	}
	return running, waiting
}

// getsOut does all that must be possible on a full node, with an app that has a database.
func (r *rack) getsOut(app api.AppName, text string) {
	r.t.Helper()
	before, err := r.App(r.ctx, app)
	r.must(before, err)
	succeeded(r, r.deploy(app, strings.Replace(text, "image: app", "image: next\n    hooks: {before-promote: [exit, '0']}", 1)))
	d, err := r.Rollback(r.ctx, app, string(before.Release))
	r.must(d, err)
	succeeded(r, r.end(app, d.ID))
	for _, service := range []string{"web", "web", "resource-database"} {
		r.types(fmt.Sprintf("slipway restart %s -a %s", service, app), "OK")
	}
	b, err := r.BackUp(r.ctx, app, "database")
	r.must(b, err)
	r.await("proved backup", time.Minute, func() bool {
		all, err := r.Backups(r.ctx, app)
		r.must(all, err)
		return slices.ContainsFunc(all, func(one api.Backup) bool { return one.ID == b.ID && one.Status == api.BackupProved })
	})
	(&ledgerApp{rack: r}).awaitDone(r.BeginRestore(r.ctx, app, client.RestoreRequest{Backup: b.ID, Resource: "database"}))
	r.must(r.Run(r.ctx, app, client.Run{Service: "web", Command: []string{"app"}, Detach: true}))
	r.await("one-off", 10*time.Second, func() bool {
		running, _ := r.liveOfKind(app, api.KindRun)
		return slices.ContainsFunc(running, func(p api.ProcessInfo) bool { return p.Service == "web" })
	})
}

// TestTwentyDefaultAppsFitInTwoGigabytes: in full, their sizes would need eight times the memory and three times the CPU.
func TestTwentyDefaultAppsFitInTwoGigabytes(t *testing.T) {
	onCrowdedNode(t, func(r *rack, m *machine) {
		for i := range 20 {
			text := unsizedApp
			if i < 5 {
				text = unsizedPostgres
			}
			succeeded(r, r.deploy(api.AppName(fmt.Sprint("app", i)), text))
		}
		succeeded(r, r.set("app7", map[string]string{"VERSION": "two"}))
		r.getsOut("app0", unsizedPostgres)
		if limit := m.engine.MemoryLimit(r.processes("app19")[0].ID); limit != 512*api.MiB {
			t.Errorf("the last app has a limit of %s", limit)
		}

		m.powerOff()
		r.stopServer()
		r.startServer()
		booted := time.Now()
		m.powerOn()
		r.await("25 services after a reboot", 10*time.Second, func() bool {
			running, _ := r.liveOfKind("", api.KindService)
			return len(running) == 25 && !slices.ContainsFunc(running, func(p api.ProcessInfo) bool { return p.Started.Before(booted) })
		})
	})
}

// TestAFullNodeLetsYouOut: the node is full of written sizes, or of default ones that are really used. No further app
// starts, but those that are there can be repaired.
func TestAFullNodeLetsYouOut(t *testing.T) {
	written := strings.Replace(unsizedPostgres, "postgres}", "postgres, options: {mem: 512, cpu: 1000}}", 1) +
		"    scale: {memory: 1024, cpu: 1000}\n"
	used := strings.Replace(unsizedPostgres, "=one", "=hungry", 1) + "    scale: 4\n"
	for name, text := range map[string]string{"written": written, "used": used} {
		t.Run(name, func(t *testing.T) {
			onCrowdedNode(t, func(r *rack, _ *machine) {
				succeeded(r, r.deploy("shop", text))
				time.Sleep(time.Minute) // virtual, for a measurement
				r.must(r.Promote(r.ctx, "blog", string(r.build("blog", unsizedApp, api.BuildOptions{}))))
				r.getsOut("shop", text)
				r.types("slipway explain web -a blog", "not enough memory", "stop a service", "0 of 1 alive")
			})
		})
	}
}

// TestAHungTimerTakesNoRoom: its runs do not pile up, and a service that crashes comes back.
func TestAHungTimerTakesNoRoom(t *testing.T) {
	for name, size := range map[string]string{"default": "", "written": "    scale: {memory: 512}\n"} {
		t.Run(name, func(t *testing.T) {
			onCrowdedNode(t, func(r *rack, m *machine) {
				succeeded(r, r.deploy("shop", unsizedPostgres+size+"timers:\n  sync: {schedule: '* * * * *', service: web, command: [app]}\n"))
				time.Sleep(6 * time.Minute) // virtual
				for range 4 {
					crashed := m.serving()[0]
					m.engine.OOM(crashed)
					r.await("successor", 15*time.Second, func() bool { return len(m.serving()) == 1 && m.serving()[0] != crashed })
				}
				if running, waiting := r.liveOfKind("shop", api.KindTimer); len(running) != 1 || len(waiting) != 1 {
					t.Errorf("%d runs have started and %d wait, want one of each:\n%s", len(running), len(waiting), r.picture())
				}
				succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
				time.Sleep(2 * time.Minute) // virtual
				a, err := r.App(r.ctx, "shop")
				if _, waiting := r.liveOfKind("shop", api.KindTimer); err != nil || len(waiting) != 1 || waiting[0].Release != a.Release {
					t.Errorf("after a deployment, these runs wait: %+v, %v", waiting, err)
				}
			})
		})
	}
}

// TestJobsAndSharedVolumesOnACrowdedNode: both have their own ways to find room.
func TestJobsAndSharedVolumesOnACrowdedNode(t *testing.T) {
	onCrowdedNode(t, func(r *rack, _ *machine) {
		succeeded(r, r.deploy("shop", unsizedApp+"    scale: 4\njobs:\n  fill: {service: web, command: [exit, '0'], tasks: 3}\n"))
		r.types("slipway jobs run fill -a shop", "succeeded")
		succeeded(r, r.deploy("blog", "volumes:\n  files: {}\n"+unsizedApp+
			"    volumes: [files:/files]\n  worker: {image: app, volumes: ['files:/files']}\n"))
	})
}

// TestARestartWaitsForItsTurn: the command gives up after seconds if there is no room, but a turn will come.
func TestARestartWaitsForItsTurn(t *testing.T) {
	onCrowdedNode(t, func(r *rack, _ *machine) {
		text := strings.Replace(unsizedApp, "VERSION=one", "BOOT=15s", 1) + "    scale: {memory: 768}\n"
		succeeded(r, r.deploy("shop", text))
		succeeded(r, r.deploy("blog", text))
		r.must(nil, r.Restart(r.ctx, "blog", "web"))
		time.Sleep(time.Second) // virtual; the new copy of blog has the turn
		began := time.Now()
		r.types("slipway restart web -a shop", "OK")
		if took := time.Since(began); took < 25*time.Second {
			t.Errorf("the restart took only %s, so it did not wait for its turn", took)
		}
	})
}
