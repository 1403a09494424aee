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

const uninstallHelp = `Take a rack off its machines, or delete one at AWS. The command says what it will do, and asks. It needs
no login to the rack.

With hosts, it works over SSH. It stops the processes, and removes the services, the containers, the
images, the network, the package, and the packages that came with it. The data and the settings stay, and
slipway rack install with the same hosts brings the rack back. With --delete-data, they are deleted.

Without hosts, it deletes a rack that slipway rack install aws has created, with your keys for AWS. The
data stay: the machines stop, and their disks become snapshots. The buckets stay too, and so does the
network with the databases in it. With --delete-data, the snapshots, the buckets and the network are
deleted. Resources of apps at AWS are never deleted; remove them first, with slipway resources remove.`

func (s CLI) uninstallCommand() *cobra.Command {
	var at stack.Place
	var sshConfig string
	var deleteData, yes bool
	c := s.NewCommand(shell.Command{
		Use: "uninstall [HOST...]", Short: "Take a rack off its machines, and keep its data", Long: uninstallHelp,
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
	c.Flags().BoolVar(&deleteData, "delete-data", false, "also delete the data; at AWS the disks, the backups and the network")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	c.Flags().StringVar(&sshConfig, "ssh-config", "", "configuration file for ssh (default: your own)")
	placeFlags(c, &at)
	return c
}

func (s CLI) uninstallHosts(ctx context.Context, hosts []string, options machines.Options, deleteData, yes bool) error {
	will := "Their data stay in /var/lib/slipway."
	after := will + " To bring the rack back, type its slipway rack install again."
	if deleteData {
		will = "ALL THEIR DATA ARE DELETED: databases, volumes, and the backups on them."
		after = "To forget the login of the rack: slipway logout"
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
