package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) risksCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "risks [NODE|ZONE]", Short: "Show the impact of losing each node or zone", Args: shell.Between(0, 1),
		Long: "Show what would happen if you lost a node, zone or server right now, along with\n" +
			"its disks: what would go down, which copies would not fit elsewhere, and how\n" +
			"much data would be lost. Pass a node or zone to see its details. The command\n" +
			"changes nothing.",
		Example: "  slipway rack risks\n  slipway rack risks node2",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			all, err := c.Rack.Risks(ctx)
			if err != nil {
				return err
			}
			if len(c.Args) == 0 {
				return s.Print(all, func() error { return s.printRisks(all) })
			}
			var known []string
			for _, r := range all {
				known = append(known, r.Name)
			}
			if all = slices.DeleteFunc(all, func(r api.Risk) bool { return r.Name != c.Args[0] }); len(all) == 0 {
				return api.NotFoundSee("ready node, zone or server", c.Args[0], known, "slipway rack risks")
			}
			return s.Print(all, func() error { return s.printRiskDetails(all) })
		}),
	})
}

// printRisks prints a line for each place, with its worst loss of data.
func (s CLI) printRisks(all []api.Risk) error {
	var rows [][]string
	for _, r := range all {
		stays, copies := 0, 0
		for _, o := range r.Down {
			if !o.Heals {
				stays++
			}
		}
		for _, u := range r.Unplaced {
			copies += u.Copies
		}
		unplaced := fmt.Sprint(copies)
		if r.Unchecked {
			unplaced = "unknown"
		}
		rows = append(rows, []string{r.Kind + " " + r.Name, string(r.Rack), fmt.Sprint(len(r.Down) - stays),
			fmt.Sprint(stays), unplaced, s.worstLoss(r.Data)})
	}
	if err := s.Table([]string{"IF LOST", "RACK", "DOWN BRIEFLY", "STAY DOWN", "NO ROOM", "DATA LOST"}, rows); err != nil {
		return err
	}
	if len(all) > 0 {
		s.Say("For the details of one: slipway rack risks %s", shell.OneLine(all[0].Name))
	}
	return nil
}

func (s CLI) worstLoss(data []api.DataRisk) string {
	data = slices.DeleteFunc(slices.Clone(data), func(d api.DataRisk) bool { return d.Loses == api.LosesNothing })
	if len(data) == 0 {
		return string(api.LosesNothing)
	}
	order := []api.DataLoss{api.LosesAll, api.LosesSince, api.LosesSeconds}
	worst := slices.MinFunc(data, func(a, b api.DataRisk) int {
		return cmp.Or(slices.Index(order, a.Loses)-slices.Index(order, b.Loses), a.Since.Compare(b.Since))
	})
	text := fmt.Sprintf("%s/%s: %s", worst.App, worst.Name, s.lossText(&worst))
	if len(data) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(data)-1)
	}
	return text
}

func (s CLI) lossText(d *api.DataRisk) string {
	switch d.Loses {
	case api.LosesSeconds:
		return "the last seconds"
	case api.LosesSince:
		return "changes since " + s.Ago(d.Since)
	case api.LosesAll:
		return "everything"
	}
	return string(d.Loses)
}

// rackFates say what becomes of the rack.
var rackFates = map[api.RackFate]string{
	api.RackGoesOn:     "goes on",
	api.RackNoMajority: "has no majority of its servers, and replaces nothing until you recover it: slipwayd recover",
	api.RackInBucket:   "has no server left; you can restore it from its bucket",
	api.RackLost:       "has no server left, and no bucket has its state; see: slipway rack bucket",
}

func (s CLI) printRiskDetails(all []api.Risk) error {
	var lines []string
	line := func(name, format string, args ...any) {
		lines = append(lines, fmt.Sprintf("  %-8s %s", name, shell.OneLine(fmt.Sprintf(format, args...))))
	}
	for _, r := range all {
		what := r.Kind
		if what == "aws" {
			what = "the AWS machine of"
		}
		lines = append(lines, fmt.Sprintf("If %s %s vanished now:", what, shell.OneLine(r.Name)))
		if r.Kind == "zone" {
			line("nodes", "%s", strings.Join(r.Nodes, ", "))
		}
		if r.Kind != "server" && len(r.Servers) > 0 {
			line("servers", "%s would vanish with it", strings.Join(r.Servers, ", "))
		}
		line("rack", "%s", cmp.Or(rackFates[r.Rack], string(r.Rack)))
		for _, o := range r.Down {
			line("down", "%s/%s, until %s", o.App, o.Service, o.Until)
		}
		for _, name := range r.Leased {
			line("stops", "%s, after a minute without a leader", name)
		}
		for _, u := range r.Unplaced {
			line("no room", "%s/%s, for %d of its copies: %s", u.App, u.Service, u.Copies, u.Why)
		}
		if r.Unchecked {
			line("no room", "unknown; ask: slipway rack what-if --help")
		}
		for _, d := range r.Data {
			line("data", "%s/%s loses %s: %s", d.App, d.Name, s.lossText(&d), d.Why)
			if d.Advice != "" {
				line("", "%s", d.Advice)
			}
		}
	}
	return s.Println(strings.Join(lines, "\n"))
}
