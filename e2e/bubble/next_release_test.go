package bubble

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// codeNamed returns the manifest of an app with a database, a volume and a hook. Its processes have the name of their
// code in CODE, and crash with MODE=crash. The hook exits with HOOK.
func codeNamed(name, mode string) string {
	return fmt.Sprintf(`environment: ["*", CODE=%s, MODE=%s, HOOK=0]
resources: {db: {type: postgres}}
services:
  web: {image: shop, port: 3000, health: /check, resources: [db]}
  files: {image: files, volumes: [/files], environment: [], hooks: {before-promote: [exit, '${HOOK:-0}', %[1]s]}}
`, name, mode)
}

// runsWith fails the test unless the processes of shop have these variables, given as NAME=VALUE.
func (r *rack) runsWith(variables ...string) {
	r.t.Helper()
	r.types("slipway apps wait shop")
	for _, v := range variables {
		if name, want, _ := strings.Cut(v, "="); r.variable("shop", name) != want {
			r.t.Errorf("the app runs with %s=%s, want %q", name, r.variable("shop", name), want)
		}
	}
}

// failsToDeploy runs a command line whose deployment must fail.
func (r *rack) failsToDeploy(line string) string {
	r.t.Helper()
	out, err := r.tries(line)
	r.mentions(line, err, "failed")
	return out
}

func (r *rack) deploysInVain(manifest string) {
	r.t.Helper()
	if d := r.deploy("shop", manifest); d.Status != api.DeployFailed {
		r.t.Fatalf("the deployment is %s, and should have failed", d.Status)
	}
}

// saveInConsole saves a variable of shop without deploying it, and returns the page that follows.
func (r *rack) saveInConsole(name, value string) string {
	r.t.Helper()
	return r.submitForm("apps/shop/variables/change?name="+name, url.Values{"value": {value}, "also": {"1"}})
}

func TestAFailedValueStaysOut(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		out := r.failsToDeploy("slipway env set MODE=crash KEY=secret --promote -a shop")
		r.mentions("the failure", out, "leave out its changes: KEY (added), MODE (added); to try again, run: slipway promote v2")
		if out, _ := r.tries("slipway env -a shop"); strings.Contains(out, "=") || !strings.Contains(out, "v2 did not go live") {
			t.Errorf("slipway env prints:\n%s", out)
		}
		r.mentions("the tab", r.saveInConsole("A", "1"), "Try v2 again")
		r.types("slipway env -a shop", "A=1", "Saved, but not live until the next deployment: A (added)")
		r.types("slipway env set B=2 --promote -a shop", "slipway env --release v2")
		r.runsWith("A=1", "B=2", "MODE=well", "KEY=")

		r.failsToDeploy("slipway env set MODE=crash KEY=secret --promote -a shop")
		r.types("slipway env unset MODE -a shop")
		r.types("slipway env set KEY=secret -a shop") // the same value once more
		succeeded(r, r.deploy("shop", codeNamed("two", "well")))
		r.runsWith("CODE=two", "KEY=secret", "MODE=well")

		r.failsToDeploy("slipway env set MODE=crash --promote -a shop")
		succeeded(r, r.deploy("shop", codeNamed("three", "well")))
	})
}

// TestACorrectionKeepsTheValuesThatFailedWithIt, but setting one of them again brings no other back.
func TestACorrectionKeepsTheValuesThatFailedWithIt(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		r.failsToDeploy("slipway env set A=1 MODE=crash --promote -a shop")
		r.types("slipway env unset MODE --promote -a shop")
		r.runsWith("A=1", "MODE=well")

		r.types("slipway env set B=2 -a shop")
		r.failsToDeploy("slipway env set MODE=crash --promote -a shop")
		r.types("slipway env set MODE=fine --promote -a shop")
		r.runsWith("A=1", "B=2", "MODE=fine")

		r.build("shop", codeNamed("two", "well"), api.BuildOptions{})
		r.failsToDeploy("slipway env set C=3 MODE=crash --promote -a shop")
		if out, err := r.tries("slipway env set C=3 -a shop"); err != nil || strings.Contains(out, "The build of") {
			t.Errorf("the live build is said to have failed: %v\n%s", err, out)
		}
		r.types("slipway env set D=4 --promote -a shop")
		r.runsWith("CODE=one", "C=3", "MODE=fine")
	})
}

func TestAFailedBuildStaysOut(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		r.types("slipway env set A=1 -a shop")
		r.deploysInVain(codeNamed("two", "crash"))
		r.mentions("the tab", r.saveInConsole("B", "2"), "Deploy v4")
		r.submitForm("apps/shop/promote?release=v4", url.Values{})
		r.runsWith("CODE=one", "A=1", "B=2")

		r.deploysInVain(codeNamed("three", "crash"))
		r.types("slipway env set MODE=well -a shop", "slipway releases create-from --build-from v5 --promote")
		r.types("slipway releases create-from --build-from v5 --promote -a shop")
		r.runsWith("CODE=three", "A=1", "B=2")
	})
}

func TestAChangeThatIsSavedDuringADeployment(t *testing.T) {
	for _, c := range []struct{ name, mode, then, code string }{
		{"succeeds", "well", "", "two"},
		{"fails", "crash", "", "one"},
		{"is cancelled", "well", "slipway apps cancel shop", "one"},
		{"is rolled back", "well", "slipway rollback -a shop", "one"},
	} {
		inBubble(t, []string{"n1"}, func(r *rack) {
			t.Log("the deployment", c.name)
			succeeded(r, r.deploy("shop", codeNamed("zero", "well")))
			succeeded(r, r.deploy("shop", codeNamed("one", "well")))
			d, err := r.Promote(r.ctx, "shop", string(r.build("shop", codeNamed("two", c.mode), api.BuildOptions{})))
			r.must(d, err)
			r.types("slipway env set A=1 -a shop")
			if c.then != "" {
				r.types(c.then)
			}
			r.end("shop", d.ID)
			r.types("slipway promote -a shop")
			r.runsWith("CODE="+c.code, "A=1")
		})
	}
}

func TestVariablesOfAnAppThatWasNeverLiveStay(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deploysInVain(codeNamed("one", "crash"))
		r.failsToDeploy("slipway env set A=1 --promote -a shop")
		r.types("slipway env set MODE=well --promote -a shop")
		r.runsWith("CODE=one", "A=1")
	})
}

func TestSavedChangesOutliveRollbacksAndStops(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		r.types("slipway env set KEY=new -a shop")
		succeeded(r, r.deploy("shop", codeNamed("two", "well")))
		r.types("slipway env set A=1 -a shop")
		r.submitForm("apps/shop/rollback?release=v1", url.Values{"also": {"1"}})
		r.runsWith("CODE=one", "KEY=new", "A=")
		r.types("slipway rollback v1 -a shop", "stay saved for the next deployment: A (added)")
		r.types("slipway apps stop shop --yes")
		r.types("slipway env set B=2 -a shop")
		r.types("slipway apps start shop")
		r.runsWith("CODE=one", "KEY=", "A=", "B=")
		r.types("slipway promote -a shop")
		r.runsWith("CODE=one", "KEY=", "A=1", "B=2")
	})
}

func TestOldHooksDoNotRunAfterALaterMigration(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		r.types("slipway apps stop shop --yes")
		r.types("slipway apps start shop")
		r.failsToDeploy("slipway env set HOOK=1 --promote -a shop") // nothing else has migrated, so the hook runs

		succeeded(r, r.deploy("shop", codeNamed("two", "well")))
		r.types("slipway rollback -a shop")
		r.types("slipway env set HOOK=1 --promote -a shop", "does not run this time")
		for i := range 22 { // until the rack has forgotten the deployment with the migration
			succeeded(r, r.set("shop", map[string]string{"KEY": fmt.Sprint(i)}))
		}
		r.runsWith("CODE=one", "KEY=21")
		r.failsToDeploy("slipway env set DB_HOST=elsewhere --promote -a shop") // another database needs its migration
		r.deploysInVain(codeNamed("three", "well"))                            // a new build runs its hook

		r.types("slipway env unset HOOK -a shop")
		succeeded(r, r.deploy("shop", codeNamed("four", "well")))
		r.deploysInVain(codeNamed("five", "crash")) // after its migration
		succeeded(r, r.set("shop", map[string]string{"HOOK": "1"}))
	})
}

// changesEnv does what `convox env set` does, and returns the variables that `convox env` showed before.
func (c *convox) changesEnv(line string) string {
	c = c.program()
	defer c.http.CloseIdleConnections()
	c.expect(ask{row: "GET /apps/{app}/releases", path: "/apps/shop/releases", query: "limit=1", as: "deploy",
		want: `^\[{"id":"(R[A-Z]{10})"[^]]*\]`, learn: "newest"})
	_, text := c.send(ask{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/" + c.known["newest"]},
		c.tokens["deploy"])
	var shown struct{ Env string }
	c.r.must(text, json.Unmarshal([]byte(text), &shown))
	c.envSet(url.Values{"env": {strings.TrimSpace(shown.Env + "\n" + line)}})
	return shown.Env
}

func TestConvoxBuildsOnWhatIsLive(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		r.failsToDeploy("slipway env set MODE=crash KEY=secret --promote -a shop")
		if shown := c.changesEnv("KEY=secret"); shown != "" {
			t.Errorf("convox env shows %q", shown)
		}
		r.deploysInVain(codeNamed("two", "crash"))
		c.changesEnv("A=1")
		succeeded(r, r.promote("shop", "")) // `convox releases promote` names the newest release
		r.runsWith("CODE=one", "KEY=secret", "A=1")
	})
}

func TestTheVariablesOfABuildFailWithIt(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", codeNamed("one", "well")))
		b, err := r.CreateBuild(r.ctx, "shop", client.Build{
			Manifest: codeNamed("two", "crash"), ManifestFile: "convox.yml", Variables: map[string]string{"KEY": "of two"},
			Options: api.BuildOptions{Promote: true},
		})
		r.must(b, err)
		r.failsToDeploy("slipway deploy --attach -a shop")
		r.types("slipway env set A=1 --promote -a shop", "leave out its changes: KEY (added)")
		r.runsWith("CODE=one", "KEY=", "A=1")
	})
}
