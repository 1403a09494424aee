package databases

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/server/data/backups"
)

const releasedSQL = `CREATE TABLE orders (id serial PRIMARY KEY, note text);
INSERT INTO orders (note) VALUES ('größer'), ('it''s');
CREATE VIEW notes AS SELECT concat(id, note) AS note FROM orders;`

const releasedQuery = "INSERT INTO orders (note) VALUES ('new'); SELECT note FROM notes ORDER BY 1"

// releasedData is what the stored dumps of each type have.
var releasedData = map[string]struct{ fill, query, want string }{
	"postgres": {releasedSQL, releasedQuery, "1größer\n2it's\n3new"},
	"mariadb":  {releasedSQL, releasedQuery, "1größer\n2it's\n3new"},
	"redis":    {"SET a one\nSELECT 3\nRPUSH b two\n", "GET a\nSELECT 3\nLPOP b\n", "one\nOK\ntwo"},
}

// TestDumpsOfAllReleasesRestore: a dump that the backup script of a release has written is proved, and gives its data
// back. After a release, run this test with UPDATE=1 to store its dumps.
func TestDumpsOfAllReleasesRestore(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, release := range programs.Releases() {
		if !release.Since("0.2.0") {
			continue
		}
		for kind, data := range releasedData {
			t.Run(release.Version+"/"+kind, func(t *testing.T) {
				dump := releasedDump(t, release, kind)
				s := start(t, kind)
				b := api.Backup{Type: kind}
				source := func(use func(io.Reader) error) error { return use(strings.NewReader(dump)) }
				backups.Prove(&b, source, backups.Target{Shell: s.shell})
				if b.Status != api.BackupProved || b.Rows != 2 {
					t.Errorf("the backup is %s, with %d rows: %s", b.Status, b.Rows, b.Message)
				}
				s.answers(data.query, data.want)
			})
		}
	}
}

// releasedDump returns a stored dump. A dump that exists is never written again.
func releasedDump(t *testing.T, release programs.Release, kind string) string {
	file := filepath.Join("testdata", "released", release.Version+"-"+kind+".dump")
	dump, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) && os.Getenv("UPDATE") != "" {
		s := start(t, kind)
		defer s.stop()
		s.sql(releasedData[kind].fill)
		dump = []byte(s.must(backupScriptOf(t, release, kind), ""))
		err = os.WriteFile(file, dump, 0o644)
	}
	if err != nil {
		t.Fatalf("%v; store it with UPDATE=1", err)
	}
	return string(dump)
}

// backupScriptOf asks the sources of a release how it makes a backup.
func backupScriptOf(t *testing.T, release programs.Release, kind string) string {
	script := "Backup"
	if !release.Since("0.3.0") {
		script = "Export"
	}
	pkg, tools := "slipway/internal/engines", "engines.Of(os.Args[1]).Tools()"
	if !release.Since("0.6.0") {
		pkg, tools = "slipway/manifest", "manifest.ToolsOf(os.Args[1])"
	}
	program := `package main
import ("os"; "` + pkg + `")
func main() { os.Stdout.WriteString(` + tools + "." + script + `) }`
	run := exec.Command("go", "run", "-trimpath", "script.go", kind)
	run.Dir = release.Tree(t)
	run.Stderr = t.Output()
	if err := os.WriteFile(filepath.Join(run.Dir, "script.go"), []byte(program), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := run.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
