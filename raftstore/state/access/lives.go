package access

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/view"
)

// bind lets the names of a token mean the apps that have them now.
func bind(c *view.Change, t *view.Token) {
	if t.Lives = nil; c.Format() < view.FormatApart {
		return
	}
	for _, name := range t.Apps {
		if a, ok := c.App(name); ok {
			t.Lives = append(t.Lives, view.LifeOf(a))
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
		bind(c, &t)
		for _, name := range t.Apps {
			for d := range c.DeletedAppsNamed(name) {
				if !d.Deleted.Before(t.Created) {
					t.Lives = append(t.Lives, view.LifeOf(&d.App))
				}
			}
		}
		c.SaveToken(t)
	}
}

// BindCreator lets the token that has just created an app reach it, if it was made for that name. So a program can
// delete its app and create it again. The token forgets the apps that are gone for good.
func BindCreator(c *view.Change, a *api.App) {
	if c.Format() < view.FormatApart {
		return
	}
	for stored := range c.Tokens() {
		if stored.Name == c.Actor && slices.Contains(stored.Apps, a.Name) {
			t := *stored
			t.Lives = slices.DeleteFunc(slices.Clone(t.Lives), func(l view.Life) bool { return !exists(c, l) })
			t.Lives = append(t.Lives, view.LifeOf(a))
			c.SaveToken(t)
			return
		}
	}
}

// exists reports whether an app exists, or can be restored.
func exists(c *view.Change, l view.Life) bool {
	for d := range c.DeletedAppsNamed(l.App) {
		if l.Is(&d.App) {
			return true
		}
	}
	a, ok := c.App(l.App)
	return ok && l.Is(a)
}
