package real

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/browser"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/rig"
)

// startProvider starts oidc-provider, and returns its address.
func startProvider(r *rig.Test, console string) string {
	dir, port := r.T.TempDir(), fmt.Sprint(ports.For(r.T, 1)[0])
	must(r.T, os.CopyFS(dir, os.DirFS("testdata/provider")))
	modules := filepath.Join(need.Npm(r.T, "oidc-provider@9.17.0"), "node_modules")
	must(r.T, os.Symlink(modules, filepath.Join(dir, "node_modules")))
	node := exec.CommandContext(r.T.Context(), "node", filepath.Join(dir, "provider.mjs"), port, console)
	must(r.T, node.Start())
	r.T.Cleanup(func() { _ = node.Wait() }) // the context has killed it
	issuer := "http://127.0.0.1:" + port
	r.Await("the provider", time.Minute, func() (string, bool) {
		answer, err := rig.HTTP("127.0.0.1").Get(issuer + "/.well-known/openid-configuration")
		return fmt.Sprint(err), err == nil && answer.Body.Close() == nil
	})
	return issuer
}

// logIn takes a person through the provider in a new browser, until the page has a text. If the CLI gets in, it knows
// the rack by her name.
func logIn(r *rig.Test, console, issuer, name, page string) {
	r.T.Helper()
	cli := r.CLI(r.T.Context(), "login", r.Servers()[0].Addr(), "--ca", r.File("trust.pem"), "--name", name, "--browser")
	cli.Env = append(cli.Env, "BROWSER=", "DISPLAY=", "WAYLAND_DISPLAY=")
	pipe, err := cli.StderrPipe()
	must(r.T, err)
	must(r.T, cli.Start())
	said := bufio.NewReader(pipe)
	_, _ = said.ReadString('\n')     // it asks to open a link
	link, _ := said.ReadString('\n') // the browser fails without one
	b := browser.Open(r.T, console, strings.TrimPrefix(issuer, "http://"))
	b.Go(strings.TrimSpace(link))
	b.Click("Approve")
	b.Await("Sign-in")
	b.Eval(fmt.Sprintf(`(f => { f.login.value = %q; f.password.value = "x"; f.submit(); return "" })(document.forms[0])`, name))
	b.Click("Continue")
	if b.Await(page); page != loggedIn {
		must(r.T, cli.Process.Kill())
	}
	if rest, _ := io.ReadAll(said); cli.Wait() != nil && page == loggedIn {
		r.T.Fatalf("the CLI says: %s", rest)
	}
	r.Must("context", "use", "test")
}

const loggedIn = "The CLI is logged in"

// TestLoginsOfACompany has a provider that follows the standard strictly, and a person with the claims of Entra.
func TestLoginsOfACompany(t *testing.T) {
	need.Long(t)
	all := startCompany(t)
	c, admin := all.repository(t, "production"), member{Test: all.Test}
	c.connect()
	console, _, _ := strings.Cut(regexp.MustCompile(`https://\S+`).FindString(c.Must("console")), "/console/")
	issuer := startProvider(c.Test, console)
	provider := func(secret string, flags ...string) {
		c.In(secret).Must(append([]string{"logins", "provider", "set", issuer, "--client-id", "slipway", "--scope",
			"profile,email,groups,offline_access", "--param", "prompt=consent"}, flags...)...)
	}
	c.Must("apps", "create", "staging")
	c.Must("apps", "create", "other")
	for _, rule := range []string{
		"staging --group shop --role deployer --app staging", "production --group shop --role proposer --app production",
		"release --group release --role deployer --app production", "staff --domain example.test --role viewer",
	} {
		c.Must(append([]string{"logins", "rules", "set"}, strings.Fields(rule)...)...)
	}

	provider("expired")
	logIn(c.Test, console, issuer, "dana", "invalid_client")
	says(c.Test, "the login provider rejects the rack's credentials", "status")
	provider("secret")
	if out, _ := c.Slipway("status"); strings.Contains(out, "login provider") {
		t.Errorf("the new secret has not helped:\n%s", out)
	}

	logIn(c.Test, console, issuer, "dana", loggedIn)
	if out := c.Must("logins"); strings.Contains(out, "no renewal") {
		t.Errorf("the provider has given no refresh token:\n%s", out)
	}
	admin.gets(0, "", "env", "set", "A=1", "-a", "staging", "-r", "dana")
	admin.gets(0, "", "propose", "restart", "web", "-a", "production", "-r", "dana")
	admin.gets(0, "", "logs", "--no-follow", "-a", "production", "-r", "dana")
	admin.gets(exitDenied, "", "exec", "web", "-a", "production", "-r", "dana", "--", "true")
	admin.gets(0, "other", "apps", "-r", "dana")
	admin.gets(exitDenied, "", "env", "-a", "other", "-r", "dana")
	proposed := c.newest()
	c.Must("logins", "remove", "dana@example.test", "--yes")
	admin.gets(exitDenied, "", "apps", "-r", "dana")
	admin.gets(0, "rejected", "proposals", "info", proposed, "-a", "production")

	logIn(c.Test, console, issuer, "ann", loggedIn)
	if out := c.Must("apps", "-r", "ann"); strings.Contains(out, "other") {
		t.Errorf("an address that is not verified has matched a domain:\n%s", out)
	}
	c.Must("pipeline", "set", "--approval", "-a", c.name)
	id := c.held(c.change("main", "app/page", "two", "Her own"), "")
	admin.gets(exitDenied, "has a part in", "proposals", "approve", id, "-a", c.name, "-r", "ann")
	provider("secret", "--trust-email")
	logIn(c.Test, console, issuer, "ann", loggedIn)
	admin.gets(0, "other", "apps", "-r", "ann")
}
