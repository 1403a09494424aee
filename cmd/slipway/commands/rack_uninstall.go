package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
	"slipway/cmd/slipway/stack"
)

const uninstallHelp = "Uninstall a rack from its machines, or delete a rack on AWS. The command shows\n" +
	"what it will do and asks for confirmation. You do not need to be logged in to\n" +
	"the rack.\n\n" +
	"If you pass hosts, the command connects over SSH. It stops the processes, and\n" +
	"removes the services, containers, images and network, the Slipway package, and\n" +
	"the packages that were installed with it. Data and settings are kept, so\n" +
	"running `slipway rack install` with the same hosts brings the rack back. Pass\n" +
	"--delete-data to delete them too.\n\n" +
	"Without hosts, the command uses your AWS credentials to delete a rack that\n" +
	"`slipway rack install aws` created. The data is kept: the machines stop, their\n" +
	"disks become snapshots, and the buckets and the network with its databases\n" +
	"remain. Pass --delete-data to delete the snapshots, buckets and network too.\n" +
	"Apps' resources on AWS are never deleted, so remove them first with\n" +
	"`slipway resources remove`."

func (s CLI) uninstallCommand() *cobra.Command {
	var at stack.Place
	var sshConfig string
	var deleteData, yes bool
	c := s.NewCommand(shell.Command{
		Use: "uninstall [HOST...]", Short: "Uninstall a rack, keeping its data by default", Long: uninstallHelp,
		Args: shell.Between(0, -1),
		Example: "  slipway rack uninstall root@a root@b root@c\n  slipway rack uninstall --region eu-west-1\n" +
			"  slipway rack uninstall --name trial --delete-data --yes",
		Run: func(ctx context.Context, hosts []string) error {
			switch {
			case len(hosts) == 0:
				return s.uninstallAWS(ctx, at, deleteData, yes)
			case at.Region != "" || at.Endpoint != "" || s.RackFlag != "":
				return shell.Usage("the hosts say which rack is meant; leave out --region, --endpoint and --rack")
			}
			return s.uninstallHosts(ctx, hosts, machines.Options{SSHConfig: sshConfig, Timeout: at.Timeout}, deleteData, yes)
		},
	})
	c.Flags().BoolVar(&deleteData, "delete-data", false,
		"also delete the data; on AWS, this means the disks, backups and network")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	c.Flags().StringVar(&sshConfig, "ssh-config", "", "SSH configuration file (default: your own)")
	placeFlags(c, &at)
	return c
}

func (s CLI) uninstallHosts(ctx context.Context, hosts []string, options machines.Options, deleteData, yes bool) error {
	will := "Their data stays in /var/lib/slipway."
	after := will + " To bring the rack back, run the same slipway rack install command again."
	if deleteData {
		will = "ALL THEIR DATA WILL BE DELETED: databases, volumes, and the backups on them."
		after = "To forget the login of the rack: slipway context logout"
	}
	confirm := func(lines []string) error {
		fmt.Fprintf(s.Err, "  %s\nAll apps on these machines stop. %s\n", strings.Join(lines, "\n  "), will)
		if yes {
			return nil
		}
		return s.Confirm(ctx, "Uninstall Slipway there?")
	}
	err := machines.With(s.Shell, options, func(o *machines.Operator) error {
		return o.Uninstall(ctx, hosts, deleteData, confirm)
	})
	if err != nil {
		return err
	}
	done := struct {
		Hosts       []string `json:"hosts"`
		DataDeleted bool     `json:"data_deleted"`
	}{hosts, deleteData}
	return s.Print(done, func() error { return s.Println("Slipway is uninstalled. " + after) })
}
