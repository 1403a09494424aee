package wal

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// leader is the keeper of the database of the app shop. The test drives its clock and its chores.
type leader struct {
	*statetest.Rack
	*kept
	chores *chores
	proofs int
}

// newLeader takes the option history as api.ServiceSpec has it.
func newLeader(t *testing.T, history int) *leader {
	l := &leader{Rack: statetest.NewWith(t, statetest.Options{Now: time.Now()}), kept: newArchive(t)}
	spec := api.ServiceSpec{
		Name: "resource-db", Resource: "postgres", History: history, Volumes: []api.Volume{{Name: "data", Path: "/data"}},
	}
	// A restore is the shortest way to a volume. It stays open, and reads the base backup K98.
	l.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.BeginRestore{
			Key: api.ServiceKey{App: "shop", Service: spec.Name}, Point: &api.Point{Base: "K98"}, Suffix: "abcdefghij",
		})
	r := New(Config{
		Store: l.Rack, Vault: l.vault, Rand: rand.Uint64, Now: func() time.Time { return l.Now }, Trial: l.trial,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	l.chores = &chores{keeper: r.addKeeper(l.record())}
	return l
}

func (l *leader) record() *api.VolumeRecord { return l.View().Volumes("shop")[0] }

func (l *leader) trial(
	ctx context.Context, _ api.ServiceKey, _ api.BackupID, _ api.Bytes, use func(context.Context, *api.Process) error,
) error {
	s := newServer(l.t)
	defer os.RemoveAll(s.dir)
	l.proofs++
	l.chores.open = func(*api.Process) (target, error) { return target{database: s}, nil }
	return use(ctx, nil)
}

// keep follows a database until it has a proved base backup.
func (l *leader) keep(db *server) {
	l.t.Helper()
	f := l.follow(db)
	l.t.Cleanup(func() { l.t.Log("the stream has ended:", f.cut()) })
	l.chores.stream, l.Now = f.stream, time.Now()
	l.after(0)
	l.after(time.Hour)
	if b := l.record().Archive.Base; b == nil || b.Status != api.BackupProved {
		l.t.Fatalf("the first base backup is %+v", b)
	}
}

// after moves the clock, and does all chores that are due.
func (l *leader) after(d time.Duration) {
	l.t.Helper()
	l.Now = l.Now.Add(d)
	for range 5 {
		wait, err := l.chores.work(l.t.Context())
		l.check(err)
		l.chores.note(l.t.Context(), "")
		if wait != time.Second {
			return
		}
	}
	l.t.Fatal("the chores do not come to an end")
}

// fill stores the files of a listing, and sets the clock to its end.
func (l *leader) fill(from *listing) {
	l.Now = hour(from.now)
	for _, f := range from.files {
		_, err := l.vault.Put(l.t.Context(), l.folder+strings.TrimPrefix(f.Name, "f"), strings.NewReader(""))
		l.check(err)
	}
}

func (l *leader) uses() []api.DiskUse {
	uses, err := l.chores.DiskUse(l.t.Context())
	l.check(err)
	return uses
}

func (l *leader) trim(bytes api.Bytes) api.Bytes {
	freed, err := l.chores.Trim(l.t.Context(), "shop", bytes)
	l.check(err)
	return freed
}
