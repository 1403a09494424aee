package bubble

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
)

// refused fails the test unless an error has a text.
func (r *rack) refused(err error, text string) {
	r.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		r.t.Errorf("got %v, want: %s", err, text)
	}
}

func (r *rack) rollBack(app api.AppName, release string) {
	r.t.Helper()
	d, err := r.Rollback(r.ctx, app, release)
	r.must(d, err)
	succeeded(r, r.end(app, d.ID))
}

// TestGeneratedOnce: a variable keeps its value, whatever happens to the app, until somebody sets another one.
func TestGeneratedOnce(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const text = `generate: {KEY: {}, HEX: {length: 9, format: hex}, B64: {format: base64}}
services: {web: {image: app, port: 3000, environment: [KEY, "ALL=${KEY} ${HEX} ${B64} ${SERVICE_URL}"]}}`
		succeeded(r, r.deploy("shop", bare(1, "")))
		succeeded(r, r.deploy("shop", text))
		first := r.variable("shop", "ALL")
		env, _, err := r.Env(r.ctx, "shop", "")
		if !regexp.MustCompile(`^[a-zA-Z0-9]{32} [0-9a-f]{9} [\w+/]{43}= https://shop.rack.test$`).MatchString(first) ||
			err != nil || env["KEY"] != first[:32] {
			t.Fatalf("the process has %q, the app %q, %v", first, env, err)
		}
		kept := func(after string) {
			t.Helper()
			succeeded(r, r.deploy("shop", text))
			if got := r.variable("shop", "ALL"); got != first {
				t.Errorf("after %s it is %q, and was %q", after, got, first)
			}
		}
		kept("a deployment")
		r.rollBack("shop", "v1")
		kept("a rollback to a release without it")
		r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"OTHER": "1"}, Replace: true}))
		kept("a new environment")
		_, err = r.SetEnv(r.ctx, "shop", client.EnvChange{Unset: []string{"KEY"}})
		r.refused(err, "KEY is under generate in the manifest")
		r.remove("shop")
		r.types("slipway apps undelete shop")
		kept("undelete")

		succeeded(r, r.set("shop", map[string]string{"KEY": "mine"}))
		first = "mine" + first[32:]
		r.rollBack("shop", "v1")
		kept("env set")
		if succeeded(r, r.deploy("other", text)); strings.Contains(first, r.variable("other", "ALL")[33:80]) {
			t.Error("two apps have the same values")
		}
	})
}

// TestALoginStaysWithItsData: no deployment, variable or rollback locks the app out.
func TestALoginStaysWithItsData(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		text := func(db, more string) string {
			return "resources:\n  cache: {type: redis, login: {password: '${CACHE:-}'}}\n" + db + "\n" + bare(1, more)
		}
		const own = "  db: {type: postgres, login: {user: wiki, password: '${PW:-one}'}}"
		build := func(text string) error {
			_, err := r.CreateBuild(r.ctx, "shop", client.Build{Manifest: text, ManifestFile: "slipway.yml"})
			return err
		}
		r.must(r.CreateApp(r.ctx, "shop"))
		r.must(nil, build(text("  db: {type: postgres}", "")))
		r.await("a release that is not deployed", time.Minute, func() bool {
			all, err := r.Releases(r.ctx, "shop")
			return err == nil && len(all) == 1
		})
		if d := r.deploy("shop", text(own, "    resources: [db]\n    environment: [MODE=crash]\n")); d.Status != api.DeployFailed {
			t.Fatalf("the deployment is %s", d.Status)
		}
		r.refused(build(text("  db: {type: postgres}", "")), "resource db has data, so its login can not change, but it would get another password and user")
		succeeded(r, r.deploy("shop", text(own, "")))
		_, err := r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"PW": "two"}})
		r.refused(err, "would get another password; keep it as it was")
		_, err = r.Rollback(r.ctx, "shop", "v1")
		r.refused(err, "its login can not change")
		_, err = r.ChangePassword(r.ctx, "shop", "db", "")
		r.refused(err, "has its login from the manifest")
		succeeded(r, r.set("shop", map[string]string{"CACHE": "acts", "PW": "one"}))

		succeeded(r, r.deployAnyway("shop", text("", "")))
		r.refused(build(text("  db: {type: postgres}", "")), "its login can not change")
		r.await("the end of the data", time.Minute, func() bool { return r.DeleteResource(r.ctx, "shop", "db") == nil })
		r.await("another login", time.Minute, func() bool { return build(text("  db: {type: postgres}", "")) == nil })
	})
}

// TestPartsOfAResourceAtAWS: they are known only after the release was made.
func TestPartsOfAResourceAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", atAWS("db: {type: rds-postgres}")+"    environment: ['DSN=${DB_USER}:${DB_PASS}@${DB_HOST}']\n"))
		if got := r.variable("shop", "DSN"); len(got) < 30 || !strings.Contains(r.variable("shop", "DB_URL"), "//"+got+":5432") {
			t.Errorf("the process has %q", got)
		}
	})
}

// TestConfigsOfTheSource: a changed file replaces the services that mount it, and no others.
func TestConfigsOfTheSource(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		dir := t.TempDir()
		write := func(name, text string) { r.must(nil, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
		write("slipway.yml", `configs: [{id: a, file: a}, {id: b, file: b}]
services:
  web: {image: app, port: 3000, environment: [TURN=0], configMounts: [{id: a, dir: /etc, filename: a}]}
  other: {image: app, port: 3000, configMounts: [{id: b, dir: /etc, filename: b}]}`)
		look := func() (web string, other api.ProcessID) {
			for _, p := range r.processes("shop") {
				copies, _ := filepath.Glob(r.machines["n1"].dir + "/scratch/" + string(p.ID) + "/*/config") // it is well formed
				if p.Status != "running" || len(copies) != 1 {
					continue
				}
				content, err := os.ReadFile(copies[0])
				if r.must(nil, err); p.Service == "web" {
					web = string(content)
				} else {
					other = p.ID
				}
			}
			return web, other
		}
		large := strings.Repeat("\xff\x00", 1<<20) // more than the log takes
		write("a", large)
		write("b", "b")
		r.types("slipway deploy " + dir + " -a shop")
		_, kept := look()
		has := func(after, want string) {
			t.Helper()
			if web, other := look(); web != want || other != kept || other == "" {
				t.Errorf("after %s web has %.20q, and other is %q, not %q", after, web, other, kept)
			}
		}
		has("the first deployment", large)
		write("a", "two")
		write("b", "b")
		r.types("slipway deploy " + dir + " -a shop")
		has("a change", "two")
		succeeded(r, r.set("shop", map[string]string{"TURN": "1"}))
		has("env set", "two")
		r.rollBack("shop", "v1")
		has("a rollback", large)

		for text, want := range map[string]string{
			"{id: a, file: gone}": `the source has no "gone"`, "{id: a, file: dir, template: true}": "can not be a template",
		} {
			source, err := r.UploadSource(r.ctx, "shop", strings.NewReader(tgz(map[string]string{"dir/a": "a"})))
			r.must(source, err)
			_, err = r.CreateBuild(r.ctx, "shop", client.Build{Source: source, Manifest: manifest(1, "configs: ["+text+"]")})
			r.refused(err, want)
		}
	})
}
