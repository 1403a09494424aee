package state

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// LoginProvider is the OpenID Connect provider of the rack. The secret of the client is encrypted with the keyring.
type LoginProvider struct {
	api.LoginProvider
	Sealed []byte
}

// Commands about the provider.
type (
	// PutLoginProvider sets the provider. Another issuer or client ends the logins of all people.
	PutLoginProvider struct{ Provider LoginProvider }
	// RemoveLoginProvider removes the provider, and ends the logins of all people.
	RemoveLoginProvider struct{}
	// SweepLogins removes what has expired.
	SweepLogins struct{}
)

// Type names of the commands in the log.
func (PutLoginProvider) Type() string    { return "put_login_provider" }
func (RemoveLoginProvider) Type() string { return "remove_login_provider" }
func (SweepLogins) Type() string         { return "sweep_logins" }

// LoginProvider returns the provider of the rack.
func (v *View) LoginProvider() (*LoginProvider, bool) { return table.Get(v.login, "provider") }

// NoLoginProvider returns the error for a rack without a provider.
func NoLoginProvider() *api.Error {
	return api.Errorf(api.CodeNotFound,
		"the rack has no login provider; an admin sets one with: slipway rack logins provider set ISSUER")
}

func (cmd PutLoginProvider) apply(c *change) *api.Error {
	p := cmd.Provider
	if p.Issuer == "" || p.ClientID == "" || p.Console == "" {
		return api.Errorf(api.CodeInvalid, "a login provider needs an issuer, a client and the address of the console")
	}
	c.event("login.provider-set", "", p.Issuer, "client "+p.ClientID+", console "+p.Console)
	if old, ok := c.LoginProvider(); ok && (old.Issuer != p.Issuer || old.ClientID != p.ClientID) {
		c.logOutAll("the provider was replaced")
		if old.Issuer != p.Issuer {
			c.removeSubjectRules()
		}
	}
	put(c, &c.login, "provider", &p)
	return nil
}

func (RemoveLoginProvider) apply(c *change) *api.Error {
	p, ok := c.LoginProvider()
	if !ok {
		return NoLoginProvider()
	}
	c.event("login.provider-removed", "", p.Issuer, "")
	c.logOutAll("the provider was removed")
	c.removeSubjectRules()
	drop(c, &c.login, "provider")
	return nil
}

func (c *change) logOutAll(why string) {
	for _, p := range slices.Collect(c.People()) {
		c.logOut(*p, why)
	}
}

// removeSubjectRules removes the rules for single people. At another issuer, their subjects are other people.
func (c *change) removeSubjectRules() {
	for _, r := range c.rulesFor(func(r *LoginRule) bool { return r.Subject != "" }) {
		drop(c, &c.loginRules, r.Name)
		c.event("login.rule-removed", "", r.Name, r.Who())
	}
}

// staleLogins returns the people who are logged in nowhere any more, those whom the rack can forget, and the tokens of
// jobs that have expired.
func (v *View) staleLogins(now time.Time) (ended, forgotten []*Person, jobs []*Token) {
	used := map[string]bool{}
	for p := range v.Passes() {
		used[p.Token] = used[p.Token] || now.Before(p.Expires)
	}
	for p := range v.People() {
		t, ok := v.Token(p.Token)
		switch {
		case p.Token != "" && (!ok || !used[t.ID] || !now.Before(t.Expires)):
			ended = append(ended, p)
		case p.Token == "" && !p.Removed && now.Sub(p.Checked) > personKept:
			forgotten = append(forgotten, p)
		}
	}
	for t := range v.Tokens() {
		if t.Job != nil && !now.Before(t.Expires) {
			jobs = append(jobs, t)
		}
	}
	return ended, forgotten, jobs
}

// HasStaleLogins reports whether SweepLogins would remove something.
func (v *View) HasStaleLogins(now time.Time) bool {
	ended, forgotten, jobs := v.staleLogins(now)
	return len(ended)+len(forgotten)+len(jobs)+len(v.staleDevices(now)) > 0
}

// staleDevices returns the approved device logins whose links have expired.
func (v *View) staleDevices(now time.Time) (passes []string) {
	for pass, approved := range table.All(v.devices, "") {
		if now.Sub(*approved) > 2*DeviceLife { // the clocks of leaders differ
			passes = append(passes, pass)
		}
	}
	return passes
}

func (SweepLogins) apply(c *change) *api.Error {
	ended, forgotten, jobs := c.staleLogins(c.at)
	for _, p := range ended {
		c.logOut(*p, "all logins have ended")
	}
	for _, p := range forgotten {
		drop(c, &c.people, personKey(p.Person))
	}
	for _, pass := range c.staleDevices(c.at) {
		drop(c, &c.devices, pass)
	}
	for _, t := range jobs {
		c.eraseToken(t)
	}
	return nil
}
