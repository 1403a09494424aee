package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// reversion is a volume, and the generation that it goes back to.
type reversion struct {
	volume api.VolumeStatus
	to     *api.Generation
}

// findReverts checks all arguments, so that a mistake in one of them changes nothing.
func findReverts(ctx context.Context, c shell.Call, generation int32) (all []reversion, err error) {
	for _, arg := range c.Args {
		name, number, err := splitGeneration(arg, generation)
		if err != nil {
			return nil, err
		}
		v, err := findVolume(ctx, c, name, func(v *api.VolumeStatus) bool { return revertTo(v, number) != nil })
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(r reversion) bool { return r.volume.ID == v.ID }) {
			return nil, shell.Usage("the volume of %s is named twice; name it once", v.Name())
		}
		to := revertTo(&v, number)
		if to == nil {
			return nil, noWayBack(&v, number)
		}
		all = append(all, reversion{v, to})
	}
	return all, nil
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

// undoCommand returns the command that makes a volume go back to a generation.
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
	if err := s.switchAll(ctx, rack, all); err != nil {
		return err
	}
	var records []api.VolumeRecord
	for _, r := range all {
		err := s.Step("Waiting for "+r.volume.Name(), func() (string, error) {
			now, err := s.awaitRevert(ctx, rack, r.volume)
			records = append(records, now.VolumeRecord)
			return "", err
		})
		if err != nil {
			return fmt.Errorf("the undo was applied, and %s now uses generation %d, but it is not ready: %w",
				r.volume.Name(), r.to.Number, err)
		}
	}
	s.adviseRackBackup(ctx, rack)
	if len(records) == 1 {
		return s.Print(records[0], shell.Nothing)
	}
	return s.Print(records, shell.Nothing)
}

// switchAll asks the rack for each revert. If the rack refuses one, the error says how to finish the rest.
func (s CLI) switchAll(ctx context.Context, rack *client.Client, all []reversion) error {
	for i, r := range all {
		err := s.Step("Reverting "+r.volume.Name(), func() (string, error) {
			_, err := rack.RevertVolume(ctx, r.volume.App, r.volume.ID, r.to.Number)
			return fmt.Sprintf("generation %d, on node %s, %s", r.to.Number, r.to.NodeName, contentOf(r.to)), err
		})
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
