package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/internal/history"
	"slipway/internal/requests"
	"slipway/server/panics"
	"slipway/server/term"
	"slipway/server/troubles"
)

// failingRoutes has the routes whose requests are failing, by app.
type failingRoutes = map[api.AppName][]troubles.FailingRoute

// nodesPerTick limits the leader's work. Each search asks every node, so a larger rack searches less often.
const nodesPerTick = 250

// appsAtOnce is how many apps are queried at the same time.
const appsAtOnce = 2

// RunRequests looks for failing routes until ctx ends. Only the leader runs it.
func (wt *Watcher) RunRequests(ctx context.Context) error {
	defer wt.memory.setFailing(nil)
	var known failingRoutes
	var lastComplete time.Time
	budget := 0
	for range term.Ticks(ctx, history.Every) {
		if budget += nodesPerTick; budget < len(slices.Collect(wt.cfg.Store.View().Nodes())) {
			continue
		}
		budget = 0
		found, complete := wt.findFailingRoutes(ctx, known)
		if complete {
			lastComplete = wt.cfg.Now()
		} else if wt.cfg.Now().Sub(lastComplete) < troubles.FailingWindow {
			for app, routes := range known { // missing figures are no sign of recovery
				if len(found[app]) == 0 {
					found[app] = routes
				}
			}
		}
		known = found
		wt.memory.setFailing(known)
	}
	return nil
}

func (w *memory) setFailing(failing failingRoutes) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failing = failing
}

// findFailingRoutes asks the nodes which apps have had errors, and judges the routes of only those. So a healthy rack
// costs one query with an empty answer. complete is false if some figures were missing.
func (wt *Watcher) findFailingRoutes(ctx context.Context, known failingRoutes) (found failingRoutes, complete bool) {
	found = failingRoutes{}
	if !wt.servesRequests() {
		return found, true
	}
	suspects, complete, _ := wt.cfg.Metrics.AllApps(ctx, fmt.Sprintf(
		`sum by (app) (sum_over_time(%s{result=~"%s|%s|%s"}[%s])) >= %d`,
		requests.CountMetric, requests.AppError, requests.RouterError, requests.Unanswered,
		troubles.FailingWindow, troubles.FailuresMin))
	routes := make([][]troubles.FailingRoute, len(suspects))
	answered := make([]bool, len(suspects))
	var group errgroup.Group
	group.SetLimit(appsAtOnce)
	for i, suspect := range suspects {
		group.Go(func() error {
			defer panics.Recover(ctx)
			app := api.AppName(suspect.Labels["app"])
			routes[i], answered[i] = wt.judgeRoutes(ctx, app, known[app])
			return nil
		})
	}
	_ = group.Wait() // answered has the failures
	for i, suspect := range suspects {
		found[api.AppName(suspect.Labels["app"])] = routes[i]
	}
	return found, complete && !slices.Contains(answered, false)
}

// judgeRoutes returns an app's failing routes. If its history is too large for a query, the last minutes must do.
func (wt *Watcher) judgeRoutes(
	ctx context.Context, app api.AppName, known []troubles.FailingRoute,
) (routes []troubles.FailingRoute, complete bool) {
	query := func(span time.Duration) string { return fmt.Sprintf("%s{app=%q}[%s]", requests.CountMetric, app, span) }
	series, complete, err := wt.cfg.Metrics.AllApps(ctx, query(troubles.RequestHistory))
	if err != nil {
		series, complete, _ = wt.cfg.Metrics.AllApps(ctx, query(troubles.FailingWindow/2))
	}
	return troubles.JudgeRequests(wt.cfg.Store.View(), app, series, known, wt.cfg.Now()), complete
}

// servesRequests reports whether the rack has a router, and an app that was deployed.
func (wt *Watcher) servesRequests() bool {
	v := wt.cfg.Store.View()
	return slices.ContainsFunc(slices.Collect(v.Nodes()), func(n *api.Node) bool { return n.Router }) &&
		slices.ContainsFunc(slices.Collect(v.Apps()), func(a *api.App) bool { return a.Release != "" })
}
