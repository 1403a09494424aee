package auth

import (
	"context"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/calls"
)

// checkLogin returns an error if a method needs a static token, and the caller has only logged in.
func checkLogin(who Identity, r calls.Rule) error {
	if r.Static && (who.Person != nil || who.Job != nil) {
		return api.Errorf(api.CodeDenied, "%s has a login that ends, and this gives access that would outlast it; "+
			"use a static admin token, such as the one that root on a server gets with: slipwayd admin-token", who.Name)
	}
	return nil
}

// stillAllowed authenticates the caller of a stream again. It is an error to have lost rights since the stream began.
func (g *Guard) stillAllowed(ctx context.Context, r calls.Rule) (Identity, error) {
	now, err := g.caller(ctx, r)
	if before, _ := Caller(ctx); err == nil && now.token != nil && now.token.Narrowed != before.token.Narrowed {
		err = api.Errorf(api.CodeDenied, "%s has lost rights since this began; try again with those that remain", now.Name)
	}
	return now, err
}

// unknown returns the error for a secret that the rack does not have.
func unknown(v *state.View) error {
	if _, ok := v.LoginProvider(); ok {
		return api.Errorf(api.CodeDenied, "the token is not known to this rack, or its login has ended; run: slipway login")
	}
	return api.Errorf(api.CodeDenied, "the token is not known to this rack; ask an admin for one and run: slipway login")
}

// expired returns the error for a token that has expired.
func expired(t *state.Token) error {
	switch {
	case t.Person != nil:
		return api.Errorf(api.CodeDenied, "the login of %s has ended; run: slipway login", t.Name)
	case t.Job != nil:
		return api.Errorf(api.CodeDenied, "the login of this job has ended, because it was not renewed; run the job again")
	}
	return api.Errorf(api.CodeDenied, "token %q expired on %s; ask an admin for a new one",
		t.Name, t.Expires.UTC().Format(time.DateOnly))
}
