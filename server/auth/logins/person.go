package logins

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"net/url"
	"slices"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"slipway/api"
	"slipway/raftstore/state"
)

// Keys makes digests that nobody can make without the keyring of the rack.
type Keys interface{ Digest(plain []byte) string }

// Attempt is one visit of a browser to the provider. All its values follow from a random seed in a cookie of the
// browser, and from the keyring. So every server can finish it, and none keeps anything meanwhile.
type Attempt struct{ state, nonce, verifier string }

// NewAttempt returns the attempt for a seed. device is the request of a device login, or "".
func NewAttempt(keys Keys, seed, device string) (Attempt, error) {
	if len(seed) < 22 || len(seed) > 64 || len(device) > requestMax {
		return Attempt{}, api.Errorf(api.CodeInvalid, "the seed of a login must have 22 to 64 random characters")
	}
	derive := func(use string) string {
		return keys.Digest([]byte("\x00login " + use + "\x00" + seed + "\x00" + device))
	}
	return Attempt{derive("state"), derive("nonce"), derive("verifier")}, nil
}

// Client is the rack as a client of its provider.
type Client struct {
	api.LoginProvider
	Secret string
}

// Answer is what the provider has said of a person.
type Answer struct {
	Claims  state.Claims
	Name    string // for the audit log
	Refresh string // "" if the provider gave no refresh token
	// groupsUnsaid and domainUnsaid mean that a renewal had no ID token, and the user info lacks the claim.
	groupsUnsaid, domainUnsaid bool
}

func (c Client) config(i *discovery) *oauth2.Config {
	return &oauth2.Config{ClientID: c.ClientID, ClientSecret: c.Secret, Endpoint: i.Endpoint(),
		RedirectURL: c.RedirectURL(), Scopes: c.Scopes}
}

// Page returns the address of the provider's page for an attempt.
func (s *Issuers) Page(ctx context.Context, c Client, a Attempt) (string, error) {
	i, err := s.find(ctx, c.Issuer)
	if err != nil {
		return "", err
	}
	if err := checkAddress("login page of the provider", i.Endpoint().AuthURL); err != nil {
		return "", err
	}
	options := []oauth2.AuthCodeOption{oidc.Nonce(a.nonce), oauth2.S256ChallengeOption(a.verifier)}
	more, _ := url.ParseQuery(c.Parameters) // Provider has checked them
	for name := range more {
		options = append(options, oauth2.SetAuthURLParam(name, more.Get(name)))
	}
	return c.config(i).AuthCodeURL(a.state, options...), nil
}

// Finish exchanges the code that a browser has brought back, with the parameter state, for the claims of the person.
func (s *Issuers) Finish(ctx context.Context, c Client, a Attempt, returned, code string) (Answer, error) {
	if subtle.ConstantTimeCompare([]byte(returned), []byte(a.state)) != 1 || code == "" || len(code) > TextMax {
		return Answer{}, api.Errorf(api.CodeDenied, "this is not the login that this browser has begun last; begin again")
	}
	if !s.exchanges.AllowN(s.now(), 1) {
		return Answer{}, api.Errorf(api.CodeExhausted, "too many people are logging in right now; begin again")
	}
	i, err := s.find(ctx, c.Issuer)
	if err != nil {
		return Answer{}, err
	}
	ctx = oidc.ClientContext(ctx, s.client)
	t, err := c.config(i).Exchange(ctx, code, oauth2.VerifierOption(a.verifier))
	if err == nil || refusesClient(err) { // strangers can cause other errors
		s.outage.note(s.now(), err)
	}
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refusal.ErrorCode != "" {
		// Its description may quote the secret of the client.
		return Answer{}, api.Errorf(api.CodeDenied, "the provider has refused the code with %.40q; begin again, and if it "+
			"stays so, ask an admin to check the ID and the secret of the client", refusal.ErrorCode)
	}
	if err != nil {
		return Answer{}, away(c.Issuer, withoutBody(err))
	}
	return s.read(ctx, c, i, t, a.nonce)
}

// withoutBody leaves out what the token endpoint has written, which may quote a secret.
func withoutBody(err error) error {
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return errors.New("it answers " + refusal.Response.Status + " " + refusal.ErrorCode)
	}
	return err
}

// errRefused means that the provider does not know the login any more.
var errRefused = errors.New("the provider does not renew the login")

// refresh asks for the present claims of a person. The answer has the new refresh token also with an error.
func (s *Issuers) refresh(ctx context.Context, c Client, token string) (Answer, error) {
	i, err := s.find(ctx, c.Issuer)
	if err != nil {
		s.outage.note(s.now(), err)
		return Answer{}, err
	}
	ctx = oidc.ClientContext(ctx, s.client)
	t, err := c.config(i).TokenSource(ctx, &oauth2.Token{RefreshToken: token}).Token()
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refusal.ErrorCode == "invalid_grant" {
		return Answer{}, errRefused
	}
	s.outage.note(s.now(), err)
	if err != nil {
		return Answer{}, away(c.Issuer, withoutBody(err))
	}
	answer, err := s.read(ctx, c, i, t, "")
	answer.Refresh = t.RefreshToken
	return answer, err
}

// read returns the claims behind the tokens of a provider. A renewal has no nonce, and need not have an ID token. Some
// providers have the groups only in the ID token, and others only in their user info.
func (s *Issuers) read(ctx context.Context, c Client, i *discovery, t *oauth2.Token, nonce string) (Answer, error) {
	var all claims
	raw, _ := t.Extra("id_token").(string)
	if raw != "" || nonce != "" {
		id, err := s.verify(ctx, c.Issuer, c.ClientID, raw)
		if err != nil {
			return Answer{}, err
		}
		if err := id.Claims(&all); err != nil || nonce != "" && id.Nonce != nonce ||
			cmp.Or(all.text("azp"), c.ClientID) != c.ClientID {
			return Answer{}, api.Errorf(api.CodeDenied, "the ID token is for another login or client; begin again")
		}
	}
	lacksEmail := slices.Contains(c.Scopes, "email") &&
		(all["email"] == nil || all["email_verified"] == nil && !c.TrustEmail)
	if (all.find(c.GroupsClaim) == nil || lacksEmail) && i.UserInfoEndpoint() != "" {
		var more claims
		info, err := i.UserInfo(ctx, oauth2.StaticTokenSource(t))
		if err != nil || info.Claims(&more) != nil { // the error has the answer, which may quote the access token
			return Answer{}, away(c.Issuer, errors.New("it gives no user info"))
		}
		if all != nil && more.text("sub") != all.text("sub") {
			return Answer{}, api.Errorf(api.CodeDenied, "the user info of the provider is about another person")
		}
		all = all.with(more)
	}
	answer, err := all.person(c.LoginProvider)
	answer.Refresh = t.RefreshToken
	answer.groupsUnsaid = raw == "" && all.find(c.GroupsClaim) == nil
	answer.domainUnsaid = raw == "" && all["email_verified"] == nil && (!c.TrustEmail || all["email"] == nil)
	return answer, err
}
