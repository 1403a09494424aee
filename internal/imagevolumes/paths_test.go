package imagevolumes

import (
	"path"
	"slices"
	"strings"
	"testing"
)

func TestKept(t *testing.T) {
	app := []string{"ADD rootfs.tar / # buildkit", "WORKDIR /app", "COPY --chown=1:1 . . # buildkit"}
	for name, c := range map[string]struct {
		declared, want string
		history        []string
	}{
		"a database":   {"/var/lib/postgresql/data/ data", "/data /var/lib/postgresql/data", nil},
		"scratch":      {"/tmp /tmp/x /var/log/nginx /run /opt/app/logs /app/node_modules /sys/fs/cgroup", "", nil},
		"similar":      {"/tmpl /datalog /runner", "/datalog /runner /tmpl", nil},
		"impossible":   {"/ /a:b /../proc", "", nil},
		"code":         {"/app /app/public /app/public/uploads /app/config", "/app/config /app/public/uploads", app},
		"no code":      {"/var/www/html", "/var/www/html", app},
		"classic":      {"/srv", "", []string{"/bin/sh -c #(nop) WORKDIR /srv", "/bin/sh -c #(nop) COPY dir:12 in ./site "}},
		"a first file": {"/data", "/data", []string{"COPY first.db /data/ # buildkit"}},
	} {
		if got := strings.Join(Kept(strings.Fields(c.declared), c.history), " "); got != c.want {
			t.Errorf("%s: kept %q, want %q", name, got, c.want)
		}
	}
}

// FuzzKept: whatever an image says, a volume gets a clean path that hides nothing of the kernel.
func FuzzKept(f *testing.F) {
	f.Add("/a/../proc/self", "WORKDIR x\nCOPY . . # buildkit")
	f.Fuzz(func(t *testing.T, dir, history string) {
		for _, kept := range Kept([]string{dir}, strings.Split(history, "\n")) {
			top := strings.Split(kept+"/", "/")[1]
			if !path.IsAbs(kept) || kept != path.Clean(kept) || slices.Contains([]string{"", "proc", "sys", "dev"}, top) {
				t.Errorf("%q is kept as %q", dir, kept)
			}
		}
	})
}
