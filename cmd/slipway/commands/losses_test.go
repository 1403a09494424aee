package commands

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestTheLossOfABackup(t *testing.T) {
	for want, statuses := range map[string][]api.BackupStatus{ // the first is removed
		"It is the last proved backup.":               {api.BackupProved, api.BackupUntried, api.BackupDamaged},
		"It is the last backup that can be restored.": {api.BackupUntried, api.BackupFailed, api.BackupRunning},
		"That leaves 1 proved backup.":                {api.BackupProved, api.BackupProved, api.BackupUntried},
		"That leaves 0 proved backups.":               {api.BackupFailed},
	} {
		var all []heldBackup
		for i, status := range statuses {
			all = append(all, heldBackup{id: api.BackupID(rune('A' + i)), status: status})
		}
		if got := backupLoss(all[0], "database", "now", all); !strings.HasSuffix(got, want) {
			t.Errorf("%v: %q, want it to end with %q", statuses, got, want)
		}
	}
}
