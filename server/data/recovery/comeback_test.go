package recovery

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// memory is a store with a single replica, whose app has a database and a service with a volume.
type memory struct {
	*statetest.Rack
}

func (memory) Next(ctx context.Context, _ uint64) (*state.View, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (memory) Export(_ context.Context, w io.Writer, v *state.View, _ map[string][]byte) error {
	return v.Encode(w)
}

func node(id api.NodeID) state.RegisterNode {
	return state.RegisterNode{Node: api.Node{ID: id, Name: string(id), Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}}
}

func newMemory(t *testing.T) memory {
	o := statetest.Options{Settings: state.Rack{Name: "main", ClusterID: "c1"}, Clock: time.Now}
	m, data := memory{statetest.NewWith(t, o)}, []api.Volume{{Name: "data", Path: "/data"}}
	m.Must(
		state.PutBackupStore{Store: state.BackupStore{Endpoint: "https://s3.test", Bucket: "b", AccessKey: "a", Sealed: []byte("s")}},
		state.BeginLife{ID: "first", Epoch: "1-a"}, node("old"), state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{
			{Name: "resource-db", Resource: "redis", Singleton: true, Volumes: data}, {Name: "web", Volumes: data},
		}}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true}}})
	for id, service := range map[api.ProcessID]api.ServiceName{"pdb": "resource-db", "pweb": "web"} {
		k := api.ServiceKey{App: "shop", Service: service}
		m.Must(state.SetWant{Key: k, Want: []api.Want{{Release: "R1", Count: 1}}},
			state.ApplyPlan{Place: []api.Group{{Key: k, Release: "R1", Copies: []api.Copy{{ID: id, Node: "old", Slot: 1}}}}},
			state.Reporting("old", map[api.ProcessID]api.ProcessStatus{
				id: {State: api.StateRunning, Started: time.Now(), Health: api.HealthHealthy}}))
	}
	return m
}

// backUp adds a proved backup of the database.
func (m memory) backUp(id api.BackupID, age time.Duration, stored bool) {
	b := api.Backup{ID: id, App: "shop", Resource: "db", Status: api.BackupRunning, Created: time.Now().Add(-age)}
	m.Must(state.PutBackup{Backup: b})
	b.Status, b.Ended, b.Digest = api.BackupProved, b.Created, "d"
	if m.Must(state.PutBackup{Backup: b}); stored {
		m.Must(state.StoreBackup{Name: state.BackupName(&b), Elsewhere: "https://s3.test/b"})
	}
}

// TestComebacks: nothing is tried without a node. Then each backup is tried twice, the newest first. If none can be
// restored, or there is none, the data stay lost, so that nothing starts without them.
func TestComebacks(t *testing.T) {
	m := newMemory(t)
	m.backUp("KOLD", 2*time.Hour, true)
	m.backUp("KNEW", time.Hour, true)
	m.Must(state.BeginLife{ID: "second", Epoch: "2-b"}, state.BeginComeback{})
	seed := uint64(0)
	k := New(Config{Store: m, Rand: func() uint64 { seed++; return seed }, Log: slog.New(slog.DiscardHandler)})
	advance := func() {
		for _, c := range m.View().Recovery().Comebacks {
			if c.Status == api.RestoreRunning {
				if err := k.advance(t.Context(), m.View(), c); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if advance(); len(m.View().Recovery().Comebacks[0].Attempts) > 0 || !m.View().Removed("old") {
		t.Fatalf("without a node: %+v", m.View().Recovery().Comebacks)
	}
	m.Must(node("new"))
	for _, want := range []api.BackupID{"KNEW", "KNEW", "KOLD", "KOLD"} {
		advance()
		advance() // it waits for the result
		r := m.View().Volumes("shop")[0]
		if !r.Restoring() || r.Restore.Backup != want {
			t.Fatalf("instead of %s: %+v", want, r.Restore)
		}
		m.Must(state.EndRestore{App: "shop", Volume: r.ID, Generation: r.Restore.Into.Number, Failure: "it is damaged"})
	}
	advance()
	for i, want := range []string{"none of its backups could be restored", "the bucket has no backup of it"} {
		c, r := m.View().Recovery().Comebacks[i], m.View().Volumes("shop")[i]
		if !strings.HasPrefix(c.Result(), "is NOT back: "+want) || m.View().LossOf(r) == nil {
			t.Errorf("%s %s, and has the record %+v", c.Name, c.Result(), r)
		}
	}
	if last := m.View().Recovery().Comebacks[0].Attempts[3]; last.Failure != "it is damaged" {
		t.Errorf("the last attempt is %+v", last)
	}
}

// TestWhatWouldBeLost: a backup counts only if the bucket has it and a state that knows it.
func TestWhatWouldBeLost(t *testing.T) {
	m := newMemory(t)
	m.backUp("KOLD", 3*time.Hour, true)
	m.backUp("KNEW", 2*time.Hour, true)
	m.backUp("KLOCAL", time.Hour, false)
	for state, want := range map[time.Time]string{
		{}: "", time.Now().Add(-150 * time.Minute): "backup KOLD", time.Now(): "backup KNEW",
	} {
		if all := Recoverables(m.View(), api.BucketStatus{State: state}); len(all) != 2 || all[0].From != want || all[1].From != "" {
			t.Errorf("with a state of %s: %+v", state, all)
		}
	}
}
