package control_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// addFinishedBuild adds a build whose process has succeeded.
func (r *racingStore) addFinishedBuild(app api.AppName, id api.BuildID, manifest string, services ...api.ServiceName) {
	r.t.Helper()
	b, p := api.Build{ID: id, App: app, Manifest: manifest}, api.ProcessID("p-"+id)
	images := map[api.ServiceName]api.Image{}
	for _, name := range services {
		spec := api.ServiceSpec{Name: name, Image: "x"}
		client := strings.HasSuffix(string(name), api.ClientImage)
		if strings.HasPrefix(string(name), "resource-") && !client {
			spec.Resource = "postgres"
		}
		b.Services = append(b.Services, spec)
		if client {
			continue // nobody could fetch it
		}
		images[name] = api.Image{Digest: "sha256:1"}
	}
	r.Must(state.CreateBuild{Build: b})
	r.Must(state.CreateProcess{Process: api.Process{ID: p, App: app, Service: "build", Kind: api.KindBuild, Build: id}})
	r.Must(state.StartBuild{Build: id, Process: p})
	r.Must(state.ApplyPlan{Assign: []api.Assign{{Process: p, Node: "n1"}}})
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{p: {State: api.StateExited, Images: images}}))
}

// runFinisher runs the finisher until builds have ended, and returns the last of them.
func (r *racingStore) runFinisher(s *control.Server, builds ...api.BuildID) (b *api.Build) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Parts().Builds.Run(ctx) }()
	v, err := r.View(), error(nil)
	for _, id := range builds {
		for b, _ = v.Build(id); err == nil && !b.Status.Ended(); b, _ = v.Build(id) {
			v, err = r.Next(ctx, v.Index())
		}
	}
	cancel()
	if err := <-ended; err != nil {
		r.t.Error(err)
	}
	return b
}

// TestABuildNeedsNoClientPrograms: without the image for the console of a resource at AWS, a build still becomes a release.
func TestABuildNeedsNoClientPrograms(t *testing.T) {
	r, s := newRacingStore(t)
	r.addFinishedBuild("shop", "B1", "services:\n  web:\n    image: x\n", "web", "resource-db"+api.ClientImage)
	if b := r.runFinisher(s, "B1"); b.Status != api.BuildComplete || b.Release == "" {
		t.Errorf("the build is %s: %s", b.Status, b.Failure)
	}
}

// tenTimes is a manifest with ten services that all contain the value of the variable LONG.
var tenTimes = func() string {
	text := "environment:\n  - LONG\nservices:\n"
	for i := range 10 {
		text += fmt.Sprintf("  s%d:\n    image: x\n    command: run ${LONG}\n", i)
	}
	return text
}()

// TestABuildThatIsTooLargeFailsAlone: a build whose release would be too large fails and says why. The builds of other
// apps continue.
func TestABuildThatIsTooLargeFailsAlone(t *testing.T) {
	r, s := newRacingStore(t)
	if err := set(s, t.Context(), "LONG", strings.Repeat("x", 60<<10), ""); err != nil {
		t.Fatal(err)
	}
	_, err := s.CreateBuild(t.Context(), &pb.CreateBuildRequest{App: "shop", Manifest: tenTimes})
	if api.CodeOf(err) != api.CodeExhausted || !strings.Contains(err.Error(), `the release of app "shop"`) {
		t.Errorf("the build is refused with: %v", err)
	}
	var services []api.ServiceName
	for i := range 10 {
		services = append(services, api.ServiceName(fmt.Sprint("s", i)))
	}
	r.addFinishedBuild("shop", "B1", tenTimes, services...) // the variable grew while it was built
	r.Must(state.CreateApp{App: api.App{Name: "other"}})
	r.addFinishedBuild("other", "B2", "services:\n  web:\n    image: x\n", "web")
	if b := r.runFinisher(s, "B1", "B2"); b.Status != api.BuildComplete {
		t.Errorf("the other app's build: %s %q", b.Status, b.Failure)
	}
	if b, _ := r.View().Build("B1"); b.Status != api.BuildFailed || !strings.Contains(b.Failure, "the limit is 512 KiB") {
		t.Errorf("the build that is too large: %s %q", b.Status, b.Failure)
	}
}

// TestBuildsOfAppsDoNotWaitForOneAnother: while the images of one app are slow to copy to other servers, the builds of
// other apps still end.
func TestBuildsOfAppsDoNotWaitForOneAnother(t *testing.T) {
	slow := make(chan struct{})
	r, s := newRacingStore(t, func(cfg *control.Config) {
		cfg.SpreadImage = func(ctx context.Context, app api.AppName, _ string) error {
			if app == "shop" {
				select {
				case <-slow:
				case <-ctx.Done():
				}
			}
			return nil
		}
	})
	manifest := "services:\n  web:\n    image: x\n"
	r.addFinishedBuild("shop", "B1", manifest, "web")
	r.Must(state.CreateApp{App: api.App{Name: "other"}})
	r.addFinishedBuild("other", "B2", manifest, "web")
	if b := r.runFinisher(s, "B2"); b.Status != api.BuildComplete {
		t.Errorf("the other app's build: %s %q", b.Status, b.Failure)
	}
	if b, _ := r.View().Build("B1"); b.Status.Ended() {
		t.Fatal("the slow build has ended: nothing was waited for")
	}
	close(slow)
	if b := r.runFinisher(s, "B1"); b.Status != api.BuildComplete {
		t.Errorf("the slow build: %s %q", b.Status, b.Failure)
	}
}
