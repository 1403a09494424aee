package bubble

import (
	"net/url"
	"strings"
	"testing"

	"slipway/api"
)

const withoutData = "services:\n  web: {image: app, port: 3000, environment: ['*', CODE=old]}\n"

// databaseProcess returns the server of the only resource of the app shop.
func (r *rack) databaseProcess() api.ProcessID {
	r.t.Helper()
	all, err := r.Resources(r.ctx, "shop")
	if err != nil || len(all) != 1 || all[0].Process == "" {
		r.t.Fatalf("the resources are %+v, %v", all, err)
	}
	return all[0].Process
}

// keepsItsData records which data the app shop uses, and returns a check that it still does.
func (r *rack) keepsItsData() func(after string) {
	now := func() string {
		return r.dataInUse() + r.variable("shop", "DATABASE_URL") + string(r.databaseProcess())
	}
	want := now()
	return func(after string) {
		r.t.Helper()
		if got := now(); got != want || !strings.Contains(got, "postgres://") {
			r.t.Fatalf("after %s, the app uses\n%s\nwant\n%s\nwith the manifest\n%s", after, got, want, r.liveManifest("shop"))
		}
	}
}

func TestARollbackKeepsTheDataOfLaterReleases(t *testing.T) {
	added := func(resource, link, volumes, more string) string {
		return "resources:\n  " + resource + "\nservices:\n  web: {image: app, port: 3000, environment: ['*', CODE=new], " +
			"resources: ['" + link + "'], volumes: [" + volumes + "]" + more + "}\n"
	}
	plain := added("database: {type: postgres}", "database", "/data", "")
	for name, later := range map[string][]string{
		"added":  {plain},
		"shared": {"volumes: {files: {}}\n" + added("database: {type: postgres}", "database", "'files/a:/data'", "")},
		"pooled": {added("database: {type: postgres, options: {pooler: session}}", "database", "/data", ""), plain},
		"with a login": {
			added("database: {type: postgres, login: {password: '${LATER}'}}", "database", "'own:/data'", ""),
		},
		"added and renamed": {plain, added("db: {type: postgres, renamedFrom: database}", "db:DATABASE_URL", "/srv",
			", volumesRenamedFrom: {/srv: /data}")},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				succeeded(r, r.deploy("shop", withoutData))
				succeeded(r, r.set("shop", map[string]string{"LATER": "secret"}))
				for _, text := range later {
					succeeded(r, r.deploy("shop", text))
				}
				check := r.keepsItsData()
				for _, line := range []string{"rollback v1", "env set A=1 --promote", "restart", "rollback v1 --code-only"} {
					r.types("slipway " + line + " -a shop")
					if plan := r.lastDeployment().Plan; plan.Destructive() || r.variable("shop", "CODE") != "old" {
						t.Fatalf("after %s, the code is %s, and the plan was %+v", line, r.variable("shop", "CODE"), plan)
					}
					check(line)
				}
				r.needsYes("slipway deploy -a shop "+r.manifestDir(withoutData), "leaves behind the data of")
				succeeded(r, r.deploy("shop", later[len(later)-1]))
				check("the next deployment")
			})
		})
	}
}

func TestARollbackKeepsTheDataOfAnAppWithoutAManifest(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deploySource("shop", procfileApp(""))
		r.types("slipway resources add postgres -a shop")
		r.types("slipway volumes add /data -a shop")
		check := r.keepsItsData()
		r.types("slipway rollback v1 -a shop")
		check("the rollback")
		r.restartServer()
		r.deploySource("shop", procfileApp("worker: work\n"))
		check("the next deployment")
		r.types("slipway rollback v1 -a shop")
		r.types("slipway deploy --image app -a shop")
		check("a change of the manifest")
	})
}

func TestConvoxRollsBackWithTheDataAndCannotConfirmALoss(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		promote := func(release string, status int, want string) {
			c.expect(ask{row: "POST /apps/{app}/releases/{id}/promote", path: "/apps/shop/releases/" + release + "/promote",
				status: status, want: want})
		}
		succeeded(r, r.deploy("shop", withoutData))
		first, err := r.Release(r.ctx, "shop", "v1")
		r.must(nil, err)
		succeeded(r, r.deploy("shop", "resources: {database: {type: postgres}}\n"+
			"services: {web: {image: app, port: 3000, resources: [database], volumes: [/data]}}"))
		check := r.keepsItsData()

		promote(c.envSet(url.Values{"build": {string(first.Build)}, "env": {""}}), 200, "^ok")
		back := r.end("shop", r.lastDeployment().ID)
		succeeded(r, back)
		r.mentions("the code", r.variable("shop", "CODE"), "old")
		check("the rollback")

		promote(string(r.build("shop", withoutData, api.BuildOptions{})), 409,
			"not changed yet.*a person must approve it, because it leaves behind the data of")
		all, err := r.Proposals(r.ctx, "shop")
		if err != nil || len(all) != 1 || r.lastDeployment().ID != back.ID {
			t.Fatalf("the proposals are %+v, %v; the last deployment is %+v", all, err, r.lastDeployment())
		}
		r.types("slipway pipeline proposals approve -a shop "+string(all[0].ID), "is live")
	})
}

func TestARollbackKeepsTheDataOfAComposeApp(t *testing.T) {
	const web = "services:\n  web:\n    build: .\n    ports: ['80:3000']\n"
	const later = web + "    environment: {DATABASE_URL: 'postgres://app:secret@database/app'}\n" +
		"    volumes: ['./uploads:/uploads', 'files:/files']\n" +
		"  database:\n    image: postgres:17\n    environment: {POSTGRES_USER: app, POSTGRES_PASSWORD: secret}\n" +
		"volumes: {files: {}}\n"
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deploySource("shop", sourceFiles{"Dockerfile": plainDockerfile, "compose.yaml": web})
		files := sourceFiles{"Dockerfile": plainDockerfile, "compose.yaml": later}
		r.deploySource("shop", files)
		want := r.dataInUse()
		for _, line := range []string{"rollback", "deploy " + files.dir(r)} {
			r.types("slipway " + line + " -a shop")
			if got := r.dataInUse(); got != want || len(r.lastDeployment().Plan.Data) > 0 {
				t.Fatalf("after %s, the app uses\n%s\nwant\n%s\n%+v", line, got, want, r.lastDeployment().Plan.Data)
			}
		}
	})
}
