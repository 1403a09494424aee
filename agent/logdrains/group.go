package logdrains

import (
	"cmp"
	"slices"
)

// turnMax is how many lines a service may add to a batch before it is the turn of the next one.
const turnMax = 256

// group has the logs of one service. Its lines are sent in order of time, because they are one stream for Loki, which
// refuses those that are far behind the newest. Groups take turns, so a service that floods does not delay the others.
type group struct {
	sources []*source
	ready   []*source // those that have a line, during pull
}

// groupsOf divides logs into groups, in a fixed order. It sorts its argument.
func groupsOf(all []*source) (groups []*group) {
	slices.SortFunc(all, func(a, b *source) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service), cmp.Compare(a.dir, b.dir))
	})
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].App == all[0].App && all[n].Service == all[0].Service {
			n++
		}
		groups, all = append(groups, &group{sources: all[:n]}), all[n:]
	}
	return groups
}

// pull adds the oldest lines to a queue, up to turnMax. It returns false if there were none. peek reports whether a log
// has a next entry.
func (g *group) pull(q *queue, peek func(*source) bool) bool {
	g.ready = g.ready[:0]
	for _, s := range g.sources {
		if peek(s) {
			g.ready = append(g.ready, s)
		}
	}
	some := len(g.ready) > 0
	for n := 0; n < turnMax && len(g.ready) > 0 && !q.full(); n++ {
		oldest := 0
		for i := 1; i < len(g.ready); i++ {
			if g.ready[i].head.Time.Before(g.ready[oldest].head.Time) {
				oldest = i
			}
		}
		s := g.ready[oldest]
		s.take(q)
		if !peek(s) {
			s.setPosition()
			g.ready = slices.Delete(g.ready, oldest, oldest+1)
		}
	}
	for _, s := range g.ready {
		s.setPosition()
	}
	return some
}
