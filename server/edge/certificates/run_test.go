package certificates

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

const host = "www.shop.test"

// counter counts the requests to a CA, by path.
type counter struct{ accounts, questions atomic.Int32 }

func (c *counter) before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case strings.HasPrefix(req.URL.Path, "/sign-me-up"):
			c.accounts.Add(1)
		case strings.HasPrefix(req.URL.Path, "/chalZ/"):
			c.questions.Add(1)
		}
		next.ServeHTTP(w, req)
	})
}

// verify checks a certificate as clients do, and returns its public key.
func verify(t *testing.T, r *rack, a *acmetest.Authority, c *state.Certificate) string {
	t.Helper()
	var chain []*x509.Certificate
	for rest := []byte(c.Chain); ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		chain = append(chain, cert)
	}
	others := x509.NewCertPool()
	for _, cert := range chain[1:] {
		others.AddCert(cert)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{DNSName: strings.Replace(c.ID, "*", "any", 1), Roots: a.Signers, Intermediates: others}); err != nil {
		t.Error(err)
	}
	if key, err := r.secrets.Certificate(c); err != nil || !strings.Contains(key, "PRIVATE KEY") {
		t.Errorf("the key: %v", err)
	}
	return string(chain[0].RawSubjectPublicKeyInfo)
}

// TestRenewal: a name gets a certificate, and another one with a new key before the first one ends. The CA can
// ask for it sooner.
func TestRenewal(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.dns.Set(host, "127.0.0.1")
	a := r.startCA(acmetest.Config{})
	r.deploy("shop", host)
	r.lead()
	first := r.obtained(host, 0)
	life := first.Until.Sub(first.From)
	if first.Renew.Before(first.From.Add(life/2)) || first.Renew.After(first.Until.Add(-life/5)) {
		t.Errorf("valid from %s until %s, but renewed at %s", first.From, first.Until, first.Renew)
	}
	if left := r.View().RouteTable().Challenges; len(left) != 0 {
		t.Errorf("routers still answer %+v", left)
	}
	r.forward(first.Renew.Sub(r.now()) + time.Second)
	second := r.obtained(host, first.Version)
	if r.now().After(first.Until) {
		t.Error("renewed too late")
	}

	r.ahead.Store(0)
	window, _ := json.Marshal(map[string]any{"suggestedWindow": map[string]time.Time{
		"start": time.Now().Add(-2 * time.Hour), "end": time.Now().Add(-time.Hour),
	}})
	body, _ := json.Marshal(map[string]string{"Certificate": second.Chain, "ARIResponse": string(window)})
	answer := httptest.NewRecorder()
	req := httptest.NewRequest(http.MethodPost, "/set-renewal-info/", bytes.NewReader(body))
	req.Header.Set("User-Agent", "test")
	if a.Manage.ServeHTTP(answer, req); answer.Code != http.StatusOK {
		t.Fatalf("the authority answers %d: %s", answer.Code, answer.Body)
	}
	r.forward(first.Renew.Sub(r.now()) + askEvery + time.Minute)
	third := r.obtained(host, second.Version)
	keys := []string{verify(t, r, a, first), verify(t, r, a, second), verify(t, r, a, third)}
	slices.Sort(keys)
	if len(slices.Compact(keys)) != 3 {
		t.Error("two certificates have the same key")
	}
}

// TestNoRecord: a name without DNS does not reach the CA, which limits failures. It is tried again soon.
func TestNoRecord(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &counter{}
	r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", host)
	r.lead()
	c := r.failed(host, host+" has no DNS record; let it lead to 192.0.2.10")
	for range 6 {
		if wait := c.Next.Sub(r.now()); wait > unresolvedMax || c.Failures != 0 {
			t.Fatalf("tries again in %s after %d failures", wait, c.Failures)
		}
		last := c.Next
		r.forward(last.Sub(r.now()) + time.Second)
		c = r.await(host, "another try", func(c *state.Certificate) bool { return c.Next.After(last) })
	}
	if n := count.accounts.Load(); n != 0 {
		t.Errorf("%d requests for an account", n)
	}
	r.dns.Set(host, "127.0.0.1")
	r.forward(unresolvedMax)
	if c := r.obtained(host, 0); c.Problem != "" {
		t.Errorf("the problem stays: %s", c.Problem)
	}
}

// TestRefusal: what the CA says is recorded in full, and the waits get longer. Other names get certificates.
func TestRefusal(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	for _, h := range []string{host, "www.blocked.test"} {
		r.dns.Set(h, "127.0.0.1")
	}
	r.startCA(acmetest.Config{Blocked: []string{"blocked.test"}})
	r.deploy("blocked", "www.blocked.test")
	r.deploy("shop", host)
	r.lead()
	r.obtained(host, 0)
	c := r.failed("www.blocked.test", "the CA refuses: ")
	for i, minutes := range []time.Duration{1, 10, 100, 24 * 60, 24 * 60} {
		want := minutes * time.Minute
		if wait := c.Next.Sub(r.now()); c.Failures != i+1 || wait > want || wait < want*3/4 {
			t.Fatalf("after %d failures it tries again in %s, want %s", c.Failures, wait, want)
		}
		r.forward(c.Next.Sub(r.now()) + time.Second)
		c = r.await(c.ID, "another failure", func(c *state.Certificate) bool { return c.Failures == i+2 })
	}
	if !strings.Contains(c.Problem, "rejectedIdentifier") || !strings.Contains(c.Problem, "policy") {
		t.Errorf("the problem does not say what the authority said: %s", c.Problem)
	}
}

// TestSilence: a CA that does not answer ends the request. The end of the leadership does not wait for it.
func TestSilence(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r := newRack(t)
	r.patience = 2 * time.Second
	r.dns.Set(host, "127.0.0.1")
	asked := make(chan struct{}, 100)
	r.startCA(acmetest.Config{Before: func(http.Handler) http.Handler {
		return http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
			asked <- struct{}{}
			<-req.Context().Done()
			panic(http.ErrAbortHandler) // to return would send an empty answer, which a client that gives up may still read
		})
	}})
	r.deploy("shop", host)
	stop := r.lead()
	c := r.failed(host, "did not answer in time")
	for len(asked) > 0 {
		<-asked
	}
	r.forward(c.Next.Sub(r.now()) + time.Second)
	<-asked
	stop()
	if now, _ := r.View().Certificate(host); now.Failures != c.Failures {
		t.Error("the end of the leadership counts as a failure")
	}
}

// TestNextLeader: the next leader uses the same account, and removes what the last one left.
func TestNextLeader(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &counter{}
	r.dns.Set(host, "127.0.0.1")
	r.dns.Set("blog.test", "127.0.0.1")
	r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", host)
	stop := r.lead()
	r.obtained(host, 0)
	stop()
	first, _ := r.View().Certifier()
	if first.Account == "" {
		t.Fatal("no account is stored")
	}
	before := count.accounts.Load()
	r.Must(state.SetChallenges{Host: "old.test", Challenges: []api.Challenge{
		{Type: api.ChallengeHTTP, Host: "old.test", Token: "t", Answer: "a"},
	}})
	r.deploy("blog", "blog.test")
	r.lead()
	r.obtained("blog.test", 0)
	if second, _ := r.View().Certifier(); second.Account != first.Account || count.accounts.Load() != before {
		t.Errorf("account %s, then %s", first.Account, second.Account)
	}
	if left := r.View().RouteTable().Challenges; len(left) != 0 {
		t.Errorf("routers still answer %+v", left)
	}
}

// TestLostAccount: a CA that does not know the account any more gets a new one.
func TestLostAccount(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r := newRack(t)
	r.dns.Set(host, "127.0.0.1")
	r.startCA(acmetest.Config{})
	c, _ := r.View().Certifier()
	lost := *c
	lost.Account = strings.TrimSuffix(c.Directory, "dir") + "my-account/lost"
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	key, err := encodeKey(private)
	if err == nil {
		err = r.secrets.SealCertifier(&lost, state.CertifierSecrets{AccountKey: key})
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Must(state.PutCertifier{Certifier: lost})
	r.deploy("shop", host)
	r.lead()
	r.obtained(host, 0)
	if c, _ := r.View().Certifier(); c.Account == lost.Account {
		t.Error("the lost account is still stored")
	}
}

// TestLimit: the rack waits as long as a limit of the CA lasts.
func TestLimit(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.dns.Set(host, "127.0.0.1")
	r.startCA(acmetest.Config{Before: func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if req.URL.Path != "/order-plz" {
				next.ServeHTTP(w, req)
				return
			}
			w.Header().Set("Retry-After", fmt.Sprint(5*3600))
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"type": "urn:ietf:params:acme:error:rateLimited", "status": 429,
				"detail": "too many certificates (5) already issued"}`)
		})
	}})
	r.deploy("shop", host)
	r.lead()
	c := r.failed(host, "too many certificates (5) already issued")
	if wait := c.Next.Sub(r.now()); wait < 4*time.Hour || wait > 5*time.Hour {
		t.Errorf("tries again in %s, but the limit lasts 5 hours", wait)
	}
}

// TestForeignAnswer: if the domain leads to something else, the CA is not asked to find out. The next request
// uses the other way, which may be free.
func TestForeignAnswer(t *testing.T) {
	t.Parallel()
	r, count := newRack(t), &counter{}
	r.dns.Set(host, "127.0.0.1")
	r.startCA(acmetest.Config{Before: count.before})
	r.deploy("shop", host)
	r.trustLoopback()
	r.foreign.Store(true)
	r.lead()
	c := r.failed(host, host+" leads to 127.0.0.1, where something else answers the ACME challenge, with status 404; "+
		"let "+host+" lead to 192.0.2.10")
	if n := count.questions.Load(); n != 0 {
		t.Errorf("the authority was asked %d times to check", n)
	}
	r.forward(c.Next.Sub(r.now()) + time.Second)
	r.obtained(host, 0)
}
