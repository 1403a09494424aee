package releases

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// plannedApp is the app shop in a state without steps.
type plannedApp struct {
	*statetest.Rack
	pulls []api.Pull // of the next build
}

func newPlannedApp(t rapid.TB, a api.App) *plannedApp {
	p := &plannedApp{Rack: statetest.NewWith(t, statetest.Options{Tick: time.Second})}
	a.Name = "shop"
	p.Must(state.CreateApp{App: a},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 1, Memory: 1}}})
	return p
}

// build stores a release whose services all have the image with a digest.
func (p *plannedApp) build(digest string, specs ...api.ServiceSpec) Candidate {
	r := &api.Release{
		ID: api.ReleaseID(fmt.Sprint("R", p.View().Index())), Build: api.BuildID(fmt.Sprint("B", p.View().Index())), App: "shop",
		Services: specs, ServiceDigests: map[api.ServiceName]string{},
	}
	images := map[api.ServiceName]api.Image{}
	for _, spec := range specs {
		images[spec.Name] = api.Image{Digest: digest}
		r.ServiceDigests[spec.Name] = fmt.Sprint(spec.Environment)
	}
	p.Must(state.CreateBuild{Build: api.Build{ID: r.Build, App: "shop", Pulls: p.pulls}},
		state.EndBuild{Build: r.Build, Images: images, Release: r})
	r, _ = p.View().Release(r.ID)
	return Candidate{Release: r}
}

func (p *plannedApp) deployment(c Candidate) state.CreateDeployment {
	id := c.Release.ID
	return state.CreateDeployment{
		Deployment: api.Deployment{ID: api.DeploymentID("D" + id), App: "shop", Release: id, Plan: Plan(p.View(), c)},
	}
}

// begin starts a deployment, and runs each service once so that its volumes have data.
func (p *plannedApp) begin(c Candidate) api.Deployment {
	cmd := p.deployment(c)
	cmd.Deployment.Status = api.DeployRunning
	p.Must(cmd, state.UpdateDeployment{Deployment: cmd.Deployment}) // skips its backups
	for _, spec := range c.Release.Services {
		key, id := api.ServiceKey{App: "shop", Service: spec.Name}, api.ProcessID(fmt.Sprint("p", p.View().Index()))
		report := func(s api.State) state.Command {
			return state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{id: {State: s, Started: time.Unix(1, 0)}})
		}
		group := api.Group{Key: key, Release: c.Release.ID, Copies: []api.Copy{{ID: id, Slot: 1, Node: "n1"}}}
		p.Must(state.SetWant{Key: key, Want: []api.Want{{Release: c.Release.ID, Count: 1}}},
			state.ApplyPlan{Place: []api.Group{group}}, report(api.StateRunning), report(api.StateExited))
	}
	return cmd.Deployment
}

func (p *plannedApp) deploy(c Candidate) *api.DeploymentPlan {
	d := p.begin(c)
	d.Status = api.DeploySucceeded
	p.Must(state.UpdateDeployment{Deployment: d})
	return d.Plan
}

func site(name api.ServiceName, volumes ...string) api.ServiceSpec {
	spec := api.ServiceSpec{Name: name, Image: "app:1", Port: api.Port{Number: 80}}
	for _, volume := range volumes {
		spec.Volumes = append(spec.Volumes, api.Volume{Name: volume, Path: "/" + volume})
	}
	return spec
}

func TestNoAnswerIsNotConsent(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.deploy(p.build("a", site("web", "data")))
	internal := site("web", "data")
	internal.Internal = true
	for want, spec := range map[string]api.ServiceSpec{
		"volume files of service web starts with the files":    site("web", "files"),
		"volume data of service site starts empty":             site("site", "data"),
		"leaves behind the data of volume data of service web": site("web"),
		"removes the app's last public service (web)":          internal,
		"": site("web", "data", "files"),
	} {
		for _, consent := range []api.Consent{"", "no", "0123456789abcdef01234567"} {
			plan, hold, err := Review(p.View(), p.build("a", spec), consent)
			if hold || plan.Confirmed || (err == nil) != (want == "") {
				t.Fatalf("%q with the consent %q: %+v, hold %t, %v", want, consent, plan, hold, err)
			}
			if err != nil && (api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), want) ||
				!strings.Contains(err.Error(), "--yes")) {
				t.Errorf("the refusal is %q, want %q and the flag", err, want)
			}
		}
	}
}

func TestUnmountingASharedVolumeNeedsConsent(t *testing.T) {
	sharing := func(name api.ServiceName, readOnly bool) api.ServiceSpec {
		spec := site(name, "data")
		spec.VolumeHome, spec.Volumes[0].Shared, spec.Volumes[0].ReadOnly = "web", true, readOnly
		return spec
	}
	web, worker, viewer := sharing("web", false), sharing("worker", false), sharing("viewer", true)
	p := newPlannedApp(t, api.App{})
	p.deploy(p.build("a", web, worker, viewer))
	for want, services := range map[string][]api.ServiceSpec{
		"unmounts volume data from service worker": {web, site("worker"), viewer},
		"": {web, site("viewer")}, // a service that is gone writes nothing
	} {
		if got := Plan(p.View(), p.build("a", services...)).Losses(); got != want {
			t.Errorf("the losses are %q, want %q", got, want)
		}
	}
}

func TestRollbackNeedsConsentOnlyIfItCouldHaveKeptData(t *testing.T) {
	for name, c := range map[string]struct {
		then, now []api.ServiceSpec
		refused   bool
	}{
		"an unmounted volume":  {[]api.ServiceSpec{site("web")}, []api.ServiceSpec{site("web", "data")}, true},
		"a service that goes":  {[]api.ServiceSpec{site("web")}, []api.ServiceSpec{site("web"), site("admin", "data")}, false},
		"no public service":    {[]api.ServiceSpec{{Name: "worker"}}, []api.ServiceSpec{site("web")}, false},
		"the data of the past": {[]api.ServiceSpec{site("web", "data")}, []api.ServiceSpec{siteWithOther()}, false},
	} {
		p := newPlannedApp(t, api.App{})
		old := p.build("a", c.then...)
		p.deploy(old)
		p.deploy(p.build("b", c.now...))
		for _, old.Back = range []bool{true, false} { // the Convox CLI rolls back with a promotion
			if plan, _, err := Review(p.View(), old, ""); !plan.Destructive() || (err != nil) != c.refused {
				t.Errorf("%s: %+v, %v", name, plan, err)
			}
		}
	}
}

// siteWithOther has another volume at the path of the volume data.
func siteWithOther() api.ServiceSpec {
	spec := site("web", "data")
	spec.Volumes[0].Name = "other"
	return spec
}

func TestPlanSaysWhyAnImageChanges(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	older := p.build("old", site("web"))
	p.deploy(p.build("a", site("web")))
	for i, c := range []struct {
		next Candidate
		want api.ImageChange
	}{
		{p.build("a", site("web")), ""},
		{p.build("b", site("web")), api.ImageFollowed},
		{older, api.ImageReplaced},
		{p.build("b", api.ServiceSpec{Name: "web", Image: "app:2"}), api.ImageReplaced},
		{p.build("b", api.ServiceSpec{Name: "web"}), api.ImageBuilt},
		{Candidate{Release: older.Release, Unbuilt: true}, api.ImageUnknown},
	} {
		if got := Plan(p.View(), c.next).Services[0].ImageChange; got != c.want {
			t.Errorf("case %d: %q, want %q", i, got, c.want)
		}
	}
}

func TestPlanSaysThatABaseImageHasMoved(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.pulls = []api.Pull{{Name: "node", Image: api.Image{Digest: "old"}}}
	p.deploy(p.build("a", api.ServiceSpec{Name: "web"}))
	for base, want := range map[string]api.ImageChange{"old": api.ImageBuilt, "new": api.ImageRebased} {
		p.pulls = []api.Pull{{Name: "node", Image: api.Image{Digest: base}}}
		next := p.build("b", api.ServiceSpec{Name: "web"})
		if got := Plan(p.View(), next).Services[0].ImageChange; got != want {
			t.Errorf("on the %s base image: %q, want %q", base, got, want)
		}
	}
}

func TestPlanIsAboutWhatRunsNow(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.deploy(p.build("a", site("web", "data")))
	next := p.build("a", site("web"))
	outdated := p.deployment(next)
	d := p.begin(p.build("a", site("web", "data"), site("admin", "files")))
	_, _, err := Review(p.View(), next, outdated.Deployment.Plan.Consent())
	if api.ReasonOf(err) != api.ReasonNeedsConsent || !strings.Contains(err.Error(), "files of service admin") {
		t.Errorf("an earlier consent covers the data of a deployment in progress: %v", err)
	}
	d.Status = api.DeploySucceeded
	p.Must(state.UpdateDeployment{Deployment: d})
	if err := p.Try(outdated).Err; err == nil || err.Code != api.CodeUnavailable {
		t.Errorf("a deployment with an outdated plan: %v", err)
	}
}

func TestAnUnsafeMigrationNeedsConsentWithoutASecondRehearsal(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.deploy(p.build("old", site("web")))
	migrating := site("web")
	migrating.Hooks = []api.Hook{api.HookBefore}
	unsafe := p.build("new", migrating)
	cmd := p.deployment(unsafe)
	cmd.Deployment.Rehearsal = RehearsalIf(true)
	p.Must(cmd, state.PutRehearsal{Deployment: cmd.Deployment.ID, Rehearsal: api.Rehearsal{
		Status: api.RehearsalFailed, Old: []api.OldService{{Service: "web", Health: api.HealthUnhealthy}},
	}}, state.UpdateDeployment{Deployment: api.Deployment{ID: cmd.Deployment.ID, Status: api.DeployFailed}})

	for name, c := range map[string]struct {
		next    Candidate
		refused bool
	}{
		"the same release":   {unsafe, true},
		"the same image":     {p.build("new", migrating), true},
		"a mended migration": {p.build("mended", migrating), false},
		"the running image":  {p.build("old", site("web")), false},
	} {
		if _, _, err := Review(p.View(), c.next, ""); (api.ReasonOf(err) == api.ReasonNeedsConsent) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPlanOfALockedPreviewNeedsConsent(t *testing.T) {
	p := newPlannedApp(t, api.App{Preview: &api.PreviewOf{}})
	p.deploy(p.build("a", site("web", "data")))
	p.Must(state.LockApp{App: "shop", Locked: true})
	if _, _, err := Review(p.View(), p.build("a", site("web")), ""); api.ReasonOf(err) != api.ReasonNeedsConsent {
		t.Errorf("without consent: %v", err)
	}
}

func TestPlanOfAPreviewNeedsNoConsent(t *testing.T) {
	p := newPlannedApp(t, api.App{Preview: &api.PreviewOf{}})
	p.deploy(p.build("a", site("web", "data")))
	if plan, hold, err := Review(p.View(), p.build("a", site("web")), api.ConsentHold); !plan.Destructive() || hold || err != nil {
		t.Errorf("%+v, hold %t, %v", plan, hold, err)
	}
}

// TestPlanProperties: a plan restarts what the rollout replaces, and no data goes out of use unless a plan said so.
func TestPlanProperties(t *testing.T) {
	service := rapid.Custom(func(t *rapid.T) api.ServiceSpec {
		some := rapid.SampledFrom([][]string{nil, {"a"}, {"b"}, {"a", "b"}})
		spec := site(rapid.SampledFrom([]api.ServiceName{"web", "admin"}).Draw(t, "name"), some.Draw(t, "volumes")...)
		spec.Environment = some.Draw(t, "variables")
		spec.Sticky = rapid.Bool().Draw(t, "sticky")
		return spec
	})
	services := rapid.SliceOfNDistinct(service, 1, 2, func(s api.ServiceSpec) api.ServiceName { return s.Name })
	rapid.Check(t, func(t *rapid.T) {
		p := newPlannedApp(t, api.App{})
		inUse := map[string]bool{} // each volume that has ever had data
		for range 6 {
			next := p.build(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "image"), services.Draw(t, "services")...)
			plan := p.deploy(next)
			for _, s := range plan.Services {
				if kept := s.Action == api.PlanKeep || s.Action == api.PlanUpdate; kept !=
					p.View().SameProcesses(plan.From, next.Release.ID, s.Service) {
					t.Fatalf("the rollout disagrees with %+v", s)
				}
			}
			for _, data := range plan.Data {
				inUse[string(data.Home)+"/"+data.Directory] = data.Action != api.PlanDetach
			}
			a, _ := p.View().App("shop")
			actual := map[string]bool{}
			for _, spec := range next.Release.Services {
				for _, volume := range spec.Volumes {
					actual[string(spec.Name)+"/"+volume.Name] = true
				}
			}
			for _, left := range p.View().LeftBehind(a) {
				actual[string(left.Home)+"/"+left.Directory] = false
			}
			if !maps.Equal(inUse, actual) {
				t.Fatalf("the plans add up to %v, and the app has %v", inUse, actual)
			}
		}
	})
}

func TestPlanShowsADefaultThatBecomesAReservation(t *testing.T) {
	sized := func(d api.Defaults) *api.ServiceSpec {
		spec := site("web")
		spec.Scale.Defaults = d
		return &spec
	}
	if got := changedSettings(sized(api.DefaultsBoth), sized(api.DefaultsCPU)); len(got) != 1 || got[0] != "scale" {
		t.Errorf("for a default that becomes a reservation, the changes are %q", got)
	}
}

func TestPlanSaysThatAProtectionIsRemoved(t *testing.T) {
	p, guarded := newPlannedApp(t, api.App{}), site("web")
	guarded.HTTP, guarded.Whitelist = &api.HTTP{Logins: []api.Login{{}}}, []string{"192.0.2.0/24"}
	open := p.build("sha256:1", site("web"))
	p.deploy(open)
	if got := p.deploy(p.build("sha256:1", guarded)).Lines()[0].Detail; got != "changed: http, whitelist" {
		t.Errorf("the plan that adds them says %q", got)
	}
	open.Back = true
	plan, _, err := Review(p.View(), open, api.ConsentAsk)
	want := "changed: http (removes the login), whitelist (removes the list of allowed addresses)"
	if got := plan.Lines()[0].Detail; err != nil || got != want {
		t.Errorf("the plan of the rollback says %q: %v", got, err)
	}
}
