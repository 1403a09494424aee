package scheduler

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/scheduler/schedulertest"
)

// TestBestIsBest compares every choice with that of a simple scorer, which looks at all nodes for each copy. The scorer
// is written from the documentation, without heaps, classes or caches.
func TestBestIsBest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRack(t)
		for range rapid.IntRange(1, 4).Draw(t, "steps") {
			r.checkChoices(t)
			plan, _ := r.schedule()
			r.Apply(plan)
			r.advance(t)
		}
	})
}

// checkChoices makes a plan for each service alone, and checks it copy by copy.
func (r *rack) checkChoices(t *rapid.T) {
	for _, k := range r.Keys() {
		plan, _ := Schedule(r, []api.ServiceKey{k}, nil, Input{Now: r.Now, IDs: api.NewIDs(1)})
		world := r.clone()
		for _, g := range plan.Place {
			spec, _ := r.Spec(g.Release, k.Service)
			if spec.Agent || keepsData(spec) {
				continue
			}
			for _, c := range g.Copies {
				best := world.exhaustive(spec, g)
				if best == nil || best.ID != c.Node {
					t.Fatalf("%s slot %d of %s goes to %s, the best node is %+v\n%+v", k, c.Slot, g.Release, c.Node, best, spec)
				}
				world.Apply(api.Plan{Place: []api.Group{{Key: k, Release: g.Release, Ask: g.Ask, Copies: []api.Copy{c}}}})
			}
		}
		if plan.Waiting[k] == "" {
			continue
		}
		for _, w := range r.Services[k].Want {
			// A service may only wait for a node if no node has room.
			spec, _ := r.Spec(w.Release, k.Service)
			if best := world.exhaustive(spec, api.Group{Key: k, Release: w.Release, Ask: spec.Scale.Ask}); best != nil && !world.excused(k, w, spec) {
				t.Fatalf("%s waits (%s) although %s has room for %s", k, plan.Waiting[k], best.ID, w.Release)
			}
		}
	}
}

// excused reports whether copies of a release may wait for other reasons than a lack of nodes.
func (r *rack) excused(k api.ServiceKey, w api.Want, spec *api.ServiceSpec) bool {
	for _, w := range r.Services[k].Want {
		if s, _ := r.Spec(w.Release, k.Service); s.Singleton {
			return true
		}
	}
	if spec.Agent || keepsData(spec) || r.yields(k, w) {
		return true
	}
	running := 0
	for _, p := range r.Processes {
		if p.Key() == k && p.Release == w.Release && p.Live() && p.Desired == api.DesiredRun {
			running++
		}
		if p.Key() == k && !p.Live() {
			return true // back-off may delay a slot
		}
	}
	return running >= w.Count
}

// yields reports whether a release is the newest and has a copy that is not ready, while an older one lacks copies.
func (r *rack) yields(k api.ServiceKey, w api.Want) bool {
	running, starting := map[api.ReleaseID]int{}, false
	for _, p := range r.Processes {
		if p.Key() == k && p.Live() && p.Desired == api.DesiredRun {
			running[p.Release]++
			starting = starting || p.Release == w.Release && !p.Ready
		}
	}
	want := r.Services[k].Want
	lacks := func(old api.Want) bool { return running[old.Release] < old.Count }
	return starting && w.Release == want[0].Release && slices.ContainsFunc(want[1:], lacks)
}

func (r *rack) clone() *rack {
	c := *r.Rack
	c.Processes = nil
	for _, p := range r.Processes {
		q := *p
		c.Processes = append(c.Processes, &q)
	}
	return &rack{&c}
}

// exhaustive returns the best node for one more copy; nil if none takes it.
func (r *rack) exhaustive(spec *api.ServiceSpec, g api.Group) *api.Node {
	var best *api.Node
	var bestLevel, bestScore int64
	for _, n := range r.All {
		if !n.Eligible() || !spec.Suits(n) || !g.Ask.Fits(n.Available().Sub(r.Used(n.ID).Amount)) || !r.distinct(spec, g, n) || r.collides(spec, n) {
			continue
		}
		level, score := r.naiveLevel(spec, g, n), r.naiveScore(spec, g, n)
		first := best == nil || level < bestLevel || level == bestLevel && score > bestScore
		if !first && level == bestLevel && score == bestScore {
			a, b := tieOf(n.ID), tieOf(best.ID)
			first = a > b || a == b && n.ID < best.ID
		}
		if first {
			best, bestLevel, bestScore = n, level, score
		}
	}
	return best
}

// distinct checks distinct_hosts and distinct_property.
func (r *rack) distinct(spec *api.ServiceSpec, g api.Group, n *api.Node) bool {
	for _, c := range spec.Constraints {
		most := 1
		if v, err := strconv.Atoi(c.Value); err == nil && v > 0 {
			most = v
		}
		value, _ := n.Attribute(c.Attribute)
		copies := r.count(g, func(o *api.Node) bool {
			other, ok := o.Attribute(c.Attribute)
			return c.Operator == api.DistinctHosts && o.ID == n.ID || c.Operator == api.DistinctProperty && ok && other == value
		})
		if c.Operator == api.DistinctHosts && copies > 0 || c.Operator == api.DistinctProperty && copies >= most {
			return false
		}
	}
	return true
}

// collides reports whether a fixed host port is taken.
func (r *rack) collides(spec *api.ServiceSpec, n *api.Node) bool {
	return slices.ContainsFunc(spec.HostPorts, func(p api.HostPort) bool {
		return p.Host != 0 && r.Used(n.ID).HoldsPort(p.Host, p.Protocol)
	})
}

// count returns how many copies of a release are to keep running on the nodes that on selects.
func (r *rack) count(g api.Group, on func(*api.Node) bool) int {
	copies := 0
	for _, p := range r.Processes {
		n, ok := r.Node(p.Node)
		if ok && p.Key() == g.Key && p.Kind == api.KindService && p.Release == g.Release && p.Live() && p.Desired == api.DesiredRun && on(n) {
			copies++
		}
	}
	return copies
}

func (r *rack) naiveLevel(spec *api.ServiceSpec, g api.Group, n *api.Node) int64 {
	sum := int64(0)
	for _, s := range spec.Spreads {
		value, _ := n.Attribute(s.Attribute)
		copies := r.count(g, func(o *api.Node) bool {
			other, _ := o.Attribute(s.Attribute)
			return other == value
		})
		sum += int64(max(1, s.Weight)) * (int64(copies) * 10_000 / share(s, value))
	}
	return sum
}

func (r *rack) naiveScore(spec *api.ServiceSpec, g api.Group, n *api.Node) int64 {
	strategy := api.BinPack
	if p, ok := r.Pools[n.Pool]; ok {
		strategy = p.Strategy
	}
	score := affinity(spec, n)*pointsAffinity/100 + fit(n.Available(), n.Available().Sub(r.Used(n.ID).Amount), g.Ask, strategy)
	failed := int64(0)
	for _, p := range r.Processes {
		switch {
		case p.Key() != g.Key || p.Kind != api.KindService || p.Node != n.ID:
		case p.Live() && p.Release == g.Release && p.Desired == api.DesiredRun:
			score -= pointsOwn
		case p.Live():
			score -= pointsOther
		case p.Desired == api.DesiredRun && p.Observed.State != api.StateLost:
			failed++
		}
	}
	return score - pointsFailed*min(failuresMost, failed)
}

// TestKeptIsFresh: a cluster that is kept and told what has changed gives the same plans as a new one.
func TestKeptIsFresh(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRack(t)
		kept := NewCluster(r)
		kept.many = 2 // uses a heap of buckets, which the fresh ones do not need
		for step := range rapid.IntRange(1, 8).Draw(t, "steps") {
			changed := r.disturb(t, step)
			kept.Update(r, changed)
			in := func() Input { return Input{Now: r.Now, IDs: api.NewIDs(uint64(step))} }
			want, wantWake := Schedule(r, r.Keys(), r.Pending(), in())
			got, gotWake := kept.Schedule(r, r.Keys(), r.Pending(), in())
			if !reflect.DeepEqual(got, want) || !gotWake.Equal(wantWake) {
				t.Fatalf("kept:  %+v\nfresh: %+v", got, want)
			}
			if rapid.IntRange(0, 3).Draw(t, "applied") > 0 {
				before := len(r.Processes)
				r.Apply(got)
				for _, p := range r.Processes[before:] {
					changed = append(changed, p.Node)
				}
				kept.Update(r, changed)
			}
		}
	})
}

// disturb changes nodes and processes and returns the nodes concerned.
func (r *rack) disturb(t *rapid.T, step int) []api.NodeID {
	var changed []api.NodeID
	for _, n := range slices.Clone(r.All) {
		next := *n
		switch rapid.IntRange(0, 9).Draw(t, "node's fate") {
		case 0:
			next.Cordoned = !next.Cordoned
		case 1:
			next.Labels = map[string]string{"zone": rapid.SampledFrom(schedulertest.Zones).Draw(t, "zone")}
		case 2:
			next.Capacity.CPU = api.MilliCPU(rapid.IntRange(0, 4000).Draw(t, "cpu"))
		case 3:
			r.All = slices.DeleteFunc(r.All, func(o *api.Node) bool { return o.ID == n.ID })
			changed = append(changed, n.ID)
			continue
		default:
			continue
		}
		changed = append(changed, n.ID)
		r.All[slices.Index(r.All, n)] = &next
	}
	if rapid.Bool().Draw(t, "joins") {
		n := r.AddNode(fmt.Sprintf("m%d", step), api.Amount{CPU: 2000, Memory: 2 * api.GiB, Disk: 10 * api.GiB})
		n.Labels["zone"] = "a"
		changed = append(changed, n.ID)
	}
	for _, p := range r.Processes {
		changed = append(changed, p.Node)
	}
	r.advance(t)
	return changed
}
