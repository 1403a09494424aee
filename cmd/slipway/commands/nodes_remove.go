package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
)

func (s CLI) removeNodeCommand() *cobra.Command {
	var yes, clean, deleteData bool
	var reach machines.Reach
	var options machines.Options
	c := s.NewCommand(shell.Command{
		Use: "remove NODE", Names: shell.NodeNames, Short: "Remove a node that is empty, unreachable or down",
		Args: shell.Between(1, 1),
		Long: "Remove a node that is empty, unreachable or down. The command lists any\n" +
			"databases and volumes whose data is on the node and, on a terminal, asks for\n" +
			"confirmation. Services that had data there wait until you restore the data or\n" +
			"give it up with `slipway volumes give-up`.\n\n" +
			"The node's agent can no longer connect. Before the machine can rejoin, you must\n" +
			"empty its data directory.\n\n" +
			"With --clean, Slipway is also uninstalled from the machine over SSH, and if the\n" +
			"machine is a server, that server leaves the rack. The data is moved to\n" +
			"/var/lib/slipway/removed-TIME, so the machine can rejoin later.",
		Example: "  slipway nodes remove n3\n  slipway nodes remove n3 --clean",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			remove := func() error { return s.removeNode(ctx, c, c.Args[0], yes) }
			var err error
			switch {
			case clean:
				err = machines.With(s.Shell, options, func(o *machines.Operator) error {
					return o.Clean(ctx, c.Args[0], reach, deleteData, remove)
				})
			case deleteData:
				err = shell.Usage("--delete-data needs --clean")
			default:
				err = remove()
			}
			if err != nil {
				return err
			}
			return s.Print(map[string]any{"node": c.Args[0], "removed": true}, shell.Nothing)
		}),
	})
	c.Flags().BoolVar(&clean, "clean", false, "also uninstall Slipway from the machine, over SSH")
	c.Flags().BoolVar(&deleteData, "delete-data", false, "with --clean: also delete the data on the machine")
	reachFlags(c, &reach)
	sshFlags(c, &options, 5*time.Minute)
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// removeNode removes a node. Scripts are not asked, because existing ones could not answer.
func (s CLI) removeNode(ctx context.Context, c shell.Call, node string, yes bool) (err error) {
	info, _ := c.Rack.Node(ctx, node) // the removal reports errors
	for _, data := range allData(info.Volumes) {
		fmt.Fprintf(s.Err, "Node %s has %s\n", shell.OneLine(info.Node.Name), data)
	}
	switch {
	case yes:
	case len(info.Volumes) > 0 && shell.Terminal(s.In) != nil:
		err = s.Confirm(ctx, fmt.Sprintf("Remove node %s, and lose this data?", info.Node.Name))
	case s.Attended():
		err = s.Confirm(ctx, fmt.Sprintf("Node %s can join again only with an empty data directory. Go on?",
			shell.OneLine(node)))
	}
	if err != nil {
		return err
	}
	err = s.Step("Removing node "+shell.OneLine(node), func() (string, error) {
		return "", c.Rack.RemoveNode(ctx, node)
	})
	if err != nil {
		return err
	}
	s.sayWaysBack(ctx, c.Rack, info.Volumes)
	return nil
}

// dataOf names the data of a record.
func dataOf(r *api.VolumeRecord) string {
	if r.Resource != "" {
		return fmt.Sprintf("%s %s of %s", r.Resource, r.Name(), r.App)
	}
	return fmt.Sprintf("volume %s of %s", shell.OneLine(strings.Join(r.Current.Used, ", ")), r.Key())
}

func allData(records []api.VolumeRecord) (names []string) {
	for i := range records {
		names = append(names, dataOf(&records[i]))
	}
	return names
}

// sayWaysBack prints how the services that have lost their data can run again.
func (s CLI) sayWaysBack(ctx context.Context, rack *client.Client, lost []api.VolumeRecord) {
	for _, r := range lost {
		all, _ := rack.VolumeRecords(ctx, r.App) // the node is removed in any case
		i := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.ID == r.ID && v.Loss != nil })
		if i >= 0 {
			s.Say("Note: %s", all[i].Loss)
		}
	}
}
