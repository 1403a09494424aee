package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) pruneVolumesCommand() *cobra.Command {
	generation := int32(0)
	c := s.NewCommand(shell.Command{
		Use: "prune [SERVICE|RESOURCE|ID]", Short: "Delete old generations of volumes now", Args: shell.Between(0, 1),
		Long: "Free disk space by deleting the old generations of a volume, or of all the\n" +
			"app's volumes. The rack does this automatically after a day. You cannot revert\n" +
			"to a generation once it is deleted. Live data and backups are not affected.",
		Example: "  slipway volumes prune\n  slipway volumes prune database --generation 2",
		Check: func(_ context.Context, args []string) error {
			if generation != 0 && len(args) == 0 {
				return shell.Usage("name the volume that has generation %d; see: slipway volumes", generation)
			}
			return nil
		},
		Loss: shell.AskRack(s.OnApp, func(ctx context.Context, c shell.Call) (string, error) {
			all, err := prunable(ctx, c, generation)
			if len(all) == 0 {
				return "", err
			}
			return fmt.Sprintf("This deletes %s. You cannot go back to them afterwards.", generationsOf(all)), nil
		}),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.pruneVolumes(ctx, c, generation) }),
	})
	c.Flags().Int32Var(&generation, "generation", 0, "delete only this generation")
	return c
}

// prunable returns the named records that have older generations, each with only those that are meant.
func prunable(ctx context.Context, c shell.Call, number int32) ([]api.VolumeStatus, error) {
	all, err := namedVolumes(ctx, c)
	for i := range all {
		all[i].Older = slices.DeleteFunc(all[i].Older,
			func(g api.Generation) bool { return number != 0 && g.Number != number })
	}
	all = slices.DeleteFunc(all, func(v api.VolumeStatus) bool { return len(v.Older) == 0 })
	if err == nil && number != 0 && len(all) == 0 {
		err = api.Errorf(api.CodeNotFound, "%s has no older generation %d; see: slipway volumes", c.Args[0], number)
	}
	return all, err
}

// generationsOf names the older generations of some records: "generation 1, 2 of database".
func generationsOf(all []api.VolumeStatus) string {
	var parts []string
	for i := range all {
		var numbers []string
		for _, g := range all[i].Older {
			numbers = append(numbers, strconv.Itoa(int(g.Number)))
		}
		parts = append(parts, fmt.Sprintf("generation %s of %s", strings.Join(numbers, ", "), ownerOf(&all[i])))
	}
	return strings.Join(parts, "; ")
}

func (s CLI) pruneVolumes(ctx context.Context, c shell.Call, number int32) error {
	all, err := prunable(ctx, c, number)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		s.Say("There is no older generation.")
	}
	pruned := []api.VolumeRecord{}
	for i, v := range all {
		var now api.VolumeRecord
		err := s.Step("Deleting "+generationsOf(all[i:i+1]), func() (_ string, err error) {
			for _, g := range v.Older { // not one that a restore has added since the question
				if now, err = c.Rack.PruneVolume(ctx, v.App, v.ID, g.Number); err != nil {
					return "", err
				}
			}
			return "", nil
		})
		if err != nil {
			return err
		}
		pruned = append(pruned, now)
	}
	return s.Print(pruned, shell.Nothing)
}
