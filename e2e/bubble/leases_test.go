package bubble

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/lease"
	"slipway/runtime"
	"slipway/server"
)

var withLeases = services("", `one: singleton: true`, `bill: scale: 0`) + `timers:
  bill: {schedule: '1 0 * * *', command: [work], service: bill, concurrency: forbid}
`

// stopServerOnPurpose stops the server as slipwayd does on SIGTERM.
func (r *rack) stopServerOnPurpose() {
	r.server.PrepareStop(r.ctx)
	r.stopServer()
}

// runningOf returns the processes of a service whose containers run, whatever the server believes.
func (r *rack) runningOf(service api.ServiceName) (ids []api.ProcessID) {
	for _, m := range r.machines {
		m.assigned.Range(func(_, value any) bool {
			a := value.(*api.Assignment)
			if c, _ := m.engine.Inspect(r.ctx, a.Process); a.Service == service && c.State == runtime.ContainerRunning {
				ids = append(ids, a.Process)
			}
			return true
		})
	}
	return ids
}

// awaitSuccessor waits until another copy of a singleton runs, and fails if two ever do.
func (r *rack) awaitSuccessor(old api.ProcessInfo, limit time.Duration) {
	r.t.Helper()
	for began := time.Now(); time.Since(began) < limit; wait(time.Second) {
		switch ids := r.runningOf(old.Service); {
		case len(ids) > 1:
			r.t.Errorf("after %s the singleton runs twice:\n%s", time.Since(began), r.picture())
			return
		case len(ids) == 1 && ids[0] != old.ID:
			return
		}
	}
	r.t.Errorf("no successor within %s:\n%s", limit, r.picture())
}

func TestARebootOfTheOnlyServerEndsNoLease(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withLeases))
		wait(3 * time.Minute)
		one, bill := r.newest("shop", "one"), r.newest("shop", "bill")
		risks, err := r.Risks(r.ctx)
		r.must(nil, err)
		if last := risks[len(risks)-1]; !slices.Equal(last.Leased, []string{"singleton shop/one", "timer shop/bill"}) ||
			len(last.Down) != 1 {
			r.t.Errorf("the risk of the server: %+v", last)
		}

		for _, away := range []time.Duration{time.Second, 90 * time.Second, lease.Extended - time.Minute} {
			r.stopServerOnPurpose()
			wait(away)
			r.startServer()
			wait(2 * time.Minute)
			r.expectContainer("after "+away.String(), true, one, bill)
		}

		r.stopServerOnPurpose()
		wait(lease.Extended + lease.Grace)
		r.expectContainer("after the extended lease", false, one, bill)
		r.startServer()
		r.awaitSuccessor(one, time.Minute)

		wait(lease.ExtendedWait)
		one = r.newest("shop", "one")
		r.machines[one.Node].powerOff()
		r.awaitSuccessor(one, lease.Wait+20*time.Second) // as fast as before the extension
	})
}

// TestAnExtendedLeaseIsHonored: a node is cut off while the server is away, so it keeps its extended lease.
func TestAnExtendedLeaseIsHonored(t *testing.T) {
	for name, comeBack := range map[string]func(r *rack, backup string){
		"it returns at once": func(r *rack, _ string) { r.startServer() },
		"it returns late":    func(r *rack, _ string) { wait(8 * time.Minute); r.startServer() },
		"it returns and crashes": func(r *rack, _ string) {
			r.startServer()
			wait(time.Minute)
			r.stopServer()
			r.startServer()
		},
		"it is restored": func(r *rack, backup string) {
			dir := filepath.Join(r.dir, "server")
			r.must(nil, os.RemoveAll(dir))
			cfg := server.Config{Dir: dir, GRPCAddr: grpcAddr, HTTPAddr: httpAddr, RaftAddr: "server.test:3",
				GossipAddr: "127.0.0.1:4"}
			r.must(server.Restore(r.ctx, cfg, backup, "a long passphrase"))
			r.startServer()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1", "n2"}, func(r *rack) {
				succeeded(r, r.deploy("shop", services("", `one: singleton: true`)))
				wait(time.Minute)
				var state bytes.Buffer
				backup := filepath.Join(r.dir, "backup")
				r.must(nil, r.server.Backup(r.ctx, &state, "a long passphrase"))
				r.must(nil, os.WriteFile(backup, state.Bytes(), 0o600))

				one := r.newest("shop", "one")
				r.stopServerOnPurpose()
				r.machines[one.Node].line.refused.Store(true)
				comeBack(r, backup)
				wait(time.Minute)
				says(r.t, r.RemoveNode(r.ctx, one.Node), "may have been extended")
				r.awaitSuccessor(one, lease.ExtendedWait)
			})
		})
	}
}
