package sockets

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func newTurns(t *testing.T) *Turns {
	t.Helper()
	turns, err := NewTurns()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(turns.Close)
	return turns
}

// TestWhatIsReadyGoesFirst: on one processor, a goroutine that never blocks keeps another from reading, unless it waits
// for its turn. The kernel may interrupt a trial, so only most of them must show that.
func TestWhatIsReadyGoesFirst(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const trials = 100
	first := 0
	for range trials {
		turns := newTurns(t)
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		var read atomic.Bool
		var reader sync.WaitGroup
		reader.Go(func() { r.Read(make([]byte, 1)); read.Store(true) })
		runtime.Gosched() // until it waits
		w.Close()
		turns.Wait()
		turns.Wait() // the poller reports both at once, in any order
		if read.Load() {
			first++
		}
		reader.Wait()
		r.Close()
	}
	if first < trials/2 {
		t.Errorf("the reader came first in %d of %d trials", first, trials)
	}
}

// TestEarnedTimeNeedsNoWait: long work that has waited goes on without the poller, so that requests cannot starve it.
func TestEarnedTimeNeedsNoWait(t *testing.T) {
	turns := newTurns(t)
	l := <-turns.lane
	turns.lane <- l
	before := time.Now()
	if turns.Wait(); !l.until.After(before) {
		t.Fatal("a wait has earned no time")
	}
	earned := time.Now().Add(time.Hour)
	l.until = earned
	if turns.Wait(); l.until != earned {
		t.Error("it has waited in the time that it had earned")
	}
}

// TestEveryoneGetsATurn: no wake-up is lost, also while the turns are closed, and afterwards.
func TestEveryoneGetsATurn(t *testing.T) {
	turns := newTurns(t)
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			for range 200 {
				turns.Wait()
			}
			if i == 25 {
				turns.Close()
			}
		})
	}
	all.Wait()
	turns.Wait()
}
