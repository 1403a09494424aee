package router

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/ports"
	"slipway/e2e/programs"
)

// TestBenchCPU compares the CPU time per request of `slipwayd router` with that of the last release, and with
// --standard-http. It measures as TestBenchPaths does. The service has four copies, so the router has to choose.
func TestBenchCPU(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_ROUTER_CPU")
	release := programs.LastRelease()
	current, released := buildDaemon(t), release.Programs(t)
	pinClients(t)
	route := routeTo(benchTarget(t, benchBody), benchTarget(t, benchBody), benchTarget(t, benchBody),
		benchTarget(t, benchBody))
	for _, scheme := range []string{"http", "https"} {
		var sets [][]float64
		for range benchSets {
			sets = append(sets, measureInTurns(t, []*measured{
				startDaemon(t, current, route).connect(t, scheme),
				startDaemon(t, released, route).connect(t, scheme),
				startDaemon(t, current, route, "--standard-http").connect(t, scheme),
			}))
		}
		compare := func(name, against string, peer int) {
			var costs, ratios []float64
			for _, set := range sets {
				costs = append(costs, set[peer])
				ratios = append(ratios, set[0]/set[peer])
			}
			cost := bench.Median(costs)
			rows.Add("router_"+scheme+"_cpu_over_"+name, bench.Median(ratios)*cost, "us/req", against, cost,
				fmt.Sprintf("median of %d sets of routers (%.3f to %.3f)", len(sets), slices.Min(ratios), slices.Max(ratios)))
		}
		compare("release", "the router of "+release.Version, 1)
		compare("standard", "--standard-http", 2)
	}
}

// buildDaemon returns a directory with the current slipwayd.
func buildDaemon(t *testing.T) string {
	dir := t.TempDir()
	if err := programs.Build(dir, "slipway/cmd/slipwayd"); err != nil {
		t.Fatal(err)
	}
	return dir
}

// daemon is a proxy in a process of its own, on the first processor.
type daemon struct {
	cmd         *exec.Cmd
	http, https string
}

// startPinned runs a command in a new directory with the given files, and waits until it listens for HTTPS.
func (d *daemon) startPinned(t *testing.T, files map[string][]byte, command ...string) {
	d.cmd = exec.CommandContext(t.Context(), "taskset", append([]string{"-c", "0"}, command...)...)
	d.cmd.Dir = t.TempDir()
	d.cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
	files["default.pem"] = certificate(t, 1, benchHost(0))
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(d.cmd.Dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.cmd.Wait() })
	eventually(t, "the port of "+command[0], func() (bool, string) {
		c, err := net.Dial("tcp", d.https)
		return err == nil && c.Close() == nil, fmt.Sprint(err)
	})
}

// startDaemon starts the router of the slipwayd in a directory.
func startDaemon(t *testing.T, dir string, route api.Route, flags ...string) *daemon {
	p := ports.For(t, 2)
	d := &daemon{http: fmt.Sprint("127.0.0.1:", p[0]), https: fmt.Sprint("127.0.0.1:", p[1])}
	socket := filepath.Join(t.TempDir(), "router.sock")
	command := []string{filepath.Join(dir, "slipwayd"), "router", "--socket", socket, "--key", "key",
		"--certificates", ".", "--http", strconv.Itoa(p[0]), "--https", strconv.Itoa(p[1])}
	d.startPinned(t, map[string][]byte{"key": make([]byte, 32)}, append(command, flags...)...)
	route.Hosts = []string{benchHost(0)}
	if _, err := Dial(socket).Apply(t.Context(), api.RouteTable{Version: 1, Routes: []api.Route{route}}); err != nil {
		t.Fatal(err)
	}
	return d
}

// dial opens a connection. Over HTTPS, it offers one key exchange, so that all proxies do the same work.
func (d *daemon) dial(scheme string) (net.Conn, error) {
	if scheme == "http" {
		return net.Dial("tcp", d.http)
	}
	return tls.Dial("tcp", d.https,
		&tls.Config{InsecureSkipVerify: true, ServerName: benchHost(0), CurvePreferences: []tls.CurveID{tls.X25519}})
}

func (d *daemon) connect(t *testing.T, scheme string) *measured {
	m := &measured{cmd: d.cmd, domains: 1}
	for range benchConnections {
		c, err := d.dial(scheme)
		if err != nil {
			t.Fatal(err)
		}
		m.clients = append(m.clients, benchClient{c, bufio.NewReader(c)})
	}
	return m
}
