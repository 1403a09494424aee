package manifest

import (
	"maps"
	"strings"
	"testing"

	"slipway/api"
)

// TestRenewal: each place with an older login of the resource gets the present one, and nothing else changes.
func TestRenewal(t *testing.T) {
	logins := &api.Logins{Old: FirstLogin("postgres", "s3cond"), Former: []string{"f1rst"}}
	logins.New = NextLogin("postgres", logins.Old, "th1rd")
	env := map[string]string{
		"DB_URL": "postgres://app:f1rst@resource-db:5432/app", "DB_USER": "app", "DB_PASS": "f1rst", "DB_NAME": "app",
		"PGPASSWORD": "s3cond", "PGUSER": "app", "LINKED_USER": "app",
		"OTHER_URL": "postgres://app:other@resource-other:5432/app", "OTHER_USER": "app", "OTHER_PASS": "other",
	}
	before, want := maps.Clone(env), maps.Clone(env)
	maps.Copy(want, map[string]string{
		"DB_URL": "postgres://app_alternate:th1rd@resource-db:5432/app", "DB_USER": "app_alternate", "DB_PASS": "th1rd",
		"PGPASSWORD": "th1rd", "PGUSER": "app_alternate", "LINKED_USER": "app_alternate",
	})
	got := NewRenewal(logins, api.PasswordRolling).Env(env, []string{"db:LINKED_USER"})
	if !maps.Equal(got, want) || !maps.Equal(env, before) {
		t.Errorf("a service gets %q, want %q", got, want)
	}
	if url := NewRenewal(logins, api.PasswordAdding).Text(env["DB_URL"]); url != "postgres://app:s3cond@resource-db:5432/app" {
		t.Errorf("before the server knows the new password, a service gets %s", url)
	}
	server := NewRenewal(logins, api.PasswordDone).ServerEnv(
		map[string]string{"MYSQL_USER": "app", "MYSQL_PASSWORD": "f1rst", "MYSQL_ROOT_PASSWORD": "f1rst"}, true)
	want = map[string]string{"MYSQL_USER": "app", "MYSQL_PASSWORD": "th1rd", "MYSQL_ROOT_PASSWORD": "f1rst", "MYSQL_ROOT_HOST": "localhost"}
	if !maps.Equal(server, want) {
		t.Errorf("a server gets %q, want %q", server, want)
	}
}

func TestUpgradedImage(t *testing.T) {
	for _, c := range []struct{ from, version, image, want string }{
		{"postgres:15", "18", "", "postgres:18"},
		{"mirror.test:5000/postgres", "18", "", "mirror.test:5000/postgres:18"},
		{"postgres:15@sha256:00", "18-alpine", "", "postgres:18-alpine"},
		{"postgres:17", "", "pgvector/pgvector:pg17", "pgvector/pgvector:pg17"},
		{"postgres:17", "", "pgvector/pgvector:pg16", "16 is older"},
		{"postgres:17", "17", "", "already"},
		{"postgres:17", "18", "postgres:18", "either a version or an image"},
		{"postgres:17", "a/b", "", "not the tag"},
		{"postgres:17", "", "postgres 18", "not the name"},
	} {
		got, err := UpgradedImage(&api.ServiceSpec{Name: "resource-db", Resource: "postgres", Image: c.from}, c.version, c.image)
		if err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
