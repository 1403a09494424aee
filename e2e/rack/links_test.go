package rack

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

const linkedService = `
services:
  web:
    image: postgres:15
    command: [sh, -c, "trap exit TERM; sleep 9999 & wait"]
    deployment: {watch: 1}
    resources: [main, "main:DATABASE_URL"]
    scale: {cpu: 20, memory: 64}
`

// awaitInWeb waits until a script prints a text in the service web of an app.
func (r *rack) awaitInWeb(app, script, want string) {
	r.T.Helper()
	r.Await(want+" in "+app, 2*time.Minute, func() (string, bool) {
		out, code := r.Slipway("exec", "web", "-a", app, "--", "sh", "-c", script)
		return out, code == 0 && strings.Contains(out, want)
	})
}

// TestLinksOfAnOlderReleaseSurviveRenames: version 0.4.0 has made the link, the pooler and the first new password.
func TestLinksOfAnOlderReleaseSurviveRenames(t *testing.T) {
	need.Long(t)
	const user = "resources: {main: {type: postgres}}" + linkedService
	const query = `psql "$MAIN_URL" -Atc "SELECT 'answer from $MAIN_HOST'"`
	present := programs.Need(t)
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: programs.Released(t, "0.4.0").Programs(t)})
	r.BaseImages("postgres", "pgbouncer")
	r.mustDeployText("owner", "resources: {main: {type: postgres, options: "+
		"{version: 15, cpu: 20, mem: 128, pooler: true, poolerImage: pgbouncer}}}"+linkedService)
	url := strings.TrimSpace(r.Must("resources", "url", "main", "-a", "owner"))
	r.Must("apps", "create", "crm")
	r.Must("env", "set", "MAIN_URL="+strings.Replace(url, "resource-main", "resource-main.owner", 1), "-a", "crm")
	r.mustDeployText("crm", user)
	r.Must("resources", "password", "main", "--yes", "-a", "owner")

	copies := func() [2]string {
		return [2]string{string(r.copyOf("owner", "resource-main-pool").ID), string(r.copyOf("crm", "web").ID)}
	}
	before := copies()
	(&data{rack: r, app: "owner"}).upgradeTo(present)
	r.Must("rack", "upgrade", "--finish")
	r.Must("env", "set", "UNUSED=1", "--promote", "-a", "owner")
	if after := copies(); after != before {
		t.Errorf("the upgrade and a deployment have replaced %s by %s", before, after)
	}

	r.Must("restart", "resource-main-pool", "-a", "owner")
	r.awaitInWeb("owner", `psql "${MAIN_URL%%\?*}?sslmode=verify-full&sslrootcert=$RACK_CA_FILE" -c '\conninfo'`,
		"SSL connection")
	r.awaitInWeb("owner", query, "answer from resource-main-pool") // the URL has sslmode=disable
	r.awaitInWeb("owner", `psql "$MAIN_URL" -Atc "SELECT version FROM pg_stat_ssl WHERE pid = pg_backend_pid()"`, "TLSv1")

	r.Await("the stray file", 2*time.Minute, func() (string, bool) { // files from a copy's first seconds do not count
		r.Must("exec", "web", "-a", "crm", "--", "sh", "-c", "mkdir -p /app/uploads && echo picture >/app/uploads/a.png")
		status, _ := r.Slipway("status", "-a", "crm")
		return status, strings.Contains(status, "/app/uploads")
	})
	r.Must("apps", "rename", "crm", "sales")
	r.awaitInWeb("sales", query, "answer from resource-main.owner")
	status, _ := r.Slipway("status", "-a", "sales")
	contains(t, "the status", status, "slipway backups restore web "+before[1]+" -a sales")
	r.mustDeployText("sales", user+"    volumes: [uploads:/app/uploads]\n")
	r.Must("volumes", "restore", "web", before[1], "--yes", "-a", "sales")
	r.awaitInWeb("sales", "cat /app/uploads/a.png", "picture")

	r.Must("apps", "rename", "owner", "keeper")
	r.awaitInWeb("sales", query, "answer from resource-main.keeper")
	r.Must("resources", "password", "main", "--yes", "-a", "keeper")
	r.Must("rollback", "v2", "-a", "sales")
	r.awaitInWeb("sales", query, "answer from resource-main.keeper")
}
