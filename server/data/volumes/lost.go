package volumes

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/internal/filetree"
)

// LostBackups returns the backups of a record that need a file of which the vault has found no copy anywhere.
func LostBackups(ctx context.Context, vault Vault, record *api.VolumeRecord) (ids []api.BackupID, err error) {
	s := shelf{vault, record.ID}
	files, err := vault.List(ctx, s.name("", ""))
	lost := map[string]bool{}
	for _, f := range files {
		if f.Lost {
			lost[f.Name] = true
		}
	}
	if err != nil || len(lost) == 0 {
		return nil, err
	}
	lostPack := func(id filetree.PackID) bool { return lost[s.pack(id)] }
	for _, b := range record.Backups {
		if !b.Status.Kept() {
			continue
		}
		if lost[s.description(b.ID)] {
			ids = append(ids, b.ID)
			continue
		}
		d, err := s.read(ctx, b.ID)
		if err != nil && !filetree.IsDamaged(err) {
			return nil, err
		}
		if err != nil || lost[s.list(d)] || slices.ContainsFunc(d.Packs, lostPack) {
			ids = append(ids, b.ID)
		}
	}
	return ids, nil
}
