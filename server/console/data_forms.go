package console

import (
	"fmt"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// keptADay is said by every form that replaces data.
const keptADay = " The rack keeps the present data for a day, so you can undo this."

// dataForm completes a form of the page with the data.
func (l *call) dataForm(f *form) *form {
	f.Back, f.Tab = l.at("data"), "data"
	return f
}

// generations is the basis of a form that replaces data: it changes with every restore and revert.
func generations(records ...api.VolumeStatus) string {
	var all []string
	for i := range records {
		all = append(all, fmt.Sprint(records[i].ID, records[i].Current.Number, records[i].Generations))
	}
	return basis(all)
}

// databaseBasis returns the basis of a form that replaces the data of a resource.
func (l *call) databaseBasis(name api.ResourceName) (string, error) {
	records, err := l.rack.VolumeRecords(l, l.app())
	if r := recordOf(records, name); r != nil {
		return generations(*r), err
	}
	return "", err
}

// made says when a backup was made.
func (l *call) made(at time.Time) string {
	zone, _ := l.zone() // UTC is as true
	return fmt.Sprintf("%s, %s ago", at.In(zone).Format("2 Jan 15:04:05 MST"), age(l.now.Sub(at)))
}

func askBackUp(l *call) (*form, error) {
	r, err := l.rack.Resource(l, l.app(), api.ResourceName(l.query("resource")))
	return l.dataForm(&form{
		Title: "Back up " + string(r.Name), Label: "Back up", Command: l.command("resources backup %s", r.Name),
		Says: "The rack dumps the database while it runs, and proves the dump by loading it. The oldest backup may make room.",
		do: func() (outcome, error) {
			_, err := l.rack.BackUp(l, l.app(), r.Name)
			return said(fmt.Sprintf("The backup of %s has begun.", r.Name), err)
		},
	}), err
}

func askRestore(l *call) (*form, error) {
	b, err := l.backup()
	if err != nil {
		return nil, err
	}
	f := l.dataForm(&form{
		Title: "Restore " + string(b.Resource), Label: "Replace the data", Danger: true, Confirm: string(b.Resource),
		Says: fmt.Sprintf("Replaces all data of %s of %s with the backup of %s. Volumes do not change.", b.Resource, l.app(),
			l.made(b.Created)) + keptADay,
		Fields:  []field{{Name: "save", Label: "Back up the present data first", Kind: "checkbox", Value: "on"}},
		Command: l.command("resources restore %s %s", b.Resource, b.ID),
	})
	if b.Message != "" {
		f.Warnings = append(f.Warnings, "About this backup: "+b.Message)
	}
	if b.Partial() {
		f.Warnings = append(f.Warnings, "Other databases and roles will not be there: "+api.BackupPartial+".")
	}
	f.do = func() (outcome, error) {
		asked := client.RestoreRequest{Backup: b.ID, Resource: b.Resource, Save: l.checked("save")}
		return l.restore(fmt.Sprintf("The restore of %s has begun.", b.Resource), asked, func() error {
			_, err := l.rack.StartRestore(l, l.app(), b.ID, b.Resource)
			return err
		})
	}
	f.Basis, err = l.databaseBasis(b.Resource)
	return f, err
}

// restore begins a restore. older does that in a rack whose upgrade is not finished, which makes no backup first.
func (l *call) restore(begun string, r client.RestoreRequest, older func() error) (outcome, error) {
	op, err := l.rack.BeginRestore(l, l.app(), r)
	switch {
	case client.WithoutOperations(err) && r.Save:
		err = api.Errorf(api.CodeConflict, "nothing was restored: until its upgrade is finished, the rack makes no backup "+
			"first; make one yourself and clear the box, or use the command below")
	case client.WithoutOperations(err):
		err = older()
	case op.Message != "":
		begun += " But " + op.Message + "."
	}
	return said(begun, err)
}

// askRestoreTime restores Postgres to a moment of its archive.
func askRestoreTime(l *call) (*form, error) {
	name := api.ResourceName(l.query("resource"))
	archive, err := l.rack.Archive(l, l.app(), name)
	if err != nil {
		return nil, err
	}
	zone, badZone := l.zone()
	f := l.dataForm(&form{
		Title: fmt.Sprintf("Restore %s to a time", name), Label: "Replace the data", Danger: true, Confirm: string(name),
		Says: fmt.Sprintf("Replaces all data of %s of %s with those of that second. Volumes do not change.", name,
			l.app()) + keptADay,
		Fields: []field{
			{Name: "at", Label: "Time", Kind: "datetime-local", Required: true},
			{Name: "zone", Label: "Time zone", Kind: "select", Options: zoneOptions(zone), Value: zone.String()},
		},
		Command: l.command("resources restore %s --at TIME", name),
	})
	const layout = "2 Jan 15:04:05 MST"
	for _, w := range archive.Windows {
		f.Items = append(f.Items, item{Tone: "ok", Word: "possible",
			Says: w.From.Add(time.Second-1).In(zone).Format(layout) + " to " + w.To.In(zone).Format(layout)})
		f.Fields[0].Value = w.To.In(zone).Format(inputTime)
	}
	if archive.Outdated {
		f.Warnings = []string{"So far the archive has only the data from before they were last replaced."}
	}
	if len(archive.Windows) == 0 {
		f.Warnings = []string{"The archive has no time to go back to yet. " + archive.Unsupported}
	}
	f.do = func() (outcome, error) {
		at, err := parseTime(l.field("at"), zone)
		if err == nil && at.IsZero() { // which would mean the latest moment
			err = api.Errorf(api.CodeInvalid, "choose the time to which %s goes back", name)
		}
		if err = firstError(badZone, err); err == nil {
			_, err = l.rack.StartPointRestore(l, l.app(), name, api.When{At: at}, "")
		}
		return said(fmt.Sprintf("The restore of %s to %s has begun.", name, at.In(zone).Format(layout)), err)
	}
	f.Basis, err = l.databaseBasis(name)
	return f, err
}

// record returns the volumes that the address names.
func (l *call) record() (*api.VolumeStatus, error) {
	all, err := l.rack.VolumeRecords(l, l.app())
	if err != nil {
		return nil, err
	}
	return find(all, "volume", l.query("volume"), func(r *api.VolumeStatus) string { return string(r.ID) })
}

func askBackUpVolume(l *call) (*form, error) {
	r, err := l.record()
	if err != nil {
		return nil, err
	}
	return l.dataForm(&form{
		Title: "Back up the volumes of " + r.Name(), Label: "Back up", Command: l.command("volumes backup %s", r.ID),
		Says: "The rack copies what has changed, and proves the backup by unpacking it. The oldest backup may make room.",
		do: func() (outcome, error) {
			_, err := l.rack.BackUpVolume(l, l.app(), r.ID, "")
			return said(fmt.Sprintf("The backup of the volumes of %s has begun.", r.Name()), err)
		},
	}), nil
}

func askRestoreVolume(l *call) (*form, error) {
	r, err := l.record()
	if err != nil {
		return nil, err
	}
	b, err := find(r.Backups, "backup", l.query("backup"), func(b *api.VolumeBackup) string { return string(b.ID) })
	if err != nil {
		return nil, err
	}
	f := l.dataForm(&form{
		Title: "Restore the volumes of " + r.Name(), Label: "Replace the files", Danger: true, Confirm: r.Name(),
		Says: fmt.Sprintf("Replaces all volumes of %s of %s with the backup of %s, and restarts it.", r.Name(), l.app(),
			l.made(b.Created)) + keptADay,
		Command: l.command("volumes restore %s %s", r.ID, b.ID), Basis: generations(*r),
		do: func() (outcome, error) {
			asked := client.RestoreRequest{Volume: r.ID, Backup: b.ID}
			return l.restore(fmt.Sprintf("The restore of the volumes of %s has begun.", r.Name()), asked, func() error {
				_, err := l.rack.RestoreVolume(l, l.app(), client.VolumeRestore{Volume: r.ID, Backup: b.ID})
				return err
			})
		},
	})
	if b.Message != "" {
		f.Warnings = []string{"About this backup: " + b.Message}
	}
	return f, nil
}

func askRevert(l *call) (*form, error) {
	r, err := l.record()
	if err != nil {
		return nil, err
	}
	g := r.WayBack()
	if g == nil {
		return nil, api.Errorf(api.CodeNotFound, "the rack has no earlier data of %s any more; restore a backup", r.Name())
	}
	return l.dataForm(&form{
		Title: "Go back to the earlier data of " + r.Name(), Label: "Replace the data", Danger: true, Confirm: r.Name(),
		Says: fmt.Sprintf("Restarts %s on node %s, with its data of %s. What was written since is not in them.",
			r.Name(), g.NodeName, api.FormatMoment(g.Left().Truncate(time.Second))) + keptADay,
		Command: l.command("volumes revert %s --generation %d", r.ID, g.Number), Basis: generations(*r),
		do: func() (outcome, error) {
			_, err := l.rack.RevertVolume(l, l.app(), r.ID, g.Number)
			return said(fmt.Sprintf("%s restarts with its earlier data.", r.Name()), err)
		},
	}), nil
}

func askBackUpApp(l *call) (*form, error) {
	return l.dataForm(&form{
		Title: "Back up all data of " + string(l.app()), Label: "Back up", Command: "slipway apps backup " + string(l.app()),
		Says:   "Backs up all databases and volumes together, so that you can restore them together.",
		Fields: []field{{Name: "name", Label: "Name", Hint: "before-import", Help: "Optional."}},
		do: func() (outcome, error) {
			_, err := l.rack.BackUpApp(l, l.app(), api.BackupSet{Name: l.field("name")})
			return said("The backup has begun.", err)
		},
	}), nil
}

func askRestoreApp(l *call) (*form, error) {
	all, err1 := l.rack.AppBackups(l, l.app())
	records, err2 := l.rack.VolumeRecords(l, l.app())
	b, err3 := find(all, "backup", l.query("backup"), func(b *api.AppBackup) string { return string(b.ID) })
	if err := firstError(err1, err2, err3); err != nil {
		return nil, err
	}
	f := l.dataForm(&form{
		Title: "Restore all data of " + string(l.app()), Label: "Replace the data", Danger: true, Confirm: string(l.app()),
		Says: fmt.Sprintf("Replaces these data with the backup of %s, all at once or none. The release does not change.",
			l.made(b.Created)) + keptADay,
		Fields:  []field{{Name: "save", Label: "Back up the present data first", Kind: "checkbox", Value: "on"}},
		Command: fmt.Sprintf("slipway apps restore %s --backup %s", l.app(), b.ID), Basis: generations(records...),
	})
	for i := range b.Members {
		p := &b.Members[i]
		f.Items = append(f.Items, item{Tone: "warn", Word: "replace", Name: p.Called(), Says: p.Size.String()})
	}
	f.do = func() (outcome, error) {
		asked := client.RestoreRequest{Backup: b.ID, Save: l.checked("save")}
		return l.restore("The restore has begun.", asked, func() error {
			_, err := l.rack.RestoreApp(l, b, "")
			return err
		})
	}
	return f, nil
}
