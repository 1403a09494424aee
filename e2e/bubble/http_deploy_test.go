package bubble

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server"
)

// httpCaller calls the HTTP API in virtual time.
type httpCaller struct {
	*rack
	http   *http.Client
	header http.Header
}

func withHTTP(t *testing.T, test func(c httpCaller)) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := httpCaller{rack: r, http: (&convox{r: r}).program().http, header: http.Header{}}
		defer c.http.CloseIdleConnections()
		test(c.with("Authorization", "Bearer "+strings.TrimSpace(r.file(server.AdminTokenFile))))
	})
}

func (c httpCaller) with(header, value string) httpCaller {
	c.header = c.header.Clone()
	c.header.Set(header, value)
	return c
}

func (c httpCaller) withToken(token client.NewToken) httpCaller {
	_, secret, err := c.CreateToken(c.ctx, token)
	c.must(nil, err)
	return c.with("Authorization", "Bearer "+secret)
}

func (c httpCaller) open(target, body string) *http.Response {
	c.t.Helper()
	return c.openUntil(c.ctx, target, body)
}

func (c httpCaller) openUntil(ctx context.Context, target, body string) *http.Response {
	c.t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+httpAddr+"/v1/"+target, strings.NewReader(body))
	c.must(nil, err)
	r.Header = c.header
	answer, err := c.http.Do(r)
	c.must(nil, err)
	return answer
}

// expect makes a call, and checks its status and a part of its answer.
func (c httpCaller) expect(target, body string, status int, part string) []byte {
	c.t.Helper()
	answer := c.open(target, body)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status || !strings.Contains(string(text), part) {
		c.t.Fatalf("%s: want %d with %s, got %d %s %v", target, status, part, answer.StatusCode, text, err)
	}
	return text
}

func (c httpCaller) start(query, body string) (started api.DeployStarted) {
	c.t.Helper()
	c.must(nil, json.Unmarshal(c.expect("Deploy?"+query, body, 200, ""), &started))
	return started
}

func (c httpCaller) wait(d api.DeployStarted, status int, part string, fields ...string) {
	c.t.Helper()
	fields = append(fields, fmt.Sprintf(`"app": %q, "build": %q`, d.App, d.Build))
	c.expect("WaitForDeploy", "{"+strings.Join(fields, ",")+"}", status, part)
}

func archiveWith(manifest string) string { return tgz(map[string]string{"slipway.yml": manifest}) }

func brokenVersion() string {
	return strings.Replace(version(2), "image: app", "image: "+brokenImage, 1)
}

func TestWaitForDeploySucceedsOnlyIfItsDeploymentDoes(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		first := c.start("app=shop&env=BOOT=20s", archiveWith(version(1)))
		c.wait(first, 503, `"reason":"timeout"`, `"timeout_seconds": 5`)
		c.wait(first, 200, `"web":"http`)

		broken := c.start("app=shop", archiveWith(brokenVersion()))
		c.wait(broken, 409, `"reason":"build_failed"`)
		hook := archiveWith(manifest(1, "    hooks: {before-promote: [exit, '1']}\n"))
		c.wait(c.start("app=shop", hook), 409, `"reason":"deployment_failed"`)

		cancelled := c.start("app=shop", archiveWith(version(3)))
		c.wait(cancelled, 503, "deployment D", `"timeout_seconds": 10`)
		c.must(c.CancelDeployment(c.ctx, "shop"))
		c.wait(cancelled, 409, `"reason":"cancelled"`)

		older := c.start("app=shop", archiveWith(version(4)))
		c.wait(older, 503, "deployment D", `"timeout_seconds": 10`)
		c.wait(c.start("app=shop", archiveWith(version(5))), 200, "")
		c.wait(older, 409, `"reason":"superseded"`)
		c.wait(broken, 409, "RUN false")
		c.wait(api.DeployStarted{App: "shop"}, 400, "either build")
		c.wait(api.DeployStarted{App: "shop", Build: "null"}, 404, "")

		release := c.build("shop", version(6), api.BuildOptions{})
		b, err := c.Build(c.ctx, "shop", "")
		c.must(nil, err)
		c.wait(api.DeployStarted{App: "shop", Build: b.ID}, 409, `"reason":"not_deployed"`)
		d, err := c.Promote(c.ctx, "shop", string(release))
		c.must(nil, err)
		c.expect("WaitForDeploy", fmt.Sprintf(`{"app": "shop", "deployment": %q}`, d.ID), 200, string(release))
	})
}

func TestWaitForDeployFollowsAProposal(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		c.wait(c.start("app=production", archiveWith(version(1))), 200, "")
		c.must(nil, c.SetPipeline(c.ctx, "production", api.Pipeline{Approval: true}))
		ann, bob := c.withToken(client.NewToken{Name: "ann", Role: api.RoleDeployer}), c.person("bob", api.RoleDeployer)
		propose := func(n int) (api.DeployStarted, api.ProposalID) {
			d := ann.with("Slipway-Consent", "yes").start("app=production", archiveWith(version(n)))
			ann.wait(d, 409, `"reason":"awaiting_approval"`)
			return d, c.proposal(api.ProposalWaiting).ID
		}
		rejected, id := propose(2)
		ann.wait(rejected, 503, "must approve", `"wait_for_approval": true, "timeout_seconds": 20`)
		c.must(bob.Reject(c.ctx, "production", id))
		ann.wait(rejected, 409, `"reason":"rejected"`)
		stale, _ := propose(3)
		approved, id := propose(4)
		c.deploymentsAre(1)
		c.must(bob.Approve(c.ctx, "production", id))
		ann.wait(approved, 200, "")
		ann.wait(stale, 409, `"reason":"superseded"`)
	})
}

func TestDeployTakesImagesAndTemplatesAndActsOncePerKey(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		ours := api.Catalogue{Name: "ours", URL: "https://git.test/ours", Commit: strings.Repeat("a", 40)}
		c.must(nil, c.PutCatalogue(c.ctx, ours))
		keyed := c.with("Idempotency-Key", "job-1")
		for _, call := range [][2]string{
			{"app=shop", archiveWith(version(1))},
			{"app=image&image=app&port=3000", ""},
			{"app=wiki&template=ours/wiki", ""},
			{"app=compose&file=compose.yaml", "services: {web: {image: app, ports: ['3000:3000']}}"},
		} {
			query := call[0] + "&env=VERSION=given"
			first := keyed.start(query, call[1])
			c.wait(keyed.start(query, call[1]), 200, "")
			builds, err := c.Builds(c.ctx, first.App)
			if env, _, _ := c.Env(c.ctx, first.App, ""); len(builds) != 1 || env["VERSION"] != "given" {
				t.Errorf("%s: %d builds with the variables %v: %v", query, len(builds), env, err)
			}
		}
		c.wait(keyed.start("app=shop&env=VERSION=given", archiveWith(brokenVersion())), 409, "build_failed")
		c.wait(c.start("app=image&image=app:2", ""), 200, "")
		c.expect("Deploy?app=shop&image=app", "", 409, "slipway.yml in its source")
		c.expect("Deploy?app=shop&template=ours/wiki", "", 409, "would replace")
		c.expect("Deploy?app=agent&template=ours/agent", "", 400, "Docker socket")
	})
}

func TestDeployNeedsConsentToLeaveDataBehind(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		for n := range 2 {
			harmless := c.start("app=shop", archiveWith(version(n)))
			if c.wait(harmless, 200, `"plan":`); len(harmless.Warnings) > 0 {
				t.Errorf("a harmless deployment warns: %q", harmless.Warnings)
			}
		}
		withoutData, keyed := archiveWith(bare(1, "")), c.with("Idempotency-Key", "job-1").with("Slipway-Consent", "yes")
		c.expect("Deploy?app=shop", withoutData, 409, "Slipway-Consent: ")
		c.with("Slipway-Consent", "ask").expect("Deploy?app=shop", withoutData, 409, `"reason":"needs_consent"`)
		c.wait(c.with("Slipway-Consent", "hold").start("app=shop", withoutData), 409, `"reason":"awaiting_approval"`)
		for range 2 { // a retry has the same warning
			d := keyed.start("app=shop", withoutData)
			if !strings.Contains(fmt.Sprint(d.Warnings), "resource usual") {
				t.Errorf("the warnings are %q", d.Warnings)
			}
			c.wait(d, 200, `"warnings":["this deployment leaves behind`)
		}
	})
}

func TestDeployWithAMistakeCreatesNoApp(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		good := archiveWith(version(1))
		for _, bad := range []struct{ query, body, says string }{
			{"", "", "nothing to deploy"},
			{"", `{"image": "app"}`, ".tar.gz"},
			{"", good[:len(good)-4], "EOF"},
			{"", archiveWith("services: {web: {image: app, port: many}}"), "port"},
			{"", tgz(map[string]string{"../slipway.yml": ""}), "outside"},
			{"&image=app", good, "only one"},
			{"&image=app", "", `"reason":"no_port"`},
			{"&image=app&port=web", "", `"object":"port"`},
			{"&image=app&port=70000", "", "port"},
			{"&image=app&port=80&rehearse=true", "", "only to an archive"},
			{"&env=A", good, "NAME=VALUE"},
			{"&env=A=b;c", good, "URL-encode"},
		} {
			c.expect("Deploy?app=shop"+bad.query, bad.body, 400, bad.says)
			c.expect("GetApp", `{"app": "shop"}`, 404, "")
		}
		if left, err := os.ReadDir(filepath.Join(c.dir, "server", "console")); err != nil || len(left) > 0 {
			t.Errorf("the uploads have left %v: %v", left, err)
		}
	})
}

func TestDeployKeepsTeamsApart(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		member := func(team api.TeamName) httpCaller {
			c.must(c.CreateTeam(c.ctx, api.Team{Name: team}))
			return c.withToken(client.NewToken{Name: string(team), Role: api.RoleDeployer, Teams: []api.TeamName{team}})
		}
		red, blue, source := member("red"), member("blue"), archiveWith(version(1))
		shop := red.start("app=shop", source)
		red.wait(shop, 200, "")
		c.expect("GetApp", `{"app": "shop"}`, 200, `"team":"red"`)
		c.expect("Deploy?app=shop&team=blue", source, 409, "MoveApp")
		blue.expect("Deploy?app=shop", source, 403, "")
		blue.expect("Deploy?app=blog&team=red", source, 403, "")
		blue.wait(shop, 403, "")
		blue.wait(api.DeployStarted{App: blue.start("app=blog", source).App, Build: shop.Build}, 404, "")
	})
}

func TestCreateBuildReadsASourceThatComesWithoutItsManifest(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		c.must(c.CreateApp(c.ctx, "shop"))
		source, err := c.UploadSource(c.ctx, "shop", strings.NewReader(archiveWith(version(1))))
		c.must(nil, err)
		b, err := c.CreateBuild(c.ctx, "shop", client.Build{Source: source, Options: api.BuildOptions{Promote: true}})
		c.must(nil, err)
		c.wait(api.DeployStarted{App: "shop", Build: b.ID}, 200, `"web":"http`)
	})
}

func TestSessionsOverHTTPUseTheirKeyAndService(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		c.wait(c.start("app=shop", archiveWith(version(1))), 200, "")
		const command = `{"app": "shop", "kind": "exec", "service": "web", "command": ["exit", "0"]}`
		for _, key := range []string{"", "", "one", "two"} {
			c.with("Idempotency-Key", key).expect("Session", command, 200, `"exit"`)
		}
		c.with("Idempotency-Key", "one").expect("Session", command, 409, `"reason":"already_run"`)
		c.expect("Session", `{"app": "shop", "kind": "logs"}`, 200, `"service":"uploads"`)
		logs := c.expect("Session", `{"app": "shop", "kind": "logs", "service": "web"}`, 200, `"service":"web"`)
		if strings.Contains(string(logs), `"service":"uploads"`) {
			t.Errorf("the logs of web have another service's lines: %s", logs)
		}
	})
}

func TestEventsResumeAfterARestartAndSendHeartbeats(t *testing.T) {
	withHTTP(t, func(c httpCaller) {
		c.must(c.CreateApp(c.ctx, "shop"))
		var last struct{ Result api.Event }
		c.must(nil, json.Unmarshal(c.expect("Events", `{"app": "shop", "past": true}`, 200, "app.created"), &last))
		c.wait(c.start("app=shop", archiveWith(version(1))), 200, "")
		c.http.CloseIdleConnections()
		c.stopServer()
		c.startServer()
		for target, beats := range map[string]bool{"Events": false, "Events?heartbeat=5": true} {
			ctx, cancel := context.WithTimeout(c.ctx, 12*time.Second)
			stream := c.openUntil(ctx, target, fmt.Sprintf(`{"app": "shop", "after": %d}`, last.Result.Index))
			data, _ := io.ReadAll(stream.Body) // it ends with the timeout
			stream.Body.Close()
			cancel()
			if text := string(data); !strings.Contains(text, "deployment.succeeded") ||
				strings.Contains(text, "app.created") || strings.Contains(text, "\n\n") != beats {
				t.Errorf("%s sent:\n%s", target, text)
			}
		}
	})
}
