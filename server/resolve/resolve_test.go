package resolve

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// rack is a state whose secrets are plain JSON. It has nothing at AWS.
type rack struct {
	*statetest.Rack
	Secrets
}

func (rack) Release(r *api.Release) (secrets api.ReleaseSecrets, err error) {
	err = json.Unmarshal(r.Sealed, &secrets)
	return Hosts(r, secrets), err
}

func (rack) Logins(r *api.VolumeRecord) (logins api.Logins, err error) {
	err = json.Unmarshal(r.Password.Sealed, &logins)
	return logins, err
}

// deploy creates an app, whose release has the name of the app as its ID.
func (r rack) deploy(app api.AppName, secrets api.ReleaseSecrets, services ...api.ServiceSpec) {
	sealed, _ := json.Marshal(secrets)
	d := api.Deployment{ID: api.DeploymentID(app), App: app, Release: api.ReleaseID(app)}
	r.Must(state.CreateApp{App: api.App{Name: app}}, state.CreateBuild{Build: api.Build{ID: api.BuildID(app), App: app}},
		state.CreateRelease{Release: api.Release{
			ID: d.Release, App: app, Build: api.BuildID(app), Services: services, Sealed: sealed,
		}},
		state.CreateDeployment{Deployment: d})
}

const storedURL = "postgres://app:0ld@resource-db:5432/app"

// newShop returns a rack with an app that has a database with a pooler and a changed password, and a mail provider.
func newShop(t *testing.T) rack {
	r := rack{Rack: statetest.New(t)}
	r.Must(state.RegisterNode{Node: api.Node{ID: "n1", Name: "n1", Capacity: api.Amount{CPU: 4000, Memory: api.GiB}}})
	r.deploy("shop", api.ReleaseSecrets{
		Placeholders: true,
		Services: map[api.ServiceName]api.ServiceSecrets{
			"web": {Env: map[string]string{
				"DB_URL": storedURL, "DB_DIRECT_URL": storedURL, "MAIL_URL": "smtp://provider.test",
				"ROLE": links.Placeholder("db", "USER", storedURL),
			}},
			"resource-db": {Env: map[string]string{"POSTGRES_USER": "app", "POSTGRES_PASSWORD": "0ld"}},
		},
		Mailless: &api.ReleaseSecrets{Env: map[string]string{"MAIL_URL": "smtp://resource-mail"}},
	}, api.ServiceSpec{Name: "web", Resources: []string{"db"}},
		api.ServiceSpec{Name: "resource-db", Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}},
		api.ServiceSpec{Name: "resource-db-pool", PoolerOf: "resource-db"})
	key := api.ServiceKey{App: "shop", Service: "resource-db"}
	first := manifest.FirstLogin("postgres", "0ld")
	logins, _ := json.Marshal(api.Logins{Old: first, New: manifest.NextLogin("postgres", first, "n3w")})
	r.Must(
		state.UpdateDeployment{Deployment: api.Deployment{
			ID: "shop", Status: api.DeploySucceeded, Receipt: &api.Receipt{Verified: true},
		}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "shop", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "shop", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
			"p1": {State: api.StateRunning, Started: time.Unix(1e9, 0), Health: api.HealthHealthy},
		}),
		state.BeginPassword{Key: key, Number: 1, Sealed: logins})
	r.Must(state.MovePassword{
		App: "shop", Volume: r.View().VolumesOf(key)[0].ID, Number: 1, From: api.PasswordAdding, To: api.PasswordRolling,
	})
	return r
}

func TestEachProcessGetsItsOwnViewOfALink(t *testing.T) {
	const direct = "postgres://app_alternate:n3w@resource-db:5432/app"
	pooled := strings.Replace(direct, "-db", "-db-pool", 1)
	rehearsal := &api.RunSpec{Rehearsal: &api.RehearsalRun{Role: api.RehearsesHook}}
	r := newShop(t)
	for name, c := range map[string]struct {
		process api.Process
		want    map[string]string
	}{
		"copy": {api.Process{Service: "web", Kind: api.KindService}, map[string]string{
			"DB_URL": pooled, "DB_DIRECT_URL": direct, "ROLE": "app_alternate", "MAIL_URL": "smtp://provider.test"}},
		"timer":   {api.Process{Service: "web", Kind: api.KindTimer}, map[string]string{"DB_URL": pooled}},
		"one-off": {api.Process{Service: "web", Kind: api.KindRun}, map[string]string{"DB_URL": direct, "TYPED": direct}},
		"rehearsal": {api.Process{Service: "web", Kind: api.KindRun, Run: rehearsal}, map[string]string{
			"DB_URL": "postgres://app:c0py@resource-db:5432/app", "ROLE": "app", "MAIL_URL": "smtp://resource-mail"}},
		"server": {api.Process{Service: "resource-db", Kind: api.KindService}, map[string]string{
			"POSTGRES_USER": "app", "POSTGRES_PASSWORD": "n3w"}},
		"pooler": {api.Process{Service: "resource-db-pool", Kind: api.KindService}, map[string]string{
			"POOL_PASSWORD": "n3w", "POOL_OTHER_SECRET": "0ld"}},
	} {
		v := r.View()
		c.process.App = "shop"
		start := Start{Process: &c.process, NoMail: c.process.Run != nil}
		start.App, _ = v.App("shop")
		start.Release, _ = v.Release("shop")
		start.Spec, _ = v.Spec("shop", c.process.Service)
		start.Task = func(*api.ReleaseSecrets) ([]string, map[string]string, error) {
			return []string{"psql", storedURL}, map[string]string{"TYPED": storedURL, api.RehearsalPassword: "c0py"}, nil
		}
		got, err := Process(v, r, start)
		if err != nil || strings.Contains(got.Command[1], "0ld") {
			t.Fatalf("the %s runs %q, %v", name, got.Command, err)
		}
		for variable, want := range c.want {
			if got.Env[variable] != want {
				t.Errorf("the %s has %s=%s, want %s", name, variable, got.Env[variable], want)
			}
		}
	}
}

func TestBothURLsHaveThePresentLogin(t *testing.T) {
	r := newShop(t)
	a, _ := r.View().App("shop")
	logins, err := LoginsFor(r.View(), r, a)
	info := api.ResourceInfo{URL: "postgres://app:0ld@db/app", ReadURL: "postgres://app:0ld@db-read/app"}
	logins.Describe(&info)
	if info.URL != "postgres://app_alternate:n3w@db/app" || info.ReadURL != "postgres://app_alternate:n3w@db-read/app" {
		t.Errorf("they are %s and %s, %v", info.URL, info.ReadURL, err)
	}
}

func TestOnlyTheHostsOfTheOwnerAreLinks(t *testing.T) {
	const others = " resource-db.shop.com resource-db.shopping my-resource-db.shop resource-other.shop web.shop"
	r := newShop(t)
	stored := api.ReleaseSecrets{
		Configs:  map[string]string{"ini": "hosts:\nresource-db-read.shop:5432" + others},
		Services: map[api.ServiceName]api.ServiceSecrets{"api": {Command: []string{"-h", "resource-db.shop"}}},
	}
	r.deploy("crm", stored, api.ServiceSpec{Name: "api"}, api.ServiceSpec{Name: "static"},
		api.ServiceSpec{Name: "web", Files: []api.File{{Config: "ini"}}})
	r.deploy("blog", api.ReleaseSecrets{Env: map[string]string{"OTHERS": others}}, api.ServiceSpec{Name: "web"})
	want := []state.ResourceUser{{
		App: "crm", Hosts: []string{"resource-db-read.shop", "resource-db.shop"}, Services: []api.ServiceName{"api", "web"},
	}}
	if got := Users(r.View(), r, "shop"); !reflect.DeepEqual(got, want) {
		t.Errorf("the users are %+v", got)
	}
	got := Hosts(&api.Release{Links: []api.ResourceLink{
		{Host: "resource-db-read.shop", App: "store"}, {Host: "resource-db.shop", App: "store"},
		{Host: "resource-db.store", App: "shop"}, // two apps have swapped their names
	}}, stored)
	if got.Configs["ini"] != "hosts:\nresource-db-read.store:5432"+others ||
		got.Services["api"].Command[1] != "resource-db.store" || stored.Services["api"].Command[1] != "resource-db.shop" {
		t.Errorf("%+v becomes %+v", stored, got)
	}
}
