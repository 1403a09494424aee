package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
)

// cacheHog leaves 1.5 GB in the build cache whenever its page changes, as node_modules or a compiler's output would.
const cacheHog = `FROM busybox AS build
COPY index.html /w/
RUN fallocate -l 1500M /work

FROM busybox
COPY --from=build /w /w
CMD ["httpd","-f","-p","3000","-h","/w"]
`

// oneDisk is a server and a node that share a disk.
type oneDisk struct {
	*rack
	disk string
}

func startOnOneDisk(t *testing.T, size string) *oneDisk {
	t.Helper()
	disk := loopDisk(t, size)
	cfg := rig.Config{Servers: 1, Nodes: 1, Together: true, Data: []string{filepath.Join(disk, "server"), disk}}
	m := &oneDisk{&rack{rig.Start(t, cfg)}, disk}
	m.BaseImages("busybox")
	return m
}

func (m *oneDisk) measure() space.Disk {
	m.T.Helper()
	d, err := statfs.Measure(m.disk)
	m.must(err)
	return d
}

func (m *oneDisk) deployPage(dockerfile string, version int) {
	m.T.Helper()
	dir := m.source("services: {web: {build: ., port: 3000, init: true, deployment: {watch: 1}, " +
		"scale: {cpu: 10, memory: 32}}}\n")
	m.must(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o644))
	m.must(os.WriteFile(filepath.Join(dir, "index.html"), fmt.Append(nil, "version ", version), 0o644))
	m.Must("deploy", dir, "-a", "shop")
}

// fillUp takes the last free byte.
func (m *oneDisk) fillUp() {
	m.T.Helper()
	m.Await("a full disk", time.Minute, func() (string, bool) {
		f, err := os.CreateTemp(m.disk, "filler")
		m.must(err)
		defer f.Close()
		err = syscall.Fallocate(int(f.Fd()), 0, 0, int64(m.measure().Free+api.MiB)) // it keeps what it got
		return fmt.Sprint(m.measure().Free, err), m.measure().Free == 0
	})
}

// TestTheBuildCacheGivesWay: builds leave as much as the disk has free, and then other data takes the rest.
func TestTheBuildCacheGivesWay(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := startOnOneDisk(t, "38G")
	const free = 20_000 * api.MiB
	allocate(t, filepath.Join(m.disk, "data"), int64(m.measure().Free-free))
	for version := range 13 {
		m.deployPage(cacheHog, version)
	}
	m.Await("a cache within its budget", time.Minute, func() (string, bool) {
		d := m.measure()
		taken := free - d.Free
		return taken.String(), taken > api.GiB && taken < d.Budget()+256*api.MiB
	})
	m.Servers()[0].Stop()
	m.fillUp()
	m.Await("room, without a server or a build", time.Minute, func() (string, bool) {
		return m.measure().Free.String(), m.measure().Free > api.GiB
	})
	m.Launch()
	m.must(os.Remove(filepath.Join(m.disk, "data")))
	m.deployPage(cacheHog, 13)
}

// TestOneMachineFullOfLiveData: a user can still act while the disk is nearly full, and the apps come back after a
// reboot with no free byte.
func TestOneMachineFullOfLiveData(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const dockerfile = "FROM busybox\nCOPY index.html /w/\nCMD exec httpd -f -p 3000 -h /w\n"
	const page = "exec web -a shop -- wget -qO- http://127.0.0.1:3000"
	m := startOnOneDisk(t, "38G")
	m.BaseImages("postgres")
	m.Must("rack", "resources", "create", "postgres", "--name", "store", "version=15", "cpu=50", "mem=128", "storage=1")
	m.deployPage(dockerfile, 1)
	first, err := m.Processes(t.Context(), client.ProcessFilter{App: "shop", Service: "web"})
	m.must(err)
	fillTo(t, filepath.Join(m.disk, "data"), 4)
	m.says("nodes", "disk nearly full")
	m.deployPage(dockerfile, 2)
	m.Must("releases", "rollback", string(first[0].Release), "-a", "shop")
	m.Must("restart", "-a", "shop")
	m.mentions(m.Must("run", "web", "-a", "shop", "--", "cat", "/w/index.html"), "version 1")

	server, node := m.Servers()[0], m.Nodes()[0]
	for range 2 {
		database := m.only("store", "")
		server.Kill()
		m.must(node.PowerOff())
		m.fillUp()
		m.must(node.PowerOn())
		m.Await("room for the server, which systemd would restart until then", time.Minute, func() (string, bool) {
			return node.Output(), m.measure().Free > 0
		})
		m.Launch()
		m.says(page, "version 1")
		m.only("store", database)
	}
}

// TestOneMachineWithoutInodes: its user can still run a one-off, which could delete the files.
func TestOneMachineWithoutInodes(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := startOnOneDisk(t, "1G")
	m.deployPage("FROM busybox\nCOPY index.html /w/\nCMD exec httpd -f -p 3000 -h /w\n", 1)
	m.Must("rack", "disk", "--free", "--yes") // no cache is left to give way
	for i := 0; ; i++ {
		err := os.WriteFile(filepath.Join(m.disk, fmt.Sprint("empty", i)), nil, 0o600)
		if errors.Is(err, syscall.ENOSPC) {
			break
		}
		m.must(err)
	}
	m.says("run web -a shop --timeout 20 -- cat /w/index.html", "version 1")
}
