package visitors

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"

	"slipway/e2e/awsfake"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/internal/lease"
	"slipway/raftstore/state"
)

// This file has the cases that take several steps.

func engineHangs(s *scene) {
	m := s.nodeOf(lone)
	s.hang(m, engine)
	s.crash(m, lone)
	s.expectNamed()
	s.expectService()
	s.expectWork()
}

// expectWork checks that a one-off, a job and a deployment succeed beside a sick node.
func (s *scene) expectWork() {
	for _, line := range []string{"run lone -a shop -- /app done", "jobs run parts -a shop"} {
		if !s.T.Failed() { // each further failure would only cost its time limit
			s.expectCommand(line)
		}
	}
	if !s.T.Failed() {
		s.expect(0, func() error { return s.deployed(s.promote("shop", s.nextShop())) })
	}
}

// sickNode returns a case in which a node without the volume has a fault, and all work must go on.
func sickNode(fault func(*scene, *machine)) func(*scene) {
	return func(s *scene) {
		fault(s, except(s.nodes(), s.nodeOf(files))[0])
		s.expectNamed()
		s.expectService()
		s.expectWork()
	}
}

// routerHangs expects no trouble, because the agent cures the fault by restarting the router.
func routerHangs(s *scene) {
	m := s.nodeOf(web)
	s.hang(m, router)
	s.expectWork()
	s.expect(healMax, s.health(m, true))
	s.expectService()
}

// health returns the condition that a router does or does not offer itself to load balancers.
func (s *scene) health(m *machine, want bool) func() error {
	c := s.browser("tcp", m.at(rackPort))
	return func() error {
		_, _, err := fetch(c, http.MethodGet, m.Addr().String()+"/slipway/health")
		return unless((err == nil) == want, "/slipway/health of %s: healthy is %t (%v)", m.Name(), !want, err)
	}
}

// staleRouter leaves a router without its agent, while the other nodes reboot and hand out addresses again.
func staleRouter(s *scene) {
	stale := except(s.nodes(), s.nodeOf(blog), s.nodeOf(database))[0]
	s.knock(stale, pace, pages, lookups, posts)
	s.stop(stale.agent)
	for _, m := range except(s.nodes(), stale) {
		s.wait(20 * time.Second)
		s.reboot(m)
		s.seen.repeats++
	}
	s.wait(30 * time.Second)
	s.expect(time.Minute, s.health(stale, false))
}

// takeover isolates the node of an exclusive process until a successor has run for a while.
func takeover(what role) func(*scene) {
	return func(s *scene) {
		m := s.nodeOf(what)
		s.isolate(m)
		s.expect(lease.Wait+2*time.Minute, s.runsOn(what, except(s.nodes(), m)...)) // an election, and the timer's minute
		s.wait(calm)
		s.expectService()
		if s.layout == separate { // one of three machines tells only a load balancer that has other nodes
			s.expect(0, s.health(m, false))
		}
	}
}

// peersCutHeals cuts a node without the database off from the other nodes. Its copies leave, and so must its visitors.
func peersCutHeals(s *scene) {
	m := except(s.nodes(), s.nodeOf(database), s.nodeOf(files))[0]
	s.cutPeers(m)
	s.expect(time.Minute, s.health(m, false))
	s.wait(45 * time.Second)
	s.expectService()
}

// partVolumeFromDatabase moves the database's primary away if it shares a node with the volume.
func partVolumeFromDatabase(s *scene) {
	s.check(s.until(deployMax, s.whole))
	if m := s.machine(s.census().of(files)[0].machine); m == s.nodeOf(database) {
		s.Must("resources", "move", "database", "-a", "shop", "--yes", "--node", except(s.nodes(), m)[0].Name())
	}
}

func crashWithoutMajority(s *scene) {
	s.stopServers(s.leader(), s.follower())
	s.wait(patience)
	s.crash(s.nodeOf(lone), lone)
	s.expectService()
}

func rebootWithoutServers(s *scene) {
	m := s.nodeOf(lone)
	s.stopServers(s.servers()...)
	s.reboot(m)
	s.expect(healMax, s.answers(s.browser("tcp", m.at(rackPort)), "/up", pages, lookups, posts))
	s.expect(calm, s.health(m, true))
}

func allServersStop(s *scene) {
	s.stopServers(s.servers()...)
	s.wait(90 * time.Second)
	for _, m := range s.nodes() {
		s.expect(0, s.health(m, true))
	}
}

// spreadHeals keeps a node off until its copy has been replaced. After the node's return, a copy must move back.
func spreadHeals(s *scene) {
	m := s.nodeOf(web)
	s.powerOff(m)
	s.expect(healMax, func() error { return unless(len(s.census().of(web)) == 3, "web lacks a copy") })
	s.wait(boot + calm)
	s.repair()
	s.wait(2 * calm) // the node may briefly bring back its old copy
	s.expect(8*time.Minute, s.runsOn(web, m))
}

// spreadStays scales in and restarts a service that is spread over two zones. Its oldest copies share one zone.
func spreadStays(s *scene) {
	nodes := s.nodes()
	for i, zone := range []string{"a", "b", "b"} {
		s.Must("nodes", "label", nodes[i].Name(), "zone="+zone)
	}
	s.Must("apps", "create", "zones")
	s.Must("nodes", "cordon", nodes[0].Name())
	s.check(s.deployed(s.promote("zones", `services:
  zoned:
    image: `+image+`
    command: [/app, idle, zoned]
    spread: node.label.zone
    deployment: {watch: 1}
    scale: {count: 2, cpu: 10, memory: 32}
`)))
	s.Must("nodes", "uncordon", nodes[0].Name())
	s.expectCommand("scale zoned=4 -a zones")
	for _, line := range []string{"scale zoned=2", "restart"} {
		s.expectCommand(line + " -a zones")
		s.expect(calm, func() error { return unless(len(s.census().of("zoned")) == 2, "%s leaves no two copies", line) })
		s.expect(0, s.runsOn("zoned", nodes[0]))
		s.expect(0, s.runsOn("zoned", nodes[1:]...))
	}
	s.expectCommand("scale zoned=0 -a zones")
}

// expectChange checks that the rack accepts a change and carries it out.
func (s *scene) expectChange() {
	s.expectCommand("scale web=2 -a blog --wait=false")
	s.expect(time.Minute, func() error { return unless(len(s.census().of(blog)) == 2, "the blog gets no second copy") })
	s.repair()
	s.expectCommand("scale web --reset -a blog")
}

func leaderDiskHangs(s *scene) {
	s.freezeDisk(s.leader().server)
	s.expectChange()
}

func leaderDiskFills(s *scene) {
	s.fillDisk(s.leader().server)
	s.wait(2 * calm)
	s.expectChange()
}

func serverDiskIsLost(s *scene) {
	m := s.follower()
	s.stop(m.server)
	s.check(m.server.Replace())
	s.expectNamed()
	s.expectCommand("rack servers remove --yes " + m.Name())
}

// expectRefusal restarts a server, which must exit and log a text.
func (s *scene) expectRefusal(p *rig.Part, text string) {
	s.stop(p)
	before := len(p.Output())
	s.check(p.Start())
	s.expect(time.Minute, func() error {
		logged := p.Output()[before:]
		return unless(p.PID() == 0 && strings.Contains(logged, text), "the server does not exit with %q: %s", text, logged)
	})
}

func keyringIsLost(s *scene) {
	const name = "keyring.json"
	p := s.follower().server
	spare, err := os.ReadFile(filepath.Join(s.leader().server.Data, name))
	s.check(err)
	s.check(os.Remove(filepath.Join(p.Data, name)))
	s.expectRefusal(p, name)
	s.check(os.WriteFile(filepath.Join(p.Data, name), spare, 0o600))
}

// serve starts a server that the machines reach. It ends with the case.
func (s *scene) serve(handler http.Handler) *http.Server {
	listener, err := net.Listen("tcp", net.JoinHostPort(s.uplink, "0"))
	s.check(err)
	server := &http.Server{Addr: listener.Addr().String(), Handler: handler}
	go server.Serve(listener)
	s.T.Cleanup(func() { server.Close() })
	return server
}

func kmsKeyIsDisabled(s *scene) {
	cloud := awsfake.New(time.Now)
	key := cloud.CreateKey("")
	p := s.follower().server
	awsfake.SetEnvironment(p.Setenv)
	p.Setenv("AWS_ENDPOINT_URL", "http://"+s.serve(cloud).Addr)
	p.AddFlags("--kms-key", key)
	p.Stop()
	s.check(s.until(time.Minute, func() error {
		keyring, err := os.ReadFile(filepath.Join(p.Data, "keyring.json"))
		return errors.Join(err, unless(strings.Contains(string(keyring), key), "the keyring is not encrypted"))
	}))
	cloud.ChangeKey(key, func(k *awsfake.Key) { k.State = awsfake.Disabled })
	s.expectRefusal(p, "disabled")
	cloud.ChangeKey(key, func(k *awsfake.Key) { k.State = awsfake.Enabled })
	p.AddFlags("--kms-key", "none")
}

// serversStarve lets the servers run for only a fifth of the time. Real load would also starve the other racks.
func serversStarve(s *scene) {
	leader := s.leader()
	signal := func(sig syscall.Signal, lasts time.Duration) {
		for _, p := range s.Servers() {
			s.check(p.Signal(sig))
		}
		time.Sleep(lasts) // the span is the fault
	}
	for range 120 {
		signal(syscall.SIGSTOP, 200*time.Millisecond)
		signal(syscall.SIGCONT, 50*time.Millisecond)
	}
	s.expect(0, func() error { return unless(s.leader() == leader, "the leader has changed") })
}

// deployFromUpstream deploys the blog from a registry outside the rack, and then shuts that registry down.
func deployFromUpstream(s *scene) {
	upstream := s.serve(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	name := fmt.Sprint(upstream.Addr, "/blog:1")
	s.pushApp(name)
	s.check(s.deployed(s.promote("blog", blogFrom(name))))
	s.check(upstream.Close())
}

func blackout(s *scene) {
	for _, m := range s.machines {
		s.powerOff(m)
	}
	s.wait(patience)
}

func manyNodesUnplugged(s *scene) {
	for _, m := range s.nodes()[1:] {
		s.unplug(m)
	}
	s.wait(25 * time.Second)
}

func finishUpgrade(s *scene) {
	for _, p := range s.Nodes() {
		s.upgrade(p)
		s.wait(calm)
	}
	if programs.LastRelease().Format < state.FormatNewest {
		s.expectCommand("rack upgrade --finish")
	}
}
