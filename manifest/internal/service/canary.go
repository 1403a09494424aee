package service

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// canary reads how clients move to a new release. Blue-green is a canary with all clients at once.
func (l *Loader) canary(spec *api.ServiceSpec, n *tree.Node) {
	shares, all := n.Get("canary"), n.Get("strategy").String("") == "blue-green"
	metrics := n.Get("metrics")
	c := l.measures(spec.Name, metrics)
	c.Pause = n.Get("pause").Seconds(600)
	for _, item := range shares.Elements() {
		share := item.Number(0)
		if len(c.Shares) > 0 && share <= c.Shares[len(c.Shares)-1] {
			l.Problem(item, "service %s: the shares of a canary must grow", spec.Name).Hint("write them as [5, 25, 50]")
			return
		}
		c.Shares = append(c.Shares, share)
	}
	at := shares.Or(n.Get("strategy"))
	switch {
	case all && shares != nil:
		l.Problem(shares, "service %s has a canary, and its strategy is blue-green", spec.Name).Hint("remove one of them")
	case all && metrics != nil:
		l.Problem(metrics, "service %s: blue-green compares no requests, because all clients get the new release at once",
			spec.Name).
			Hint("remove metrics, or replace strategy by canary: [5, 25, 50]")
	case !all && len(c.Shares) == 0:
		if unused := metrics.Or(n.Get("pause")); unused != nil {
			l.Problem(unused, "service %s: %s needs a canary", spec.Name,
				unused.Path).Hint("add canary: [5, 25, 50] under deployment")
		}
	case !spec.Routed():
		l.Problem(at, "service %s gets no requests from the router, so its clients can not move in steps", spec.Name).
			Hint("remove " + at.Path)
	case spec.Singleton || spec.Maximum == 100:
		l.Problem(at, "service %s can not have more copies during a deployment, and a canary needs some", spec.Name).
			Hint("raise deployment.maximum, or remove " + at.Path)
	default:
		if all {
			c = api.Canary{Shares: []int{100}, Pause: c.Pause}
		}
		spec.Canary = &c
	}
}

// canaryQueriesMax limits the queries of a canary. The leader asks each of them again and again.
const canaryQueriesMax = 10

// measures reads how a canary judges the new release.
func (l *Loader) measures(service api.ServiceName, n *tree.Node) api.Canary {
	c := api.Canary{Errors: 2, Latency: n.Get("latency").Number(50), Requests: n.Get("requests").Number(0)}
	if v := float(n.Get("errors")); v != nil {
		c.Errors = *v
	}
	if v := float(n.Get("clientErrors")); v != nil {
		c.ClientErrors = *v
	}
	for _, f := range n.Entries() { // ignored, it would never find anything
		if !slices.Contains([]string{"errors", "clientErrors", "latency", "requests", "queries"}, f.Name) {
			l.Problem(f.Value, "service %s: a canary can not measure %s", service,
				tree.Quote(f.Name)).Hint("write errors, clientErrors, latency, requests or queries")
		}
	}
	for i, item := range n.Get("queries").Elements() {
		q := api.CanaryQuery{Query: item.Get("query").String(""), Min: float(item.Get("min")), Max: float(item.Get("max"))}
		switch {
		case strings.TrimSpace(q.Query) == "" || q.Min == nil && q.Max == nil:
			l.Problem(item, "%s needs a query and a limit", item.Path).Hint("write query, and min or max")
		case q.Min != nil && q.Max != nil && *q.Min > *q.Max:
			l.Problem(item, "%s allows no value, because min is above max", item.Path).Hint("swap them")
		case i == canaryQueriesMax:
			l.Problem(item, "service %s: a canary can have at most %d queries", service, canaryQueriesMax).Hint("remove some")
		}
		c.Queries = append(c.Queries, q)
	}
	return c
}

// float returns the number of a node; nil if it has none.
func float(n *tree.Node) *float64 {
	v, err := strconv.ParseFloat(n.String(""), 64)
	if err != nil {
		return nil
	}
	return &v
}
