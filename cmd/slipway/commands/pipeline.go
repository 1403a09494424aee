package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) pipelineCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "pipeline", Short: "Set deployment gates, and propose and approve changes", Run: s.OnApp(s.showPipeline),
		Long: "Show where an app gets its builds from, and its gates: the conditions that a\n" +
			"deployment must meet, such as a second person's approval. Only admins can\n" +
			"change these settings.",
		Example: "  slipway pipeline -a production\n  slipway pipeline set --from staging --approval -a production",
	})
	var length shell.Period
	freeze := s.NewCommand(shell.Command{
		Use: "freeze", Short: "Freeze an app's deployments",
		Long: "Freeze an app's deployments. New deployments wait as proposals, and go ahead\n" +
			"when the freeze ends. You can still roll back to the release before the active\n" +
			"one.",
		Example: "  slipway pipeline freeze --for 48h --reason \"sale\"",
		Run: s.changeGates("Freezing ", func(ctx context.Context, rack *client.Client, app api.AppName) error {
			return rack.Freeze(ctx, app, time.Duration(length))
		}),
	})
	freeze.Flags().Var(&length, "for", "how long the freeze lasts (default: until you unfreeze)")
	c.AddCommand(s.pipelineSetCommand(), freeze,
		s.NewCommand(shell.Command{
			Use: "unfreeze", Short: "End a freeze",
			Long: "End a deployment freeze. Proposals that were waiting only for the freeze go\n" +
				"ahead now.",
			Example: "  slipway pipeline unfreeze",
			Run: s.changeGates("Unfreezing ", func(ctx context.Context, rack *client.Client, app api.AppName) error {
				return rack.Unfreeze(ctx, app)
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "remove", Short: "Remove an app's gates", Example: "  slipway pipeline remove",
			Loss: s.appLoses("loses its gates, and the proposals that wait become stale."),
			Long: "Remove an app's gates. A freeze stays in effect. Pending proposals become\n" +
				"stale, and have to be proposed again.",
			Run: s.changeGates("Removing the gates of ", func(ctx context.Context, rack *client.Client, app api.AppName) error {
				return rack.SetPipeline(ctx, app, api.Pipeline{})
			}),
		}),
	)
	return c
}

// changeGates returns the Run function of a command that changes the pipeline of an app.
func (s CLI) changeGates(
	what string, change func(context.Context, *client.Client, api.AppName) error,
) func(context.Context, []string) error {
	return s.OnApp(func(ctx context.Context, c shell.Call) error {
		err := s.Step(what+string(c.App), func() (string, error) { return "", change(ctx, c.Rack, c.App) })
		if err != nil {
			return err
		}
		return s.showPipeline(ctx, c)
	})
}

func (s CLI) pipelineSetCommand() *cobra.Command {
	var p api.Pipeline
	var wait shell.Period
	var tests []string
	set := s.changeGates("Setting the gates of ", func(ctx context.Context, rack *client.Client, app api.AppName) error {
		return rack.SetPipeline(ctx, app, p)
	})
	c := s.NewCommand(shell.Command{
		Use: "set", Short: "Set an app's gates",
		Long: "Replace all of an app's gates. Pending proposals become stale, and have to be\n" +
			"proposed again.\n\n" +
			"With --from, the app accepts only builds that the other app is running, and\n" +
			"whose deployment there has a verified receipt. The --test commands run in that\n" +
			"other app, with its environment variables and data.",
		Example: "  slipway pipeline set --approval\n" +
			"  slipway pipeline set --from staging --automatic --wait 30m --test web=./smoke.sh --approval",
		Run: func(ctx context.Context, args []string) error {
			for _, test := range tests {
				service, command, ok := strings.Cut(test, "=")
				if !ok {
					return shell.Usage("--test takes SERVICE=COMMAND, got %q", test)
				}
				p.Tests = append(p.Tests, api.GateTest{Service: api.ServiceName(service), Command: command})
			}
			p.Wait, p.Approval = time.Duration(wait), p.Approval || len(p.Approvers) > 0
			if p.From == "" && !p.Approval {
				return shell.Usage("name --from or --approval; to remove all gates, run: slipway pipeline remove")
			}
			return set(ctx, args)
		},
	})
	c.Flags().StringVar((*string)(&p.From), "from", "", "app that must run a build first, such as staging")
	c.Flags().BoolVar(&p.Automatic, "automatic", false, "automatically promote each new build from that app")
	c.Flags().Var(&wait, "wait", "how long that app must run a build without a crash")
	c.Flags().StringArrayVar(&tests, "test", nil,
		"test that must pass in that app, as SERVICE=COMMAND; may be repeated")
	c.Flags().BoolVar(&p.Approval, "approval", false, "require a second person to approve each deployment")
	c.Flags().StringArrayVar(&p.Approvers, "approver", nil, "only this token or person may approve; may be repeated")
	return c
}

func (s CLI) showPipeline(ctx context.Context, c shell.Call) error {
	list, err := c.Rack.Pipelines(ctx, c.App)
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return s.Print(api.AppPipeline{App: c.App}, func() error {
			return s.Println(fmt.Sprintf("%s has no gates.", c.App))
		})
	}
	return s.Print(list[0], func() error { return s.PrintFields(pipelineFields(&list[0].Pipeline)...) })
}

func pipelineFields(p *api.Pipeline) (fields []string) {
	if p.From != "" {
		how := ", by hand"
		if p.Automatic {
			how = ", automatically"
		}
		fields = append(fields, "From", string(p.From)+how)
	}
	if p.Wait > 0 {
		fields = append(fields, "Wait", shell.FormatDuration(p.Wait))
	}
	for _, t := range p.Tests {
		fields = append(fields, "Test", string(t.Service)+": "+shell.OneLine(t.Command))
	}
	if p.Approval {
		fields = append(fields, "Approval", cmp.Or(strings.Join(p.Approvers, ", "), "any second person who may deploy"))
	}
	if f := p.Freeze; f != nil {
		text := "by " + f.Author
		if !f.Until.IsZero() {
			text += ", until " + f.Until.UTC().Format(time.DateTime) + " UTC"
		}
		fields = append(fields, "Frozen", strings.TrimSuffix(text+": "+f.Reason, ": "))
	}
	return fields
}
