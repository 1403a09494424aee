package troubles

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
)

// dropAge is how long a drain has a trouble after it has dropped a line.
const dropAge = 10 * time.Minute

// Drain is what the leader has learned about a drain from the reports of the nodes.
type Drain struct {
	api.Drain
	// Lost is how many lines it has dropped from FirstDrop to LastDrop, without a pause of dropAge.
	Lost                uint64
	FirstDrop, LastDrop time.Time
	// counted has the last count of dropped lines of each node, also of those that do not answer now.
	counted map[api.NodeID]uint64
}

// NoteDrains adds new reports to what is known. Nodes count the dropped lines since their agent started, so only a
// count that grows says that lines are dropped now. leader is when the first reports were asked for.
func NoteDrains(known []Drain, reports []api.Drain, leader, now time.Time) []Drain {
	before := map[string]Drain{}
	for _, d := range known {
		before[d.Name] = d
	}
	var next []Drain
	for _, report := range reports {
		d := before[report.Name]
		if !d.Created.Equal(report.Created) {
			d = Drain{}
		}
		counted := map[api.NodeID]uint64{}
		maps.Copy(counted, d.counted)
		var lost uint64
		for _, n := range report.Nodes {
			switch was, seen := counted[n.Node]; {
			case !seen && report.Created.Before(leader): // they may have been dropped long ago
			case n.Dropped < was: // the agent has started again
				lost += n.Dropped
			default:
				lost += n.Dropped - was
			}
			counted[n.Node] = n.Dropped
		}
		if lost > 0 && now.Sub(d.LastDrop) >= dropAge {
			d.Lost, d.FirstDrop = 0, now
		}
		if lost > 0 {
			d.Lost, d.LastDrop = d.Lost+lost, now
		}
		d.Drain, d.counted = report, counted
		next = append(next, d)
	}
	return next
}

// rackDrains finds the log drains for all apps that drop lines, or cannot send them.
func (s *search) rackDrains() { s.drainsOf("") }

// drains does the same for the drains of an app.
func (s *search) drains(a *api.App) { s.drainsOf(a.Name) }

func (s *search) drainsOf(app api.AppName) {
	for i := range s.Drains {
		d := &s.Drains[i]
		if d.App != app || !s.exists(d) {
			continue
		}
		t := api.Trouble{Kind: api.TroubleDrain, App: app, Object: d.Name,
			Next: []string{command("", "rack", "drains"), command("", "rack", "drains", "test", d.Name)}}
		problem, nodes, dropping := "", []string{}, d.Lost > 0 && s.Now.Sub(d.LastDrop) < dropAge
		for _, n := range d.Nodes {
			// If nothing waits, the problem is why the last lines were dropped. It stays until the next line is sent.
			if n.Problem != "" && (dropping || n.Dropped == 0 || n.Waiting > 0) {
				problem, nodes = cmp.Or(problem, n.Problem), append(nodes, cmp.Or(n.Name, string(n.Node)))
			}
		}
		switch {
		case dropping:
			t.State, t.Summary, t.Since = "dropping", "log drain "+d.Name+" is dropping log lines", d.FirstDrop
			t.Evidence = []string{fmt.Sprintf("dropped lines: %d, most recently at %s", d.Lost, stamp(d.LastDrop))}
		case problem != "":
			t.State, t.Summary = "failed", "log drain "+d.Name+" cannot send logs"
		default:
			continue
		}
		if problem != "" {
			t.Evidence = append(t.Evidence, fmt.Sprintf("on %s: %s", some(nodes), problem))
		}
		s.add(t)
	}
}

// exists reports whether the state still has a drain. Reports are some seconds old.
func (s *search) exists(d *Drain) bool {
	if d.Resource == "" {
		_, ok := s.v.Drain(d.Name)
		return ok
	}
	a, ok := s.v.App(d.App)
	if !ok {
		return false
	}
	r, ok := s.v.Release(s.v.TargetRelease(a))
	return ok && slices.ContainsFunc(r.Drains, func(o api.ReleaseDrain) bool { return o.Resource == d.Resource })
}
