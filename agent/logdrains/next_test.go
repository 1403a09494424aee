package logdrains

import (
	"fmt"
	"testing"
	"time"
)

func TestWhatFollowsFromAnAnswer(t *testing.T) {
	now := time.Unix(1000, 0)
	after := func(p Pace, lines int, o outcome) string {
		p, d := Next(p, lines, o, now, 1)
		return fmt.Sprintf("limit %d, wait %s, again %v %v, refused %d, rewind %v", p.Limit, max(p.Until.Sub(now), 0), d.All, d.Again, d.Refused, d.Rewind)
	}
	for _, c := range []struct {
		what  string
		pace  Pace
		lines int
		o     outcome
		want  string
	}{
		{"all is well", Pace{}, 100, outcome{}, "limit 0, wait 0s, again false [], refused 0, rewind false"},
		{"batches grow again", Pace{Limit: 50}, 50, outcome{}, "limit 100, wait 0s, again false [], refused 0, rewind false"},
		{"away", Pace{}, 100, outcome{Verdict: sendAgain}, "limit 0, wait 500ms, again true [], refused 0, rewind false"},
		{"away for long", Pace{Failures: 99}, 100, outcome{Verdict: sendAgain}, "limit 0, wait 1m0s, again true [], refused 0, rewind false"},
		{"asks to wait", Pace{}, 100, outcome{Verdict: sendAgain, Wait: 90 * time.Second}, "limit 0, wait 1m30s, again true [], refused 0, rewind false"},
		{"asks to wait a year", Pace{}, 100, outcome{Verdict: sendAgain, Wait: 8760 * time.Hour}, "limit 0, wait 1h0m0s, again true [], refused 0, rewind false"},
		{"too large", Pace{}, 101, outcome{Verdict: batchTooLarge}, "limit 51, wait 0s, again true [], refused 0, rewind false"},
		{"one line too large", Pace{Limit: 1}, 1, outcome{Verdict: batchTooLarge}, "limit 1, wait 0s, again false [], refused 1, rewind false"},
		{"bad lines", Pace{}, 100, outcome{Verdict: batchRefused}, "limit 0, wait 1s, again false [], refused 100, rewind false"},
		{"some again", Pace{}, 100, outcome{Verdict: batchPartly, Again: []int{7}, Refused: 2}, "limit 0, wait 500ms, again false [7], refused 2, rewind false"},
		{"some refused", Pace{}, 100, outcome{Verdict: batchPartly, Refused: 2}, "limit 0, wait 0s, again false [], refused 2, rewind false"},
		{"wrong password", Pace{}, 100, outcome{Verdict: targetDenied}, "limit 1, wait 500ms, again true [], refused 0, rewind false"},
		{"connection lost", Pace{}, 100, outcome{Verdict: targetBroken}, "limit 0, wait 500ms, again true [], refused 0, rewind true"},
	} {
		if got := after(c.pace, c.lines, c.o); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", c.what, got, c.want)
		}
	}

	// A receiver that accepts connections and ends them at once is not asked twice a second for ever.
	p := Pace{}
	for range 10 {
		p, _ = Next(p, 10, outcome{}, now, 1)
		p, _ = Next(p, 10, outcome{Verdict: targetBroken, Problem: "closed"}, now, 1)
	}
	if wait := p.Until.Sub(now); wait != waitMax || p.Problem != "closed" {
		t.Errorf("after 10 broken connections the wait is %s, the problem %q", wait, p.Problem)
	}
}
