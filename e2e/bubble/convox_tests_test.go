package bubble

import (
	"regexp"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// startSleeper starts the one-off in which the Convox CLI executes a command, and stores its ID as pid.
func (c *convox) startSleeper(release api.ReleaseID) {
	c.r.t.Helper()
	c.expect(ask{row: "POST /apps/{app}/services/{service}/processes", path: "/apps/shop/services/web/processes",
		headers: map[string]string{"Command": "sleep 3600", "Release": string(release)}, want: `^{"id":"([^"]+)"`, learn: "pid"})
	wait(10 * time.Second)
	c.expect(ask{row: "GET /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{pid}", want: `"status":"running"`})
}

func (c *convox) executes(command, want string) {
	c.r.t.Helper()
	c.expect(ask{row: "SOCKET /apps/{app}/processes/{pid}/exec", path: "/apps/shop/processes/{pid}/exec",
		headers: map[string]string{"Command": command, "Entrypoint": "true", "Tty": "false"}, want: want})
}

func TestConvoxTestGetsEmptyDatabases(t *testing.T) {
	tested := func(test string) string {
		return "resources: {db: {type: postgres}}\n" +
			"services: {web: {image: app, port: 3000, environment: ['*'], resources: [db], test: " + test + "}}"
	}
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		announce := func(release api.ReleaseID) {
			c.expect(ask{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/" + string(release), as: "deploy"})
			c.startSleeper(release)
		}
		live := r.deploy("shop", tested("print DB_URL")).Release
		const ofTheTest = `(?s)Starting db for the tests.*postgres://\w+:\w+@[\d.]+:5432.*` + exitMark + "0\n$"

		announce(live)
		if all, err := r.Processes(r.ctx, client.ProcessFilter{App: "shop", Service: "web"}); err != nil || len(all) != 1 {
			t.Errorf("a one-off with the live database waits for the test: %+v, %v", all, err)
		}
		c.executes("print DB_URL", ofTheTest)
		c.executes("print OTHER", "ERROR: .* can run only the test command")
		c.expect(ask{row: "DELETE /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{pid}", want: "^ok\n$"})

		announce(r.build("shop", tested("app exit 3"), api.BuildOptions{Development: true}))
		c.executes("app exit 3", exitMark+"3\n$")

		c.http.CloseIdleConnections() // the CLI has lost its connection, or this is `convox run`
		c.startSleeper(live)
		c.executes("print DB_URL", ofTheTest)
		c.executes("print DB_HOST", regexp.QuoteMeta(r.variable("shop", "DB_HOST")))

		succeeded(r, r.set("shop", map[string]string{"LEGACY_URL": "postgres://db.example/real"}))
		announce(r.lastDeployment().Release)
		c.executes("print DB_URL", "ERROR: the tests were stopped.*LEGACY_URL.*slipway builds test")
	})
}
