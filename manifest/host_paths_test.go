package manifest_test

import (
	"strings"
	"testing"

	"slipway/manifest"
)

func TestHostPathsAreAPrivilege(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		source  string
		allowed bool
		want    string
	}{
		{"/proc", false, "--allow-privileged"},
		{"/proc/", false, "--allow-privileged"},
		{"/proc/meminfo", false, "--allow-privileged"},
		{"/sys/fs/cgroup", false, "--allow-privileged"},
		{"/proc", true, ""},
		{"/sys/fs/cgroup/", true, ""},
		{"/proc/meminfo", true, "only the whole of /proc or /sys/fs/cgroup"},
		{"/srv/files", false, ""}, // a directory of the rack
	} {
		_, err := manifest.Load("services: {web: {volumes: ['"+c.source+":/host:ro']}}",
			manifest.Options{CheckHostPaths: true, AllowPrivileged: c.allowed})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, allowed %v: %v, want %q", c.source, c.allowed, err, c.want)
		}
	}
}
