package commands

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) removeBackupCommand(only targetKind) *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "remove BACKUP", Short: "Remove a backup", Args: shell.Between(1, 1),
		Long: "Delete a backup. BACKUP is its ID, or the name of a backup of the whole app,\n" +
			"which is deleted with all its parts. A volume backup's disk space is freed a\n" +
			"few hours later. The rack also deletes the oldest backups automatically.",
		Example: "  slipway backups remove KABCDEFGHIJ",
		Loss: shell.AskRack(s.OnApp, func(ctx context.Context, c shell.Call) (string, error) {
			data, owner, err := findOwner(ctx, c, only)
			if err != nil {
				return "", err
			}
			return s.lossOfBackup(data, owner, c.Args[0]), nil
		}),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.removeBackup(ctx, c, only) }),
	})
}

// findOwner returns the app's data, and the part of it that has the backup which the argument names.
func findOwner(ctx context.Context, c shell.Call, only targetKind) (data appData, owner target, err error) {
	if data, err = loadAppData(ctx, c.Rack, c.App); err != nil {
		return data, owner, err
	}
	switch owners := keep(data.ownersOf(c.Args[0]), func(t target) bool { return only.includes(t.kind) }); len(owners) {
	case 0:
		return data, owner, api.NotFoundSee("backup", c.Args[0], nil, "slipway backups -a "+string(c.App))
	case 1:
		return data, owners[0], nil
	}
	return data, owner, api.Errorf(api.CodeConflict,
		"%s is the ID of one backup and the name of another; remove that one by its ID, see: slipway backups -a %s",
		c.Args[0], c.App)
}

func (s CLI) removeBackup(ctx context.Context, c shell.Call, only targetKind) error {
	_, owner, err := findOwner(ctx, c, only)
	if err != nil {
		return err
	}
	id := api.BackupID(c.Args[0])
	deleted := map[string]any{"id": id, "deleted": true}
	return s.Change("Deleting "+shell.OneLine(c.Args[0]), func() (any, error) {
		switch owner.kind {
		case oneDatabase:
			return deleted, c.Rack.DeleteBackup(ctx, c.App, id)
		case serviceVolumes:
			return deleted, c.Rack.DeleteVolumeBackup(ctx, c.App, owner.volumes[0].ID, id)
		}
		return deleted, c.Rack.DeleteAppBackup(ctx, c.App, c.Args[0])
	})
}

// lossOfBackup says what the removal of a backup means. owner is one of data.ownersOf(called).
func (s CLI) lossOfBackup(data appData, owner target, called string) string {
	var held []heldBackup
	of := "the whole app " + string(data.app)
	switch owner.kind {
	case oneDatabase:
		of = fmt.Sprintf("%s of %s", owner.name, data.app)
		gone := data.backups[slices.IndexFunc(data.backups, func(b api.Backup) bool { return string(b.ID) == called })]
		for _, b := range keep(data.backups, func(b api.Backup) bool { return b.Service() == gone.Service() }) {
			held = append(held, heldBackup{id: b.ID, status: b.Status, created: b.Created})
		}
	case serviceVolumes:
		of = fmt.Sprintf("the volumes of %s of %s", ownerOf(&owner.volumes[0]), data.app)
		for _, b := range owner.volumes[0].Backups {
			held = append(held, heldBackup{id: b.ID, status: b.Status, created: b.Created})
		}
	case wholeApp:
		for _, b := range data.whole {
			held = append(held, heldBackup{id: b.ID, name: b.Name, status: b.Status, created: b.Created})
		}
	}
	gone := held[slices.IndexFunc(held, func(b heldBackup) bool { return string(b.id) == called || b.name == called })]
	return backupLoss(gone, of, s.Ago(gone.created), held)
}
