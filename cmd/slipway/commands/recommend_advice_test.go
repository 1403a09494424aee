package commands

import (
	"math"
	"testing"
	"time"

	"slipway/api"
)

// week returns a value for every five minutes of a time.
func week(d time.Duration, value func(i int) float64) (points []api.MetricsPoint) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i := range int(d/adviceStep) + 1 {
		points = append(points, api.MetricsPoint{At: start.Add(time.Duration(i) * adviceStep), Value: value(i)})
	}
	return points
}

func TestAdvice(t *testing.T) {
	service := api.ServiceInfo{Name: "web", Count: 3, CPU: 1000, Memory: 1024 * api.MiB}
	mib := float64(api.MiB)
	always := func(v float64) func(int) float64 { return func(int) float64 { return v } }
	peaks := func(i int) float64 { // a tenth of the time 0.4 cores, seldom 2
		switch {
		case i%50 == 0:
			return 2
		case i%10 == 1:
			return 0.4
		case i%7 == 1:
			return math.NaN()
		}
		return 0.1
	}
	for _, c := range []struct {
		name string
		u    usage
		oom  api.Bytes
		want *api.Amount
		note string
	}{
		{"nothing measured", usage{}, 0, nil, "measured for 0 hours, needs 3 days"},
		{"too short", usage{week(30*time.Hour, peaks), week(30*time.Hour, always(mib))}, 0, nil,
			"measured for 1.25 days, needs 3 days"},
		{"busy at times", usage{week(adviceSince, peaks), week(adviceSince, always(200*mib))}, 0,
			&api.Amount{CPU: 460, Memory: 240 * api.MiB}, ""},
		{"idle", usage{week(adviceSince, always(0)), week(adviceSince, always(0))}, 0,
			&api.Amount{CPU: 10, Memory: 16 * api.MiB}, ""},
		{"ended for its memory", usage{week(adviceSince, always(0.1)), week(adviceSince, always(700*mib))}, 1000 * api.MiB,
			&api.Amount{CPU: 120, Memory: 1200 * api.MiB}, "was ended at 1000 MiB of memory"},
		{"fills what it has", usage{week(adviceSince, always(0.1)), week(adviceSince, always(1000*mib))}, 0,
			&api.Amount{CPU: 120, Memory: 1152 * api.MiB},
			"always uses nearly all of its memory; check if it sizes itself by its limit"},
	} {
		got := advise("shop", service, c.u, c.oom)
		if got.Note != c.note || (got.Advice == nil) != (c.want == nil) || c.want != nil && *got.Advice != *c.want {
			t.Errorf("%s: %+v %+v, want %+v", c.name, got, got.Advice, c.want)
		}
	}
}

func TestSaved(t *testing.T) {
	one := advice{Copies: 3, Now: api.Amount{CPU: 1000, Memory: api.GiB}, Advice: &api.Amount{CPU: 250, Memory: 2 * api.GiB}}
	want := api.Amount{CPU: 2250, Memory: -3 * api.GiB}
	if got := saved([]advice{one, {Copies: 5, Now: api.Amount{CPU: 9}}}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	for sum, text := range map[api.Amount]string{
		want:                                "frees 2.25 cpu and needs 3 GiB more",
		{CPU: 500, Memory: api.GiB}:         "frees 0.5 cpu and 1 GiB",
		{CPU: -500, Memory: -100 * api.MiB}: "needs 0.5 cpu and 100 MiB more",
		{}:                                  "",
	} {
		if got := effect(sum); got != text {
			t.Errorf("%+v: %q, want %q", sum, got, text)
		}
	}
}
