// Package reports reads an app's request statistics for the CLI and the console. It uses only the API for metrics and
// logs, so callers see exactly what their token lets them see there.
package reports

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/requests"
)

// Rack is the part of the client that reports need.
type Rack interface {
	Metrics(ctx context.Context, app api.AppName, q api.MetricsQuery) (api.MetricsAnswer, error)
	Logs(ctx context.Context, q api.LogQuery, see func([]api.LogLine) error) error
}

// Query selects requests.
type Query struct {
	App     api.AppName     `json:"app"`
	Service api.ServiceName `json:"service,omitempty"` // "" for all
	From    time.Time       `json:"from"`
	To      time.Time       `json:"to"`
}

// Report describes the requests that a query selects.
type Report struct {
	Query
	// Routes has the routes with the most errors first, and then the busiest.
	Routes []Route `json:"routes"`
	// Recent has failed and slow requests, newest first.
	Recent []requests.Event `json:"recent"`
	// Warnings say what is missing, such as a node that did not answer.
	Warnings []string `json:"warnings,omitempty"`
}

const (
	// linesMax is how many lines are read from each router's log.
	linesMax = 200
	// alikeMax is how many recent requests with the same route and outcome are listed, so that rare ones stay visible.
	alikeMax = 3
)

// ReadRecent fills in r.Recent.
func (r *Report) ReadRecent(ctx context.Context, rack Rack) error {
	q := api.LogQuery{
		App: r.App, Service: r.Service, Since: r.From, Until: r.To, Filter: requests.LinePrefix, Last: linesMax,
		Previous: true,
	}
	events := []requests.Event{}
	err := rack.Logs(ctx, q, func(lines []api.LogLine) error {
		for i := range lines {
			if e, ok := requests.ParseEvent(&lines[i]); ok {
				events = append(events, e)
			} else if lines[i].Process == "" { // a note of the server
				r.warn(lines[i].Text)
			}
		}
		return nil
	})
	slices.SortStableFunc(events, func(a, b requests.Event) int { return b.At.Compare(a.At) })
	seen := map[requests.Event]int{}
	r.Recent = slices.DeleteFunc(events, func(e requests.Event) bool {
		alike := requests.Event{Service: e.Service, Route: e.Route, Kind: e.Kind, Status: e.Status, By: e.By}
		seen[alike]++
		return seen[alike] > alikeMax
	})
	return err
}

// Note explains why r.Routes shows no paths, or returns "" if there is nothing to explain.
func (r *Report) Note() string {
	for _, route := range r.Routes {
		switch {
		case route.Route == requests.Unrecorded:
			return fmt.Sprintf("The paths of %s are not recorded while its manifest sets http.routes to false.", route.Service)
		case route.Errors() > 0 && strings.HasSuffix(route.Route, " /*"):
			return fmt.Sprintf("%s includes the paths that fewer than three client addresses have used.", route.Route)
		}
	}
	return ""
}

func (r *Report) warn(text string) {
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// Change is a route in two periods. A period in which it had no requests has the zero Route.
type Change struct {
	Key
	Before, After Route
}

// Worse reports whether the route fails clearly more often than before.
func (c Change) Worse() bool {
	return c.After.Errors() > 1 && c.After.ErrorRate >= 2*c.Before.ErrorRate+0.01
}

// Slower reports whether the route is clearly slower than before.
func (c Change) Slower() bool { return c.Before.P95 > 0 && c.After.P95 >= 2*c.Before.P95+0.1 }

// Compare pairs the routes of two periods. Those that got worse come first.
func Compare(before, after []Route) (changes []Change) {
	index := map[Key]int{}
	for i, r := range after {
		index[r.Key] = i
		changes = append(changes, Change{Key: r.Key, After: r})
	}
	for _, r := range before {
		if i, ok := index[r.Key]; ok {
			changes[i].Before = r
		} else {
			changes = append(changes, Change{Key: r.Key, Before: r})
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.rank(), b.rank()) })
	return changes
}

func (c Change) rank() int {
	switch {
	case c.Worse():
		return 0
	case c.Slower():
		return 1
	}
	return 2
}

// Latency formats a time in seconds.
func Latency(seconds float64) string {
	if seconds < 1 {
		return fmt.Sprintf("%.0f ms", 1000*seconds)
	}
	return fmt.Sprintf("%.1f s", seconds)
}
