package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) explainCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "explain SERVICE", Names: shell.ServiceNames, Short: "Show which nodes have capacity for a service",
		Long: "Find out where one more copy of a service could run. You see how many nodes\n" +
			"each placement rule excludes and why, the scores of the best remaining nodes,\n" +
			"and how many more copies would fit.",
		Example: "  slipway nodes explain web\n  slipway nodes explain web -a hello --json", Args: shell.Between(1, 1),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			e, err := c.Rack.Explain(ctx, c.App, api.ServiceName(c.Args[0]))
			if err != nil {
				return err
			}
			return s.Print(e, func() error { return s.PrintExplanation(e) })
		}),
	})
}

// PrintExplanation prints which nodes have room for a copy, and why the others do not.
func (s CLI) PrintExplanation(e api.Explanation) error {
	fits := shell.Count(e.Fits, "more copy")
	if e.Fits != 1 {
		fits = fmt.Sprintf("%d more copies", e.Fits)
	}
	if e.Fits == api.FitsMax {
		fits = "at least " + fits
	}
	var ports []string
	for _, b := range e.Balancers {
		ports = append(ports, fmt.Sprintf("%d/%s", b.Port, b.Protocol))
	}
	err := s.PrintFields("Service", fmt.Sprintf("%s/%s", e.App, e.Service), "Release",
		string(e.Release), "Pool", string(e.Pool),
		"Each asks", amount(e.Ask), "Balancers", strings.Join(ports, ", "), "Copies",
		fmt.Sprintf("%d of %d alive", e.Alive, e.Wanted), "Waiting", e.Waiting,
		"Nodes", fmt.Sprintf("%d, of which %d can take one more copy", e.Nodes, e.Candidates), "Fits", fits)
	if err != nil {
		return err
	}
	if len(e.Filters) > 0 {
		var rows [][]string
		for _, f := range e.Filters {
			rows = append(rows, []string{fmt.Sprint(f.Removed), f.Name, f.Text, examples(f)})
		}
		if err := s.Table([]string{"REMOVED", "FILTER", "REASON", "NODES"}, rows); err != nil {
			return err
		}
	}
	if len(e.Top) == 0 {
		return nil
	}
	return s.scores(e.Top)
}

// examples lists some of the nodes that a filter removed.
func examples(f api.Filter) string {
	var names []string
	for _, n := range f.Nodes {
		names = append(names, string(n))
	}
	if f.Removed > len(names) {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

// scores prints the candidates, best first, and how their scores are made up.
func (s CLI) scores(all []api.Score) error {
	var rows [][]string
	for i, score := range all {
		rows = append(rows, []string{fmt.Sprint(i + 1), string(score.Node), fmt.Sprint(score.Total), scoreParts(score)})
	}
	return s.Table([]string{"RANK", "NODE", "SCORE", "PARTS"}, rows)
}

func scoreParts(score api.Score) string {
	var parts []string
	for _, p := range score.Parts {
		part := fmt.Sprintf("%s %+d", p.Name, p.Points)
		if p.Text != "" {
			part += " (" + p.Text + ")"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

// amount formats CPU, memory and disk for one table cell.
func amount(a api.Amount) string {
	text := fmt.Sprintf("%s, %s", a.CPU, a.Memory)
	if a.Disk > 0 {
		text += fmt.Sprintf(", %s of disk", a.Disk)
	}
	return text
}
