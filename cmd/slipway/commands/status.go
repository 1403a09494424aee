package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) statusCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "status", Short: "Check for problems with apps and the rack",
		Long: "Check whether anything is wrong right now. Each problem (called a trouble) is\n" +
			"listed with its evidence and the commands to run next. The check covers\n" +
			"services, databases, machines, backups, certificates, builds, timers and more.\n\n" +
			"The command checks the whole rack, whichever directory you run it in. Pass -a\n" +
			"to check a single app. If your token is limited to certain apps, you see only\n" +
			"their troubles.\n\n" +
			"The exit code is 3 if there are any troubles. A database or pooler whose image\n" +
			"gets no more security fixes is not a trouble, but a note on standard error.",
		Example: "  slipway status\n  slipway status -a shop --json",
		Run:     s.OnRackOrApp(s.status),
	})
}

func (s CLI) status(ctx context.Context, c shell.Call) error {
	troubles, err := c.Rack.Troubles(ctx, c.App)
	if err != nil {
		return err
	}
	defer s.noteEndsOfSupport(ctx, c.Rack, c.App)
	if len(troubles) == 0 {
		return s.Print(troubles, func() error { return s.printWell(ctx, c.Rack, c.App) })
	}
	if err := s.Print(troubles, func() error { return s.Println(s.TroublesText(troubles)) }); err != nil {
		return err
	}
	return &shell.ExitError{Code: shell.ExitConflict}
}

// supportNotesMax is how many apps the status of a rack has notes about, so that they do not bury its troubles.
const supportNotesMax = 5

// noteEndsOfSupport mentions the images that get no more security fixes. It changes neither standard output nor the
// exit code, which scripts read, so it also says nothing if the rack does not answer.
func (s CLI) noteEndsOfSupport(ctx context.Context, rack *client.Client, app api.AppName) {
	if s.JSON || s.Quiet {
		return
	}
	var apps []api.AppInfo
	if app == "" {
		apps, _ = rack.Apps(ctx)
	} else if one, err := rack.App(ctx, app); err == nil {
		apps = append(apps, one)
	}
	apps = slices.DeleteFunc(apps, func(a api.AppInfo) bool {
		return a.EndOfSupport.IsZero() || app == "" && a.Preview != nil
	})
	for i, a := range apps {
		if i == supportNotesMax {
			fmt.Fprintf(s.Err, "\nThere are more notes like these. To see those of all %d apps, run: slipway apps --json\n",
				len(apps))
			return
		}
		fmt.Fprintf(s.Err, "\nNote for %s:\n", shell.OneLine(string(a.Name)))
		for _, note := range a.EndOfSupport.All() {
			fmt.Fprintf(s.Err, "  %s\n", shell.OneLine(note))
		}
	}
}

// printWell says that nothing is wrong, and with what: the caller may see only a part of the rack.
func (s CLI) printWell(ctx context.Context, rack *client.Client, app api.AppName) error {
	names := []string{string(app)}
	if app == "" {
		who, err := rack.Caller(ctx)
		if err != nil {
			return err
		}
		if !who.Seen().Limited() {
			return s.Println("Nothing is wrong.")
		}
		names = who.Scope()
	}
	return s.Println(shell.OneLine(fmt.Sprintf("Nothing is wrong with %s.", strings.Join(names, ", "))))
}
