package access

import (
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/passes"
	"slipway/raftstore/state/view"
)

// PutToken stores a token. Names of user tokens are unique, because the audit log uses them.
func PutToken(c *view.Change, t view.Token) *api.Error {
	if t.ID == "" || t.Name == "" || len(t.Hash) == 0 {
		return api.Errorf(api.CodeInvalid, "a token needs an ID, a name and a secret")
	}
	old, known := c.Token(t.ID)
	for other := range c.Tokens() {
		if other.Name == t.Name && other.ID != t.ID && api.UserRole(t.Role) {
			return api.Errorf(api.CodeConflict,
				"token %q exists already; choose another name, or delete it first: slipway tokens delete %s", t.Name, t.Name)
		}
	}
	if known && permanentAdmin(old) && !permanentAdmin(&t) && lastPermanentAdmin(c, old) {
		return lastAdmin(old)
	}
	what := "token.created"
	if known {
		what = "token.changed"
	}
	bind(c, &t)
	c.SaveToken(t)
	c.Event(what, "", t.Name, summary(&t))
	return nil
}

// DeleteToken revokes a token.
func DeleteToken(c *view.Change, id string) *api.Error {
	t, ok := c.Token(id)
	if !ok {
		return api.NotFound("token", id, nil)
	}
	if t.Role == api.RoleAdmin && lastPermanentAdmin(c, t) {
		return lastAdmin(t)
	}
	c.EraseToken(t)
	c.Event("token.deleted", "", t.Name, summary(t))
	return nil
}

// ChangePasses applies a command about the passes of a token that exists.
func ChangePasses(c *view.Change, cmd passes.Command) *api.Error {
	next, err := cmd.Apply(c.At, slices.Collect(c.Passes()))
	if err != nil {
		return err
	}
	t, ok := c.Token(next.Token)
	if !ok {
		return api.NotFound("token", next.Token, nil)
	}
	for _, id := range next.Drop {
		c.ErasePass(id)
	}
	if next.Put != nil {
		c.SavePass(*next.Put)
	}
	c.Event(next.Event, "", t.Name, next.Message)
	return nil
}

// permanentAdmin reports whether a token always gives full access: it has the role admin, does not expire and is
// not limited to some apps.
func permanentAdmin(t *view.Token) bool {
	return t.Role == api.RoleAdmin && t.Expires.IsZero() && len(t.Apps) == 0
}

// lastPermanentAdmin reports whether no other token than t is a permanent admin.
func lastPermanentAdmin(c *view.Change, t *view.Token) bool {
	for other := range c.Tokens() {
		if other.ID != t.ID && permanentAdmin(other) {
			return false
		}
	}
	return true
}

func lastAdmin(t *view.Token) *api.Error {
	return api.Errorf(api.CodeConflict,
		"token %q must stay as it is, because no other token of role admin is valid for ever; "+
			"create one first: slipway tokens create NAME --role admin", t.Name)
}

// summary describes the rights of a token.
func summary(t *view.Token) string {
	text := "role " + t.Role
	if len(t.Apps) > 0 {
		var apps []string
		for _, a := range t.Apps {
			apps = append(apps, string(a))
		}
		slices.Sort(apps)
		text += ", apps " + strings.Join(apps, ", ")
	}
	if !t.Expires.IsZero() {
		text += ", expires " + t.Expires.UTC().Format(time.RFC3339)
	}
	return text
}
