package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipwayd/daemon"
	"slipway/raftstore"
	"slipway/server"
)

// comeback restores a whole rack from its bucket.
type comeback struct {
	server          *serverFlags
	setup           setup
	bucket          bucketFlags
	dev, serverOnly bool
	wait            time.Duration
	out             io.Writer
}

// appsWait is how long apps may take to become ready by default, once their data are back.
const appsWait = 5 * time.Minute

const waitUsage = "how long to wait for the apps to become ready after their data is restored"

func (c *comeback) register(cmd *cobra.Command) {
	c.bucket.register(cmd)
	cmd.Flags().BoolVar(&c.dev, "dev", false, `with --bucket: start "slipwayd dev"; --dir is .slipway by default`)
	cmd.Flags().BoolVar(&c.serverOnly, "server-only", false,
		"with --bucket: only create a server's data directory; the apps' data is restored when nodes join")
	cmd.Flags().DurationVar(&c.wait, "wait", appsWait, waitUsage)
	cmd.MarkFlagsMutuallyExclusive("dev", "server-only")
}

func (c *comeback) run(cmd *cobra.Command, args []string) error {
	began, ctx := time.Now(), cmd.Context()
	c.out, c.setup.out = cmd.OutOrStdout(), cmd.OutOrStdout()
	if len(args) > 0 && (!c.dev || cmd.ArgsLenAtDash() != 0) {
		return api.Errorf(api.CodeInvalid, "restore either a file or a bucket; %q does not go with --bucket", args[0])
	}
	config, err := c.prepare(cmd)
	if err != nil {
		return err
	}
	o, err := c.bucket.open(cmd, c.out)
	if err != nil {
		return err
	}
	for _, note := range o.found.Notes {
		fmt.Fprintln(c.out, "NOTE:", note)
	}
	err = server.RestoreFromBucket(ctx, config, server.Comeback{Found: o.found, Bucket: c.bucket.at, SecretKey: o.secret,
		Say: func(line string) { fmt.Fprintln(c.out, line) }})
	if err != nil {
		return interrupted(ctx, err, "nothing was restored")
	}
	for _, damage := range o.found.Damage {
		fmt.Fprintln(c.out, "WARNING:", damage)
	}
	access, err := c.start(cmd, config, o.found.State.View().Rack().Domain, args)
	if err != nil || c.serverOnly {
		return interrupted(ctx, err, "the state is restored, but the rack was not started")
	}
	fmt.Fprintf(c.out, "The rack runs. Its tokens are still valid, and this logs in with a new one:\n"+
		"  slipway login %s --ca %s < %s\n", access.Addr, filepath.Join(config.Dir, server.TrustFile),
		filepath.Join(config.Dir, server.AdminTokenFile))
	r, err := awaitApps(ctx, access, c.wait, c.out)
	if err != nil {
		return interrupted(ctx, err, "the rack goes on by itself; see: slipway status")
	}
	r.Rack, r.State, r.Seconds = o.found.Info.Rack, o.found.Info.Created, time.Since(began).Seconds()
	r.print(c.out)
	if !c.dev {
		fmt.Fprintf(c.out, "Point *.%s and the domains of your apps to this machine.\n", c.setup.domain)
	}
	return r.failure()
}

// interrupted returns an error that says what is left, if ctx has ended. The program takes an end by a signal for a
// success otherwise.
func interrupted(ctx context.Context, err error, left string) error {
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("interrupted: %s", left)
	}
	return err
}

// prepare checks the machine before anything is read, and returns the configuration of the server.
func (c *comeback) prepare(cmd *cobra.Command) (config server.Config, err error) {
	f := c.server
	empty := f.dir
	switch {
	case c.serverOnly:
	case c.dev:
		if !cmd.Flags().Changed("dir") {
			f.dir = ".slipway"
		}
		if os.Geteuid() != 0 {
			return config, api.Errorf(api.CodeDenied, "a rack starts containers: run this as root")
		}
		if f.dir, err = filepath.Abs(f.dir); err != nil {
			return config, err
		}
		empty = f.dir
	default:
		if empty, err = c.preparePackage(cmd); err != nil {
			return config, err
		}
	}
	if err := f.applyAdvertise(cmd); err != nil {
		return config, err
	}
	config = f.config(slog.New(slog.DiscardHandler))
	if c.dev {
		config.Dir = filepath.Join(f.dir, "server")
	}
	if err := raftstore.CheckEmpty(empty); err != nil {
		return config, err
	}
	return config, raftstore.CheckEmpty(config.Dir)
}

// preparePackage is the part of prepare for the package. It returns the directory of the node's identity.
func (c *comeback) preparePackage(cmd *cobra.Command) (string, error) {
	for _, name := range []string{"dir", "addr", "registry-addr", "raft-addr", "gossip-addr", "http", "https",
		"allow-privileged", "pool-programs", "resolver", "certificate-life"} {
		if cmd.Flags().Changed(name) {
			return "", api.Errorf(api.CodeInvalid, "the services of the package take --%s from /etc/slipway; "+
				"leave it out, or add --dev or --server-only", name)
		}
	}
	c.setup.address = c.server.advertise
	if err := c.setup.checkMachine(); err != nil {
		return "", api.Errorf(api.CodeOf(err), "%s; or add --dev or --server-only",
			strings.NewReplacer("--address", "--advertise", "slipwayd setup", "slipwayd restore").Replace(err.Error()))
	}
	c.server.advertise, c.server.dir = c.setup.address, filepath.Join(c.setup.data, "server")
	return filepath.Join(c.setup.data, "machine"), nil
}

// start starts the restored rack, with its domain unless the command names another one.
func (c *comeback) start(
	cmd *cobra.Command, config server.Config, domain string, more []string,
) (client.Context, error) {
	if cmd.Flags().Changed("domain") {
		domain = c.server.domain
	}
	if c.serverOnly {
		fmt.Fprintf(c.out, "The state is in %[1]s. Start the server, and let nodes join with %[2]s:\n"+
			"  slipwayd server --dir %[1]s --domain %[3]s%[4]s\nThe databases and volumes then come back by themselves; "+
			"log in with %[5]s, and see: slipway rack bucket\n", config.Dir, filepath.Join(config.Dir,
			server.JoinAgentTokenFile), domain, strings.Join(append([]string{""}, given(cmd, serverCommand())...), " "),
			filepath.Join(config.Dir, server.AdminTokenFile))
		return client.Context{}, nil
	}
	if c.dev {
		fmt.Fprintln(c.out, "Starting the rack...")
		flags := append(given(cmd, devCommand()), "--domain", domain)
		return startDev(cmd.Context(), c.server.dir, append(flags, more...))
	}
	c.setup.domain = domain
	var access client.Context
	err := c.setup.startAll(cmd.Context())
	if err == nil {
		access, _, err = c.setup.logIn(cmd.Context(), c.setup.address+":7420")
	}
	if err != nil {
		err = fmt.Errorf("%w; the state is restored, so go on with: slipwayd setup --domain %s", err, domain)
	}
	return access, err
}

// given returns the flags of a command line that another command has too, without the directory and the domain.
func given(cmd, other *cobra.Command) (flags []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if other.Flags().Lookup(f.Name) != nil && f.Name != "dir" && f.Name != "domain" {
			flags = append(flags, "--"+f.Name+"="+f.Value.String())
		}
	})
	return flags
}

// startDev starts "slipwayd dev" in the background, and waits for its node.
func startDev(ctx context.Context, dir string, flags []string) (client.Context, error) {
	self, err := os.Executable()
	if err != nil {
		return client.Context{}, err
	}
	p, err := createPaths(dir)
	if err != nil {
		return client.Context{}, err
	}
	d := &daemon.Daemon{Name: "slipwayd", PIDFile: p.run("started.pid"), LogFile: p.data("slipwayd.log"),
		Args: append([]string{self, "dev", "--dir", p.Dir}, flags...)}
	if err := d.Start(); err != nil {
		return client.Context{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		daemon.WaitFor(ctx, 2*setupNodeMax, func() bool { runs, _ := d.Runs(); return !runs })
	}()
	daemon.WaitFor(ctx, setupNodeMax, func() bool { return exists(p.readyFile()) })
	ready, err := readReady(p)
	access := client.Context{}
	if err == nil {
		access, err = readAccess(ready.Addr, ready.CA, ready.Token)
	}
	if err != nil || awaitNode(ctx, access) != nil {
		log, _ := os.ReadFile(d.LogFile) // the error says enough without it
		return access, api.Errorf(api.CodeUnavailable, "the rack does not start with: %s\nIts log ends with:\n%s",
			strings.Join(d.Args, " "), log[max(0, len(log)-1000):])
	}
	return access, nil
}
