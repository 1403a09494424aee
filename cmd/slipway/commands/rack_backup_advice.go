package commands

import (
	"context"

	"slipway/api"
	"slipway/api/client"
)

// adviseRackBackup follows a command that has put another generation of a volume into use. Earlier backups of the rack
// still point to the old one.
func (s CLI) adviseRackBackup(ctx context.Context, rack *client.Client) {
	if needsManualBackup(rack.BackupStore(ctx)) {
		s.Say("The rack does not back itself up to a bucket. If you keep backup files of it, make a new one, because " +
			"the earlier ones point to the replaced data: slipway rack backup FILE")
	}
}

// needsManualBackup reads the answer to Client.BackupStore. A rack with a bucket and a recovery key stores its state
// there after each change, and a user who may not ask about the bucket cannot back up the rack either.
func needsManualBackup(store api.BackupStore, err error) bool {
	if err != nil {
		return api.CodeOf(err) != api.CodeDenied
	}
	return store.Recovery == nil || store.Recovery.Key == ""
}
