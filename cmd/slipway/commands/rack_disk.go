package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/space"
)

const diskHelp = "Show each machine's disk usage by app and by kind of data. RECLAIMABLE is the\n" +
	"amount that the rack may delete automatically when it needs the space. If a disk\n" +
	"is running out of inodes, a second table shows which apps have the most files.\n\n" +
	"To delete caches and garbage now, pass --free. The command lists what it will\n" +
	"delete and asks for confirmation. This works even when a disk is completely full.\n\n" +
	"Add --deleted to also purge deleted apps, and data that a restore or a move has\n" +
	"replaced. To purge only some deleted apps, pass their names or IDs as well.\n\n" +
	"If a server's disk is still nearly full, the command then lists the old backups\n" +
	"and asks again. With --yes, it deletes backups only if you add --old-backups."

// freeFlags say what to delete from the disks. keepDeleted asks for the default, and only scripts still pass it.
type freeFlags struct{ free, deleted, keepDeleted, oldBackups, yes bool }

func (f *freeFlags) check(_ context.Context, apps []string) error {
	switch {
	case f.deleted && f.keepDeleted:
		return shell.Usage("--deleted and --keep-deleted contradict each other")
	case f.deleted && !f.free:
		return shell.Usage("--deleted needs --free")
	case f.oldBackups && !f.free:
		return shell.Usage("--old-backups needs --free")
	case len(apps) > 0 && !f.deleted:
		return shell.Usage("the name of a deleted app needs --free --deleted")
	}
	return nil
}

func (s CLI) rackDiskCommand() *cobra.Command {
	f := &freeFlags{}
	c := s.NewCommand(shell.Command{
		Use: "disk [DELETED-APP...]", Short: "Show disk usage, or free up disk space", Args: shell.Between(0, -1),
		Example: "  slipway rack disk\n  slipway rack disk --free\n  slipway rack disk --free --deleted hello",
		Long:    diskHelp, Check: f.check,
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			report, err := c.Rack.Disks(ctx, false)
			if err != nil {
				return err
			}
			if !f.free {
				return s.Print(report, func() error { return s.printDisks(report) })
			}
			if report.Deleted, err = chooseDeleted(report.Deleted, f.deleted, c.Args); err != nil {
				return err
			}
			return s.freeDisks(ctx, c.Rack, report, f)
		}),
	})
	c.Flags().BoolVar(&f.free, "free", false, "free space now, after showing what will be deleted")
	c.Flags().BoolVar(&f.deleted, "deleted", false, "with --free, also purge deleted apps and replaced data")
	c.Flags().BoolVar(&f.keepDeleted, "keep-deleted", false, "keep deleted apps and replaced data, which is the default")
	c.Flags().Lookup("keep-deleted").Hidden = true
	c.Flags().BoolVar(&f.oldBackups, "old-backups", false,
		"with --free, also delete backups that have a newer proved one")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// chooseDeleted returns the data that an admin has asked to purge: none, all, or the named deleted apps.
func chooseDeleted(all []api.DeletedData, asked bool, apps []string) ([]api.DeletedData, error) {
	if !asked {
		return nil, nil
	}
	if len(apps) == 0 {
		return all, nil
	}
	names := func(app string, d api.DeletedData) bool { // only the ID of an app begins with its name and a dot
		return strings.HasPrefix(d.ID, string(d.App)+".") && (app == d.ID || app == string(d.App))
	}
	for _, app := range apps {
		if !slices.ContainsFunc(all, func(d api.DeletedData) bool { return names(app, d) }) {
			return nil, api.NotFoundSee("deleted app", app, nil, "slipway apps undelete")
		}
	}
	return keep(all, func(d api.DeletedData) bool {
		return slices.ContainsFunc(apps, func(app string) bool { return names(app, d) })
	}), nil
}

func diskName(d api.MachineDisk) string { return shell.OneLine(d.Machine + " (" + d.Path + ")") }

// diskFill says how much of a disk's space is used, and of its inodes too if they are running out.
func diskFill(d api.MachineDisk) string {
	fill := (&api.Disk{Size: d.Size, Free: d.Free}).String()
	if shortOfInodes(d) {
		fill += "; " + inodesOf(d).String()
	}
	return fill
}

func inodesOf(d api.MachineDisk) *api.Disk {
	return &api.Disk{Inodes: d.Inodes, FreeInodes: d.FreeInodes}
}

// shortOfInodes reports whether so many inodes are used that slipway status warns about the disk.
func shortOfInodes(d api.MachineDisk) bool { return inodesOf(d).Percent() >= 80 }

// printInodes lists the volumes and containers of each app by the number of their files.
func (s CLI) printInodes(d api.MachineDisk) error {
	uses := slices.DeleteFunc(slices.Clone(d.Uses), func(u api.DiskUse) bool { return u.Inodes == 0 })
	slices.SortStableFunc(uses, func(a, b api.DiskUse) int { return cmp.Compare(b.Inodes, a.Inodes) })
	var rows [][]string
	rest := d.Inodes - d.FreeInodes
	for _, u := range uses {
		rows = append(rows, []string{cmp.Or(string(u.App), "-"), string(u.Kind), fmt.Sprint(u.Inodes)})
		rest -= u.Inodes
	}
	if rest > 0 {
		rows = append(rows, []string{"-", "everything else", fmt.Sprint(rest)})
	}
	s.Say("")
	s.Say("This disk is running out of inodes. Each file or directory uses one, however small it is.")
	return s.Table([]string{"APP", "KIND", "INODES"}, rows)
}

func (s CLI) printDisks(report api.DiskReport) error {
	for i, d := range report.Disks {
		if i > 0 {
			s.Say("")
		}
		s.Say("%s: %s", diskName(d), diskFill(d))
		var rows [][]string
		for _, u := range d.Uses {
			reclaimable := "-"
			if u.Reclaimable > 0 {
				reclaimable = u.Reclaimable.String()
			}
			rows = append(rows, []string{cmp.Or(string(u.App), "-"), string(u.Kind), u.Size.String(), reclaimable})
		}
		if err := s.Table([]string{"APP", "KIND", "SIZE", "RECLAIMABLE"}, rows); err != nil {
			return err
		}
		if shortOfInodes(d) {
			if err := s.printInodes(d); err != nil {
				return err
			}
		}
	}
	s.warnUnmeasured(report)
	return nil
}

func (s CLI) warnUnmeasured(report api.DiskReport) {
	for _, problem := range report.Problems {
		fmt.Fprintf(s.Err, "Not measured: %s\n", shell.OneLine(problem))
	}
}

// freeDisks shows what a report allows to delete, asks, and deletes it. Backups come last, with their own question.
func (s CLI) freeDisks(ctx context.Context, rack *client.Client, shown api.DiskReport, f *freeFlags) error {
	s.sayFreeable(shown)
	s.warnUnmeasured(shown)
	if !f.yes {
		if err := s.Confirm(ctx, "Delete this now?"); err != nil {
			return err
		}
	}
	after, err := s.removeData(ctx, rack, shown.Deleted)
	if err != nil {
		return err
	}
	if len(after.Deleted) > 0 && !f.deleted {
		s.Say("Deleted apps and replaced data were kept. To list and purge them, run: slipway rack disk --free --deleted")
	}
	offer := f.oldBackups || slices.ContainsFunc(after.Disks, isCrowdedServer)
	if offer && s.offerBackups(ctx, after, f.oldBackups, f.yes) {
		first := after
		if after, err = s.removeData(ctx, rack, first.OldBackups); err != nil {
			return err
		}
		after.Problems = slices.Compact(slices.Sorted(slices.Values(append(after.Problems, first.Problems...))))
		for i, d := range after.Disks {
			same := func(other api.MachineDisk) bool { return diskName(other) == diskName(d) }
			if j := slices.IndexFunc(first.Disks, same); j >= 0 {
				after.Disks[i].Freed += first.Disks[j].Freed
			}
		}
	}
	if len(after.Problems) > 0 {
		return api.Errorf(api.CodeUnavailable, "some space was not freed: %s", strings.Join(after.Problems, "; "))
	}
	return s.Print(after, shell.Nothing)
}

func isCrowdedServer(d api.MachineDisk) bool {
	return d.Server != "" && d.Free < space.Disk{Size: d.Size}.At(space.NearlyFull)
}

// offerBackups lists the old backups, and reports whether the user wants them deleted. --yes alone is not consent.
func (s CLI) offerBackups(ctx context.Context, report api.DiskReport, oldBackups, yes bool) bool {
	if len(report.OldBackups) == 0 {
		return false
	}
	if yes && !oldBackups {
		s.Say("All backups were kept. To list and delete the old ones, run: slipway rack disk --free --old-backups")
		return false
	}
	s.Say("Old backups to delete PERMANENTLY (they may hold data that the newer ones lack):")
	for _, b := range report.OldBackups {
		s.Say("  %s", shell.OneLine(b.Summary))
	}
	return yes || s.Confirm(ctx, "Delete these backups too?") == nil
}

// removeData deletes the caches, the garbage and some other data, and says how much space that has freed.
func (s CLI) removeData(ctx context.Context, rack *client.Client, data []api.DeletedData) (api.DiskReport, error) {
	s.Say("Freeing space...")
	after, err := rack.FreeDisks(ctx, data)
	for _, d := range after.Disks {
		s.Say("Freed %s on %s: %s", d.Freed, diskName(d), diskFill(d))
		for _, u := range d.Uses {
			if u.Kind == api.DiskGarbage && u.Size-u.Reclaimable >= api.MiB {
				s.Say("  %s of garbage remains for now, because a recent upload, build or backup may need it.",
					u.Size-u.Reclaimable)
			}
		}
	}
	return after, err
}

func (s CLI) sayFreeable(report api.DiskReport) {
	s.Say("Caches and garbage to delete:")
	deleted := map[api.AppName]api.Bytes{}
	for _, d := range report.Disks {
		sizes := map[api.DiskKind]api.Bytes{}
		for _, u := range d.Uses {
			sizes[u.Kind] += u.Reclaimable
			if u.Kind == api.DiskDeleted {
				deleted[u.App] += u.Size
			}
		}
		s.Say("  %s: %s of build cache, %s of unused images, %s of garbage", diskName(d),
			sizes[api.DiskBuildCache], sizes[api.DiskUnpacked], sizes[api.DiskGarbage])
	}
	if len(report.Deleted) == 0 {
		return
	}
	s.Say("Data to delete PERMANENTLY:")
	var total api.Bytes
	for _, d := range report.Deleted {
		s.Say("  %s", shell.OneLine(d.Summary))
		total += deleted[d.App]
		delete(deleted, d.App)
	}
	if total > 0 {
		s.Say("  Deleted apps and replaced data take about %s.", total)
	}
}
