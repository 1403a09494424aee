package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) whyNotCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "why-not SERVICE NODE", Names: shell.ServiceNames, SecondNames: shell.NodeNames,
		Short: "Explain why a node cannot run a service",
		Long: "List everything that prevents a node from running one more copy of a service,\n" +
			"and how far the node falls short. NODE is an ID or a name. The exit code is 0\n" +
			"if a copy would fit, and 3 otherwise.",
		Example: "  slipway nodes why-not web n3", Args: shell.Between(2, 2),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			w, err := c.Rack.WhyNot(ctx, c.App, api.ServiceName(c.Args[0]), c.Args[1])
			if err != nil {
				return err
			}
			if err := s.Print(w, func() error { return s.PrintWhyNot(w) }); err != nil {
				return err
			}
			return fitError(len(w.Reasons) == 0)
		}),
	})
}

// fitError returns the error for the exit code of a question: 3 if something does not fit.
func fitError(fits bool) error {
	if fits {
		return nil
	}
	return &shell.ExitError{Code: shell.ExitConflict}
}

// PrintWhyNot prints why a node cannot run a copy.
func (s CLI) PrintWhyNot(w api.WhyNot) error {
	if len(w.Reasons) > 0 {
		if err := s.Println(fmt.Sprintf("Node %s cannot run a copy of %s/%s:", w.Node, w.App, w.Service)); err != nil {
			return err
		}
		var rows [][]string
		for _, r := range w.Reasons {
			rows = append(rows, []string{r.Name, r.Text})
		}
		return s.Table([]string{"FILTER", "REASON"}, rows)
	}
	if err := s.Println(fmt.Sprintf("Node %s has capacity for one more copy of %s/%s.", w.Node, w.App,
		w.Service)); err != nil {
		return err
	}
	if w.Score == nil || w.Best == nil {
		return nil
	}
	scores := []api.Score{*w.Best}
	if w.Best.Node != w.Node {
		scores = append(scores, *w.Score)
	}
	rows := [][]string{}
	for _, score := range scores {
		rows = append(rows, []string{string(score.Node), fmt.Sprint(score.Total), scoreParts(score)})
	}
	return s.Table([]string{"NODE", "SCORE", "PARTS"}, rows)
}
