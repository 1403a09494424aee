package view

import (
	"slices"
	"time"

	"slipway/api"
)

// Life identifies one app among all that have had its name.
type Life struct {
	App     api.AppName `json:",omitzero" since:"12"`
	Created time.Time   `json:",omitzero" since:"12"`
}

// LifeOf returns what identifies an app.
func LifeOf(a *api.App) Life { return Life{a.Name, a.Created} }

// Is reports whether the life is that of an app.
func (l Life) Is(a *api.App) bool { return l.App == a.Name && l.Created.Equal(a.Created) }

// Awaits reports whether a token was stored before the app with a name existed, and there has been none since.
func (t *Token) Awaits(name api.AppName) bool {
	return slices.ContainsFunc(t.Lives, func(l Life) bool { return l.App == name && l.Created.IsZero() })
}

// Reaches reports whether a token is for an app, which may be a deleted one.
func (v *View) Reaches(t *Token, a *api.App) bool {
	switch {
	case len(t.Apps) == 0:
		return true
	case v.format < FormatApart:
		return slices.Contains(t.Apps, a.Name)
	}
	return slices.ContainsFunc(t.Lives, func(l Life) bool { return l.Is(a) })
}

// ReachesName reports whether a token may use a name: it reaches the app with this name, or it was made for the name
// and no app has it now.
func (v *View) ReachesName(t *Token, name api.AppName) bool {
	if a, ok := v.App(name); ok {
		return v.Reaches(t, a)
	}
	return len(t.Apps) == 0 || slices.Contains(t.Apps, name)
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
	if len(t.Apps) == 0 {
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
