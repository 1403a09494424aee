package commands

import (
	"context"
	"fmt"
	"io"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
)

// leftBehind reports whether a database is no longer in the manifest, so that no server runs on its data in the rack.
func leftBehind(r *api.ResourceInfo) bool {
	return r.Status == "detached" && r.AWS == "" && r.Type != api.TypeBucket
}

// lastBackup returns the newest backup of a database that was left behind, and says what the backup may lack.
func (s CLI) lastBackup(
	ctx context.Context, rack *client.Client, app api.AppName, name api.ResourceName,
) (api.Backup, error) {
	all, err := rack.Backups(ctx, app)
	if err != nil {
		return api.Backup{}, err
	}
	for _, b := range all {
		if b.Resource.Service() == name.Service() && b.Status.Kept() && b.Before == "" && b.Point == nil {
			fmt.Fprintf(s.Err, "Note: %s is no longer in the manifest, so this reads its backup %s from %s. To include "+
				"later writes, add %[1]s to the manifest again and deploy.\n", name, b.ID,
				api.FormatMoment(b.Created.Truncate(time.Second)))
			return b, nil
		}
	}
	return api.Backup{}, api.Errorf(api.CodeUnavailable, "resource %s is detached and has no backup; its data is "+
		"still on its node: add it to the manifest again, deploy, and repeat this command", name)
}

// exportData writes the dump of a resource, which comes from its last backup if it was left behind.
func (s CLI) exportData(
	ctx context.Context, rack *client.Client, app api.AppName, r *api.ResourceInfo, w io.Writer,
) error {
	if !leftBehind(r) {
		return rack.Export(ctx, app, r.Name, w)
	}
	b, err := s.lastBackup(ctx, rack, app, r.Name)
	if err != nil {
		return err
	}
	return rack.ReadBackup(ctx, app, b.ID, w)
}

// copyLeftBehind imports the last backup of a database into another one of its type.
func (s CLI) copyLeftBehind(
	ctx context.Context, rack *client.Client, app api.AppName, source, target *api.ResourceInfo,
) (client.Copied, error) {
	if engines.Of(target.Type).Dump.Load == engine.ByReplication {
		if err := checkEmptyCache(ctx, rack, app, target); err != nil {
			return client.Copied{}, err
		}
	}
	b, err := s.lastBackup(ctx, rack, app, source.Name)
	if err != nil {
		return client.Copied{}, err
	}
	dump, w := io.Pipe()
	defer dump.Close() // ends the goroutine if the import stops reading
	go func() { w.CloseWithError(rack.ReadBackup(ctx, app, b.ID, w)) }()
	op, err := rack.BeginImport(ctx, app, target.Name, api.ImportOptions{}, dump)
	if err != nil {
		return client.Copied{}, fmt.Errorf(
			"%w; to replace all data of %s instead: slipway backups restore %s %s --to %[2]s -a %[5]s",
			err, target.Name, source.Name, b.ID, app)
	}
	return client.Copied{Size: b.Dump, Undo: op.Undo}, nil
}
