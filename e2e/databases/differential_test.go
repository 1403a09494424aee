package databases

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// awks are the versions of awk in the official images: Debian's, Oracle Linux's and Alpine's.
var awks = []string{"mawk", "gawk", "busybox"}

// withAwk copies this machine's awk of that name into a server, and returns the line that makes a script use it.
// BusyBox also brings its own text tools.
func (s *server) withAwk(name string) string {
	s.t.Helper()
	const install = `set -e; mkdir -p "$1"; cd "$1"; cp "$0" .
		case $0 in *busybox) for p in awk sed fold grep tr; do ln -sf busybox $p; done; exit ;; esac
		cp $(ldd "$0" | grep -o '/[^ ]*') .
		printf '#!/bin/sh\nexec %s/ld-* --library-path %s %s "$@"\n' "$2" "$2" "$2/${0##*/}" >awk; chmod +x awk`
	dir := "/tmp/" + name
	cmd := exec.Command("sh", "-c", install, need.Path(s.t, name), "/proc/"+s.pid+"/root"+dir, dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("copy %s: %v: %s", name, err, out)
	}
	return "PATH=" + dir + ":$PATH\n"
}

// ownTools have what the database's own programs do: load a file, show the result, and empty the database again.
// Like an import, the load commits a transaction that the file leaves open.
var ownTools = map[string]struct {
	file              func(seed int) string
	load, show, empty string
}{
	"postgres": {
		postgresFile,
		`cat >/tmp/file && psql -Xq -U app -v ON_ERROR_STOP=1 -f /tmp/file -c COMMIT app >/dev/null`,
		`pg_dump -U app app | grep -av '^\\.*restrict '`,
		`psql -Xq -U app -c 'DROP DATABASE app' -c 'CREATE DATABASE app TEMPLATE template0' postgres`,
	},
	"mariadb": {
		mariadbFile,
		asRoot + `{ cat; printf '\n\\g\nCOMMIT'; } | mariadb --default-character-set=utf8mb4 app`,
		asRoot + `mariadb-dump --routines --skip-comments app`,
		asRoot + `mariadb -e 'DROP DATABASE app; CREATE DATABASE app'`,
	},
}

const asRoot = "export MYSQL_PWD=$MARIADB_ROOT_PASSWORD; "

// TestAnImportDoesWhatTheClientDoes: a generated file gives the same database as with psql or mariadb, and its import
// fails exactly if they do. The seeds take turns with the kinds of awk, and with adding and replacing.
func TestAnImportDoesWhatTheClientDoes(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first, last := 1, need.Size(6, 600)
	if *only != 0 {
		first, last = *only, *only
	}
	for kind, own := range ownTools {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := start(t, kind)
			var paths []string
			for _, name := range awks {
				paths = append(paths, s.withAwk(name))
			}
			for seed := first; seed <= last; seed++ {
				file, script := own.file(seed), s.tools.AddingImport("undo")
				if seed%4 == 3 {
					script = s.tools.ReplacingImport()
				}
				s.must(own.empty, "")
				_, theirs := s.run(own.load, file)
				want := s.must(own.show, "")
				s.must(own.empty, "")
				_, ours := s.run(paths[seed%len(paths)]+script, file)
				repeat := fmt.Sprintf("repeat with -args -seed %d", seed)
				if broken := seed%5 == 0; (theirs != nil) != broken || (ours != nil) != broken {
					t.Errorf("the client ends with %.500v, and the import with %.500v; %s", theirs, ours, repeat)
				} else if got := s.must(own.show, ""); !broken && got != want {
					t.Errorf("%s; %s", firstDifference(strings.Split(want, "\n"), strings.Split(got, "\n")), repeat)
				}
			}
		})
	}
}
