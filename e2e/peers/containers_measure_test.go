package peers

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"golang.org/x/sys/unix"

	"slipway/e2e/bench"
	"slipway/e2e/hosts"
)

// trial measures one platform. It believes the processes on the node, not what the platform says of them.
type trial struct {
	Platform
	t            *testing.T
	server, node *hosts.Host
	figures      figures
}

func measure(t *testing.T, p Platform) figures {
	r := &trial{Platform: p, t: t, figures: figures{}}
	defer func() { t.Log(r.figures) }() // also if a later row fails
	r.server, r.node = p.Machines()
	r.startAndStop()
	if *copies == 0 {
		return r.figures
	}
	web := Service{Name: "web", Command: []string{"httpd", "-f", "-p", "8080"}, Port: 8080}
	r.Create(web)
	r.scale(web, *copies)
	r.update(web)
	r.replace(web)
	if *tasks > 0 {
		r.scale(web, 1)
		r.batch(r.running(web)[0])
	}
	r.scale(web, 0)
	if *placements > 0 {
		r.place()
	}
	return r.figures
}

// A look at all processes costs time that the platform needs, so it is seldom, and the kernel tells when they started.
const (
	seldom  = 400 * time.Millisecond
	often   = 2 * time.Millisecond
	waitMax = 10 * time.Minute
)

// until looks for a condition, with a pause between the looks.
func (r *trial) until(what string, pause time.Duration, holds func() bool) {
	r.t.Helper()
	limit := waitMax
	if end, ok := r.t.Deadline(); ok {
		limit = min(limit, time.Until(end)-10*time.Second) // so that the machines are removed
	}
	for began := time.Now(); !holds(); time.Sleep(pause) { // polls
		if time.Since(began) > limit {
			r.t.Fatalf("no %s within %s", what, limit)
		}
	}
}

// scale returns when the copies run, and the platform knows it.
func (r *trial) scale(s Service, copies int) {
	r.Scale(s, copies)
	r.settle(s, copies)
}

func (r *trial) settle(s Service, copies int) {
	r.until(fmt.Sprint(copies, " copies of ", s.Name), seldom, func() bool {
		return len(r.running(s)) == copies && r.Settled(s, copies)
	})
}

func (r *trial) startAndStop() {
	s := Service{Name: "sleepers", Command: []string{"sleep", "86400"}}
	r.Create(s)
	r.scale(s, 1) // which unpacks the image
	r.scale(s, 0)
	time.Sleep(*rest) // until the daemons have come to rest
	server, node := r.memory(r.server, s), r.memory(r.node, s)
	r.figures["idle_server_mb"], r.figures["idle_node_mb"] = server, node

	var pids []int
	began := r.uptime()
	r.Scale(s, *containers)
	r.until("start of all", seldom, func() bool { pids = r.running(s); return len(pids) == *containers })
	r.figures["start_s"] = (r.lastStart(pids) - began).Seconds()
	r.figures["start_median_s"] = (bench.Median(r.starts(pids)) - began).Seconds()
	r.settle(s, *containers)
	time.Sleep(*rest) // as above
	if !slices.Equal(pids, r.running(s)) {
		r.t.Fatal("the processes that had started did not stay")
	}
	r.figures["container_mb"] = (r.memory(r.server, s) + r.memory(r.node, s) - server - node) / float64(*containers)

	began = r.uptime()
	r.Scale(s, 0)
	r.until("end of all", often, func() bool { return !slices.ContainsFunc(pids, exists) })
	r.figures["stop_s"] = (r.uptime() - began).Seconds()
	r.settle(s, 0)
	r.until("end of the shims", seldom, func() bool { return len(r.find(r.node, isShim)) == 0 })
}

func (r *trial) update(s Service) {
	old, began := r.running(s), r.uptime()
	r.Update(s, *copies, "second")
	var now []int
	r.until("end of the old copies", often, func() bool {
		left := slices.DeleteFunc(slices.Clone(old), func(pid int) bool { return !exists(pid) })
		if len(left) < len(old) {
			// There may be more: Swarm starts the next copy while an old one still stops.
			if old, now = left, r.running(s); len(now) < *copies-1 {
				r.t.Fatalf("%d of %d copies run: the update is not one at a time", len(now), *copies)
			}
		}
		return len(old) == 0
	})
	gone := r.uptime()
	r.settle(s, *copies)
	now = r.running(s)
	r.figures["update_s"] = (max(gone, r.lastStart(now)) - began).Seconds()
	for _, pid := range now {
		if !slices.Contains(strings.Split(r.proc(pid, "environ"), "\x00"), "VERSION=second") {
			r.t.Fatalf("process %d is not of the new version", pid)
		}
	}
}

// replace kills different copies, because platforms slow down one that keeps failing.
func (r *trial) replace(s Service) {
	var took []float64
	for _, pid := range r.running(s)[:min(5, *copies)] {
		began := r.uptime()
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			r.t.Fatal(err)
		}
		r.until("end of the killed process", seldom, func() bool { return !exists(pid) })
		r.settle(s, *copies)
		took = append(took, (r.lastStart(r.running(s)) - began).Seconds())
	}
	r.figures["replace_s"] = bench.Median(took)
}

// listenBeside listens in the network of a process, which other containers can reach on each platform.
func (r *trial) listenBeside(pid int) (listener net.Listener) {
	if err := ns.WithNetNSPath(fmt.Sprintf("/proc/%d/ns/net", pid), func(ns.NetNS) error {
		addrs, err := net.InterfaceAddrs()
		for _, a := range addrs {
			if ip := a.(*net.IPNet).IP; ip.IsGlobalUnicast() {
				listener, err = net.Listen("tcp", net.JoinHostPort(ip.String(), "0"))
				return err
			}
		}
		return fmt.Errorf("process %d has no address: %v", pid, err)
	}); err != nil {
		r.t.Fatal(err)
	}
	return listener
}

// batch runs tasks that each send a request to the container of a process.
func (r *trial) batch(pid int) {
	listener := r.listenBeside(pid)
	var requests atomic.Int64
	counter := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) })}
	go counter.Serve(listener)
	defer counter.Close()

	b := r.Batch([]string{"wget", "-qO-", "http://" + listener.Addr().String()}, *tasks, tasksAtOnce)
	began := time.Now()
	b.Start()
	looked := began
	r.until("end of the tasks", 10*often, func() bool {
		if int(requests.Load()) < *tasks && time.Since(looked) < 5*time.Second {
			return false // a list of all tasks is not cheap
		}
		looked = time.Now()
		succeeded, failed := b.Ended()
		if failed > 0 {
			r.t.Fatalf("%d tasks have failed", failed)
		}
		return succeeded == *tasks
	})
	r.figures["tasks_s"] = time.Since(began).Seconds()
	if n := int(requests.Load()); n != *tasks {
		r.t.Fatalf("%d tasks have sent %d requests", *tasks, n)
	}
}

const placementRounds = 3

// place measures the server alone. It must be the last, and take less time than a node may be silent.
func (r *trial) place() {
	var services []Service
	for i := range placementRounds {
		services = append(services, Service{Name: fmt.Sprint("placed", i), Command: []string{"sleep", "1"}})
		r.Create(services[i])
	}
	r.until("end of the shims", seldom, func() bool { return len(r.find(r.node, isShim)) == 0 })
	if err := r.node.Freeze(); err != nil {
		r.t.Fatal(err)
	}
	var took []float64
	for _, s := range services {
		began := time.Now()
		r.Scale(s, *placements)
		r.until("placement of all", often, func() bool { return r.Placed(s) == *placements })
		took = append(took, 1000*time.Since(began).Seconds())
	}
	r.figures["placements_ms"] = bench.Median(took)
	if err := r.node.PowerOff(); err != nil { // or it would start them all
		r.t.Fatal(err)
	}
}

// find returns the processes of a machine whose command lines match, in the order of their IDs.
func (r *trial) find(machine *hosts.Host, matches func(args []string) bool) (pids []int) {
	all, err := machine.Processes()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, p := range all {
		if len(p.Args) > 0 && matches(p.Args) {
			pids = append(pids, p.PID)
		}
	}
	slices.Sort(pids)
	return pids
}

// running returns the processes of a service. It leaves out the children that a server has for its connections.
func (r *trial) running(s Service) []int {
	all := r.find(r.node, func(args []string) bool { return slices.Equal(args, s.Command) })
	return slices.DeleteFunc(slices.Clone(all), func(pid int) bool {
		parent := statField(pid, 4)
		return parent == 0 || slices.Contains(all, parent)
	})
}

func isShim(args []string) bool { return strings.Contains(args[0], "containerd-shim") }

func exists(pid int) bool { return syscall.Kill(pid, 0) == nil }

var rssAnon = regexp.MustCompile(`RssAnon:\s+(\d+) kB`)

// memory returns the MB that the processes of a machine have for themselves, without those of a service.
func (r *trial) memory(machine *hosts.Host, without Service) (mb float64) {
	for _, pid := range r.find(machine, func(args []string) bool { return !slices.Equal(args, without.Command) }) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // it may have ended
		if m := rssAnon.FindSubmatch(status); m != nil {
			kib, _ := strconv.Atoi(string(m[1])) // digits
			mb += float64(kib) / 1024
		}
	}
	return mb
}

func (r *trial) proc(pid int, file string) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// uptime is the clock by which the kernel notes the start of a process.
func (r *trial) uptime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		r.t.Fatal(err)
	}
	return time.Duration(now.Nano())
}

func (r *trial) lastStart(pids []int) time.Duration { return slices.Max(r.starts(pids)) }

// starts returns when the init programs of their containers have started these processes.
func (r *trial) starts(pids []int) (all []time.Duration) {
	const tick = 10 * time.Millisecond
	for _, pid := range pids {
		ticks := statField(pid, 22)
		if ticks == 0 {
			r.t.Fatalf("process %d has ended", pid)
		}
		all = append(all, time.Duration(ticks)*tick+tick/2)
	}
	return all
}

// statField returns a field of /proc/PID/stat by its number in proc(5), or 0 if the process has ended.
func statField(pid, field int) (n int) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(text), ") ")
	if fields := strings.Fields(rest); len(fields) > field-3 {
		n, _ = strconv.Atoi(fields[field-3])
	}
	return n
}
