package bubble

import (
	"context"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
)

// develop works on an app as `slipway start` does: it deploys a build for development. end ends the session; leave only
// breaks the connection.
func (r *rack) develop(app api.AppName) (end func() error, leave func()) {
	r.t.Helper()
	return r.developWith(app, manifest(1, ""))
}

func (r *rack) developWith(app api.AppName, manifest string) (end func() error, leave func()) {
	r.t.Helper()
	_, err := r.App(r.ctx, app)
	created := api.CodeOf(err) == api.CodeNotFound
	if created {
		r.must(r.CreateApp(r.ctx, app))
	}
	ctx, cancel := context.WithCancel(r.ctx)
	over, ended, args := make(chan struct{}), make(chan error, 1), make(chan map[string]string, 1)
	go func() {
		ended <- r.Develop(ctx, app, created, over, func(a map[string]string) error {
			args <- a
			return nil
		})
	}()
	succeeded(r, r.deployWith(app, manifest, api.BuildOptions{Development: true, Args: <-args}))
	return func() error {
			close(over)
			return <-ended
		}, func() {
			cancel()
			<-ended
		}
}

// TestAppsOfDevelopersReturn: when a developer leaves, or does not come back, the app is what it was before.
func TestAppsOfDevelopersReturn(t *testing.T) {
	for name, c := range map[string]struct {
		before func(r *rack)
		after  func(r *rack) bool // whether the app is as it was
	}{
		"a new app": {func(*rack) {}, func(r *rack) bool {
			_, err := r.App(r.ctx, "shop")
			return api.CodeOf(err) == api.CodeNotFound
		}},
		"an app that runs": {func(r *rack) { succeeded(r, r.deploy("shop", manifest(2, ""))) }, func(r *rack) bool {
			services, err := r.Services(r.ctx, "shop")
			return err == nil && slices.ContainsFunc(services, func(s api.ServiceInfo) bool {
				return s.Name == "web" && s.Ready == 2 && s.Count == 2
			})
		}},
		"an app that has only an environment": {func(r *rack) {
			r.must(r.CreateApp(r.ctx, "shop"))
			r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"VERSION": "mine"}}))
		}, func(r *rack) bool {
			env, _, err := r.Env(r.ctx, "shop", "")
			return err == nil && env["VERSION"] == "mine" && len(r.processes("shop")) == 0
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				c.before(r)
				end, _ := r.develop("shop")
				if c.after(r) {
					t.Fatal("the build of the developer does not run")
				}
				if err := end(); err != nil || !c.after(r) {
					t.Fatalf("after the end: %v\n%s", err, r.picture())
				}
				_, leave := r.develop("shop")
				leave()
				time.Sleep(time.Minute)      // virtual
				_, leave = r.develop("shop") // comes back
				time.Sleep(20 * time.Minute) // virtual
				if c.after(r) {
					t.Fatalf("the app has gone while somebody works on it:\n%s", r.picture())
				}
				leave()
				r.await("end of the session", 4*time.Minute, func() bool { return c.after(r) })
				time.Sleep(20 * time.Minute) // virtual
				if !c.after(r) {
					t.Fatalf("twenty minutes later:\n%s", r.picture())
				}
			})
		})
	}
}

// TestASessionEndsOnlyItsOwnApp: a build cannot say that another app has to go back.
func TestASessionEndsOnlyItsOwnApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		first := r.deploy("other", manifest(1, ""))
		succeeded(r, r.set("other", map[string]string{"VERSION": "two"}))
		args := map[string]string{"SLIPWAY_START": string(first.Release)}
		succeeded(r, r.deployWith("shop", manifest(1, ""), api.BuildOptions{Development: true, Args: args}))
		r.await("end of the session", 4*time.Minute, func() bool { return len(r.processes("shop")) == 0 })
		if releases, err := r.Releases(r.ctx, "other"); err != nil || len(releases) != 2 {
			t.Errorf("releases of the other app: %+v, %v", releases, err)
		}
	})
}

// TestDataOfDevelopersStays: if the app was created before, the next session has the data of the last one.
func TestDataOfDevelopersStays(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		var home, file string
		for day := range 2 {
			end, _ := r.developWith("shop", manifest(1, volume))
			if day == 0 {
				home = r.processes("shop")[0].Node
				file = r.machines[home].keep("kept")
			}
			if now := r.processes("shop"); len(now) != 1 || now[0].Node != home || !exists(file) {
				t.Fatalf("day %d: %+v, the data is there: %v", day, now, exists(file))
			}
			if err := end(); err != nil || len(r.processes("shop")) != 0 {
				t.Fatalf("day %d: %v\n%s", day, err, r.picture())
			}
			time.Sleep(time.Hour) // virtual
		}
	})
}

// TestASessionCreatesNothingAtAWS: an app for development has its resources in the rack, whether the session has
// created it or not, and whatever the account's default is.
func TestASessionCreatesNothingAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		byDefault := account
		byDefault.Default = true
		r.must(r.SetAWS(r.ctx, byDefault, awsfake.SecretKey))
		resources := []string{"db: {type: rds-postgres}", "queue: {type: redis}"}
		session := func(app api.AppName, want string) {
			t.Helper()
			end, _ := r.developWith(app, atAWS(resources...))
			r.placesAre(app, want)
			succeeded(r, r.set(app, map[string]string{"VERSION": want}))
			r.placesAre(app, want)
			r.must(nil, end())
		}
		session("new", "db rack, queue rack")
		r.must(r.CreateApp(r.ctx, "kept"))
		session("kept", "db rack, queue rack")
		resources = append(resources, "cache: {type: elasticache-redis}")
		session("kept", "db rack, queue rack, cache rack")

		r.fails(api.CodeConflict, "resource jobs would be created at AWS")(r.CreateBuild(r.ctx, "kept", client.Build{
			Manifest: atAWS(append(resources, "jobs: {type: sqs}")...), ManifestFile: "convox.yml",
			Options: api.BuildOptions{Development: true, Args: map[string]string{"SLIPWAY_START": "nothing"}},
		}))
		if names := r.cloud.Names(); len(names) > 0 {
			t.Errorf("AWS has %v", names)
		}
	})
}

// TestASessionLeavesResourcesAtAWS: a deployed app keeps using what it has there, and only a deployment adds to that.
func TestASessionLeavesResourcesAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		const db, later = "db: {type: rds-postgres}", "later: {type: rds-postgres}"
		live := r.deploy("shop", atAWS(db))
		succeeded(r, live)
		url, created := r.variable("shop", "DB_URL"), r.cloud.Created()
		end, _ := r.developWith("shop", atAWS(db, "queue: {type: redis}"))
		r.placesAre("shop", "db aws, queue rack")
		r.fails(api.CodeConflict, "slipway start -a shop-dev")(r.CreateBuild(r.ctx, "shop", client.Build{
			Manifest: atAWS(db, later), ManifestFile: "convox.yml",
			Options: api.BuildOptions{Development: true, Args: map[string]string{"SLIPWAY_START": string(live.Release)}},
		}))
		r.must(nil, end())
		if got := r.variable("shop", "DB_URL"); got != url || r.cloud.Created() != created {
			t.Errorf("after the session, the app uses %s, and AWS has %v", got, r.cloud.Names())
		}
		succeeded(r, r.deploy("shop", atAWS(db, later)))
		r.mentions("the new database", r.idAtAWS("later"), "slipway-shop")
	})
}

// TestRunsAwaitFilesOnlyFromAClientThatSendsThem: nobody would start their commands otherwise.
func TestRunsAwaitFilesOnlyFromAClientThatSendsThem(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		awaits := func(release string) bool {
			p, err := r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"exit", "0"}, Release: release, Detach: true})
			r.must(p, err)
			return p.AwaitsFiles
		}
		_, leave := r.develop("shop")
		defer leave()
		if awaits("") {
			t.Error("a one-off waits for a client that does not sync")
		}
		ctx, cancel := context.WithCancel(r.ctx)
		go r.DevelopWith(ctx, "shop", client.DevelopOptions{SyncsRuns: true}, nil, func(map[string]string) error { return nil })
		time.Sleep(time.Second) // virtual
		if !awaits("") || awaits("v1") {
			t.Error("a one-off must wait for its files, unless it names a release")
		}
		cancel()
		time.Sleep(time.Second) // virtual
		if awaits("") {
			t.Error("a one-off waits for a client that has left")
		}
	})
}
