package access

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/view"
)

// bind lets the names of a new token mean the apps that have them now. A name that is not in use, not even by a deleted
// app, means the first app that gets it.
func bind(c *view.Change, t *view.Token) {
	if t.Lives = nil; c.Format() < view.FormatApart {
		return
	}
	for _, name := range t.Apps {
		if a, ok := c.App(name); ok {
			t.Lives = append(t.Lives, view.LifeOf(a))
		} else if len(slices.Collect(c.DeletedAppsNamed(name))) == 0 {
			t.Lives = append(t.Lives, view.Life{App: name})
		}
	}
}

// BindTokens lets the tokens of an older format keep the apps that they reach by name: those that exist, and the
// deleted ones that still existed when the token was made.
func BindTokens(c *view.Change) {
	for _, stored := range slices.Collect(c.Tokens()) {
		if len(stored.Apps) == 0 {
			continue
		}
		t := *stored
		for _, name := range t.Apps {
			if a, ok := c.App(name); ok {
				t.Lives = append(t.Lives, view.LifeOf(a))
			}
			for d := range c.DeletedAppsNamed(name) {
				if !d.Deleted.Before(t.Created) {
					t.Lives = append(t.Lives, view.LifeOf(&d.App))
				}
			}
		}
		c.SaveToken(t)
	}
}

// BindNewApp lets tokens reach an app that was just created: those that await it, and the one that has created it, if
// that was made for the name. So a program can delete its app and create it again. These tokens forget the earlier apps
// of the name that are gone for good.
func BindNewApp(c *view.Change, a *api.App) {
	if c.Format() < view.FormatApart {
		return
	}
	for _, stored := range slices.Collect(c.Tokens()) {
		if stored.Awaits(a.Name) || stored.Name == c.Actor && slices.Contains(stored.Apps, a.Name) {
			t := *stored
			t.Lives = slices.DeleteFunc(slices.Clone(t.Lives), func(l view.Life) bool {
				return l.App == a.Name && !restorable(c, l)
			})
			t.Lives = append(t.Lives, view.LifeOf(a))
			c.SaveToken(t)
		}
	}
}

// restorable reports whether a deleted app can be restored.
func restorable(c *view.Change, l view.Life) bool {
	for d := range c.DeletedAppsNamed(l.App) {
		if l.Is(&d.App) {
			return true
		}
	}
	return false
}
