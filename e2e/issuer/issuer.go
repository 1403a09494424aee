// Package issuer runs the OpenID Connect provider mockoidc on loopback, for tests. It also signs the ID tokens of CI
// jobs, with the claims that GitHub and GitLab document.
package issuer

import (
	"maps"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"

	"slipway/api"
)

// Commit is the commit of all jobs.
const Commit = "9d1c4e7a02b35f68c1d0e9a7b4f2368d5c0a1e3b"

// Issuer is a provider that ends with its test.
type Issuer struct {
	*mockoidc.MockOIDC
	// Requests counts what it was asked.
	Requests atomic.Int64
	t        testing.TB
}

// Start starts a provider.
func Start(t testing.TB) *Issuer {
	t.Helper()
	m, err := mockoidc.NewServer(nil)
	if err != nil {
		t.Fatal(err)
	}
	i := &Issuer{MockOIDC: m, t: t}
	m.AccessTTL, m.RefreshTTL = 48*time.Hour, 48*time.Hour // tests set the clock of the rack ahead
	m.CodeChallengeMethodsSupported = []string{"S256"}
	err = m.AddMiddleware(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			i.Requests.Add(1)
			next.ServeHTTP(w, r)
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		err = m.Start(l, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Server.Close() })
	return i
}

// Provider returns the settings for a rack whose console has an address.
func (i *Issuer) Provider(console string) api.LoginProvider {
	return api.LoginProvider{Issuer: i.Issuer(), ClientID: i.ClientID, GroupsClaim: "groups", Console: console,
		Scopes: []string{"openid", "profile", "email", "groups"}}
}

// Person returns somebody with a verified address at example.com.
func Person(name string, groups ...string) *mockoidc.MockUser {
	return &mockoidc.MockUser{Subject: "id-of-" + name, Email: name + "@example.com", EmailVerified: true,
		PreferredUsername: name, Groups: groups}
}

// Visit opens the page of the provider as a person, and returns where it sends the browser.
func (i *Issuer) Visit(page string, who mockoidc.User) *url.URL {
	i.t.Helper()
	i.QueueUser(who)
	browser := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := browser.Get(page)
	if err != nil {
		i.t.Fatal(err)
	}
	defer answer.Body.Close()
	back, err := answer.Location()
	if err != nil {
		i.t.Fatalf("the provider answers %s: %v", answer.Status, err)
	}
	return back
}

// Claims are the payload of an ID token.
type Claims = jwt.MapClaims

// GitHub returns the claims of a job of GitHub Actions for a push to main of repository 74.
func (i *Issuer) GitHub(audience string) Claims {
	return i.with(audience, Claims{
		"sub": "repo:acme@65/shop@74:ref:refs/heads/main", "repository": "acme/shop", "repository_id": "74",
		"repository_owner": "acme", "repository_owner_id": "65", "repository_visibility": "private",
		"ref": "refs/heads/main", "ref_type": "branch", "sha": Commit, "head_ref": "", "base_ref": "",
		"run_id": "9001", "run_number": "12", "run_attempt": "1", "event_name": "push", "workflow": "deploy",
		"actor": "ann", "actor_id": "31", "runner_environment": "github-hosted",
	})
}

// GitLab returns the claims of a job of GitLab for a push to the protected branch main of project 74.
func (i *Issuer) GitLab(audience string) Claims {
	return i.with(audience, Claims{
		"sub": "project_path:acme/shop:ref_type:branch:ref:main", "project_path": "acme/shop", "project_id": "74",
		"namespace_id": "65", "namespace_path": "acme", "user_id": "31", "user_login": "ann",
		"pipeline_id": "9001", "pipeline_source": "push", "job_id": "417", "sha": Commit, "runner_id": 5,
		"ref": "main", "ref_type": "branch", "ref_path": "refs/heads/main", "ref_protected": "true",
	})
}

func (i *Issuer) with(audience string, c Claims) Claims {
	now := time.Now().Unix()
	maps.Copy(c, Claims{"iss": i.Issuer(), "aud": audience, "iat": now, "nbf": now - 5, "exp": now + 300})
	return c
}

// Sign returns the ID token for claims, after changes to them.
func (i *Issuer) Sign(c Claims, changes Claims) string {
	c = maps.Clone(c)
	maps.Copy(c, changes)
	token, err := i.Keypair.SignJWT(c)
	if err != nil {
		i.t.Error(err)
	}
	return token
}
