package alerts

import (
	"maps"
	"time"

	"slipway/api"
)

const (
	// Every is how often the leader looks at the troubles.
	Every = 5 * time.Second
	// Lasts is how long a trouble must have lasted to be told, and how long it must be gone to be over.
	Lasts = time.Minute
	// A trouble that comes back within flapMax flaps. It is over when it has been gone for twice its longest pause.
	flapMax = 15 * time.Minute
	// depthMax ends a circle of causes.
	depthMax = 8
)

// Watch is what a leader has seen of the troubles.
type Watch struct {
	began, now time.Time
	troubles   []api.Trouble // of the last look, the urgent ones first
	tracks     map[string]*track
}

// track is the history of one trouble.
type track struct {
	trouble *api.Trouble // nil if it is gone now
	last    time.Time    // when it was last seen
	pause   time.Duration
	// lasted is for how long it was seen since it was last over, and urgent for how long it has been urgent in a row.
	lasted, urgent time.Duration
	// cause explains it now, and is at least as urgent; nil for none. explained is when it last had one, and inApp says
	// whether that was a trouble of the same app.
	cause     *track
	explained time.Time
	inApp     bool
}

// NewWatch returns the Watch of a leader that begins now.
func NewWatch(now time.Time) *Watch {
	return &Watch{began: now, now: now, tracks: map[string]*track{}}
}

// Look adds the troubles of one moment.
func (w *Watch) Look(troubles []api.Trouble, now time.Time) {
	passed := min(max(now.Sub(w.now), 0), 2*Every) // nobody knows what happened in a longer time
	before := w.now
	w.troubles, w.now = troubles, now
	maps.DeleteFunc(w.tracks, func(_ string, t *track) bool {
		t.trouble, t.cause = nil, nil
		return now.Sub(t.last) > 2*flapMax
	})
	for i := range troubles {
		t := w.tracks[troubles[i].Key]
		if t == nil {
			t = &track{}
			w.tracks[troubles[i].Key] = t
		} else {
			t.advance(&troubles[i], before, now, passed)
		}
		t.trouble, t.last = &troubles[i], now
	}
	for i := range troubles {
		t, cause := w.tracks[troubles[i].Key], w.tracks[troubles[i].Cause]
		if cause != nil && cause != t && cause.trouble != nil && (cause.trouble.Urgent || !t.trouble.Urgent) {
			t.cause, t.explained, t.inApp = cause, now, cause.trouble.App == t.trouble.App
		}
	}
}

// advance counts the time since the look before, for a trouble that is seen again.
func (t *track) advance(trouble *api.Trouble, before, now time.Time, passed time.Duration) {
	t.lasted, t.urgent = t.lasted+passed, t.urgent+passed
	if !trouble.Urgent {
		t.urgent = 0
	}
	if !t.last.Before(before) {
		return
	}
	gone := now.Sub(t.last)
	if gone >= t.calm() {
		t.lasted, t.urgent = 0, 0
	}
	t.pause = max(t.pause, gone)
	if gone > flapMax {
		t.pause = 0
	}
}

// calm returns how long the trouble must be gone to be over.
func (t *track) calm() time.Duration { return max(Lasts, 2*t.pause) }

// due reports whether the trouble has lasted long enough. An alert has waited its own time.
func (t *track) due() bool { return t.lasted >= Lasts || t.trouble.Kind == api.TroubleAlert }

// root returns the trouble that explains this one in the end, which may be itself.
func (t *track) root() *track {
	for depth := 0; t.cause != nil && depth < depthMax; depth++ {
		t = t.cause
	}
	return t
}

// explainedTo reports whether the channels of an app, or with "" those of the rack, are told of the cause of a trouble
// instead. After its cause has ended, a trouble has a minute to end as well.
func (w *Watch) explainedTo(owner string, t *track) bool {
	return w.now.Sub(t.explained) < Lasts && (owner == "" || t.inApp)
}

// over reports whether a trouble is over, and when it was last seen.
func (w *Watch) over(key string) (last time.Time, over bool) {
	if t := w.tracks[key]; t != nil {
		return t.last, w.now.Sub(t.last) >= t.calm()
	}
	return w.began, w.Settled()
}

// Settled reports whether the leader has looked for long enough to tell of troubles, and of their end.
func (w *Watch) Settled() bool { return w.now.Sub(w.began) >= Lasts }
