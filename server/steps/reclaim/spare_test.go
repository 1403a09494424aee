package reclaim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// model is an app whose rack tries to reclaim everything, with its own record of what must stay.
type model struct {
	*statetest.Rack

	active, previous api.ReleaseID
	// backups are the newest proved one and those after it.
	backups []api.BackupID
}

func (m *model) build(*rapid.T) {
	id := api.BuildID(fmt.Sprint("B", m.View().Index()))
	r := &api.Release{ID: api.ReleaseID("R" + id), App: "shop", Build: id, Services: []api.ServiceSpec{{Name: "web"}}}
	m.Must(state.CreateBuild{Build: api.Build{ID: id, App: "shop"}}, state.EndBuild{Build: id, Release: r})
}

// deploy deploys any release, or a copy of one, as a rollback or a changed variable does.
func (m *model) deploy(t *rapid.T) {
	r := *rapid.SampledFrom(slices.Collect(m.View().Releases("shop"))).Draw(t, "release")
	if rapid.Bool().Draw(t, "copy") {
		r.ID = api.ReleaseID(fmt.Sprint("R", m.View().Index()))
		m.Must(state.CreateRelease{Release: r})
	}
	id := api.DeploymentID(fmt.Sprint("D", m.View().Index()))
	status := rapid.SampledFrom([]api.DeploymentStatus{api.DeploySucceeded, api.DeployFailed}).Draw(t, "status")
	m.Must(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: r.ID}})
	m.reclaimReleases(t)
	m.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: id, Status: status}})
	if status == api.DeploySucceeded && r.ID != m.active {
		m.active, m.previous = r.ID, m.active
	}
}

func (m *model) reclaimReleases(t *rapid.T) {
	for b := range m.View().Builds("shop") {
		m.Try(state.Reclaim{App: "shop", Build: b.ID})
	}
	v := m.View()
	for _, id := range []api.ReleaseID{m.active, m.previous} {
		if _, ok := v.Release(id); !ok && id != "" {
			t.Fatalf("release %s is gone; %s is active, after %s", id, m.active, m.previous)
		}
	}
	for r := range v.Releases("shop") {
		if _, ok := v.Build(r.Build); !ok {
			t.Fatalf("release %s has lost its build", r.ID)
		}
	}
}

func (m *model) backUp(t *rapid.T) {
	id := api.BackupID(fmt.Sprint("K", m.View().Index()))
	b := api.Backup{ID: id, App: "shop", Resource: "db", Status: api.BackupRunning, Created: m.Now}
	m.Must(state.PutBackup{Backup: b})
	b.Digest = string(id)
	b.Status = rapid.SampledFrom([]api.BackupStatus{api.BackupProved, api.BackupUntried}).Draw(t, "status")
	b.Elsewhere = rapid.SampledFrom([]string{"", "bucket"}).Draw(t, "elsewhere")
	m.Must(state.PutBackup{Backup: b})
	if b.Status == api.BackupProved {
		m.backups = nil
	}
	m.backups = append(m.backups, id)
}

func (m *model) reclaimBackups(t *rapid.T) {
	for _, b := range m.View().Backups("shop", "") {
		cmd := state.Reclaim{App: "shop", Backup: b.ID}
		if a, _ := m.View().App("shop"); m.View().Spare(a, m.Now)[cmd] && b.Elsewhere == "" {
			t.Fatalf("the leader would delete the only copy of backup %s", b.ID)
		}
		result := m.Try(cmd)
		after, exists := m.View().Backup(state.BackupName(b))
		local := exists && !after.OnlyInBucket()
		switch {
		case local != (slices.Contains(m.backups, b.ID) || b.Elsewhere == ""):
			t.Fatalf("backup %s is on the servers: %v; they must keep %v", b.ID, local, m.backups)
		case b.Elsewhere != "" && !exists:
			t.Fatalf("the bucket loses backup %s", b.ID)
		case result.Err == nil && len(result.Events) == 0:
			t.Fatalf("nobody is told of backup %s", b.ID)
		}
	}
}

func TestWhatIsNeededIsNeverReclaimed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{Rack: statetest.NewWith(t, statetest.Options{Tick: time.Hour, Actor: "rack"})}
		m.Must(state.CreateApp{App: api.App{Name: "shop"}})
		m.build(t)
		t.Repeat(map[string]func(*rapid.T){
			"build": m.build, "deploy": m.deploy, "reclaim releases": m.reclaimReleases,
			"back up": m.backUp, "reclaim backups": m.reclaimBackups,
		})
	})
}

// TestOnlyVersion05ReclaimsVolumeBackups: its commands must replay, but this version neither proposes nor accepts them.
func TestOnlyVersion05ReclaimsVolumeBackups(t *testing.T) {
	for format, want := range map[uint32]int{state.FormatV05: 1, state.FormatNewest: 3} {
		r := statetest.NewWith(t, statetest.Options{Tick: time.Hour, Format: format})
		spec := api.ServiceSpec{Name: "resource-db", Resource: "postgres"}
		spec.Volumes = []api.Volume{{Name: "data", Path: "/data"}}
		r.Must(state.CreateApp{App: api.App{Name: "shop"}},
			state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
			state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
			state.BeginRestore{ // the shortest way to a volume
				Key: api.ServiceKey{App: "shop", Service: spec.Name}, Point: &api.Point{Base: "K0"},
				Suffix: "abcdefghij",
			})
		volume := r.View().Volumes("shop")[0].ID
		ids := []api.BackupID{"K1", "K2", "K3"}
		for _, id := range ids {
			b := api.VolumeBackup{ID: id, Status: api.BackupProved, Created: r.Now}
			r.Must(state.EndVolumeBackup{App: "shop", Volume: volume, Backup: b})
		}
		a, _ := r.View().App("shop")
		if spare := r.View().Spare(a, r.Now); len(spare) > 0 {
			t.Errorf("format %d: the leader would delete %v", format, spare)
		}
		for _, id := range ids {
			r.Try(state.Reclaim{App: "shop", Volume: volume, Backup: id})
		}
		if left := r.View().Volumes("shop")[0].Backups; len(left) != want || left[0].ID != "K3" {
			t.Errorf("format %d: %+v is left", format, left)
		}
	}
}
