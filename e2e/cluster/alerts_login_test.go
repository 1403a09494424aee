package cluster

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// expiredSecret lets somebody log in at a provider that does not know the secret of the rack.
func (r *watched) expiredSecret() func() {
	const addr = "127.0.0.1:9110" // on each server: only there may a provider lack TLS
	const issuer = "http://" + addr
	provider := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, asked *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if asked.URL.Path == "/token" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error": "invalid_client"}`)
			return
		}
		fmt.Fprintf(w, `{"issuer": %q, "authorization_endpoint": "%[1]s/in", "token_endpoint": "%[1]s/token",
			"jwks_uri": "%[1]s/keys"}`, issuer)
	})}
	for _, server := range r.Servers() {
		r.must(server.Host.Within(func() error {
			l, err := net.Listen("tcp", addr)
			if err == nil {
				go provider.Serve(l) // until its Close
			}
			return err
		}))
	}
	r.T.Cleanup(func() { provider.Close() })
	set := func(secret string) { r.In(secret).Must("logins", "provider", "set", issuer, "--client-id", "slipway") }
	set("expired")
	seed := rand.Text() + rand.Text()
	page, err := r.BeginLogin(r.T.Context(), seed, "")
	r.must(err)
	at, err := url.Parse(page)
	r.must(err)
	if _, err := r.FinishLogin(r.T.Context(), seed, "", at.Query().Get("state"), "code"); err == nil {
		r.T.Fatal("the login has succeeded")
	}
	return func() { set("new") }
}
