package small

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"slipway/api"
	"slipway/e2e/hosts"
	"slipway/e2e/powercut"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// memoryTotal is what the kernel leaves of 2 GB.
const memoryTotal = 1920 * api.MiB

// machine is a small server with a rack, and its user.
type machine struct {
	*rig.Test
	host    *hosts.Host
	disk    *powercut.Disk
	bin     string // on the disk, so that the programs' code competes for the machine's memory
	browser *http.Client
	apps    []*app
	off     atomic.Bool // programs are expected to end
}

// newMachine installs the programs from a directory, and starts a rack with further flags for its server.
func newMachine(t *testing.T, from string, flags ...string) *machine {
	m := &machine{disk: powercut.NewDisk(t)}
	m.bin = filepath.Join(m.disk.Dir, "bin")
	check(t, os.Mkdir(m.bin, 0o755))
	run(t, exec.Command("cp", from+"/slipwayd", from+"/sliplog", m.bin))
	check(t, programs.SetClock(m.bin, 0))
	run(t, exec.Command("fallocate", "--length", "2G", filepath.Join(m.disk.Dir, "operating-system")))
	run(t, exec.Command("sync", "--file-system", m.disk.Dir))
	m.disk.Cut()
	m.disk.Restore() // drops the cached files, which count as this program's memory

	data := filepath.Join(m.disk.Dir, "slipway")
	m.Test = rig.Start(t, rig.Config{
		Servers: 1, Nodes: 1, Together: true, Data: []string{filepath.Join(data, "server"), data},
		Prepare: func(r *rig.Rack) []string {
			m.host = r.Host(0)
			limitMemory(t, m.host)
			for _, p := range r.Parts() {
				p.Use(m.bin)
			}
			return flags
		},
		Ended: func(p *rig.Part, err error) {
			if !m.off.Load() {
				t.Errorf("%s has ended: %v", p.Name(), err)
			}
		},
	})
	t.Cleanup(func() {
		if t.Failed() {
			status, _ := m.Slipway("status")
			t.Log(status)
		}
	})
	m.browser = rig.HTTP(m.host.Addr().String())
	return m
}

// memoryCgroup returns the directory of a host's memory cgroup, and the name of the file with its limit.
func memoryCgroup(h *hosts.Host) (dir, limit string) {
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		return "/sys/fs/cgroup" + h.Cgroup(), "memory.max"
	}
	return "/sys/fs/cgroup/memory" + h.Cgroup(), "memory.limit_in_bytes"
}

// limitMemory gives a host memoryTotal and no swap, until it is powered off.
func limitMemory(t *testing.T, h *hosts.Host) {
	dir, limit := memoryCgroup(h)
	size := fmt.Sprint(int64(memoryTotal))
	check(t, os.WriteFile(filepath.Join(dir, limit), []byte(size), 0))
	for file, value := range map[string]string{"memory.swap.max": "0", "memory.memsw.limit_in_bytes": size} {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			check(t, os.WriteFile(filepath.Join(dir, file), []byte(value), 0))
		}
	}
	// The agent takes the size of the machine from this file, and finds what is left of it in the cgroup.
	info := filepath.Join(h.Dir(), "meminfo")
	check(t, os.WriteFile(info, fmt.Appendf(nil, "MemTotal: %d kB\nMemAvailable: %[1]d kB\n", memoryTotal/api.KiB), 0o644))
	run(t, h.Command(t.Context(), "mount", "--bind", info, "/proc/meminfo"))
}

// shutDown stops the rack as systemd does, and writes all data to the disk.
func (m *machine) shutDown() {
	m.off.Store(true)
	node := m.Rack.Nodes()[0]
	run(m.T, m.host.Command(m.T.Context(), m.bin+"/slipwayd", "drain", "--dir", node.Data))
	node.Stop()
	m.Rack.Servers()[0].Stop()
	run(m.T, exec.Command("sync", "--file-system", m.disk.Dir))
}

// cyclePower cuts the power, which loses all unwritten data, and boots the machine again.
func (m *machine) cyclePower() {
	m.off.Store(true)
	check(m.T, m.host.Freeze()) // so that no program sees the disk fail
	m.disk.Cut()
	for _, p := range m.Parts() {
		check(m.T, p.PowerOff())
	}
	m.disk.Restore()
	m.browser.CloseIdleConnections()
	check(m.T, m.host.PowerOn())
	limitMemory(m.T, m.host)
	m.off.Store(false)
	m.Launch()
	m.Client.Close()
	var err error
	m.Client, err = m.Dial(0)
	check(m.T, err)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, cmd interface{ CombinedOutput() ([]byte, error) }) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
