package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server"
)

// withSecret returns a client that has a token or a pass.
func (r *rack) withSecret(secret string) *client.Client {
	r.t.Helper()
	c, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// deployerOf returns a client with a new token for one app.
func (r *rack) deployerOf(app api.AppName, name string) *client.Client {
	r.t.Helper()
	_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: name, Role: api.RoleDeployer, Apps: []api.AppName{app}})
	if err != nil {
		r.t.Fatal(err)
	}
	return r.withSecret(secret)
}

// TestTokensStayWithTheirApp: an app is deleted, and another team gets its name. Neither team gets anything of the app
// of the other.
func TestTokensStayWithTheirApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("reports", manifest(1, "")))
		old := r.deployerOf("reports", "old")
		defer old.Close()
		first := succeededWith(r, "reports", "of-the-first-team")
		link, err := old.OpenConsole(r.ctx)
		if err != nil {
			t.Fatal(err)
		}
		linked := r.withSecret(link.Secret)
		defer linked.Close()
		pass, err := linked.SignIn(r.ctx)
		if err != nil {
			t.Fatal(err)
		}
		browser := r.withSecret(pass.Secret)
		defer browser.Close()
		followed := make(chan error, 1)
		go func() {
			followed <- old.Logs(r.ctx, api.LogQuery{App: "reports", Follow: true}, func([]api.LogLine) error { return nil })
		}()
		oldLines := linesOf(r, old)
		r.remove("reports")
		time.Sleep(time.Second) // virtual
		born := time.Now()
		succeeded(r, r.deploy("reports", manifest(1, "")))
		next := r.deployerOf("reports", "next")
		defer next.Close()
		succeededWith(r, "reports", "of-the-second-team")

		for who, c := range map[string]*client.Client{"token": old, "pass": browser} {
			if env, _, err := c.Env(r.ctx, "reports", ""); api.CodeOf(err) != api.CodeDenied || !strings.Contains(err.Error(), "a deleted app") {
				t.Errorf("the old %s reads %v, %v", who, env, err)
			}
			if apps, err := c.Apps(r.ctx); err != nil || len(apps) > 0 {
				t.Errorf("the old %s lists %+v, %v", who, apps, err)
			}
		}
		select {
		case err := <-followed:
			if api.CodeOf(err) != api.CodeDenied {
				t.Errorf("the old token followed the logs until: %v", err)
			}
		default:
			t.Error("the old token still follows the logs")
		}
		if before, since := eventsAround(r, old, born); before == 0 || since > 0 {
			t.Errorf("the old token sees %d events of its app, and %d of the next", before, since)
		}
		if before, since := eventsAround(r, next, born); before > 0 || since == 0 {
			t.Errorf("the next token sees %d events of the old app, and %d of its own", before, since)
		}
		lines := linesOf(r, next)
		if len(oldLines) == 0 || len(lines) == 0 || slices.ContainsFunc(lines, func(l api.LogLine) bool { return l.At.Before(born) }) {
			t.Errorf("the old token had %d lines, the next one has %+v", len(oldLines), lines)
		}
		tokens, err := r.Tokens(r.ctx)
		for _, token := range tokens {
			if (len(token.Deleted) > 0) != (token.Name == "old") || err != nil {
				t.Errorf("token %+v, %v", token, err)
			}
		}

		deleted, err := old.DeletedApps(r.ctx)
		if err != nil || len(deleted) != 1 {
			t.Fatalf("the old token lists the deleted apps %+v, %v", deleted, err)
		}
		if list, err := next.DeletedApps(r.ctx); err != nil || len(list) > 0 {
			t.Errorf("the next token lists the deleted apps %+v, %v", list, err)
		}
		r.remove("reports")
		if _, err := next.UndeleteApp(r.ctx, deleted[0].ID); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("the next token restores the old app: %v", err)
		}
		time.Sleep(time.Second) // virtual
		back := time.Now()
		r.must(old.UndeleteApp(r.ctx, "reports")) // of the two, it has only one
		if env, release, err := old.Env(r.ctx, "reports", ""); err != nil || env["VERSION"] != "of-the-first-team" || release != first {
			t.Errorf("the old token has its app back with %v of %s, %v", env, release, err)
		}
		if _, _, err := next.Env(r.ctx, "reports", ""); api.CodeOf(err) != api.CodeDenied {
			t.Errorf("the next token reads the restored app: %v", err)
		}
		if before, _ := eventsAround(r, old, back); before > 0 || slices.ContainsFunc(linesOf(r, old), func(l api.LogLine) bool { return l.At.Before(back) }) {
			t.Errorf("the old token sees %d events from before its app came back, or lines", before)
		}

		// A program may delete its app and create it again.
		r.remove("reports")
		r.must(old.CreateApp(r.ctx, "reports"))
		r.must(old.App(r.ctx, "reports"))
	})
}

// succeededWith deploys a value of VERSION, and returns the release.
func succeededWith(r *rack, app api.AppName, version string) api.ReleaseID {
	r.t.Helper()
	d := r.set(app, map[string]string{"VERSION": version})
	succeeded(r, d)
	return d.Release
}

// eventsAround counts the events about apps that a client sees, before a time and since.
func eventsAround(r *rack, c *client.Client, at time.Time) (before, since int) {
	r.t.Helper()
	r.must(nil, c.Events(r.ctx, client.EventQuery{Past: true}, func(e api.Event) error {
		if e.App != "" && e.At.Before(at) {
			before++
		} else if e.App != "" {
			since++
		}
		return nil
	}))
	return before, since
}

// linesOf returns the lines of the app reports that a client gets.
func linesOf(r *rack, c *client.Client) (all []api.LogLine) {
	r.t.Helper()
	r.must(nil, c.Logs(r.ctx, api.LogQuery{App: "reports", Previous: true}, func(lines []api.LogLine) error {
		all = append(all, lines...)
		return nil
	}))
	return all
}
