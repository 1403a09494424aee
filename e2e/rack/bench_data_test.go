package rack

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/ports"
)

// TestBenchData measures databases of manifests beside the same image without a rack. The rows go to the file in
// SLIPWAY_BENCH_DATA.
func TestBenchData(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_DATA")
	r := start(t)
	r.BaseImages("postgres")
	const rounds = 3
	var ours, plain []time.Duration
	for i := range rounds + 1 {
		app := fmt.Sprint("data", i)
		took := r.database(app)
		if i == 0 { // fetches the image
			continue
		}
		ours, plain = append(ours, took), append(plain, bareDatabase(t, r, r.copyOf(app, "resource-database").ID))
		if i < rounds {
			r.Must("apps", "delete", app, "--yes")
		}
	}
	rows.Add("resource_ready", bench.Median(ours).Seconds(), "s", "ctr run until it takes a connection", bench.Median(plain).Seconds(), fmt.Sprintf(
		"postgres of a manifest, new each time, promote by CLI until it says that all is live; median of %d; limit 1.3 times", rounds))
	exports(t, r, rows, fmt.Sprint("data", rounds))
}

// database deploys an app that has a database and nothing else that runs, and returns how long the release took.
func (r *rack) database(app string) time.Duration {
	r.T.Helper()
	src := r.T.TempDir()
	writeFile(r.T, filepath.Join(src, "slipway.yml"), `resources:
  database: {type: postgres, image: 'postgres:15'}
services:
  web: {image: 'postgres:15', command: sleep 100000, resources: [database], scale: {count: 0, cpu: 20, memory: 64}}
`)
	r.Must("apps", "create", app)
	r.Must("build", src, "-a", app)
	began := time.Now()
	r.Must("releases", "promote", "-a", app)
	return time.Since(began)
}

// bareDatabase is how long the image of a process takes from `ctr run` to its first connection.
func bareDatabase(t *testing.T, r *rack, of api.ProcessID) time.Duration {
	t.Helper()
	socket, namespace := engineOf(t, r)
	_, image, _ := strings.Cut(ctr(t, socket, "-n", namespace, "containers", "ls", "id=="+string(of)), string(of))
	image = strings.Fields(image)[0]
	const id = "floor"
	port := ports.For(t, 1)[0]
	began := time.Now()
	ctr(t, socket, "-n", namespace, "run", "-d", "--net-host", "--env", "POSTGRES_USER=app", "--env", "POSTGRES_DB=app", "--env", "POSTGRES_PASSWORD=secret",
		"--env", fmt.Sprint("PGPORT=", port), image, id)
	r.Await("database without a rack", time.Minute, func() (string, bool) { return "", takesConnection(port) })
	took := time.Since(began)
	ctr(t, socket, "-n", namespace, "task", "rm", "-f", id)
	ctr(t, socket, "-n", namespace, "container", "rm", id)
	return took
}

// takesConnection asks a postgres whether it speaks TLS: any answer will do.
func takesConnection(port int) bool {
	c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Second))
	if _, err := c.Write([]byte{0, 0, 0, 8, 4, 210, 22, 47}); err != nil {
		return false
	}
	n, _ := c.Read(make([]byte, 1))
	return n == 1
}

// exports measures a dump through the CLI beside one that pg_dump writes in the container.
func exports(t *testing.T, r *rack, rows *bench.Report, app string) {
	r.In("CREATE TABLE lines AS SELECT i, repeat(md5(i::text), 6) AS text FROM generate_series(1, 300000) i;\n").Must("resources", "console", "database", "-a", app)
	socket, namespace := engineOf(t, r)
	process := string(r.copyOf(app, "resource-database").ID)
	file, pid := filepath.Join(r.Dir, "dump.sql"), r.node.PID()
	var ours, plain, outside []time.Duration
	var growth []float64
	const dumps = `PGPASSWORD="$POSTGRES_PASSWORD" pg_dump --no-owner --no-acl -h 127.0.0.1 -U app app`
	for i := range 15 {
		// From now on the kernel counts the most memory anew (proc(5), clear_refs).
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
			t.Fatal(err)
		}
		before, began := rss(pid), time.Now()
		r.Must("resources", "export", "database", "-f", file, "-a", app)
		ours, growth = append(ours, time.Since(began)), append(growth, memoryOf(pid, "VmHWM:")-before)
		began = time.Now()
		ctr(t, socket, "-n", namespace, "task", "exec", "--exec-id", fmt.Sprint("dump", i), process,
			"sh", "-c", dumps+" >/tmp/dump.sql")
		plain = append(plain, time.Since(began))
		outside = append(outside, dumpOutside(t, file+".plain", socket, "-n", namespace, "task", "exec", "--exec-id",
			fmt.Sprint("out", i), process, "sh", "-c", dumps))
	}
	dump, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	rows.Add("export", bench.Median(ours).Seconds(), "s", "pg_dump in the container, to a file", bench.Median(plain).Seconds(), fmt.Sprintf(
		"%d MB of a postgres by CLI, to a file; median of 15 in turns; limit 1.2 times", dump.Size()/1e6))
	rows.Add("export_by_ctr", bench.Median(ours).Seconds(), "s", "ctr exec of pg_dump, to a file outside", bench.Median(outside).Seconds(),
		"the same; ctr has no network, no encryption and no rack between the container and the file")
	rows.Add("export_rss_growth_mb", bench.Median(growth), "MB", "limit", 32, "by how much slipwayd dev, server and agent, grew at most in an export of the row above")
}

// dumpOutside is how long a command of ctr takes whose output goes to a file of the machine.
func dumpOutside(t *testing.T, file, socket string, args ...string) time.Duration {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cmd := exec.Command("ctr", append([]string{"-a", socket}, args...)...)
	cmd.Stdout = f
	began := time.Now()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return time.Since(began)
}
