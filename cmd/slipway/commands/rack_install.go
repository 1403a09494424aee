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
	var plan planFlags
	var roots string
	c := s.NewCommand(shell.Command{
		Use: "install HOST... --domain DOMAIN", Short: "Create a rack on your machines, over SSH", Args: shell.Between(1, -1),
		Long: "Install Slipway on your machines and create a rack. The command checks the\n" +
			"machines, shows its plan, installs the package, creates the rack, logs you in,\n" +
			"and tells you what is left to do. If it is interrupted, run it again to\n" +
			"continue.\n\n" +
			"Every machine becomes a node. The first machine is also a server, or the first\n" +
			"three if you list three or more. With --email, apps get certificates from Let's\n" +
			"Encrypt, and you accept its terms of service.\n\n" +
			"The command runs your own ssh, with your SSH configuration and keys. Write each\n" +
			"HOST as USER@HOST or ssh://USER@HOST:PORT. The user must be root or have\n" +
			"passwordless sudo. The machines need Linux with systemd, and this computer must\n" +
			"be able to reach them on port 7420.",
		Example: "  slipway rack install root@203.0.113.1 --domain apps.example.com --email ops@example.com\n" +
			"  slipway rack install root@a root@b root@c --domain apps.example.com --package bin/release",
		Run: func(ctx context.Context, args []string) error {
			in.Hosts, in.Approve = args, s.approval(ctx, &plan)
			if roots != "" {
				text, err := shell.ReadText(roots)
				in.Certifier.Roots = string(text)
				if err != nil {
					return shell.Usage("read the roots: %w", err)
				}
			}
			if in.Certifier.Email == "" && in.Certifier.Directory+roots != "" {
				return shell.Usage("--acme and --acme-roots need --email")
			}
			return machines.With(s.Shell, options, func(o *machines.Operator) error {
				done, err := o.Install(ctx, in)
				if err != nil || plan.dry {
					return err
				}
				return s.Print(done, func() error { return s.Println(whatIsLeft(done)) })
			})
		},
	})
	c.Flags().StringVar(&in.Domain, "domain", "", "base domain; apps are served at <app>.<domain>")
	c.Flags().IntVar(&in.Servers, "servers", 0,
		"number of servers: 1, 3 or 5 (default: 3, or 1 with fewer than three machines)")
	c.Flags().StringVar(&in.Processes, "network", "10.192.0.0/10",
		"address range for processes, with a /24 per node; must not be used by anything else")
	c.Flags().StringVar(&in.API, "api", "",
		"HOST:PORT for the first machine's port 7420, if this computer reaches it through a tunnel")
	c.Flags().StringVar(&in.Certifier.Email, "email", "",
		"get certificates that browsers trust; the CA sends notices to this address")
	c.Flags().StringVar(&in.Certifier.Directory, "acme", "", "directory URL of another ACME CA, or staging")
	c.Flags().StringVar(&roots, "acme-roots", "", "file with the root certificates that verify the ACME directory")
	joiningFlags(c, &in.Joining, &options, &plan)
	c.AddCommand(s.installAWSCommand())
	return c
}

// whatIsLeft returns the last lines of an installation.
func whatIsLeft(done machines.Installed) string {
	left := []string{
		"Create these DNS records:\n" + dnsRecords(done),
		"If you have a firewall, open ports 80 and 443 to your visitors, and 7420 and 7421 to your developers.\n" +
			"   Only the rack's own machines need ports 7422, 7424 and 7425.",
	}
	if done.Certifier == "" {
		left = append(left, "Get certificates that browsers trust: slipway rack certs authority set --email ADDRESS")
	}
	text := fmt.Sprintf("\nRack %s is ready, and is now your current rack. Next steps:\n\n", done.Rack)
	for i, step := range append(left, "Keep backups somewhere other than these machines: slipway rack bucket set --help") {
		text += fmt.Sprintf("%d. %s\n", i+1, step)
	}
	return text + "\nTo deploy an app, run this in its directory: slipway deploy"
}

// planFlags say what follows the plan of an installation.
type planFlags struct{ dry, yes bool }

// approval returns what shows a plan, and asks a person on a terminal. Scripts are not asked, because existing ones
// could not answer.
func (s CLI) approval(ctx context.Context, f *planFlags) func(machines.Plan) (bool, error) {
	return func(plan machines.Plan) (bool, error) {
		if f.dry {
			return false, s.Print(plan, func() error { return s.Println(plan.String()) })
		}
		s.Say("%s", plan)
		if f.yes || !s.Attended() {
			return true, nil
		}
		return true, s.Confirm(ctx, "Go on?")
	}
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
func joiningFlags(c *cobra.Command, j *machines.Joining, options *machines.Options, plan *planFlags) {
	c.Flags().BoolVar(&plan.dry, "dry-run", false, "show the plan without changing anything")
	c.Flags().BoolVarP(&plan.yes, "yes", "y", false, "do not ask for confirmation")
	c.Flags().StringSliceVar(&j.Accept, "accept", nil,
		"continue even if this check fails, such as sync; may be repeated")
	c.Flags().StringVar(&j.Dir, "dir", "",
		"new directory for the data, for example on a separate disk; /var/lib/slipway becomes a link to it")
	c.Flags().StringVar(&options.Package, "package", "",
		"package file or release directory (default: the rack's package, or the one next to this program)")
	c.Flags().StringVar(&j.Network, "private-network", "",
		"network that the machines use to reach each other, such as 10.0.0.0/24 (default: the one that ssh uses)")
	c.Flags().StringVar(&j.Encrypt, "encrypt", "", "on or off; replaced by `slipway rack encrypt`")
	c.Flags().Lookup("encrypt").Hidden = true
	sshFlags(c, options, 5*time.Minute)
}

// reachFlags adds the flags of the commands that work on the machines of a rack.
func reachFlags(c *cobra.Command, r *machines.Reach) {
	c.Flags().StringVar(&r.User, "ssh-user", "", "SSH user (default: the user that added the machine, or root)")
	c.Flags().StringArrayVar(&r.Hosts, "ssh", nil,
		"SSH address of a machine, as MACHINE=HOST; may be repeated (default: its ssh label, or its address)")
	c.Flags().BoolVar(&r.SessionManager, "session-manager", false,
		"for a rack from rack install aws, connect through the AWS CLI, with no key pair or open port")
}

// roundFlags adds the flags of the commands that work on one machine of a rack after the other.
func roundFlags(c *cobra.Command, r *machines.Reach) {
	reachFlags(c, r)
	c.Flags().StringArrayVar(&r.Skip, "skip", nil, "skip this machine; may be repeated")
}

func sshFlags(c *cobra.Command, options *machines.Options, timeout time.Duration) {
	c.Flags().StringVar(&options.SSHConfig, "ssh-config", "", "SSH configuration file (default: your own)")
	shell.DurationVar(c.Flags(), &options.Timeout, "timeout", timeout, "timeout for each wait on a machine or the rack")
}
