package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"slipway/agent"
	"slipway/agent/build"
	"slipway/agent/hostprobe"
	"slipway/agent/network"
	"slipway/agent/router"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/damage"
	"slipway/internal/durable"
	"slipway/internal/history"
)

// agentFlags are the flags of an agent.
type agentFlags struct {
	containerd string
	runtime    string
	addr, host string
	lostAddr   string // --node-addr, if followServer has replaced it
	metrics    string
	direct     string
	wireGuard  string
	privileged bool
	linkLocal  []string
	devices    []string
	probed     []string
	ec2        bool
	metadata   string // URL of the metadata service of EC2; "" for its own
	edge       edgeFlags
}

// check validates flags before anything starts. The router would refuse its own too, but only in its log.
func (f *agentFlags) check() error {
	if _, err := network.ParseLinkLocal(f.linkLocal); err != nil {
		return err
	}
	if _, err := network.ParseWireGuardAddr(f.wireGuard); err != nil {
		return err
	}
	if err := hostprobe.CheckAddresses(f.probed); err != nil {
		return err
	}
	return f.edge.apply(new(router.Config))
}

func (f *agentFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.containerd, "containerd", daemon.ContainerdAuto,
		"which containerd to use: \"auto\", \"own\", or the path of a socket")
	cmd.Flags().StringVar(&f.runtime, "runtime", "",
		"runtime for new containers: runc, crun, the path to crun, or auto to use crun if it is installed and works\n"+
			"(default: auto, or runc on a node that was set up with version 0.4.0 or older)")
	cmd.Flags().StringVar(&f.addr, "node-addr", "127.0.0.1", "address that other nodes use to reach this node")
	cmd.Flags().StringVar(&f.host, "router-host", "127.0.0.1", "address that the router listens on")
	cmd.Flags().StringVar(&f.metrics, "metrics-addr", "127.0.0.1:7423",
		"loopback address for the node's metrics; disabled if empty")
	cmd.Flags().StringVar(&f.direct, "direct-routes", string(network.DirectAuto),
		"whether nodes on the same link reach each other's processes directly, without the overlay network:\n"+
			"\"auto\" (if the link passes their packets), \"always\", or \"never\"")
	cmd.Flags().BoolVar(&f.privileged, "allow-privileged", false,
		"allow privileged services, added capabilities and mounts of /proc and /sys/fs/cgroup on this node")
	cmd.Flags().StringSliceVar(&f.linkLocal, "allow-link-local", nil,
		"address or network in 169.254.0.0/16 that all processes on this node may reach; may be repeated.\n"+
			"Allowing a cloud's metadata service exposes the machine's role and user data to every process")
	cmd.Flags().StringArrayVar(&f.devices, "device", nil,
		"devices that services can request by NAME, each used by one process at a time; may be repeated.\n"+
			"Format: NAME=PATH[,PATH...][;vendor=V;model=M;KEY=VALUE], such as coral=/dev/apex_0;vendor=google.\n"+
			"NVIDIA and AMD GPUs are detected automatically")
	cmd.Flags().StringSliceVar(&f.probed, "probe-address", nil,
		"HOST:PORT that processes must be able to reach whenever this node can; may be repeated "+
			"(default: the rack's servers)")
	cmd.Flags().BoolVar(&f.ec2, "ec2", false,
		"read this machine's ID, type and zone from the EC2 metadata service, and drain the node before "+
			"AWS terminates it")
	cmd.Flags().StringVar(&f.metadata, "ec2-metadata", "", "URL of the metadata service (default: EC2's)")
	f.edge.register(cmd)
}

// joinFlags are the flags for joining a rack.
type joinFlags struct {
	servers     []string
	tokenFile   string
	token       string
	http, https int // ports of the router
	// serving is called once the node has started and its router answers. If it is set, a router that exits before
	// then ends the node.
	serving func() error
}

func agentCommand() *cobra.Command {
	var f agentFlags
	var j joinFlags
	var dir, logFile string
	var debug bool
	cmd := &cobra.Command{
		Use: "agent", Short: "Run a node", Args: cobra.NoArgs,
		Long: "Run a node's agent. The agent starts the processes that the rack places on this\n" +
			"machine, and routes requests to them. The package runs it as the slipway-agent\n" +
			"service, with the flags in /etc/slipway/agent.env.\n\n" +
			"A node needs --join and --token-file only when it first joins the rack. If its\n" +
			"certificate later expires or is damaged, the node gets a new one from the\n" +
			"server on the same machine, or else uses these flags again. It keeps its ID and\n" +
			"its volumes.",
		Example: "  slipwayd agent --join 192.0.2.1:7420 --token-file join-agent.token --node-addr 192.0.2.11",
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := f.check(); err != nil {
				return err
			}
			if j.token, err = readToken(j.tokenFile); err != nil {
				return err
			}
			log, err := newLogger(logFile, debug)
			if err != nil {
				return err
			}
			p, err := createPaths(dir)
			if err != nil {
				return err
			}
			releaseBallast(p, log)
			if err := f.followServer(cmd.Context(), p, log); err != nil {
				return err
			}
			own := keepOwnLines(p.logs(), log)
			return own.during(func() error { return runAgent(cmd.Context(), p, f, j, own.of("agent")) })
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.wireGuard, "wireguard-addr", fmt.Sprint(":", api.WireGuardPort),
		"[IP]:PORT that other nodes send encrypted UDP packets to; the IP defaults to --node-addr")
	cmd.Flags().StringVar(&dir, "dir", "/var/lib/slipway", "data directory")
	cmd.Flags().StringSliceVar(&j.servers, "join", nil,
		"HOST:PORT of servers in the rack to join; requires an empty data directory")
	cmd.Flags().StringVar(&j.tokenFile, "token-file", "",
		"file with the join token: the first server's join-agent.token, or the output of slipway rack join-token agent")
	cmd.Flags().IntVar(&j.http, "http", 8080, "router's HTTP port")
	cmd.Flags().IntVar(&j.https, "https", 8443, "router's HTTPS port")
	cmd.Flags().StringVar(&logFile, "log", "", "log file; stderr if empty")
	cmd.Flags().BoolVar(&debug, "debug", false, "enable debug logging")
	return cmd
}

// runAgent runs a node until ctx ends. Containers, router and containerd keep running.
func runAgent(ctx context.Context, p paths, f agentFlags, j joinFlags, log *slog.Logger) error {
	cloud, err := openCloud(ctx, p.data("machine"), f, log)
	if err != nil {
		return err
	}
	repairs := damage.NewRepairs(log)
	if err := repairFiles(p, repairs); err != nil {
		return err
	}
	m := &member{dir: p.data("machine"), paths: p, joining: j, hosts: nodeHosts(f), repairs: repairs, log: log}
	if err := m.enter(ctx, cloud.id()); err != nil {
		return err
	}
	defer m.conn.Close()
	// The first two also run while the node starts, which may need a server.
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error { return m.identity.KeepFresh(running, m.renew, m.logRenewError) })
	group.Go(func() error { return watchServer(running, p, m.localAddr, f.lostAddr) })
	group.Go(func() error { return runNode(running, m, p, f, j, cloud, log) })
	err = group.Wait()
	if err != nil && ctx.Err() == nil && !errors.Is(err, errRestart) && !errors.Is(err, errShutDown) {
		m.report(ctx, f, err)
	}
	return err
}

// runNode runs all parts of a node that is a member of its rack.
func runNode(
	ctx context.Context, m *member, p paths, f agentFlags, j joinFlags, cloud *cloud, log *slog.Logger,
) error {
	engine, err := openEngine(ctx, p, f, m.dir, m.repairs, log)
	if err != nil {
		return err
	}
	defer engine.Close()
	if err := engine.endForgotten(ctx, p, log); err != nil {
		return err
	}
	if err := stickyKey(p); err != nil {
		return err
	}
	tunnel, err := network.ParseWireGuardAddr(f.wireGuard)
	if err != nil {
		return err
	}
	users := hasUserNamespaces(ctx, engine.Engine, p, log)
	engine.confirmCrun(ctx, p, users, log)
	registry := newRegistry()
	proxy := router.Dial(p.routerSocket())
	routing := newRouting(proxy, p.data("router-settings.json"))
	node, err := agent.OpenNode(ctx, agent.Options{
		Dir: p.data("node"), Run: p.run("net"), Addr: f.addr, Direct: network.Direct(f.direct), Rack: m.rack.Name,
		Cluster: m.identity.Name().Cluster, ID: api.NodeID(m.identity.Name().ID), Version: version,
		Server: m.conn, Servers: m.setServers, Runtime: engine.Engine, Ingress: routing, NamesFile: p.namesFile(),
		Privileged: f.privileged, Devices: f.devices, Ending: cloud.ending, Restart: engine.restarters(p),
		UserNamespaces: users,
		BesideServer:   exists(p.data("server/machine")),
		Attributes:     f.edge.describe(cloud.attributes),
		Layers:         engine.Engine, Metrics: registry, Log: log, LinkLocal: f.linkLocal, Router: routerAt(f.host, j),
		RouterPeers: proxy.Peers, RouterRequests: proxy.TakeRequests,
		WireGuard:   network.WireGuard{Addr: tunnel, Process: wireGuardProcess{p}},
		RouterCalls: proxy.TakeCalls, RouterFailure: func() string { return daemon.Failure(p.routerLog()) },
		Leases: guardedLeases(p, api.NodeID(m.identity.Name().ID)), Repairs: m.repairs,
		Attaching: func() {
			if err := standInDaemon(p).Stop(ctx, time.Second); err != nil {
				log.Warn("the stand-in of this node does not end", "err", err)
			}
		},
		ProgramLogs: p.dataLogs(), ProbeAddresses: f.probed,
		Record: []history.Job{
			{Name: "slipway-agent", Gather: history.Own(registry)},
			{Name: "slipway-router", Gather: history.Text(proxy.Metrics)},
		},
		Build: build.Config{Root: p.data("build"), Cgroup: p.namespace() + "-build", AppArmor: engine.profile,
			Registry: build.Registry{Machine: m.dir}},
	})
	if err != nil {
		return err
	}
	parts := nodeParts{node: node, engine: engine, routing: routing, proxy: proxy, registry: registry, cloud: cloud}
	return parts.run(ctx, m, p, f, j, log)
}

// nodeParts are the parts of a node that are open, but not running yet.
type nodeParts struct {
	node     *agent.Node
	engine   nodeEngine
	routing  *routing
	proxy    *router.Client
	registry *prometheus.Registry
	cloud    *cloud
}

// run runs all parts until the context ends or one of them fails.
func (n nodeParts) run(ctx context.Context, m *member, p paths, f agentFlags, j joinFlags, log *slog.Logger) error {
	ingress := func(s api.RouterSettings) (*daemon.Daemon, error) {
		own := f
		own.edge = f.edge.or(s)
		own.edge.distrust(n.node.Cluster())
		return routerDaemon(p, own, m.dir, j.http, j.https)
	}
	metrics, err := listenMetrics(f.metrics, log)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return n.routing.supervise(ctx, ingress, log) })
	if j.serving != nil {
		group.Go(func() error { return n.routing.whenServing(ctx, p.routerLog(), j.serving) })
	}
	if n.engine.own != nil {
		group.Go(func() error { return n.engine.own.Supervise(ctx, log) })
	}
	group.Go(func() error { return n.engine.watchDamage(ctx, p, f.containerd) })
	group.Go(func() error { return m.identity.Follow(ctx, m.conn, m.renew, m.logFollowError) })
	group.Go(func() error { return n.node.Run(ctx) })
	group.Go(func() error { return awaitShutdown(ctx, p, n.node) })
	group.Go(func() error { n.cloud.watch(ctx); return nil })
	group.Go(func() error { return serveMetrics(ctx, metrics, n.registry, n.proxy, log) })
	group.Go(func() error {
		daemon.BoundLogs(ctx, p.daemonLogs(), log)
		return nil
	})
	notifyReady(log)
	return group.Wait()
}

// stickyKey creates the key of session cookies, and the directories of the certificates and the node.
func stickyKey(p paths) error {
	for _, dir := range []string{"certificates", "node"} {
		if err := os.MkdirAll(p.data(dir), 0o700); err != nil {
			return fmt.Errorf("directory: %w", err)
		}
	}
	if _, err := os.Stat(p.data("router.key")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	key := make([]byte, 32)
	rand.Read(key) // never fails
	return durable.WriteFile(p.data("router.key"), key)
}
