package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/issuer"
	"slipway/e2e/need"
)

// says runs slipway, and expects an exit code and some texts.
func (c *cli) says(code int, line string, texts ...string) {
	c.t.Helper()
	r := c.run(strings.Fields(line)...)
	if r.code != code || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(r.out+r.err, s) }) {
		c.t.Errorf("slipway %s: exit code %d, want %d and %q:\n%s%s", line, r.code, code, texts, r.out, r.err)
	}
}

func TestLoginThroughAProvider(t *testing.T) {
	need.Time(t)
	c, i := newCLI(t), issuer.Start(t)
	login := "login " + c.addr + " --browser --name ann --ca " + c.write("ca.crt", string(c.ca.PEM())) + "/ca.crt"
	c.says(4, login, "slipway rack logins provider")
	c.must("apps", "create", "hello")
	if r := c.input(strings.NewReader("\ufeff"+i.ClientSecret+"\r\n"), "logins", "provider", "set", i.Issuer(), "--client-id", i.ClientID,
		"--scope", "email,groups", "--console", "https://console.test"); !strings.Contains(r.out, "https://console.test/console/login/callback") {
		t.Fatalf("%+v", r)
	}
	c.says(0, "logins rules set dev --group dev --role deployer --app hello", "deployer of hello for group dev")
	c.says(2, "logins rules set dev --group dev --role viewer --branch main", "need a repository")
	c.says(4, "logins rules set dev --group dev --role viewer --app helo", "not found")
	browser, err := client.Dial(t.Context(), client.Context{Addr: c.addr, CA: string(c.ca.PEM())})
	if err != nil {
		t.Fatal(err)
	}
	defer browser.Close()
	logIn := func(groups ...string) (int, string) {
		j := c.start(strings.NewReader(""), nil, strings.Fields(login)...)
		j.out.await(t, "device?request=")
		const seed = "abcdefghijklmnopqrstuvwxyz"
		request := regexp.MustCompile(`request=(\S+)`).FindStringSubmatch(j.out.String())[1]
		page, err := browser.BeginLogin(t.Context(), seed, request)
		if err != nil {
			t.Fatal(err)
		}
		back := i.Visit(page, issuer.Person("ann", groups...)).Query()
		_, _ = browser.FinishLogin(t.Context(), seed, request, back.Get("state"), back.Get("code")) // the CLI tells
		return j.end(t), j.out.String()
	}
	if code, out := logIn("guests"); code != 5 || !strings.Contains(out, "the browser says why") || strings.Contains(out, "guests") {
		t.Errorf("without a rule: %d\n%s", code, out)
	}
	if code, out := logIn("dev"); code != 0 || !strings.Contains(out, "as ann@example.com (deployer of hello)") {
		t.Fatalf("%d\n%s", code, out)
	}
	c.says(0, "whoami", "ann@example.com", "deployer")
	c.says(5, "logins", "role deployer")
	c.says(0, "logins -r admin", "ann@example.com  logged in  deployer  hello")
	c.says(0, "logout", "The login has ended.")
	logIn("dev")
	c.says(0, "tokens remove ann@example.com -r admin")
	c.says(5, "whoami", "slipway login")
	logIn("dev")
	c.says(0, "logins remove ann@example.com -r admin")
	c.says(5, "whoami")
	c.says(0, "logins -r admin", "removed")
	c.says(0, "logins admit ann@example.com -r admin")
	c.says(0, "logins provider remove -r admin")
	c.says(0, "logins rules remove dev -r admin")
}

func TestLoginOfJobs(t *testing.T) {
	for _, host := range []string{api.JobGitHub, api.JobGitLab} {
		c, i := newCLI(t), issuer.Start(t)
		c.must("apps", "create", "hello")
		c.must("apps", "create", "other")
		c.says(0, "logins rules set deploy --"+host+" 74 --branch main --role deployer --app hello --issuer "+i.Issuer())
		var all api.LoginSettings
		if err := json.Unmarshal([]byte(c.must("logins", "--json")), &all); err != nil {
			t.Fatal(err)
		}
		runner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer of-the-runner" || r.FormValue("api-version") != "2.0" {
				http.Error(w, "no", http.StatusUnauthorized)
				return
			}
			_ = json.NewEncoder(w).Encode(map[string]string{"value": i.Sign(i.GitHub(r.FormValue("audience")), nil)})
		}))
		defer runner.Close()
		job := func(env ...string) *cli {
			return &cli{testRack: c.testRack, t: t, env: append(env, "SLIPWAY_CONFIG="+c.dir+"/none.json", "SLIPWAY_ADDR="+c.addr,
				"SLIPWAY_CA="+c.write("ca.crt", string(c.ca.PEM()))+"/ca.crt")}
		}
		as := func(audience string) *cli {
			if host == api.JobGitLab {
				return job("SLIPWAY_ID_TOKEN=" + i.Sign(i.GitLab(audience), nil))
			}
			return job("SLIPWAY_AUDIENCE="+audience, "ACTIONS_ID_TOKEN_REQUEST_URL="+runner.URL+"/token?api-version=2.0",
				"ACTIONS_ID_TOKEN_REQUEST_TOKEN=of-the-runner")
		}
		job("SLIPWAY_AUDIENCE="+all.Audience).says(2, "whoami", "id-token: write")
		as("slipway:other").says(5, "whoami", "expected audience")
		ci := as(all.Audience)
		ci.says(0, "env set A=1 -a hello --reason because")
		ci.says(5, "env set A=1 -a other", "does not reach")
		c.says(0, "events -a hello --last 5", "ci:deploy", "acme/shop, commit "+issuer.Commit+", run 9001: because")
		if out := c.must("tokens"); strings.Count(out, "ci:deploy") != 1 {
			t.Errorf("one job has other than one token:\n%s", out)
		}
		c.says(0, "logins rules remove deploy")
		ci.says(5, "whoami", "no rule")
		if out := c.must("tokens"); strings.Contains(out, "ci:deploy") {
			t.Errorf("the token has outlived its rule:\n%s", out)
		}
	}
}
