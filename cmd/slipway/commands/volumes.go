package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) volumesCommand() *cobra.Command {
	list := s.OnApp(s.listVolumes)
	const long = "List the volumes that hold the data of the app's services and databases, and\n" +
		"the nodes that they are on. To see their sizes, run `slipway volumes sizes`.\n\n" +
		"A restore or a move creates a new generation of a volume: a new set of its\n" +
		"contents. The previous generation is kept for a day. To back up and restore\n" +
		"volumes, use `slipway backups`."
	c := s.NewCommand(shell.Command{
		Use: "volumes", Short: "List, add and move volumes for files", Run: list, Long: long,
		Example: "  slipway volumes -a shop\n  slipway volumes add /data\n  slipway volumes move web --node n2",
	})
	c.AddCommand(
		s.addVolumeCommand(), s.NewCommand(shell.Command{Use: "list", Short: "List volumes and their generations", Long: long,
			Example: "  slipway volumes list", Run: list}),
		renamed("sizes", s.appVolumesCommand()), s.moveVolumesCommand(), s.giveUpCommand(), s.pruneVolumesCommand(),
	)
	c.AddCommand(s.volumeBackupAliases()...)
	return c
}

func (s CLI) listVolumes(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.VolumeRecords(ctx, c.App)
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for i := range all {
			rows = append(rows, s.generationRows(&all[i])...)
		}
		if err := s.Table([]string{"ID", "OF", "VOLUMES", "GENERATION", "NODE", "CREATED", "STATUS"}, rows); err != nil {
			return err
		}
		for _, v := range all {
			if v.Loss != nil && !v.Restoring() {
				s.Say("Note: %s", v.Loss)
			}
			if v.WaitsFor != nil && v.Waiting == "" {
				s.Say("Note: %s waits: %s; see: slipway apps operations -a %s", v.Name(), shell.OneLine(v.WaitsFor.Text), c.App)
			}
			if r := v.Restore; r != nil && r.Status == api.RestoreFailed && s.Now().Sub(r.Ended) < api.KeptGeneration {
				what := fmt.Sprintf("restore of %s into %s", r.Backup, v.Name())
				if r.Import != nil {
					what = "import into " + v.Name()
				} else if r.Upgrade != nil {
					what = fmt.Sprintf("upgrade of %s to %s", v.Name(), r.Upgrade.To.Image)
				}
				s.Say("Note: the %s failed %s: %s", what, s.Ago(r.Ended), shell.OneLine(r.Message))
			}
			if m := v.Move; m != nil && m.Status == api.MoveFailed && s.Now().Sub(m.Ended) < api.KeptGeneration {
				s.Say("Note: the move of %s to node %s failed %s: %s", v.Name(), m.Into.NodeName, s.Ago(m.Ended),
					shell.OneLine(m.Message))
			}
		}
		return nil
	})
}

// generationRows returns a row for each generation of a volume, the newest first.
func (s CLI) generationRows(v *api.VolumeStatus) (rows [][]string) {
	add := func(g api.Generation, status string) {
		if g.Backup != "" || g.Imported {
			status += ", from " + g.Source()
		}
		if g.Version != nil {
			status += ", with " + g.Version.Image
		}
		rows = append(rows, []string{string(v.ID), strings.Join(usersOf(v), " "), strings.Join(g.Used, " "),
			strconv.Itoa(int(g.Number)), g.NodeName, s.Ago(g.Created), status})
	}
	switch {
	case v.Waiting != "":
		add(v.Restore.Into, "waits for a node ("+v.Waiting+")")
	case v.Restore.Patch() != nil: // it fills no generation
	case v.Restoring() && v.Restore.Upgrade != nil:
		add(v.Restore.Into, "being filled for "+v.Restore.Upgrade.To.Image)
	case v.Restoring() && v.Restore.Into.Number != v.Current.Number:
		add(v.Restore.Into, "being filled")
	case v.Moving() && !v.Move.Switch:
		add(v.Move.Into, "being moved here ("+string(v.Move.Status)+")")
	}
	switch {
	case v.Loss != nil:
		add(v.Current, "unavailable")
	case v.Ready:
		add(v.Current, "in use")
	default:
		add(v.Current, "current")
	}
	for _, standby := range v.Standbys {
		if standby.Has(api.ReasonNewestData) {
			add(standby.Generation, "has the newest data")
		} else {
			add(standby.Generation, "standby, "+string(standby.Status))
		}
	}
	for _, g := range v.Older {
		switch {
		case g.Unfinished:
			add(g, "being deleted")
		case g.Retained:
			add(g, "kept until you prune it or remove its node")
		case g.Unproved != "":
			add(g, "kept until backup "+string(g.Unproved)+" is proved, or you prune it")
		default:
			add(g, "kept until "+g.Until.UTC().Format("2006-01-02 15:04")+" UTC")
		}
	}
	return rows
}

func (s CLI) giveUpCommand() *cobra.Command {
	yes := false
	c := s.NewCommand(shell.Command{
		Use: "give-up SERVICE|RESOURCE|ID", Short: "Start a service with empty volumes after its data is lost",
		Args: shell.Between(1, 1),
		Long: "Let a service or database whose data is lost start again with empty volumes. If\n" +
			"you have a backup, use `slipway backups restore` instead. The command refuses\n" +
			"to give up data that is not lost.\n\n" +
			"If the node is down or has been removed, the service starts on another node. If\n" +
			"the old node comes back, its data is kept for a day. If the node is up but some\n" +
			"volumes are missing, only those volumes start empty.",
		Example: "  slipway volumes give-up web",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			v, err := findVolume(ctx, c, c.Args[0], func(v *api.VolumeStatus) bool { return v.Loss != nil })
			if err != nil {
				return err
			}
			if v.Loss != nil && !yes {
				s.Say("Note: %s", v.Loss)
				if err := s.Confirm(ctx, fmt.Sprintf("Start %s of %s without its data?", ownerOf(&v), v.App)); err != nil {
					return err
				}
			}
			var now api.VolumeRecord
			if err := s.Step("Giving up the lost data of "+v.Name(), func() (string, error) {
				now, err = c.Rack.GiveUpVolume(ctx, v.App, v.ID)
				return "", err
			}); err != nil {
				return err
			}
			s.adviseRackBackup(ctx, c.Rack)
			s.Say("To see it start: slipway ps -a %s", v.App)
			return s.Print(now, shell.Nothing)
		}),
	})
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// revertTo returns the generation with a number, or the usual one for 0; nil if a revert cannot go there.
func revertTo(v *api.VolumeStatus, number int32) *api.Generation {
	if number == 0 {
		return v.WayBack()
	}
	if s := v.Newest(); s != nil && s.Number == number {
		return &s.Generation
	}
	if i := slices.IndexFunc(v.Older, func(g api.Generation) bool { return !g.Unfinished && g.Number == number }); i >= 0 {
		return &v.Older[i]
	}
	return nil
}

// noWayBack is the error for a number that revertTo does not find.
func noWayBack(v *api.VolumeStatus, number int32) error {
	if i := slices.IndexFunc(v.Older, func(g api.Generation) bool { return g.Moved }); i >= 0 && number == 0 {
		return api.Errorf(api.CodeNotFound,
			"%s has no data from before a restore any more, only the copy that a move has left; to go back to that, %s: %s",
			v.Name(), contentOf(&v.Older[i]), undoCommand(v.App, string(v.ID), v.Older[i].Number))
	}
	return api.Errorf(api.CodeNotFound, "%s has no such older generation; see: slipway volumes -a %s", v.Name(), v.App)
}

// contentOf says from when the data of a generation are that is not in use.
func contentOf(g *api.Generation) string {
	if g.Until.IsZero() { // that of a standby
		return "with the commits of its newest primary"
	}
	return "without what was written since " + api.FormatMoment(g.Left().Truncate(time.Second))
}

// sayKept says how to go back to the data that a restore has replaced. name is that of the volume, or its ID.
func (s CLI) sayKept(v *api.VolumeStatus, name string) {
	if old := v.Replaced(); old != nil {
		s.Say("The old data is kept on node %s for a day; to go back: %s", old.NodeName,
			undoCommand(v.App, name, old.Number))
	}
}

// volumesNamed returns the records that a name means: an ID or a service that shares them, else their own service or
// resource, else a shared volume. The error is for none.
func volumesNamed(all []api.VolumeStatus, app api.AppName, name string) (named []api.VolumeStatus, err error) {
	for _, is := range []func(*api.VolumeStatus) bool{
		func(v *api.VolumeStatus) bool {
			return name == string(v.ID) || slices.Contains(v.Services, api.ServiceName(name))
		},
		func(v *api.VolumeStatus) bool {
			return name == string(v.Service) || api.ResourceName(name).Service() == v.Service
		},
		func(v *api.VolumeStatus) bool { return slices.Contains(v.RenamedTo, name) },
		func(v *api.VolumeStatus) bool { return slices.Contains(v.Shared, name) },
	} {
		if named = slices.DeleteFunc(slices.Clone(all), func(v api.VolumeStatus) bool { return !is(&v) }); len(named) > 0 {
			return named, nil
		}
	}
	var known []string
	for i := range all {
		known = append(known, usersOf(&all[i])...)
	}
	return nil, api.NotFoundSee("volume of", name, known, "slipway volumes -a "+string(app))
}

// usersOf returns the names of the services or the resource that have the volumes of a record.
func usersOf(v *api.VolumeStatus) (names []string) {
	if v.Serves() && len(v.RenamedTo) > 0 {
		return v.RenamedTo
	}
	if len(v.Services) == 0 {
		return []string{v.Name()}
	}
	for _, service := range v.Services {
		names = append(names, string(service))
	}
	return names
}

// findVolume returns the volume with an ID, or that of a service or resource. Of several, it takes the one that fits.
func findVolume(
	ctx context.Context, c shell.Call, name string, fits func(*api.VolumeStatus) bool,
) (api.VolumeStatus, error) {
	all, err := c.Rack.VolumeRecords(ctx, c.App)
	if err != nil {
		return api.VolumeStatus{}, err
	}
	named, err := volumesNamed(all, c.App, name)
	fitting := slices.DeleteFunc(slices.Clone(named), func(v api.VolumeStatus) bool { return !fits(&v) })
	switch {
	case err != nil:
		return api.VolumeStatus{}, err
	case len(fitting) > 1:
		return api.VolumeStatus{}, api.Errorf(api.CodeConflict,
			"%s has %d such volumes; name one by its ID, see: slipway volumes -a %s", name, len(fitting), c.App)
	}
	return append(fitting, named...)[0], nil
}

// awaitVolume looks at a volume until more returns false or an error.
func (s CLI) awaitVolume(
	ctx context.Context, rack *client.Client, r *api.VolumeRecord, more func(*api.VolumeStatus) (bool, error),
) (now api.VolumeStatus, err error) {
	told := ""
	work := appWork(r.App, "data operation", "apps operations", "")
	if r.Password != nil && r.Replication == nil { // other operations can do without the node, or fail by themselves
		work.Nodes = func(context.Context) []string { return []string{string(now.Current.Node)} }
	}
	err = s.Await(ctx, work, backupEvery, func() (bool, error) {
		all, err := rack.VolumeRecords(ctx, r.App)
		if err != nil {
			return false, err
		}
		i := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.ID == r.ID })
		if i < 0 {
			return true, api.Errorf(api.CodeNotFound, "the volume of %s was deleted", r.Name())
		}
		now = all[i]
		if now.WaitsFor != nil && now.WaitsFor.Text != told {
			told = now.WaitsFor.Text
			s.Say("Waiting: %s", shell.OneLine(told))
		}
		again, err := more(&now)
		return !again || err != nil, err
	})
	return now, err
}
