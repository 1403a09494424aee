package rig

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/hosts"
	"slipway/e2e/ports"
	"slipway/internal/condition"
)

// Domain is the domain of a rack on hosts: apps have host names below it.
const Domain = "cluster.test"

// Place is where the programs of a rack run.
type Place int

const (
	// OnHosts gives each program a host of its own (e2e/hosts).
	OnHosts Place = iota
	// OnLoopback runs all programs on this machine, with free ports of the loopback interface. There is one node at most.
	OnLoopback
	// InOneProcess runs `slipwayd dev` on this machine, which is a server and a node.
	InOneProcess
)

// Config is what a rack consists of, and where it runs.
type Config struct {
	Dir   string // absolute, and short because it has sockets; for data, output and tokens
	Bin   string // absolute; has slipway, slipwayd and sliplog
	Place Place
	// Servers and Nodes are the numbers of programs. InOneProcess, there is one for both.
	Servers, Nodes int
	// Together runs each node on the host of the server with the same number, whose name it then has in the rack. It is
	// for racks OnHosts with as many servers as nodes.
	Together bool
	// Spares is the number of hosts on which nothing runs until a test lets them join.
	Spares int
	// Data are directories for the data of the programs, servers first. By default, they are below Dir.
	Data []string
	// Bound ends the rack when the program that created it ends, in whatever way.
	Bound bool
	// Flags are additional flags for each slipwayd.
	Flags []string
	// Prepare is called when the network is there and no program runs yet. It returns additional flags for the servers.
	Prepare func(*Rack) []string
	// Ended is called when a program has ended that nobody has stopped. It may be nil.
	Ended func(*Part, error)
}

// Rack is a rack whose programs this program starts.
type Rack struct {
	*hosts.Rig         // its network; nil unless the rack is OnHosts
	HTTP, HTTPS    int // ports of its routers
	cfg            Config
	servers, nodes []*Part
	spares         []*Part
	access         client.Context // without addresses
}

// New prepares a rack. Start starts it.
func New(cfg Config) (*Rack, error) {
	r := &Rack{HTTP: 80, HTTPS: 443}
	if cfg.Place == InOneProcess {
		cfg.Servers, cfg.Nodes = 1, 0
	}
	for i := range cfg.Servers {
		r.servers = append(r.servers, &Part{name: fmt.Sprint("server", i+1), role: "server"})
	}
	for i := range cfg.Nodes {
		r.nodes = append(r.nodes, &Part{name: fmt.Sprint("node", i+1), role: "agent"})
	}
	for i := range cfg.Spares {
		r.spares = append(r.spares, &Part{name: fmt.Sprint("spare", i+1), role: "agent"})
	}
	for i, p := range r.machines() {
		dir := filepath.Join(cfg.Dir, p.name)
		p.rack, p.bin, p.Log, p.Data = r, cfg.Bin, filepath.Join(dir, "log"), filepath.Join(dir, "data")
		if err := os.MkdirAll(dir, 0o711); err != nil {
			return nil, err
		}
		if i < len(cfg.Data) {
			p.Data = cfg.Data[i]
		}
		if err := os.MkdirAll(p.Data, 0o711); err != nil {
			return nil, err
		}
	}
	if cfg.Place == InOneProcess {
		r.servers[0].role, cfg.Nodes, r.nodes = "dev", 1, r.servers
	}
	r.cfg = cfg
	if cfg.Place == OnHosts {
		return r, r.onHosts()
	}
	return r, r.onLoopback()
}

// onHosts creates a host for each program. If it fails, it leaves none.
func (r *Rack) onHosts() error {
	var names []string
	hostOf := map[*Part]int{}
	for _, p := range r.machines() {
		if i := slices.Index(r.nodes, p); r.cfg.Together && i >= 0 && i < len(r.servers) {
			hostOf[p] = i
			continue
		}
		hostOf[p] = len(names)
		names = append(names, p.name)
	}
	var err error
	if r.Rig, err = hosts.New(hosts.Config{Dir: r.cfg.Dir, Names: names, Bound: r.cfg.Bound}); err != nil {
		return err
	}
	if _, err := r.Uplink(); err != nil {
		return errors.Join(err, r.Rig.Close())
	}
	for _, p := range r.machines() {
		p.Host = r.Host(hostOf[p])
		addr := p.Host.Addr().String()
		p.api, p.registry = net.JoinHostPort(addr, "7420"), net.JoinHostPort(addr, "7421")
		p.flags = []string{"--advertise", addr, "--rack", "cluster", "--domain", Domain}
		if p.role == "agent" {
			p.flags = []string{"--node-addr", addr, "--router-host", addr}
		}
	}
	return nil
}

// onLoopback gives each program free ports.
func (r *Rack) onLoopback() error {
	if len(r.nodes) > 1 {
		return errors.New("nodes need hosts of their own: they would share routes and firewall rules")
	}
	// The addresses that each program listens on.
	listens := map[string][]string{
		"server": {"--addr", "--registry-addr", "--raft-addr", "--gossip-addr"},
		"dev":    {"--addr", "--registry-addr", "--raft-addr", "--metrics-addr"},
		"agent":  {"--metrics-addr"},
	}
	free, err := ports.Free(2 + 4*len(r.Parts()))
	if err != nil {
		return err
	}
	r.HTTP, r.HTTPS, free = free[0], free[1], free[2:]
	for _, p := range r.Parts() {
		var addrs []string
		for i, flag := range listens[p.role] {
			addrs = append(addrs, fmt.Sprint("127.0.0.1:", free[i]))
			p.flags = append(p.flags, flag, addrs[i])
		}
		free = free[4:]
		if p.role != "agent" {
			p.api, p.registry = addrs[0], addrs[1]
		}
	}
	return nil
}

// Servers returns the servers. The first one created the rack.
func (r *Rack) Servers() []*Part { return r.servers }

// Nodes returns the nodes. InOneProcess, that is the server.
func (r *Rack) Nodes() []*Part { return r.nodes }

// Parts returns all programs, servers first.
func (r *Rack) Parts() []*Part {
	if r.cfg.Place == InOneProcess {
		return r.servers
	}
	return append(r.servers[:len(r.servers):len(r.servers)], r.nodes...)
}

// Spares returns the hosts on which nothing runs at first.
func (r *Rack) Spares() []*Part { return r.spares }

// machines returns all parts, with the spares at the end.
func (r *Rack) machines() []*Part {
	parts := r.Parts()
	return append(parts[:len(parts):len(parts)], r.spares...)
}

// Start starts all programs that do not run, and waits until the rack is whole.
func (r *Rack) Start(ctx context.Context) error {
	for i, p := range r.Parts() {
		if p.PID() == 0 {
			if err := p.Start(); err != nil {
				return err
			}
		}
		if i > 0 {
			continue
		}
		err := r.await(ctx, "the first server", func(ctx context.Context, c *client.Client) (string, bool, error) {
			_, err := c.Rack(ctx)
			return "", err == nil, err
		})
		if err != nil {
			return err
		}
	}
	return r.Whole(ctx)
}

// Whole waits until every server is alive and has a vote, there are no others, and every node is ready.
func (r *Rack) Whole(ctx context.Context) error {
	return r.await(ctx, "the whole rack", func(ctx context.Context, c *client.Client) (string, bool, error) {
		servers, err := c.Servers(ctx)
		if err != nil {
			return "", false, err
		}
		nodes, err := c.Nodes(ctx)
		voters, ready := 0, 0
		for _, s := range servers {
			if s.Voter && s.Status == "alive" {
				voters++
			}
		}
		for _, n := range nodes {
			if n.Status == api.NodeReady && !condition.IsConnecting(&n) {
				ready++
			}
		}
		state := fmt.Sprintf("%d of %d servers, %d of %d nodes: %+v", voters, r.cfg.Servers, ready, r.cfg.Nodes, servers)
		return state, voters == r.cfg.Servers && len(servers) == voters && ready >= r.cfg.Nodes, err
	})
}

// askMax limits one question in await.
const askMax = 5 * time.Second

// await calls ask until it returns true or ctx ends. The error then contains the last state, and the output of all
// programs.
func (r *Rack) await(
	ctx context.Context, what string, ask func(context.Context, *client.Client) (string, bool, error),
) error {
	for {
		state, ok := "", false
		c, err := r.Dial(0)
		if err == nil {
			asking, cancel := context.WithTimeout(ctx, askMax)
			state, ok, err = ask(asking, c)
			cancel()
			c.Close()
		}
		if ok {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %s: %w\n%s", what, state, errors.Join(err, ctx.Err()), r.Output())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Dial returns a client with the rights of an administrator. It asks the given server first.
func (r *Rack) Dial(first int) (*client.Client, error) {
	access, err := r.Access(first)
	if err != nil {
		return nil, err
	}
	return client.Dial(context.Background(), access)
}

// Access returns what a client needs to log in as an administrator. It asks the given server first.
func (r *Rack) Access(first int) (client.Context, error) {
	if r.access.Token == "" {
		if err := r.keep(); err != nil {
			return client.Context{}, err
		}
	}
	access := r.access
	all := append(r.servers[first:len(r.servers):len(r.servers)], r.servers[:first]...)
	access.Addr = all[0].api
	for _, s := range all[1:] {
		access.Others = append(access.Others, s.api)
	}
	return access, nil
}

// Trust makes new clients trust the authorities in a file, after the rack has replaced its own.
func (r *Rack) Trust(file string) error {
	b, err := os.ReadFile(file)
	r.access.CA = string(b)
	return err
}

// Registry returns the registry of the first server, with the rights of an administrator.
func (r *Rack) Registry() (images.Target, error) {
	access, err := r.Access(0)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(access.CA))
	return images.Target{
		Addr: r.servers[0].registry, CA: pool, ServerName: api.RackHost, User: "admin", Password: access.Token,
	}, err
}

// The files that the first server writes for its administrator, and for machines that join.
const (
	trustFile      = "machine/trust.pem"
	adminFile      = "admin.token"
	joinServerFile = "join-server.token"
	joinAgentFile  = "join-agent.token"
)

// keep copies these files, because the disk of the first server may be lost.
func (r *Rack) keep() error {
	text, dir := map[string]string{}, r.servers[0].Data
	if r.cfg.Place == InOneProcess {
		dir = filepath.Join(dir, "server")
	}
	for _, name := range []string{trustFile, adminFile, joinServerFile, joinAgentFile} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(r.File(name), b, 0o600)
		}
		if err != nil {
			return err
		}
		text[name] = string(b)
	}
	r.access = client.Context{CA: text[trustFile], Token: text[adminFile]}
	return nil
}

// File returns the path of a file that the first server has written for others.
func (r *Rack) File(name string) string { return filepath.Join(r.cfg.Dir, filepath.Base(name)) }

// WriteReady writes Dir/ready, the file that the commands of slipwayd use to find a rack.
func (r *Rack) WriteReady() error {
	doc, err := json.Marshal(map[string]any{
		"addr": r.servers[0].api, "registry": r.servers[0].registry, "ca": r.File(trustFile), "token": r.File(adminFile),
		"http": r.HTTP, "https": r.HTTPS,
	})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.cfg.Dir, "ready"), doc, 0o600)
}

// Output returns the end of what each program has written, without lines that contain one of the texts.
func (r *Rack) Output(without ...string) string {
	var b strings.Builder
	for _, p := range r.machines() {
		text := p.Output()
		for _, noise := range without {
			text = regexp.MustCompile("(?m)^.*"+regexp.QuoteMeta(noise)+".*\n").ReplaceAllString(text, "")
		}
		fmt.Fprintf(&b, "== %s\n%s\n", p.Name(), text[max(0, len(text)-4000):])
	}
	return b.String()
}

// Close ends the rack and everything that it has started. Its data stay.
func (r *Rack) Close() error {
	var err error
	for _, p := range r.machines() {
		if r.Rig == nil {
			err = errors.Join(err, p.Down())
		} else {
			p.Kill()
		}
	}
	if r.Rig != nil {
		err = r.Rig.Close()
	}
	return err
}
