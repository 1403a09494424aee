package term

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/panics"
)

// store is a state with apps, for which one can wait.
type store struct {
	*statetest.Rack
	mu   sync.Mutex
	lost int // so many proposals get no answer
}

func newStore(t *testing.T) *store {
	return &store{Rack: statetest.NewWith(t, statetest.Options{Clock: time.Now})}
}

func (s *store) Propose(_ context.Context, e state.Entry) (state.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lost > 0 {
		s.lost--
		return state.Result{}, api.Errorf(api.CodeUnavailable, "no quorum")
	}
	return s.Apply(e), nil
}

func create(name api.AppName) state.Command { return state.CreateApp{App: api.App{Name: name}} }

// perApp runs do for each app that is not locked, until the test ends.
func perApp(t *testing.T, s *store, do func(context.Context, api.AppName) error) {
	go Each(t.Context(), s, Work[api.AppName, api.AppName]{
		Wanted: func(v *state.View) map[api.AppName]api.AppName {
			all := map[api.AppName]api.AppName{}
			for a := range v.Apps() {
				if !a.Locked {
					all[a.Name] = a.Name
				}
			}
			return all
		},
		Do: do, Log: slog.New(slog.DiscardHandler),
	})
}

func apply(t *testing.T, s *store, cmd state.Command) {
	t.Helper()
	if err := Try(t.Context(), s, time.Now, cmd); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

func TestEachHasOneCallForAKeyAndCancelsIt(t *testing.T) {
	need.Race(t)
	virtual.Test(t, func(t *testing.T) {
		s := newStore(t)
		var begun, running atomic.Int32
		perApp(t, s, func(ctx context.Context, _ api.AppName) error {
			begun.Add(1)
			running.Add(1)
			defer running.Add(-1)
			<-ctx.Done()
			Sleep(t.Context(), time.Second) // it cleans up
			return ctx.Err()
		})
		want := func(when string, calls, now int32) {
			t.Helper()
			synctest.Wait()
			if begun.Load() != calls || running.Load() != now {
				t.Errorf("%s: %d calls, of which %d run", when, begun.Load(), running.Load())
			}
		}
		apply(t, s, create("a"))
		apply(t, s, create("b"))
		want("with two apps", 2, 2)
		apply(t, s, state.LockApp{App: "a", Locked: true})
		apply(t, s, state.LockApp{App: "a"})
		want("while the cancelled call cleans up", 2, 2)
		time.Sleep(2 * time.Second) // virtual time
		want("after that", 3, 2)
		apply(t, s, state.LockApp{App: "b", Locked: true})
		time.Sleep(2 * time.Second) // virtual time
		want("with one app", 3, 1)
	})
}

func TestEachBacksOffOnlyTheKeyThatFails(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, began := newStore(t), time.Now()
		var mu sync.Mutex
		calls := map[api.AppName][]int{}
		perApp(t, s, func(_ context.Context, app api.AppName) error {
			mu.Lock()
			defer mu.Unlock()
			calls[app] = append(calls[app], int(time.Since(began).Seconds()))
			return map[api.AppName]error{"bad": errors.New("no")}[app]
		})
		apply(t, s, create("bad"))
		apply(t, s, create("good"))
		time.Sleep(100 * time.Second) // virtual time
		apply(t, s, state.LockApp{App: "bad", Locked: true})
		mu.Lock()
		defer mu.Unlock()
		if got := fmt.Sprint(calls); got != "map[bad:[0 1 3 7 15 31 61 91] good:[0 100]]" {
			t.Errorf("the calls were at %s", got)
		}
	})
}

func TestDoEndsOnlyWithAnAnswer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStore(t)
		s.lost = 3
		if err := Try(t.Context(), s, time.Now, create("a")); err == nil || Refused(err) || Unrefused(err) == nil {
			t.Errorf("without an answer: %v", err)
		}
		if err := Do(t.Context(), s, time.Now, create("a")); err != nil {
			t.Error(err)
		}
		if err := Do(t.Context(), s, time.Now, create("a")); !Refused(err) || api.CodeOf(err) != api.CodeConflict {
			t.Errorf("for a name that is taken: %v", err)
		}
	})
}

func TestWhileSaysWhatHasBroken(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, gone := newStore(t), errors.New("it is there")
		time.AfterFunc(time.Second, func() { _ = Try(t.Context(), s, time.Now, create("a")) })
		err := While(t.Context(), s, func(v *state.View) error {
			_, ok := v.App("a")
			return map[bool]error{true: gone}[ok]
		}, func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, gone) {
			t.Error(err)
		}
	})
}

func TestEachBeginsAnewWhenTheItemIsAnother(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStore(t)
		calls := make(chan bool, 10)
		go Each(t.Context(), s, Work[api.AppName, bool]{
			Wanted: func(v *state.View) map[api.AppName]bool {
				a, _ := v.App("a")
				return map[api.AppName]bool{"a": a.Locked}
			},
			Same: func(began, now bool) bool { return began == now },
			Do: func(ctx context.Context, locked bool) error {
				calls <- locked
				<-ctx.Done()
				return ctx.Err()
			},
		})
		apply(t, s, create("a"))
		if len(calls) != 1 || <-calls {
			t.Fatal("a change that left the item alone began another call")
		}
		apply(t, s, state.LockApp{App: "a", Locked: true})
		if len(calls) != 1 || !<-calls {
			t.Fatal("the call goes on with the old item")
		}
	})
}

// A panic fails one key, which is tried again after a back-off. Neither Failed nor Log is needed for that.
func TestEachSurvivesAPanic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newStore(t)
		recorder := panics.NewRecorder(slog.New(slog.DiscardHandler))
		turns := NewTurns(1)
		var tries, running atomic.Int32
		go Each(panics.WithRecorder(t.Context(), recorder), s, Work[string, string]{
			Wanted: func(v *state.View) map[string]string {
				if _, ok := v.App("unreadable"); ok {
					panic("in Wanted")
				}
				return map[string]string{"good": "good", "bad": "bad"}
			},
			Do: func(ctx context.Context, key string) error {
				if key == "bad" && tries.Add(1) <= 2 {
					return turns.Take(ctx, func() error { panic("in Do") })
				}
				running.Add(1)
				defer running.Add(-1)
				<-ctx.Done()
				return nil
			},
		})
		want := func(keys int32, recovered int) {
			t.Helper()
			synctest.Wait()
			if got := recorder.Summary(); running.Load() != keys || got.Count != recovered {
				t.Fatalf("%d keys run after %+v, want %d after %d panics", running.Load(), got, keys, recovered)
			}
		}
		want(1, 1)
		time.Sleep(3 * time.Second) // virtual time
		want(2, 2)
		apply(t, s, create("unreadable"))
		want(2, 3)
	})
}

func TestALoopStartsAgainAfterAPanic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		recorder := panics.NewRecorder(slog.New(slog.DiscardHandler))
		var starts, sideStarts atomic.Int32
		side := func(ctx context.Context) {
			if sideStarts.Add(1) == 1 {
				panic("beside the loop")
			}
			<-ctx.Done()
		}
		ended := errors.New("an error ends the term")
		err := Revive(panics.WithRecorder(t.Context(), recorder), func(ctx context.Context) error {
			defer Beside(ctx, side)()
			if !Sleep(ctx, time.Minute) {
				t.Error("a panic in one loop has cancelled another")
			}
			switch starts.Add(1) {
			case 1:
				panic("in the loop")
			case 2:
				panics.Go(ctx, func() { panic("in one of its goroutines") })
				<-ctx.Done()
				return nil
			}
			return ended
		})
		if err != ended || recorder.Summary().Count != 3 || sideStarts.Load() != 4 {
			t.Errorf("%v, after %+v and %d starts beside it", err, recorder.Summary(), sideStarts.Load())
		}
	})
}
