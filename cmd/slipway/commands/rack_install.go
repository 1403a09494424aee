package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
)

func (s CLI) rackInstallCommand() *cobra.Command {
	var in machines.Installing
	var options machines.Options
	c := s.NewCommand(shell.Command{
		Use: "install HOST... --domain DOMAIN", Short: "Create a rack on your machines, over SSH", Args: shell.Between(1, -1),
		Long: "Check the machines, send them the package, create a rack, log in to it, and print its DNS records. Every\n" +
			"machine becomes a node. The first one becomes a server too, or the first three if you name that many.\n\n" +
			"This runs your own ssh, with your configuration and keys. A HOST is USER@HOST or ssh://USER@HOST:PORT.\n" +
			"The user is root, or may use sudo without a password. The machines need Linux with systemd, and this\n" +
			"computer must reach their port 7420. After an interruption, type the command again: it continues.",
		Example: "  slipway rack install root@203.0.113.1 --domain apps.example.com\n" +
			"  slipway rack install root@a root@b root@c --domain apps.example.com --package bin/release",
		Run: func(ctx context.Context, args []string) error {
			in.Hosts = args
			return machines.With(s.Shell, options, func(o *machines.Operator) error {
				done, err := o.Install(ctx, in)
				if err != nil {
					return err
				}
				return s.Print(done, func() error { return s.Println(whatIsLeft(done)) })
			})
		},
	})
	c.Flags().StringVar(&in.Domain, "domain", "", "domain of the apps: they answer at <service>.<app>.<domain>")
	c.Flags().IntVar(&in.Servers, "servers", 0, "how many of the machines are servers: 1, 3 or 5 (default: 3, or 1 of fewer)")
	c.Flags().StringVar(&in.Processes, "network", "10.192.0.0/10",
		"network for the processes, with a /24 for each node; nothing else may use it")
	c.Flags().StringVar(&in.API, "api", "",
		"HOST:PORT at which this computer reaches port 7420 of the first machine, if that is through a tunnel")
	joiningFlags(c, &in.Joining, &options)
	c.AddCommand(s.installAWSCommand())
	return c
}

// whatIsLeft returns the last lines of an installation.
func whatIsLeft(done machines.Installed) string {
	return fmt.Sprintf(`
Rack %s is ready, and is the current one. This is left to do:

1. Create these DNS records:
%s
2. Open ports 80 and 443 to your visitors, and 7420 and 7421 to those who deploy. Close 7422, 7424, 4789 and 7425 to
   all but the machines of the rack.
3. Get certificates that browsers trust: slipway certs authority set --email ADDRESS
4. Keep backups outside of these machines: slipway rack bucket set --help

Then type this in the directory of an app: slipway deploy`, done.Rack, dnsRecords(done))
}

// dnsRecords returns the records that lead the apps of a rack to machines, as in a zone file.
func dnsRecords(done machines.Installed) string {
	var lines []string
	for _, m := range done.Machines {
		lines = append(lines, fmt.Sprintf("  *.%s.  A  %s", shell.OneLine(done.Domain), m.Public))
	}
	return strings.Join(lines, "\n")
}

// joiningFlags adds the flags of the commands that bring machines into a rack.
func joiningFlags(c *cobra.Command, j *machines.Joining, options *machines.Options) {
	c.Flags().StringVar(&options.Package, "package", "",
		"a package, or the directory of a release (default: the packages beside this program)")
	c.Flags().StringVar(&j.Network, "private-network", "",
		"network in which the machines reach each other, such as 10.0.0.0/24 (default: the one that ssh uses)")
	c.Flags().StringVar(&j.Encrypt, "encrypt", "auto",
		"encrypt traffic between nodes: on, off, or auto (if a machine joins with a public address)")
	sshFlags(c, options, 5*time.Minute)
}

// reachFlags adds the flags of the commands that work on the machines of a rack.
func reachFlags(c *cobra.Command, r *machines.Reach) {
	c.Flags().StringVar(&r.User, "ssh-user", "", "user for ssh (default: the one that added the machine, or root)")
	c.Flags().StringArrayVar(&r.Hosts, "ssh", nil,
		"MACHINE=HOST, how ssh reaches a machine; may be repeated (default: its label ssh, or its address)")
	c.Flags().StringArrayVar(&r.Skip, "skip", nil, "leave out this machine; may be repeated")
}

func sshFlags(c *cobra.Command, options *machines.Options, timeout time.Duration) {
	c.Flags().StringVar(&options.SSHConfig, "ssh-config", "", "configuration file for ssh (default: your own)")
	shell.DurationVar(c.Flags(), &options.Timeout, "timeout", timeout, "how long each wait for a machine or the rack may take")
}
