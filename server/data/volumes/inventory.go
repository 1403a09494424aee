package volumes

import (
	"cmp"
	"context"
	"slices"

	"slipway/api"
	"slipway/server/blobs/vault"
)

// Inventory is what the backups of volumes take in the vault.
type Inventory struct {
	// Backups has the files that each backup needs. Backups of one volume share most of them.
	Backups map[api.BackupID][]vault.File
	// Size is that of all files. Garbage lists those that can be removed now.
	Size    api.Bytes
	Garbage []vault.File
}

// Inventory measures the backups of volumes. Only the leader can.
func (cfg Config) Inventory(ctx context.Context) (Inventory, error) {
	files, err := cfg.Vault.List(ctx, folder)
	if err != nil {
		return Inventory{}, err
	}
	inv := Inventory{Backups: map[api.BackupID][]vault.File{}}
	shelves := map[api.VolumeID][]vault.File{}
	for _, f := range files {
		inv.Size += f.Size
		shelves[shelfOf(f.Name)] = append(shelves[shelfOf(f.Name)], f)
	}
	v := cfg.Store.View() // after the list, so it has every backup whose files are listed
	records := recordsByID(v)
	for id, all := range shelves {
		record := cmp.Or(records[id], &api.VolumeRecord{ID: id})
		unused := slices.Clone(all)
		for _, b := range record.Backups {
			names, unreadable := shelf{cfg.Vault, id}.needed(ctx, &api.VolumeRecord{Backups: []api.VolumeBackup{b}})
			needs := func(f vault.File) bool { return names[f.Name] || unreadable != nil }
			inv.Backups[b.ID] = slices.DeleteFunc(slices.Clone(all), func(f vault.File) bool { return !needs(f) })
			unused = slices.DeleteFunc(unused, needs)
		}
		if record.BackingUp() == nil && !record.RestoringFiles() && !isRead(v, id) {
			inv.Garbage = append(inv.Garbage, unused...)
		}
	}
	return inv, ctx.Err()
}

// SweepNow removes the files that no backup needs, without the usual delay. Only the leader can.
func (cfg Config) SweepNow(ctx context.Context) error {
	r := &runner{Config: cfg}
	names, err := r.stored(ctx)
	if err != nil {
		return err
	}
	if err := r.adopt(ctx, names); err != nil {
		return err
	}
	inv, err := cfg.Inventory(ctx)
	if err != nil {
		return err
	}
	var garbage []string
	for _, f := range inv.Garbage {
		garbage = append(garbage, f.Name)
	}
	return cfg.Vault.Remove(ctx, garbage...)
}
