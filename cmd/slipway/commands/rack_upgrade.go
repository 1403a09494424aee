package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) upgradeCommand() *cobra.Command {
	var finish bool
	c := s.NewCommand(shell.Command{
		Use: "upgrade", Short: "Show the progress of an upgrade, or finish it",
		Example: "  slipway rack upgrade\n  slipway rack upgrade --finish",
		Long: "List the versions of all machines, and say which machine to upgrade next. If you have to wait first,\n" +
			"the exit code is 3. Upgrade one machine at a time, servers first.\n" +
			"Until you finish the upgrade, servers can go back to the old version, and features that only the new\n" +
			"version has are refused. After --finish, the old version cannot take part any more.",
		Run: func(ctx context.Context, _ []string) error { return s.upgrade(ctx, finish) },
	})
	c.Flags().BoolVar(&finish, "finish", false, "allow the features of the new version; you cannot go back to the old one")
	return c
}

func (s CLI) upgrade(ctx context.Context, finish bool) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	u, err := rack.PlanUpgrade(ctx)
	if err != nil {
		return err
	}
	if finish {
		err := s.Step("Finishing the upgrade", func() (string, error) {
			before := u.Format
			u, err = rack.FinishUpgrade(ctx)
			return fmt.Sprintf("format %d, %d before", u.Format, before), err
		})
		if err != nil {
			return err
		}
	}
	if err := s.Print(u, func() error { return s.showUpgrade(u) }); err != nil {
		return err
	}
	if len(u.Wait) > 0 {
		return api.Errorf(api.CodeConflict, "do not upgrade a machine now: %s", strings.Join(u.Wait, "; "))
	}
	return nil
}

func (s CLI) showUpgrade(u api.Upgrade) error {
	var rows [][]string
	for _, one := range u.Servers {
		rows = append(rows, []string{one.Called(), serverRole(one), one.Version, one.Formats.String(), one.Status})
	}
	for _, n := range u.Nodes {
		rows = append(rows, []string{n.Name, "node", n.Version, "", string(n.Status)})
	}
	if err := s.Table([]string{"NAME", "ROLE", "VERSION", "FORMATS", "STATUS"}, rows); err != nil {
		return err
	}
	next := u.Next
	if next == "" && len(u.Wait) > 0 {
		next = "wait, see below"
	} else if next == "" {
		next = "nothing: all machines have the same version; you can start an upgrade"
	}
	format := fmt.Sprint(u.Format)
	if u.CanFinish() {
		format += fmt.Sprintf(", %d once the upgrade is finished", u.Reads)
	}
	return s.PrintFields("Format", format, "Next", next)
}
