package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipwayd/upload"
	"slipway/docs"
	"slipway/server"
	"slipway/server/capacity/pools"
	"slipway/server/cloud/kms"
	"slipway/server/steps"
	"slipway/server/steps/reap"
)

// serverGCPercent is how much a server's heap may grow before a garbage collection. With a million processes, a fifth
// of the servers' CPU time went into collections. They also delay heartbeats while they scan the stacks of thousands
// of sessions.
const serverGCPercent = 200

// serverFlags are the flags of a server.
type serverFlags struct {
	dir, rack, domain, network           string
	advertise, clientHost                string
	grpcAddr, httpAddr, raftAddr, gossip string
	httpPort, httpsPort                  int
	bootstrap, debug                     bool
	join                                 []string
	tokenFile                            string
	privileged                           bool
	log                                  string
	certificates                         time.Duration
	resolver                             string
	poolPrograms, storePrograms          string
	kmsKey                               string
	releases, releaseDays                int
}

// register adds the flags that dev also has.
func (f *serverFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.dir, "dir", "/var/lib/slipway", "data directory")
	cmd.Flags().StringVar(&f.rack, "rack", "main", "name of a new rack")
	cmd.Flags().StringVar(&f.domain, "domain", "localhost", "base domain; apps are served at <app>.<domain>")
	cmd.Flags().StringVar(&f.grpcAddr, "addr", "127.0.0.1:7420", "address that clients and agents connect to")
	cmd.Flags().StringVar(&f.httpAddr, "registry-addr", "127.0.0.1:7421", "address for the registry and metrics")
	cmd.Flags().StringVar(&f.raftAddr, "raft-addr", "127.0.0.1:7422", "address that the other servers connect to")
	cmd.Flags().IntVar(&f.httpPort, "http", 8080, "HTTP port of the rack's routers")
	cmd.Flags().IntVar(&f.httpsPort, "https", 8443, "HTTPS port of the rack's routers")
	cmd.Flags().DurationVar(&f.certificates, "certificate-life", 30*24*time.Hour,
		"how long machine certificates are valid; they are renewed automatically")
	cmd.Flags().StringVar(&f.resolver, "resolver", "",
		"HOST:PORT of a DNS server that resolves apps' domains as outside clients see them; this "+
			"machine's resolver if empty")
	cmd.Flags().IntVar(&f.releases, "keep-releases", 0,
		"releases to keep per app, with their images, while this server is the leader; 0 uses the "+
			"rack's setting, or 100")
	cmd.Flags().IntVar(&f.releaseDays, "keep-releases-days", 0,
		"also delete releases older than this many days, except each app's newest three; 0 uses the "+
			"rack's setting, or no limit")
	cmd.Flags().BoolVar(&f.debug, "debug", false, "enable debug logging")
	cmd.Flags().StringVar(&f.log, "log", "", "log file; stderr if empty")
}

// registerCluster adds the flags that only a server has, and not dev.
func (f *serverFlags) registerCluster(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.privileged, "allow-privileged", false,
		"accept manifests with privileged services; the nodes that run them need this flag too")
	cmd.Flags().StringVar(&f.poolPrograms, "pool-programs", pools.ProgramsDefault,
		"directory with the programs that may create machines for pools; empty allows none")
	cmd.Flags().StringVar(&f.storePrograms, "store-programs", server.StoreProgramsDefault,
		"directory with the programs that read secret stores; empty allows none")
	cmd.Flags().StringVar(&f.kmsKey, "kms-key", "",
		"ARN or alias of an AWS KMS key that encrypts the keyring on this server's disk; \"none\" "+
			"decrypts it; if empty, the keyring is left as it is")
	cmd.Flags().BoolVar(&f.bootstrap, "bootstrap", false, "create a new rack in an empty data directory")
	cmd.Flags().StringSliceVar(&f.join, "join", nil,
		"HOST:PORT of servers in the rack to join; requires an empty data directory")
	cmd.Flags().StringVar(&f.tokenFile, "token-file", "",
		"file with the join token: the first server's join-server.token, or the output of slipway rack "+
			"join-token server")
	cmd.Flags().StringVar(&f.advertise, "advertise", "",
		"IP address that other machines use to reach this one; sets --addr, --registry-addr, "+
			"--raft-addr and --gossip-addr, with their ports")
	cmd.Flags().StringVar(&f.clientHost, "client-address", "",
		"second IP address of this machine for the API and the console, if --advertise is in a private network")
	cmd.Flags().StringVar(&f.gossip, "gossip-addr", "",
		"TCP and UDP address that servers use to find each other; without it, the server runs alone")
	cmd.Flags().StringVar(&f.network, "network", "10.192.0.0/10",
		"address range for a new rack's processes, with a /24 per node; must not be used by anything else")
}

func serverCommand() *cobra.Command {
	var f serverFlags
	cmd := &cobra.Command{
		Use: "server", Short: "Run a server of the rack", Args: cobra.NoArgs,
		Long: "Run a server. Servers store the rack's state and decide what runs where. The\n" +
			"package runs this command as the slipway-server service, with the flags in\n" +
			"/etc/slipway/server.env.\n\n" +
			"The first server creates the rack with --bootstrap, and the others join with\n" +
			"--join and --token-file. These flags are needed only on the first start.",
		Example: "  slipwayd server --bootstrap --advertise 192.0.2.1\n  slipwayd server --join 192.0.2.1:7420 --token-file join-server.token --advertise 192.0.2.2",
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := newLogger(f.log, f.debug)
			if err != nil {
				return err
			}
			if err := f.applyAdvertise(cmd); err != nil {
				return err
			}
			if err := f.check(); err != nil {
				return err
			}
			disk := kms.Disk{Dir: f.dir, Key: f.kmsKey}
			if err := disk.Check(cmd.Context()); err != nil {
				return err
			}
			own, err := openServerLines(filepath.Join(f.dir, "lines"), log)
			if err != nil {
				return err
			}
			config := f.config(own.of("server"))
			config.Lines, config.SetDrains = own.answer, own.drains.Set
			if config.Token, err = readToken(f.tokenFile); err != nil {
				return err
			}
			s, err := server.New(cmd.Context(), config)
			if err != nil {
				return err
			}
			debug.SetGCPercent(serverGCPercent)
			go func() {
				select {
				case <-cmd.Context().Done():
				case <-s.Ready():
					notifyReady(log)
				}
			}()
			disk.Log = config.Log
			return while(own.run, func() error {
				return while(disk.Watch, func() error { return runServer(cmd.Context(), s) })
			})
		},
	}
	f.register(cmd)
	f.registerCluster(cmd)
	return cmd
}

// applyAdvertise sets the addresses that --advertise implies.
func (f *serverFlags) applyAdvertise(cmd *cobra.Command) error {
	if f.bootstrap && len(f.join) > 0 {
		return api.Errorf(api.CodeInvalid,
			"--bootstrap creates a rack and --join joins an existing one; use only one of them")
	}
	if f.advertise != "" && net.ParseIP(f.advertise) == nil {
		return api.Errorf(api.CodeInvalid, "--advertise %q is not an IP address", f.advertise)
	}
	if f.clientHost != "" && net.ParseIP(f.clientHost) == nil {
		return api.Errorf(api.CodeInvalid, "--client-address %q is not an IP address", f.clientHost)
	}
	if f.advertise == "" && f.gossip == "" && !cmd.Flags().Changed("network") {
		f.network = "" // a rack on one machine
	}
	if f.advertise == "" {
		return nil
	}
	for _, a := range []struct {
		flag, port string
		addr       *string
	}{{"addr", "7420", &f.grpcAddr}, {"registry-addr", "7421", &f.httpAddr}, {"raft-addr", "7422", &f.raftAddr},
		{"gossip-addr", "7424", &f.gossip}} {
		if !cmd.Flags().Changed(a.flag) {
			*a.addr = net.JoinHostPort(f.advertise, a.port)
		}
	}
	return nil
}

// releaseDaysMax keeps --keep-releases-days within a duration.
const releaseDaysMax = 36500

// check returns an error for a wrong value among the flags that dev also has.
func (f *serverFlags) check() error {
	if f.releases != 0 && f.releases < reap.ReleasesMin {
		return api.Errorf(api.CodeInvalid, "--keep-releases %d leaves too little to roll back to; use %d or more", f.releases,
			reap.ReleasesMin)
	}
	if f.releaseDays < 0 || f.releaseDays > releaseDaysMax {
		return api.Errorf(api.CodeInvalid, "--keep-releases-days %d is not within 0 to %d", f.releaseDays, releaseDaysMax)
	}
	if f.resolver == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(f.resolver); err != nil {
		return api.Errorf(api.CodeInvalid, "--resolver %q is not HOST:PORT", f.resolver)
	}
	return nil
}

// readToken reads a token from a file; "" if there is no file name.
func readToken(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "read the join token: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}

// config returns the server's configuration from the flags.
func (f *serverFlags) config(log *slog.Logger) server.Config {
	return server.Config{
		Dir: f.dir, Bootstrap: f.bootstrap, Join: f.join, Rack: f.rack, Domain: f.domain,
		HTTPPort: f.httpPort, HTTPSPort: f.httpsPort,
		Network: f.network, GRPCAddr: f.grpcAddr, HTTPAddr: f.httpAddr, RaftAddr: f.raftAddr,
		GossipAddr: f.gossip, ClientHost: f.clientHost, Locate: locate, Version: version,
		CertificateLife: f.certificates, AllowPrivileged: f.privileged, Resolver: f.resolver,
		PoolPrograms: f.poolPrograms, StorePrograms: f.storePrograms, Manual: docs.Manual,
		KMSKey: f.kmsKey, Log: log, Died: exitNow, ReadUpload: upload.Read,
		Releases: steps.ReleaseLimits{Count: f.releases, Age: time.Duration(f.releaseDays) * 24 * time.Hour},
	}
}

// exitNow ends the program because its disk does not respond: waiting for the disk could take for ever. The init system
// starts the program again.
func exitNow(err error) {
	fmt.Fprintln(os.Stderr, "slipwayd:", err)
	os.Exit(1)
}

// runServer runs a server until ctx ends, and then until the server is prepared to stop.
func runServer(ctx context.Context, s *server.Server) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	detach := context.AfterFunc(ctx, func() {
		s.PrepareStop(running)
		stop()
	})
	defer detach()
	return s.Run(running)
}
