package commands

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/visit"
)

const (
	visitMax = 30 * time.Second
	// faultsShown limits the faults in the text for people. One wrong setting can break every file of a page.
	faultsShown = 10
)

func (s CLI) visitCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "visit [SERVICE] [/PATH]", Names: shell.ServiceNames,
		Short: "Load one of an app's pages and report what is broken",
		Long: "Load a page from the app's public URL, along with its scripts, stylesheets and\n" +
			"images. The command reports errors, missing files, redirect loops and localhost\n" +
			"URLs, and exits with code 1 if it finds any. It does not follow links, run\n" +
			"scripts or verify the certificate.\n\n" +
			"On a terminal, this check runs automatically after an app's first deployment.",
		Example: "  slipway apps visit\n  slipway apps visit admin /login", Args: shell.Between(0, 2),
		Check: checkPage,
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			_, page, err := s.pageOf(ctx, c, "apps visit")
			if err != nil {
				return err
			}
			return s.visit(ctx, page)
		}),
	})
}

func (s CLI) visit(ctx context.Context, page *url.URL) error {
	r, err := visitPage(ctx, page)
	if err != nil {
		return err
	}
	if len(r.Faults) == 0 {
		return s.Print(r, func() error { return s.Println(soundPage(r)) })
	}
	broken := fmt.Errorf("the visit of %s found %s", page, shell.Count(len(r.Faults), "fault"))
	if !s.JSON {
		s.printFaults(r)
	} else if err := s.PrintJSON(struct {
		visit.Report
		shell.Failed
	}{r, shell.Failed{Error: s.Problem(ctx, broken)}}); err != nil {
		return err
	}
	return broken
}

// visitFirst visits an app after its first deployment, when a setting is most likely to be wrong. It only warns, and
// only on a terminal: scripts keep their output, and their apps get no request that they do not expect.
func (s CLI) visitFirst(ctx context.Context, u api.DeploymentUpdate) {
	if u.Deployment.Previous != "" || s.JSON || s.Quiet || s.Screen(s.Out) == nil {
		return
	}
	service, err := serviceToOpen(u.Services, u.Deployment.App, "", "visit")
	if err != nil || service.Ready == 0 {
		return // no page is the obvious one
	}
	var r visit.Report
	page, err := pageAt(service, "")
	if err == nil {
		r, err = visitPage(ctx, page)
	}
	switch {
	case err != nil:
		s.Say("note: %s", shell.OneLine(err.Error()))
	case len(r.Faults) > 0:
		s.printFaults(r)
		s.Say("To look again, run: slipway apps visit -a %s", u.Deployment.App)
	default:
		s.Say("%s", soundPage(r))
	}
}

func visitPage(ctx context.Context, page *url.URL) (visit.Report, error) {
	limited, cancel := context.WithTimeout(ctx, visitMax)
	defer cancel()
	through := visit.Transport()
	defer through.CloseIdleConnections()
	r, err := visit.Page(limited, through, page)
	switch {
	case err == nil, ctx.Err() != nil:
		return r, err
	case limited.Err() != nil:
		return r, fmt.Errorf("%s and its files do not load within %s; see: slipway logs", page, shell.FormatDuration(visitMax))
	}
	return r, fmt.Errorf("%s does not load from this machine: %w; check its DNS record, and see: slipway status", page, err)
}

func soundPage(r visit.Report) string {
	text := shell.OneLine(r.URL) + " loads"
	if r.Files > 0 {
		text += ", with " + shell.Count(r.Files, "file")
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf("; %d more not checked", r.Skipped)
	}
	return text
}

func (s CLI) printFaults(r visit.Report) {
	for _, fault := range r.Faults[:min(len(r.Faults), faultsShown)] {
		fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(fault))
	}
	if more := len(r.Faults) - faultsShown; more > 0 {
		fmt.Fprintf(s.Err, "and %d more; for all, run: slipway apps visit --json\n", more)
	}
}
