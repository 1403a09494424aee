package bubble

import (
	"strings"
	"sync/atomic"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// nodeApp is the source of an app with a database and no manifest. scripts come before its script "start".
func nodeApp(scripts string) sourceFiles {
	return sourceFiles{
		"Dockerfile": "FROM busybox\nCOPY . /w/\nCOPY npm /bin/npm\nEXPOSE 3000\nCMD serve\n",
		"npm":        "#!/bin/sh\n", "server.js": "app.listen(3000)\n",
		"package.json": `{"scripts": {` + scripts + `"start": "node server.js"}, "dependencies": {"express": "4", "pg": "8"}}`,
	}
}

// onTerminal runs a command line as the CLI first does on a terminal, and returns the question that it would ask.
func (r *rack) onTerminal(line string) error {
	r.t.Helper()
	ctx := r.ctx
	defer func() { r.ctx = ctx }()
	r.ctx = client.WithConsent(ctx, api.ConsentAsk)
	_, err := r.tries(line)
	if err != nil && api.ReasonOf(err) != api.ReasonNeedsConsent {
		r.t.Fatalf("%s: %v", line, err)
	}
	return err
}

func TestALiveAppGetsNoGuessedHook(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deploySource("shop", nodeApp(""), "the database starts empty")
		files := nodeApp(`"migrate": "node copy-from-old-site.js --truncate", `)
		for _, flag := range []string{"", " --yes"} {
			r.types("slipway deploy -a shop "+files.dir(r)+flag, "release: npm run migrate", "is live")
			if hooks := r.lastDeployment().Plan.Hooks; len(hooks) > 0 {
				t.Fatalf("the deployment has the hooks %+v", hooks)
			}
		}
	})
}

func TestPlanNamesAGuessedHookBeforeItFirstRuns(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		withoutDatabase := nodeApp("")
		withoutDatabase["package.json"] = strings.Replace(withoutDatabase["package.json"], `, "pg": "8"`, "", 1)
		r.deploySource("shop", withoutDatabase)

		deploy := "slipway deploy -a shop " + nodeApp(`"migrate": "node copy-from-old-site.js --truncate", `).dir(r)
		r.types(deploy+" --dry-run", "before-promote hook of web", "npm run migrate (guessed from the source)",
			"npm run migrate before each deployment", "WARNING: this deployment runs the guessed command")
		r.mentionsAll("the question", r.onTerminal(deploy), `"npm run migrate" for the first time`, "can change the app's data")
		r.needsYes(deploy, `runs the guessed command "npm run migrate"`)
		r.types(deploy+" --yes", "npm run migrate before each deployment (scripts.migrate in package.json)")
		r.must(nil, r.onTerminal(deploy)) // the app runs that hook already

		deploy = "slipway deploy -a shop " + nodeApp(`"db:up": "node copy-from-old-site.js --truncate", `).dir(r)
		r.types(deploy+" --dry-run", "npm run migrate (no longer runs)")
		if out, err := r.tries(deploy); err != nil || strings.Contains(out, "starts empty") {
			t.Errorf("%v\n%s", err, out)
		}

		r.must(nil, r.onTerminal("slipway rollback v1 -a shop"))
		r.mentionsAll("the plan of the rollback", r.lastDeployment().Plan.Lines(), "v2 and 1 more ran migrations")
		r.must(nil, r.onTerminal("slipway rollback v2 -a shop"))
		r.mentionsAll("the plan of the rollback", r.lastDeployment().Plan.Lines(), "npm run migrate (does not run this time)")

		written := nodeApp("")
		written["Procfile"] = "release: release-succeeds\n"
		r.must(nil, r.onTerminal("slipway deploy -a shop "+written.dir(r)))
		r.manifestHas("shop", "release-succeeds")
	})
}

func TestPlanAsksBeforeAPromotionBringsAGuessedHook(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.deploySource("shop", nodeApp(""))
		r.deploySource("staging", nodeApp(`"migrate": "node migrate.js", `))
		r.mentions("the question", r.onTerminal(promoteStaging), `"npm run migrate" for the first time`)
		r.types(promoteStaging+" --yes", "npm run migrate (guessed from the source)")
		r.deploySource("staging", nodeApp(`"migrate": "node migrate.js", "test": "true", `))
		r.must(nil, r.onTerminal(promoteStaging))
	})
}

func TestPlanAsksBeforeAFirstManifestDropsACronJob(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deploySource("shop", sourceFiles{"Dockerfile": plainDockerfile})
		r.retype("shop", "services:", nightlyTimer+"services:")
		deploy := "slipway deploy -a shop " + r.manifestDir("services: {web: {image: app, port: 3000}}")
		r.mentionsAll("the question", r.onTerminal(deploy), "drops the cron job cleanup", "no data is deleted", "slipway init")

		r.needsYes(deploy, "drops the cron job cleanup")
		r.retype("shop", nightlyTimer, "") // what the user removes needs no consent
		if timers, err := r.Timers(r.ctx, "shop"); err != nil || len(timers) > 0 {
			t.Errorf("the timers are %+v, %v", timers, err)
		}
	})
}
