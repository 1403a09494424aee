package state

import (
	"testing"

	"slipway/api"
)

// deployImage deploys a release whose database has an image, from a build of its own.
func (s *shop) deployImage(id api.ReleaseID, image string) {
	s.t.Helper()
	build := "B" + api.BuildID(id)
	release := api.Release{ID: id, App: "shop", Build: build, ServiceDigests: map[api.ServiceName]string{database.Service: "same"},
		Services: []api.ServiceSpec{{Name: database.Service, Resource: "postgres", Image: image, Singleton: true,
			Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}}
	s.must(CreateBuild{Build: api.Build{ID: build, App: "shop"}},
		EndBuild{Build: build, Images: imagesWith(image), Release: &release,
			Deployment: &api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id}},
		UpdateDeployment{Deployment: api.Deployment{ID: "D" + api.DeploymentID(id), Status: api.DeploySucceeded,
			Receipt: &api.Receipt{Verified: true}}})
}

func imagesWith(image string) map[api.ServiceName]api.Image {
	return map[api.ServiceName]api.Image{database.Service: {Digest: image}}
}

// beginUpgrade begins an upgrade, and starts the process that fills its generation. It returns the command for its end.
func (s *shop) beginUpgrade(build api.BuildID, image string) (api.ProcessID, EndRestore) {
	s.t.Helper()
	s.must(BeginUpgrade{Key: database, Suffix: string(build), Build: api.Build{
		ID: build, App: "shop", Options: api.BuildOptions{Upgrades: "db"}, Services: []api.ServiceSpec{{Image: image}},
	}}, EndBuild{Build: build, Images: imagesWith(image)})
	r, id := s.record(database), "p"+api.ProcessID(build)
	s.must(FillVolume{Volume: r.ID, Generation: r.Restore.Into.Number, Process: api.Process{
		ID: id, App: "shop", Service: database.Service, Kind: api.KindRun, Release: "R15", Run: &api.RunSpec{Restore: api.NoBackup},
	}}, ApplyPlan{Assign: []api.Assign{{Process: id, Node: "n2"}}})
	return id, EndRestore{App: "shop", Volume: r.ID, Generation: r.Restore.Into.Number}
}

func (s *shop) runs(id api.ProcessID, image string, desired api.Desired) {
	s.t.Helper()
	p, _ := s.View().Process(id)
	if got := s.View().VersionOf(p); got.Image != image || p.Desired != desired {
		s.t.Errorf("%s has %q and should %s, want %q and %s", id, got.Image, p.Desired, image, desired)
	}
}

func (s *shop) gives(release api.ReleaseID, image string) {
	s.t.Helper()
	if got := s.View().VersionIn(release, database.Service); got.Image != image {
		s.t.Errorf("release %s gives %q, want %q", release, got.Image, image)
	}
}

func shopWith15(t *testing.T) (*shop, api.ProcessID) {
	s := newShop(t, FormatNewest)
	s.deployImage("R15", "postgres:15")
	s.must(SetWant{Key: database, Want: []api.Want{{Release: "R15", Count: 1}}})
	return s, s.startDatabase("n1")
}

func (s *shop) startDatabase(node api.NodeID) api.ProcessID {
	s.t.Helper()
	id, plan := s.plan(database, 1, node)
	plan.Place[0].Release = "R15"
	s.must(plan)
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy})
	return id
}

// TestVersionFollowsTheData: whatever a release names, each generation gets the version that has written it.
func TestVersionFollowsTheData(t *testing.T) {
	s, old := shopWith15(t)
	fills, end := s.beginUpgrade("BUP", "postgres:18")
	s.refuses(BeginUpgrade{Key: database}, "is being upgraded to postgres:18")
	s.runs(fills, "postgres:18", api.DesiredRun)
	s.must(PauseDatabase{App: "shop", Volume: end.Volume, Generation: 2})
	s.runs(old, "postgres:15", api.DesiredDrain)
	s.end(old)
	paused := s.startDatabase("n1")
	s.must(PauseDatabase{App: "shop", Volume: end.Volume, Generation: 2}) // repeated
	s.runs(paused, "postgres:15", api.DesiredRun)
	s.end(fills)
	s.must(end)
	s.runs(paused, "postgres:15", api.DesiredDrain)
	s.end(paused)
	upgraded := s.startDatabase("n2")
	s.runs(upgraded, "postgres:18", api.DesiredRun)

	s.deployImage("R18", "postgres:18")
	s.deployImage("R181", "postgres:18.1")
	s.gives("R181", "postgres:18.1")
	if !s.View().SameProcesses("R15", "R18", database.Service) || s.View().SameProcesses("R15", "R181", database.Service) {
		t.Error("only another image than the one that runs may restart the database")
	}
	s.must(Reap{Builds: []api.BuildID{"BUP"}})
	if b, ok := s.View().Build("BUP"); !ok || b.Status != api.BuildComplete {
		t.Errorf("the build with the image in use is %+v", b)
	}

	s.must(RevertVolume{App: "shop", Volume: end.Volume, Generation: 1})
	s.runs(upgraded, "postgres:18.1", api.DesiredDrain)
	for _, release := range []api.ReleaseID{"R15", "R18", "R181"} {
		s.gives(release, "postgres:15")
	}
	s.must(RevertVolume{App: "shop", Volume: end.Volume, Generation: 2})
	s.gives("R15", "postgres:18.1")
}

// TestAFailedUpgradeEndsThePause: and one that never paused does not come into use.
func TestAFailedUpgradeEndsThePause(t *testing.T) {
	s, old := shopWith15(t)
	fills, end := s.beginUpgrade("BONE", "postgres:18")
	s.end(fills)
	s.must(end)
	s.runs(old, "postgres:15", api.DesiredRun)
	if r := s.record(database); r.Restore.Status != api.RestoreFailed || r.Current.Number != 1 {
		t.Errorf("an upgrade without a pause: %+v", r.Restore)
	}

	_, end = s.beginUpgrade("BTWO", "postgres:18")
	s.must(PauseDatabase{App: "shop", Volume: end.Volume, Generation: end.Generation})
	s.end(old)
	paused := s.startDatabase("n1")
	end.Failure = "the leader has changed"
	s.must(end)
	s.runs(paused, "postgres:15", api.DesiredDrain)
	if r := s.record(database); r.Isolated() || r.Version != nil {
		t.Errorf("after a failure: %+v", r)
	}
	s.refuses(PauseDatabase{App: "shop", Volume: end.Volume, Generation: end.Generation}, "has ended")
}

// TestPasswordsMoveForward: one change at a time, whose phases come in order, and only for the apps that had it.
func TestPasswordsMoveForward(t *testing.T) {
	s, _ := shopWith15(t)
	s.must(CreateApp{App: api.App{Name: "user"}}, CreateApp{App: api.App{Name: "other"}})
	s.must(BeginPassword{Key: database, Number: 1, Apps: []api.AppName{"user", "successor"}})
	s.must(CreateApp{App: api.App{Name: "successor"}}, CreateApp{App: api.App{Name: "clone", Origin: "user"}},
		CreateApp{App: api.App{Name: "own-clone", Origin: "shop"}})
	for name, want := range map[api.AppName]bool{
		"shop": true, "user": true, "clone": true, "other": false, "successor": false, "own-clone": false,
	} {
		a, _ := s.View().App(name)
		got := false
		for range s.View().PasswordsFor(a) {
			got = true
		}
		if got != want {
			t.Errorf("app %s gets the password: %v", name, got)
		}
	}
	move := func(number int, from, to api.PasswordPhase) MovePassword {
		return MovePassword{App: "shop", Volume: s.record(database).ID, Number: number, From: from, To: to}
	}
	s.refuses(BeginPassword{Key: database, Number: 2}, "is being changed")
	s.refuses(BeginPassword{Key: database, Number: 2, Undo: true}, "is being changed")
	s.refuses(move(1, api.PasswordAdding, api.PasswordDone), "any more")
	s.must(move(1, api.PasswordAdding, api.PasswordRolling), BeginPassword{Key: database, Number: 2, Undo: true})
	s.refuses(move(1, api.PasswordRolling, api.PasswordEnding), "any more")
	s.must(move(2, api.PasswordRolling, api.PasswordEnding), move(2, api.PasswordEnding, api.PasswordDone))
	s.refuses(BeginPassword{Key: database, Number: 2}, "is being changed")
	s.must(BeginPassword{Key: database, Number: 3})
}

// TestAnUndeletedDatabaseHasItsImages: no release names the build of an upgrade.
func TestAnUndeletedDatabaseHasItsImages(t *testing.T) {
	s, running := shopWith15(t)
	node := api.NodeID("n1")
	for _, build := range []api.BuildID{"B17", "B18"} {
		fills, end := s.beginUpgrade(build, "postgres:"+string(build[1:]))
		s.must(PauseDatabase{App: "shop", Volume: end.Volume, Generation: end.Generation})
		s.end(running)
		running = s.startDatabase(node)
		s.end(fills)
		s.must(end)
		s.end(running)
		node = "n2"
		running = s.startDatabase(node)
		s.refuses(BeginUpgrade{Key: database}, "is starting on its new data")
		s.must(SetReady{Ready: []api.ProcessID{running}})
	}
	s.must(DeleteApp{App: "shop"})
	s.end(running)
	s.must(Reap{Apps: []api.AppName{"shop"}}, UndeleteApp{App: "shop", Deployment: "DBACK"})
	for _, build := range []api.BuildID{"B17", "B18"} {
		if _, ok := s.View().Build(build); !ok {
			t.Errorf("build %s is gone", build)
		}
	}
}

func TestNoStandbyTakesOverDuringAnUpgrade(t *testing.T) {
	s := durable(t)
	s.must(BeginUpgrade{Key: database, Suffix: "up", Build: api.Build{
		ID: "BUP", App: "shop", Options: api.BuildOptions{Upgrades: "db"},
		Services: []api.ServiceSpec{{Image: "postgres:18"}},
	}})
	r := s.record(database)
	s.must(PauseDatabase{App: "shop", Volume: r.ID, Generation: r.Restore.Into.Number})
	s.end(r.Replication.Primary)
	s.refuses(BeginSwitch{Database: s.database()}, "is being upgraded")
	s.refuses(ForceFailover{s.database()}, "is being upgraded")
}
