package recovery

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/s3"
	"slipway/raftstore"
	"slipway/raftstore/state"
)

// backUpApp makes a backup of the whole app. It runs on unless done is set.
func (m memory) backUpApp(done bool) {
	m.Must(state.SetReady{Ready: []api.ProcessID{"pdb"}},
		state.BeginAppBackup{App: "shop", Set: api.BackupSet{ID: "KSET"}, Parts: []api.BackupID{"KDB", "KWEB"}})
	if done {
		b, files := *m.View().Backups("shop", "")[0], m.View().Volumes("shop")[1].Backups[0]
		b.Status, b.Digest, files.Status = api.BackupProved, "d", api.BackupProved
		files.Volumes, files.Paths = []string{"data"}, []string{"/data"}
		m.Must(state.PutBackup{Backup: b}, state.EndVolumeBackup{App: "shop", Volume: m.View().Volumes("shop")[1].ID, Backup: files})
	}
}

// TestWhateverWasInProgress: the rack comes back, nothing keeps its volumes busy, and no missing dump counts as good.
func TestWhateverWasInProgress(t *testing.T) {
	web := httptest.NewServer(s3.New("backups", "ann", "secret"))
	defer web.Close()
	for name, prepare := range map[string]func(memory){
		"a backup of the app":       func(m memory) { m.backUpApp(false) },
		"the upload of such a part": func(m memory) { m.backUpApp(true) },
		"a restore of two databases": func(m memory) {
			data := []api.Volume{{Name: "data", Path: "/data"}}
			m.Must(state.CreateApp{App: api.App{Name: "two"}}, state.CreateRelease{Release: api.Release{ID: "R2", App: "two",
				Services: []api.ServiceSpec{{Name: "resource-a", Resource: "redis", Singleton: true, Volumes: data},
					{Name: "resource-b", Resource: "redis", Singleton: true, Volumes: data}}}},
				state.CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "two", Release: "R2"}})
			for _, r := range []api.ResourceName{"a", "b"} {
				b := api.Backup{ID: api.BackupID("K" + r), App: "two", Resource: r, Type: "redis", Status: api.BackupRunning,
					Set: &api.BackupSet{ID: "KSET", Parts: 2}}
				m.Must(state.PutBackup{Backup: b})
				b.Status = api.BackupProved
				m.Must(state.PutBackup{Backup: b})
			}
			m.Must(state.BeginAppRestore{App: "two", From: "two", Backup: "KSET", Suffixes: []string{"a", "b"}})
		},
		"a move": func(m memory) {
			m.Must(node("other"), state.BeginMove{App: "shop", Volume: m.View().Volumes("shop")[0].ID, Suffix: "m"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemory(t)
			prepare(m)
			store, _ := m.View().BackupStore()
			f := &Found{Exported: raftstore.Exported{State: m.State()}, at: place{openBucket(t, web.URL, "", "secret"), "c1", "first"}}
			if err := f.Begin(t.Context(), *store, "2-b", 1, false); err != nil || len(f.Notes) > 0 {
				t.Fatalf("%v, %q", err, f.Notes)
			}
			for r := range m.View().AllVolumes() {
				if r.Restoring() || r.Moving() {
					t.Errorf("%s is busy", r.Name())
				}
			}
			for b := range m.View().AllBackups() {
				if b.Status != api.BackupFailed {
					t.Errorf("%s is %s", b.ID, b.Status)
				}
			}
		})
	}
}

// summary is an archive without files.
type summary api.Archive

func (d summary) Describe(context.Context, *api.VolumeRecord) (api.Archive, error) {
	return api.Archive(d), nil
}

func (d summary) Find(context.Context, *api.VolumeRecord, api.When) (api.Point, error) {
	if len(d.Windows) == 0 {
		return api.Point{}, api.Errorf(api.CodeNotFound, "no base backup")
	}
	return api.Point{At: d.Windows[0].To}, nil
}

// TestOrderOfSources: the best comes first, and a backup is marked (!) if the archive knows of later times.
func TestOrderOfSources(t *testing.T) {
	m := newMemory(t)
	m.backUp("KOLD", 9*time.Hour, true)
	m.backUp("KNEW", 5*time.Hour, true)
	ago := func(h time.Duration) time.Time { return time.Now().Add(-h * time.Hour) }
	r := *m.View().Volumes("shop")[0]
	r.Resource, r.Current.Backup = "postgres", "KOLD"
	for want, a := range map[string]summary{
		"backup KNEW, backup KOLD":                {},
		"backup KNEW!, backup KOLD!":              {Through: ago(1)},
		"backup KNEW!, its archive, backup KOLD!": {Through: ago(1), Windows: []api.Window{{To: ago(7)}}},
		"its archive, backup KNEW!, backup KOLD!": {Through: ago(1), Windows: []api.Window{{To: ago(1)}}},
		"backup KOLD, backup KNEW!, its archive": {
			Through: ago(3), Windows: []api.Window{{To: ago(3)}}, Replaced: ago(2), Outdated: true},
	} {
		all, err := New(Config{Archives: a}).sourcesOf(t.Context(), m.View(), &r)
		var got []string
		for _, s := range all {
			got = append(got, s.from+strings.Repeat("!", min(1, len(s.short))))
		}
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%q, want %s: %v", got, want, err)
		}
	}
}

// TestALifeWaitsForItsDumps: also for those of deleted apps, and after an error, unless no copy is left.
func TestALifeWaitsForItsDumps(t *testing.T) {
	m := newMemory(t)
	m.backUp("K1", time.Hour, true)
	m.Must(state.BeginLife{ID: "second", Epoch: "2-b"}, state.BeginComeback{}, state.DeleteApp{App: "shop"},
		state.Reap{Processes: []api.ProcessID{"pdb", "pweb"}, Apps: []api.AppName{"shop"}})
	if _, exists := m.View().App("shop"); exists {
		t.Fatal("the app was not deleted")
	}
	for note, want := range map[state.StoreBackup]bool{
		{}: true, {Problem: "no answer"}: true, {Elsewhere: "https://s3.test/b"}: false,
		{Problem: api.NoCopyLeft + ": gone", Reason: api.ReasonNoCopyLeft}: false,
	} {
		note.Name = "shop/resource-db/K1"
		if m.Must(note); lacksDumps(m.View(), m.View().Recovery().Life) != want {
			t.Errorf("after %+v, it waits: %t", note, !want)
		}
	}
}
