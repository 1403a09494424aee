package state

import (
	"cmp"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The commands about teams.
type (
	// PutTeam creates a team if New is set, and otherwise replaces its settings. A lower quota stops nothing.
	PutTeam struct {
		Team api.Team
		New  bool `json:",omitzero"`
	}
	// RemoveTeam removes a team without apps, and takes it from all tokens.
	RemoveTeam struct{ Team api.TeamName }
	// MoveApp gives an app and its previews to a team, if they fit the quota; "" takes it out of its team.
	MoveApp struct {
		App  api.AppName
		Team api.TeamName `json:",omitzero"`
	}
)

// Type names of the commands in the log.
func (PutTeam) Type() string    { return "put_team" }
func (RemoveTeam) Type() string { return "remove_team" }
func (MoveApp) Type() string    { return "move_app" }

// Team returns a team.
func (v *View) Team(name api.TeamName) (*api.Team, bool) { return table.Get(v.teams, string(name)) }

// Teams iterates over all teams.
func (v *View) Teams() iter.Seq[*api.Team] { return table.Values(v.teams, "") }

// HasTeams reports whether the rack has any team.
func (v *View) HasTeams() bool { return table.Len(v.teams) > 0 }

// AppsOf iterates over the apps of a team.
func (v *View) AppsOf(team api.TeamName) iter.Seq[*api.App] {
	return table.Joined(v.appsOf, string(team)+"/", v.apps)
}

// TeamOf returns the team of an app; nil if it has none. It costs nothing in a rack without teams.
func (v *View) TeamOf(app api.AppName) *api.Team {
	if !v.HasTeams() {
		return nil
	}
	a, ok := v.App(app)
	if !ok {
		return nil
	}
	t, _ := v.Team(a.Team)
	return t
}

func memberKey(a *api.App) string { return string(a.Team) + "/" + string(a.Name) }

// team returns a team. The error names no others, because the caller may not see them.
func (v *View) team(name api.TeamName) (*api.Team, *api.Error) {
	if t, ok := v.Team(name); ok {
		return t, nil
	}
	return nil, api.NotFoundSee("team", string(name), nil, "slipway rack teams")
}

// listMax limits the pools and the shares of a team.
const listMax = 100

func checkTeam(t *api.Team) *api.Error {
	invalid := func(format string, args ...any) *api.Error {
		return api.Errorf(api.CodeInvalid, "team %s: %s", t.Name, fmt.Sprintf(format, args...))
	}
	if err := api.CheckName("team", string(t.Name)); err != nil {
		return api.Errorf(api.CodeInvalid, "%v", err)
	}
	q := &t.Quota
	for _, l := range limitsOf(q) {
		if l.most < 0 {
			return invalid("the quota for %s is below 0", l.name)
		}
	}
	switch {
	case q.PriorityMax() < 1 || q.PriorityMax() > 100:
		return invalid("priority %d is not between 1 and 100", q.PriorityMax())
	case q.SeriesMax() < 0:
		return invalid("the quota for series is below 0")
	case len(q.Pools) > listMax || len(t.Shares) > listMax:
		return invalid("it can have at most %d pools, and as many NFS directories", listMax)
	}
	for _, pool := range q.Pools {
		if err := api.CheckName("pool", string(pool)); err != nil {
			return invalid("%v", err)
		}
	}
	for _, share := range t.Shares {
		host, dir, _ := strings.Cut(share, ":")
		if host == "" || !path.IsAbs(dir) || path.Clean(dir) != dir || len(share) > 1024 ||
			strings.ContainsFunc(share, func(r rune) bool { return r < ' ' }) {
			return invalid("%.80q is no directory of an NFS server; write it as files.example.org:/exports/shop", share)
		}
	}
	return nil
}

func (cmd PutTeam) apply(c *change) *api.Error {
	t := cmd.Team
	if err := checkTeam(&t); err != nil {
		return err
	}
	old, missing := c.team(t.Name)
	event := "team.changed"
	switch {
	case cmd.New && missing == nil:
		return api.Errorf(api.CodeConflict, "team %q exists already; change it with: slipway rack teams set %s", t.Name, t.Name)
	case cmd.New:
		t.Created, event = c.at, "team.created"
	case missing != nil:
		return missing
	default:
		t.Created = old.Created
	}
	put(c, &c.teams, string(t.Name), &t)
	for a := range c.AppsOf(t.Name) { // nodes learn the quota with the apps
		c.changes.MarkApp(a.Name)
	}
	c.event(event, "", string(t.Name), teamSummary(&t))
	return nil
}

// teamSummary describes the settings of a team.
func teamSummary(t *api.Team) string {
	var parts []string
	for _, l := range limitsOf(&t.Quota) {
		parts = append(parts, l.name+" "+l.show(l.most))
	}
	parts = append(parts, fmt.Sprintf("priority %d, series %d", t.Quota.PriorityMax(), t.Quota.SeriesMax()))
	if len(t.Quota.Pools) > 0 {
		parts = append(parts, "pools "+joined(t.Quota.Pools, " "))
	}
	if len(t.Shares) > 0 {
		parts = append(parts, "NFS "+joined(t.Shares, " "))
	}
	if t.Privileged {
		parts = append(parts, "privileged")
	}
	return strings.Join(parts, ", ")
}

func joined[T ~string](names []T, between string) string {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = string(name)
	}
	return strings.Join(texts, between)
}

func (cmd RemoveTeam) apply(c *change) *api.Error {
	if _, err := c.team(cmd.Team); err != nil {
		return err
	}
	for a := range c.AppsOf(cmd.Team) {
		return api.Errorf(api.CodeConflict,
			"team %s still has app %s; delete it, or move it: slipway apps move %s --team OTHER", cmd.Team, a.Name, a.Name)
	}
	for _, stored := range slices.Collect(c.DeletedApps()) {
		if d := *stored; d.App.Team == cmd.Team { // a later team of this name must not get it
			d.App.Team, d.App.Closed = "", true
			c.saveDeletedApp(d)
		}
	}
	c.removeTeamFromRules(cmd.Team)
	c.removeTeamFromRegistries(cmd.Team)
	c.forgetTeam(cmd.Team)
	for _, t := range slices.Collect(c.Tokens()) {
		c.leaveTeam(t, cmd.Team)
	}
	for _, channel := range slices.Collect(c.ChannelsBeside(api.ChannelKey{Team: cmd.Team})) {
		c.eraseChannel(channel.ChannelKey)
	}
	if !c.older().sharedVariablesOutliveTeams() { // a later team of this name must not get its shared variables
		dropAll(c, &c.shared, string(cmd.Team)+"/")
	}
	drop(c, &c.teams, string(cmd.Team))
	c.event("team.removed", "", string(cmd.Team), "")
	return nil
}

// forgetTeam undoes noteTeam.
func (c *change) forgetTeam(team api.TeamName) {
	without := func(stored []appLife) (lives []appLife, changed bool) {
		lives = slices.Clone(stored)
		for i := range lives {
			if lives[i].Team == team {
				lives[i].Team, changed = "", true
			}
		}
		return lives, changed
	}
	c.changeGrants(func(_ *Token, g *Grant) (changed bool) {
		g.Lives, changed = without(g.Lives)
		return changed
	})
	for _, stored := range slices.Collect(c.LoginRules()) {
		if lives, changed := without(stored.Lives); changed {
			r := *stored
			r.Lives = lives
			put(c, &c.loginRules, r.Name, &r)
		}
	}
}

// leaveTeam takes a team from a token. A role that is then for nothing goes, because it would be for all apps, and so
// does a token without a role.
func (c *change) leaveTeam(stored *Token, team api.TeamName) {
	var left []Grant
	member := false
	for _, g := range stored.Grants() {
		if slices.Contains(g.Teams, team) {
			member = true
			g.Teams = slices.DeleteFunc(slices.Clone(g.Teams), func(one api.TeamName) bool { return one == team })
			if !g.Limited() {
				continue
			}
		}
		left = append(left, g)
	}
	if !member {
		return
	}
	if t := *stored; len(left) > 0 {
		t.SetGrants(left)
		c.saveToken(t)
		c.event("token.changed", "", t.Name, tokenSummary(&t))
		return
	}
	c.eraseToken(stored)
	c.event("token.deleted", "", stored.Name, tokenSummary(stored))
}

func (cmd MoveApp) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil || a.Team == cmd.Team {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	message := fmt.Sprintf("from team %s to %s", cmp.Or(a.Team, "(none)"), cmp.Or(cmd.Team, "(none)"))
	before := memberKey(&a)
	a.Team = cmd.Team
	if err := c.admit(&a); err != nil {
		return err
	}
	drop(c, &c.appsOf, before)
	c.saveApp(a)
	if !c.older().loginsServeAllTeams() {
		c.markFormerPulls(a.Name)
	}
	c.event("app.moved", a.Name, string(a.Name), message)
	for _, d := range slices.Collect(c.Deployments(a.Name)) {
		c.noteActive(&a, d.Previous)
	}
	for _, other := range slices.Collect(c.Apps()) {
		if isPreview(other) && other.Preview.App == a.Name && !other.Deleting {
			if err := (MoveApp{App: other.Name, Team: cmd.Team}).apply(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// admit returns an error if the team of an app, which is not among its apps yet, cannot take it as it is.
func (c *change) admit(a *api.App) *api.Error {
	if a.Team == "" {
		return nil
	}
	t, err := c.team(a.Team)
	if err != nil {
		return err
	}
	if err := c.checkIsolation(true); err != nil {
		return err
	}
	for _, id := range []api.ReleaseID{a.Release, c.TargetRelease(a)} {
		if r, ok := c.Release(id); ok {
			if err := checkServices(t, r, nil, nil); err != nil {
				return err
			}
		}
	}
	return c.checkRoom(t, a.Name, "app "+string(a.Name), c.ReservedBy(a))
}

// noteTeam lets the tokens that were made for an app remember its team, when the app is deleted. So what they create
// under its name does not escape the quota.
func (c *change) noteTeam(a *api.App) {
	if a.Team == "" {
		return
	}
	c.noteTeamInRules(a)
	c.changeGrants(func(_ *Token, g *Grant) bool {
		i := slices.IndexFunc(g.Lives, func(l appLife) bool { return l.Is(a) })
		if i >= 0 {
			g.Lives = slices.Clone(g.Lives)
			g.Lives[i].Team = a.Team
		}
		return i >= 0
	})
}

// FormerTeam returns the team that the token's last app of a name had when it was deleted; "" for none.
func (t *Token) FormerTeam(name api.AppName) api.TeamName {
	for _, l := range slices.Backward(t.Lives) {
		if l.App == name {
			return l.Team
		}
	}
	return ""
}
