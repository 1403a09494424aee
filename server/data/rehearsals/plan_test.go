package rehearsals

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// world is the state of a rack with the app shop, and the app pg, which is a shared database.
type world struct {
	*statetest.Rack
	t       *testing.T
	secrets map[api.ReleaseID]api.ReleaseSecrets
}

func newWorld(t *testing.T) *world {
	w := &world{Rack: statetest.NewWith(t, statetest.Options{Now: noon}), t: t, secrets: map[api.ReleaseID]api.ReleaseSecrets{}}
	w.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateApp{App: api.App{Name: "pg"}})
	w.release("pg", "R0", "resources: {pg: {type: postgres}}", nil)
	w.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D0", App: "pg", Release: "R0"}})
	return w
}

func (w *world) release(app api.AppName, id api.ReleaseID, text string, env map[string]string) *opened {
	w.t.Helper()
	m, err := manifest.Load(text, manifest.Options{Env: env, AWS: true})
	if err != nil {
		w.t.Fatal(err)
	}
	r := api.Release{ID: id, App: app, Build: api.BuildID("B" + id), Services: m.Specs(), Managed: m.Managed()}
	w.Must(state.CreateRelease{Release: r})
	w.secrets[id] = m.Secrets(env)
	return &opened{Release: &r, secrets: w.secrets[id]}
}

const shop = `environment: [OTHER=]
resources:
  db: {type: postgres}
  cache: {type: redis}
  stats: {type: mariadb}
  cloud: {type: rds-postgres}
services:
  migrate: {image: a, resources: [db], hooks: {before-promote: migrate, rehearse: true}}
  web: {image: a, port: 80, resources: [db, cache]}
  bare: {image: a, port: 80, health: {tcp: true}, resources: [db]}
  wide: {image: a, port: 80, resources: [db, cloud]}
  apart: {image: a, port: 80, resources: [stats]}
`

func describe(p plan, refused *api.Failure) string {
	if refused != nil {
		return refused.Reason
	}
	text := "copies"
	for _, m := range p.copies {
		text += " " + string(m.spec.Name.Resource())
	}
	for _, m := range p.checked {
		text += "; checks " + string(m.spec.Name)
	}
	for _, s := range p.unchecked {
		text += fmt.Sprintf("; %s is %s: %s", s.Service, s.Health, s.Reason)
	}
	return text
}

func TestOnlyWhatAnswersARequestIsChecked(t *testing.T) {
	w := newWorld(t)
	active, next := w.release("shop", "R1", shop, nil), w.release("shop", "R2", shop, nil)
	want := "copies db cache; checks web; migrate is unknown: it has no health check; " +
		"bare is unknown: its health check only opens a connection; " +
		"wide is unknown: it was not started, because it uses cloud, which is at AWS, and the rack cannot copy that"
	if got := describe(makePlan(w.View(), next, active)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAHookThatReachesOtherDataIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ links, variable, value, want string }{
		"AWS":               {"db, cloud", "OTHER", "", "it uses cloud, which is at AWS"},
		"a given URL":       {"db", "DB_URL", "postgres://a:b@db.example/c", "whose URL is in the variable DB_URL"},
		"a URL":             {"db", "OTHER", "mysql2://a:b@c@10.0.0.7/d", "the variable OTHER has the URL of a database"},
		"a URL of JDBC":     {"db", "OTHER", "jdbc:postgresql://db.example/c", "the variable OTHER has the URL"},
		"a reference":       {"db", "OTHER", "reference", "the variable OTHER has the URL"},
		"a shared database": {"db", "OTHER", "host=resource-pg.pg user=app", "the variable OTHER leads to pg of app pg"},
		"no database":       {"", "OTHER", "", "it uses no database that the rack runs"},
		"its own, unlinked": {"db", "OTHER", "mysql://a:b@resource-stats.shop.rack.local/c", "copies db stats"},
		"a web address":     {"db", "OTHER", "https://resource-center.example/redis", "copies db"},
	} {
		w := newWorld(t)
		text := strings.Replace(shop, "resources: [db], hooks", "resources: ["+c.links+"], hooks", 1)
		next := w.release("shop", "R1", text, map[string]string{c.variable: c.value})
		next.values = map[string]string{"reference": "redis://cache.example"}
		got := describe(makePlan(w.View(), next, nil))
		if !strings.Contains(got, c.want) || strings.Contains(got, "example") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
