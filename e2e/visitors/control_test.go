package visitors

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"slipway/e2e/hosts"
)

// The ports of the routers on each node. The load balancer has a socket for each.
const (
	rackPort    = 80
	controlPort = 9000
)

// router is the role of a router of the control.
const router role = "router"

// proxyDefaults repeats a request only if no connection was made, and then at another server.
const proxyDefaults = `global
  nbthread 1
  maxconn 400
defaults
  mode http
  option http-server-close
  option redispatch 1
  retries 3
  timeout connect 1s
  timeout client 1h
  timeout server 6s
`

func (r *rack) writeFile(name, text string) string {
	path := filepath.Join(r.Dir, name)
	r.check(os.WriteFile(path, []byte(text), 0o644))
	return path
}

func (r *rack) socket(port int) string { return filepath.Join(r.Dir, fmt.Sprint("balancer", port)) }

func (m *machine) at(port int) string { return net.JoinHostPort(m.Addr().String(), fmt.Sprint(port)) }

// startBalancer starts the load balancer. It chooses the node by a hash, so that a request and its twin for the control
// arrive at the same machine.
func (r *rack) startBalancer() {
	config := proxyDefaults
	for _, port := range []int{rackPort, controlPort} {
		config += fmt.Sprintf(`listen port%d
  bind %s
  balance hdr(X-Visit)
  hash-type map-based sdbm avalanche
  option httpchk GET /slipway/health
  http-check send-state
  default-server check inter 1s fall 2 rise 1
`, port, r.socket(port))
		for _, m := range r.nodes() {
			config += fmt.Sprintf("  server %s %s\n", m.Name(), m.at(port))
		}
	}
	// The shell ends HAProxy when its input is closed, which also happens if the test is killed.
	cmd := exec.Command("sh", "-c", `"$0" -db -f "$1" & cat; kill $!; wait`, r.haproxy, r.writeFile("balancer.cfg", config))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	leash, err := cmd.StdinPipe()
	r.check(err)
	r.check(cmd.Start())
	r.closers = append(r.closers, cmd.Wait, leash.Close)
}

// twin is a process of the control. Nobody restarts or moves it.
type twin struct {
	role role
	on   *machine
	cmd  *hosts.Cmd
}

// startControl starts a twin beside each copy, and on each node a router with fixed routes and no health checks.
func (s *scene) startControl(now census) {
	primary := s.nodeOf(database)
	var standbys []string
	for _, m := range except(s.nodes(), primary) {
		standbys = append(standbys, s.startCopy(database, m, s.dataOn(m)))
	}
	address := s.startCopy(database, primary, s.dataOn(primary), "REPLICAS="+strings.Join(standbys, " "))
	config := proxyDefaults + fmt.Sprintf(`frontend router
  bind :%d
  monitor-uri /slipway/health
  use_backend %%[req.hdr(host)]
`, controlPort)
	for _, service := range []role{web, lone, files, blog} {
		config += fmt.Sprintf("backend %s\n  balance leastconn\n", service.host())
		for n, i := range now.of(service) {
			m := s.machine(i.machine)
			var env []string
			switch service {
			case web:
				env = []string{"WORK=" + work.String(), "REPLICAS=" + address}
			case files:
				env = []string{s.dataOn(m)}
			}
			config += fmt.Sprintf("  server copy%d %s\n", n, s.startCopy(service, m, env...))
		}
	}
	file := s.writeFile("control.cfg", config)
	for _, m := range s.nodes() {
		s.startTwin(router, m, nil, s.haproxy, "-db", "-f", file)
	}
}

// dataOn returns the variable that makes a twin write to the disk of a node.
func (s *scene) dataOn(m *machine) string {
	dir, err := os.MkdirTemp(s.disks[m.agent].dir, "control")
	s.check(err)
	return "DATA=" + dir
}

func (s *scene) startCopy(as role, m *machine, env ...string) (address string) {
	port := controlPort + 1 + len(s.twins)
	s.startTwin(as, m, append(env, fmt.Sprint("PORT=", port), "GOMAXPROCS=1"), s.app, "serve", string(as))
	return m.at(port)
}

func (s *scene) startTwin(as role, m *machine, env []string, program string, args ...string) {
	cmd := m.Command(context.Background(), program, args...)
	cmd.Env = env
	s.check(cmd.Start())
	s.twins = append(s.twins, twin{as, m, cmd})
	s.twinsEnded.Go(func() { _ = cmd.Wait() }) // it is always killed
}

func (s *scene) stopControl() {
	for _, t := range s.twins {
		_ = t.cmd.Process.Kill() // a fault may have ended it
	}
	s.twinsEnded.Wait()
}
