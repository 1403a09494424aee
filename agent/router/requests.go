package router

import (
	"context"
	"net/http"
	"time"

	"slipway/agent/router/stats"
	"slipway/internal/requests"
)

// countByRoute adds a finished request to the statistics of its route, and logs a sample of the failed and slow ones.
// Redirects, refusals by a rule and maintenance pages are what the app's owner asked for, so they are left out.
func (r *Router) countByRoute(f *proxyRequest, counted *stats.Request) {
	if !f.admitted && (f.status < http.StatusInternalServerError || f.route.Gate != nil) {
		return
	}
	o := stats.Outcome{
		Result: f.routeResult(), Status: f.status, Begun: f.begun, Took: f.head, Client: f.client.Addr,
		NoRoutes: f.route.Web.NoRoutes(),
	}
	if !f.admitted {
		o.Took = time.Since(f.begun)
	}
	name, kind := counted.End(o)
	if kind == "" {
		return
	}
	e := requests.Event{
		Kind: kind, Route: name, Status: f.status, By: requests.ByRouter, Seconds: o.Took.Seconds(), Process: f.process,
	}
	if f.wroteHeader {
		e.By = requests.ByApp
	} else if o.Result == requests.Abandoned || o.Result == requests.Unanswered {
		e.By = requests.ByClient
	}
	r.logs.Of(f.route.Key).Note(time.Now(), e.Line())
}

// routeResult classifies a finished request.
func (f *proxyRequest) routeResult() requests.Result {
	switch {
	case f.shed:
		return requests.Shed
	case f.status == statusClientGone && !f.wroteHeader && f.head >= requests.PatienceMin:
		return requests.Unanswered
	case f.status == 0, f.status == statusClientGone:
		return requests.Abandoned
	case f.broken && f.status < http.StatusInternalServerError:
		return requests.Cut
	case f.status < http.StatusBadRequest:
		return requests.OK
	case f.status < http.StatusInternalServerError, f.status == http.StatusNotImplemented:
		return requests.ClientError
	case f.wroteHeader:
		return requests.AppError
	case f.admitted && f.status == http.StatusServiceUnavailable:
		return requests.Unavailable
	}
	return requests.RouterError
}

func (r *Router) takeRequests(*http.Request) (any, error) {
	return r.compiler.Metrics.TakeRequests(), nil
}

// TakeRequests returns what the router has counted by route since the last call.
func (c *Client) TakeRequests(ctx context.Context) (counts []requests.RouteCounts, err error) {
	err = c.call(ctx, http.MethodPost, "/requests", nil, &counts)
	return counts, err
}
