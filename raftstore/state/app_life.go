package state

import (
	"slices"
	"time"

	"slipway/api"
)

// appLife identifies one app among all that have had its name.
type appLife struct {
	App     api.AppName `json:",omitzero" since:"12"`
	Created time.Time   `json:",omitzero" since:"12"`
	// Team is set when the app is deleted, see noteTeam.
	Team api.TeamName `json:",omitzero" since:"12"`
}

// AppID identifies an app among all that exist or can be restored, and survives renames. The directory of its volumes
// has these properties in every stored format. An ID may be used again after its app was purged.
func AppID(a *api.App) string { return VolumeDir(a) }

// lifeOf returns what identifies an app.
func lifeOf(a *api.App) appLife { return appLife{App: a.Name, Created: a.Created} }

// Is reports whether the life is that of an app.
func (l appLife) Is(a *api.App) bool { return l.App == a.Name && l.Created.Equal(a.Created) }

// Awaits reports whether a token was stored before the app with a name existed, and there has been none since.
func (t *Token) Awaits(name api.AppName) bool {
	return slices.ContainsFunc(t.Lives, func(l appLife) bool { return l.App == name && l.Created.IsZero() })
}

// Reaches reports whether a token is for an app, which may be a deleted one.
func (v *View) Reaches(t *Token, a *api.App) bool {
	if of := v.previewed(a); of != nil && of.Preview == nil && v.Reaches(t, of) {
		return true
	}
	switch {
	case !t.Limited(), a.Team != "" && slices.Contains(t.Teams, a.Team):
		return true
	case v.older().tokensFollowNames():
		return slices.Contains(t.Apps, a.Name)
	}
	return slices.ContainsFunc(t.Lives, func(l appLife) bool { return l.Is(a) })
}

// ReachesName reports whether a token may use a name: it reaches the app with this name, or it was made for the name
// and no app has it now.
func (v *View) ReachesName(t *Token, name api.AppName) bool {
	if a, ok := v.App(name); ok {
		return v.Reaches(t, a)
	}
	return !t.Limited() || slices.Contains(t.Apps, name)
}

// LostApps returns the names that a token was made for, under which it reaches no app now.
func (v *View) LostApps(t *Token) (lost []api.AppName) {
	for _, name := range t.Apps {
		if a, ok := v.App(name); (!ok || !v.Reaches(t, a)) && !t.Awaits(name) {
			lost = append(lost, name)
		}
	}
	return lost
}

// Span is a time during which a name meant one app. Until is zero if it still does.
type Span struct{ From, Until time.Time }

// Spans are the times of which somebody may see the events and metrics that carry a name.
type Spans []Span

// Contain reports whether a time is in one of the spans.
func (s Spans) Contain(at time.Time) bool { return s.Cover(at, at) }

// Cover reports whether one of the spans has all the time between from and to.
func (s Spans) Cover(from, to time.Time) bool {
	return slices.ContainsFunc(s, func(one Span) bool {
		return !from.Before(one.From) && (one.Until.IsZero() || !to.After(one.Until))
	})
}

// SpansOf returns when a name meant an app that a token reaches.
func (v *View) SpansOf(t *Token, name api.AppName) (spans Spans) {
	if !t.Limited() {
		return Spans{{}}
	}
	if a, ok := v.App(name); ok && v.Reaches(t, a) {
		spans = append(spans, Span{From: a.NameSince()})
	}
	for d := range v.DeletedAppsNamed(name) {
		if v.Reaches(t, &d.App) {
			spans = append(spans, Span{d.App.NameSince(), d.Deleted})
		}
	}
	return spans
}

// bindToken lets the names of a new token mean the apps that have them now. A name that is not in use, not even by a
// deleted app, means the first app that gets it.
func (c *change) bindToken(t *Token) {
	t.Lives = nil
	if c.older().tokensFollowNames() {
		return
	}
	grants := t.Grants()
	for i := range grants {
		g := &grants[i]
		g.Lives = nil
		for _, name := range g.Apps {
			if a, ok := c.App(name); ok {
				g.Lives = append(g.Lives, lifeOf(a))
			} else if len(slices.Collect(c.DeletedAppsNamed(name))) == 0 {
				g.Lives = append(g.Lives, appLife{App: name})
			}
		}
	}
	t.SetGrants(grants)
}

// bindTokens lets the tokens of an older format keep the apps that they reach by name: those that exist, and the
// deleted ones that still existed when the token was made.
func (c *change) bindTokens() {
	for _, stored := range slices.Collect(c.Tokens()) {
		if len(stored.Apps) == 0 {
			continue
		}
		t := *stored
		for _, name := range t.Apps {
			if a, ok := c.App(name); ok {
				t.Lives = append(t.Lives, lifeOf(a))
			}
			for d := range c.DeletedAppsNamed(name) {
				if !d.Deleted.Before(t.Created) {
					t.Lives = append(t.Lives, lifeOf(&d.App))
				}
			}
		}
		c.saveToken(t)
	}
}

// bindNewApp lets tokens reach an app that was just created: those that await it, and the one that has created it, if
// that was made for the name. So a program can delete its app and create it again. These tokens forget the earlier apps
// of the name that are gone for good.
func (c *change) bindNewApp(a *api.App) {
	if c.older().tokensFollowNames() {
		return
	}
	bound := c.changeGrants(func(t *Token, g *Grant) bool {
		if !slices.Contains(g.Apps, a.Name) || !t.Awaits(a.Name) && t.Name != c.actor {
			return false
		}
		g.Lives = slices.DeleteFunc(slices.Clone(g.Lives), func(l appLife) bool {
			return l.App == a.Name && !c.restorable(l)
		})
		g.Lives = append(g.Lives, lifeOf(a))
		return true
	})
	for _, t := range bound {
		c.bindRules(t, a)
	}
}

// restorable reports whether a deleted app can be restored.
func (c *change) restorable(l appLife) bool {
	for d := range c.DeletedAppsNamed(l.App) {
		if l.Is(&d.App) {
			return true
		}
	}
	return false
}
