package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// copiesLines formats the standbys of a database, as names and values.
func copiesLines(r api.ResourceInfo) []string {
	if r.Copies == nil {
		return nil
	}
	lines := []string{"Read URL", r.ReadURL, "Copies", fmt.Sprintf("%d of %d", r.Copies.InStep(), r.Copies.Wanted)}
	for _, one := range r.Copies.Standbys {
		text := fmt.Sprintf("%s, on node %s", one.Status, one.Node)
		if one.Zone != "" {
			text += " in zone " + one.Zone
		}
		lines = append(lines, "Standby", strings.TrimSuffix(text+": "+shell.OneLine(one.Problem), ": "))
	}
	if r.Copies.Safe {
		return append(lines, "Failover", "ready")
	}
	return append(lines, "Failover", "not possible: "+r.Copies.Why)
}

// saySwitchLosses says what a database loses when a standby takes over, and reports whether that is anything. It says
// nothing of a service that has no standbys.
func (s CLI) saySwitchLosses(ctx context.Context, rack *client.Client, k api.ServiceKey) bool {
	if k.Service.Resource().Service() != k.Service {
		return false
	}
	r, err := rack.Resource(ctx, k.App, k.Service.Resource())
	if err != nil { // the command says that, if it matters
		return false
	}
	losses, err := rack.SwitchLosses(ctx, k.App, r)
	if err != nil {
		losses = []string{"it does not tell what that loses: unlogged tables become empty, and replication slots may go"}
	}
	for _, loss := range losses {
		s.Say("%s of %s switches to a standby, and %s.", r.Name, k.App, shell.OneLine(loss))
	}
	return len(losses) > 0
}

// sayLossesOn is saySwitchLosses for the primaries on a node.
func (s CLI) sayLossesOn(ctx context.Context, rack *client.Client, info *api.NodeInfo) {
	for i := range info.Volumes {
		if r := &info.Volumes[i]; len(r.Standbys) > 0 && r.Current.Node == info.Node.ID {
			s.saySwitchLosses(ctx, rack, r.Key())
		}
	}
}

func (s CLI) failoverCommand() *cobra.Command {
	force, yes := false, false
	c := s.NewCommand(shell.Command{
		Use: "failover RESOURCE --force", Short: "Force a failover to a standby, even if commits may be lost",
		Args: shell.Between(1, 1),
		Long: "Force a standby to take over as the primary. Only admins can do this.\n\n" +
			"The rack fails over automatically whenever it can do so without losing a\n" +
			"commit. Use this command if the rack is waiting for a node that will never come\n" +
			"back. The most up-to-date standby takes over, and commits that exist only on\n" +
			"the missing nodes are lost. If those nodes do come back, their data is kept for\n" +
			"a day.\n\n" +
			"You can also use the command to replace an unhealthy (sick) primary that the\n" +
			"rack would otherwise keep. Nothing is lost in that case, as long as the\n" +
			"standbys are in sync.",
		Example: "  slipway resources failover database --force",
		Check: func(context.Context, []string) error {
			if !force {
				return shell.Usage("a failover that loses nothing needs no command; to accept a loss, add --force")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			v, err := findVolume(ctx, c, c.Args[0], func(v *api.VolumeStatus) bool { return len(v.Standbys) > 0 })
			if err != nil {
				return err
			}
			if !yes {
				if shell.Terminal(s.In) == nil {
					return shell.Usage("a forced failover of %s may lose commits; to confirm, add --yes", v.Name())
				}
				question := fmt.Sprintf("Fail %s of %s over, and perhaps lose commits?", v.Name(), v.App)
				if err := s.Confirm(ctx, question); err != nil {
					return err
				}
			}
			return s.forceFailover(ctx, c.Rack, v)
		}),
	})
	c.Flags().BoolVar(&force, "force", false, "accept that commits may be lost")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// forceFailover forces a failover, and waits until the new primary serves.
func (s CLI) forceFailover(ctx context.Context, rack *client.Client, v api.VolumeStatus) error {
	err := s.Step("Failing "+v.Name()+" over", func() (string, error) {
		record, err := rack.ForceFailover(ctx, v.App, v.ID)
		if err != nil {
			return "", err
		}
		began := s.Now()
		v, err = s.awaitVolume(ctx, rack, &record, func(now *api.VolumeStatus) (bool, error) {
			if !now.Switching() && now.Current.Number == record.Current.Number {
				return false, api.Errorf(api.CodeConflict, "no standby of %s has taken over; see: slipway events -a %s",
					now.Name(), now.App)
			}
			return now.AwaitStart(now.Ready, s.Now().Sub(began))
		})
		return "the primary is on node " + v.Current.NodeName, err
	})
	if err != nil {
		return err
	}
	return s.Print(v.VolumeRecord, shell.Nothing)
}
