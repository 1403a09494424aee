package autoscale

import (
	"testing"
	"time"

	"slipway/api"
)

func TestAMaximumThatIsTooLow(t *testing.T) {
	key, h, now := api.ServiceKey{App: "shop", Service: "web"}, &History{}, time.Unix(1e9, 0)
	all := Histories{known: map[api.ServiceKey]*History{key: h}}
	for _, c := range []struct {
		load         float64
		rounds, need int
	}{{420, 10, 0}, {841, 2, 0}, {841, 6, 5}, {400, 6, 0}} {
		for range c.rounds {
			now = now.Add(Interval)
			h.Next(now, 2, 1, 2, []Metric{{Name: "cpu", Total: c.load, Target: 210, Known: true}})
		}
		if got := all.Capped(now)[key]; got.Need != c.need {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
