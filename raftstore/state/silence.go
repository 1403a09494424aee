package state

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// SilencesMax is how many silences the rack can have, and how many each app.
const SilencesMax = 100

// SetSilence stores a silence. It replaces the one for the same troubles. Without Until, it ends that.
type SetSilence struct{ Silence api.Silence }

// Type is the name of the command in the log.
func (SetSilence) Type() string { return "set_silence" }

// Silences iterates over the silences, of which some may have ended.
func (v *View) Silences() iter.Seq[*api.Silence] { return table.Values(v.silences, "") }

// Silenced reports whether the messages about a trouble are held back at a time.
func (v *View) Silenced(t *api.Trouble, now time.Time) bool {
	for _, app := range []api.AppName{"", t.App} {
		for s := range table.Values(v.silences, string(app)+"/") {
			if now.Before(s.Until) && s.Covers(t) {
				return true
			}
		}
	}
	return false
}

func silenceKey(s *api.Silence) string { return string(s.App) + "/" + s.Trouble }

func (cmd SetSilence) apply(c *change) *api.Error { return c.setSilence(cmd.Silence) }

func (c *change) setSilence(s api.Silence) *api.Error {
	if _, exists := c.App(s.App); s.App != "" && !exists {
		return api.NotFoundSee("app", string(s.App), nil, "slipway apps")
	}
	others := 0
	for _, old := range slices.Collect(table.Values(c.silences, string(s.App)+"/")) {
		if !c.at.Before(old.Until) {
			drop(c, &c.silences, silenceKey(old))
		} else if old.Trouble != s.Trouble {
			others++
		}
	}
	_, known := table.Get(c.silences, silenceKey(&s))
	about := cmp.Or(s.Trouble, "all troubles")
	switch {
	case s.Until.IsZero() && !known:
		return api.Errorf(api.CodeNotFound, "%s has no silence for %s; see: slipway rack alerts", appOrRack(s.App), about)
	case s.Until.IsZero():
		drop(c, &c.silences, silenceKey(&s))
		c.event("silence.ended", s.App, about, "")
	case others >= SilencesMax:
		return api.Errorf(api.CodeExhausted,
			"%s has %d silences, the limit; end some, or silence a whole kind: slipway rack alerts silence --help",
			appOrRack(s.App), SilencesMax)
	default:
		s.Author, s.Reason = c.actor, c.reason
		put(c, &c.silences, silenceKey(&s), &s)
		c.event("silence.set", s.App, about, "until "+s.Until.UTC().Format(time.DateTime)+" UTC")
	}
	return nil
}

// appOrRack names an app, or the rack for "".
func appOrRack(app api.AppName) string {
	if app == "" {
		return "the rack"
	}
	return "app " + string(app)
}
