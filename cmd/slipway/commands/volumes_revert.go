package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) revertCommand() *cobra.Command {
	yes, generation := false, int32(0)
	c := s.NewCommand(shell.Command{
		Use: "revert SERVICE|RESOURCE|ID...", Short: "Undo a restore, upgrade or give-up", Args: shell.Between(1, -1),
		Long: "Switch back to the data that a restore, upgrade or give-up replaced. The\n" +
			"service restarts on the node that holds that generation of the volume, and a\n" +
			"database also returns to the version that it had then. The current generation\n" +
			"is kept for a day, so a second revert undoes the first.\n\n" +
			"If there has been a restore, the default skips generations that a move left\n" +
			"behind. To go back to one of those, pass --generation.\n\n" +
			"To revert several volumes, name them all. NAME@2 selects generation 2 of one of\n" +
			"them. The volumes switch one right after the other, not at the same instant.",
		Example: "  slipway volumes revert database\n  slipway volumes revert database --generation 2\n" +
			"  slipway volumes revert database@2 web@1",
		Run: func(ctx context.Context, args []string) error {
			rack, all, err := s.findReverts(ctx, args, generation)
			if err != nil {
				return err
			}
			return s.askAndRevert(ctx, rack, all, yes)
		},
	})
	c.Flags().Int32Var(&generation, "generation", 0, "generation to go back to (default: the previous one)")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// reversion is a volume, and the generation that it goes back to.
type reversion struct {
	volume api.VolumeStatus
	to     *api.Generation
}

// findReverts checks all arguments, so that a mistake in one of them changes nothing.
func (s CLI) findReverts(
	ctx context.Context, args []string, generation int32,
) (rack *client.Client, all []reversion, err error) {
	if generation != 0 && (len(args) > 1 || strings.Contains(args[0], "@")) {
		return nil, nil, shell.Usage("--generation is for a single name without @; otherwise write NAME@%d", generation)
	}
	for _, arg := range args {
		name, number, err := splitGeneration(arg, generation)
		if err != nil {
			return nil, nil, err
		}
		var v api.VolumeStatus
		rack, v, err = s.findVolume(ctx, name, func(v *api.VolumeStatus) bool { return revertTo(v, number) != nil })
		if err != nil {
			return nil, nil, err
		}
		if slices.ContainsFunc(all, func(r reversion) bool { return r.volume.ID == v.ID }) {
			return nil, nil, shell.Usage("the volume of %s is named twice; name it once", v.Name())
		}
		to := revertTo(&v, number)
		if to == nil {
			return nil, nil, noWayBack(&v, number)
		}
		all = append(all, reversion{v, to})
	}
	return rack, all, nil
}

// splitGeneration reads NAME or NAME@GENERATION.
func splitGeneration(arg string, otherwise int32) (name string, generation int32, err error) {
	name, text, found := strings.Cut(arg, "@")
	if !found {
		return name, otherwise, nil
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil || number < 1 {
		return "", 0, shell.Usage("%q needs the number of a generation after the @; see: slipway volumes", arg)
	}
	return name, int32(number), nil
}

// undoCommand is api.RevertCommand with the name that the help lists. The rack's messages have the name that older CLIs
// know too.
func undoCommand(app api.AppName, volume string, generation int32) string {
	return fmt.Sprintf("slipway backups undo %s --generation %d -a %s", volume, generation, app)
}

// revertAllCommand returns the one command that makes all these volumes go back.
func revertAllCommand(all []reversion) string {
	first := all[0].volume
	if len(all) == 1 {
		return undoCommand(first.App, string(first.ID), all[0].to.Number)
	}
	var args []string
	for _, r := range all {
		args = append(args, fmt.Sprintf("%s@%d", r.volume.ID, r.to.Number))
	}
	return fmt.Sprintf("slipway backups undo %s -a %s", strings.Join(args, " "), first.App)
}

func revertQuestion(all []reversion) string {
	var parts []string
	for _, r := range all {
		parts = append(parts, fmt.Sprintf("%s of %s with generation %d of its data, on node %s, %s",
			ownerOf(&r.volume), r.volume.App, r.to.Number, r.to.NodeName, contentOf(r.to)))
	}
	return "Restart " + strings.Join(parts, "; and ") + "?"
}

func (s CLI) askAndRevert(ctx context.Context, rack *client.Client, all []reversion, yes bool) error {
	if !yes {
		if err := s.Confirm(ctx, revertQuestion(all)); err != nil {
			return err
		}
	}
	return s.revert(ctx, rack, all)
}

// revert switches all volumes before it waits for any service, so that their data is out of step only for a moment.
func (s CLI) revert(ctx context.Context, rack *client.Client, all []reversion) error {
	var records []api.VolumeRecord
	for i, r := range all {
		err := s.Step("Reverting "+r.volume.Name(), func() (string, error) {
			if i == 0 {
				if err := switchAll(ctx, rack, all); err != nil {
					return "", err
				}
			}
			now, err := s.awaitRevert(ctx, rack, r.volume)
			records = append(records, now.VolumeRecord)
			return fmt.Sprintf("generation %d, on node %s, %s", r.to.Number, r.to.NodeName, contentOf(r.to)), err
		})
		if err != nil {
			return err
		}
	}
	s.adviseRackBackup(ctx, rack)
	if len(records) == 1 {
		return s.Print(records[0], shell.Nothing)
	}
	return s.Print(records, shell.Nothing)
}

// switchAll asks the rack for each revert. If the rack refuses one, the error says how to finish the rest.
func switchAll(ctx context.Context, rack *client.Client, all []reversion) error {
	for i, r := range all {
		_, err := rack.RevertVolume(ctx, r.volume.App, r.volume.ID, r.to.Number)
		if err != nil && i > 0 {
			return fmt.Errorf("only %d of %d volumes were reverted, and %s was not: %w; to revert the rest: %s",
				i, len(all), r.volume.Name(), err, revertAllCommand(all[i:]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitRevert waits until the service of a volume is ready again, if it was ready before the revert.
func (s CLI) awaitRevert(ctx context.Context, rack *client.Client, before api.VolumeStatus) (api.VolumeStatus, error) {
	began := s.Now()
	wasReady := before.Ready || before.Resource != ""
	return s.awaitVolume(ctx, rack, &before.VolumeRecord, func(now *api.VolumeStatus) (bool, error) {
		if now.Loss != nil {
			return false, api.Errorf(api.CodeConflict, "%s%s", now.Loss.Cause, now.Undo())
		}
		return now.AwaitStart(now.Ready || !wasReady, s.Now().Sub(began))
	})
}
