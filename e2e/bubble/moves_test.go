package bubble

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
)

// stored returns a manifest whose service uses a database of a type.
func stored(kind string) string {
	return "resources:\n  database: {type: " + kind + "}\n" +
		strings.Replace(bare(1, "timers:\n  report: {schedule: '0 0 1 1 *', command: exit 0, service: web}\n"), "  web:\n", "  web:\n    resources: [database]\n", 1)
}

// quiet is a client.Step that says nothing.
func quiet(_ string, do func() (string, error)) error {
	_, err := do()
	return err
}

// uses fails the test unless the app gets requests, and its database is in the rack or at AWS.
func (r *rack) uses(place, when string) {
	r.t.Helper()
	a, err := r.App(r.ctx, "shop")
	r.must(a, err)
	if len(a.Pauses.All()) > 0 || len(r.machines["n1"].serving()) != 1 {
		r.t.Fatalf("%s, the app is paused %v; processes:\n%s", when, a.Pauses.All(), r.picture())
	}
	if url := r.variable("shop", "DATABASE_URL"); !strings.Contains(url, map[string]string{managed.ToRack: "@resource-database:5432", managed.ToAWS: "@slipway-shop-database-"}[place]) {
		r.t.Errorf("%s, the app uses %q", when, url)
	}
}

// TestADatabaseMoves: a command moves a database to AWS and back, under the same name. Whenever it is interrupted, the
// app goes on with the old database, and the next command continues. No later release goes back to the old data.
func TestADatabaseMoves(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", stored("postgres")))
		if _, err := r.PlanMove(r.ctx, "shop", "database", managed.ToAWS); err == nil || !strings.Contains(err.Error(), "slipway rack aws set") {
			t.Errorf("without an account: %v", err)
		}
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("blog", bare(1, "resources:\n  cache: {type: redis}\n")))
		if _, err := r.PlanMove(r.ctx, "blog", "cache", managed.ToAWS); err == nil || !strings.Contains(err.Error(), "AWS lets nobody copy its data") {
			t.Errorf("a cache: %v", err)
		}
		r.must(nil, r.DeleteApp(r.ctx, "blog"))
		r.interrupted(managed.ToRack, managed.ToAWS)
		lacksRow.Store(true)
		defer lacksRow.Store(false)
		if _, err := r.Move(r.ctx, "shop", "database", managed.ToAWS, quiet); err == nil || !strings.Contains(err.Error(), "the databases differ: one has public.orders|3") {
			t.Errorf("with a row that is missing: %v", err)
		}
		r.uses(managed.ToRack, "after a copy without a row")
		lacksRow.Store(false)

		done, err := r.Move(r.ctx, "shop", "database", managed.ToAWS, quiet)
		if r.must(done, err); done.Type != "rds-postgres" || done.Tables != 2 || done.Rows != 23 || done.Kept != "resource-database" || done.Stopped > time.Minute {
			t.Errorf("the move to AWS says %+v", done)
		}
		r.uses(managed.ToAWS, "after the move")
		if names := r.cloud.Names(); len(names) != 1 {
			t.Errorf("AWS has %q", names)
		}
		if got := r.resources("shop"); got != "database running, resource-database detached" {
			t.Errorf("after the move, there are %s", got)
		}
		r.neverGoesBack()
		r.must(nil, r.DeleteResource(r.ctx, "shop", "resource-database"))

		r.interrupted(managed.ToAWS, managed.ToRack)
		done, err = r.Move(r.ctx, "shop", "database", managed.ToRack, quiet)
		if r.must(done, err); done.Type != "postgres" || done.Rows != 23 || string(done.Kept) != r.cloud.Names()[0] {
			t.Errorf("the move back says %+v", done)
		}
		r.uses(managed.ToRack, "after the move back")
		if got := r.resources("shop"); got != "database running, "+string(done.Kept)+" detached" {
			t.Errorf("after the move back, there are %s", got)
		}
		succeeded(r, r.deploy("shop", stored("postgres")))
		r.uses(managed.ToRack, "after a deployment with the old type")
		_, err = r.PlanMove(r.ctx, "shop", "database", managed.ToAWS)
		if want := "delete it first: slipway resources delete " + string(done.Kept) + " -a shop"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("over the data of before: %v", err)
		}
		r.must(nil, r.DeleteResource(r.ctx, "shop", done.Kept))
		done, err = r.Move(r.ctx, "shop", "database", managed.ToAWS, quiet)
		if r.must(done, err); done.Type != "rds-postgres" {
			t.Errorf("the move over data that AWS still deletes says %+v", done)
		}
		r.uses(managed.ToAWS, "after the second move")
	})
}

// interrupted interrupts the move in each of its steps, and once lets its client die.
func (r *rack) interrupted(from, to string) {
	for i, at := range []string{"Creating", "Stopping", "Copying", "Comparing", "Deploying"} {
		after := []time.Duration{100 * time.Millisecond, 100 * time.Millisecond, time.Second, 0, 0}[i]
		ctx, cancel := context.WithCancel(r.ctx)
		_, err := r.Move(ctx, "shop", "database", to, func(what string, do func() (string, error)) error {
			if strings.HasPrefix(what, at) {
				time.AfterFunc(after, cancel)
				time.Sleep(time.Nanosecond) // virtual: one that is due at once comes first
			}
			return quiet(what, do)
		})
		if cancel(); err == nil {
			r.t.Fatalf("%s: the move was not interrupted", at)
		}
		r.uses(from, "interrupted while "+at)
	}
	gone := make(chan bool)
	go func() {
		defer close(gone)
		_, err := r.Move(r.ctx, "shop", "database", to, func(what string, do func() (string, error)) error {
			if strings.HasPrefix(what, "Copying") {
				runtime.Goexit() // nobody cleans up
			}
			return quiet(what, do)
		})
		r.t.Errorf("the client is alive: %v", err)
	}()
	<-gone
	if a, err := r.App(r.ctx, "shop"); err != nil || len(a.Pauses.All()) != 1 {
		r.t.Errorf("during the copy, the pauses are %v, %v", a.Pauses.All(), err)
	}
	time.Sleep(2 * time.Minute) // virtual
	r.uses(from, "after the client has died")
}

// neverGoesBack tries everything that could start the app with the old data.
func (r *rack) neverGoesBack() {
	r.t.Helper()
	const want = "resource database has its data at AWS, and not in the rack; write \"type: rds-postgres\" in the manifest"
	if _, err := r.CreateBuild(r.ctx, "shop", client.Build{Manifest: stored("postgres"), ManifestFile: "convox.yml"}); err == nil || !strings.Contains(err.Error(), want) {
		r.t.Errorf("a build with the old type: %v", err)
	}
	if _, err := r.Rollback(r.ctx, "shop", "v1"); err == nil || !strings.Contains(err.Error(), want) {
		r.t.Errorf("a rollback to before the move: %v", err)
	}
	succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
	r.uses(managed.ToAWS, "after a new variable")
	succeeded(r, r.deploy("shop", stored("rds-postgres")))
	r.uses(managed.ToAWS, "after a deployment with the new type")
}
