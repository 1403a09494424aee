package rack

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

const limitedApp = `resources:
  database:
    type: postgres
    options: {version: 15, cpu: 20, mem: 192, superuser: false, pooler: true, poolerImage: pgbouncer}
  queue: {type: redis, options: {version: 7, cpu: 20}}
  cache: {type: redis, options: {version: 7, cpu: 20, settings: maxmemory-policy=allkeys-lru}}
services:
  web:
    image: postgres:15
    command: [sh, -c, "trap exit TERM; sleep 9999 & wait"]
    deployment: {watch: 1}
    resources: [database, queue, cache]
    scale: {cpu: 20, memory: 192}
`

const (
	// holdPool keeps twenty transactions idle until /tmp/end exists.
	holdPool = `for n in $(seq 20); do
	{ echo 'BEGIN; SELECT 1;'; until test -e /tmp/end; do sleep 3; done; echo 'COMMIT;'; } | psql "$DATABASE_URL" &
done; wait`
	// fillRedis writes 100 MB of keys with an expiry, and then a job.
	fillRedis = `v=$(printf %020000d 0)
for n in $(seq 5000); do echo "SET cache$n $v EX 3600"; done | redis-cli --pipe 2>&1 | tail -n 2
redis-cli -r 50 RPUSH jobs $v | tail -n 2`
)

// TestAFullPoolerAndAFullRedis fills servers that version 0.4.0 has started, and that keep running in the upgrade.
func TestAFullPoolerAndAFullRedis(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const app = "limits"
	present := programs.Need(t)
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: programs.Released(t, "0.4.0").Programs(t)})
	r.BaseImages("postgres", "pgbouncer", "redis")
	r.mustDeployText(app, limitedApp)
	servers := func() []api.ProcessID {
		return []api.ProcessID{r.copyOf(app, "resource-database").ID, r.copyOf(app, "resource-database-pool").ID,
			r.copyOf(app, "resource-queue").ID}
	}
	before := servers()
	(&data{rack: r, app: app}).upgradeTo(present)
	r.Must("rack", "upgrade", "--finish")

	holder := r.CLI(t.Context(), "exec", "web", "-a", app, "--", "sh", "-c", holdPool)
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	contains(t, "the cache", r.Must("exec", "resource-cache", "-a", app, "--", "sh", "-c", fillRedis), "errors: 0")
	contains(t, "the queue", r.Must("exec", "resource-queue", "-a", app, "--", "sh", "-c", fillRedis), "OOM")
	r.awaitFull(app, "database/pooler", "queue")
	for command, texts := range map[string][]string{
		"status":                  {"pooler for database has no connections left", "20 from web", "queue has no memory"},
		"resources top database":  {"pooler: 20 of 20 connections, 20 busy", "idle in transaction"},
		"resources info database": {"its pooler has no connections left", "20 of 20 connections"},
		"resources top queue":     {"of 76 MiB (maxmemory, policy noeviction)"},
		"resources info queue":    {"no memory left for writes", "of 76 MiB"},
	} {
		out, _ := r.Slipway(append(strings.Fields(command), "-a", app)...)
		t.Logf("%s\n%s", command, out)
		contains(t, command, out, texts...)
	}

	r.Must("exec", "web", "-a", app, "--", "touch", "/tmp/end")
	r.Must("exec", "resource-queue", "-a", app, "--", "redis-cli", "FLUSHALL")
	if err := holder.Wait(); err != nil {
		t.Error(err)
	}
	r.awaitFull(app)
	// PgBouncer closes a connection if its client leaves in the middle of a query, as the agent's test query may.
	idle := regexp.MustCompile(`pooler: (19|20) of 20 connections, 0 busy`)
	if out := r.Must("resources", "top", "database", "-a", app); !idle.MatchString(out) {
		t.Errorf("the pool is not open and idle:\n%s", out)
	}
	if after := servers(); !slices.Equal(before, after) {
		t.Errorf("the servers were %s, and are now %s", before, after)
	}
}

// awaitFull waits until exactly these objects of an app are reported as full.
func (r *rack) awaitFull(app api.AppName, want ...string) {
	r.T.Helper()
	r.Await(fmt.Sprintf("status with only %q full", want), 90*time.Second, func() (string, bool) {
		list, err := r.Troubles(r.T.Context(), app)
		var full []string
		for _, t := range list {
			if t.State == "full" {
				full = append(full, t.Object)
			}
		}
		return fmt.Sprint(list, err), err == nil && slices.Equal(full, want)
	})
}
