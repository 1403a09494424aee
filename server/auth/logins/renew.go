package logins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

const (
	// RenewAfter is the age at which the claims of a person are read again. Providers end a refresh token that was not
	// used for a while, Keycloak after half an hour.
	RenewAfter = 15 * time.Minute
	lookEvery  = time.Minute
	// renewalsMax is how many people are renewed at once.
	renewalsMax = 4
)

// Secrets opens and seals the secrets of logins.
type Secrets interface {
	LoginProvider(p *state.LoginProvider) (string, error)
	Refresh(p *state.Person) (string, error)
	SealRefresh(p api.Person, token string) ([]byte, error)
}

// Renewer reads the groups of people again, and removes the logins that have ended. Only the leader runs it.
type Renewer struct {
	Store   term.Proposer
	Secrets Secrets
	Issuers *Issuers
	Log     *slog.Logger
}

// Run renews until ctx ends.
func (r Renewer) Run(ctx context.Context) error {
	if p, ok := r.Store.View().LoginProvider(); ok {
		if secret, err := r.Secrets.LoginProvider(p); err == nil { // or else Once tells
			r.Issuers.checkSecret(ctx, Client{p.LoginProvider, secret})
		}
	}
	for range term.Ticks(ctx, lookEvery) {
		if err := r.Once(ctx); err != nil && ctx.Err() == nil {
			r.Log.Warn("logins not renewed", "err", err)
		}
	}
	return nil
}

// Once does what is due now, and returns the first error.
func (r Renewer) Once(ctx context.Context) error {
	now := r.Issuers.now()
	if r.Store.View().HasStaleLogins(now) {
		if err := term.Try(ctx, r.Store, r.Issuers.now, state.SweepLogins{}); err != nil {
			return err
		}
	}
	v := r.Store.View()
	p, ok := v.LoginProvider()
	if !ok {
		return nil
	}
	secret, err := r.Secrets.LoginProvider(p)
	if err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(renewalsMax)
	for person := range v.People() {
		if len(person.Sealed) > 0 && now.Sub(person.Checked) >= RenewAfter {
			group.Go(func() error { return r.renew(ctx, Client{p.LoginProvider, secret}, person) })
		}
	}
	return group.Wait()
}

// renew asks the provider about a person. If it does not answer, the token runs out by itself.
func (r Renewer) renew(ctx context.Context, c Client, p *state.Person) error {
	token, err := r.Secrets.Refresh(p)
	if err != nil {
		return err
	}
	cmd := state.RenewPerson{Person: p.Person, Checked: p.Checked}
	answer, failed := r.Issuers.refresh(ctx, c, token)
	if answer.Refresh != "" && answer.Refresh != token { // the old one may be used up, whatever has failed since
		if cmd.Sealed, err = r.Secrets.SealRefresh(p.Person, answer.Refresh); err != nil {
			return err
		}
	}
	if failed == nil && (answer.groupsUnsaid && len(p.Groups) > 0 || answer.domainUnsaid && p.Domain != "") {
		failed = fmt.Errorf("the provider renews %s without an ID token, and its user info lacks claims", p.Name)
	}
	switch {
	case errors.Is(failed, errRefused), failed == nil && answer.Claims.Person != p.Person:
		cmd.Refused, failed = true, nil
	case failed == nil && answer.Claims.Domain == p.Domain && slices.Equal(answer.Claims.Groups, p.Groups):
		cmd.Same = true
	case failed == nil:
		answer.Claims.Names = p.Names
		cmd.Claims = &answer.Claims
	case cmd.Sealed == nil:
		return failed
	}
	return errors.Join(failed, term.Unrefused(term.Try(ctx, r.Store, r.Issuers.now, cmd))) // a newer login refuses it
}
