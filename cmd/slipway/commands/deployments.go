package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) deploymentsCommand() *cobra.Command {
	limit := 0
	c := s.NewCommand(shell.Command{
		Use: "deployments", Short: "Show an app's deployment history",
		Long: "List the app's deployments, newest first, with the release, status, start time\n" +
			"and author of each. For the details of a deployment, pass its release to\n" +
			"`slipway why`, as in `slipway why v3`.",
		Example: "  slipway deployments",
		Run:     s.OnApp(func(ctx context.Context, c shell.Call) error { return s.listDeployments(ctx, c, limit) }),
	})
	c.Flags().IntVarP(&limit, "limit", "l", 20, "maximum number to list; 0 lists all")
	return c
}

func (s CLI) listDeployments(ctx context.Context, c shell.Call, limit int) error {
	deployments, err := c.Rack.Deployments(ctx, c.App)
	if err != nil {
		return err
	}
	deployments = shell.Newest(deployments, limit)
	return s.Print(deployments, func() error {
		releases, err := c.Rack.Releases(ctx, c.App)
		if err != nil {
			return err
		}
		byID := map[api.ReleaseID]api.ReleaseInfo{}
		for _, r := range releases {
			byID[r.ID] = r
		}
		var rows [][]string
		for _, d := range deployments {
			r, name := byID[d.Release], string(d.Release)
			if r.Number > 0 {
				name = fmt.Sprintf("v%d", r.Number)
			}
			rows = append(rows, []string{name, string(d.Status), s.Ago(d.Created), d.Author, r.Description})
		}
		return s.Table([]string{"RELEASE", "STATUS", "BEGAN", "AUTHOR", "DESCRIPTION"}, rows)
	})
}
