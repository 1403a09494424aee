package reclaim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
)

// model is an app whose rack tries to reclaim everything, with its own record of what must stay.
type model struct {
	t     *rapid.T
	state *state.State
	index uint64
	now   time.Time

	active, previous api.ReleaseID
	// backups are the newest proved one and those after it.
	backups []api.BackupID
}

func (m *model) try(cmd state.Command) state.Result {
	m.index++
	m.now = m.now.Add(time.Hour)
	return m.state.Apply(m.index, state.Entry{At: m.now, Actor: "rack", Command: cmd})
}

func (m *model) apply(cmds ...state.Command) {
	for _, cmd := range cmds {
		if err := m.try(cmd).Err; err != nil {
			m.t.Fatalf("%s: %v", cmd.Type(), err)
		}
	}
}

func (m *model) build(*rapid.T) {
	id := api.BuildID(fmt.Sprint("B", m.index))
	r := &api.Release{ID: api.ReleaseID("R" + id), App: "shop", Build: id, Services: []api.ServiceSpec{{Name: "web"}}}
	m.apply(state.CreateBuild{Build: api.Build{ID: id, App: "shop"}}, state.EndBuild{Build: id, Release: r})
}

// deploy deploys any release, or a copy of one, as a rollback or a changed variable does.
func (m *model) deploy(t *rapid.T) {
	r := *rapid.SampledFrom(slices.Collect(m.state.View().Releases("shop"))).Draw(t, "release")
	if rapid.Bool().Draw(t, "copy") {
		r.ID = api.ReleaseID(fmt.Sprint("R", m.index))
		m.apply(state.CreateRelease{Release: r})
	}
	id := api.DeploymentID(fmt.Sprint("D", m.index))
	status := rapid.SampledFrom([]api.DeploymentStatus{api.DeploySucceeded, api.DeployFailed}).Draw(t, "status")
	m.apply(state.CreateDeployment{Deployment: api.Deployment{ID: id, App: "shop", Release: r.ID}})
	m.reclaimReleases(t)
	m.apply(state.UpdateDeployment{Deployment: api.Deployment{ID: id, Status: status}})
	if status == api.DeploySucceeded && r.ID != m.active {
		m.active, m.previous = r.ID, m.active
	}
}

func (m *model) reclaimReleases(t *rapid.T) {
	for b := range m.state.View().Builds("shop") {
		m.try(state.Reclaim{App: "shop", Build: b.ID})
	}
	v := m.state.View()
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
	id := api.BackupID(fmt.Sprint("K", m.index))
	b := api.Backup{ID: id, App: "shop", Resource: "db", Status: api.BackupRunning, Created: m.now}
	m.apply(state.PutBackup{Backup: b})
	b.Digest = string(id)
	b.Status = rapid.SampledFrom([]api.BackupStatus{api.BackupProved, api.BackupUntried}).Draw(t, "status")
	b.Elsewhere = rapid.SampledFrom([]string{"", "bucket"}).Draw(t, "elsewhere")
	m.apply(state.PutBackup{Backup: b})
	if b.Status == api.BackupProved {
		m.backups = nil
	}
	m.backups = append(m.backups, id)
}

func (m *model) reclaimBackups(t *rapid.T) {
	for _, b := range m.state.View().Backups("shop", "") {
		result := m.try(state.Reclaim{App: "shop", Backup: b.ID})
		after, exists := m.state.View().Backup(state.BackupName(b))
		local := exists && !after.OnlyInBucket()
		switch {
		case local != slices.Contains(m.backups, b.ID):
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
		m := &model{t: t, state: state.New(), now: time.Unix(1e9, 0)}
		m.apply(state.RaiseFormat{To: state.FormatV05}, state.CreateApp{App: api.App{Name: "shop"}})
		m.build(t)
		t.Repeat(map[string]func(*rapid.T){
			"build": m.build, "deploy": m.deploy, "reclaim releases": m.reclaimReleases,
			"back up": m.backUp, "reclaim backups": m.reclaimBackups,
		})
	})
}
