package bubble

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// verb is what a user types after "convox", and the requests that it makes.
type verb struct {
	typed string
	asks  []ask
}

// The versions that the two generations of the CLI report. An ask with one of them is made only by that generation.
const (
	v2 = "20260421192607"
	v3 = "3.24.9"
)

// TestConvoxVerbs sends the requests that both generations of the CLI of Convox make for each verb, in the order of a
// team's week, and checks the answers. Each verb has its own connection, like a run of the CLI.
func TestConvoxVerbs(t *testing.T) {
	for name, version := range map[string]string{"v2": v2, "v3": v3} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1", "n2"}, func(r *rack) {
				c := newConvox(r)
				defer c.http.CloseIdleConnections()
				c.version = version
				r.await("two nodes", time.Minute, func() bool {
					nodes, err := r.Nodes(r.ctx)
					return err == nil && len(nodes) == 2 && nodes[0].Eligible() && nodes[1].Eligible()
				})
				for _, v := range slices.Concat(rackVerbs(), certificateVerbs(t), appVerbs(), releaseVerbs(), processVerbs(), sharedVerbs(), endVerbs()) {
					c.run(v)
				}
			})
		})
	}
}

// run makes the requests of a verb.
func (c *convox) run(v verb) {
	c.r.t.Helper()
	one := c.program()
	defer one.http.CloseIdleConnections()
	for _, a := range v.asks {
		if a.only != "" && a.only != c.version {
			continue
		}
		if c.rows[a.row].Path == "" {
			c.r.t.Fatalf("convox %s: the table has no %s", v.typed, a.row)
		}
		if !one.expect(a) {
			c.r.t.Errorf("that was a request of: convox %s (%s)", v.typed, c.version)
		}
		one.settle(a)
	}
}

// older is the request that clients of v2 make before many verbs, to compare the rack's version with dates.
var older = ask{only: v2, row: "GET /system", want: `"status":"running",.*"version":"3\.24\.9"}`}

const backed = "environment:\n  - VERSION=one\n  - MODE=\n  - BOOT=\nresources:\n  cache:\n    type: redis\nservices:\n" +
	"  web:\n    image: shop\n    port: 3000\n    health: /check\n    resources: [cache]\n  api:\n    image: shop\n    port: 4000\n    health: /check\n    internal: true\n"

func rackVerbs() []verb {
	return []verb{
		{"rack", []ask{{row: "GET /system", want: `^{"count":2,"domain":"rack.test","name":"test",.*"provider":"slipway",.*"status":"running",.*"version":"3\.24\.9"}`}}},
		{"version", []ask{{row: "GET /system", want: `"version":"3\.24\.9"`}}},
		{"api get /racks", []ask{{row: "GET /racks", want: `^\[{"name":"test"`}}},
		{"racks", []ask{{row: "GET /racks", want: `^\[{"name":"test","status":"running"}\]`}}},
		{"rack access --role read --duration-in-hours 2", []ask{
			{row: "GET /system", want: `"rack-domain":"server.test:2"`},
			{row: "POST /system/jwt/token", form: url.Values{"role": {"read"}, "durationInHour": {"2"}}, want: `^{"token":"slip_[a-z0-9]+"}`},
		}},
		{"rack logs --no-follow", []ask{
			{row: "GET /racks", want: "name"},
			{row: "SOCKET /system/logs", headers: map[string]string{"Follow": "false", "Prefix": "true", "Since": "2m0s"}, want: `(?m)^\S+Z service/rack/\S+ node\.`},
		}},
		// The rack's own processes come first, and have the same fields as all others.
		{"rack ps", []ask{{row: "GET /system/processes", want: `^\[{"id":"server-[^"]+","app":"test","command":"slipwayd server",.*{"id":"agent-n1",.*"status":"running"}\]`}}},
		{"instances", []ask{{row: "GET /instances", want: `^\[{"agent":true,"cpu":0,.*"cpu-allocatable":1,"id":"n1","memory":0,.*"memory-allocatable":1,.*"processes":0,.*"status":"active"`}}},
		{"registries add r.example.com ann secret", []ask{{
			row: "POST /registries", form: url.Values{"server": {"r.example.com"}, "username": {"ann"}, "password": {"secret"}}, want: `^{"server":"r.example.com","username":"ann","password":""}`,
		}}},
		{"registries", []ask{{row: "GET /registries", want: `^\[{"server":"r.example.com","username":"ann","password":""}\]`}}},
		{"registries remove r.example.com", []ask{older, {row: "DELETE /registries/{server...}", path: "/registries/r.example.com", want: "^ok\n$"}}},
	}
}

func appVerbs() []verb {
	source := tgz(map[string]string{"./app.js": "x", "./convox.yml": backed})
	return []verb{
		{"apps create shop", []ask{
			{row: "POST /apps", form: url.Values{"name": {"shop"}, "generation": {"2"}}, want: `"name":"shop"`},
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"status":"running"`},
		}},
		{"apps", []ask{{row: "GET /apps", want: `^\[{"generation":"3","locked":false,"name":"shop","release":"","router":"","status":"running","parameters":{}}\]`}}},
		{"apps info shop", []ask{{row: "GET /apps/{app}", path: "/apps/shop", want: `^{"generation":"3","locked":false,"name":"shop","release":""`}}},
		{"apps params", []ask{{row: "GET /system", want: "version"}, {row: "GET /apps/{app}", path: "/apps/shop", want: `"parameters":{}`}}},
		{"apps params set X=1", []ask{
			{row: "GET /system", want: "version"},
			{row: "PUT /apps/{app}", path: "/apps/shop", form: url.Values{"parameters": {"X=1"}}, status: 501, want: `^apps have no parameters \(X\); configure the app in the manifest`},
		}},
		{"build --external", []ask{
			{row: "GET /system", want: "version"},
			{row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"external": {"true"}, "url": {""}}, status: 501, want: "^parameter external is not supported by this rack: the rack runs all builds itself"},
		}},
		{"env set VERSION=two", []ask{
			{row: "GET /apps/{app}/releases", path: "/apps/shop/releases", query: "limit=1", want: `^\[\]`},
			{row: "GET /system", want: "version"},
			{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"env": {"VERSION=two"}}, want: `^{"id":"R[A-Z]{10}","app":"shop","build":"","env":"VERSION=two"`},
		}},
		{"deploy", []ask{
			{row: "GET /system", want: "version"},
			{row: "POST /apps/{app}/objects/{key...}", path: "/apps/shop/objects/tmp/0123abcd.tgz", body: source, want: `^{"url":"(object://shop/sha256:[0-9a-f]{64})"}`, learn: "url"},
			{
				row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"url": {"{url}"}, "description": {"build 0123456789 first"}, "git-sha": {"0123456789"}},
				want: `^{"id":"(B[A-Z]{10})","app":"shop","description":"build 0123456789 first",.*"status":"running"`, learn: "build",
			},
			{row: "GET /racks", want: "name"},
			{row: "SOCKET /apps/{app}/builds/{id}/logs", path: "/apps/shop/builds/{build}/logs", want: `(?m)^mirrored$`},
			{row: "GET /apps/{app}/builds/{id}", path: "/apps/shop/builds/{build}", want: `"release":"(R[A-Z]{10})",.*"status":"complete"`, learn: "release"},
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"status":"running"`},
			{only: v2, row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/{release}/promote", want: "^ok\n$"},
			{only: v3, row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/{release}/promote", form: url.Values{"force": {"false"}}, want: "^ok\n$"},
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{release}"`},
		}},
		// The client lets the rack choose the key of the upload.
		{"start", []ask{
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"generation":"3"`},
			{row: "POST /apps/{app}/objects/{key...}", path: "/apps/shop/objects/", body: source, want: `^{"url":"(object://shop/sha256:[0-9a-f]{64})"}`, learn: "url"},
			{row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"url": {"{url}"}, "development": {"true"}, "external": {"false"}}, want: `^{"id":"(B[A-Z]{10})"`, learn: "started"},
			{row: "SOCKET /apps/{app}/builds/{id}/logs", path: "/apps/shop/builds/{started}/logs", want: `(?m)^mirrored$`},
			{row: "GET /apps/{app}/builds/{id}", path: "/apps/shop/builds/{started}", want: `"release":"(R[A-Z]{10})",.*"status":"complete"`, learn: "release"},
			{
				row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/{release}/promote", want: "^ok\n$",
				form: url.Values{"development": {"true"}, "force": {"true"}, "idle": {"false"}, "min": {"0"}, "timeout": {"300"}},
			},
			{row: "GET /apps/{app}/processes", path: "/apps/shop/processes", query: "service=web", want: `^\[{"id":"(web-p[a-z]{10})"`, learn: "web"},
			{row: "DELETE /apps/{app}/processes/{pid}/files", path: "/apps/shop/processes/{web}/files", query: "files=exit%2C0", want: "^ok\n$"},
		}},
	}
}

func releaseVerbs() []verb {
	newest := []ask{
		{row: "GET /apps/{app}/releases", path: "/apps/shop/releases", query: "limit=1", want: `^\[{"id":"(R[A-Z]{10})"[^]]*\]`, learn: "newest"},
		{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{newest}", as: "deploy", want: `"env":"[^"]*VERSION=two"`},
	}
	set := func(env, want string) []ask {
		return append(slices.Clone(newest), ask{row: "GET /system", want: "version"},
			ask{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"env": {env}}, want: want})
	}
	return []verb{
		{"builds", []ask{{row: "GET /apps/{app}/builds", path: "/apps/shop/builds", want: `^\[{"id":"{started}",.*{"id":"{build}",.*"description":"build 0123456789 first"`}}},
		{"builds info", []ask{{row: "GET /apps/{app}/builds/{id}", path: "/apps/shop/builds/{build}", want: `^{"id":"{build}",.*"status":"complete","started":"2000-.*","ended":"2000-`}}},
		{"builds logs", []ask{{row: "SOCKET /apps/{app}/builds/{id}/logs", path: "/apps/shop/builds/{build}/logs", want: `(?m)^mirrored$`}}},
		{"builds import", []ask{{row: "POST /apps/{app}/builds/import", path: "/apps/shop/builds/import", body: exportOf(shop, "web"), want: `^{"id":"(B[A-Z]{10})",.*"release":"(?:R[A-Z]{10})"`, learn: "imported"}}},
		{"builds export", []ask{{row: "GET /apps/{app}/builds/{id}.tgz", path: "/apps/shop/builds/{imported}.tgz", want: "(?s)^\x1f"}}},
		{"releases", []ask{
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{release}"`},
			{row: "GET /apps/{app}/releases", path: "/apps/shop/releases", want: `^\[{"id":"R[A-Z]{10}","app":"shop","build":"{imported}".*"id":"{release}"`},
		}},
		{"releases info", []ask{{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{release}", as: "deploy", want: `^{"id":"{release}",.*"env":"VERSION=two","manifest":"environment:`}}},
		// Some versions of the CLI read the manifest from the release, others from its build.
		{"releases manifest", []ask{
			{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{release}", want: `"build":"{started}",.*"manifest":"environment:`},
			{row: "GET /apps/{app}/builds/{id}", path: "/apps/shop/builds/{started}", want: `"manifest":"environment:`},
		}},
		{"env", newest},
		{"env set A=1", set("A=1\nVERSION=two", `"env":"A=1\\nVERSION=two".*"description":"env add:A`)},
		{"env unset A", set("VERSION=two", `"env":"VERSION=two".*"description":"env remove:A`)},
		{"env set B=2 --release", []ask{
			{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{release}", as: "deploy", want: `"env":"VERSION=two"`},
			{row: "GET /system", want: "version"},
			{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"env": {"B=2\nVERSION=two"}, "parent-release": {"{release}"}}, want: `^{"id":"(R[A-Z]{10})",.*"build":"{started}","env":"B=2\\nVERSION=two"`, learn: "child"},
		}},
		{"releases promote", []ask{
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"status":"running"`},
			{row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/{child}/promote", want: "^ok\n$"},
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{child}"`},
		}},
		{"releases create-from --build-from --use-active-release-env", []ask{
			{only: v3, row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{child}"`},
			{only: v3, row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{release}", as: "deploy", want: `"build":"{started}"`},
			{only: v3, row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{child}", as: "deploy", want: `"env":"B=2\\nVERSION=two"`},
			{only: v3, row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"build": {"{build}"}, "env": {"B=2\nVERSION=two"}, "description": {"Created from"}}, want: `"build":"{build}","env":"B=2\\nVERSION=two"`},
		}},
		{"releases rollback", []ask{
			{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{release}", as: "deploy", want: `"env":"VERSION=two"`},
			{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"build": {"{started}"}, "env": {"VERSION=two"}}, want: `^{"id":"(R[A-Z]{10})",.*"env":"VERSION=two"`, learn: "back"},
			{row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/{back}/promote", want: "^ok\n$"},
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{back}"`},
		}},
	}
}

func processVerbs() []verb {
	budget := ask{only: v3, row: "GET /apps/{app}/budget", path: "/apps/shop/budget", want: `^{}\s*$`}
	services := ask{row: "GET /apps/{app}/services", path: "/apps/shop/services", want: `"name":"web",.*"domain":"api.shop.test.local",.*"name":"api","nlb":\[\],"ports":\[{"balancer":4000,"certificate":"","container":4000}\]`}
	attached := func(size map[string]string) []ask {
		headers := map[string]string{"Command": "sleep 3600", "Height": "24", "Width": "80"}
		for name, value := range size {
			headers[name] = value
		}
		return []ask{
			older,
			{row: "POST /apps/{app}/services/{service}/processes", path: "/apps/shop/services/web/processes", headers: headers, want: `^{"id":"(web-p[a-z]{10})"`, learn: "pid"},
			{row: "GET /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{pid}", want: `"status":"running"`},
			{
				row: "SOCKET /apps/{app}/processes/{pid}/exec", path: "/apps/shop/processes/{pid}/exec", headers: map[string]string{"command": "app exit 3", "Entrypoint": "true", "Tty": "false"},
				want: "^" + unknown + "/app app leaves with 3\n" + exitMark + "3\n$",
			},
			{row: "DELETE /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{pid}", want: "^ok\n$"},
		}
	}
	return []verb{
		{"ps", []ask{{row: "GET /apps/{app}/processes", path: "/apps/shop/processes", query: "service=web", want: `^\[{"id":"(web-p[a-z]{10})","app":"shop",.*"name":"web",.*"status":"running"`, learn: "web"}, budget}},
		{"ps info", []ask{{row: "GET /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{web}", want: `^{"id":"{web}","app":"shop",.*"instance":"n[12]"`}}},
		{"services", []ask{older, services, budget}},
		{"ssl", []ask{{row: "GET /system", want: "version"}, services, {row: "GET /certificates", want: `^\[\]`}}},
		{"ssl update web:443 imported:example.com", []ask{
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"generation":"3"`},
			{row: chooses, path: "/apps/shop/ssl/web/443", form: url.Values{"id": {"imported:example.com"}}, status: 404, want: `^certificate "imported:example.com" not found`},
		}},
		{"scale", []ask{older, services, {row: "GET /apps/{app}/processes", path: "/apps/shop/processes", want: `"name":"web"`}, budget}},
		{"scale web --count 2 --cpu 500 --memory 256", []ask{
			older, {row: "PUT /apps/{app}/services/{service}", path: "/apps/shop/services/web", form: url.Values{"count": {"2"}, "cpu": {"500"}, "memory": {"256"}}, want: "^ok\n$"},
			{row: "GET /apps/{app}/services", path: "/apps/shop/services", want: `"count":2,"cpu":500,"domain":"shop.rack.test","memory":256`},
		}},
		{"scale web --min 3 --max 5", []ask{
			{only: v3, row: "GET /system", want: `"version":"3\.24\.[6-9]"`},
			{only: v3, row: "PUT /apps/{app}/services/{service}", path: "/apps/shop/services/web", form: url.Values{"min": {"3"}, "max": {"5"}}, status: 400, want: `^service "web" is not autoscaled`},
			{only: v3, row: "PUT /apps/{app}/services/{service}", path: "/apps/shop/services/web", form: url.Values{"min": {"3"}}, want: "^ok\n$"},
			{only: v3, row: "GET /apps/{app}/services", path: "/apps/shop/services", want: `"count":3,"cpu":500,"domain":"shop.rack.test"`},
		}},
		{"run web app exit 3", attached(nil)},
		{"run web app exit 3 --cpu 100 --memory 64", attached(map[string]string{"Cpu": "100", "Memory": "64"})},
		{"run web ls --detach", []ask{older, {row: "POST /apps/{app}/services/{service}/processes", path: "/apps/shop/services/web/processes", headers: map[string]string{"Command": "ls"}, want: `^{"id":"(web-p[a-z]{10})"`, learn: "detached"}}},
		{"ps stop", []ask{{row: "DELETE /apps/{app}/processes/{pid}", path: "/apps/shop/processes/{detached}", want: "^ok\n$"}}},
		{"exec web app exit 0", []ask{
			{row: "GET /racks", want: "name"},
			{row: "SOCKET /apps/{app}/processes/{pid}/exec", path: "/apps/shop/processes/web/exec", headers: map[string]string{"command": "app exit 0", "Tty": "false"}, want: "app leaves with 0\n" + exitMark + "0\n$"},
		}},
		{"logs --no-follow", []ask{{
			row: "SOCKET /apps/{app}/logs", path: "/apps/shop/logs", headers: map[string]string{"Follow": "false", "Prefix": "true", "Since": "2h0m0s"}, want: `(?m)^\S+Z service/web/web-p[a-z]{10} version two$`,
		}}},
		{"logs --no-follow --tail 3", []ask{{
			only: v3, row: "SOCKET /apps/{app}/logs", path: "/apps/shop/logs", headers: map[string]string{"Follow": "false", "Prefix": "true", "Since": "2h0m0s", "Tail": "3"}, want: `^([^\n]+\n){3}$`,
		}}},
		{"logs --no-follow --service web", []ask{{
			only: v3, row: "SOCKET /apps/{app}/services/{service}/logs", path: "/apps/shop/services/web/logs", headers: map[string]string{"Follow": "false", "Prefix": "true", "Since": "2h0m0s"}, want: `service/web/web-p`,
		}}},
		{"resources", []ask{older, {row: "GET /apps/{app}/resources", path: "/apps/shop/resources", as: "deploy", want: `^\[{"name":"cache","parameters":{},"status":"[a-z]+","type":"redis","url":"redis://`}}},
		{"resources info cache", []ask{older, {row: "GET /apps/{app}/resources/{name}", path: "/apps/shop/resources/cache", want: `^{"name":"cache"`}}},
		{"restart", []ask{services, {row: "POST /apps/{app}/services/{service}/restart", path: "/apps/shop/services/web/restart", want: "^ok\n$"}}},
		{"services restart web", []ask{{row: "POST /apps/{app}/services/{service}/restart", path: "/apps/shop/services/web/restart", want: "^ok\n$"}}},
		// Simulated processes have no files. The tests in e2e/rack copy real ones.
		{"cp file web-ID:/tmp/file --tar-extra", []ask{
			{only: v3, row: "POST /apps/{app}/processes/{pid}/files", path: "/apps/shop/processes/web-pnopenopeno/files", query: "tar-extra=--strip-components%3D1", body: strings.Repeat("\x00", 1024), status: 404, want: `^process "pnopenopeno" not found`},
			{only: v3, row: "POST /apps/{app}/processes/{pid}/files", path: "/apps/shop/processes/{web}/files", query: "tar-extra=--to-command%3Dsh", status: 400, want: `^parameter tar-extra: "--to-command=sh" is none of`},
		}},
		{"cp web-ID:/tmp/file .", []ask{{row: "GET /apps/{app}/processes/{pid}/files", path: "/apps/shop/processes/web-pnopenopeno/files", query: "file=%2Ftmp%2Ffile", status: 404, want: `^process "pnopenopeno" not found`}}},
		{"proxy 3000:web.shop:3000", []ask{{row: "SOCKET /proxy/{host}/{port}", path: "/proxy/web.shop/3000", want: "^ERROR: process p[a-z]+ does not accept connections to port 3000"}}}, // simulated processes have no network
	}
}

func endVerbs() []verb {
	return []verb{
		{"apps export shop", []ask{
			{row: "GET /apps/{app}", path: "/apps/shop", want: `"release":"{back}"`},
			{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/{back}", as: "deploy", want: `"build":"{started}","env":"VERSION=two","manifest":"environment:`},
			{row: "GET /apps/{app}/builds/{id}.tgz", path: "/apps/shop/builds/{imported}.tgz", want: "(?s)^\x1f"}, // only the imported build has images
			{row: "GET /apps/{app}/resources", path: "/apps/shop/resources", as: "deploy", want: `^\[{"name":"cache"`},
		}},
		{"apps cancel", []ask{{row: "POST /apps/{app}/cancel", path: "/apps/shop/cancel", status: 409, want: "no deployment in progress"}}},
		{"apps import --file shop.tgz -a copy", []ask{
			{row: "POST /apps", form: url.Values{"name": {"copy"}, "generation": {"2"}}, want: `"name":"copy"`},
			{row: "POST /apps/{app}/builds/import", path: "/apps/copy/builds/import", body: exportOf(shop, "copy")[:99], status: 400},
		}},
		{"apps import --file shop.tgz -a copy, after the upload has failed", []ask{
			{row: "POST /apps", form: url.Values{"name": {"copy"}, "generation": {"2"}}, want: `"name":"copy"`},
			{row: "POST /apps/{app}/builds/import", path: "/apps/copy/builds/import", body: exportOf(strings.Replace(shop, "web:", "copy:", 1), "copy"), want: `"release":"R[A-Z]{10}"`},
			{row: "POST /apps/{app}/releases", path: "/apps/copy/releases", form: url.Values{"env": {"VERSION=two"}}, want: `"env":"VERSION=two"`},
			{row: "GET /apps/{app}", path: "/apps/copy", as: "deploy", want: `"parameters":{}`},
			{row: "PUT /apps/{app}", path: "/apps/copy", as: "deploy", form: url.Values{"parameters": {"LogRetention=7&TaskTags=No"}}, want: "^ok\n$"},
		}},
		{"apps lock shop", []ask{{row: "PUT /apps/{app}", path: "/apps/shop", form: url.Values{"lock": {"true"}}, want: "^ok\n$"}}},
		{"apps delete shop", []ask{{row: "DELETE /apps/{app}", path: "/apps/shop", status: 409, want: "locked"}}},
		{"apps unlock shop", []ask{{row: "PUT /apps/{app}", path: "/apps/shop", form: url.Values{"lock": {"false"}}, want: "^ok\n$"}}},
		{"apps delete shop", []ask{
			{row: "DELETE /apps/{app}", path: "/apps/shop", as: "deploy", want: "^ok\n$"},
		}},
		{"instances terminate n2", []ask{{row: "DELETE /instances/{id}", path: "/instances/n2", want: "^ok\n$"}}},
	}
}
