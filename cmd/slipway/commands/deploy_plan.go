package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// addYesFlag gives a command that deploys the flag --yes.
func (s CLI) addYesFlag(c *cobra.Command) {
	c.Flags().BoolVarP(&s.AcceptLosses, "yes", "y", false,
		"deploy without confirmation, even if the plan is destructive or a rehearsal is unsafe")
}

// withConsent makes a call that can lead to a deployment. If the rack finds the deployment destructive, a user on a
// terminal is asked, and the call is repeated with consent to exactly what was shown. Without a terminal, the rack's
// refusal is the result.
func (s CLI) withConsent(ctx context.Context, call func(context.Context) error) error {
	return s.askConsent(ctx, s.AcceptLosses, "Deploy anyway?", "deployed", call)
}

// addDiscardFlag gives a command that stops copies the flag --yes, and returns the command.
func (s CLI) addDiscardFlag(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVarP(&s.AcceptLosses, "yes", "y", false,
		"do not ask for confirmation, even if files outside of volumes are discarded")
	return c
}

// withStopConsent is withConsent for a call that stops copies, and may discard their files outside of volumes.
func (s CLI) withStopConsent(ctx context.Context, yes bool, call func(context.Context) error) error {
	return s.askConsent(ctx, yes, "Go ahead anyway?", "changed", call)
}

// beginRestore begins a restore that may stop copies of services.
func (s CLI) beginRestore(
	ctx context.Context, rack *client.Client, app api.AppName, r client.RestoreRequest, yes bool,
) (op api.Operation, err error) {
	err = s.withStopConsent(ctx, yes, func(ctx context.Context) (err error) {
		op, err = rack.BeginRestore(ctx, app, r)
		return err
	})
	return op, err
}

// askConsent repeats a call with the user's answer to a question. verb says what has not happened after a refusal.
func (s CLI) askConsent(ctx context.Context, yes bool, question, verb string, call func(context.Context) error) error {
	if yes {
		return call(client.WithConsent(ctx, api.ConsentAll))
	}
	if !s.Attended() {
		return call(ctx)
	}
	consent := api.ConsentAsk
	for {
		err := call(client.WithConsent(ctx, consent))
		if api.ReasonOf(err) != api.ReasonNeedsConsent {
			return err
		}
		consent = api.Consent(api.ObjectOf(err))
		fmt.Fprintf(s.Err, "\nWARNING: %s\n", shell.OneLine(err.Error()))
		answer, err := s.Ask(ctx, question+" [y/N]")
		if err != nil {
			return err
		}
		if !strings.EqualFold(answer, "y") && !strings.EqualFold(answer, "yes") {
			return fmt.Errorf("not confirmed; nothing was %s", verb)
		}
	}
}

// confirmed returns the context for a call whose losses the command has listed, and the user has accepted.
func confirmed(ctx context.Context) context.Context { return client.WithConsent(ctx, api.ConsentAll) }

// dryRun prints the plan for deploying a directory.
func (s CLI) dryRun(ctx context.Context, rack *client.Client, app api.AppName, dir string, f *BuildFlags) error {
	changes, err := portChange(f.port)
	if err != nil {
		return err
	}
	request := source.Request{Dir: dir, Name: f.manifest, Compose: f.Compose, App: app, Development: f.development,
		Changes: changes, BuildArgs: f.args}
	m, err := s.ReadSource(ctx, rack, request)
	if err == nil {
		err = cmp.Or(m.Check(), m.CheckVariables(app), m.ScreenSecrets(ctx, s.Shell, request))
	}
	if err != nil {
		return err
	}
	for _, note := range m.Notes(f.verbose) {
		s.Say("%s", note)
	}
	var set map[string]string
	if m.Compose != nil {
		set = m.Compose.Set
	}
	w, err := rack.PlanDeployment(ctx, app, m.Text, m.Held, set)
	if err != nil {
		return m.Explain(err)
	}
	if w.Plan == nil {
		return api.Errorf(api.CodeConflict, "the rack made no plan: a dry run needs a token that may deploy %s; "+
			"to check only the capacity, run: slipway rack what-if deploy", app)
	}
	err = s.Print(w, func() error {
		if err := s.printDeploymentPlan(w.Plan); err != nil || w.Fits {
			return err
		}
		return s.PrintWhatIf(w)
	})
	if err != nil {
		return err
	}
	s.Say("This was a dry run: nothing was built or deployed.")
	return fitError(w.Fits)
}

// printDeploymentPlan prints the plan of a deployment that has not begun.
func (s CLI) printDeploymentPlan(plan *api.DeploymentPlan) error {
	var rows [][]string
	for _, line := range plan.Lines() {
		rows = append(rows, []string{string(line.Action), line.Name, line.Detail})
	}
	err := s.Table([]string{"PLAN", "NAME", "DETAILS"}, rows)
	if plan.Destructive() {
		fmt.Fprintf(s.Err, "WARNING: this deployment %s\n", shell.OneLine(plan.Losses()))
	}
	return err
}

// warnOfDetachBackup reports that the backup of the data which a deployment detaches has failed.
func (s CLI) warnOfDetachBackup(d *api.Deployment) {
	if warning := d.DetachBackup.Warning(); warning != "" {
		fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(warning))
	}
}
