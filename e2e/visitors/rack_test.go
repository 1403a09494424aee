package visitors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/hosts"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/internal/condition"
	"slipway/server/panics"
)

// layout is a kind of rack.
type layout string

const (
	separate layout = "separate" // three servers and three nodes
	together layout = "together" // three machines that are server and node
	single   layout = "single"   // one such machine
	sole     layout = "sole"     // one server and three nodes
	released layout = "released" // like separate, with the last release
	mixed    layout = "mixed"    // like released, after the servers have been upgraded
)

// tools are the programs that all racks of a test use.
type tools struct{ bin, app, haproxy string }

// machine is a host with a server, an agent or both.
type machine struct {
	*hosts.Host
	number        int
	server, agent *rig.Part
}

func (m *machine) parts() []*rig.Part {
	return where([]*rig.Part{m.server, m.agent}, func(p *rig.Part) bool { return p != nil })
}

// rack is a rack with the apps and a load balancer. It outlives a case, so T changes.
type rack struct {
	*rig.Test
	tools
	layout    layout
	machines  []*machine
	disks     map[*rig.Part]*disk
	uplink    string             // the address at which the machines reach the test
	held      map[*rig.Part]bool // programs that supervise leaves stopped
	version   int                // of the shop
	reusable  bool
	distrusts bool // one of its nodes has flapped
	closers   []func() error
}

func (r *rack) check(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// start creates the rack. Call close even if it fails.
func (r *rack) start(t *testing.T) {
	r.Test = &rig.Test{User: &rig.User{T: t}, Tools: r.bin}
	r.createMachines()
	r.Launch()
	var err error
	r.Client, err = r.Dial(0)
	r.check(err)
	r.closers = append(r.closers, r.Client.Close)
	access, err := r.Access(0)
	r.check(err)
	r.Must("login", access.Addr, "--ca", r.File("trust.pem"), "--name", "test", "--token", access.Token)
	r.installApps()
	r.startBalancer()
	if r.layout == mixed {
		for _, p := range r.Servers() {
			r.upgrade(p)
		}
	}
}

func (r *rack) createMachines() {
	dir, err := os.MkdirTemp("", "slv") // the paths of sockets must be short
	r.check(err)
	r.Dir = dir
	r.closers = append(r.closers, func() error { return os.RemoveAll(dir) })
	cfg := rig.Config{Dir: dir, Bin: r.bin, Servers: 3, Nodes: 3, Bound: true}
	cfg.Together = r.layout == together || r.layout == single
	switch r.layout {
	case single:
		cfg.Servers, cfg.Nodes = 1, 1
	case sole:
		cfg.Servers = 1
	case released, mixed:
		cfg.Bin = programs.LastRelease().Programs(r.T)
	}
	var disks []*disk
	for i := range cfg.Servers + cfg.Nodes {
		d := &disk{dir: filepath.Join(dir, fmt.Sprint("disk", i))}
		r.check(d.mount())
		r.closers = append(r.closers, d.unmount)
		disks = append(disks, d)
		cfg.Data = append(cfg.Data, filepath.Join(d.dir, "data"))
	}
	created, err := rig.New(cfg)
	r.check(err)
	r.Test.Rack = created
	r.closers = append(r.closers, created.Close)
	uplink, err := r.Uplink()
	r.check(err)
	r.uplink = uplink.String()
	r.index(disks)
}

// index notes which programs each machine has, and which disk each program has.
func (r *rack) index(disks []*disk) {
	r.disks = map[*rig.Part]*disk{}
	r.held = map[*rig.Part]bool{}
	for i, h := range r.Hosts() {
		r.machines = append(r.machines, &machine{Host: h, number: i})
	}
	for i, p := range r.Parts() {
		r.disks[p] = disks[i]
		p.Setenv("GOMAXPROCS", "1") // idle threads of so many programs would cost much CPU
		if m := r.machine(p.Host.Name()); i < len(r.Servers()) {
			m.server = p
		} else {
			m.agent = p
		}
	}
}

func (r *rack) close() (err error) {
	for _, end := range slices.Backward(r.closers) {
		err = errors.Join(err, end())
	}
	r.closers = nil
	return err
}

// inspectLogs fails the case if a program has panicked, and saves the logs of a failed case as artifacts.
func (r *rack) inspectLogs() {
	for p := range r.disks {
		for _, sign := range []string{panics.LogMessage, "\npanic: ", "\nfatal error: "} {
			if _, trace, found := strings.Cut(p.Output(), sign); found {
				r.T.Errorf("%s has panicked: %.3000s", p.Name(), trace)
				r.reusable = false
			}
		}
	}
	for p := range r.disks {
		if r.T.Failed() {
			r.check(os.WriteFile(filepath.Join(r.T.ArtifactDir(), p.Name()+".log"), []byte(p.Output()), 0o644))
		}
	}
}

// upgrade restarts a program with the version under test.
func (r *rack) upgrade(p *rig.Part) { r.restartFrom(p, r.bin) }

func (r *rack) restartFrom(p *rig.Part, bin string) {
	p.Stop()
	p.Use(bin)
	r.check(p.Start())
	r.Settle()
}

// supervise starts the programs that have ended, as systemd does.
func (r *rack) supervise() {
	for _, p := range r.Parts() {
		if p.PID() != 0 || r.held[p] {
			continue
		}
		if _, running := p.Proc(); running {
			r.check(p.Start())
		}
	}
}

// until asks once a second what is missing, until nothing is or the limit is reached. It returns the last answer.
func (r *rack) until(limit time.Duration, missing func() error) error {
	for deadline := time.Now().Add(limit); ; r.supervise() {
		err := missing()
		if err == nil || !time.Now().Before(deadline) {
			return err
		}
		time.Sleep(min(time.Second, time.Until(deadline))) // polls
	}
}

// wait lets time pass.
func (r *rack) wait(d time.Duration) {
	_ = r.until(d, func() error { return os.ErrDeadlineExceeded }) // always reaches the limit
}

// command runs the CLI with a time limit.
func (r *rack) command(limit time.Duration, line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	out, err := r.CLI(ctx, strings.Fields(line)...).CombinedOutput()
	return string(out), err
}

// briefly returns the context for a few calls to the API.
func (r *rack) briefly() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	r.T.Cleanup(cancel)
	return ctx
}

func (r *rack) machine(name string) *machine {
	at := slices.IndexFunc(r.machines, func(m *machine) bool { return m.Name() == name })
	if at < 0 {
		r.T.Fatalf("there is no machine %q", name)
	}
	return r.machines[at]
}

func (r *rack) nodes() []*machine {
	return where(r.machines, func(m *machine) bool { return m.agent != nil })
}

func (r *rack) servers() []*machine {
	return where(r.machines, func(m *machine) bool { return m.server != nil })
}

func except(all []*machine, some ...*machine) []*machine {
	return where(all, func(m *machine) bool { return !slices.Contains(some, m) })
}

func (r *rack) leader() (m *machine) {
	r.check(r.until(time.Minute, func() error {
		servers, err := r.Client.Servers(r.briefly())
		at := slices.IndexFunc(servers, func(s api.Server) bool { return s.Leader })
		if at < 0 {
			return errors.Join(errors.New("there is no leader"), err)
		}
		m = r.machine(servers[at].Name)
		return nil
	}))
	return m
}

func (r *rack) follower() *machine { return except(r.servers(), r.leader())[0] }

// machinesWhole returns an error unless all servers vote and all nodes take work.
func (r *rack) machinesWhole() error {
	servers, err := r.Client.Servers(r.briefly())
	if err != nil {
		return err
	}
	if len(where(servers, func(s api.Server) bool { return s.Voter && s.Status == "alive" })) != len(r.Servers()) {
		return fmt.Errorf("the servers are %+v", servers)
	}
	nodes, err := r.Client.Nodes(r.briefly())
	for _, n := range nodes {
		// The rack distrusts a node for five minutes after it has flapped. That is no fault, but would skew the next case.
		sick := n.Conditions.With(api.NodeEffectEvacuate)
		r.distrusts = r.distrusts || sick != nil && sick.Reason == condition.Flapping
		if !n.Eligible() || sick != nil && sick.Reason != condition.Flapping {
			return fmt.Errorf("node %s is %s, with the conditions %+v", n.Name, n.Status, n.Conditions)
		}
	}
	return err
}
