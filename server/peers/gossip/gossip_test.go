package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// TestRestartedServerIsHeard: a server is restarted, and the others find it before it looks for them, because they
// still know it. They must replace its old data with the new.
//
// How long the server is down decides whether memberlist happens to tell it its old incarnation number. So the test
// tries several times.
func TestRestartedServerIsHeard(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for away := 600 * time.Millisecond; away < 1400*time.Millisecond; away += 200 * time.Millisecond {
		t.Run(away.String(), func(t *testing.T) {
			t.Parallel()
			restarted(t, away)
		})
	}
}

func restarted(t *testing.T, away time.Duration) {
	one, two := ports.Addr(t), ports.Addr(t)
	first := open(t, "one", one, "one", nil)
	run(t, first)
	second := open(t, "two", two, "two, life 1", func() []string { return []string{one} })
	stop := run(t, second)
	hears(t, first, "two, life 1, ")
	for range 50 { // as many as in a minute
		_ = second.list.UpdateNode(time.Nanosecond) // does not wait until the others have it
	}
	hears(t, first, "two, life 1, word 05")

	stop()
	time.Sleep(away) // as long as the program needs to start
	var again *Gossip
	again = open(t, "two", two, "two, life 2", func() []string {
		if again.list.NumMembers() < 2 {
			return nil // it does not know yet whom to ask
		}
		return []string{one}
	})
	run(t, again)
	hears(t, first, "two, life 2, ")
}

// open opens the gossip of a server. Its data are the text about, and a number that grows each time they are read.
func open(t *testing.T, id, addr, about string, others func() []string) *Gossip {
	t.Helper()
	words := 0
	g, err := Open(Config{
		ID: id, Addr: addr, Key: make([]byte, 32), Log: slog.New(slog.DiscardHandler),
		Meta: func() []byte { words++; return fmt.Appendf(nil, "%s, word %03d", about, words) },
		Others: func() []string {
			if others == nil {
				return nil
			}
			return others()
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// run runs g until stop is called, or else until the test ends.
func run(t *testing.T, g *Gossip) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- g.Run(ctx) }()
	ended := false
	stop = func() {
		cancel()
		if ended {
			return
		}
		ended = true
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return stop
}

// hears waits until g knows data of server two that begin with want. It gives up before memberlist would exchange the
// whole state by itself, which it does only now and then.
func hears(t *testing.T, g *Gossip, want string) {
	t.Helper()
	last := ""
	await.Eventually(t, want, func() (string, bool) {
		for _, m := range g.Members() {
			if m.ID == "two" {
				last = string(m.Meta)
			}
		}
		return last, strings.HasPrefix(last, want)
	})
}
