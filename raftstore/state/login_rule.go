package state

import (
	"cmp"
	"iter"
	"path"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// LoginRule is a rule with the apps that its names mean. Like a token, it does not pass to another app of the name.
type LoginRule struct {
	api.LoginRule
	Lives []appLife `json:",omitempty"` // set by Apply
}

// loginRulesMax limits the rules of a rack.
const loginRulesMax = 1000

// Commands about rules. Both change the rights of people at once, and end the tokens that the rule has given to jobs.
type (
	// PutLoginRule adds a rule, or replaces the one with its name.
	PutLoginRule struct{ Rule api.LoginRule }
	// RemoveLoginRule removes a rule.
	RemoveLoginRule struct{ Name string }
)

// Type names of the commands in the log.
func (PutLoginRule) Type() string    { return "put_login_rule" }
func (RemoveLoginRule) Type() string { return "remove_login_rule" }

// LoginRules iterates over the rules, by name.
func (v *View) LoginRules() iter.Seq[*LoginRule] { return table.Values(v.loginRules, "") }

func (cmd PutLoginRule) apply(c *change) *api.Error {
	r := LoginRule{LoginRule: cmd.Rule}
	if r.Name == "" || !api.UserRole(r.Role) {
		return api.Errorf(api.CodeInvalid, "a login rule needs a name and a role")
	}
	if _, known := table.Get(c.loginRules, r.Name); !known && table.Len(c.loginRules) >= loginRulesMax {
		return api.Errorf(api.CodeExhausted,
			"the rack has %d login rules, the limit; remove one: slipway rack logins rules remove NAME", loginRulesMax)
	}
	if _, ok := c.LoginProvider(); !ok && r.Subject != "" {
		return NoLoginProvider()
	}
	for _, name := range r.Apps {
		a, ok := c.App(name)
		if !ok {
			return api.NotFoundSee("app", string(name), nil, "slipway apps")
		}
		r.Lives = append(r.Lives, lifeOf(a))
	}
	for _, name := range r.Teams {
		if _, err := c.team(name); err != nil {
			return err
		}
	}
	for other := range c.LoginRules() {
		a, b := r.Jobs, other.Jobs
		if a != nil && b != nil && other.Name != r.Name && a.Issuer == b.Issuer && a.Host != b.Host {
			return api.Errorf(api.CodeConflict, "login rule %s has the issuer %s for jobs of %s; correct or remove it",
				other.Name, b.Issuer, b.Host)
		}
	}
	put(c, &c.loginRules, r.Name, &r)
	given := c.grant([]*LoginRule{&r})
	c.event("login.rule-set", "", r.Name, r.Who()+": "+tokenSummary(&given))
	c.followRule(r.Name)
	return nil
}

func (cmd RemoveLoginRule) apply(c *change) *api.Error {
	r, ok := table.Get(c.loginRules, cmd.Name)
	if !ok {
		return api.NotFoundSee("login rule", cmd.Name, table.Keys(c.loginRules), "slipway rack logins rules")
	}
	drop(c, &c.loginRules, r.Name)
	c.event("login.rule-removed", "", r.Name, r.Who())
	c.followRule(r.Name)
	return nil
}

// followRule makes the tokens of people and jobs agree with a rule that has changed.
func (c *change) followRule(name string) {
	c.regrantAll()
	for _, t := range slices.Collect(c.Tokens()) {
		if t.Job != nil && slices.Contains(t.Rules, name) {
			c.eraseToken(t)
		}
	}
}

func (c *change) regrantAll() {
	for _, p := range slices.Collect(c.People()) {
		if t, ok := c.Token(p.Token); ok {
			c.regrant(*p, *t)
		}
	}
}

// bindRules lets the rules of a login reach an app of theirs that this login has created again.
func (c *change) bindRules(by *Token, a *api.App) {
	for _, name := range by.Rules {
		if stored, ok := table.Get(c.loginRules, name); ok && slices.Contains(stored.Apps, a.Name) {
			r := *stored
			r.Lives = slices.DeleteFunc(slices.Clone(r.Lives), func(l appLife) bool {
				return l.App == a.Name && !c.restorable(l)
			})
			r.Lives = append(r.Lives, lifeOf(a))
			put(c, &c.loginRules, name, &r)
			c.regrantAll()
		}
	}
}

// noteTeamInRules is noteTeam for rules, from which logins get their apps again and again.
func (c *change) noteTeamInRules(a *api.App) {
	for _, stored := range slices.Collect(c.LoginRules()) {
		if i := slices.IndexFunc(stored.Lives, func(l appLife) bool { return l.Is(a) }); i >= 0 {
			r := *stored
			r.Lives = slices.Clone(r.Lives)
			r.Lives[i].Team = a.Team
			put(c, &c.loginRules, r.Name, &r)
		}
	}
}

// removeTeamFromRules takes a team from all rules. One that is then for nothing is removed: it would be for all apps.
func (c *change) removeTeamFromRules(team api.TeamName) {
	for _, stored := range slices.Collect(c.LoginRules()) {
		if !slices.Contains(stored.Teams, team) {
			continue
		}
		r := *stored
		r.Teams = slices.DeleteFunc(slices.Clone(r.Teams), func(one api.TeamName) bool { return one == team })
		if len(r.Apps)+len(r.Teams) > 0 {
			put(c, &c.loginRules, r.Name, &r)
		} else {
			drop(c, &c.loginRules, r.Name)
			c.event("login.rule-removed", "", r.Name, r.Who())
		}
		c.followRule(r.Name)
	}
}

// matchesPerson reports whether the rule is for a person.
func (r *LoginRule) matchesPerson(p *Claims) bool {
	return r.Group != "" && slices.Contains(p.Groups, r.Group) ||
		r.Domain != "" && r.Domain == p.Domain ||
		r.Subject != "" && r.Subject == p.Subject
}

// matchesJob reports whether the rule is for a job.
func (r *LoginRule) matchesJob(j *api.Job) bool {
	want := r.Jobs
	if want == nil || want.Host != j.Host || want.Issuer != j.Issuer || want.RepositoryID != j.RepositoryID {
		return false
	}
	hasRef := slices.ContainsFunc(want.Refs, func(pattern string) bool {
		ok, _ := path.Match(pattern, j.Ref) // a wrong pattern matches nothing
		return ok
	})
	return hasRef && slices.Contains(want.Events, j.Event) &&
		(want.Environment == "" || want.Environment == j.Environment) &&
		(j.Host != api.JobGitLab || j.Protected || want.Unprotected)
}

// rulesFor returns the rules that match.
func (v *View) rulesFor(matches func(*LoginRule) bool) (found []*LoginRule) {
	for r := range v.LoginRules() {
		if matches(r) {
			found = append(found, r)
		}
	}
	return found
}

// grant returns a token with the rights that some rules give; there must be one. In an older format, a token has only
// the highest role.
func (v *View) grant(rules []*LoginRule) (t Token) {
	var grants []Grant
	for _, r := range slices.SortedStableFunc(slices.Values(rules), func(a, b *LoginRule) int {
		return cmp.Compare(api.RoleRank(b.Role), api.RoleRank(a.Role))
	}) {
		if v.older().tokensHaveOneRole() && len(grants) > 0 && r.Role != grants[0].Role {
			break
		}
		t.Rules = append(t.Rules, r.Name)
		grants = append(grants, Grant{api.Access{Role: r.Role, Apps: r.Apps, Teams: r.Teams}, r.Lives})
	}
	t.SetGrants(grants)
	return t
}

// take gives a token the rights of another one, and counts if it loses some.
func (t *Token) take(given Token) {
	if !given.covers(t) {
		t.Narrowed++
	}
	t.Rules = given.Rules
	t.SetGrants(given.Grants())
}
