package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// program is the provider of the test: a machine is a file with its join token, and the cloud has the hosts.
const program = `#!/bin/sh
set -e
cd '%s'
case $1 in
add) [ -e "$SLIPWAY_MACHINE" ] || { printf %%s "$SLIPWAY_JOIN_TOKEN" > "../$SLIPWAY_MACHINE"; mv "../$SLIPWAY_MACHINE" .; } ;;
remove) rm -f "$SLIPWAY_MACHINE" ;;
list) ls ;;
esac
`

// cloud starts a spare host for each file in a directory, and ends it with the file.
type cloud struct {
	dir    string
	mu     sync.Mutex
	uses   map[string]*rig.Part // by name of the machine
	failed error
}

func (c *cloud) run(ctx context.Context, spares []*rig.Part) {
	for ctx.Err() == nil {
		if err := c.pass(spares); err != nil {
			c.mu.Lock()
			c.failed = err
			c.mu.Unlock()
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (c *cloud) pass(spares []*rig.Part) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	busy := map[*rig.Part]bool{}
	for name, host := range c.uses {
		if _, err := os.Stat(filepath.Join(c.dir, name)); err == nil {
			busy[host] = true
			continue
		}
		if err := host.PowerOff(); err != nil {
			return err
		}
		delete(c.uses, name)
	}
	files, err := os.ReadDir(c.dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if c.uses[f.Name()] != nil {
			continue
		}
		token, err := os.ReadFile(filepath.Join(c.dir, f.Name()))
		if err != nil {
			continue // it has ended already
		}
		for _, host := range spares {
			if !busy[host] {
				c.uses[f.Name()], busy[host] = host, true
				if err := host.Join(string(token)); err != nil {
					return err
				}
				break
			}
		}
	}
	return nil
}

func (c *cloud) state() (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.uses), c.failed
}

// startWithCloud starts a rack of one node, and a cloud with the path of its provider program. stop ends the cloud.
func startWithCloud(t *testing.T) (r *rack, c *cloud, path string, stop func()) {
	c = &cloud{uses: map[string]*rig.Part{}}
	r = &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Spares: 2, Flags: []string{"--debug"},
		Prepare: func(r *rig.Rack) []string {
			c.dir, path = r.File("cloud"), filepath.Join(r.File("programs"), "cloud.sh")
			for _, dir := range []string{c.dir, filepath.Dir(path)} {
				if err := os.MkdirAll(dir, 0o755); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.WriteFile(path, fmt.Appendf(nil, program, c.dir), 0o755); err != nil {
				t.Fatal(err)
			}
			return []string{"--pool-programs", filepath.Dir(path)}
		}})}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.run(ctx, r.Spares()) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return r, c, path, stop
}

// TestAServiceOnEveryNodeDoesNotKeepAMachine with its volume, which gets a last backup.
func TestAServiceOnEveryNodeDoesNotKeepAMachine(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r, c, path, _ := startWithCloud(t)
	r.BaseImages("busybox")
	r.Must("pools", "set", "batch", "--min", "0", "--max", "1", "--provider", "command", "--program", path, "--idle", "20s")
	r.Must("deploy", "-a", "batch", r.Source("batch", `services:
  shipper:
    image: busybox
    command: [sh, -c, "trap 'exit 0' TERM; date > /positions/p; while :; do sleep 1; done"]
    agent: true
    pool: batch
    volumes: [/positions]
    scale: {cpu: 200, memory: 32}
jobs:
  pay: {image: busybox, command: [sleep, "15"], pool: batch, tasks: 4, cpu: 450, memory: 32}
`))
	r.Must("jobs", "run", "pay", "-a", "batch")
	r.nodes(c, 2)
	r.nodes(c, 1)
	if backups := r.Must("backups", "-a", "batch"); !strings.Contains(backups, "shipper") {
		t.Errorf("the volume has no backup:\n%s", backups)
	}
}

// TestAPoolGrows: a pool gets a machine when a deployment does not fit, and gives it back when the deployment is gone.
// An app that uses the new machine meanwhile answers all the time.
func TestAPoolGrows(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r, c, path, stop := startWithCloud(t)
	r.deploy("shop", 2)
	r.Must("pools", "set", "default", "--min", "1", "--max", "3", "--provider", "command", "--program", path,
		"--idle", "10s")

	first, err := r.Client.Nodes(t.Context())
	if err != nil || len(first) == 0 {
		t.Fatal(err)
	}
	big := r.Source("big", fmt.Sprintf(`services:
  web:
    build: .
    port: 8000
    health: {path: /check, interval: 1}
    scale: {count: 2, cpu: %d, memory: 32}
    termination: {grace: 5}
`, first[0].Capacity.CPU*55/100)) // one copy fits on a machine
	r.Must("deploy", big, "-a", "big")
	r.nodes(c, 2)
	load := r.loaded("shop", 8, 2)
	load.begun(r)
	r.Must("restart", "web", "-a", "shop") // now one copy runs on the new machine
	load.unharmed("a copy moves to the new machine")
	r.Must("apps", "delete", "big", "--yes")
	r.nodes(c, 1)
	load.unharmed("the machine is given back")
	r.complete("shop", 2)
	r.Await("events of every phase", time.Minute, func() (string, bool) {
		out := r.Must("events", "--all", "--last", "100")
		for _, what := range []string{"asked", "ready", "cordoned", "removing", "gone"} {
			if !strings.Contains(out, "machine."+what) {
				return "no event machine." + what + ":\n" + out, false
			}
		}
		return out, true
	})
	stop()
	r.growsAtAWS(big, load)
}

// nodes waits until the rack has some nodes, and the cloud as many hosts as belong to them.
func (r *rack) nodes(c interface{ state() (int, error) }, want int) {
	r.T.Helper()
	r.Await(fmt.Sprintf("%d nodes", want), 2*time.Minute, func() (string, bool) {
		list, err := r.Client.Nodes(r.T.Context())
		ready := 0
		for _, n := range list {
			if n.Status == api.NodeReady {
				ready++
			}
		}
		hosts, failed := c.state()
		if failed != nil {
			r.T.Fatal(failed)
		}
		pools, _ := r.Slipway("pools")
		return fmt.Sprintf("%d hosts, %v\n%s", hosts, err, pools), ready == want && len(list) == want && hosts == want-1
	})
}
