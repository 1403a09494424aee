package commands

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) undoCommand(only targetKind) *cobra.Command {
	all, yes, generation := false, false, int32(0)
	c := s.NewCommand(shell.Command{
		Use: "undo NAME...|--all", Short: "Undo a restore, an upgrade or a give-up", Args: shell.Between(0, -1),
		Long: undoHelp,
		Example: "  slipway backups undo database\n  slipway backups undo --all\n" +
			"  slipway backups undo database --generation 2\n  slipway backups undo database@2 web@1",
		Check: func(_ context.Context, args []string) error { return checkUndo(args, all, generation) },
		Run: s.OnApp(func(ctx context.Context, c shell.Call) (err error) {
			var back []reversion
			switch {
			case all:
				back, err = findAppUndo(ctx, c)
			case len(c.Args) == 0:
				return askWhich(ctx, c, "undo")
			default:
				back, err = findUndo(ctx, c, generation)
			}
			if err != nil {
				return err
			}
			return s.askAndRevert(ctx, c.Rack, back, yes)
		}),
	})
	if only.includes(wholeApp) {
		c.Flags().BoolVar(&all, "all", false, "undo the last restore of the whole app")
	}
	c.Flags().Int32Var(&generation, "generation", 0, "generation to go back to (default: the previous one)")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

const undoHelp = "Switch back to the data that a restore, upgrade or give-up replaced. NAME is a\n" +
	"database, a bucket, a service with volumes, or a volume's ID. It restarts on the\n" +
	"node that holds the old data, and a database also returns to the version that\n" +
	"it had then. The current data is kept for a day, so undoing NAME a second time\n" +
	"brings it back.\n\n" +
	"Each set of data is a generation, which `slipway volumes` lists. If there has\n" +
	"been a restore, the default skips generations that a move left behind. To choose\n" +
	"one, pass --generation, or write NAME@2.\n\n" +
	"With several names or --all, the parts switch one right after the other, not at\n" +
	"the same instant."

// checkUndo refuses names and flags that do not go together.
func checkUndo(names []string, all bool, generation int32) error {
	switch {
	case all && (len(names) > 0 || generation != 0):
		return shell.Usage("--all undoes the restore of the whole app, so it takes no name or generation")
	case generation != 0 && (len(names) > 1 || strings.Contains(shell.First(names), "@")):
		return shell.Usage("--generation is for a single name without @; otherwise write NAME@%d", generation)
	}
	for _, name := range names {
		if _, _, err := splitGeneration(name, generation); err != nil {
			return err
		}
	}
	return nil
}

// findUndo is findReverts, but refuses to go past the restore of a single path, or an import that has added data. These
// replace no generation, so the default would undo an earlier restore instead, with all that was written since.
func findUndo(ctx context.Context, c shell.Call, generation int32) ([]reversion, error) {
	for _, name := range c.Args {
		if generation != 0 || strings.Contains(name, "@") {
			continue
		}
		v, err := findVolume(ctx, c, name, func(v *api.VolumeStatus) bool { return v.WayBack() != nil })
		if err != nil {
			return nil, err
		}
		if restoredInPlace(&v) {
			return nil, api.Errorf(api.CodeConflict, "the last restore of %s replaced only some files; to get them back, "+
				"restore their path from the backup that was made before it, see: slipway backups list %[1]s -a %s",
				name, v.App)
		}
		if err := checkNotImported(ctx, c, &v); err != nil {
			return nil, err
		}
	}
	return findReverts(ctx, c, generation)
}

// checkNotImported returns the way back as an error, if a dump was added to the data that a database uses now.
func checkNotImported(ctx context.Context, c shell.Call, v *api.VolumeStatus) error {
	if v.Resource == "" {
		return nil
	}
	all, err := c.Rack.Backups(ctx, c.App)
	for _, b := range all { // newest first
		if b.Service() == v.Key() && b.Before == api.BeforeImport && b.Status.Kept() && b.Created.After(v.Current.Since) {
			return api.Errorf(api.CodeConflict, "a dump was added to %s, so its previous data is in a backup; to go back "+
				"to %s, run: slipway backups restore %[1]s -a %[3]s %[4]s",
				v.Name(), api.FormatMoment(b.Created.Truncate(time.Second)), v.App, b.ID)
		}
	}
	return err
}

// restoredInPlace reports whether the last change of a volume was a restore of files into the generation in use.
func restoredInPlace(v *api.VolumeStatus) bool {
	r := v.Restore
	return r != nil && r.Files != nil && r.Files.Path != "" && r.Status == api.RestoreDone &&
		!r.Ended.Before(v.Current.Since)
}

// findAppUndo returns the generations that the last restore of the whole app has replaced. It refuses if any part has
// changed again since, because the parts would then not be from one moment.
func findAppUndo(ctx context.Context, c shell.Call) (back []reversion, err error) {
	data, err := loadAppData(ctx, c.Rack, c.App)
	if err != nil {
		return nil, err
	}
	parts := keep(data.records, func(v api.VolumeStatus) bool {
		return v.Restore != nil && v.Restore.Set != "" && v.Restore.Status == api.RestoreDone
	})
	if len(parts) == 0 {
		return nil, api.Errorf(api.CodeNotFound,
			"app %s has no restore of the whole app to undo; to undo that of one part: slipway backups undo NAME", c.App)
	}
	last := slices.MaxFunc(parts, func(a, b api.VolumeStatus) int { return a.Restore.Ended.Compare(b.Restore.Ended) })
	for _, v := range parts {
		if v.Restore.Set == last.Restore.Set && v.Current.Number == v.Restore.Into.Number && v.Replaced() != nil {
			back = append(back, reversion{v, v.Replaced()})
		}
	}
	whole := func(b api.AppBackup) bool { return b.ID == last.Restore.Set && len(b.Members) == len(back) }
	if !slices.ContainsFunc(data.whole, whole) {
		return nil, api.Errorf(api.CodeConflict, "the restore of backup %s cannot be undone as a whole: a part has been "+
			"replaced again since, or its old data or the backup is gone; name the parts instead, see: slipway volumes -a %s",
			last.Restore.Set, c.App)
	}
	return back, nil
}
