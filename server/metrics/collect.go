package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/history"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/panics"
)

const (
	// nodesAtOnce is how many nodes are asked at the same time, and nodeMax how long one may take.
	nodesAtOnce = 32
	nodeMax     = 15 * time.Second
)

// collector fetches series from the nodes for one query.
type collector struct {
	engine *Engine

	ctx context.Context //nolint:containedctx // the engine asks for a Querier without one
	app api.AppName     // "" is all that the caller may see
	own bool            // the rack itself asks, about the app
	// allApps widens a query of the rack itself to every app.
	allApps bool
	// hidden reports whether a query of the rack does not see a series of the app; nil if it sees all.
	hidden func(pairs []string) bool

	mu      sync.Mutex
	missing error // what was not collected; nil if everything was
}

// Querier implements storage.Queryable.
func (c *collector) Querier(from, to int64) (storage.Querier, error) {
	return &querier{c, time.UnixMilli(from), time.UnixMilli(to)}, nil
}

type querier struct {
	*collector

	from, to time.Time
}

// Close implements storage.Querier.
func (*querier) Close() error { return nil }

// LabelValues implements storage.Querier. The engine does not call it.
func (*querier) LabelValues(
	context.Context, string, *storage.LabelHints, ...*labels.Matcher,
) ([]string, annotations.Annotations, error) {
	return nil, nil, errors.ErrUnsupported
}

// LabelNames implements storage.Querier. The engine does not call it.
func (*querier) LabelNames(
	context.Context, *storage.LabelHints, ...*labels.Matcher,
) ([]string, annotations.Annotations, error) {
	return nil, nil, errors.ErrUnsupported
}

// Select implements storage.Querier.
func (q *querier) Select(
	ctx context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher,
) storage.SeriesSet {
	from, to := q.from, q.to
	if hints != nil && hints.Start != 0 {
		from, to = time.UnixMilli(hints.Start), time.UnixMilli(hints.End)
	}
	found, err := q.collect(ctx, history.Query{From: from, To: to, Matchers: matchersOf(matchers)})
	if err != nil {
		return storage.ErrSeriesSet(err)
	}
	set := &seriesSet{at: -1, warnings: found.warnings}
	for key, points := range found.series {
		slices.SortFunc(points, func(a, b point) int { return cmp.Compare(a.t, b.t) })
		points = slices.CompactFunc(points, func(a, b point) bool { return a.t == b.t })
		set.list = append(set.list, oneSeries{labels.FromStrings(strings.Split(key, "\xff")...), points})
	}
	slices.SortFunc(set.list, func(a, b oneSeries) int { return labels.Compare(a.labels, b.labels) })
	return set
}

// names lists the series that a query selects.
func (c *collector) names(q api.MetricsQuery, matchers []*labels.Matcher) (*api.MetricsAnswer, error) {
	found, err := c.collect(c.ctx, history.Query{From: q.From, To: q.To, Matchers: matchersOf(matchers), Names: true})
	if err != nil {
		return nil, err
	}
	out := &api.MetricsAnswer{Type: "names", Series: []api.MetricsSeries{}}
	for _, key := range slices.Sorted(maps.Keys(found.series)) {
		out.Series = append(out.Series, api.MetricsSeries{Labels: labels.FromStrings(strings.Split(key, "\xff")...).Map()})
	}
	for _, w := range found.warnings {
		out.Warnings = append(out.Warnings, w.Error())
	}
	return out, nil
}

func matchersOf(list []*labels.Matcher) (out []history.Matcher) {
	for _, m := range list {
		out = append(out, history.Matcher{Name: m.Name, Op: m.Type.String(), Value: m.Value})
	}
	return out
}

// collection is what the nodes have for one selector.
type collection struct {
	query    history.Query
	visible  func(labels []string) state.Spans
	names    bool // the values are not wanted
	mu       sync.Mutex
	series   map[string][]point
	count    int
	warnings annotations.Annotations
	missing  error // the last of the warnings
}

// collect asks all servers and nodes.
func (c *collector) collect(ctx context.Context, q history.Query) (*collection, error) {
	found := &collection{query: q, visible: c.visible, names: q.Names, series: map[string][]point{}}
	q.Names, q.Notes = q.Names && !c.needsTimes(q), !c.own
	if c.engine.cfg.History != nil {
		if err := c.engine.cfg.History(q, found.add); err != nil {
			return nil, err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(nodesAtOnce)
	for _, m := range c.machines(q) {
		group.Go(func() error {
			err := m.err
			if err == nil {
				err = panics.Catch(ctx, func() error { return c.fetch(ctx, m.id, q, found.add) })
			}
			if err == nil || ctx.Err() != nil || api.CodeOf(err) == api.CodeExhausted {
				return err
			}
			found.mu.Lock()
			defer found.mu.Unlock()
			found.lack(fmt.Errorf("the metrics of %s are missing: %w", m.name, err))
			return nil
		})
	}
	err := group.Wait()
	if found.missing != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.missing = found.missing
	}
	return found, err
}

// lack records that a part of the answer is missing. The caller holds f.mu.
func (f *collection) lack(err error) {
	f.missing = err
	f.warnings.Add(err)
}

// needsTimes reports whether only the times of its values can tell that a series is one of the caller's apps, and not
// one of another app with the same name. Nodes list the series of whole hours.
func (c *collector) needsTimes(q history.Query) bool {
	v := c.engine.cfg.Store.View()
	t, limited := c.engine.cfg.Callers.LimitedToken(c.ctx, v)
	if !limited {
		return false
	}
	names := slices.Clone(t.Apps)
	for _, team := range t.Teams {
		for a := range v.AppsOf(team) {
			names = append(names, a.Name)
		}
	}
	for d := range v.DeletedApps() {
		if slices.Contains(t.Teams, d.App.Team) {
			names = append(names, d.App.Name)
		}
	}
	return slices.ContainsFunc(names, func(app api.AppName) bool {
		spans := v.SpansOf(t, app)
		return len(spans) > 0 && !spans.Cover(q.From.Add(-time.Hour), q.To.Add(time.Hour))
	})
}

// visible returns the times of which the caller may see a series. Those without an app are about the rack.
func (c *collector) visible(pairs []string) state.Spans {
	v, app := c.engine.cfg.Store.View(), api.AppName(label(pairs, "app"))
	switch {
	case c.app != app && (c.own || c.app != "") && !c.allApps:
		return nil
	case !c.own:
		return c.engine.cfg.Callers.Spans(c.ctx, v, app)
	case c.hidden != nil && c.hidden(pairs):
		return nil
	}
	if a, ok := v.App(app); ok {
		return state.Spans{{From: a.NameSince()}}
	}
	return state.Spans{{}}
}

// label returns the value of a label; "" if the series does not have it.
func label(pairs []string, name string) (value string) {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == name {
			value = pairs[i+1]
		}
	}
	return value
}

// fetch reads what a node has for a query.
func (c *collector) fetch(
	ctx context.Context, node api.NodeID, q history.Query, add func([]history.Series) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, nodeMax)
	defer cancel()
	stream, err := c.engine.cfg.Agents.OpenStream(ctx, node, &pb.Open{Kind: "metrics", Query: pb.Marshal(q)})
	if err != nil {
		return err
	}
	for {
		f, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return api.Errorf(api.CodeUnavailable, "the node ended the answer before its end")
		case err != nil:
			return pb.FromError(err)
		case f.GetFailure() != nil:
			return f.GetFailure().Err()
		case f.GetExit() != nil:
			return nil
		}
		part, err := pb.Unmarshal[[]history.Series](f.GetAnswer())
		if err == nil {
			err = add(part)
		}
		if err != nil {
			return err
		}
	}
}

// add adds what a node has, without what the caller may not see.
func (f *collection) add(part []history.Series) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	from, to := f.query.From.UnixMilli(), f.query.To.UnixMilli()
	for _, s := range part {
		if s.Note {
			f.warnDropped(s)
			continue
		}
		spans := f.visible(s.Labels)
		if len(s.Labels)%2 != 0 || len(spans) == 0 {
			continue
		}
		key := history.Key(s.Labels...)
		points := f.series[key]
		if s.Chunk != nil {
			all, err := history.Decode(s.Chunk)
			if err != nil {
				f.lack(err)
				continue
			}
			for _, p := range all {
				if p.At >= from && p.At <= to && spans.Contain(time.UnixMilli(p.At)) {
					points = append(points, point{p.At, p.Value})
				}
			}
			if len(points) == 0 {
				continue // not even its labels are for the caller
			}
		}
		if f.names {
			points = nil
		}
		if f.count += len(points) - len(f.series[key]); f.count > samplesMax {
			return tooMany()
		}
		f.series[key] = points
	}
	return nil
}

// metricSource is a node or server that can have a part of the answer to a query.
type metricSource struct {
	id   api.NodeID
	name string // for people
	err  error  // why it cannot be asked
}

// machines returns the nodes to ask, and the other servers. Their metrics are about themselves and the rack, so only
// those may see them who may see every app.
func (c *collector) machines(q history.Query) (out []metricSource) {
	for n := range c.engine.cfg.Store.View().Nodes() {
		if n.Status == api.NodeReady && allows(q, "instance", n.Name) {
			out = append(out, metricSource{id: n.ID, name: "node " + n.Name})
		}
	}
	if c.own || c.app != "" || c.engine.cfg.Members == nil ||
		!allows(q, "app", "") || !allows(q, "job", "slipway-server") ||
		aboutNodes(q) || !c.engine.cfg.Callers.SeesRack(c.ctx) {
		return out
	}
	servers, err := c.engine.cfg.Members.Servers()
	if err != nil {
		return append(out, metricSource{name: "the other servers", err: err})
	}
	for _, s := range servers {
		if s.Leader || !allows(q, "instance", s.Name) { // the leader answers the query
			continue
		}
		m := metricSource{id: api.NodeID(helper.ServerNode + s.ID), name: "server " + s.Called()}
		if s.Status != "alive" {
			m.err = errors.New("the server does not answer")
		}
		out = append(out, m)
	}
	return out
}

// allows reports whether a query allows a value of a label.
func allows(q history.Query, label, value string) bool {
	for _, m := range q.Matchers {
		if m.Name == label && m.Op == "=" && m.Value != value {
			return false
		}
	}
	return true
}

// aboutNodes reports whether a query is about a metric that only agents and routers have.
func aboutNodes(q history.Query) bool {
	for _, m := range q.Matchers {
		if m.Name != "__name__" || m.Op != "=" {
			continue
		}
		for _, of := range []string{"agent", "balancer", "node", "process", "router"} {
			if strings.HasPrefix(m.Value, "slipway_"+of+"_") {
				return true
			}
		}
	}
	return false
}

// warnDropped warns if a node has dropped series of an app in the time of a query. The caller holds f.mu.
func (f *collection) warnDropped(s history.Series) {
	spans := f.visible(s.Labels)
	points, _ := history.Decode(s.Chunk) // a damaged note warns of nothing
	if slices.ContainsFunc(points, func(p history.Point) bool {
		at := time.UnixMilli(p.At)
		return spans.Contain(at) && !at.Before(f.query.From) && !at.After(f.query.To)
	}) {
		f.warnings.Add(fmt.Errorf("series of app %s are missing: a node had no room for more in that hour, or its team "+
			"had none; use fewer values in labels, and see: slipway rack teams", label(s.Labels, "app")))
	}
}
