package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) stopAppCommand() *cobra.Command {
	return s.addDiscardFlag(s.stopOrStart(shell.Command{
		Use: "stop [NAME]", Short: "Stop an app and its databases", Example: "  slipway apps stop shop",
		Long: "Stop an app without deleting anything. The rack stops the app's services, backs\n" +
			"up its data, and then stops its databases. If a backup fails, you get a warning\n" +
			"and the app stops anyway. A stopped app keeps its data, backups and domains,\n" +
			"and its timers do not run.\n\n" +
			"Run `slipway apps start` to start the app again. Any deployment also starts it,\n" +
			"including one triggered by a git push.",
	}, "Stopping ", (*client.Client).StopApp))
}

func (s CLI) startAppCommand() *cobra.Command {
	return s.stopOrStart(shell.Command{
		Use: "start [NAME]", Short: "Start a stopped app", Example: "  slipway apps start shop",
		Long: "Start a stopped app with the same code and environment variables as before. Its\n" +
			"databases start first.",
	}, "Starting ", (*client.Client).StartApp)
}

func (s CLI) stopOrStart(
	v shell.Command, what string, begin func(*client.Client, context.Context, api.AppName) (api.Deployment, error),
) *cobra.Command {
	p := PromoteFlags{notesPrinted: true}
	v.Names, v.Args = shell.AppNames, shell.Between(0, 1)
	v.Run = s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
		var d api.Deployment
		err := s.Step(what+string(app), func() (string, error) {
			return "", s.withStopConsent(ctx, s.AcceptLosses, func(ctx context.Context) (err error) {
				d, err = begin(rack, ctx, app)
				return err
			})
		})
		if err != nil {
			return err
		}
		return s.afterPromotion(ctx, rack, app, d, p)
	})
	c := s.NewCommand(v)
	c.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait for the app to start or stop")
	return c
}
