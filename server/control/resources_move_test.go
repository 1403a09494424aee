package control

import (
	"testing"

	"slipway/api/managed"
)

// TestVersionOf: AWS gets the version of the image, as exactly as it names versions.
func TestVersionOf(t *testing.T) {
	for _, c := range []struct{ image, kind, want string }{
		{"postgres:17.2-alpine", "rds-postgres", "17"}, {"postgres:15", "rds-postgres", "15"},
		{"mysql:8.4.3", "rds-mysql", "8.4"}, {"mariadb:11.4", "rds-mariadb", "11.4"},
		{"registry:5000/postgres", "rds-postgres", ""}, {"postgres:latest", "rds-postgres", ""},
	} {
		kind, _ := managed.KindOf(c.kind, "")
		if got := versionOf(c.image, kind); got != c.want {
			t.Errorf("%s has version %q, want %q", c.image, got, c.want)
		}
	}
}
