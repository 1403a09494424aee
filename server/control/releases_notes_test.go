package control_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// TestADeployTellsWhatTheRackLeavesOut: if a manifest asks for something that the rack does not do, the notes of the
// release and `slipway why` say so.
func TestADeployTellsWhatTheRackLeavesOut(t *testing.T) {
	r, s := newRacingStore(t)
	text := "resources:\n  database:\n    type: postgres\nservices:\n  web:\n    image: x\n    resources: [database]\n    keda: {}\n" +
		"    scale: {count: 1-2, targets: {queries: [{query: \"sum(jobs\", value: 1}]}}\n" +
		"timers:\n  clean:\n    schedule: \"0 3 * * *\"\n    command: x\n    service: web\n"
	r.Must(state.CreateRelease{Release: api.Release{
		ID: "R1", App: "shop", Build: "B", Manifest: text, Services: []api.ServiceSpec{{Name: "web", Image: "x"}},
	}})
	want := []string{
		"service web uses resource database, which the rack does not run, and has no URL for it; run: slipway env set DATABASE_URL=...",
		"resources.database has no effect yet",
		`line 8: unknown key "keda" in services.web is ignored; it belongs under scale`,
		`service web does not follow the target "sum(jobs", which is no PromQL: 1:9: parse error: unclosed left parenthesis`,
		"timer clean does not run yet: this release is older than the rack's support for timers; deploy again",
	}
	info, err := s.GetRelease(t.Context(), &pb.ObjectRequest{App: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(info.Notes, want) {
		t.Errorf("the release has the notes %q", info.Notes)
	}
	if _, err := s.Promote(t.Context(), &pb.ObjectRequest{App: "shop"}); err == nil || !strings.Contains(err.Error(), want[0]) {
		t.Errorf("a service that would look for its database in vain is deployed: %v", err)
	}
	// If a release already runs without a URL, it can be deployed again: its service evidently does not need the resource.
	r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}})
	if _, err := s.Promote(t.Context(), &pb.ObjectRequest{App: "shop"}); err != nil {
		t.Fatal(err)
	}
	why, err := s.GetWhy(t.Context(), &pb.ObjectRequest{App: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	for _, note := range want {
		if !slices.ContainsFunc(why.Causes, func(c api.Cause) bool { return c.Text == note }) {
			t.Errorf("why does not say %q: %+v", note, why.Causes)
		}
	}
	if err := set(s, t.Context(), "DATABASE_URL", "postgres://db.example/shop", ""); err != nil {
		t.Fatal(err)
	}
	info, err = s.GetRelease(t.Context(), &pb.ObjectRequest{App: "shop"})
	if err != nil || !slices.Equal(info.Notes, want[2:4]) { // the new release also has the timer
		t.Errorf("with a URL the notes are %q, %v", info.Notes, err)
	}
	// In Convox v3, every service gets all variables. So a note lists those that no service gets here.
	if err := set(s, t.Context(), "MAIL_KEY", "secret", ""); err != nil {
		t.Fatal(err)
	}
	info, err = s.GetRelease(t.Context(), &pb.ObjectRequest{App: "shop"})
	if err != nil || !slices.ContainsFunc(info.Notes, func(n string) bool {
		return strings.HasPrefix(n, "no service gets MAIL_KEY: ")
	}) {
		t.Errorf("with a variable that no service declares the notes are %q, %v", info.Notes, err)
	}
}

// TestAReleaseOfBeforeSaysWhatItLacks: a release that an older version has created lacks the features that this version
// did not have. Its notes say so, and the next release has them.
func TestAReleaseOfBeforeSaysWhatItLacks(t *testing.T) {
	r, s := newRacingStore(t)
	images := map[api.ServiceName]api.Image{"web": {Digest: "sha256:1"}}
	const text = `
services:
  web:
    image: x
    secrets: [TOKEN]
    initContainer: {command: x}
    lifecycle: {preStop: x}
    volumeOptions: [{emptyDir: {id: a, mountPath: /a}}]
`
	r.addBuild("B1", text, images)
	lacking := func(id api.ReleaseID) bool {
		t.Helper()
		info, err := s.GetRelease(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(id)})
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(info.Notes, func(n string) bool {
			return strings.HasPrefix(n, "service web starts without configs and secrets as files, some of its volumeOptions, lifecycle, initContainer, which ")
		})
	}
	const before = "ROLD"
	r.Must(state.CreateRelease{Release: api.Release{
		ID: before, App: "shop", Build: "B1", Manifest: text, Services: []api.ServiceSpec{{Name: "web"}},
	}})
	if !lacking(before) {
		t.Error("a release of before does not say what it lacks")
	}
	after := r.release(s, "B1", "TOKEN", "2")
	if spec, _ := r.View().Spec(after, "web"); spec == nil || len(spec.Files) != 1 || len(spec.Mounts) != 1 || len(spec.Moments) != 1 || spec.InitContainer == nil {
		t.Errorf("after the upgrade the service is %+v", spec)
	}
	if lacking(after) || !lacking(before) {
		t.Error("after the upgrade the notes are those of the other release")
	}
}

// TestASlipOfThePenRefusesNewBuilds: an app that runs with one keeps running, and can still get variables.
func TestASlipOfThePenRefusesNewBuilds(t *testing.T) {
	const text = "resources:\n  db: {type: POSTGRES}\nservices:\n  web: {image: app}\n"
	r, s := newRacingStore(t)
	refused := func(text, want string) {
		t.Helper()
		_, err := s.CreateBuild(t.Context(), &pb.CreateBuildRequest{App: "shop", Manifest: text})
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
	refused(text, `did you mean "postgres"`)
	refused(strings.Replace(text, "POSTGRES", "postgresql", 1), `did you mean "postgres"`)
	refused("services: {web: {image: app, intenal: true}}", `did you mean "internal"`)
	refused("services: {web: {image: app, volume: [/data]}}", `did you mean "volumes"`)
	refused("services: {web: {image: app, ownedBy: finance}}", "")

	r.Must(state.CreateBuild{Build: api.Build{ID: "B", App: "shop", Manifest: text}})
	r.Must(state.EndBuild{Build: "B", Release: &api.Release{
		ID: "R1", App: "shop", Build: "B", Manifest: text, Services: []api.ServiceSpec{{Name: "web", Image: "app"}},
	}})
	r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}})
	if err := set(s, t.Context(), "A", "1", ""); err != nil {
		t.Errorf("an app that runs with it: %v", err)
	}
	refused(text, `did you mean "postgres"`)
}
