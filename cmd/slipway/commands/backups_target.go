package commands

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// targetKind is a kind of data that has its own backups, in the words of messages.
type targetKind string

const (
	anyKind        targetKind = "" // the arguments decide
	oneDatabase    targetKind = "a database"
	serviceVolumes targetKind = "volumes"
	wholeApp       targetKind = "the whole app"
)

// includes reports whether a command that is limited to k works on a kind of data.
func (k targetKind) includes(kind targetKind) bool { return k == anyKind || k == kind }

// target is the data that a subcommand of `slipway backups` works on.
type target struct {
	kind    targetKind
	name    string             // "" for the whole app
	volumes []api.VolumeStatus // for serviceVolumes
}

// flagsOfKinds has the flags that make sense for one kind of data only.
var flagsOfKinds = []struct {
	kind  targetKind
	flags []string
}{
	{oneDatabase, []string{"at", "before-release", "latest", "to", "base", "database"}},
	{serviceVolumes, []string{"path", "from", "volumes"}},
	{wholeApp, []string{"name"}},
}

// checkFlags refuses a flag that is empty, or is for another kind of data. Ignoring --path or --to would replace more
// than was asked for.
func (t target) checkFlags(c *cobra.Command) error {
	for _, of := range flagsOfKinds {
		for _, flag := range keep(of.flags, c.Flags().Changed) {
			if of.kind != t.kind {
				return shell.Usage("--%s is for %s, not for %s; see: %s --help", flag, of.kind, t.kind, c.CommandPath())
			}
			if c.Flags().Lookup(flag).Value.String() == "" {
				return shell.Usage("--%s is empty; see: %s --help", flag, c.CommandPath())
			}
		}
	}
	return nil
}

// kindFlags say which is meant if a database and a service have the same name.
type kindFlags struct{ database, volumes bool }

func (f *kindFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.database, "database", false, "NAME is a database, if a service has the same name")
	c.Flags().BoolVar(&f.volumes, "volumes", false, "NAME is a service, if a database has the same name")
}

// appData is what an app has that can be backed up, and its backups.
type appData struct {
	app       api.AppName
	databases []api.ResourceInfo // every resource that is not backed up as files
	records   []api.VolumeStatus // of databases and of services
	volumes   []api.VolumeStatus // the records that are not of databases, with their backups
	backups   []api.Backup       // of databases
	whole     []api.AppBackup
}

func loadAppData(ctx context.Context, rack *client.Client, app api.AppName) (d appData, err error) {
	d.app = app
	if d.records, err = rack.VolumeRecords(ctx, app); err != nil {
		return d, err
	}
	if d.databases, err = rack.Resources(ctx, app); err != nil {
		return d, err
	}
	if d.backups, err = rack.Backups(ctx, app); err != nil {
		return d, err
	}
	d.volumes = keep(d.records, func(v api.VolumeStatus) bool { return v.Resource == "" })
	d.databases = keep(d.databases, func(r api.ResourceInfo) bool {
		fileSystem := r.Place == api.PlaceRack && r.Service == ""
		return d.hasDatabase(r.Home()) || r.Type != api.TypeBucket && !fileSystem
	})
	d.whole, err = rack.AppBackups(ctx, app)
	return d, err
}

// keep returns a new slice with the items that fit.
func keep[T any](all []T, fits func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !fits(item) })
}

// hasDatabase reports whether the rack has data or backups of a database. Both can outlive its entry in the manifest.
func (d appData) hasDatabase(home api.ServiceName) bool {
	holds := func(v api.VolumeStatus) bool { return v.Resource != "" && v.Service == home }
	return slices.ContainsFunc(d.records, holds) ||
		slices.ContainsFunc(d.backups, func(b api.Backup) bool { return b.Resource.Service() == home })
}

// database returns the name and the service of the database with a name, or with a volume of this ID; "" for none.
func (d appData) database(name string) (string, api.ServiceName) {
	for _, v := range d.records {
		if v.Resource != "" && string(v.ID) == name {
			name = usersOf(&v)[0]
		}
	}
	for _, r := range d.databases {
		if string(r.Name) == name {
			return name, r.Home()
		}
	}
	if home := api.ResourceName(name).Service(); d.hasDatabase(home) {
		return name, home
	}
	return "", ""
}

// names returns the names by which users can ask for the databases and volumes.
func (d appData) names() (names []string) {
	for _, v := range d.records {
		names = append(names, usersOf(&v)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// only returns the part of the data that has a name. That can be both a database and a service.
func (d appData) only(name string) (appData, error) {
	_, home := d.database(name)
	volumes, err := volumesNamed(d.volumes, d.app, name)
	if home == "" && err != nil {
		return d, d.notFound(name)
	}
	return appData{
		app: d.app, volumes: volumes,
		databases: keep(d.databases, func(r api.ResourceInfo) bool { return r.Home() == home }),
		backups:   keep(d.backups, func(b api.Backup) bool { return b.Resource.Service() == home }),
	}, nil
}

// ownersOf returns what the backups with an ID or name belong to.
func (d appData) ownersOf(backup string) (owners []target) {
	for _, b := range d.backups {
		if string(b.ID) == backup {
			owners = append(owners, target{kind: oneDatabase, name: string(b.Resource)})
		}
	}
	for _, v := range d.volumes {
		if v.Backup(api.BackupID(backup)) != nil {
			owners = append(owners, target{kind: serviceVolumes, name: usersOf(&v)[0], volumes: []api.VolumeStatus{v}})
		}
	}
	named := func(b api.AppBackup) bool { return string(b.ID) == backup || b.Name == backup }
	if backup != "" && slices.ContainsFunc(d.whole, named) {
		owners = append(owners, target{kind: wholeApp})
	}
	return owners
}

// notFound is the error for a name that is neither a database nor a service with volumes.
func (d appData) notFound(name string) error {
	if owners := d.ownersOf(name); len(owners) > 0 {
		what := owners[0].name
		if owners[0].kind == wholeApp {
			what = "--all"
		}
		return shell.Usage("%s is a backup of %s; to restore it: slipway backups restore %s %[1]s -a %[4]s",
			name, owners[0].kind, what, d.app)
	}
	if name == string(d.app) {
		return shell.Usage("%s is the app, not one of its databases or services; for the whole app, "+
			"use `slipway backups create` or `slipway backups restore --all`", name)
	}
	return api.NotFoundSee("database or volume", name, d.names(), "slipway volumes -a "+string(d.app))
}

// findTarget returns the database or the volumes that a name means. It refuses a name that means both.
func findTarget(
	ctx context.Context, rack *client.Client, app api.AppName, name string, said kindFlags,
) (target, error) {
	d, err := loadAppData(ctx, rack, app)
	if err != nil {
		return target{}, err
	}
	database, _ := d.database(name)
	volumes, _ := volumesNamed(d.volumes, app, name) // its only error is that there are none
	switch {
	case database == "" && len(volumes) == 0:
		return target{}, d.notFound(name)
	case len(volumes) == 0 || database != "" && said.database:
		return target{kind: oneDatabase, name: database}, nil
	case database == "" || said.volumes:
		return target{kind: serviceVolumes, name: name, volumes: volumes}, nil
	}
	return target{}, shell.Usage("%s has both a database and a service with volumes named %s; add --database or --volumes",
		app, name)
}
