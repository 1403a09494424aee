package logins

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/time/rate"

	"slipway/api"
)

const (
	askMax    = 10 * time.Second // for one request to an issuer
	answerMax = 1 << 20          // bytes
	// issuerAge is how long the keys of an issuer are trusted without asking again.
	issuerAge = time.Hour
	// documentAge is how long an answer without credentials is used again. A token with a wrong signature makes the
	// library fetch the keys, and anybody can send one.
	documentAge = 10 * time.Second
	// TextMax limits an ID token and an authorisation code, in bytes.
	TextMax = 16 << 10
	// These limit how many codes the provider gets: anybody can make one up.
	exchangesPerSecond, exchangesBurst = 10, 200
)

// algorithms are the accepted signatures. All have public keys, and "none" is not among them.
var algorithms = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512,
	oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA}

// Issuers talks to the issuers that admins have named. It is safe for concurrent use.
type Issuers struct {
	outage outageWatch

	client    *http.Client
	now       func() time.Time
	exchanges *rate.Limiter

	mu    sync.Mutex
	known map[string]*discovery
}

// discovery is what an issuer has said of itself.
type discovery struct {
	*oidc.Provider
	keys  *oidc.RemoteKeySet
	found time.Time
}

// NewIssuers returns Issuers that knows none yet.
func NewIssuers(now func() time.Time) *Issuers {
	return &Issuers{now: now, known: map[string]*discovery{},
		exchanges: rate.NewLimiter(exchangesPerSecond, exchangesBurst),
		client: &http.Client{Timeout: askMax, Transport: &transport{now: now, documents: map[string]*document{}},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// find returns an issuer.
func (s *Issuers) find(ctx context.Context, address string) (*discovery, error) {
	s.mu.Lock()
	i := s.known[address]
	s.mu.Unlock()
	if i != nil && s.now().Sub(i.found) < issuerAge {
		return i, nil
	}
	ctx = oidc.ClientContext(ctx, s.client)
	p, err := oidc.NewProvider(ctx, address)
	if other, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return nil, api.Errorf(api.CodeInvalid, "the issuer at %s calls itself %.200q; write exactly that", address,
			other.Discovered)
	}
	var doc struct {
		Keys string `json:"jwks_uri"`
	}
	if err == nil {
		err = p.Claims(&doc)
	}
	if err != nil {
		return nil, away(address, err)
	}
	i = &discovery{Provider: p, keys: oidc.NewRemoteKeySet(ctx, doc.Keys), found: s.now()}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[address] = i
	return i, nil
}

// away returns the error for an issuer that does not answer as it should. Clients take the code unavailable for a
// server of the rack that is down, and would ask all others in vain.
func away(address string, err error) error {
	return api.Errorf(api.CodeConflict, "the rack cannot ask %s: %.300s; try again later, or use a static token", address,
		err.Error())
}

// Check returns an error unless an issuer answers under its name.
func (s *Issuers) Check(ctx context.Context, address string) error {
	_, err := s.find(ctx, address)
	return err
}

// keySet tells keys that cannot be fetched from a signature that is wrong.
type keySet struct {
	*oidc.RemoteKeySet
	missing error
}

// VerifySignature implements oidc.KeySet.
func (k *keySet) VerifySignature(ctx context.Context, jwt string) ([]byte, error) {
	payload, err := k.RemoteKeySet.VerifySignature(ctx, jwt)
	k.missing = errors.Unwrap(err) // a wrong signature has no cause
	return payload, err
}

// verify checks the signature, the issuer, the audience and the time of an ID token.
func (s *Issuers) verify(ctx context.Context, address, audience, raw string) (*oidc.IDToken, error) {
	i, err := s.find(ctx, address)
	if err != nil {
		return nil, err
	}
	keys := &keySet{RemoteKeySet: i.keys}
	t, err := oidc.NewVerifier(address, keys,
		&oidc.Config{ClientID: audience, SupportedSigningAlgs: algorithms, Now: s.now}).Verify(ctx, raw)
	switch {
	case keys.missing != nil:
		return nil, away(address, keys.missing)
	case err != nil:
		return nil, api.Errorf(api.CodeDenied, "the ID token is not valid: %.300s", err.Error())
	}
	return t, nil
}

// transport refuses addresses without TLS, limits the size of answers, and shares the public documents of issuers.
type transport struct {
	now func() time.Time

	mu        sync.Mutex
	documents map[string]*document
}

// document is the answer to a request.
type document struct {
	asked time.Time
	done  chan struct{} // closed when the rest is set
	head  http.Response
	body  []byte
	err   error
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !secure(r.URL) {
		return nil, errors.New("the address is not one of HTTPS")
	}
	d := &document{asked: t.now(), done: make(chan struct{})}
	if r.Method != http.MethodGet || r.Header.Get("Authorization") != "" {
		d.fetch(r)
	} else if shared := t.share(r.URL.String(), d); shared != d {
		d = shared
	} else { // others wait for it, so the first caller must not end it
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), askMax)
		defer cancel()
		d.fetch(r.WithContext(ctx))
	}
	<-d.done
	if d.err != nil {
		return nil, d.err
	}
	answer := d.head
	answer.Body, answer.Request = io.NopCloser(bytes.NewReader(d.body)), r
	return &answer, nil
}

// share returns the recent document of an address. If there is none, the given one becomes it.
func (t *transport) share(address string, d *document) *document {
	t.mu.Lock()
	defer t.mu.Unlock()
	if old := t.documents[address]; old != nil && d.asked.Sub(old.asked) < documentAge {
		return old
	}
	t.documents[address] = d
	return d
}

func (d *document) fetch(r *http.Request) {
	defer close(d.done)
	answer, err := http.DefaultTransport.RoundTrip(r)
	d.err = err
	if err != nil {
		return
	}
	defer answer.Body.Close()
	d.head = *answer
	if d.body, d.err = io.ReadAll(io.LimitReader(answer.Body, answerMax+1)); len(d.body) > answerMax {
		d.body, d.err = nil, errors.New("the answer is longer than 1 MiB")
	}
}
