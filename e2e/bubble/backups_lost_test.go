package bubble

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// backupsAre checks the status of the shop's only backup in every list that shows it or one of its parts.
func (s *ledgerApp) backupsAre(want api.BackupStatus, ofVolume api.BackupID) {
	s.t.Helper()
	dumps, err := s.Backups(s.ctx, "shop")
	s.must(nil, err)
	whole, err := s.AppBackups(s.ctx, "shop")
	s.must(nil, err)
	resources, err := s.Resources(s.ctx, "shop")
	s.must(nil, err)
	volume := s.data("shop", false)
	for list, got := range map[string]api.BackupStatus{
		"dumps": dumps[0].Status, "app backups": whole[0].Status, "resources": resources[0].Backup.Status,
		"volumes": volume.Backup(ofVolume).Status,
	} {
		if got != want {
			s.t.Errorf("the list of %s says %s, want %s", list, got, want)
		}
	}
}

func TestABackupWithoutItsFilesIsNotProved(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.write(s.data("shop", false), "files/a", "precious")
		s.types("slipway apps backup shop")
		wait(2 * time.Minute)
		first := s.data("shop", false).Backups[0].ID
		s.backupsAre(api.BackupProved, first)

		dumps, aside := filepath.Join(s.dir, "server", "sources"), filepath.Join(s.dir, "aside")
		s.must(nil, os.Rename(dumps, aside))
		for _, pack := range s.inVault("packs") {
			s.must(nil, os.Remove(pack))
		}
		// Otherwise the vault would notice in its daily check.
		if _, err := s.restoreVolume("shop", client.RestoreRequest{Volume: s.data("shop", false).ID}); err == nil {
			t.Fatal("a volume was restored without its files")
		}
		wait(2 * time.Minute)
		s.backupsAre(api.BackupDamaged, first)
		s.mentions("the trouble", s.trouble("backup/shop/usual", "damaged"), "no copy is left")

		s.must(nil, os.Rename(aside, dumps))
		wait(time.Minute)
		s.types("slipway resources backups -a shop", "proved")
	})
}
