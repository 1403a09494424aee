package router

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/asn1"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/mholt/acmez/v3"

	"slipway/api"
)

// ask puts routes and questions of a CA in force.
func (g *rig) ask(routes []api.Route, list ...api.Challenge) {
	g.t.Helper()
	g.version++
	table := api.RouteTable{Version: g.version, Routes: routes, Challenges: list}
	if _, err := g.client.Apply(g.t.Context(), table); err != nil {
		g.t.Fatal(err)
	}
}

// TestChallengesOverHTTP: the answer comes before redirects and whitelists, and only for its own host. All else below
// that path is for the app.
func TestChallengesOverHTTP(t *testing.T) {
	t.Parallel()
	g := newTLSRig(t)
	app := backend(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "the app: ", r.URL.Path) })
	open, redirected, closed := routeTo(app), routeTo(app), routeTo(app)
	redirected.Key.App, redirected.Hosts, redirected.Redirect = "redirected", []string{"redirected.test"}, true
	closed.Key.App, closed.Hosts, closed.Whitelist = "closed", []string{"closed.test"}, []string{"192.0.2.1"}
	list := []api.Challenge{
		{Type: api.ChallengeTLS, Host: "app.test", Token: "over-tls", Answer: "over-tls.thumbprint"},
	}
	for _, host := range []string{"app.test", "redirected.test", "closed.test", "unrouted.test"} {
		c := api.Challenge{Type: api.ChallengeHTTP, Host: host, Token: "for-" + host, Answer: host + ".thumbprint"}
		list = append(list, c)
	}
	g.ask([]api.Route{open, redirected, closed}, list...)
	const below = "/.well-known/acme-challenge/"
	for _, c := range []struct {
		method, host, token string
		status              int
		want                string
	}{
		{"GET", "app.test", "for-app.test", 200, "app.test.thumbprint"},
		{"GET", "APP.test:80", "for-app.test", 200, "app.test.thumbprint"},
		{"GET", "redirected.test", "for-redirected.test", 200, "redirected.test.thumbprint"},
		{"GET", "closed.test", "for-closed.test", 200, "closed.test.thumbprint"},
		{"GET", "unrouted.test", "for-unrouted.test", 200, "unrouted.test.thumbprint"},
		{"GET", "app.test", "for-closed.test", 200, "the app: " + below + "for-closed.test"},
		{"GET", "app.test", "over-tls", 200, "the app: " + below + "over-tls"},
		{"GET", "app.test", "", 200, "the app: " + below},
		{"POST", "app.test", "for-app.test", 200, "the app: " + below + "for-app.test"},
		{"GET", "redirected.test", "for-app.test", 308, ""},
		{"GET", "closed.test", "for-app.test", 403, "Forbidden: your address is not allowed here\n"},
		{"GET", "unrouted.test", "for-app.test", 404, "Not Found: no app at unrouted.test\n"},
	} {
		resp, body := g.do(c.method, below+c.token, nil, func(r *http.Request) { r.Host = c.host })
		if resp.StatusCode != c.status || body != c.want {
			t.Errorf("%s %s of %s: %d %q, want %d %q",
				c.method, c.token, c.host, resp.StatusCode, body, c.status, c.want)
		}
		kind := resp.Header.Get("Content-Type")
		if strings.HasSuffix(c.want, ".thumbprint") && kind != "text/plain" {
			t.Errorf("%s: the answer is %q", c.host, kind)
		}
	}
	resp, err := g.secure("redirected.test").Get("https://redirected.test" + below + "for-redirected.test")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); err != nil || string(b) != "redirected.test.thumbprint" {
		t.Errorf("over HTTPS: %s %q %v", resp.Status, b, err)
	}
	g.ask([]api.Route{open})
	if _, body := g.get(below + "for-app.test"); body != "the app: "+below+"for-app.test" {
		t.Errorf("after the challenge: %q", body)
	}
}

// TestChallengesOverTLS: only a client that offers nothing else gets the answer, and only for its own host.
func TestChallengesOverTLS(t *testing.T) {
	t.Parallel()
	g := newTLSRig(t)
	const question = acmez.ACMETLS1Protocol
	g.ask(nil, api.Challenge{Type: api.ChallengeTLS, Host: "app.test", Token: "one", Answer: "one.thumbprint"},
		api.Challenge{Type: api.ChallengeTLS, Host: "other.test", Token: "two", Answer: "two.thumbprint"},
		api.Challenge{Type: api.ChallengeHTTP, Host: "http.test", Token: "three", Answer: "three.thumbprint"})
	handshake := func(host string, protocols ...string) string {
		client := &tls.Config{InsecureSkipVerify: true, ServerName: host, NextProtos: protocols}
		c, err := tls.Dial("tcp", g.router.HTTPSAddr(), client)
		if err != nil {
			return "refused"
		}
		defer c.Close()
		state := c.ConnectionState()
		seen := fmt.Sprintf("%q %v", state.NegotiatedProtocol, state.PeerCertificates[0].DNSNames)
		for _, answer := range []string{"one", "two", "three"} {
			sum := sha256.Sum256([]byte(answer + ".thumbprint"))
			want, err := asn1.Marshal(sum[:])
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range state.PeerCertificates[0].Extensions {
				if e.Id.String() == "1.3.6.1.5.5.7.1.31" && e.Critical && string(e.Value) == string(want) {
					seen += " " + answer
				}
			}
		}
		return seen
	}
	for _, c := range []struct {
		host, want string
		protocols  []string
	}{
		{"app.test", `"acme-tls/1" [app.test] one`, []string{question}},
		{"other.test", `"acme-tls/1" [other.test] two`, []string{question}},
		{"http.test", "refused", []string{question}},
		{"elsewhere.test", "refused", []string{question}},
		{"app.test", `"h2" [*.test]`, []string{question, "h2"}},
		{"app.test", `"http/1.1" [*.test]`, []string{"http/1.1", question}},
		{"app.test", `"" [*.test]`, nil},
	} {
		if got := handshake(c.host, c.protocols...); got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.host, c.protocols, got, c.want)
		}
	}
	g.ask(nil)
	if got := handshake("app.test", question); got != "refused" {
		t.Errorf("after the challenge: %s", got)
	}
}
