package bubble

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"slipway/api"
	manifests "slipway/manifest"
)

func TestAGitConnectionIsAWorkflow(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f, c := r.newForge(), newConvox(r)
		defer f.stop()
		defer c.http.CloseIdleConnections()
		first := f.connect(api.GitSettings{})
		f.becomes(first, api.RunLive, "success")
		c.expect(ask{row: "GET /racks/{rack}/workflows", path: "/racks/test/workflows",
			want: `"workflows":\[{"id":"shop.git","name":"http://127.0.0.1:3000/acme/shop main to shop","kind":"deployment"}\]`})
		other := f.commit(version(2))
		f.with(func() { f.heads["1/hotfix"] = other })
		run := ask{row: "POST /racks/{rack}/workflows/{id}/run", path: "/racks/test/workflows/shop.git/run",
			form: url.Values{"branch": {"hotfix"}}, want: `^{"jod_id":"(B\w+)"}`, learn: "build"}
		c.expect(run)
		if got := f.becomes(other, api.RunLive, "success"); string(got.Build) != c.known["build"] {
			t.Errorf("the run has build %s, and the answer was %s", got.Build, c.known["build"])
		}
		c.expect(ask{row: run.row, path: run.path, form: url.Values{"branch": {"gone"}}, status: 404, want: "no branch"})

		w, err := r.FindWorkflow(r.ctx, "shop.git")
		r.must(nil, err)
		r.must(r.RunWorkflow(r.ctx, w, "")) // its own branch
		f.becomes(first, api.RunLive, "success")
		f.built("shop", first, other, first)
	})
}

func TestARefusedCommitLeavesNoVariables(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
		r.must(r.CreateTeam(r.ctx, api.Team{Name: "red", Quota: api.Quota{CPU: new(api.MilliCPU(500))}}))
		r.must(nil, r.MoveApp(r.ctx, "shop", "red"))
		compose := func(cpus string) string {
			return composeFile + "services:\n  web:\n    image: app\n    ports: [\"3000:3000\"]\n    environment: {VERSION: \"${VERSION}\"}\n" +
				"    deploy: {resources: {reservations: {cpus: \"" + cpus + "\"}}}\n"
		}
		has := func(app api.AppName, want string) {
			t.Helper()
			env, _, err := r.Env(r.ctx, app, "")
			if len(env) > 1 { // the values come with their hashes
				delete(env, manifests.EnvFileHashes)
			}
			if err != nil || fmt.Sprint(env) != want {
				t.Errorf("%s has %v, want %s: %v", app, env, want, err)
			}
		}
		if run := f.becomes(f.push(compose("2")), api.RunFailed, "failure"); !strings.Contains(run.Message, "quota") {
			t.Errorf("the run says %q", run.Message)
		}
		has("shop", "map[]")
		f.becomes(f.approve(f.push(compose("0.1"))), api.RunLive, "success")
		has("shop", "map[VERSION:dotenv]")
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, map[string]string{"VERSION": "preview"}, nil))
		f.becomes(f.propose(1, 1, compose("0.2")), api.RunLive, "success")
		has("shop-pr-1", "map[VERSION:preview]")
	})
}
