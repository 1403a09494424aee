package commands

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) restartCommand() *cobra.Command {
	return s.newRestartCommand(shell.Command{
		Use: "restart [SERVICE]", Short: "Restart a service, or all services", Args: shell.Between(0, 1),
		Example: "  slipway restart\n  slipway restart web",
	})
}

// newRestartCommand returns the command for `restart` and `services restart`.
func (s CLI) newRestartCommand(v shell.Command) *cobra.Command {
	wait, yes := true, false
	v.Names = shell.ServiceNames
	v.Long = "Restart a service or, without an argument, all of the app's services. The rack\n" +
		"replaces the processes a few at a time, so no requests are dropped. The command\n" +
		"exits when the new processes are ready and the old ones have been told to stop.\n\n" +
		"A service that can run only one copy at a time, such as a service with a\n" +
		"volume, stops before its replacement starts."
	v.Run = s.OnApp(func(ctx context.Context, c shell.Call) error {
		return s.restart(ctx, c, api.ServiceName(shell.First(c.Args)), wait, yes)
	})
	c := s.NewCommand(v)
	c.Flags().BoolVarP(&wait, "wait", "w", true, "wait until every process is replaced")
	c.Flags().BoolVarP(&yes, "yes", "y", false,
		"do not ask for confirmation, even if a database would lose data when it switches over, "+
			"or files outside of volumes are discarded")
	return c
}

func (s CLI) restart(ctx context.Context, c shell.Call, service api.ServiceName, wait, yes bool) error {
	loses := s.saySwitchLosses(ctx, c.Rack, api.ServiceKey{App: c.App, Service: service})
	if loses && !yes && shell.Terminal(s.In) != nil {
		if err := s.Confirm(ctx, fmt.Sprintf("Restart %s?", service)); err != nil {
			return err
		}
		yes = true
	}
	if yes {
		ctx = confirmed(ctx)
	}
	var finishing []api.ProcessInfo
	err := s.Step("Restarting "+cmp.Or(string(service), string(c.App)), func() (string, error) {
		old, err := s.copiesOf(ctx, c.Rack, c.App, service)
		if err != nil {
			return "", err
		}
		err = s.withStopConsent(ctx, yes, func(ctx context.Context) error { return c.Rack.Restart(ctx, c.App, service) })
		if err != nil || !wait {
			return "", err
		}
		finishing, err = s.awaitConverged(ctx, c.Rack, c.App, service, old)
		return "", err
	})
	if err != nil {
		return err
	}
	s.sayFinishing(finishing, false)
	return s.Print(map[string]any{"app": c.App, "service": service, "restarted": true}, shell.Nothing)
}
