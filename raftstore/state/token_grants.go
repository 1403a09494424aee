package state

import (
	"cmp"
	"slices"

	"slipway/api"
)

// Grant is a role of a token, with the apps that its names mean.
type Grant struct {
	api.Access `json:",omitzero" since:"13"`
	Lives      []appLife `json:",omitempty" since:"13"`
}

// Grants returns the roles of a token, the highest first.
func (t *Token) Grants() []Grant {
	return append([]Grant{{api.Access{Role: t.Role, Apps: t.Apps, Teams: t.Teams}, t.Lives}}, t.Also...)
}

// SetGrants gives a token some roles, of which there must be one. Grants of one role become one.
func (t *Token) SetGrants(grants []Grant) {
	var all []Grant
	for _, g := range slices.SortedStableFunc(slices.Values(grants), func(a, b Grant) int {
		return cmp.Compare(api.RoleRank(b.Role), api.RoleRank(a.Role))
	}) {
		switch last := len(all) - 1; {
		case last >= 0 && !all[last].Limited(): // it has more already
		case last >= 0 && all[last].Role == g.Role:
			all[last] = all[last].with(g)
		default:
			all = append(all, g)
		}
	}
	t.Role, t.Apps, t.Teams, t.Lives, t.Also = all[0].Role, all[0].Apps, all[0].Teams, all[0].Lives, nil
	if len(all) > 1 {
		t.Also = all[1:]
	}
}

// with returns a grant that also reaches what another one does.
func (g Grant) with(other Grant) Grant {
	if !g.Limited() || !other.Limited() {
		return Grant{Access: api.Access{Role: g.Role}}
	}
	g.Apps = slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Apps, other.Apps))))
	g.Teams = slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Teams, other.Teams))))
	g.Lives = slices.Concat(g.Lives, other.Lives)
	return g
}

// NoTeam is the team of a token that reaches nothing. No team can have this name.
const NoTeam api.TeamName = "(none)"

// As returns the token with all that it reaches in a role or in a higher one. Whoever reads a token without it sees
// only the apps of its highest role.
func (t *Token) As(role string) *Token {
	least := api.RoleRank(role)
	if api.RoleRank(t.Role) < least {
		return &Token{ID: t.ID, Name: t.Name, Role: t.Role, Teams: []api.TeamName{NoTeam}}
	}
	if len(t.Also) == 0 {
		return t
	}
	all := t.Grants()[0]
	for _, g := range t.Also {
		if api.RoleRank(g.Role) >= least {
			all = all.with(g)
		}
	}
	wide := *t
	wide.Apps, wide.Teams, wide.Lives = all.Apps, all.Teams, all.Lives
	return &wide
}

// RoleIn returns the highest role that a token has for an app; "" for none.
func (v *View) RoleIn(t *Token, a *api.App) string {
	for _, g := range t.Grants() {
		if v.Reaches(t.As(g.Role), a) {
			return g.Role
		}
	}
	return ""
}

// covers reports whether a token surely has all rights of another one.
func (t *Token) covers(old *Token) bool {
	return !slices.ContainsFunc(old.Grants(), func(g Grant) bool {
		now := t.As(g.Role)
		return now.Limited() && !(g.Limited() && containsAll(now.Apps, g.Apps) && containsAll(now.Teams, g.Teams))
	})
}

func containsAll[T comparable](all, some []T) bool {
	return !slices.ContainsFunc(some, func(one T) bool { return !slices.Contains(all, one) })
}

// changeGrants calls change with a copy of each grant of each token, and stores the tokens of which it has changed one.
// It must replace the lists that it changes. changeGrants returns these tokens.
func (c *change) changeGrants(change func(t *Token, g *Grant) (changed bool)) (all []*Token) {
	for _, stored := range slices.Collect(c.Tokens()) {
		grants, changed := stored.Grants(), false
		for i := range grants {
			changed = change(stored, &grants[i]) || changed
		}
		if changed {
			t := *stored
			t.SetGrants(grants)
			c.saveToken(t)
			all = append(all, &t)
		}
	}
	return all
}
