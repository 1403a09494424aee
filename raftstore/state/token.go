package state

import (
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Token is an access token of a user, a node or a builder. Only a hash of the secret is kept.
type Token struct {
	ID      string
	Name    string
	Role    string // admin, deployer, viewer, node, builder
	Apps    []api.AppName
	Hash    []byte // SHA-256 of the secret
	Created time.Time
	Expires time.Time // zero for never
	// Pins is the fingerprint of the CA that a join token names; "" in all others.
	Pins string `json:",omitempty"`
	// Teams are those whose apps it reaches in addition to Apps. See Limited.
	Teams []api.TeamName `json:",omitempty" since:"12"`
	// Lives are the apps that the names in Apps mean, also deleted ones. Apply sets them.
	Lives []appLife `json:",omitempty" since:"12"`
	// Person or Job has logged in to get the token, and Rules have given it its rights. A static token has none.
	Person *api.Person `json:",omitempty" since:"12"`
	Job    *api.Job    `json:",omitempty" since:"12"`
	Rules  []string    `json:",omitempty" since:"12"`
	// Narrowed changes when the token loses rights. Streams that were opened before must end.
	Narrowed int `json:",omitempty" since:"12"`
	// Invited is set while nobody knows its secret. Until that time, a link gives it one: see OpenPass.
	Invited time.Time `json:",omitzero" since:"13"`
	// Also are its lower roles. Role, Apps, Teams and Lives are those of the highest. See As.
	Also []Grant `json:",omitempty" since:"13"`
	// Creator has seen its secret; "" if that is not known, or only its holder has.
	Creator string `json:",omitempty" since:"13"`
}

// Limited reports whether the token is for some apps or teams only. Apps alone does not tell.
func (t *Token) Limited() bool { return len(t.Apps)+len(t.Teams) > 0 }

// PutToken stores or replaces an access token (only its hash). Invitation is the ID of its link, if it is Invited.
type PutToken struct {
	Token      Token
	Invitation string `json:",omitempty" since:"13"`
}

// DeleteToken revokes a token.
type DeleteToken struct{ ID string }

// Type names of the commands in the log.
func (PutToken) Type() string    { return "put_token" }
func (DeleteToken) Type() string { return "delete_token" }

// Token returns a token.
func (v *View) Token(id string) (*Token, bool) { return table.Get(v.tokens, string(id)) }

// TokenByHash returns the token with the given hash of its secret.
func (v *View) TokenByHash(hash []byte) (*Token, bool) {
	id, ok := table.Get(v.tokenByHash, string(hash))
	if !ok {
		return nil, false
	}
	return v.Token(id)
}

// Tokens iterates over all tokens.
func (v *View) Tokens() iter.Seq[*Token] { return table.Values(v.tokens, "") }

// saveToken stores a token.
func (c *change) saveToken(t Token) {
	if old, ok := c.Token(t.ID); ok {
		drop(c, &c.tokenByHash, string(old.Hash))
	}
	put(c, &c.tokens, t.ID, &t)
	put(c, &c.tokenByHash, string(t.Hash), t.ID)
}

// eraseToken removes a token.
func (c *change) eraseToken(t *Token) {
	drop(c, &c.tokens, t.ID)
	drop(c, &c.tokenByHash, string(t.Hash))
}

// apply stores a token, with its invitation if it has one. That replaces an invitation of the same name.
func (cmd PutToken) apply(c *change) *api.Error {
	t := cmd.Token
	if cmd.Invitation == "" {
		return c.putToken(t)
	}
	for _, old := range slices.Collect(c.Tokens()) {
		if old.Name == t.Name && !old.Invited.IsZero() {
			c.eraseToken(old)
		}
	}
	c.savePass(Pass{ID: cmd.Invitation, Token: t.ID, Link: true, Created: c.at, Expires: t.Invited})
	return c.putToken(t)
}

// putToken stores a token. Names of user tokens are unique, because the audit log uses them.
func (c *change) putToken(t Token) *api.Error {
	if t.ID == "" || t.Name == "" || len(t.Hash) == 0 {
		return api.Errorf(api.CodeInvalid, "a token needs an ID, a name and a secret")
	}
	for _, g := range t.Grants() {
		for _, team := range g.Teams {
			if _, err := c.team(team); err != nil {
				return err
			}
		}
	}
	old, known := c.Token(t.ID)
	for other := range c.Tokens() {
		if other.Name == t.Name && other.ID != t.ID && api.UserRole(t.Role) {
			return api.Errorf(api.CodeConflict,
				"token %q exists already; choose another name, or delete it first: slipway rack tokens delete %s", t.Name, t.Name)
		}
	}
	if _, missing := c.personNamed(t.Name); missing == nil && api.UserRole(t.Role) {
		return api.Errorf(api.CodeConflict, "a person who logs in has the name %q; choose another one", t.Name)
	}
	if known && permanentAdmin(old) && !permanentAdmin(&t) && c.lastPermanentAdmin(old) {
		return lastAdmin(old)
	}
	what := "token.created"
	if known {
		what = "token.changed"
	}
	c.bindToken(&t)
	c.saveToken(t)
	c.event(what, "", t.Name, tokenSummary(&t))
	return nil
}

func (cmd DeleteToken) apply(c *change) *api.Error { return c.deleteToken(cmd.ID) }

// deleteToken revokes a token.
func (c *change) deleteToken(id string) *api.Error {
	t, ok := c.Token(id)
	if !ok {
		return api.NotFound("token", id, nil)
	}
	if t.Role == api.RoleAdmin && c.lastPermanentAdmin(t) {
		return lastAdmin(t)
	}
	c.eraseToken(t)
	c.event("token.deleted", "", t.Name, tokenSummary(t))
	return nil
}

// permanentAdmin reports whether a token always gives full access: it has the role admin, does not expire and is
// not limited to some apps.
func permanentAdmin(t *Token) bool {
	return t.Role == api.RoleAdmin && t.Expires.IsZero() && !t.Limited() && t.Invited.IsZero()
}

// lastPermanentAdmin reports whether no other token than t is a permanent admin.
func (c *change) lastPermanentAdmin(t *Token) bool {
	for other := range c.Tokens() {
		if other.ID != t.ID && permanentAdmin(other) {
			return false
		}
	}
	return true
}

func lastAdmin(t *Token) *api.Error {
	return api.Errorf(api.CodeConflict,
		"token %q must stay as it is, because no other token of role admin is valid for ever; "+
			"create one first: slipway rack tokens create NAME --role admin", t.Name)
}

// tokenSummary describes the rights of a token.
func tokenSummary(t *Token) string {
	text := "role " + t.Role
	if len(t.Apps) > 0 {
		var apps []string
		for _, a := range t.Apps {
			apps = append(apps, string(a))
		}
		slices.Sort(apps)
		text += ", apps " + strings.Join(apps, ", ")
	}
	if len(t.Teams) > 0 {
		text += ", teams " + joined(t.Teams, ", ")
	}
	for _, g := range t.Also {
		text += ", also " + g.String()
	}
	if !t.Invited.IsZero() {
		text += ", invited"
	}
	if !t.Expires.IsZero() {
		text += ", expires " + t.Expires.UTC().Format(time.RFC3339)
	}
	return text
}
