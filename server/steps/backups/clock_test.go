package backups

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// TestAWrongClockSuspendsNoDump: whichever way the clock jumps, exactly one backup follows. It counts as the newest, and
// retention keeps it.
func TestAWrongClockSuspendsNoDump(t *testing.T) {
	for _, keep := range []int{1, 7} {
		st := database(t, api.ServiceSpec{
			Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}, Backups: keep,
		})
		for _, days := range []int{-400, 1, 400, 401, 2, 3, -9000, 4} {
			now := noon.AddDate(0, 0, days)
			in := steps.Input{Now: now, IDs: api.NewIDs(uint64(now.Unix()))}
			cmds, _ := Step(st.View(), state.Everything(), in)
			if len(cmds) != 1 {
				t.Fatalf("day %d: %d backups begin", days, len(cmds))
			}
			put := cmds[0].(state.PutBackup)
			st.MustAt(now, put)
			put.Backup.Status, put.Backup.Ended = api.BackupProved, now
			st.MustAt(now, put)
			if all := st.View().Backups(key.App, key.Service); all[0].ID != put.Backup.ID || len(all) > keep {
				t.Fatalf("day %d: the newest of %d backups is of %s", days, len(all), all[0].Created)
			}
			if cmds, wake := Step(st.View(), state.Everything(), in); len(cmds) > 0 || !wake.Equal(NextTurn(key, "", now)) {
				t.Fatalf("day %d: %d more begin, and the next at %s", days, len(cmds), wake)
			}
		}
	}
}

func TestAWrongClockSuspendsNoVolumeBackup(t *testing.T) {
	future, soon := noon.AddDate(1, 0, 0), noon.Add(time.Minute)
	madeAt := func(at time.Time) []api.VolumeBackup {
		return []api.VolumeBackup{{Status: api.BackupProved, Created: at}}
	}
	for name, c := range map[string]struct {
		record api.VolumeRecord
		due    bool
	}{
		"created in the future":   {api.VolumeRecord{Current: api.Generation{Created: future}}, true},
		"backed up in the future": {api.VolumeRecord{BackedUp: future, Backups: madeAt(future)}, true},
		"that backup was deleted": {api.VolumeRecord{BackedUp: future}, true},
		"backed up since":         {api.VolumeRecord{BackedUp: future, Backups: madeAt(noon)}, false},
		"clocks differ a little":  {api.VolumeRecord{BackedUp: soon, Backups: madeAt(soon)}, false},
	} {
		want := NextTurn(c.record.Key(), "", noon)
		if c.due {
			want = noon
		}
		if got := nextOfVolume(database(t, api.ServiceSpec{}).View(), &c.record, "", noon); !got.Equal(want) {
			t.Errorf("%s: due at %s, want %s", name, got, want)
		}
	}
}
