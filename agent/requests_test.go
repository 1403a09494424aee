package agent

import (
	"log/slog"
	"testing"
	"time"

	"slipway/internal/history"
	"slipway/internal/requests"
)

func TestIsolatedFailuresAreASeparateSeries(t *testing.T) {
	store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	defer store.Close(now)
	c := requests.RouteCounts{Route: "GET /"}
	c.Results[requests.AppError] = 5
	c.Isolated[requests.AppError] = 3
	if err := (&requestRecorder{store: store, node: "n1"}).add(now, []requests.RouteCounts{c}); err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"", "true"} {
		q := history.Query{From: now.Add(-time.Minute), To: now.Add(time.Minute), Matchers: []history.Matcher{
			{Name: "result", Op: "=", Value: "app_error"}, {Name: requests.IsolatedLabel, Op: "=", Value: value},
		}}
		found := 0
		err := store.Read(q, func(series []history.Series) error {
			found += len(series)
			return nil
		})
		if err != nil || found != 1 {
			t.Errorf("%d series have isolated=%q: %v", found, value, err)
		}
	}
}
