package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"slipway/agent/build"
	"slipway/agent/containers"
	"slipway/agent/dns"
	"slipway/agent/fingerprint"
	"slipway/agent/firewall"
	"slipway/agent/floating"
	"slipway/agent/hostprobe"
	"slipway/agent/logdrains"
	"slipway/agent/logs"
	"slipway/agent/network"
	"slipway/agent/router/peers"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/damage"
	"slipway/internal/history"
	"slipway/internal/isolation"
	"slipway/internal/requests"
	"slipway/internal/space/statfs"
	"slipway/runtime"
)

// Options are the settings of a node.
type Options struct {
	Dir string // state that survives a restart
	Run string // state that a reboot removes: namespaces, sockets
	// Name distinguishes nodes on one machine; "" is the host's name.
	Name    string
	Addr    string         // where routers and peers reach the node
	Direct  network.Direct // whether peers on the same link are reached without the overlay; "" is auto
	Rack    string         // name of the rack
	Cluster string         // ID of the rack
	ID      api.NodeID     // for a node that has no ID yet
	Version string
	Server  grpc.ClientConnInterface
	// Servers receives the addresses of the servers whenever they change; may be nil.
	Servers func(*pb.Servers)
	Runtime runtime.Runtime
	Layers  Layers       // may be nil
	Build   build.Config // Root, Registry and Cgroup; the rest has defaults
	Ingress Ingress
	Router  network.Router // where Ingress listens
	// WireGuard is the node's end of the encrypted network. Its key is in Dir.
	WireGuard network.WireGuard
	// RouterPeers waits for the router's next verdict about the other nodes, see router.Client.Peers; may be nil.
	RouterPeers func(ctx context.Context, after uint64, newest *uint64) (peers.Verdict, error)
	// RouterCalls takes what the router has counted of requests between apps; may be nil.
	RouterCalls func(context.Context) ([]isolation.Count, error)
	// RouterFailure says why the router has exited; may be nil.
	RouterFailure func() string
	// Restart is that of Config.
	Restart map[api.NodePart]func() error
	// NamesFile is the file of a dns.Secondary, which answers DNS queries while no agent runs; "" for none.
	NamesFile  string
	Privileged bool
	// BesideServer means that a server runs on the same machine.
	BesideServer bool
	// UserNamespaces means that Runtime can give containers one.
	UserNamespaces bool
	// LinkLocal are the link-local addresses that processes may reach, in the format of network.ParseLinkLocal.
	LinkLocal []string
	// ProbeAddresses are what the probe container connects to, as HOST:PORT. Without any, it tries the servers.
	ProbeAddresses []string
	// Devices are the devices that the operator offers to processes, in the format of fingerprint.ParseDevice. GPUs
	// are detected.
	Devices []string
	// Attributes are what else is known of the machine, and Ending receives why it ends soon. Both may be nil.
	Attributes map[string]string
	Ending     <-chan string
	// Repairs has what was repaired before the node was opened, and receives later repairs; may be nil.
	Repairs *damage.Repairs
	// Leases says where leases are kept, and how their guard is started.
	Leases Leases
	// Attaching is called before the first session with a server; may be nil.
	Attaching func()
	// Metrics is where the node registers its metrics; nil for nowhere.
	Metrics prometheus.Registerer
	// RouterRequests returns what the router has counted by route since the last call; nil without a router.
	RouterRequests func(context.Context) ([]requests.RouteCounts, error)
	// ProgramLogs are the log files of the node's programs, which count towards its disk usage.
	ProgramLogs []string
	// Record are the programs of the node whose metrics are kept.
	Record []history.Job
	Log    *slog.Logger
}

// Layers says where a container engine keeps the files of images and containers, and how many they are.
type Layers interface {
	// LayersDir returns their directory; "" if it is not known.
	LayersDir(ctx context.Context) (string, error)
	// LayerUsage returns what a container has written to its own file system.
	LayerUsage(ctx context.Context, id api.ProcessID) (size api.Bytes, inodes int64, err error)
	// LayerDirs returns the directory that has this, and those of its image.
	LayerDirs(ctx context.Context, id api.ProcessID) (written string, image []string, err error)
	// ImageLayers returns the unpacked size of each layer of an image.
	ImageLayers(ctx context.Context, ref string) (map[string]api.Bytes, error)
}

// disks returns how to measure the disks of a node. Its volumes, its builds and its engine may each have their own.
func (o *Options) disks(ctx context.Context) (d Disks) {
	dirs := []string{o.Dir, filepath.Join(o.Dir, "volumes"), filepath.Join(o.Dir, "logs"), o.Build.Root}
	if o.Layers != nil {
		dir, err := o.Layers.LayersDir(ctx)
		if err != nil {
			o.Log.Warn("the disk of images is not measured", "err", err)
		}
		dirs, d.Layer, d.LayersDir = append(dirs, dir), o.Layers.LayerUsage, dir
		d.LayerDirs = o.Layers.LayerDirs
		d.ImageLayers = o.Layers.ImageLayers
	}
	d.Measure = statfs.Measure
	d.Inodes = countInodes
	d.BuildDir = o.Build.Root
	d.Ballast = BallastOf(o.Dir)
	d.RackFiles = []string{string(d.Ballast), filepath.Join(o.Dir, "metrics"), filepath.Join(o.Dir, "requests")}
	d.RackFiles = append(d.RackFiles, o.ProgramLogs...)
	d.Write = func() error { return writeToEach(dirs) }
	return d
}

// floating returns what keeps the floating addresses of a node; nil if it has no router.
func (o *Options) floating(outdated func() bool) *floating.Keeper {
	if o.Ingress == nil {
		return nil
	}
	return floating.New(floating.Config{Dir: filepath.Join(o.Run, "floating"), Router: o.Ingress.Status,
		Outdated: outdated, Listens: o.Router.Addr, Log: o.Log})
}

// Node is an agent with everything around it: network, DNS, logs and builds.
type Node struct {
	agent       *Agent
	network     *network.Network
	firewall    *firewall.Firewall
	reach       *reach
	domain      string
	names       *dns.Server
	locals      *localNames
	dnsFailover *dns.Failover // nil without a secondary DNS server
	databases   databaseAddresses
	logs        *logs.Store
	drains      *logdrains.Drains
	history     *history.Store
	requests    requestRecorder
	record      func(context.Context)
	builder     *build.Builder
	users       *containers.Users
	probe       containerProbe

	routerFailure func() string
}

// OpenNode prepares a node: it sets up the network and opens the logs.
func OpenNode(ctx context.Context, o Options) (*Node, error) {
	n := &Node{routerFailure: o.RouterFailure, probe: containerProbe{router: o.Router, named: o.ProbeAddresses}}
	if o.UserNamespaces {
		n.users = &containers.Users{Dir: filepath.Join(o.Run, "users")}
	}
	machine, err := o.describeMachine(ctx)
	if err != nil {
		return nil, err
	}
	total, _, err := fingerprint.Disk(o.Dir)
	if err != nil {
		return nil, err
	}
	domain := o.Rack + ".local"
	if n.network, err = openNetwork(ctx, o, machine, domain); err != nil {
		return nil, err
	}
	if n.domain, err = domain, n.openFirewall(ctx, o, &machine); err != nil {
		return nil, err
	}
	if err := n.openReach(o); err != nil {
		return nil, err
	}
	if err := n.openNames(o); err != nil {
		return nil, err
	}
	if err := n.openRecords(o, machine); err != nil {
		return nil, err
	}
	o.Build.Deny = append(o.Build.Deny, n.network.Cluster())
	o.Build.Logger = o.Log
	o.Build.Repairs = o.Repairs
	o.Build.Idle = build.IdleOn(machine.Capacity.Memory)
	if n.builder, err = build.New(o.Build); err != nil {
		return nil, err
	}
	w := newProcessObserver(o.Runtime, n.logs)
	w.metrics, w.node, w.app = n.history, machine.Name, n.firewall.App
	disks := o.disks(ctx)
	disks.Team = func(app api.AppName) api.TeamName { return n.firewall.App(app).Team }
	builds := &imageBuilder{builder: n.builder, agents: pb.NewAgentsClient(o.Server), logs: n.logs}
	n.agent, err = New(Config{
		Dir: o.Dir, Server: o.Server, Node: machine, Ending: o.Ending, DiskTotal: total, Runtime: o.Runtime,
		Observer: w, Builder: builds, WireGuard: n.network.WireGuard, Paths: n.network.Paths,
		Floating: o.floating(n.reach.outdated), Nodes: n.reach.setNodes, Reaches: n.reach.reaches,
		Servers:   n.probe.takeServers(n.reach.takeServers(o.Servers)),
		Repairs:   o.Repairs,
		Unreached: n.network.Unreached, Attaching: o.Attaching, Leases: o.Leases, Restart: o.Restart,
		Networks: processNetworks{n.network, n.locals, n}, Isolation: n.firewall, Logs: n.logs, Disks: disks,
		Ingress: o.Ingress, Streams: &sessions{runtime: o.Runtime, logs: n.logs, drains: n.drains,
			history: n.history, requests: n.requests.store, observer: w},
		Names: n.setNames, Peers: n.setPeers, Drains: n.drains.Set, Collect: n.collect,
		Privileged: o.Privileged, Users: n.users, Metrics: o.Metrics, LogBytes: n.logs.Size, Now: time.Now, Log: o.Log,
	})
	if err != nil {
		return nil, err
	}
	w.recordProbe, builds.pushed = n.agent.metrics.recordProbe, n.agent.tellPushed
	return n, n.startFirewall(ctx)
}

// openNames sets up the DNS server that the processes of the node ask.
func (n *Node) openNames(o Options) (err error) {
	n.names = dns.New(net.JoinHostPort(n.network.Gateway().String(), "53"), n.domain)
	n.names.SetNetworks(n.network.Cluster())
	if o.NamesFile != "" {
		n.dnsFailover = &dns.Failover{File: o.NamesFile,
			Zone:     dns.Zone{Gateway: n.network.Gateway(), Domain: n.domain, Network: n.network.Cluster()},
			Redirect: n.network.RedirectDNS, Log: o.Log}
	}
	if n.locals, err = openLocalNames(filepath.Join(o.Dir, "resolvers.json"), n.answerNames); err != nil {
		return err
	}
	n.locals.translate, n.locals.log = n.network.Translate, o.Log
	return nil
}

// openRecords opens the stores of logs, metrics and request statistics, and the log drains.
func (n *Node) openRecords(o Options, machine api.Node) (err error) {
	if n.logs, err = logs.Open(filepath.Join(o.Dir, "logs")); err != nil {
		return err
	}
	n.drains = logdrains.New(n.logs, machine.Name, o.Log)
	n.drains.Gate = isolation.NewGate(firewall.TableFile(o.Dir))
	if o.Metrics != nil {
		if err := o.Metrics.Register(n.drains); err != nil {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	if n.history, err = history.Open(filepath.Join(o.Dir, "metrics"), o.Log); err != nil {
		return err
	}
	n.requests = requestRecorder{take: o.RouterRequests, node: machine.Name, log: o.Log}
	if n.requests.store, err = history.Open(filepath.Join(o.Dir, "requests"), o.Log); err != nil {
		return err
	}
	n.record = func(ctx context.Context) { n.history.Record(ctx, machine.Name, o.Record) }
	return nil
}

// describeMachine returns what the node says about itself when it registers. A new node first does that to get its
// subnet, before it has an Agent, and a rack with encryption or closed apps refuses it without its format.
func (o *Options) describeMachine(ctx context.Context) (machine api.Node, err error) {
	if machine, err = fingerprint.Node(ctx, o.Dir); err != nil {
		return machine, err
	}
	if err := o.reserveForServer(&machine); err != nil {
		return machine, err
	}
	machine.ID, machine.Addr, machine.Version = o.ID, o.Addr, o.Version
	maps.Copy(machine.Attributes, o.Attributes)
	machine.Attributes[api.AttributePrivileged] = strconv.FormatBool(o.Privileged)
	machine.Attributes[api.AttributeLevel] = api.CurrentLevel.String()
	machine.Attributes[api.AttributeUserNamespaces] = strconv.FormatBool(o.UserNamespaces)
	machine.Attributes[api.AttributeKernelWireGuard] = strconv.FormatBool(network.KernelHasWireGuard())
	machine.Attributes[api.AttributeAppArmor] = strconv.FormatBool(o.Build.AppArmor != "")
	if o.Name != "" {
		machine.Name = o.Name
	}
	machine.Devices, err = fingerprint.Devices("/", o.Devices)
	return machine, err
}

// Cluster returns the network of all processes of the rack.
func (n *Node) Cluster() netip.Prefix { return n.network.Cluster() }

// collect removes what belongs to no process of the node.
func (n *Node) collect(ctx context.Context, known map[api.ProcessID]bool) {
	probe, peer := hostprobe.Endpoints(n.network)
	networks := map[api.ProcessID]bool{probe: true, peer: true} // the probe removes its own
	maps.Copy(networks, known)
	if err := n.network.Collect(ctx, networks); err != nil {
		n.agent.log.Warn("networks not collected", "err", err)
	}
	n.logs.Collect(known, time.Now(), n.agent.log)
	if err := n.agent.engine.Collect(ctx, known); err != nil {
		n.agent.log.Warn("directories not collected", "err", err)
	}
	if err := n.users.Collect(n.agent.Assignments()); err != nil {
		n.agent.log.Warn("ranges of user IDs not collected", "err", err)
	}
	if err := n.agent.strays.store.Collect(time.Now()); err != nil {
		n.agent.log.Warn("strays not collected", "err", err)
	}
}

// ShutDown is that of the agent.
func (n *Node) ShutDown(ctx context.Context) { n.agent.ShutDown(ctx) }

// Run serves until outer ends. Containers, networks and the router keep running.
func (n *Node) Run(outer context.Context) error {
	defer n.logs.Close()
	group, ctx := errgroup.WithContext(outer)
	group.Go(func() error { return n.agent.Run(ctx) })
	group.Go(func() error { return n.names.Run(ctx) })
	group.Go(func() error { n.drains.Run(ctx); return nil })
	group.Go(func() error { n.record(ctx); return nil })
	group.Go(func() error {
		n.requests.run(ctx)
		return nil
	})
	if n.dnsFailover != nil {
		group.Go(func() error { n.dnsFailover.Run(ctx); return nil })
	}
	group.Go(func() error { return n.network.Run(ctx) })
	group.Go(func() error { n.reach.run(ctx); return nil })
	group.Go(func() error { n.avoidInNames(ctx); return nil })
	group.Go(func() error { n.reportNetwork(ctx); return nil })
	group.Go(func() error { n.firewall.Run(ctx); return nil })
	group.Go(func() error {
		n.guardMemory(ctx)
		return nil
	})
	for _, p := range n.probes() {
		group.Go(func() error { n.agent.watchPart(ctx, p); return nil })
	}
	group.Go(func() error { return n.builder.Run(ctx) })
	if err := group.Wait(); err != nil && outer.Err() == nil {
		return fmt.Errorf("node: %w", err)
	}
	return nil
}

// Teardown removes the network of a node whose processes are gone.
func Teardown(ctx context.Context, dir, run string) error {
	if err := floating.Teardown(ctx, filepath.Join(run, "floating")); err != nil {
		return err
	}
	n, err := network.New(ctx, network.Config{Name: dir, Dir: run})
	if err != nil {
		return err
	}
	return errors.Join(firewall.Remove(ctx, n.Bridge()), n.Close(ctx))
}
