package disks

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/registry"
	"slipway/server/blobs/vault"
	"slipway/server/steps/reclaim"
)

// contents has the files that were found in some of the stores.
type contents struct {
	images  map[registry.Image][]registry.Part
	objects map[string][]reclaim.File // by digest
	volumes map[api.BackupID][]vault.File
}

// stock gives each file to the records that need it. Pushed images come first and deleted apps last, so that neither
// an app nor a deleted app is charged for a layer that would stay without it.
func (c contents) stock(v *state.View, now time.Time) (stock reclaim.Stock) {
	for image := range c.images {
		if api.CheckName("app", image.Repository) != nil {
			stock = append(stock, reclaim.Item{Kind: api.DiskImages, Files: c.layers(image)})
		}
	}
	if release := v.Rack().Release; release != nil {
		for _, f := range release.Files {
			stock = append(stock, reclaim.Item{Kind: api.DiskRack, Files: c.objects[f.Digest]})
		}
	}
	for a := range v.Apps() {
		spare := v.Spare(a, now)
		for _, item := range c.ofApp(v, a.Name) {
			item.App = a.Name
			item.Command.App = a.Name
			item.Spare = spare[item.Command]
			stock = append(stock, item)
		}
	}
	for d := range v.DeletedApps() {
		for _, item := range c.ofDeleted(d) {
			stock = append(stock, reclaim.Item{Kind: api.DiskDeleted, App: d.App.Name, Files: item.Files})
		}
	}
	return stock
}

func (c contents) ofApp(v *state.View, app api.AppName) []reclaim.Item {
	items := c.volumeBackups(v.Volumes(app))
	for b := range v.Builds(app) {
		items = append(items, c.build(b), reclaim.Item{Kind: api.DiskSources, Files: c.objects[b.Source]})
	}
	for _, b := range v.Backups(app, "") {
		items = append(items, c.dump(b))
	}
	return items
}

func (c contents) ofDeleted(d *state.DeletedApp) []reclaim.Item {
	items := c.volumeBackups(d.Volumes)
	for i := range d.Builds {
		items = append(items, c.build(&d.Builds[i]))
	}
	for i := range d.Backups {
		items = append(items, c.dump(&d.Backups[i]))
	}
	return items
}

func (c contents) build(b *api.Build) reclaim.Item {
	item := reclaim.Item{Kind: api.DiskImages, Created: b.Created, Command: state.Reclaim{Build: b.ID}}
	for _, image := range b.Images {
		item.Files = append(item.Files, c.layers(registry.Image{Repository: string(b.App), Digest: image.Digest})...)
	}
	return item
}

func (c contents) layers(image registry.Image) (files []reclaim.File) {
	for _, p := range c.images[image] {
		files = append(files, reclaim.File{Name: p.Digest, Size: api.Bytes(p.Size)})
	}
	return files
}

func (c contents) dump(b *api.Backup) reclaim.Item {
	return reclaim.Item{
		Kind: api.DiskBackups, Created: b.Created, Files: c.objects[b.Digest], Command: state.Reclaim{Backup: b.ID},
	}
}

func (c contents) volumeBackups(records []*api.VolumeRecord) (items []reclaim.Item) {
	for _, r := range records {
		for _, b := range r.Backups {
			item := reclaim.Item{Kind: api.DiskBackups}
			for _, f := range c.volumes[b.ID] {
				item.Files = append(item.Files, reclaim.File{Name: f.Name, Size: f.Size})
			}
			items = append(items, item)
		}
	}
	return items
}
