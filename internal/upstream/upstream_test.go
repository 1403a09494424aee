package upstream

import (
	"slices"
	"strings"
	"testing"
)

// TestReleasedDefaultsStayListed: a resource whose tag left the list would get another image at its next deployment.
func TestReleasedDefaultsStayListed(t *testing.T) {
	first := strings.Fields("postgres:17 postgis/postgis:17-3.5 mysql:8.4 mariadb:11.4 redis:7.2 valkey/valkey:8 " +
		"mongo:8.0 memcached:1.6 edoburu/pgbouncer:v1.24.1-p1")
	for _, image := range first {
		if got := FirstDefault(DefaultOf(image)); got != image {
			t.Errorf("the first default is %q, but version 0.5 had %s", got, image)
		}
	}
	for _, image := range []string{"postgis/postgis:18-3.6", "edoburu/pgbouncer:v1.26.1-p0"} {
		if DefaultOf(image) == "" {
			t.Errorf("%s is no longer listed", image)
		}
	}
}

func TestDefaultsAreMaintained(t *testing.T) {
	for repository := range defaultTags {
		if end, ok := EndOf(DefaultImage(repository)); ok {
			t.Errorf("new resources get %s, which ended in %s", DefaultImage(repository), end.Since)
		}
	}
	for _, end := range ended {
		if !Older(strings.TrimPrefix(end.Series, "v"), strings.TrimPrefix(DefaultTag(end.Repository), "v")) {
			t.Errorf("%s is no upgrade from %s", DefaultImage(end.Repository), end.Series)
		}
	}
}

func TestEndOf(t *testing.T) {
	for image, want := range map[string]bool{
		"postgres:13": true, "postgres:13.4-alpine": true, "docker.io/library/postgres:13-bookworm@sha256:00": true,
		"postgis/postgis:17-3.5": true, "edoburu/pgbouncer:v1.24.1-p1": true, "redis:7.0.15": true,
		"postgres": false, "postgres:130": false, "postgres:17": false, "redis:7": false, "mysql:8": false,
		"postgis/postgis:17-3.5-alpine": false, "registry.test:5000/postgres:13": false, "example/postgres:13": false,
	} {
		if _, got := EndOf(image); got != want {
			t.Errorf("the support of %s has ended: %v", image, got)
		}
	}
}

func TestEachSeriesHasItsOwnFix(t *testing.T) {
	const escapes, link, crunLink = "CVE-2025-31133", "CVE-2026-41579", "CVE-2026-47766"
	for installed, want := range map[string][]string{
		"runc 1.1.5": {escapes, link}, "runc 1.2.7": {escapes, link}, "runc 1.2.8": {link},
		"runc 1.3.2": {escapes, link}, "runc 1.3.3": {link}, "runc 1.3.6": nil,
		"runc 1.4.0-rc.2": {escapes, link}, "runc 1.4.0~rc3": {link}, "runc 1.4.0": {link}, "runc 1.4.3": nil,
		"runc 1.5.0-rc.2": {link}, "runc 1.5.0": nil, "runc 1.6.0": nil, "runc 2.0.0": nil, "runc ": nil,
		"crun 1.21": {crunLink}, "crun 1.27.1": {crunLink}, "crun 1.28": nil, "crun 1.29.1": nil, "nft 1.0.6": nil,
	} {
		program, version, _ := strings.Cut(installed, " ")
		got := Advisories(program, version)
		if !slices.EqualFunc(got, want, func(a Advisory, id string) bool { return strings.Contains(a.Flaw, id) }) {
			t.Errorf("%s has %v, want %v", installed, got, want)
		}
	}
}

func TestOlder(t *testing.T) {
	for _, c := range []struct {
		version, than string
		want          bool
	}{
		{"5.2", "5.3", true}, {"5.3", "5.3", false}, {"5.10.0-28", "5.3", false}, {"5.10", "5.9.9", false}, {"4.19.0-27-amd64", "5.3", true},
		{"1.6.20~ds1", "1.6", false}, {"1.1.5+ds1", "1.2.8", true}, {"1.6", "1.6.0", true}, {"", "1", false}, {"unknown", "1", false}, {"2", "1.9", false},
	} {
		if got := Older(c.version, c.than); got != c.want {
			t.Errorf("%q older than %q: %v", c.version, c.than, got)
		}
	}
}
