package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
)

// stored returns a manifest whose service uses a database of a type.
func stored(kind string) string {
	return "resources:\n  database: {type: " + kind + "}\n" +
		strings.Replace(bare(1, "timers:\n  report: {schedule: '0 0 1 1 *', command: exit 0, service: web}\n"), "  web:\n", "  web:\n    resources: [database]\n", 1)
}

// move moves shop's database, and returns the record of the operation when it has ended.
func (r *rack) move(to string) (*api.AppOperation, error) {
	r.t.Helper()
	record, err := r.BeginMove(r.ctx, "shop", "database", to)
	r.must(record, err)
	op, err := r.WaitOperation(r.ctx, api.Operation{ID: record.ID, Kind: record.Kind, App: "shop"}, client.Wait{}, nil)
	r.must(op, err)
	return op.Record, op.Err()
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

// TestADatabaseMoves: a command moves a database to AWS and back, under the same name. No later release goes
// back to the old data.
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
		lacksRow.Store(true)
		defer lacksRow.Store(false)
		if _, err := r.move(managed.ToAWS); err == nil || !strings.Contains(err.Error(), "the databases differ: one has public.orders|3") {
			t.Errorf("with a row that is missing: %v", err)
		}
		r.uses(managed.ToRack, "after a copy without a row")
		lacksRow.Store(false)

		done, err := r.move(managed.ToAWS)
		if r.must(done, err); done.Tables != 2 || done.Rows != 23 || done.Kept != "resource-database" || done.Ended.Sub(done.Stopped) > time.Minute {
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

		done, err = r.move(managed.ToRack)
		if r.must(done, err); done.Rows != 23 || string(done.Kept) != r.cloud.Names()[0] {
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
		r.must(r.move(managed.ToAWS)) // while AWS still deletes the old data
		r.uses(managed.ToAWS, "after the second move")
	})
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
