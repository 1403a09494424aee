package conditions

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/steps"
)

// rack has nodes that are named by one letter each.
type rack struct {
	*statetest.Rack
	t     *testing.T
	watch Watch
}

func newRack(t *testing.T, nodes string) *rack {
	r := &rack{Rack: statetest.New(t), t: t}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	for _, id := range nodes {
		r.Must(state.RegisterNode{Node: api.Node{ID: api.NodeID(id), Name: string(id), Router: true,
			Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	}
	r.newTable(nodes)
	return r
}

// newTable changes the routes, and lets some routers acknowledge that.
func (r *rack) newTable(nodes string) {
	host := strings.Repeat("a", int(r.View().Index()))
	r.Must(state.SetRoutes{App: "shop",
		Routes: []api.Route{{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{host}}}})
	for _, id := range nodes {
		r.Must(state.AckRoutes{Node: api.NodeID(id), Version: r.View().RoutesVersion()})
	}
}

// after lets time pass, runs the step only when it asks for that, and checks the conditions.
func (r *rack) after(d time.Duration, want string) {
	r.t.Helper()
	end := r.Now.Add(d)
	for ; !r.Now.IsZero() && !r.Now.After(end); r.Now = r.watch.Due {
		cmds, _ := r.watch.Step(r.View(), state.Changes{}, steps.Input{Now: r.Now})
		r.Must(cmds...)
	}
	r.Now = end
	var got []string
	for n := range r.View().Nodes() {
		for _, c := range n.Conditions {
			got = append(got, strings.TrimSpace(n.Name+" "+condition.Label(&c)+" "+string(c.Effect)))
		}
	}
	if strings.Join(got, ", ") != want {
		r.t.Errorf("got %q, want %q", got, want)
	}
}

func TestALateRouter(t *testing.T) {
	r := newRack(t, "abc")
	r.newTable("")
	r.after(time.Minute, "") // no router has got the table
	for range 5 {            // c is always one table behind
		r.Must(state.AckRoutes{Node: "c", Version: r.View().RoutesVersion()})
		r.newTable("ab")
		r.after(15*time.Second, "")
	}
	r.newTable("ab")
	r.after(5*time.Second, "c router late avoid")
	r.watch = Watch{} // a new leader
	r.after(time.Second, "c router late avoid")
	r.newTable("abc")
	r.after(0, "")
}

func TestTheRightEndOfABrokenPathIsBlamed(t *testing.T) {
	for _, c := range []struct{ nodes, reports, want string }{
		{"abc", "a>c b>c c>ab", "c network broken evacuate"},
		{"abc", "a>c b>c", "c network broken evacuate"},
		{"abc", "c>ab", "a network broken, b network broken"},
		{"ab", "a>b b>a", "a network broken, b network broken"},
		{"abc", "a>bc b>ac c>ab", "a network broken, b network broken, c network broken"},
		{"abcde", "a>de b>de c>de d>abc e>abc", "d network broken evacuate, e network broken evacuate"},
	} {
		r := newRack(t, c.nodes)
		for report := range strings.FieldsSeq(c.reports) {
			cmd := state.ReportPaths{Node: api.NodeID(report[:1])}
			for _, to := range report[2:] {
				cmd.Paths.Broken = append(cmd.Paths.Broken, api.BrokenPath{To: api.NodeID(to)})
			}
			r.Must(cmd)
		}
		r.after(time.Second, "") // the nodes have only just arrived
		version := r.View().RoutesVersion()
		r.after(retestMax, c.want)
		table, leaving := r.View().RouteTable(), strings.Count(c.want, "evacuate")
		if len(table.DrainingNodes) != leaving || leaving > 0 && table.Version == version {
			t.Errorf("%s: table %d, after %d, sends away the visitors of %s", c.reports, table.Version, version, table.DrainingNodes)
		}
		for _, id := range c.nodes {
			r.Must(state.ReportPaths{Node: api.NodeID(id)})
		}
		r.after(0, "")
	}
}

func TestAFlappingNode(t *testing.T) {
	for _, c := range []struct {
		nodes, cut string
		gap        time.Duration
		want       string
	}{
		{"abc", "c", 12 * time.Second, "c agent flapping evacuate"},
		{"a", "a", time.Minute, "a agent flapping evacuate"},
		{"abc", "c", 3 * time.Minute, ""},
		{"abc", "abc", time.Minute, ""},
		{"abc", "bc", time.Minute, ""},
	} {
		r := newRack(t, c.nodes)
		for range flapCount {
			r.after(c.gap, "")
			for _, id := range c.cut {
				r.Must(state.MarkSilent{Node: api.NodeID(id), From: api.NodeReady, To: api.NodeUnreachable})
				if len(c.cut) > 1 {
					r.after(time.Second, "") // the leader notices one after the other
				}
				r.Must(state.SetNodeStatus{Node: api.NodeID(id), Status: api.NodeReady})
			}
		}
		r.after(4*time.Minute, c.want)
		r.after(time.Minute, "")
	}
}

func TestACutOffNodeWithADatabaseKeepsItsVisitors(t *testing.T) {
	for node, want := range map[api.NodeID]string{"c": "c network broken avoid", "a": "c network broken evacuate"} {
		r := newRack(t, "abc")
		key := api.ServiceKey{App: "shop", Service: "resource-db"}
		spec := api.ServiceSpec{Name: key.Service, Resource: "postgres", Singleton: true, Scale: api.Scale{Count: 1},
			Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
		r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{spec}}},
			state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
			state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: 1}}},
			state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p1", Slot: 1, Node: node}}}}})
		for _, accuser := range []api.NodeID{"a", "b"} {
			report := state.ReportPaths{Node: accuser}
			report.Paths.Broken = []api.BrokenPath{{To: "c"}}
			r.Must(report)
		}
		r.after(retestMax+time.Second, want)
	}
}

func TestACutOffNodeKeepsItsVisitorsForACopyThatCannotMove(t *testing.T) {
	volumes := []api.Volume{{Name: "data", Path: "/data"}}
	for name, c := range map[string]struct {
		spec   api.ServiceSpec
		nodes  string
		effect string
	}{
		"the only copy has a volume": {api.ServiceSpec{Volumes: volumes}, "c", "avoid"},
		"the volume is elsewhere":    {api.ServiceSpec{Volumes: volumes}, "a", "evacuate"},
		"another copy serves":        {api.ServiceSpec{Volumes: volumes}, "ca", "evacuate"},
		"no volume":                  {api.ServiceSpec{}, "c", "evacuate"},
		"no other node suits it":     {api.ServiceSpec{Pool: "special"}, "c", "avoid"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, "abc")
			key := api.ServiceKey{App: "shop", Service: "store"}
			c.spec.Name, c.spec.Scale.Count = key.Service, len(c.nodes)
			group := api.Group{Key: key, Release: "R1"}
			for i, node := range c.nodes {
				group.Copies = append(group.Copies, api.Copy{ID: "p" + api.ProcessID(node), Slot: i + 1, Node: api.NodeID(node)})
			}
			r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{c.spec}}},
				state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
				state.SetWant{Key: key, Want: []api.Want{{Release: "R1", Count: len(c.nodes)}}},
				state.ApplyPlan{Place: []api.Group{group}})
			for _, accuser := range []api.NodeID{"a", "b"} {
				r.Must(state.ReportPaths{Node: accuser, Paths: api.Paths{Broken: []api.BrokenPath{{To: "c"}}}})
			}
			r.after(retestMax+time.Second, "c network broken "+c.effect)
			if leaves := len(r.View().RouteTable().DrainingNodes) > 0; leaves != (c.effect == "evacuate") {
				t.Errorf("the node leaves the load balancer: %v", leaves)
			}
		})
	}
}

func TestANodeThatFallsSilentHasNotRecovered(t *testing.T) {
	r := newRack(t, "abc")
	for _, accuser := range []api.NodeID{"a", "b"} {
		r.Must(state.ReportPaths{Node: accuser, Paths: api.Paths{Broken: []api.BrokenPath{{To: "c"}}}})
	}
	r.after(retestMax+time.Second, "c network broken evacuate")
	r.Must(state.MarkSilent{Node: "c", From: api.NodeReady, To: api.NodeUnreachable})
	for _, e := range r.Must(state.SetConditions{Node: "c", Inferred: true}).Events {
		t.Errorf("the event %s: %s", e.Type, e.Message)
	}
}
