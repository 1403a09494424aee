package control_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
	"slipway/server/releases"
)

// appModel is an app, and the state that it should have after the changes of its users.
type appModel struct {
	r *racingStore
	s *control.Server
	n int

	promoted map[api.BuildID]bool // builds that a user promoted, by name or with a deploy
	line     api.BuildID          // the one that was built or rolled back to last, unless it has failed
	vars     map[string]string    // the environment of the next release
}

// testingT is the part of testing.T and rapid.T that fails a test.
type testingT interface {
	Fatal(...any)
	Fatalf(string, ...any)
}

func newHistory(t *testing.T) *appModel {
	r, s := newRacingStore(t)
	return &appModel{r: r, s: s, promoted: map[api.BuildID]bool{}, vars: map[string]string{}}
}

// build creates a build and its release, and deploys it if promote is set.
func (h *appModel) build(t testingT, promote bool) {
	h.n++
	id := api.BuildID(fmt.Sprint("B", h.n))
	h.r.Must(state.CreateBuild{Build: api.Build{
		ID: id, App: "shop", Manifest: "services:\n  web:\n    image: x\n", Options: api.BuildOptions{Promote: promote},
		Services: []api.ServiceSpec{{Name: "web", Image: "x"}}, Images: map[api.ServiceName]api.Image{"web": {Digest: fmt.Sprint("sha256:", h.n)}},
	}})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	h.r.idle = func() {
		if b, _ := h.r.View().Build(id); b.Status.Ended() {
			cancel()
		}
	}
	if err := h.s.Parts().Builds.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if b, _ := h.r.View().Build(id); b.Status != api.BuildComplete {
		t.Fatalf("build %+v", b)
	}
	h.line, h.promoted[id] = id, promote
}

// set changes a variable, and promotes the new release if promote is set.
func (h *appModel) set(t testingT, r *pb.SetEnvRequest, promote bool) *api.Release {
	r.App = "shop"
	info, err := h.s.SetEnv(context.Background(), r)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(h.vars, r.GetSet())
	h.takeCompanions(t, r.GetSet())
	made, _ := h.r.View().Release(info.ID)
	d, any := h.r.View().Deployment(h.app().Deployment)
	if h.app().Release == "" && (!any || d.Status.Ended()) && promote {
		h.promoted[made.Build] = true // nothing runs yet, so this promotes the build as well
	}
	if promote && made.Build != "" {
		h.promote(t, made.ID)
	}
	return made
}

// takeCompanions accepts the values that have come back with a change, if it corrects a deployment that had them.
func (h *appModel) takeCompanions(t testingT, set map[string]string) {
	next := h.env(t, "")
	for d := range h.r.View().Deployments("shop") {
		if d.Status == api.DeploySucceeded || d.Previous == "" {
			continue
		}
		tried, before := h.env(t, d.Release), h.env(t, d.Previous)
		for name, value := range set {
			old, had := before[name]
			failed, has := tried[name]
			if (old != failed || had != has) && (value != failed || !has) {
				maps.DeleteFunc(tried, func(other, v string) bool { now, is := next[other]; return !is || now != v })
				maps.Copy(h.vars, tried)
			}
		}
	}
}

func (h *appModel) promote(t testingT, id api.ReleaseID) {
	if _, err := h.s.Promote(context.Background(), &pb.ObjectRequest{App: "shop", Id: string(id)}); err != nil {
		t.Fatal(err)
	}
}

func (h *appModel) app() *api.App {
	a, _ := h.r.View().App("shop")
	return a
}

func (h *appModel) newest() *api.Release {
	for r := range h.r.View().Releases("shop") {
		return r
	}
	return nil
}

// env returns the environment of a release; "" means the newest one.
func (h *appModel) env(t testingT, release api.ReleaseID) map[string]string {
	got, err := h.s.GetEnv(context.Background(), &pb.ObjectRequest{App: "shop", Id: string(release)})
	if err != nil {
		t.Fatal(err)
	}
	return got.GetEnv()
}

// end ends the deployment in progress, if there is one.
func (h *appModel) end(status api.DeploymentStatus) {
	if d, ok := h.r.View().Deployment(h.app().Deployment); ok && !d.Status.Ended() {
		h.r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: d.ID, Status: status}})
	}
}

// next returns the build and the variables that the next release starts from.
func (h *appModel) next(t testingT) (api.BuildID, map[string]string) {
	info, err := h.s.GetRelease(context.Background(), &pb.ObjectRequest{App: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	if info.Next != nil {
		return info.Next.Build, h.env(t, "")
	}
	return info.Build, h.env(t, "")
}

// abandons calls end, which ends the deployment in progress without success. The app may then lose that deployment's
// build, and values that did not go live, but nothing else.
func (h *appModel) abandons(t testingT, end func()) {
	d, ok := h.r.View().Deployment(h.app().Deployment)
	end()
	v := h.r.View()
	live, isLive := v.Release(h.app().Release)
	if !ok || d.Status.Ended() || !isLive {
		return
	}
	build, vars := h.next(t)
	tried, _ := v.Release(d.Release)
	if h.line == tried.Build {
		h.line = live.Build
	}
	if h.line != build && !h.promoted[h.line] {
		t.Fatalf("build %s was never tried, and the next release has %s", h.line, build)
	}
	ofLive, ofTried := h.env(t, live.ID), h.env(t, tried.ID)
	for _, name := range []string{"A", "B", "C"} {
		failed := h.vars[name] == ofTried[name] && ofTried[name] != ofLive[name]
		if failed && tried.Build == live.Build && vars[name] != ofLive[name] {
			t.Fatalf("%s=%s has failed, and the next release has it", name, vars[name])
		}
		if vars[name] != h.vars[name] && (vars[name] != ofLive[name] || !h.wasTried(t, name)) {
			t.Fatalf("%s=%s is lost: the next release has %v", name, h.vars[name], vars)
		}
	}
	h.line, h.vars = build, map[string]string{}
	maps.Copy(h.vars, vars)
}

// wasTried reports whether a deployment that did not go live had the current value of a variable.
func (h *appModel) wasTried(t testingT, name string) bool {
	for d := range h.r.View().Deployments("shop") {
		if d.Status.Ended() && d.Status != api.DeploySucceeded && h.env(t, d.Release)[name] == h.vars[name] {
			return true
		}
	}
	return false
}

// check checks what must be true after any action of a user.
func (h *appModel) check(t testingT) {
	v, a := h.r.View(), h.app()
	if r, ok := v.Release(a.Release); ok && !h.promoted[r.Build] {
		t.Fatalf("build %s runs and nobody promoted it", r.Build)
	}
	if d, ok := v.Deployment(a.Deployment); ok {
		if r, _ := v.Release(d.Release); !h.promoted[r.Build] {
			t.Fatalf("build %s is deployed and nobody promoted it", r.Build)
		}
	}
	if h.newest() == nil {
		return
	}
	if build, vars := h.next(t); build != h.line || !maps.Equal(vars, h.vars) {
		t.Fatalf("the next release has build %s and the environment %v, want %s and %v", build, vars, h.line, h.vars)
	}
}

// TestOnlyWhatWasPromotedRuns: in whatever order users act, only builds run that someone promoted by name or with a
// deploy. A newer build keeps waiting, and a variable that was set is lost only if it has failed to deploy.
func TestOnlyWhatWasPromotedRuns(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		h := newHistory(t)
		variable := func(t *rapid.T) map[string]string {
			return map[string]string{rapid.SampledFrom([]string{"A", "B", "C"}).Draw(t, "name"): rapid.SampledFrom([]string{"", "1", "2"}).Draw(t, "value")}
		}
		rt.Repeat(map[string]func(*rapid.T){
			"build":             func(t *rapid.T) { h.build(t, false) },
			"deploy":            func(t *rapid.T) { h.build(t, true) },
			"env set":           func(t *rapid.T) { h.set(t, &pb.SetEnvRequest{Set: variable(t), Parent: "newest"}, false) },
			"env set --promote": func(t *rapid.T) { h.set(t, &pb.SetEnvRequest{Set: variable(t)}, true) },
			"env set --promote --release of the active one": func(t *rapid.T) {
				if active := h.app().Release; active != "" {
					h.set(t, &pb.SetEnvRequest{Set: variable(t), Parent: string(active)}, true)
				}
			},
			"promote": func(t *rapid.T) {
				if r := h.newest(); r != nil && r.Build != "" {
					if releases.HasFailed(h.r.View(), r) { // the user tries it again
						h.line, h.vars = r.Build, h.env(t, r.ID)
					}
					h.promoted[h.line] = true
					h.promote(t, r.ID)
				}
			},
			"rollback": func(t *rapid.T) {
				if active := h.app().Release; active != "" {
					h.abandons(t, func() {
						if _, err := h.s.Rollback(context.Background(), &pb.ObjectRequest{App: "shop", Id: string(active)}); err != nil {
							t.Fatal(err)
						}
					})
				}
			},
			"success": func(*rapid.T) { h.end(api.DeploySucceeded) },
			"failure": func(t *rapid.T) { h.abandons(t, func() { h.end(api.DeployFailed) }) },
			"":        func(t *rapid.T) { h.check(t) },
		})
	})
}

// TestEnvSetPromotesTheBuildThatRuns: when a user sets a variable and promotes it, the build that runs stays the same,
// even if there are newer ones. The newest build waits in a release of its own, which has the variable too. If the user
// names a release, the new one has the build of that release.
func TestEnvSetPromotesTheBuildThatRuns(t *testing.T) {
	h := newHistory(t)
	h.build(t, true)
	h.end(api.DeploySucceeded)
	h.build(t, true)
	h.end(api.DeployFailed)
	h.build(t, false)
	one := h.set(t, &pb.SetEnvRequest{Set: map[string]string{"A": "1"}}, true)
	h.end(api.DeploySucceeded)
	next := h.newest()
	if one.Build != "B1" || next.Build != "B3" || next.Description != "env add:A, with the build of v3" {
		t.Errorf("build %s runs; %s waits: %s", one.Build, next.Build, next.Description)
	}
	if got := h.env(t, next.ID); got["A"] != "1" {
		t.Errorf("what waits has the environment %v", got)
	}
	if err := set(h.s, t.Context(), "B", "1", string(one.ID)); err != nil {
		t.Errorf("a change of the release that was made last: %v", err)
	}
	two := h.set(t, &pb.SetEnvRequest{Set: map[string]string{"A": "2"}, Parent: "v2"}, false)
	if got := h.env(t, two.ID); two.Build != "B2" || !maps.Equal(got, map[string]string{"A": "2"}) || two.Description != "env add:A, from v2" {
		t.Errorf("from v2 came build %s with %v: %s", two.Build, got, two.Description)
	}
	if got := h.env(t, ""); h.newest().Build != "B3" || !maps.Equal(got, map[string]string{"A": "2", "B": "1"}) {
		t.Errorf("the newest has build %s with %v", h.newest().Build, got)
	}
}

func TestAVariableCannotReferToAnAddressThatIsNotFilledIn(t *testing.T) {
	r := newVolumeRack(t)
	r.passes("the deployment", r.deploy(`docker: {}, environment: ["LINK="]`))
	r.passes("an address of the app", set(r.s, t.Context(), "LINK", "${SERVICE_URL_WEB}/in", ""))
	err := set(r.s, t.Context(), "LINK", "${SERVICE_URL_NOBODY}/in", "")
	if err == nil || !strings.Contains(err.Error(), "the address in LINK is not filled in") {
		t.Errorf("an address of no service: %v", err)
	}
}

// TestAFailedReleaseThatIsTriedAgainKeepsItsChanges: what was saved in between does not undo them.
func TestAFailedReleaseThatIsTriedAgainKeepsItsChanges(t *testing.T) {
	h := newHistory(t)
	h.build(t, true)
	h.end(api.DeploySucceeded)
	failed := h.set(t, &pb.SetEnvRequest{Set: map[string]string{"A": "1"}}, true)
	h.end(api.DeployFailed)
	h.set(t, &pb.SetEnvRequest{Set: map[string]string{"B": "2"}, Parent: "newest"}, false)
	for _, try := range []struct {
		ends api.DeploymentStatus
		want map[string]string
	}{
		{api.DeployFailed, map[string]string{"B": "2"}},
		{api.DeploySucceeded, map[string]string{"A": "1", "B": "2"}},
	} {
		h.promote(t, failed.ID)
		h.end(try.ends)
		if got := h.env(t, ""); !maps.Equal(got, try.want) {
			t.Errorf("when it has %s, the next release has %v, want %v", try.ends, got, try.want)
		}
	}
}
