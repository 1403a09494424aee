package control_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// addBuild stores a complete build of a manifest with the given images.
func (f *fixture) addBuild(id api.BuildID, text string, images map[api.ServiceName]api.Image) {
	f.t.Helper()
	f.Must(state.CreateBuild{Build: api.Build{ID: id, App: "shop", Manifest: text}})
	f.Must(state.EndBuild{Build: id, Images: images, Release: &api.Release{ID: api.ReleaseID("of" + id), App: "shop", Build: id, Manifest: text}})
}

// TestWhatAReleaseChanges: two releases are the same for a service if its processes would be the same. Then a
// deployment keeps these processes.
func TestWhatAReleaseChanges(t *testing.T) {
	const services = `
services:
  db:
    image: postgres
    environment: [PASSWORD=secret]
    scale: {count: 1, memory: 256}
  web:
    build: .
    port: 3000
    environment: [GREETING=hello]
    domain: %s
    scale: {count: %d, memory: 256}
  tagged:
    build: .
    command: sh -c 'exec bin/tagged --release $RELEASE'
  files:
    build: .
    configMounts: [{id: greeting, dir: /etc, filename: greeting}]
    secrets: [TOKEN]
configs:
  - {id: greeting, value: "hello ${WHO}"}
`
	images := func(db, web string) map[api.ServiceName]api.Image {
		return map[api.ServiceName]api.Image{"db": {Digest: "sha256:" + db}, "web": {Digest: "sha256:" + web}, "tagged": {Digest: "sha256:" + web}, "files": {Digest: "sha256:" + web}}
	}
	r, s := newRacingStore(t)
	r.addBuild("B1", fmt.Sprintf(services, "a.test", 1), images("1", "1"))
	r.addBuild("B2", fmt.Sprintf(services, "a.test", 1), images("1", "2"))
	r.addBuild("B3", fmt.Sprintf(services, "b.test", 3), images("1", "1"))
	r.addBuild("B4", fmt.Sprintf(services, "a.test", 1), images("2", "1"))
	r.release(s, "B1", "TOKEN", "t1")
	r.release(s, "B1", "WHO", "ann")
	first := r.release(s, "B1", "UNUSED", "1")
	for _, c := range []struct {
		what               string
		build, name, value string
		same               []api.ServiceName
	}{
		{"a variable that nobody gets", "B1", "UNUSED", "2", []api.ServiceName{"db", "files", "web"}},
		{"a variable of web", "B1", "GREETING", "welcome", []api.ServiceName{"db", "files"}},
		{"its default, given", "B1", "GREETING", "hello", []api.ServiceName{"db", "files", "web"}},
		{"another image of web", "B2", "UNUSED", "3", []api.ServiceName{"db"}},
		{"a domain and a count", "B3", "UNUSED", "4", []api.ServiceName{"db", "files", "web"}},
		{"another image of db", "B4", "UNUSED", "5", []api.ServiceName{"files", "web"}},
		{"a secret file", "B1", "TOKEN", "t2", []api.ServiceName{"db", "web"}},
		{"the secret of before", "B1", "TOKEN", "t1", []api.ServiceName{"db", "files", "web"}},
		{"a config", "B1", "WHO", "bob", []api.ServiceName{"db", "web"}},
		{"the config of before", "B1", "WHO", "ann", []api.ServiceName{"db", "files", "web"}},
		{"a secret of db", "B1", "PASSWORD", "other", []api.ServiceName{"files", "web"}},
	} {
		next := r.release(s, c.build, c.name, c.value)
		var same []api.ServiceName
		for _, service := range []api.ServiceName{"db", "files", "tagged", "web"} {
			if r.View().SameProcesses(first, next, service) {
				same = append(same, service)
			}
		}
		if !slices.Equal(same, c.same) {
			t.Errorf("%s: %v are the same, want %v", c.what, same, c.same)
		}
	}
	if _, err := s.Rollback(t.Context(), &pb.ObjectRequest{App: "shop"}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("a rollback with an empty release: %v", err)
	}
	back, err := s.Rollback(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(first)})
	if err != nil {
		t.Fatal(err)
	}
	if v := r.View(); !v.SameProcesses(first, back.Release, "db") || !v.SameProcesses(first, back.Release, "web") {
		t.Errorf("release %s goes back to %s, and is another one", back.Release, first)
	}
}

// release sets a variable, and returns the release that this creates with the given build.
func (r *racingStore) release(s *control.Server, build, name, value string) api.ReleaseID {
	r.t.Helper()
	info, err := s.SetEnv(r.t.Context(), &pb.SetEnvRequest{App: "shop", Build: build, Set: map[string]string{name: value}})
	if err != nil {
		r.t.Fatal(err)
	}
	return info.ID
}

// TestAKeptProcessSaysSo: a process that a deployment has kept is shown with its current release, and with the one that
// started it.
func TestAKeptProcessSaysSo(t *testing.T) {
	f := newFixture(t)
	spec := api.ServiceSpec{Name: "db", Scale: api.Scale{Count: 1}}
	for _, id := range []api.ReleaseID{"R1", "R2"} {
		f.Must(state.CreateRelease{Release: api.Release{
			ID: id, App: "shop", Services: []api.ServiceSpec{spec}, ServiceDigests: map[api.ServiceName]string{"db": "same"},
		}})
		d := api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id}
		f.Must(state.CreateDeployment{Deployment: d})
		if id == "R1" {
			key := api.ServiceKey{App: "shop", Service: "db"}
			f.Must(state.SetWant{Key: key, Want: []api.Want{{Release: id, Count: 1}}})
			f.Must(state.ApplyPlan{Place: []api.Group{{Key: key, Release: id, Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}})
		}
		d.Status = api.DeploySucceeded
		f.Must(state.UpdateDeployment{Deployment: d})
	}
	s := f.server(&caller{name: "ann"})
	for _, release := range []string{"", "R1", "R2"} {
		list, err := s.ListProcesses(t.Context(), &pb.ListProcessesRequest{App: "shop", Release: release})
		if err != nil {
			t.Fatal(err)
		}
		if len(list) != 1 || list[0].Release != "R2" || list[0].KeptFrom != "R1" {
			t.Errorf("processes of release %q: %+v, %v", release, list, err)
		}
	}
	d, err := s.GetWhy(t.Context(), &pb.ObjectRequest{App: "shop", Id: "p1"})
	if err != nil || !strings.Contains(fmt.Sprint(d), "was kept: nothing that affects it changed through release R2 (v2)") {
		t.Errorf("why: %+v, %v", d, err)
	}
}
