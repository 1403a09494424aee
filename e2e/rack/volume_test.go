package rack

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestServicesWithVolumes: what a service writes to its volume is safe from the rack's own replacements, and all of its
// processes see it.
func TestServicesWithVolumes(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox", "postgres")
	for name, test := range map[string]func(*testing.T, *rack){
		"database": databaseLosesNoRow, "requests": requestsWaitForTheSuccessor, "others": othersGetTheVolume,
		"watch": lateCrashRollsBack, "migration": aFailedMigrationIsUndone,
		"blue-green": blueGreenWithADatabase,
	} {
		t.Run(name, func(t *testing.T) { test(t, r.on(t)) })
	}
}

// deployText deploys a manifest that needs no source.
func (r *rack) deployText(app, manifest string) (out string, code int) {
	r.T.Helper()
	src := r.T.TempDir()
	writeFile(r.T, filepath.Join(src, "slipway.yml"), manifest)
	return r.Slipway("deploy", src, "-a", app)
}

func (r *rack) mustDeployText(app, manifest string) {
	r.T.Helper()
	if out, code := r.deployText(app, manifest); code != 0 {
		r.T.Fatalf("deploy: exit %d\n%s", code, out)
	}
}

// succeeds runs a command that replaces the only copy of a service, and waits until the successor is healthy.
func (r *rack) succeeds(app string, service api.ServiceName, command ...string) {
	r.T.Helper()
	old := r.copyOf(app, service)
	r.Must(append(command, "-a", app)...)
	r.awaits("successor of "+string(old.ID), 2*time.Minute, func() (string, bool) {
		now := r.copyOf(app, service)
		return string(now.ID), now.ID != old.ID && now.Ready
	}, "why", "-a", app)
}

// ownDatabase is a database as users write it, without a port or a check, and a client that says what was committed.
const ownDatabase = `services:
  db:
    image: postgres:15
    environment: [POSTGRES_PASSWORD=secret]
    volumes: [data:/var/lib/postgresql/data]
    deployment: {watch: 1}
    scale: {cpu: 20, memory: 128}
  writer:
    image: postgres:15
    environment: [PGPASSWORD=secret, PGHOST=db, PGUSER=postgres, PGCONNECT_TIMEOUT=2]
    command: [sh, -c, 'until psql -qc "create table if not exists t(i int)"; do sleep 1; done; i=0; while sleep 0.05; do i=$((i+1)); psql -qc "insert into t values($i)" 2>/dev/null && echo committed $i; done']
    deployment: {watch: 1}
    scale: {cpu: 10, memory: 64}
`

func databaseLosesNoRow(t *testing.T, r *rack) {
	const app = "rows"
	r.mustDeployText(app, ownDatabase)
	line := regexp.MustCompile(`committed (\d+)`)
	committed := func() [][]string {
		return line.FindAllStringSubmatch(r.Must("logs", "--no-follow", "--since", "0", "-s", "writer", "-a", app), -1)
	}
	writes := func() {
		before := len(committed())
		r.awaits("more rows", 2*time.Minute, func() (string, bool) {
			n := len(committed())
			return fmt.Sprint(n), n >= before+3
		}, "logs", "--no-follow", "-a", app)
	}
	restarts := need.Size(2, 20)
	for range restarts {
		writes()
		r.succeeds(app, "db", "restart", "db")
	}
	writes()
	said := committed()
	stored := strings.Fields(r.Must("exec", "writer", "-a", app, "--", "psql", "-Atc", "select i from t"))
	lost := slices.DeleteFunc(slices.Clone(said), func(m []string) bool { return slices.Contains(stored, m[1]) })
	if t.Logf("%d restarts, %d committed rows, %d lost", restarts, len(said), len(lost)); len(lost) > 0 {
		t.Errorf("lost: %q", lost)
	}
	out, code := r.Slipway("run", "db", "-a", app)
	if code == 0 || !strings.Contains(out, "would start a second db on the same volume") {
		t.Errorf("a one-off without a command: exit %d\n%s", code, out)
	}
	r.Must("scale", "db", "--count", "0", "-a", app)
	r.Await("one-off without a command, once the copy has ended", 30*time.Second, func() (string, bool) {
		out, code := r.Slipway("run", "db", "--detach", "-a", app)
		return out, code == 0
	})
	r.Must("apps", "delete", app, "--yes")
}

// requestsWaitForTheSuccessor replaces the only copy under load, in every way. No request fails, and no two copies ever
// run at the same time.
func requestsWaitForTheSuccessor(t *testing.T, r *rack) {
	const app = "held"
	r.Must("deploy", r.source(app, 1, "    volumes: [data:/data]\n"), "-a", app)
	l := r.load(app, 10)
	r.succeeds(app, "web", "restart", "web")
	r.succeeds(app, "web", "env", "set", "VERSION=two", "--promote")
	if out, code := r.Slipway("env", "set", "MODE=crash", "--promote", "-a", app); code == 0 {
		t.Errorf("a release that crashes:\n%s", out)
	}
	r.serves(app, "two", time.Second)
	r.succeeds(app, "web", "releases", "rollback", "v1")
	r.Must("deploy", r.source(app, 1, "    volumes: [data:/data]\n    singleton: true\n"), "-a", app)
	r.succeeds(app, "web", "restart", "web")
	r.Must("deploy", r.source(app, 1, ""), "--yes", "-a", app) // neither singleton nor volume
	r.Must("deploy", r.source(app, 1, "    volumes: [data:/data]\n"), "-a", app)
	refusedWithoutASuccessor(t, r, app)
	l.end(t)

	ran := slices.DeleteFunc(r.processes(app), func(p api.ProcessInfo) bool {
		return p.Kind != api.KindService || p.Started.IsZero()
	})
	slices.SortFunc(ran, func(a, b api.ProcessInfo) int { return a.Started.Compare(b.Started) })
	if len(ran) < 3 {
		t.Fatalf("only %d copies are on record", len(ran))
	}
	for i, p := range ran[1:] {
		if old := ran[i]; old.Ended.IsZero() || p.Started.Before(old.Ended) {
			t.Errorf("%s started at %s, and %s ended at %s", p.ID, p.Started, old.ID, old.Ended)
		}
	}
	r.Must("apps", "delete", app, "--yes")
}

// refusedWithoutASuccessor: nothing stops a copy whose successor could not start. A cordon does not keep it
// from the node of its volume.
func refusedWithoutASuccessor(t *testing.T, r *rack, app string) {
	before := r.copyOf(app, "web")
	node := document[[]struct{ Name string }](r, "nodes", "--json")[0].Name
	refused := func(says string, command ...string) {
		t.Helper()
		if out, code := r.Slipway(append(command, "-a", app)...); code == 0 || !strings.Contains(out, says) {
			t.Errorf("%q: exit %d\n%s", command, code, out)
		}
	}
	refused("of memory for it", "scale", "web", "--memory", "4000000")
	if now := r.copyOf(app, "web"); now.ID != before.ID || !now.Ready {
		t.Errorf("%s is gone: %+v", before.ID, now)
	}
	r.Must("nodes", "cordon", node)
	r.succeeds(app, "web", "restart", "web")
	r.Must("nodes", "uncordon", node)
}

const lending = `services:
  web:
    image: busybox
    command: sh -c 'echo upload >/data/copy; exec sleep 100000'
    volumes: [data:/data]
    hooks:
      before-promote: sh -c 'echo migrated >/data/hook'
    deployment: {watch: 1}
    scale: {cpu: 10, memory: 32}
timers:
  tidy: {schedule: "0 3 1 1 *", service: web, command: "sh -c 'cp /data/copy /data/timer'"}
`

// othersGetTheVolume: the hook of a first deployment, a timer and a one-off have the files of the copy.
func othersGetTheVolume(t *testing.T, r *rack) {
	const app = "lending"
	failing := strings.Replace(lending, "migrated >/data/hook'", "tried >/data/first; exit 1'", 1)
	if out, code := r.deployText(app, failing); code == 0 {
		t.Fatalf("a hook that fails:\n%s", out)
	}
	contains(t, "the volumes after only a hook had one", r.Must("apps", "volumes", app), "data")
	r.mustDeployText(app, lending)
	r.Must("timers", "run", "tidy", "-a", app)
	r.Must("run", "web", "-a", app, "--", "sh", "-c", "cp /data/hook /data/run")
	r.Await("the files of all in the copy", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("exec", "web", "-a", app, "--", "cat", "/data/first", "/data/hook", "/data/timer", "/data/run")
		return out, out == "tried\nmigrated\nupload\nmigrated\n"
	})
	r.Must("apps", "delete", app, "--yes")
}

// lateWorker needs three seconds to load, and only then finds that a setting is wrong.
const lateWorker = `environment: [BROKEN=no]
services:
  worker:
    image: busybox
    command: [sh, -c, 'sleep 3; [ "$BROKEN" = no ] || { echo "bad setting"; exit 1; }; exec sleep 100000']
    scale: {cpu: 10, memory: 32}
`

// lateCrashRollsBack: a worker is not live because it has started, nor if one of its ports stays closed.
func lateCrashRollsBack(t *testing.T, r *rack) {
	need.Long(t) // a port that never opens is given five minutes
	const app = "late"
	quick := lateWorker + "    deployment: {watch: 1}\n"
	r.mustDeployText(app, quick)
	good := r.copyOf(app, "worker")
	fails := func(manifest string, says ...string) {
		t.Helper()
		out, code := r.deployText(app, manifest)
		if contains(t, "deploy", out, says...); code == 0 || strings.Contains(out, "is live") {
			t.Errorf("exit %d\n%s", code, out)
		}
		if now := r.copyOf(app, "worker"); now.ID != good.ID || !now.Ready {
			t.Errorf("the good copy %s is gone: %+v", good.ID, now)
		}
	}
	fails(strings.Replace(lateWorker, "BROKEN=no", "BROKEN=yes", 1), "worker keeps crashing", "bad setting")
	listening := strings.Replace(quick, "exec sleep 100000", "exec httpd -f -p 8001", 1)
	listening = strings.Replace(listening, "sleep 3; ", "", 1) + "    ports: [8001, 8002]\n"
	fails(listening+"    health: {grace: 1, interval: 1}\n", "port 8002 of its ports: connection refused", "health.ports")
	r.mustDeployText(app, listening+"    health: {ports: false}\n")
	r.Must("apps", "delete", app, "--yes")
}

// aFailedMigrationIsUndone: version 2 changes its data as it starts, and fails. Version 1 refuses these data, and the
// command that the deployment and the status print brings it back.
func aFailedMigrationIsUndone(t *testing.T, r *rack) {
	const app, manifest = "migrates", `services:
  web:
    image: busybox
    command: sh -c '%s'
    port: 3000
    health: /schema
    volumes: ["data:/data"]
`
	r.mustDeployText(app, fmt.Sprintf(manifest, "test -e /data/schema || echo 1 > /data/schema; "+
		"grep -q 1 /data/schema || { echo data is of a newer version; exit 1; }; exec httpd -f -p 3000 -h /data"))
	out, code := r.deployText(app, fmt.Sprintf(manifest, "echo 2 > /data/schema; echo second migration failed; exit 1"))
	restore := regexp.MustCompile(`slipway (backups restore web K\w+ -a migrates)`).FindStringSubmatch(out)
	if t.Log(out); code != 10 || restore == nil || strings.Contains(out, "is active again") {
		t.Fatalf("deploy: exit %d", code)
	}
	status, _ := r.Slipway("status", "-a", app)
	t.Log(status)
	contains(t, "status", status, restore[0])
	r.Must(append(strings.Fields(restore[1]), "--yes")...)
	contains(t, "the volume", r.Must("exec", "web", "-a", app, "--", "cat", "/data/schema"), "1")
	r.Must("apps", "delete", app, "--yes")
}

// blueGreenWithADatabase: the new copy starts beside the old one, and the database stays.
func blueGreenWithADatabase(t *testing.T, r *rack) {
	const app = "linked"
	r.mustDeployText(app, `resources: {database: {type: postgres, image: "postgres:15"}}
services:
  web:
    image: busybox
    command: [sh, -c, 'echo ok >/tmp/index.html; exec httpd -f -p 3000 -h /tmp']
    port: 3000
    environment: [V=1]
    resources: [database]
    deployment: {strategy: blue-green, pause: 1}
`)
	contains(t, "deploy", r.Must("env", "set", "V=2", "--promote", "-a", app), "web v2 is live", "kept")
	r.Must("apps", "delete", app, "--yes")
}
