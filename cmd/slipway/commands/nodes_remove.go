package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) removeNodeCommand() *cobra.Command {
	yes := false
	c := s.NewCommand(shell.Command{
		Use: "remove NODE", Names: shell.NodeNames, Short: "Remove a node that is down or empty", Args: shell.Between(1, 1),
		Long: "Remove a node that is down or empty. If it has the data of databases or volumes, the command lists\n" +
			"them. On a terminal, it asks first. Services that had data there wait until you restore it or give\n" +
			"it up. The agent of the node cannot connect any more; to join the machine again, empty its data\n" +
			"directory first.",
		Example: "  slipway nodes remove n3",
		Run:     func(ctx context.Context, args []string) error { return s.removeNode(ctx, args[0], yes) },
	})
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	return c
}

// removeNode removes a node. Scripts are not asked, because existing ones could not answer.
func (s CLI) removeNode(ctx context.Context, node string, yes bool) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	info, _ := rack.Node(ctx, node) // the removal reports errors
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
	err = s.Step("Removing node "+shell.OneLine(node), func() (string, error) { return "", rack.RemoveNode(ctx, node) })
	if err != nil {
		return err
	}
	s.sayWaysBack(ctx, rack, info.Volumes)
	return s.Print(map[string]any{"node": node, "removed": true}, shell.Nothing)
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
