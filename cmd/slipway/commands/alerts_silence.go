package commands

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) silenceCommand() *cobra.Command {
	var length string
	var end bool
	var d time.Duration
	c := s.NewCommand(shell.Command{
		Use: "silence [TROUBLE]", Short: "Silence alerts for a while", Args: shell.Between(0, 1),
		Long: "Stop sending messages about new troubles for a while, for example during\n" +
			"maintenance. By default, all troubles are silenced. To narrow that down, pass\n" +
			"-a for one app, a kind of trouble such as backup, or a single trouble such as\n" +
			"node/NAME or service/shop/web.\n\n" +
			"`slipway status` still lists silenced troubles. If a trouble outlasts the\n" +
			"silence, its message is sent when the silence ends.",
		Example: "  slipway rack alerts silence node/node2 --for 2h\n  slipway rack alerts silence -a shop\n" +
			"  slipway rack alerts silence --end -a shop",
		Check: func(_ context.Context, _ []string) (err error) {
			d, err = shell.ParseLife(length)
			if err != nil {
				return err
			}
			if d == 0 {
				return shell.Usage("a silence needs an end; write --for 30m, 12h or 7d")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.silence(ctx, c, shell.First(c.Args), d, end)
		}),
	})
	c.Flags().StringVar(&length, "for", "1h", "how long, such as 30m, 12h or 7d; at most 30 days")
	c.Flags().BoolVar(&end, "end", false, "end the silence now")
	c.MarkFlagsMutuallyExclusive("for", "end")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

func (s CLI) silence(ctx context.Context, c shell.Call, trouble string, d time.Duration, end bool) error {
	what, app := "Silencing ", api.AppName(s.AppFlag)
	if end {
		what, d = "Ending the silence of ", 0
	}
	if parts := strings.Split(trouble, "/"); app == "" && len(parts) > 2 { // the key names the app
		app = api.AppName(parts[1])
	}
	silence := api.Silence{App: app, Trouble: trouble}
	err := s.Step(what+silenced(silence), func() (_ string, err error) {
		if silence, err = c.Rack.Silence(ctx, app, trouble, d); err != nil || end {
			return "", err
		}
		return "until " + silence.Until.Format(time.DateTime) + " UTC", nil
	})
	if err != nil {
		return err
	}
	return s.Print(silence, shell.Nothing)
}

// silenced says which troubles a silence is about.
func silenced(s api.Silence) string {
	text := shell.OneLine(cmp.Or(s.Trouble, "all troubles"))
	if s.App != "" && !strings.Contains(s.Trouble, "/") {
		text += " of " + shell.OneLine(string(s.App))
	}
	return text
}

func (s CLI) printSilences(list []api.Silence) error {
	if len(list) == 0 {
		return nil
	}
	var rows [][]string
	for _, one := range list {
		rows = append(rows, []string{silenced(one), s.Until(one.Until), one.Author, one.Reason})
	}
	if err := s.Println(""); err != nil {
		return err
	}
	return s.Table([]string{"SILENCED", "LASTS", "BY", "REASON"}, rows)
}
