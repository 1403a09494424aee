package control_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/server"
	"slipway/server/control"
)

// One team puts IDs into its labels. The series of the other are kept, and only queries about the first warn.
func TestDroppedSeriesWarn(t *testing.T) {
	store, err := history.Open(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, team := range []struct {
		app    string
		series int
	}{{"shop", 30_000}, {"blog", 2}} {
		var samples []history.Sample
		for i := range team.series {
			samples = append(samples, history.Sample{Labels: history.Key("__name__", "calls", "app", team.app, "id", fmt.Sprint(i)), Value: 1})
		}
		if err := store.AddWithin(now.Add(-time.Second), history.Share{Owner: team.app, Max: 5}, samples); err != nil {
			t.Fatal(err)
		}
	}
	f := newFixture(t)
	s := control.New(control.Config{Store: f, Callers: &caller{}, Agents: metricNodes{}, Members: members{}, History: store.Read,
		Scheduler: server.Planner{}, Rand: func() uint64 { return f.View().Index() }, Now: func() time.Time { return now }})
	for _, c := range []struct {
		query  string
		series int
		warns  bool
	}{{`calls{app="shop"}`, 5, true}, {`calls{app="blog"}`, 2, false}, {`calls`, 7, true}, {`calls offset 20m`, 0, false}} {
		answer, err := ask(t, s, "", api.MetricsQuery{Query: c.query, To: now})
		warns := strings.Contains(fmt.Sprint(answer.Warnings), "series of app shop are missing")
		if err != nil || len(answer.Series) != c.series || warns != c.warns {
			t.Errorf("%s: %+v, %v", c.query, answer, err)
		}
	}
}
