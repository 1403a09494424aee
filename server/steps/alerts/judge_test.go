package alerts

import (
	"testing"
	"time"

	"slipway/api"
)

// TestJudge plays an answer each minute: t is true, f is false, ? is none, and L is true for a new leader. The alert
// needs two minutes. It is then quiet (.), fires (F), or has failed (X).
func TestJudge(t *testing.T) {
	for answers, want := range map[string]string{
		"ttfttttf":   ".....FF.",
		"ttLtt":      "....F",
		"tttLf":      "..FF.",
		"t?t":        "..F",
		"ttt???????": "..FFFFFFFF",
		"??????ttt":  ".....X..F",
		"???f???":    ".......",
	} {
		r, got := newRack(t), ""
		q, streak := Question{"shop", api.Alert{Name: "slow", For: 2 * time.Minute}}, Streak{}
		for _, letter := range answers {
			a := map[rune]Answer{'t': {Series: []string{"1"}}, 'L': {Series: []string{"1"}}, '?': {Problem: "no"}}[letter]
			if r.Now = r.Now.Add(time.Minute); letter == 'L' {
				streak = Streak{}
			}
			next, cmd := Judge(r.View(), q, streak, a, r.Now)
			if streak = next; cmd != nil {
				r.Must(cmd)
			}
			switch f, known := r.View().Firing("shop", "slow"); {
			case !known:
				got += "."
			case f.Problem != "":
				got += "X"
			default:
				got += "F"
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", answers, got, want)
		}
		_, over := Questions(r.View()) // no release has the alert
		r.Must(over...)
		if _, known := r.View().Firing("shop", "slow"); known {
			t.Errorf("%s: an alert that is gone fires", answers)
		}
	}
}
