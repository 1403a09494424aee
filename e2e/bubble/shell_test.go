package bubble

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// signIn signs a browser in with a token, and returns its cookie.
func (c *convox) signIn(token string) string {
	c.r.t.Helper()
	answer, err := c.http.Transport.RoundTrip(c.form("/console/sign-in", url.Values{"code": {token}}))
	if err != nil {
		c.r.t.Fatal(err)
	}
	answer.Body.Close()
	if len(answer.Cookies()) != 1 {
		c.r.t.Fatalf("signing in answers %s", answer.Status)
	}
	return answer.Cookies()[0].Name + "=" + answer.Cookies()[0].Value
}

func (c *convox) form(path string, form url.Values) *http.Request {
	r, err := http.NewRequestWithContext(c.r.ctx, http.MethodPost, "https://"+httpAddr+path, strings.NewReader(form.Encode()))
	if err != nil {
		c.r.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

// readUntil reads messages of a shell until one contains a text.
func (c *convox) readUntil(conn *websocket.Conn, text string) string {
	c.r.t.Helper()
	all := ""
	for !strings.Contains(all, text) {
		_, b, err := conn.Read(c.r.ctx)
		if err != nil {
			c.r.t.Fatalf("%q does not come after %q: %v", text, all, err)
		}
		all += string(b)
	}
	return all
}

// TestShellOfTheConsole: a browser gets a shell with the rights of its token, as long as it has them.
func TestShellOfTheConsole(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		r.must(r.CreateApp(r.ctx, "blog"))
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		open := func(cookie string) *websocket.Conn {
			t.Helper()
			conn, _, err := c.open("https://"+httpAddr+"/console/apps/shop/processes/"+string(r.processes("shop")[0].ID)+"/terminal",
				http.Header{"Cookie": {cookie}})
			if err != nil {
				t.Fatal(err)
			}
			return conn
		}
		others := map[string]client.NewToken{
			"may not run commands":      {Name: "viewer", Role: api.RoleViewer},
			`does not reach app "shop"`: {Name: "blogger", Role: api.RoleDeployer, Apps: []api.AppName{"blog"}},
			"may not run":               {Name: "reader", Role: api.RoleViewer, Apps: []api.AppName{"blog"}},
		}
		for says, who := range others {
			_, secret, err := r.CreateToken(r.ctx, who)
			r.must(secret, err)
			conn := open(c.signIn(secret))
			if _, text, err := conn.Read(r.ctx); err != nil || !strings.Contains(strings.ReplaceAll(string(text), `\"`, `"`), says) {
				t.Errorf("%s reads %q, %v", who.Name, text, err)
			}
			conn.CloseNow()
		}

		token, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "ann", Role: api.RoleDeployer})
		r.must(token, err)
		ends := map[string]func(cookie string){
			"signs out": func(cookie string) {
				request := c.form("/console/sign-out", nil)
				request.Header.Set("Cookie", cookie)
				answer, err := c.http.Transport.RoundTrip(request)
				if err != nil {
					t.Fatal(err)
				}
				answer.Body.Close()
			},
			"loses the token": func(string) { r.must(nil, r.DeleteToken(r.ctx, "ann")) },
		}
		for _, how := range []string{"signs out", "loses the token"} {
			cookie := c.signIn(secret)
			conn := open(cookie)
			c.readUntil(conn, "$ ")
			if err := conn.Write(r.ctx, websocket.MessageBinary, []byte("print RACK\r")); err != nil {
				t.Fatal(err)
			}
			c.readUntil(conn, "RACK is ")
			began := time.Now()
			ends[how](cookie)
			c.readUntil(conn, `"denied":true`)
			if took := time.Since(began); took > 15*time.Second {
				t.Errorf("%s, and has a shell for another %s", how, took)
			}
			conn.CloseNow()
		}
		if got, want := r.sessions("shop"), []string{"ann: terminal in web", "ann: terminal in web"}; !slices.Equal(got, want) {
			t.Errorf("the audit log has %q, want %q", got, want)
		}
	})
}
