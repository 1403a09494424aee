package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) moveVolumesCommand() *cobra.Command {
	node, yes := "", false
	c := s.NewCommand(shell.Command{
		Use: "move SERVICE|RESOURCE|ID", Short: "Move volumes or a database to another node", Args: shell.Between(1, 1),
		Long: "Move the volumes of a service or database to another node. The rack copies the\n" +
			"data while the service is running, then stops the service, copies the remaining\n" +
			"changes, and starts it on the new node. During that pause, requests wait and\n" +
			"database connections are closed.\n\n" +
			"The data on the old node is kept for a day. If anything fails, the service\n" +
			"keeps using the old data. The move continues even if you press Ctrl-C, and you\n" +
			"can follow it with `slipway apps operations`.",
		Example: "  slipway volumes move web --node n2\n  slipway volumes move database",
		Run:     s.OnApp(func(ctx context.Context, c shell.Call) error { return s.moveVolume(ctx, c, node, yes) }),
	})
	c.Flags().StringVar(&node, "node", "", "node to move to (default: the node with the most free capacity)")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// moveVolume moves the volumes of a service or resource, and waits until it is ready on the new node.
func (s CLI) moveVolume(ctx context.Context, c shell.Call, node string, yes bool) error {
	v, err := findVolume(ctx, c, c.Args[0], func(*api.VolumeStatus) bool { return true })
	if err != nil {
		return err
	}
	owner := ownerOf(&v)
	if len(v.Standbys) > 0 {
		s.saySwitchLosses(ctx, c.Rack, v.Key())
	}
	if !yes {
		if err := s.Confirm(ctx, fmt.Sprintf("Move %s of %s off node %s? It stops for about as long as a restart takes.",
			owner, v.App, v.Current.NodeName)); err != nil {
			return err
		}
	}
	err = s.LongStep("Moving "+owner, func(line *shell.Activity) (string, error) {
		confirmed := yes || v.Resource != "" // the question above has named what a database loses
		var begun api.VolumeRecord
		err := s.withStopConsent(ctx, confirmed, func(ctx context.Context) (err error) {
			begun, err = c.Rack.MoveVolume(ctx, v.App, v.ID, node)
			return err
		})
		if err != nil {
			return "", err
		}
		v, err = s.awaitChange(ctx, c.Rack, &begun, begun.Move.Course, line)
		if err != nil {
			return "", err
		}
		return moveLine(v.Move), nil
	})
	if err != nil {
		return err
	}
	if len(v.Older) > 0 && v.Older[0].Moved {
		s.Say("Node %s keeps the old copy for a day.", v.Older[0].NodeName)
	}
	s.adviseRackBackup(ctx, c.Rack)
	return s.Print(v.VolumeRecord, shell.Nothing)
}

// moveLine describes a move that is done: "12 MB to node n2, paused for 1.4s".
func moveLine(m *api.VolumeMove) string {
	line := fmt.Sprintf("%s to node %s", m.Size, m.Into.NodeName)
	if m.Switch {
		line = "switched to node " + m.Into.NodeName
	}
	if !m.Resumed.IsZero() {
		line += ", paused for " + shell.FormatDuration(m.Resumed.Sub(m.Stopped))
	}
	return line
}
