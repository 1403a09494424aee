package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"slipway/api"
)

// backupsShown limits the backups of one database or volume on the page.
const backupsShown = 30

// databaseRow is a resource with its data.
type databaseRow struct {
	api.ResourceInfo
	State   string
	Record  *api.VolumeStatus // nil if the rack has no data of it
	Backups []api.Backup
	Size    api.Bytes // 0 if it is not known
	// Oldest is when the oldest backup that can be restored was made; zero for none.
	Oldest time.Time
}

// Detached reports whether the manifest no longer has the resource, so that nothing runs on its data.
func (r databaseRow) Detached() bool { return r.Status == "detached" }

// Rewinds returns the archive, if it can restore the database to some point in time; otherwise nil.
func (r databaseRow) Rewinds() *api.Archive {
	if r.Record == nil || r.Detached() || r.Record.Archive.Latest().IsZero() {
		return nil
	}
	return r.Record.Archive
}

// volumeRow is the volumes of a service.
type volumeRow struct {
	Record *api.VolumeStatus
	Sizes  []api.VolumeInfo
}

// dataPage is the data of the page with databases and volumes.
type dataPage struct {
	App       api.AppName
	Databases []databaseRow
	Volumes   []volumeRow
	Whole     []api.AppBackup
	HasData   bool
	Deploys   bool
}

// showData shows the databases and volumes of an app, with their backups.
func showData(l *call) (*page, error) {
	resources, err1 := l.rack.Resources(l, l.app())
	records, err2 := l.rack.VolumeRecords(l, l.app())
	backups, err3 := l.rack.Backups(l, l.app())
	whole, err4 := l.rack.AppBackups(l, l.app())
	wrong, err5 := l.wrong(l.app())
	if err := firstError(err1, err2, err3, err4, err5); err != nil {
		return nil, err
	}
	var sizes []api.VolumeInfo
	if len(records) > 0 { // the page is of use without them
		sizes, _ = slowly(l, "", func(ctx context.Context) ([]api.VolumeInfo, error) { return l.rack.Volumes(ctx, l.app()) })
	}
	data := dataPage{App: l.app(), Whole: whole, HasData: len(records) > 0, Deploys: l.deploys()}
	for i := range resources {
		row := databaseOf(&resources[i], records, backups, sizes)
		if state := wrong.Of(api.TroubleDatabase, string(row.Name)); state != "" {
			row.State = state
		}
		data.Databases = append(data.Databases, row)
	}
	busy := slices.ContainsFunc(backups, func(b api.Backup) bool { return b.Status == api.BackupRunning })
	for i := range records {
		r := &records[i]
		busy = busy || r.Restoring() || r.BackingUp() != nil
		if r.Resource == "" {
			data.Volumes = append(data.Volumes, volumeRow{r, sizesOf(r, sizes)})
		}
	}
	return &page{Title: l.title("Data"), Tab: "data", Busy: busy, Parts: []part{
		{ID: "data-head", Data: data}, {ID: "databases", Data: data}, {ID: "volumes", Data: data}, {ID: "whole", Data: data},
	}}, nil
}

func databaseOf(r *api.ResourceInfo, records []api.VolumeStatus, all []api.Backup, sizes []api.VolumeInfo) databaseRow {
	row := databaseRow{ResourceInfo: *r, State: r.Status, Record: recordOf(records, r.Name)}
	for i := range all {
		b := &all[i]
		if b.Resource.Service() != r.Home() {
			continue
		}
		if len(row.Backups) < backupsShown {
			row.Backups = append(row.Backups, *b)
		}
		if b.Status.Kept() && (row.Oldest.IsZero() || b.Created.Before(row.Oldest)) {
			row.Oldest = b.Created
		}
	}
	if row.Record != nil {
		for _, v := range sizesOf(row.Record, sizes) {
			row.Size += v.Size
		}
	}
	return row
}

// recordOf returns the record with the data of a resource; nil if there is none.
func recordOf(records []api.VolumeStatus, name api.ResourceName) *api.VolumeStatus {
	renamed := func(r api.VolumeStatus) bool {
		return r.Serves() && slices.Contains(r.RenamedTo, string(name.Service().Resource()))
	}
	if i := slices.IndexFunc(records, renamed); i >= 0 {
		return &records[i]
	}
	if i := slices.IndexFunc(records, func(r api.VolumeStatus) bool { return r.Service == name.Service() }); i >= 0 {
		return &records[i]
	}
	return nil
}

// sizesOf returns what the nodes have measured of the volumes of a record.
func sizesOf(r *api.VolumeStatus, all []api.VolumeInfo) []api.VolumeInfo {
	return slices.DeleteFunc(slices.Clone(all), func(v api.VolumeInfo) bool {
		return v.Service != r.Service || v.Node != r.Current.NodeName
	})
}

// backup returns the backup of a database that the address names.
func (l *call) backup() (*api.Backup, error) {
	all, err := l.rack.Backups(l, l.app())
	if err != nil {
		return nil, err
	}
	return find(all, "backup", l.query("backup"), func(b *api.Backup) string { return string(b.ID) })
}

// downloadBackup sends the dump in a backup, as `slipway backups get` does.
func downloadBackup(l *call, w http.ResponseWriter) error {
	b, err := l.backup()
	if err != nil {
		return err
	}
	attach(w, fmt.Sprintf("%s-%s-%s.dump", b.App, b.Resource, b.Created.UTC().Format("20060102-150405")))
	return l.rack.ReadBackup(l, l.app(), b.ID, w)
}
