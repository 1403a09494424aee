package console

import (
	"context"
	"errors"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/requests/reports"
)

const (
	// requestsSpan is the time that a table of routes covers.
	requestsSpan = 15 * time.Minute
	routesShown  = 15
	recentShown  = 10
)

// appRequests is what an app's page shows of its requests.
type appRequests struct {
	reports.Report
	More int // routes that are not shown
}

// readRequests returns the app's latest requests. The page shows what it can get, and says what is missing.
func (l *call) readRequests(ctx context.Context) *appRequests {
	r := &appRequests{}
	r.Query = reports.Query{App: l.app(), From: l.now.Add(-requestsSpan), To: l.now}
	err := r.ReadRoutes(ctx, l.rack)
	if err == nil && len(r.Routes) > 0 {
		err = r.ReadRecent(ctx, l.rack)
	}
	if err != nil {
		r.Warnings = append(r.Warnings, err.Error())
	}
	r.Routes, r.More = first(r.Routes, routesShown)
	r.Recent, _ = first(r.Recent, recentShown)
	return r
}

// routeComparison has an app's routes before and after a deployment.
type routeComparison struct {
	Changes  []reports.Change
	More     int
	Warnings []string
	Late     bool
	// During means that the release has not gone live, so the second period is the deployment itself.
	During bool
}

// compareRoutes compares the routes around a deployment. It returns nil for an app's first one.
func (l *call) compareRoutes(d *api.Deployment) *routeComparison {
	if d.Previous == "" {
		return nil
	}
	c, err := slowly(l, string(d.ID), func(ctx context.Context) (c routeComparison, err error) {
		all, err := l.rack.Deployments(ctx, l.app())
		if err != nil {
			return c, err
		}
		var before, after reports.Report
		before.Query, after.Query = periodsAround(l.app(), d, all, l.now)
		if err := firstError(before.ReadRoutes(ctx, l.rack), after.ReadRoutes(ctx, l.rack)); err != nil {
			return c, err
		}
		c.During = d.Status != api.DeploySucceeded
		c.Changes, c.More = first(reports.Compare(before.Routes, after.Routes), routesShown)
		c.Warnings = slices.Compact(slices.Sorted(slices.Values(append(before.Warnings, after.Warnings...))))
		return c, nil
	})
	if c.Late = errors.Is(err, errLate); err != nil && !c.Late {
		c.Warnings = []string{err.Error()}
	}
	return &c
}

// periodsAround returns the periods to compare for a deployment. Neither reaches into another deployment.
func periodsAround(
	app api.AppName, d *api.Deployment, all []api.Deployment, now time.Time,
) (before, after reports.Query) {
	before = reports.Query{App: app, From: d.Created.Add(-requestsSpan), To: d.Created}
	after = reports.Query{App: app, From: d.Created, To: now}
	if d.Status == api.DeploySucceeded {
		after.From = d.Ended
		after.To = d.Ended.Add(min(requestsSpan, now.Sub(d.Ended)))
	} else if d.Status.Ended() {
		after.To = d.Ended
	}
	for i := range all {
		switch other := &all[i]; {
		case other.Created.Before(d.Created) && other.Ended.After(before.From):
			before.From = other.Ended
		case other.Created.After(d.Created) && other.Created.Before(after.To):
			after.To = other.Created
		}
	}
	return before, after
}
