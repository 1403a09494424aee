package manifest

import (
	"reflect"
	"strings"
	"testing"

	"slipway/api"
)

func TestAHiddenDatabaseIsUnchangedAndNoVariableLeadsToIt(t *testing.T) {
	const text = `resources: {db: {type: postgres, options: {pooler: true, durable: true}}}
services: {web: {image: app, resources: [db], environment: ["DSN=${DB_HOST}:${DB_PASS}"]}}`
	o := Options{Passwords: map[api.ResourceName]string{"db": "own"}, Running: func(api.ResourceName) bool { return true }}
	before, err := Load(text, o)
	if err != nil {
		t.Fatal(err)
	}
	o.Env = map[string]string{"DB_URL": "postgres://dev:other@db.example/app"}
	after, err := Load(text, o)
	if err != nil {
		t.Fatal(err)
	}
	was, is := before.Resources[0].Service, after.Resources[0].Service
	if is == nil || !reflect.DeepEqual(was.Spec, is.Spec) || !reflect.DeepEqual(was.Env, is.Env) {
		t.Errorf("the database has changed from %+v to %+v", was, is)
	}
	for name, value := range after.Services[0].Env {
		if strings.Contains(value, "resource-db") || strings.Contains(value, "own") {
			t.Errorf("%s is %s", name, value)
		}
	}
}
