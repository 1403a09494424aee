package reap

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// TestStep: apps are deleted when their time is over, except for locked ones. The step wakes up when the next end has
// to be announced, which is a quarter of that app's life before it.
func TestStep(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	s := statetest.NewWith(t, statetest.Options{Now: now})
	for name, left := range map[api.AppName]time.Duration{"old": 0, "locked": -time.Hour, "soon": time.Hour,
		"later": 48 * time.Hour} {
		s.Must(state.CreateApp{App: api.App{Name: name, Expires: now.Add(left)}})
	}
	s.Must(state.CreateApp{App: api.App{Name: "forever"}})
	s.Must(state.LockApp{App: "locked", Locked: true})
	cmds, wake := Expire(s.View(), state.Everything(), steps.Input{Now: now})
	if len(cmds) != 1 || cmds[0] != (state.DeleteApp{App: "old"}) || !wake.Equal(now.Add(45*time.Minute)) {
		t.Errorf("commands %v, wake at %s", cmds, wake)
	}
	s.Must(cmds[0])
	if cmds, _ = Expire(s.View(), state.Everything(), steps.Input{Now: now}); len(cmds) != 0 {
		t.Errorf("deletes again: %v", cmds)
	}
}

// TestTheEndIsSaidBefore: an event says that the end of an app is near, once for each end.
func TestTheEndIsSaidBefore(t *testing.T) {
	begin := time.Unix(1_000_000, 0).UTC()
	s := statetest.NewWith(t, statetest.Options{Now: begin, Actor: "rack"})
	// next applies what is due after some time, and checks that it is one command, or none.
	next := func(after time.Duration, want state.Command, wake time.Duration) {
		t.Helper()
		s.Now = begin.Add(after)
		cmds, at := Expire(s.View(), state.Everything(), steps.Input{Now: s.Now})
		if len(cmds) > 1 || len(cmds) == 1 != (want != nil) || want != nil && cmds[0] != want || !at.Equal(begin.Add(wake)) {
			t.Fatalf("after %s: %v, wake at %s", after, cmds, at)
		}
		for _, cmd := range cmds {
			if first, again := len(s.Must(cmd).Events), len(s.Must(cmd).Events); first != 1 || again != 0 { // a new leader may not know the first
				t.Errorf("%v leaves %d events, and %d when it is repeated", cmd, first, again)
			}
		}
	}
	s.Must(state.CreateApp{App: api.App{Name: "shop", Expires: begin.Add(72 * time.Hour)}})
	next(70*time.Hour, nil, 71*time.Hour)
	end := func(after time.Duration) state.Command { return state.NoteEnd{App: "shop", At: begin.Add(after)} }
	next(71*time.Hour, end(72*time.Hour), 72*time.Hour)
	next(71*time.Hour+time.Minute, nil, 72*time.Hour)
	s.Must(state.ExpireApp{App: "shop", At: begin.Add(96 * time.Hour)})
	next(72*time.Hour, nil, 95*time.Hour)
	next(95*time.Hour, end(96*time.Hour), 96*time.Hour)
	events := 0
	for _, e := range s.View().Events() {
		if e.Type == "app.ending" {
			events++
		}
	}
	if events != 2 {
		t.Errorf("%d events for two ends", events)
	}

	s.Now = begin
	s.Must(state.CreateApp{App: api.App{Name: "review", Expires: begin.Add(time.Hour)}})
	s.Must(state.LockApp{App: "shop", Locked: true})
	next(44*time.Minute, nil, 45*time.Minute)
	next(45*time.Minute, state.NoteEnd{App: "review", At: begin.Add(time.Hour)}, time.Hour)
}
