package canary

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// tally has requests, of which some failed, that took a time.
func tally(requests, errors uint64, took time.Duration) api.CanaryTally {
	return api.CanaryTally{Requests: requests, Errors: errors, Times: map[time.Duration]uint64{took: requests}}
}

// during is a situation in the first share, 5 % for ten minutes, after a time.
func during(after time.Duration, fresh, old api.CanaryTally) Situation {
	return Situation{
		Rule: api.Canary{Shares: []int{5, 50}, Pause: 10 * time.Minute, Errors: 2, Latency: 50},
		At:   api.CanaryStep{Service: "web", Share: 5, Since: noon}, New: fresh, Old: old, Now: noon.Add(after),
	}
}

func TestNext(t *testing.T) {
	const ms = time.Millisecond
	change := func(s Situation, f func(*Situation)) Situation { f(&s); return s }
	with := func(t api.CanaryTally, abandoned, clientErrors, open uint64) api.CanaryTally {
		t.Abandoned, t.ClientErrors, t.Open = abandoned, clientErrors, open
		return t
	}
	by := func(t api.CanaryTally, clients ...api.CanaryClient) api.CanaryTally {
		t.Clients = map[uint32]api.CanaryClient{}
		for i, c := range clients {
			t.Clients[uint32(i)] = c
		}
		return t
	}
	crashes, scans := api.CanaryClient{Requests: 400, Errors: 200}, api.CanaryClient{Requests: 900, ClientErrors: 900}
	good := tally(1000, 0, ms)
	for name, c := range map[string]struct {
		s    Situation
		does string // hold, go on, begin, manual, worse
		says string
	}{
		"its time is not over":              {during(time.Minute, tally(1000, 0, ms), tally(20000, 0, ms)), "hold", "5% of clients get the new release until 12:10:00 UTC"},
		"as good as before":                 {during(10*time.Minute, tally(1000, 1, ms), tally(20000, 20, ms)), "go on", ""},
		"no requests at all":                {during(10*time.Minute, api.CanaryTally{}, api.CanaryTally{}), "hold", "the old release needs 304 more, the new one 304"},
		"only the old release has requests": {during(10*time.Minute, api.CanaryTally{}, tally(5000, 0, ms)), "hold", "304 more are needed"},
		"only the new release has requests": {during(10*time.Minute, tally(400, 400, ms), api.CanaryTally{}), "hold", "the old release needs"},
		"too few for too long":              {during(30*time.Minute, tally(30, 0, ms), tally(5000, 0, ms)), "manual", "274 more are needed; to continue: slipway promote --continue"},
		"a user lets it go on":              {change(during(time.Minute, tally(1, 0, ms), tally(1, 0, ms)), func(s *Situation) { s.At.Continue = true }), "go on", ""},
		"a user must decide, however many requests come": {
			change(during(time.Hour, tally(1000, 0, ms), tally(9000, 0, ms)), func(s *Situation) { s.At.Manual = true }), "hold", "enough requests now; to continue"},
		"all requests fail, at once":          {during(time.Second, tally(5, 5, ms), tally(100, 0, ms)), "worse", "100.0% of requests to the new release failed (5 of 5)"},
		"it fails while a user has to decide": {change(during(time.Hour, tally(500, 40, ms), tally(9000, 0, ms)), func(s *Situation) { s.At.Manual = true }), "worse", "8.0%"},
		"both fail":                           {during(10*time.Minute, tally(4000, 800, ms), tally(20000, 4000, ms)), "go on", ""},
		"a hiccup at the start":               {during(time.Second, tally(4, 4, ms), tally(100, 0, ms)), "hold", ""},
		"it may be chance":                    {during(time.Minute, tally(100, 6, ms), tally(1000, 30, ms)), "hold", ""},
		"slow, but it has just started":       {during(time.Minute, tally(1000, 0, 900*ms), tally(9000, 0, 100*ms)), "hold", ""},
		"slow":                                {during(10*time.Minute, tally(1000, 0, 900*ms), tally(9000, 0, 100*ms)), "worse", "p90 latency is 900ms with the new release, and 100ms"},
		"slower than anybody notices":         {during(10*time.Minute, tally(1000, 0, 3*ms), tally(9000, 0, ms)), "go on", ""},
		"errors that no router can count":     {during(10*time.Minute, api.CanaryTally{Requests: 400, Errors: math.MaxUint64}, tally(400, 400, ms)), "go on", ""},
		"a limit that is not a number":        {change(during(10*time.Minute, tally(1000, 500, ms), tally(9000, 0, ms)), func(s *Situation) { s.Rule.Errors = math.NaN() }), "worse", "50.0%"},
		"the clock was set back":              {during(-time.Hour, tally(1000, 0, ms), tally(9000, 0, ms)), "hold", ""},
		"the app is paused":                   {change(during(time.Hour, tally(1000, 0, ms), tally(9000, 0, ms)), func(s *Situation) { s.Paused = true }), "paused", "the app is paused"},
		"the pause has ended":                 {change(during(time.Hour, tally(1000, 0, ms), tally(9000, 0, ms)), func(s *Situation) { s.At.Paused = true }), "begin", ""},
		"copies for the next share start":     {change(during(0, api.CanaryTally{}, api.CanaryTally{}), func(s *Situation) { s.At.Since = time.Time{} }), "hold", "starting copies for 5% of clients"},
		"they are ready":                      {change(during(0, api.CanaryTally{}, api.CanaryTally{}), func(s *Situation) { s.At.Since, s.Ready = time.Time{}, true }), "begin", ""},
		"blue-green":                          {change(during(10*time.Minute, tally(1, 0, ms), api.CanaryTally{}), func(s *Situation) { s.At.Share, s.Rule.Shares = 100, []int{100} }), "go on", ""},
		"half of the clients give up":         {during(time.Minute, with(tally(140, 0, ms), 71, 0, 0), good), "worse", "50.7% of requests to the new release failed or were abandoned by their client (71 of 140)"},
		"as many give up as before":           {during(10*time.Minute, with(good, 100, 0, 0), with(good, 95, 0, 0)), "go on", ""},
		"a few fail and a few give up":        {during(time.Minute, with(tally(1000, 15, ms), 15, 0, 0), good), "worse", "(30 of 1000)"},
		"half hang, and their clients wait":   {during(10*time.Minute, with(good, 0, 0, 1000), with(good, 0, 0, 2)), "hold", "1000 of 2000 requests to the new release have not ended, and 2 of 1002"},
		"both have open streams":              {during(10*time.Minute, with(good, 0, 0, 310), with(good, 0, 0, 300)), "go on", ""},
		"everything is not found":             {during(time.Minute, with(tally(70, 0, ms), 0, 70, 0), with(good, 0, 30, 0)), "worse", "100.0% of requests to the new release got a 4xx or 5xx status, or no response (70 of 70), compared with 3.0%"},
		"a scanner has the new release":       {during(10*time.Minute, with(good, 0, 90, 0), with(good, 0, 10, 0)), "go on", ""},
		"404 where the old release failed":    {during(10*time.Minute, with(tally(10000, 0, ms), 0, 3000, 0), tally(10000, 3000, ms)), "go on", ""},
		"it is meant to refuse":               {change(during(10*time.Minute, with(good, 0, 1000, 0), good), func(s *Situation) { s.Rule.ClientErrors = 100 }), "go on", ""},
		"the times of buckets":                {during(10*time.Minute, tally(1000, 0, 311743509), tally(9000, 0, 5792618)), "worse", "is 310ms with the new release, and 5.8ms with"},
		"one client fails":                    {during(10*time.Minute, by(tally(1000, 201, ms), crashes), good), "go on", ""},
		"one client gives up":                 {during(10*time.Minute, by(with(good, 300, 0, 0), api.CanaryClient{Requests: 300, Abandoned: 300}), good), "go on", ""},
		"one client scans":                    {during(10*time.Minute, by(with(tally(2000, 0, ms), 0, 900, 0), scans), good), "go on", ""},
		"two clients fail":                    {during(time.Minute, by(tally(1000, 400, ms), crashes, crashes), good), "worse", "(400 of 1000)"},
		"a scanner does not hide errors":      {during(time.Minute, by(with(tally(2000, 100, ms), 0, 900, 0), scans), good), "worse", "failed (100 of 2000)"},
		"the only client fails":               {during(10*time.Minute, by(tally(400, 200, ms), crashes), good), "hold", "200 requests of one client to the new release failed; 304 more of other clients"},
		"and no other one comes":              {during(30*time.Minute, by(tally(400, 200, ms), crashes), good), "manual", "of one client"},
		"the only client has a few errors":    {during(10*time.Minute, by(tally(400, 2, ms), api.CanaryClient{Requests: 400, Errors: 2}), good), "go on", ""},
		"own number of requests":              {change(during(10*time.Minute, tally(20, 0, ms), tally(90, 0, ms)), func(s *Situation) { s.Rule.Requests = 20 }), "go on", ""},
	} {
		next, waits := Next(c.s)
		does := "hold"
		switch {
		case next.Worse != "":
			does = "worse"
		case next.Step > c.s.At.Step:
			does = "go on"
		case next.Manual && !c.s.At.Manual:
			does = "manual"
		case next.Paused:
			does = "paused"
		case !next.Since.Equal(c.s.At.Since):
			does = "begin"
		case !reflect.DeepEqual(next, c.s.At):
			does = "something else"
		}
		if does != c.does || !strings.Contains(waits+next.Worse, c.says) {
			t.Errorf("%s: %s, want %s\n%q\n%q, want %q", name, does, c.does, next.Worse, waits, c.says)
		}
	}
}

// TestQueries: a share ends only while each query has a good value, and a row of bad ones ends the canary.
func TestQueries(t *testing.T) {
	none := math.NaN() // the query has no value
	for name, c := range map[string]struct {
		values     []float64
		after, age time.Duration
		does, says string
	}{
		"good":                     {[]float64{1, 5}, 10 * time.Minute, 0, "go on", ""},
		"bad for a moment":         {[]float64{9, 9, 2, 9, 9, 2}, 10 * time.Minute, 0, "go on", ""},
		"bad at the end":           {[]float64{2, 9}, 10 * time.Minute, 0, "hold", "q is 9 with the new release, and may be at most 5"},
		"too high":                 {[]float64{9, 9, 9}, time.Minute, 0, "worse", "q is 9 with the new release, and may be at most 5"},
		"too high, with gaps":      {[]float64{9, none, 9, 9, none}, time.Minute, 0, "worse", "q is 9"},
		"too low at first":         {[]float64{0, 0, 0}, time.Minute, 0, "hold", ""},
		"too low":                  {[]float64{0, 0, 0}, 10 * time.Minute, 0, "worse", "must be at least 1"},
		"without a value":          {[]float64{2, none}, 10 * time.Minute, 0, "hold", "the query q cannot judge it: no value"},
		"without one for too long": {[]float64{none}, 30 * time.Minute, 0, "hold", "no value; to continue: slipway promote --continue"},
		"a new leader":             {nil, 10 * time.Minute, 0, "hold", "not answered yet"},
		"an old answer":            {[]float64{2}, 10 * time.Minute, time.Minute, "hold", "not answered yet"},
	} {
		s := during(c.after, tally(1000, 0, time.Millisecond), tally(9000, 0, time.Millisecond))
		s.Rule.Queries = []api.CanaryQuery{{Query: "q", Min: new(1.0), Max: new(5.0)}}
		var a api.CanaryAnswer
		for _, v := range c.values {
			var err error
			if math.IsNaN(v) {
				v, err = 0, errors.New("no value")
			}
			a = Answer(s.Rule.Queries[0], a, v, err, s.Now.Add(-c.age))
			s.Answers = []api.CanaryAnswer{a}
		}
		next, waits := Next(s)
		if (next.Worse != "") != (c.does == "worse") || (next.Step > 0) != (c.does == "go on") || !strings.Contains(waits+next.Worse, c.says) {
			t.Errorf("%s: %+v, waits for %q; want %s, %q", name, next, waits, c.does, c.says)
		}
	}
}

func TestResultsHaveAbandonedRequestsAndClientErrors(t *testing.T) {
	fresh := api.CanaryTally{Requests: 100, Abandoned: 50, ClientErrors: 3}
	want := api.CanaryFigures{Requests: 100, Abandoned: 50, ClientErrors: 3}
	s := during(time.Minute, fresh, tally(1000, 0, time.Millisecond))
	if next, _ := Next(s); next.Worse == "" || next.Results[0].New != want {
		t.Errorf("%+v", next)
	}
}

// TestNeeded: a canary of 5 % needs as many requests as statistics say: one-sided, 5 % errors, 80 % power.
func TestNeeded(t *testing.T) {
	for _, c := range []struct{ usual, bad, want float64 }{{0.001, 0.01, 760}, {0.005, 0.02, 546}, {0.01, 0.02, 1245}, {0.01, 0.05, 186}} {
		old := api.CanaryTally{Requests: 19000, Errors: uint64(19000 * c.usual)}
		got := needed(api.Canary{Errors: 100 * (c.bad - c.usual)}, api.CanaryTally{Requests: 1000}, old)
		if math.Abs(float64(got)-c.want) > 0.01*c.want {
			t.Errorf("from %g to %g: %d requests, want %g", c.usual, c.bad, got, c.want)
		}
	}
}
