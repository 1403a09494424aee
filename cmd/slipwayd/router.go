package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"slipway/agent/dns"
	"slipway/agent/firewall"
	"slipway/agent/router"
	"slipway/agent/router/clients"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// routerGCPercent is how much a router's heap may grow before a garbage collection.
const routerGCPercent = 400

// routerFlags are the flags of a router.
type routerFlags struct {
	socket, state, certificates, key string
	names, logs, isolation, node     string
	host                             string
	identity                         string
	http, https                      int
	edge                             edgeFlags
}

// edgeFlags describe the proxies and clients in front of a node's router. An agent has these flags too, and passes
// them on.
type edgeFlags struct {
	proxies   []string
	setProto  bool
	https     int
	keepAlive time.Duration
	standard  bool
}

func (f *edgeFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.proxies, "trusted-proxy", nil,
		"address or network of load balancers in front of the router; the PROXY protocol, "+
			"X-Forwarded-For and X-Forwarded-Proto are trusted only from these")
	cmd.Flags().BoolVar(&f.setProto, "proxy-sets-proto", false,
		"trust X-Forwarded-Proto even with the PROXY protocol, for load balancers that terminate TLS and send both")
	cmd.Flags().IntVar(&f.https, "public-https", 0,
		"HTTPS port that clients use, if it is forwarded to the router's port; used in redirects")
	cmd.Flags().DurationVar(&f.keepAlive, "keep-alive", router.KeepAliveDefault,
		"how long the router keeps idle connections open; must exceed the idle timeout of any load "+
			"balancer in front of it")
	cmd.Flags().BoolVar(&f.standard, "standard-http", false,
		"serve all requests with Go's net/http instead of the router's own, faster HTTP/1.1 server")
}

// args returns the flags as command line arguments.
func (f *edgeFlags) args() []string {
	args := []string{"--trusted-proxy", strings.Join(f.proxies, ","), "--public-https", strconv.Itoa(f.https),
		"--keep-alive", f.keepAlive.String()}
	if f.standard {
		args = append(args, "--standard-http")
	}
	if f.setProto {
		args = append(args, "--proxy-sets-proto")
	}
	return args
}

// apply checks the flags and sets them in the configuration of a router.
func (f *edgeFlags) apply(c *router.Config) (err error) {
	if f.https < 0 || f.https > 65535 {
		return api.Errorf(api.CodeInvalid, "--public-https %d is not a port; use 1 to 65535, or leave it out", f.https)
	}
	if f.keepAlive < time.Second {
		return api.Errorf(api.CodeInvalid, "--keep-alive %s is too short; use 1s or more", f.keepAlive)
	}
	if f.setProto && len(f.proxies) == 0 {
		return api.Errorf(api.CodeInvalid, "--proxy-sets-proto needs load balancers to trust; add --trusted-proxy")
	}
	c.HTTPSPort, c.KeepAlive, c.StandardHTTP, c.ProxiesSetProto = f.https, f.keepAlive, f.standard, f.setProto
	c.TrustedProxies, err = clients.ParseProxies(f.proxies)
	return err
}

func routerCommand() *cobra.Command {
	var f routerFlags
	cmd := &cobra.Command{
		Use: "router", Short: "Run the ingress router of a node; started by the agent", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plain, err := newLogger("", false)
			if err != nil {
				return err
			}
			own := keepOwnLines(f.logs, plain)
			log := own.of("router")
			key, err := os.ReadFile(f.key)
			if err != nil {
				return api.Errorf(api.CodeInvalid, "read the key of session cookies: %w", err)
			}
			config := router.Config{
				HTTPAddr:      net.JoinHostPort(f.host, strconv.Itoa(f.http)),
				HTTPSAddr:     net.JoinHostPort(f.host, strconv.Itoa(f.https)),
				ControlSocket: f.socket, StateFile: f.state, CertificateDir: f.certificates, LogDir: f.logs, StickyKey: key,
				IsolationFile: f.isolation, NodeDir: f.node, IdentityDir: f.identity, Takeover: true, Logger: log,
			}
			if err := f.edge.apply(&config); err != nil {
				return err
			}
			r, err := router.New(config)
			if err != nil {
				return err
			}
			// The heap of a router is a few megabytes of short-lived data: collecting it less often costs little
			// memory and saves a tenth of the CPU time.
			debug.SetGCPercent(routerGCPercent)
			keepHeapSmall()
			return own.during(func() error { return runRouter(cmd.Context(), r, f.names, log) })
		},
	}
	cmd.Flags().StringVar(&f.identity, "identity", "", "directory with the CAs that the node trusts")
	cmd.Flags().StringVar(&f.socket, "socket", "", "control socket")
	cmd.Flags().StringVar(&f.state, "state", "", "file that stores the last routing table")
	cmd.Flags().StringVar(&f.certificates, "certificates", "", "directory of certificates")
	cmd.Flags().StringVar(&f.key, "key", "", "file with the key of session cookies")
	cmd.Flags().StringVar(&f.names, "names", "",
		"file with the DNS names to resolve while the agent is down; none if empty")
	cmd.Flags().StringVar(&f.isolation, "isolation", "",
		"file with the rules for which apps may call each other; unrestricted if empty")
	cmd.Flags().StringVar(&f.node, "node", "", "directory in which the agent lists the other nodes; none if empty")
	cmd.Flags().StringVar(&f.logs, "logs", "",
		"directory of process logs, where request logs are written; none if empty")
	cmd.Flags().StringVar(&f.host, "host", "127.0.0.1", "address to listen on")
	cmd.Flags().IntVar(&f.http, "http", 8080, "port for HTTP")
	cmd.Flags().IntVar(&f.https, "https", 8443, "port for HTTPS")
	f.edge.register(cmd)
	return cmd
}

// runRouter runs a router, and also the DNS server that must outlive the agent.
func runRouter(ctx context.Context, r *router.Router, names string, log *slog.Logger) error {
	var answering sync.WaitGroup
	defer answering.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if names != "" {
		secondary := dns.NewSecondary(names, log)
		secondary.Sleepers = r
		answering.Go(func() { secondary.Run(ctx) })
	}
	return r.Run(ctx)
}

// routerDaemon returns the daemon for the router of a node.
func routerDaemon(p paths, f agentFlags, identity string, http, https int) (*daemon.Daemon, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return &daemon.Daemon{
		Name: "router", PIDFile: p.run("router.pid"), LogFile: p.routerLog(), TakesOver: true,
		Args: append([]string{
			self, "router", "--socket", p.routerSocket(), "--state", p.data("router.json"),
			"--certificates", p.data("certificates"), "--isolation", firewall.TableFile(p.data("node")),
			"--key", p.data("router.key"), "--names", p.namesFile(), "--logs", p.logs(), "--host", f.host, "--http",
			strconv.Itoa(http), "--https", strconv.Itoa(https), "--node", p.run("net"), "--identity", identity,
		}, f.edge.args()...),
	}, nil
}
