package dispatch

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// TestNewValuesReachTheNextCopy: copies get what AWS has told last about a reference, also if one was assigned a moment
// before.
func TestNewValuesReachTheNextCopy(t *testing.T) {
	s := statetest.New(t)
	spec := api.ServiceSpec{Name: "web", Files: []api.File{{Path: "/run/secrets/TOKEN", Secret: "TOKEN"}}}
	s.Must(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}})
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	s.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}})
	cache := new(assignmentCache)
	for version, value := range []string{"one", "two"} {
		s.Must(state.PutValues{App: "shop", Born: s.Now, Was: uint64(version), Sealed: []byte(`{"mine": "` + value + `", "t0ken": "file ` + value + `"}`)})
		doc, err := cache.appendAssignment(nil, s.View(), &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: "web", Release: "R1"}, plain{})
		if err != nil {
			t.Fatal(err)
		}
		a, err := pb.Unmarshal[api.Assignment](doc)
		if err != nil || a.Env["SLIPWAY_HOST_PORT_81"] != value || a.Secrets["TOKEN"] != "file "+value {
			t.Errorf("with %s, the copy gets %q and %q, %v", value, a.Env, a.Secrets, err)
		}
	}
}

// TestSharesOfFileSystems: a service that mounts a file system by the name of its resource waits for AWS, and gets its
// address. Other NFS servers stay as they are.
func TestSharesOfFileSystems(t *testing.T) {
	s := statetest.New(t)
	mounts := []api.Mount{{ID: "a", Path: "/data", Share: "files:/shop"}, {ID: "b", Path: "/other", Share: "nfs.test:/"}, {ID: "c", Path: "/tmp"}}
	spec := api.ServiceSpec{Name: "web", Mounts: mounts, InitContainer: &api.InitContainer{Mounts: mounts[:1]}}
	release := api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}, Managed: map[api.ResourceName]map[string]string{"files": {"type": "efs"}}}
	s.Must(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}})
	s.Must(state.CreateApp{App: api.App{Name: "shop"}})
	s.Must(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}})
	s.Must(state.CreateRelease{Release: release})
	a, _ := s.View().App("shop")
	if why := steps.Awaited(s.View(), a, "R1", &spec); why != "files: AWS is asked for it in a moment" {
		t.Errorf("before, the service waits for %q", why)
	}
	one := &state.ManagedResource{Born: a.Created, Resource: managed.Resource{App: "shop", Name: "files", Type: "efs"}}
	s.Must(state.MoveResource{ID: "slipway-shop-files-a", To: managed.Creating, New: one})
	s.Must(state.MoveResource{ID: "slipway-shop-files-a", From: managed.Creating, To: managed.Ready, Address: "nfs://fs-1.efs.test:2049/"})
	if why := steps.Awaited(s.View(), a, "R1", &spec); why != "" {
		t.Errorf("after, the service waits for %q", why)
	}
	got, err := assignment(s.View(), &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: "web", Release: "R1"}, plain{})
	if err != nil || got.Spec.Mounts[0].Share != "fs-1.efs.test:/shop" || got.Spec.Mounts[1] != mounts[1] || got.Spec.Mounts[2] != mounts[2] ||
		got.Spec.InitContainer.Mounts[0].Share != "fs-1.efs.test:/shop" || mounts[0].Share != "files:/shop" {
		t.Errorf("the node mounts %+v and %+v, %v", got.Spec.Mounts, got.Spec.InitContainer, err)
	}
}

// TestDatabasesOfRDSBringTheirAuthorities: only processes that use one get the file, unless it would be in their way.
func TestDatabasesOfRDSBringTheirAuthorities(t *testing.T) {
	s := statetest.New(t)
	release := api.Release{ID: "R1", App: "shop", Build: "B1",
		Managed: map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres"}, "files": {"type": "s3"}},
		Services: []api.ServiceSpec{
			{Name: "web", Resources: []string{"db:DATABASE_URL"}}, {Name: "other", Resources: []string{"files"}},
			{Name: "own", Resources: []string{"db"}, Mounts: []api.Mount{{ID: "a", Path: "/etc/slipway"}}},
		}}
	s.Must(
		state.SetAccount{Account: managed.Account{Region: "eu-west-1"}}, state.PutAuthorities{PEM: "the CAs"},
		state.CreateApp{App: api.App{Name: "shop"}}, state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: release},
	)
	for service, want := range map[api.ServiceName]string{"web": "the CAs", "other": "", "own": ""} {
		a, err := assignment(s.View(), &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: service, Release: "R1"}, plain{})
		got := ""
		for _, f := range a.Spec.Files {
			if f.Path == a.Env["NODE_EXTRA_CA_CERTS"] && f.Path == a.Env["RDS_CA_FILE"] {
				got = a.Configs[f.Config]
			}
		}
		if err != nil || got != want || want == "" && a.Env["RDS_CA_FILE"] != "" {
			t.Errorf("%s gets %q, and %q: %v", service, got, a.Env, err)
		}
	}
}

// importing has a password from the manifest for the resource db.
type importing struct{ plain }

func (importing) Release(*api.Release) (api.ReleaseSecrets, error) {
	return api.ReleaseSecrets{Imports: map[api.ResourceName]string{"db": "theirs"}}, nil
}

// TestOnlyImportsGetThePasswordOfTheManifest: a database that the rack has made in spite of the option has its own.
func TestOnlyImportsGetThePasswordOfTheManifest(t *testing.T) {
	for id, want := range map[string]string{"production": ":theirs@", "slipway-shop-db-a": ":ours@"} {
		s := statetest.New(t)
		spec := api.ServiceSpec{Name: "web", Resources: []string{"db:DATABASE_URL"}}
		release := api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec},
			Managed: map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres", "import": "production"}}}
		one := &state.ManagedResource{Born: s.Now, Sealed: []byte("ours"), Resource: managed.Resource{App: "shop", Name: "db",
			Type: "rds-postgres", Options: map[string]string{"import": "production"}}}
		s.Must(
			state.SetAccount{Account: managed.Account{Region: "eu-west-1"}}, state.CreateApp{App: api.App{Name: "shop"}},
			state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}}, state.CreateRelease{Release: release},
			state.MoveResource{ID: id, To: managed.Creating, New: one},
			state.MoveResource{ID: id, From: managed.Creating, To: managed.Ready, Address: "postgres://db.test:5432/app"},
		)
		p := &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: "web", Release: "R1"}
		got, err := assignment(s.View(), p, importing{})
		if env := got.Env; err != nil || !strings.Contains(env["DATABASE_URL"], want) {
			t.Errorf("with %s, the service gets %q, %v", id, env, err)
		}
	}
}

func TestAnOldReleaseOfAPreviewMountsNoServer(t *testing.T) {
	mounts := []api.Mount{{ID: "a", Path: "/data", Share: "nfs.test:/shop"}}
	spec := api.ServiceSpec{Name: "web", Mounts: mounts, InitContainer: &api.InitContainer{Mounts: mounts}}
	got := withShares(statetest.New(t).View(), &api.App{Name: "shop-pr-1", Preview: &api.PreviewOf{App: "shop"}}, "R1", spec)
	if want := (api.Mount{ID: "a", Path: "/data"}); got.Mounts[0] != want || got.InitContainer.Mounts[0] != want {
		t.Errorf("the node mounts %+v and %+v", got.Mounts, got.InitContainer.Mounts)
	}
}
