package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
	"slipway/cmd/slipway/stack"
)

const installAWSHelp = "Create a rack in your AWS account as a single CloudFormation stack, log in to\n" +
	"it, and print the DNS record to create. The stack contains a network, servers,\n" +
	"an autoscaling pool of nodes, a load balancer, IAM roles, and a security group\n" +
	"for databases. AWS bills you for these resources.\n\n" +
	"The command finds your AWS credentials in the usual places, such as\n" +
	"AWS_PROFILE. The machines get IAM roles instead of keys. If the command is\n" +
	"interrupted, or AWS rolls the stack back, run it again. For an existing rack,\n" +
	"--package replaces the package that new nodes install.\n\n" +
	"This command has been tested against an emulator, but never against AWS itself."

func (s CLI) installAWSCommand() *cobra.Command {
	var at stack.Place
	var set stack.Settings
	named, dry := "", false
	c := s.NewCommand(shell.Command{
		Use: "aws --domain DOMAIN", Short: "Create a rack in your AWS account", Long: installAWSHelp,
		Example: "  slipway rack install aws --domain apps.example.com --region eu-west-1\n" +
			"  slipway rack install aws --domain apps.example.com --servers 1 --admins 203.0.113.0/24",
		Run: func(ctx context.Context, _ []string) error {
			set.NewPackage = named != ""
			set.Package = func(arch string) ([]byte, error) {
				return machines.ReadDeb(named, "the instance type "+set.NodeType, arch)
			}
			return s.installAWS(ctx, at, &set, dry)
		},
	})
	f := c.Flags()
	f.StringVar(&set.Domain, "domain", "", "base domain; apps are served at <app>.<domain>")
	f.StringVar(&named, "package", "", "package file or release directory (default: the packages next to this program)")
	f.IntVar(&set.Servers, "servers", 3, "number of servers: 1, 3 or 5")
	f.StringVar(&set.ServerType, "server-type", "t3.medium", "instance type of the servers")
	f.StringVar(&set.NodeType, "node-type", "m6i.large", "instance type of the nodes")
	f.IntVar(&set.MinNodes, "min-nodes", 2, "minimum number of nodes in a new pool")
	f.IntVar(&set.MaxNodes, "max-nodes", 10, "maximum number of nodes in a new pool")
	f.StringVar(&set.Admins, "admins", stack.Everybody, "network that is allowed to reach the API and SSH")
	f.StringVar(&set.SSHKey, "ssh-key", "", "EC2 key pair for the user ubuntu (default: SSH is closed)")
	f.StringVar(&set.HostedZone, "hosted-zone", "", "ID of the Route 53 zone in which to create the DNS record")
	f.StringVar(&set.Image, "image", "", "Ubuntu 24.04 AMI (default: the newest)")
	f.StringVar(&set.API, "api", "", "HOST:PORT of the API, if this computer reaches it through a tunnel")
	f.BoolVar(&dry, "dry-run", false, "print the CloudFormation template without changing anything")
	placeFlags(c, &at)
	return c
}

func placeFlags(c *cobra.Command, at *stack.Place) {
	c.Flags().StringVar(&at.Name, "name", "main", "name of the rack; its stack is slipway-NAME")
	c.Flags().StringVar(&at.Region, "region", "", "AWS region, such as eu-west-1 (default: your AWS profile's region)")
	c.Flags().StringVar(&at.Endpoint, "endpoint", "", "URL of an AWS-compatible service (default: AWS)")
	shell.DurationVar(c.Flags(), &at.Timeout, "timeout", 45*time.Minute, "timeout for each wait on AWS or the rack")
}

func (s CLI) installAWS(ctx context.Context, at stack.Place, set *stack.Settings, dry bool) error {
	if err := set.Check(); err != nil {
		return err
	}
	one, err := stack.Open(ctx, s.Shell, at)
	if err != nil {
		return err
	}
	if dry {
		text, err := one.Template(ctx, set)
		if err != nil {
			return err
		}
		return s.Print(map[string]string{"template": text}, func() error {
			_, err := fmt.Fprint(s.Out, text)
			return err
		})
	}
	done, err := one.Install(ctx, set)
	if err != nil {
		return err
	}
	if set.Admins == stack.Everybody {
		s.Say("NOTE: the API can be reached from everywhere, with a token; --admins limits that for a new rack")
	}
	return s.Print(done, func() error {
		return s.Println(fmt.Sprintf("\nRack %s is ready, and is now your current rack. %s\n"+
			"To back up the rack and its data to a bucket, run this and save the recovery key that it prints:\n"+
			"  slipway rack bucket set %s --endpoint %s --region %s --access-key role\n"+
			"To deploy an app, run this in its directory: slipway deploy",
			done.Rack, done.DNS(), done.Backups, done.Endpoint, done.Region))
	})
}

func (s CLI) uninstallAWS(ctx context.Context, at stack.Place, deleteData, yes bool) error {
	if s.RackFlag != "" { // ignoring it could delete another rack than is meant
		return shell.Usage("--rack names a login, and this command needs the stack; name it with --name and --region")
	}
	one, err := stack.Open(ctx, s.Shell, at)
	if err != nil {
		return err
	}
	list := func(lines []string) string { return "\n  " + strings.Join(lines, "\n  ") }
	done, err := one.Uninstall(ctx, deleteData, func(r stack.Removal) error {
		fmt.Fprintf(s.Err, "Of rack %s in %s, this deletes:%s\nIt keeps:%s\n", one.Name, one.Region, list(r.Deletes),
			list(r.Keeps))
		if yes {
			return nil
		}
		return s.Confirm(ctx, "Uninstall rack "+one.Name+"?")
	})
	if err != nil {
		return err
	}
	return s.Print(done, func() error {
		return s.Println("Rack " + one.Name + " is uninstalled. This stays, and may cost money:" + list(done.Keeps))
	})
}
