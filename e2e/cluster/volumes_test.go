package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// notes is a service for the ledger that adds the query of each request to an SQLite database in its volume.
const notes = `  notes:
    build: .
    command: sh /notes.sh
    port: 3000
    health: {path: /check, interval: 1}
    volumes: [data:/data]
    scale: {cpu: 50, memory: 64}
    termination: {grace: 1}
`

// notesFiles returns the files of the ledger's image. It has the sqlite3 of this machine, with its libraries.
func notesFiles(t *testing.T) map[string]string {
	program := need.Path(t, "sqlite3")
	needed, err := exec.Command("ldd", program).Output()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{
		"Dockerfile": ledgerDockerfile + "COPY . /opt/\nRUN chmod +x /opt/ld-*\n",
		"sqlite.sh":  `exec /opt/ld-* --library-path /opt /opt/sqlite3 -cmd '.timeout 10000' /data/notes.db "$1"`,
		"notes.sh": `sh /sqlite.sh 'PRAGMA journal_mode=wal; CREATE TABLE IF NOT EXISTS notes (n, pad)'
mkdir -p /www/cgi-bin; : >/www/check
cat >/www/cgi-bin/add <<'END'
#!/bin/sh
sh /sqlite.sh "INSERT INTO notes VALUES ($((QUERY_STRING)), randomblob(20000))" && printf 'Content-Type: text/plain\r\n\r\nstored'
END
chmod +x /www/cgi-bin/add; exec httpd -f -p 3000 -h /www`,
		"writer.sh": strings.Replace(ledgerWriter, `echo "acknowledged $n"`, `echo "acknowledged $n" || echo "refused $(date +%s)"`, 1),
	}
	for _, path := range append(regexp.MustCompile(`/\S+`).FindAllString(string(needed), -1), program) {
		contents, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all[filepath.Base(path)] = string(contents)
	}
	return all
}

// addNotes adds numbered notes through the router of a node. Every request must succeed. end returns their number.
func (r *rack) addNotes(node *rig.Part) (end func() int) {
	ctx, stop := context.WithCancel(r.T.Context())
	count, ended := 0, make(chan struct{})
	go func() {
		defer close(ended)
		c := rig.HTTP(node.Host.Addr().String())
		defer c.CloseIdleConnections()
		for c.Timeout = time.Minute; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) { // the pace of the load
			resp, err := c.Post(fmt.Sprintf("https://notes.%s.%s/cgi-bin/add?%d", ledgerApp, rig.Domain, count+1), "", http.NoBody)
			var body []byte
			if err == nil {
				body, err = io.ReadAll(resp.Body)
				resp.Body.Close()
			}
			if err != nil || string(body) != "stored" {
				r.T.Errorf("note %d at %s: %.200s, %v", count+1, time.Now().Format(time.StampMilli), body, err)
				return
			}
			count++
		}
	}()
	end = func() int { stop(); <-ended; return count }
	r.T.Cleanup(func() { end() })
	return end
}

// countNotes checks the database of notes, and returns their number.
func (r *rack) countNotes() (n int) {
	r.T.Helper()
	out := r.Must("exec", "notes", "-a", ledgerApp, "--", "sh", "/sqlite.sh",
		"PRAGMA integrity_check; SELECT count(*), coalesce(max(n), 0) FROM notes")
	last := 0
	if _, err := fmt.Sscanf(out, "ok\n%d|%d", &n, &last); err != nil || n != last {
		r.T.Fatalf("the notes are damaged, or some are missing: %s", out)
	}
	return n
}

// TestVolumesLeaveTheirNode: a node with a database and a volume is drained and removed under load. No write fails but
// those to the database in its stated pause, and none is lost. Then the next node is lost, and the volume comes back from
// a backup that was made under load.
func TestVolumesLeaveTheirNode(t *testing.T) {
	need.Long(t)
	r := start(t, "", 1, 3)
	first, second, third := r.Nodes()[0], r.Nodes()[1], r.Nodes()[2]
	slip := func(command string) string {
		t.Helper()
		out := r.Must(append(strings.Fields(command), "-a", ledgerApp)...)
		t.Logf("$ slipway %s\n%s", command, out)
		return out
	}
	slip("nodes cordon " + second.Name())
	slip("nodes cordon " + third.Name())
	r.ledger(notes, notesFiles(t))
	slip("nodes uncordon " + second.Name())
	end := r.addNotes(third)

	r.mentions(slip("nodes drain --yes "+first.Name()), "postgres database of ledger has moved", "paused for",
		"volume data of ledger/notes has moved", "to remove it: slipway nodes remove")
	r.writes()
	r.refusedOnlyIn(r.volume("database").Move)
	rows := r.acknowledged()
	r.check(first.PowerOff())
	slip("nodes remove " + first.Name())
	if lost := r.missing(rows); len(lost) > 0 {
		t.Errorf("of %d acknowledged rows, these are lost: %d", len(rows), lost)
	}

	before := r.countNotes()
	r.mentions(slip("volumes backup"), "proved", "frozen for")
	after := r.countNotes()
	if stored := end(); stored != r.countNotes() || stored < 10 {
		t.Fatalf("%d notes were acknowledged, and there are %d", stored, r.countNotes())
	}
	slip("volumes restore notes --yes --path /data/notes.db")
	if n := r.countNotes(); n < before || n > after {
		t.Errorf("the file has %d notes, and its backup began between %d and %d", n, before, after)
	}
	slip("nodes uncordon " + third.Name())
	r.mentions(slip("resources move database --yes --node "+third.Name()), "paused for", "keeps the old copy for a day")
	r.writes()

	r.check(second.PowerOff())
	advice := "slipway backups restore notes -a " + ledgerApp
	r.Await("the advice for the lost volume", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("status", "-a", ledgerApp)
		return out, strings.Contains(out, advice)
	})
	r.Await("the end of the writer's lease", 2*time.Minute, func() (string, bool) {
		out, code := r.Slipway("nodes", "remove", second.Name())
		if code != 0 && !strings.Contains(out, "when its lease has ended") {
			t.Fatalf("the node is not removed:\n%s", out)
		}
		return out, code == 0
	})
	slip("volumes restore notes --yes")
	if n := r.countNotes(); n < before || n > after {
		t.Errorf("the volume has %d notes, and its backup began between %d and %d", n, before, after)
	}
	slip("volumes backups")
	slip("volumes")
}

// refusedOnlyIn checks that the ledger has failed to write only in the pause of a move, or while its answer from DNS
// or its connection still led to the old address.
func (r *rack) refusedOnlyIn(m *api.VolumeMove) {
	r.T.Helper()
	const stale = 5 * time.Second
	log := r.Must("logs", "-a", ledgerApp, "-s", "writer", "--no-follow", "--since", "0")
	var outside []time.Time
	for _, line := range regexp.MustCompile(`(?m)refused (\d+)$`).FindAllStringSubmatch(log, -1) {
		seconds, _ := strconv.ParseInt(line[1], 10, 64) // it has only digits
		outside = append(outside, time.Unix(seconds, 0))
	}
	r.T.Logf("%d writes were refused in a pause of %s", len(outside), m.Resumed.Sub(m.Stopped))
	outside = slices.DeleteFunc(outside, func(at time.Time) bool {
		return !at.Before(m.Stopped.Truncate(time.Second)) && at.Before(m.Resumed.Add(stale))
	})
	if len(outside) > 0 {
		r.T.Errorf("writes were refused outside the pause from %s to %s: %v", m.Stopped, m.Resumed, outside)
	}
}
