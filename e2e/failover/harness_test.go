package failover

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

const app = "ledger"

// manifest returns that of a database with some more options, and a writer on every node.
func (r *rack) manifest(options string) string {
	return `resources:
  database: {type: postgres, options: {version: ` + r.version + `, cpu: 50, ` + options + `}}
services:
  writer:
    build: .
    agent: true
    resources: [database]
    volumes: [acks:/acks]
    scale: {cpu: 20, memory: 64}
    termination: {grace: 1}
    deployment: {watch: 1}
`
}

// rack is a rack with the ledger.
type rack struct {
	*rig.Test
	source, version string
	// disks has the file system of the volumes of each node, if they have their own.
	disks map[string]*disk
}

// threeNodes is the smallest rack for three copies.
var threeNodes = rig.Config{Servers: 1, Nodes: 3}

// start starts a rack, deploys the ledger, and waits for its first rows. data are the directories of its machines.
func start(t *testing.T, servers, nodes int, options string, data ...string) *rack {
	t.Helper()
	return startWith(t, "15", rig.Config{Servers: servers, Nodes: nodes, Data: data}, options)
}

// startWith is start for a version of Postgres.
func startWith(t *testing.T, version string, cfg rig.Config, options string) *rack {
	t.Helper()
	cfg.Flags = []string{"--debug"}
	r := &rack{Test: rig.Start(t, cfg), version: version, source: t.TempDir()}
	t.Cleanup(r.explain)
	r.BaseImages("postgres")
	if version != "15" {
		r.CondaImage("postgres", "postgres", version, nil, "postgresql")
	}
	if strings.Contains(options, "pooler") {
		r.BaseImages("pgbouncer")
	}
	r.check(programs.Build(r.source, "slipway/e2e/failover/writer"))
	r.write("Dockerfile", "FROM postgres:"+version+"\nCOPY writer /\nENTRYPOINT []\nCMD [\"/writer\", \"/acks\"]\n")
	r.write("slipway.yml", r.manifest(options))
	r.Must("deploy", r.source, "-a", app)
	r.query("CREATE TABLE entries (name text PRIMARY KEY)")
	r.writes()
	return r
}

// explain logs what has happened to the database, if the test has failed.
func (r *rack) explain() {
	for _, command := range []string{"events --last 80", "ps --all", "status",
		"logs -s resource-database --no-follow --since 3m"} {
		if r.T.Failed() {
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			out, _ := r.CLI(ctx, append(strings.Fields(command), "-a", app)...).CombinedOutput() // it has the error too
			cancel()
			r.T.Logf("slipway %s\n%s", command, out[max(0, len(out)-20_000):])
		}
	}
}

func (r *rack) check(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

func (r *rack) write(name, text string) {
	r.T.Helper()
	r.check(os.WriteFile(filepath.Join(r.source, name), []byte(text), 0o644))
}

// mentions checks that an output has some texts.
func (r *rack) mentions(out string, texts ...string) {
	r.T.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.T.Errorf("%q is not in:\n%s", text, out)
		}
	}
}

// says waits until the output of a command has some texts, and returns it.
func (r *rack) says(command string, texts ...string) (out string) {
	r.T.Helper()
	r.Await(fmt.Sprintf("%q from slipway %s", texts, command), time.Minute, func() (string, bool) {
		out, _ = r.Slipway(append(strings.Fields(command), "-a", app)...)
		return out, !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
	})
	return out
}

// query asks the primary.
func (r *rack) query(query string) (out string) {
	r.T.Helper()
	r.Await(query, 15*time.Second, func() (string, bool) {
		var code int
		out, code = r.Slipway("exec", "resource-database", "-a", app, "--", "sh", "-c",
			`PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U app -v ON_ERROR_STOP=1 -qAtc "$0" app`, query)
		return out, code == 0
	})
	return strings.TrimSpace(out)
}

// asApp runs a script with the variables of a writer, and returns its output and exit code.
func (r *rack) asApp(script string) (string, int) {
	r.T.Helper()
	out, code := r.Slipway("exec", "writer", "-a", app, "--", "sh", "-c", script)
	return strings.TrimSpace(out), code
}

// calm waits until the app has no trouble.
func (r *rack) calm() {
	r.T.Helper()
	r.Await("no trouble", 2*time.Minute, func() (string, bool) {
		out, code := r.Slipway("status", "-a", app)
		return out, code == 0
	})
}

// record returns what the rack knows about the database, if it answers soon.
func (r *rack) record() (api.VolumeStatus, error) {
	ctx, cancel := context.WithTimeout(r.T.Context(), 2*time.Second)
	defer cancel()
	all, err := r.VolumeRecords(ctx, app)
	if i := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.Name() == "database" }); i >= 0 {
		return all[i], nil
	}
	return api.VolumeStatus{}, cmp.Or(err, os.ErrNotExist)
}

// whole waits until the database has so many copies in step, and could fail over.
func (r *rack) whole(copies int) (v api.VolumeStatus) {
	r.T.Helper()
	r.Await(fmt.Sprint(copies, " copies in step"), 3*time.Minute, func() (string, bool) {
		var err error
		if v, err = r.record(); err != nil || v.Replication == nil {
			return fmt.Sprint(err), false
		}
		for _, s := range v.Standbys {
			if s.Status == api.StandbyCloning && s.Failures > 2 {
				r.T.Fatalf("the standby on %s cannot be cloned: %s", s.NodeName, s.Problem)
			}
		}
		info, err := r.Resource(r.T.Context(), app, "database")
		x := v.Replication
		return fmt.Sprintf("%+v\n%+v\n%+v %v", v, *x, info.Copies, err),
			err == nil && v.Ready && x.Confirmed == x.Revision && len(v.Standbys) == copies-1 &&
				(copies == 1 || info.Copies.Safe) &&
				!slices.ContainsFunc(v.Standbys, func(s api.Standby) bool { return s.Status != api.StandbySync })
	})
	return v
}

func (r *rack) node(name string) *rig.Part {
	return r.Nodes()[slices.IndexFunc(r.Nodes(), func(p *rig.Part) bool { return p.Name() == name })]
}

// number returns the number of the host of a part.
func (r *rack) number(p *rig.Part) int { return slices.Index(r.Hosts(), p.Host) }

func (r *rack) leader() (leader *rig.Part) {
	r.T.Helper()
	r.Await("a leader", 20*time.Second, func() (string, bool) {
		servers, err := r.Client.Servers(r.T.Context())
		for _, s := range servers {
			if i := slices.IndexFunc(r.Servers(), func(p *rig.Part) bool { return s.Name == p.Name() }); s.Leader && i >= 0 {
				leader = r.Servers()[i]
			}
		}
		return fmt.Sprint(servers, err), leader != nil
	})
	return leader
}

// ack is a row that a writer was told is committed.
type ack struct {
	row        string
	timeline   int
	sent, came time.Time
}

// readAcks returns what writers have noted in the files that match a pattern, by the time of the acknowledgement.
func readAcks(pattern string) (all []ack) {
	files, _ := filepath.Glob(pattern) // it is well formed
	for _, file := range files {
		text, _ := os.ReadFile(file) // what cannot be read was not acknowledged, and the waits for rows notice that
		for line := range strings.Lines(string(text)) {
			var a ack
			var sent, came int64
			if _, err := fmt.Sscanf(line, "%s %x %d %d\n", &a.row, &a.timeline, &sent, &came); err == nil &&
				strings.HasSuffix(line, "\n") {
				a.sent, a.came = time.Unix(0, sent), time.Unix(0, came)
				all = append(all, a)
			}
		}
	}
	slices.SortFunc(all, func(a, b ack) int { return a.came.Compare(b.came) })
	return all
}

// ackFiles returns the pattern for the files of the writers on a node.
func ackFiles(node *rig.Part) string {
	return filepath.Join(node.Data, "node", "volumes", app+"*", "writer", "acks", "*")
}

// versionFiles counts the copies of the database that have data on a node.
func (r *rack) versionFiles(node string) int {
	files, _ := filepath.Glob(filepath.Join(r.node(node).Data, "node/volumes/*/resource-database/data/PG_VERSION")) // well formed
	return len(files)
}

func (r *rack) acks() (all []ack) {
	for _, node := range r.Nodes() {
		all = append(all, readAcks(ackFiles(node))...)
	}
	slices.SortFunc(all, func(a, b ack) int { return a.came.Compare(b.came) })
	return all
}

// writes waits until the writer on each of some nodes has another row acknowledged; without any, on every node.
func (r *rack) writes(nodes ...*rig.Part) {
	r.T.Helper()
	if len(nodes) == 0 {
		nodes = r.Nodes()
	}
	for _, node := range nodes {
		size := func() (sum int64) {
			files, _ := filepath.Glob(ackFiles(node)) // as above
			for _, file := range files {
				if info, err := os.Stat(file); err == nil {
					sum += info.Size()
				}
			}
			return sum
		}
		before := size()
		r.Await("a row from "+node.Name(), time.Minute, func() (string, bool) { return "", size() > before })
	}
}

// others returns the nodes but some.
func (r *rack) others(but ...*rig.Part) []*rig.Part {
	return slices.DeleteFunc(slices.Clone(r.Nodes()), func(p *rig.Part) bool { return slices.Contains(but, p) })
}

// pause returns the longest time since another in which no row was acknowledged.
func pause(acks []ack, since time.Time) (longest time.Duration) {
	for _, a := range acks {
		if a.came.After(since) {
			longest, since = max(longest, a.came.Sub(since)), a.came
		}
	}
	return longest
}

// lost returns the acknowledged rows that a database lacks.
func lost(acks []ack, rows string) (missing []string) {
	has := map[string]bool{}
	for row := range strings.FieldsSeq(rows) {
		has[row] = true
	}
	for _, a := range acks {
		if !has[a.row] {
			missing = append(missing, a.row)
		}
	}
	return missing
}

// twoPrimaries returns a row that an older primary acknowledged, although it was sent after a newer one had acknowledged
// another. acks are sorted.
func twoPrimaries(acks []ack) (ack, bool) {
	first := map[int]time.Time{}
	for _, a := range acks {
		for timeline, since := range first {
			if timeline > a.timeline && a.sent.After(since) {
				return a, true
			}
		}
		if first[a.timeline].IsZero() {
			first[a.timeline] = a.came
		}
	}
	return ack{}, false
}

// intact checks that every acknowledged row is there, and that no two primaries have acknowledged at once.
func (r *rack) intact() []ack {
	r.T.Helper()
	acks := r.acks()
	if missing := lost(acks, r.query("SELECT name FROM entries")); len(missing) > 0 {
		r.T.Fatalf("%d of %d acknowledged rows are lost, such as %s", len(missing), len(acks), missing[0])
	}
	if a, found := twoPrimaries(acks); found {
		r.T.Fatalf("two primaries have acknowledged rows: %+v came from the older one", a)
	}
	return acks
}

func TestTheOracleNoticesWhatIsWrong(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	acks := []ack{{"a", 1, at(1), at(2)}, {"b", 2, at(6), at(7)}, {"c", 1, at(3), at(8)}}
	if missing := lost(acks, "a\nc\nd\n"); !slices.Equal(missing, []string{"b"}) {
		t.Errorf("lost are %q", missing)
	}
	if a, found := twoPrimaries(acks); found {
		t.Errorf("%+v was only late", a)
	}
	if _, found := twoPrimaries(append(acks, ack{"d", 1, at(9), at(10)})); !found {
		t.Error("the old primary has acknowledged a row, and nobody has noticed")
	}
	if longest := pause(acks, at(0)); longest != 5*time.Second {
		t.Errorf("the pause is %s", longest)
	}
}
