package upstream

import (
	"strings"
	"testing"
)

// TestReleasedDefaultsStayListed: archives and kept data of earlier releases may not name their images.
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

func TestCurrentDefaults(t *testing.T) {
	for _, image := range strings.Fields("postgres:18 postgis/postgis:18-3.7 mysql:8.4 mariadb:11.4 redis:7.2 " +
		"valkey/valkey:9 mongo:8.0 memcached:1.6 edoburu/pgbouncer:v1.26.2-p0") {
		if got := DefaultImage(RepositoryOf(image)); got != image {
			t.Errorf("the default is %s, want %s", got, image)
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
		old, current := strings.TrimPrefix(end.Series, "v"), strings.TrimPrefix(DefaultTag(end.Repository), "v")
		if rest, anyNumber := strings.CutPrefix(old, "*-"); anyNumber {
			old, current = rest, current[strings.Index(current, "-")+1:]
		}
		if !Older(old, current) {
			t.Errorf("%s is no upgrade from %s", DefaultImage(end.Repository), end.Series)
		}
	}
}

func TestEndOf(t *testing.T) {
	for image, want := range map[string]bool{
		"postgres:13": true, "postgres:13.4-alpine": true, "docker.io/library/postgres:13-bookworm@sha256:00": true,
		"postgis/postgis:17-3.5": true, "edoburu/pgbouncer:v1.24.1-p1": true, "redis:7.0.15": true,
		"postgres": false, "postgres:130": false, "postgres:17": false, "redis:7": false, "mysql:8": false,
		"postgis/postgis:17-3.5-alpine": true, "postgis/postgis:18-3.6": true, "postgis/postgis:15-3.6-alpine": true,
		"postgis/postgis:17-3.7": false, "postgis/postgis:18-3.60": false, "edoburu/pgbouncer:v1.26.1-p0": true,
		"edoburu/pgbouncer:v1.26.10-p0": false, "registry.test:5000/postgres:13": false, "example/postgres:13": false,
	} {
		if _, got := EndOf(image); got != want {
			t.Errorf("the support of %s has ended: %v", image, got)
		}
	}
}

func TestNewestTag(t *testing.T) {
	for tags, want := range map[string]string{
		"latest 15.14 15": "15", "9.6 15 15.14 12": "15", "7 7.0.15 8.2.1 8.2": "8.2", "15.14 15.9": "15.14",
		"17-alpine 17": "17", "17-3.5 16-3.7": "17-3.5", "1 15": "15", "latest bookworm": "", "": "",
	} {
		if got := NewestTag(strings.Fields(tags)); got != want {
			t.Errorf("the newest of %q is %q, want %q", tags, got, want)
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
