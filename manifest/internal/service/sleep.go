package service

import (
	"cmp"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// idleDefault is after how many seconds without use the last copy stops, if the minimum is 0.
const idleDefault = 600

// sleep reads whether the last copy of a service stops when nobody uses it. Something must be able to start it again.
func (l *Loader) sleep(spec *api.ServiceSpec, s *tree.Node) {
	scale, idle := &spec.Scale, s.Get("idle")
	quiet := s.Get("keda", "cooldownPeriod").Or(s.Get("autoscale", "cooldownPeriod"))
	if quiet != nil && scale.Min > 0 {
		l.NotActing(quiet.Path)
		l.Instead(quiet.Path, "it is for a minimum of 0, and "+grammar.SlowDown)
	}
	scaled := scale.Targets != nil || triggered(s) && !spec.Agent && scale.Max > 0
	if idle == nil && (scale.Min > 0 || !scaled) {
		return
	}
	switch wakes := spec.Routed() || scale.Targets != nil && scale.Targets.Queries != nil; {
	case scale.Min > 0 || scale.Max == 0:
		l.Problem(idle, "service %s: scale.idle needs a minimum of 0 and a maximum of at least 1",
			spec.Name).Hint("write scale: {min: 0, idle: 10m}")
	case wakes:
		scale.Count, scale.Idle = 1, idle.Or(quiet).Seconds(idleDefault)
		scale.Idle = min(max(scale.Idle, api.Seconds(grammar.IdleMin)), api.Seconds(grammar.IdleMax))
	case idle != nil:
		l.Problem(idle,
			"service %s: nothing can start a copy again: it gets no requests from outside, and has no target that is a query",
			spec.Name).
			Hint("write a minimum of 1, or add targets.queries, such as the length of its queue")
	case s.Get("autoscale") == nil || l.scalesFromZero(s): // otherwise it is a problem
		l.Warn(s,
			"service %s: it starts with no copies, and without copies there is no load to scale by; write a minimum of 1",
			spec.Name).Lost = true
	}
}

// queries reads the targets that are queries: ours, and those of Convox that mean the same. It adds the percentages of
// triggers to shares, by cpu and memory.
func (l *Loader) queries(s *tree.Node, shares map[string]int) *[]api.ScaleQuery {
	var out []api.ScaleQuery
	add := func(query string, value *tree.Node) bool {
		target, err := strconv.ParseFloat(value.String(""), 64)
		if err != nil || target <= 0 || strings.TrimSpace(query) == "" {
			return false
		}
		out = append(out, api.ScaleQuery{Query: query, Value: target})
		return true
	}
	for _, q := range s.Get("targets", "queries").Elements() {
		if !add(q.Get("query").String(""), q.Get("value")) {
			l.Problem(q, "%s needs a query and a value", q.Path)
		}
	}
	for _, q := range s.Get("targets", "external").Elements() {
		if !add(values.Selector(q.Get("name").String(""), q.Get("matchLabels").Texts()), q.Get("averageValue")) {
			l.NotActing(q.Path)
			l.Instead(q.Path, grammar.EachCopy)
		}
	}
	if q := s.Get("autoscale", "queueDepth"); q != nil {
		add(cmp.Or(q.Get("query").String(""), values.Selector(q.Get("metricName").String(""), nil)), q.Get("threshold"))
	}
	for _, q := range triggers(s) {
		kind := strings.ToLower(q.Get("type").String(""))
		if share := utilization(q); share > 0 {
			shares[kind] = share
		} else if kind != "prometheus" || q.Get("metricType").String("AverageValue") != "AverageValue" ||
			!add(q.Get("metadata", "query").String(""), q.Get("metadata", "threshold")) {
			l.NotActing(q.Path)
			l.Instead(q.Path, insteadOf(kind))
		}
	}
	if out == nil {
		return nil
	}
	return &out
}

// metrics reads where the processes of a service have metrics of their own.
func (l *Loader) metrics(spec *api.ServiceSpec, n *tree.Node) {
	if n == nil {
		return
	}
	spec.Metrics = &api.MetricsPage{Port: n.Get("port").Number(spec.Port.Number), Path: n.Get("path").String("/metrics")}
	if spec.Metrics.Port == 0 {
		l.Problem(n, "service %s: metrics has no port, and the service has none either", spec.Name).Hint("add port:")
	}
}
