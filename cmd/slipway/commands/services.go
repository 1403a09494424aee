package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/cmd/slipway/shell"
)

func (s CLI) servicesCommand() *cobra.Command {
	list := s.OnApp(s.listServices)
	c := s.NewCommand(shell.Command{
		Use: "services", Short: "List and restart an app's services", Example: "  slipway ps services -a hello", Run: list,
		Long: "List the services in the app's active release, with their URLs and how many\n" +
			"copies are ready.",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List services", Long: "List the services in the app's active release.",
			Example: "  slipway ps services list", Run: list,
		}),
		shell.SameAs("restart", s.newRestartCommand(shell.Command{
			Use: "restart SERVICE", Short: "Restart a service", Example: "  slipway restart web",
			Args: shell.Between(1, 1),
		})),
	)
	return c
}

// hosts returns the host names of a service: those in its manifest, and the one from the rack.
func hosts(v api.ServiceInfo) []string {
	var out []string
	for _, d := range v.Domains {
		out = append(out, hostname.Show(d))
	}
	for _, p := range v.Paths {
		out = append(out, hostname.Show(p.Host)+p.Path)
	}
	if v.Domain != "" && !slices.Contains(out, v.Domain) {
		out = append(out, v.Domain)
	}
	return out
}

func (s CLI) listServices(ctx context.Context, c shell.Call) error {
	services, err := c.Rack.Services(ctx, c.App)
	if err != nil {
		return err
	}
	return s.Print(services, func() error {
		var rows [][]string
		for _, v := range services {
			rows = append(rows, []string{
				string(v.Name), strings.Join(hosts(v), " "), strings.Join(v.Ports, " "), fmt.Sprintf("%d/%d", v.Ready, v.Count),
				v.URL,
			})
		}
		defer s.NoteSleep(services, "")
		return s.Table([]string{"SERVICE", "DOMAIN", "PORTS", "READY", "URL"}, rows)
	})
}
