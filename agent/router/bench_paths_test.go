package router

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/need"
)

const benchDomains, benchPaths, benchServices, benchConnections, benchBody = 10_000, 10, 1000, 64, 990

const (
	benchSets  = 5                // of new routers, because each process is a little faster or slower than the next
	benchTime  = 4 * time.Second  // of each set; a number of requests would take minutes on a busy machine
	benchLimit = 25 * time.Second // after which no set begins
	benchLeast = 20 * benchBurst  // requests for each router of a set, however long they take
	benchBurst = 1000             // requests; so short that what else the machine does hits all routers alike
)

// TestBenchPaths compares the processor time of a request among many domains with paths, with that for one plain
// domain. Each table has a router, and these get bursts of requests in turns. They share a processor, and the clients
// and the process have another. Each request is for a random domain and path. A second router with the plain table
// shows how large a difference is only noise. Many services cost time without any path, because each has connections
// and counters of its own. So the paths of many apps are compared with as many services that have a domain each.
func TestBenchPaths(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_PATHS")
	pinClients(t)
	target := benchTarget(t, benchBody)
	route := routeTo(target)
	route.Hosts = []string{benchHost(0)}
	plain := api.RouteTable{Routes: []api.Route{route}}
	const many = "10,000 domains with 10 paths each"
	cases := []benchCase{
		{note: "one plain domain", table: plain, domains: 1},
		{name: "router_paths_added", note: many, table: addedTable(target), domains: benchDomains},
		{name: "router_services", note: "1,000 services with a domain each", table: servicesTable(target), domains: benchServices},
		{name: "router_paths_manifests", note: many + ", in 1,000 services", table: manifestTable(target), domains: benchDomains,
			floor: 2},
		{name: "router_paths_noise", note: "the same plain domain", table: plain, domains: 1},
	}
	costs, ratios := make([][]float64, len(cases)), make([][]float64, len(cases))
	for began := time.Now(); len(costs[0]) < benchSets && time.Since(began) < benchLimit; {
		cost := measureSet(t, cases)
		for i, c := range cases {
			costs[i], ratios[i] = append(costs[i], cost[i]), append(ratios[i], cost[i]/cost[c.floor])
		}
	}
	for i := 1; i < len(cases); i++ {
		c := cases[i]
		floor := bench.Median(costs[c.floor])
		rows.Add(c.name, bench.Median(ratios[i])*floor, "us/req", cases[c.floor].note, floor,
			fmt.Sprintf("%s; median of %d sets of routers (%.3f to %.3f), %d connections", c.note, len(costs[i]),
				slices.Min(ratios[i]), slices.Max(ratios[i]), benchConnections))
	}
}

// pinClients moves this process to the second processor.
func pinClients(t *testing.T) {
	if out, err := exec.Command("taskset", "-a", "-p", "-c", "1", strconv.Itoa(os.Getpid())).CombinedOutput(); err != nil {
		t.Fatalf("taskset: %v: %s", err, out)
	}
	runtime.GOMAXPROCS(1)
}

// benchCase is a table, and how many of the domains it has.
type benchCase struct {
	name, note string
	table      api.RouteTable
	domains    int
	floor      int // the case that it is compared with
}

// measureSet starts a router for each case, and returns the processor time of each for a request, in µs. That is all
// time of its process, so also that for collecting garbage between its bursts.
func measureSet(t *testing.T, cases []benchCase) (cost []float64) {
	var routers []*measured
	for _, c := range cases {
		routers = append(routers, startBenchRouter(t, c))
	}
	return measureInTurns(t, routers)
}

// measureInTurns is measureSet for routers that run already. It stops them.
func measureInTurns(t *testing.T, routers []*measured) (cost []float64) {
	for _, r := range routers {
		defer r.stop()
		r.burst(t, benchBurst) // opens its connections to the process
	}
	var before []time.Duration
	for _, r := range routers {
		before = append(before, r.cpuTime(t))
	}
	requests := 0
	for began := time.Now(); time.Since(began) < benchTime || requests < benchLeast; requests += benchBurst {
		for _, i := range rand.Perm(len(routers)) {
			routers[i].burst(t, benchBurst)
		}
	}
	for i, r := range routers {
		cost = append(cost, float64((r.cpuTime(t)-before[i]).Nanoseconds())/1000/float64(requests))
	}
	t.Logf("%d requests for each router: %.2f us/req", requests, cost)
	return cost
}

func benchHost(i int) string { return fmt.Sprintf("shop.customer-%05d.test", i) }

// addedTable has one app with ten services below its main one, and the domains of its customers.
func addedTable(target string) api.RouteTable {
	main := routeTo(target)
	main.Main = true
	t := api.RouteTable{Routes: []api.Route{main}, Added: []api.AddedHosts{{Key: main.Key}}}
	for p := range benchPaths {
		rt := routeTo(target)
		rt.Key.Service, rt.Hosts, rt.Paths = api.ServiceName(fmt.Sprint("s", p)), nil, []api.HostPath{{Path: fmt.Sprint("/part", p)}}
		t.Routes = append(t.Routes, rt)
	}
	for i := range benchDomains {
		t.Added[0].Hosts = append(t.Added[0].Hosts, benchHost(i))
	}
	return t
}

// servicesTable has as many services as manifestTable, each with one domain and no path.
func servicesTable(target string) (t api.RouteTable) {
	for i := range benchServices {
		rt := routeTo(target)
		rt.Key = api.ServiceKey{App: api.AppName(fmt.Sprint("a", i/benchPaths)), Service: api.ServiceName(fmt.Sprint("s", i%benchPaths))}
		rt.Hosts = []string{benchHost(i)}
		t.Routes = append(t.Routes, rt)
	}
	return t
}

// manifestTable has a hundred apps with ten services, each of which names its path under a hundred domains.
func manifestTable(target string) (t api.RouteTable) {
	const each = 100
	for app := range benchDomains / each {
		for p := range benchPaths {
			rt := routeTo(target)
			rt.Key, rt.Hosts = api.ServiceKey{App: api.AppName(fmt.Sprint("a", app)), Service: api.ServiceName(fmt.Sprint("s", p))}, nil
			for i := range each {
				rt.Paths = append(rt.Paths, api.HostPath{Host: benchHost(app*each + i), Path: fmt.Sprint("/part", p)})
			}
			t.Routes = append(t.Routes, rt)
		}
	}
	return t
}

// measured is a router in a process of its own, and the connections of its clients.
type measured struct {
	cmd     *exec.Cmd
	domains int
	clients []benchClient
}

type benchClient struct {
	net.Conn
	in *bufio.Reader
}

func startBenchRouter(t *testing.T, c benchCase) *measured {
	socket := filepath.Join(t.TempDir(), "router.sock")
	cmd := exec.CommandContext(t.Context(), "taskset", "-c", "0", os.Args[0], "-test.run", "^TestMeasuredRouter$")
	cmd.Env = append(os.Environ(), "MEASURED_ROUTER="+socket, "GOGC=400") // as slipwayd sets it
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	tell, err := cmd.StdinPipe()
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	var addr, answer string
	_, err = fmt.Fscanln(out, &addr)
	check(err)
	c.table.Version = 1
	_, err = Dial(socket).Apply(t.Context(), c.table)
	check(errors.Join(err, tell.Close()))
	_, err = fmt.Fscanln(out, &answer)
	check(err)
	m := &measured{cmd: cmd, domains: c.domains}
	for range benchConnections {
		conn, err := net.Dial("tcp", addr)
		check(err)
		m.clients = append(m.clients, benchClient{conn, bufio.NewReader(conn)})
	}
	return m
}

func (m *measured) stop() {
	m.cmd.Process.Kill()
	m.cmd.Wait()
	for _, c := range m.clients {
		c.Close()
	}
}

// TestMeasuredRouter serves until it is killed. The end of its input says that it has its table.
func TestMeasuredRouter(t *testing.T) {
	socket := need.Parent(t, "MEASURED_ROUTER")
	r, err := New(Config{HTTPAddr: "127.0.0.1:0", ControlSocket: socket})
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println(r.HTTPAddr())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		debug.FreeOSMemory() // the garbage of the change is no cost of requests
		fmt.Println("ready")
	}()
	t.Fatal(r.Run(t.Context()))
}

func (m *measured) cpuTime(t *testing.T) time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(int32(^m.cmd.Process.Pid<<3|2), &now); err != nil { // clock_getcpuclockid(3)
		t.Fatal(err)
	}
	return time.Duration(now.Nano())
}

// request asks for a random path of a domain, and reports whether that succeeded.
func (c benchClient) request(t *testing.T, domain int) bool {
	fmt.Fprintf(c, "GET /part%d/items/42?page=2 HTTP/1.1\r\nHost: shop.customer-%05d.test\r\nAccept: */*\r\n\r\n",
		rand.IntN(benchPaths), domain)
	line, err := c.in.ReadSlice('\n')
	if string(line) != "HTTP/1.1 200 OK\r\n" {
		t.Errorf("%q %v", line, err)
		return false
	}
	for len(line) > 2 {
		line, _ = c.in.ReadSlice('\n')
	}
	c.in.Discard(benchBody)
	return true
}

// burst sends requests over all connections, and waits for their answers.
func (m *measured) burst(t *testing.T, requests int64) {
	var sent atomic.Int64
	var all sync.WaitGroup
	for _, c := range m.clients {
		all.Go(func() {
			for sent.Add(1) <= requests {
				if !c.request(t, rand.IntN(m.domains)) {
					return
				}
			}
		})
	}
	if all.Wait(); t.Failed() {
		t.FailNow()
	}
}
