package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server"
)

const (
	withPostgres = `resources: {db: {type: postgres}}
services:
  web: {image: app, port: 3000, resources: [db], environment: ["*", "SERVER=${DB_HOST}"]}
`
	laptopURL = "postgres://dev:dev@localhost:5432/app"
	hidesDB   = "DB_URL hides the resource db"
)

func TestAVariableNeverStopsARunningDatabase(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withPostgres))
		first, err := r.Resource(r.ctx, "shop", "db")
		r.must(nil, err)
		uses := func(host string) {
			t.Helper()
			time.Sleep(3 * time.Minute) // virtual time
			now, err := r.Resource(r.ctx, "shop", "db")
			if err != nil || now.Status != "running" || now.Process != first.Process || now.URL != first.URL {
				t.Fatalf("the database is %s in process %q, and was in %s: %v", now.Status, now.Process, first.Process, err)
			}
			if got := r.variable("shop", "DB_HOST") + " " + r.variable("shop", "SERVER"); got != host+" "+host {
				t.Errorf("the service uses %s, want %s", got, host)
			}
			if hidden := host != "resource-db"; hidden != (now.HiddenBy == "DB_URL") {
				t.Errorf("the service uses %s, and the database is hidden by %q", host, now.HiddenBy)
			}
		}
		r.types("slipway env set DB_URL="+laptopURL+" -a shop", "WARNING: "+hidesDB)
		r.types("slipway promote -a shop", hidesDB)
		uses("localhost")
		r.types("slipway resources -a shop", "running, hidden by DB_URL")

		succeeded(r, r.deploy("shop", withPostgres))
		uses("localhost")
		r.types("slipway env unset DB_URL --promote -a shop")
		uses("resource-db")

		r.types("slipway env shared set COMMON=postgres://one.example/app")
		r.types("slipway env set DB_URL=@shared:COMMON --promote -a shop", hidesDB)
		r.types("slipway env shared set COMMON=postgres://two.example/app")
		uses("two.example")

		succeeded(r, r.deployAnyway("shop", `services: {web: {image: app, port: 3000, environment: [DB_URL]}}`))
		r.types("slipway resources -a shop", "detached")
	})
}

func TestAVariableLeadsAwayFromADatabaseWhoseNodeIsDown(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(withPostgres)
		r.machines["n1"].powerOff()
		defer r.machines["n1"].powerOn()
		time.Sleep(2 * time.Minute) // virtual time
		r.accepting(func() { succeeded(r, r.set("shop", map[string]string{"DB_URL": "postgres://spare.example/app"})) })
		r.mentions("the service's database", r.variable("shop", "DB_HOST"), "spare.example")
	})
}

func TestAReleaseFromBeforeADatabaseStartedCannotStopIt(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		with := r.build("shop", withPostgres, api.BuildOptions{})
		without, err := r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"DB_URL": laptopURL}})
		r.must(nil, err)
		succeeded(r, r.promote("shop", string(with)))
		r.fails(api.CodeConflict, "DB_URL would stop the resource db")(r.Promote(r.ctx, "shop", string(without.ID)))
		succeeded(r, r.deploy("shop", withPostgres))
		r.types("slipway resources -a shop", "running, hidden by DB_URL")
	})
}

func TestTheConsoleShowsTheVariablesThatTheRackSupplies(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", withPostgres))
		get, done := r.pagesAs(r.file(server.AdminTokenFile))
		defer done()
		page := get("/console/apps/shop/variables")
		if !strings.Contains(page, "Supplied by the rack") || !strings.Contains(page, "PASS") || strings.Contains(page, "hides") {
			t.Errorf("the page says:\n%s", page)
		}
		succeeded(r, r.set("shop", map[string]string{"DB_URL": laptopURL}))
		r.mentions("the page", get("/console/apps/shop/variables"), hidesDB)
	})
}
