package small

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/agent/memory"
	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/bench"
	"slipway/e2e/hosts"
	"slipway/e2e/peers"
	"slipway/e2e/programs"
)

// The memory at rest is the median of samples over three minutes, because garbage collections and base backups come
// and go.
const restSamples, sampleEvery = 19, 10 * time.Second

// TestBench runs 20 apps without sizes in 2 GB, and compares the memory with that of the same containers under Docker.
func TestBench(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_SMALL")
	m := newMachine(t, programs.OfRacks(t))
	m.install()
	m.addRows()
	docker := m.copyToDocker()
	m.during(func() {
		m.deploy(m.apps[appCount-1], "built")
		m.backUp(m.apps[0])
	}, m.appsAnswer, m.rackAnswers)
	m.awaitApps()
	report.Add("small_server_apps", appCount, "apps", "goal", 20,
		"in 1,920 MiB without sizes, five with Postgres; all answered during a build and a backup proof")
	const what = "anonymous and shared memory of the whole machine, "
	peer := "Docker " + docker.Version()
	report.Add("small_server_memory_busy", usedMiB(m.host), "MiB", peer, usedMiB(docker.Host),
		what+"right after the build and the proof, which Docker has not done")
	var ours, theirs []float64
	for range restSamples {
		time.Sleep(sampleEvery) // part of the measurement
		ours = append(ours, usedMiB(m.host))
		theirs = append(theirs, usedMiB(docker.Host))
	}
	report.Add("small_server_memory", bench.Median(ours), "MiB", peer, bench.Median(theirs),
		what+"at rest; the goal is 1.15")
	t.Logf("samples: %.0f\nSlipway: %s\nDocker: %s", ours, byProgram(t, m.host), byProgram(t, docker.Host))
}

// copyToDocker starts the same containers on a machine with Docker, each app with a published port, and gives them the
// same data.
func (m *machine) copyToDocker() *peers.Docker {
	peer := peers.NewMachine(m.T)
	limitMemory(m.T, peer.Host)
	d := peer.StartDocker()
	for _, name := range []string{appImage, databaseImage} {
		d.Load(name, m.Image("library/"+name))
	}
	for i, a := range m.apps {
		port := fmt.Sprintf("%s:%d:3000", peer.Addr(), 8000+i) // without an address, Docker starts two proxies
		args := []string{"run", "--detach", "--name", a.name, "--memory", "512m", "--publish", port}
		path := "/"
		if a.database {
			const data = "/var/lib/postgresql/data"
			id := d.Must("run", "--detach", "--memory", "256m", "--volume", data, "--env", "PGDATA="+data,
				"--env", "POSTGRES_USER=app", "--env", "POSTGRES_PASSWORD=secret", "--env", "POSTGRES_DB=app", databaseImage)
			addr := d.Must("inspect", "--format", "{{.NetworkSettings.IPAddress}}", id)
			args = append(args, "--env", "DATABASE_URL=postgres://app:secret@"+addr+"/app?sslmode=disable")
			path = "/add"
		}
		d.Must(append(args, appImage, "/app")...)
		await.For(m.T, "answer of "+a.name+" under Docker", 2*time.Minute, func() (string, bool) {
			out, err := d.Run("exec", a.name, "wget", "-qO-", "http://127.0.0.1:3000"+path)
			return out, err == nil
		})
	}
	return d
}

func usedMiB(h *hosts.Host) float64 {
	dir, _ := memoryCgroup(h)
	return float64(memory.OfCgroup(os.DirFS(dir))) / float64(api.MiB)
}

var anonymous = regexp.MustCompile(`Pss_Anon:\s+(\d+)`)

// byProgram says which programs have the memory of a host.
func byProgram(t *testing.T, h *hosts.Host) string {
	all, err := h.Processes()
	check(t, err)
	used := map[string]int{}
	for _, p := range all {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", p.PID)) // it may have ended
		found := anonymous.FindSubmatch(text)
		if found == nil || len(p.Args) == 0 {
			continue
		}
		name, _, _ := strings.Cut(p.Args[0], ":")
		if name = filepath.Base(name); name == "slipwayd" {
			name = p.Args[1]
		}
		kib, _ := strconv.Atoi(string(found[1])) // digits
		used[name] += kib
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(used)) {
		parts = append(parts, fmt.Sprintf("%s %.1f", name, float64(used[name])/1024))
	}
	return strings.Join(parts, ", ")
}
