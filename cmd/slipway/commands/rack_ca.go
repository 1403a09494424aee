package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// rotateEvery is the polling interval while a CA is being replaced.
const rotateEvery = time.Second

func (s CLI) caCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "ca", Short: "List the rack CAs", Example: "  slipway rack ca\n  slipway rack ca --json",
		Long: "List the certificate authorities (CAs) that the rack's machines trust. During a\n" +
			"rotation, you see both the old and the new CA, and the machines that the next\n" +
			"stage is waiting for.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			all, err := c.Rack.Authorities(ctx)
			if err != nil {
				return err
			}
			return s.Print(all, func() error { return s.showAuthorities(all) })
		}),
	})
	c.AddCommand(s.rotateCommand())
	return c
}

func (s CLI) rotateCommand() *cobra.Command {
	var wait, force bool
	c := s.NewCommand(shell.Command{
		Use: "rotate", Short: "Replace the rack CA",
		Loss:    lossIf(&force, "Machines that are off now have to join the rack again."),
		Example: "  slipway rack ca rotate --wait --reason \"yearly\"\n  slipway rack ca rotate --force",
		Long: "Replace the CA that signs the machines' certificates, while the rack keeps\n" +
			"running. First every machine starts trusting the new CA, then every machine\n" +
			"gets a certificate from it, and finally the old CA is removed.\n\n" +
			"The rotation waits for machines that are offline. With --force, it continues\n" +
			"without them and lists them, and they have to rejoin the rack.\n\n" +
			"The old join tokens stop working. Create new ones with\n" +
			"`slipway rack join-token`.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.rotate(ctx, c, wait, force) }),
	})
	c.Flags().BoolVar(&wait, "wait", false, "wait until the old CA is removed")
	c.Flags().BoolVar(&force, "force", false, "continue without the machines that the rotation is waiting for")
	return c
}

func (s CLI) rotate(ctx context.Context, c shell.Call, wait, force bool) error {
	all, err := c.Rack.Authorities(ctx)
	if err != nil {
		return err
	}
	what, leave := "Adding a new rack CA", []string(nil)
	if force {
		if leave, err = s.machinesToSkip(ctx, c.Rack); err != nil {
			return err
		}
		what = "Continuing without " + strings.Join(leave, ", ")
	}
	if begun := len(all) > 1; !begun || !wait || force { // otherwise, wait for what an earlier command has begun
		err = s.Step(what, func() (string, error) {
			all, err = c.Rack.RotateAuthority(ctx, leave...)
			return "", err
		})
	}
	if err == nil && wait {
		all, err = s.awaitRotation(ctx, c.Rack)
	}
	if err != nil {
		return err
	}
	return s.Print(all, func() error { return s.showAuthorities(all) })
}

// machinesToSkip returns the machines that the replacement waits for, and prints that they will be left behind.
func (s CLI) machinesToSkip(ctx context.Context, rack *client.Client) (machines []string, err error) {
	all, err := rack.Authorities(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range pendingMachines(all) {
		s.Say("left behind, has to join again: %s", shell.OneLine(l.String()))
		machines = append(machines, l.Machine)
	}
	if len(machines) == 0 {
		return nil, api.Errorf(api.CodeConflict,
			"the rack is not waiting for any machine, so there is nothing to force; see: slipway rack ca")
	}
	return machines, nil
}

// pendingMachines returns the machines that the next stage waits for.
func pendingMachines(all []api.Authority) (out []api.Laggard) {
	for _, a := range all {
		for _, l := range a.Behind {
			if l.Waited {
				out = append(out, l)
			}
		}
	}
	return out
}

// pendingIDs returns the IDs of the pending machines whose names have a prefix.
func pendingIDs(all []api.Authority, prefix string) (ids []string) {
	for _, l := range pendingMachines(all) {
		if id, ok := strings.CutPrefix(l.Machine, prefix); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// awaitRotation waits until only one CA is left, and prints what it waits for whenever that changes.
func (s CLI) awaitRotation(ctx context.Context, rack *client.Client) (all []api.Authority, err error) {
	told := ""
	work := rackWork("CA rotation", "rack ca")
	work.Then += "; to finish without the missing machines: slipway rack ca rotate --force"
	work.Nodes = func(context.Context) []string { return pendingIDs(all, "node/") }
	work.Blocked = func() string {
		if len(pendingIDs(all, "server/")) == 0 {
			return ""
		}
		return "gave up " + rotationStatus(all)
	}
	err = s.Await(ctx, work, rotateEvery, func() (_ bool, err error) {
		if all, err = rack.Authorities(ctx); err != nil || len(all) < 2 {
			return err == nil, err
		}
		if now := rotationStatus(all); now != told {
			s.Say("%s", shell.OneLine(now))
			told = now
		}
		return false, nil
	})
	return all, err
}

// rotationStatus describes what the replacement waits for.
func rotationStatus(all []api.Authority) string {
	behind := pendingMachines(all)
	for _, a := range all {
		switch {
		case a.Stage == api.AuthorityAdded && len(behind) > 0:
			return fmt.Sprintf("waiting until all machines trust the new CA: %s", behindText(behind))
		case a.Stage == api.AuthorityLeaving && len(behind) > 0:
			return fmt.Sprintf("waiting until all machines have a certificate from the new CA: %s", behindText(behind))
		}
	}
	return "waiting for the last stage to end"
}

// behindMax is how many machines one line lists.
const behindMax = 3

func behindText(behind []api.Laggard) string {
	var names []string
	for _, l := range behind[:min(len(behind), behindMax)] {
		names = append(names, l.String())
	}
	text := strings.Join(names, "; ")
	if more := len(behind) - behindMax; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

func (s CLI) showAuthorities(all []api.Authority) error {
	var rows, machines [][]string
	for _, a := range all {
		since := a.Since
		if since.IsZero() {
			since = a.Created
		}
		rows = append(rows, []string{a.Fingerprint[:min(len(a.Fingerprint), 12)], string(a.Stage), s.Ago(since),
			a.Until.UTC().Format(time.DateOnly)})
		for _, l := range a.Behind {
			state := "waited for"
			if !l.Waited {
				state = "left behind"
			}
			machines = append(machines, []string{l.Machine, l.Name, state, l.Why})
		}
	}
	if err := s.Table([]string{"AUTHORITY", "STAGE", "SINCE", "UNTIL"}, rows); err != nil || len(machines) == 0 {
		return err
	}
	if _, err := fmt.Fprintln(s.Out); err != nil {
		return err
	}
	return s.Table([]string{"MACHINE", "NAME", "STATE", "WHY"}, machines)
}
