package commands

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestThePeriodOfRequests(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	if q, err := requestsPeriod("", "1h", now); err != nil || now.Sub(q.From) != 75*time.Minute {
		t.Errorf("with only --until: %+v, %v", q, err)
	}
	for since, until := range map[string]string{"1h": "2h", "soon": "now", "2h": "13h x"} {
		if q, err := requestsPeriod(since, until, now); err == nil {
			t.Errorf("--since %q --until %q is %+v", since, until, q)
		}
	}
}

func TestGraphsHaveATimeAxis(t *testing.T) {
	from := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	q := api.MetricsQuery{From: from, To: from.Add(20 * time.Minute), Step: time.Minute}
	got := draw(q, "CPU", "", []api.MetricsPoint{{At: from, Value: 1}})
	if !strings.HasSuffix(got, " └ 12:00         └ 12:16 UTC") {
		t.Error(got)
	}
}
