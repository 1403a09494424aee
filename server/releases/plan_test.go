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

func TestPlanNotes(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.deploy(p.build("a", site("web", "data")))
	internal := site("web", "data")
	internal.Internal = true
	for want, spec := range map[string]api.ServiceSpec{
		"volume files of service web starts empty":             site("web", "files"),
		"volume data of service site starts empty":             site("site", "data"),
		"leaves behind the data of volume data of service web": site("web"),
		"removes the app's last public service (web)":          internal,
		"": site("web", "data", "files"),
	} {
		got := strings.Join(planNotes(p.View(), p.build("a", spec).Release), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("the notes are %q, want %q", got, want)
		}
	}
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
