package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server"
	"slipway/server/steps"
)

// largeRack is the state of a rack with thousands of processes.
type largeRack struct {
	*statetest.Rack
	t     *testing.T
	ids   *api.IDs
	nodes int
}

// release promotes a release of an app with one service.
func (c *largeRack) release(app api.AppName, n, copies int) {
	id := api.ReleaseID(fmt.Sprint("R", n, app))
	c.Must(state.CreateRelease{Release: api.Release{ID: id, App: app, Services: []api.ServiceSpec{{
		Name: "web", Minimum: 0, Maximum: 100, Port: api.Port{Number: 80, Scheme: api.SchemeHTTP},
		Scale: api.Scale{Count: copies, Ask: api.Amount{CPU: 1, Memory: 1}},
	}}}})
	c.Must(state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID(fmt.Sprint("D", n, app)), App: app, Release: id}})
}

// agents lets every agent carry out its assignments, and every router acknowledge the newest table.
func (c *largeRack) agents() {
	v := c.View()
	for i := range c.nodes {
		node := api.NodeID(fmt.Sprint("n", i))
		statuses := map[api.ProcessID]api.ProcessStatus{}
		for p := range v.ProcessesOn(node) {
			status := p.Observed
			switch {
			case p.Desired == api.DesiredStop:
				status.State, status.Finished = api.StateExited, c.Now
			case status.State != api.StateRunning:
				status = api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Started: c.Now, Healthy: c.Now, Addr: fmt.Sprintf("10.%d.0.1", i)}
			default:
				continue
			}
			statuses[p.ID] = status
		}
		if len(statuses) > 0 {
			c.Must(state.Reporting(node, statuses))
		}
		if n, _ := v.Node(node); n.RoutesAcked != v.RoutesVersion() {
			c.Must(state.AckRoutes{Node: node, Version: v.RoutesVersion()})
		}
	}
}

// lead lets the leader decide until nothing is left to do, and checks the size of every command.
func (c *largeRack) lead(d *server.Decider) {
	for range 60 {
		c.Now = c.Now.Add(10 * time.Second)
		beats := map[api.NodeID]time.Time{}
		for i := range c.nodes {
			beats[api.NodeID(fmt.Sprint("n", i))] = c.Now
		}
		entries, _ := d.Decide(c.View(), state.Everything(), steps.Input{Now: c.Now, IDs: c.ids, Heartbeats: beats})
		for _, e := range entries {
			if err := fitting(e.Command); err != nil {
				c.t.Fatalf("%s: %v", e.Command.Type(), err)
			}
			c.Must(e.Command)
		}
		before := c.View().Index()
		c.agents()
		if len(entries) == 0 && c.View().Index() == before {
			return
		}
	}
	c.t.Fatal("the leader does not come to rest")
}

// fitting returns an error if the log does not accept a command. A command that is too large is accepted if it can be
// split into parts that are not.
func fitting(cmd state.Command) error {
	err := raftstore.CheckSize(cmd)
	if err == nil {
		return nil
	}
	a, b, cut := codec.Halves(cmd)
	if !cut {
		return err
	}
	if err := fitting(a); err != nil {
		return err
	}
	return fitting(b)
}

// TestNoDecisionIsTooLargeForTheLog: every decision of the leader fits into the log, even if thousands of copies start,
// are replaced or are removed at once, or thousands of processes wait.
func TestNoDecisionIsTooLargeForTheLog(t *testing.T) {
	need.Time(t)
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			start := statetest.Options{Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Actor: "test"}
			c := &largeRack{Rack: statetest.NewWith(t, start), t: t, ids: api.NewIDs(seed), nodes: 10 + rng.IntN(20)}
			for i := range c.nodes {
				c.Must(state.RegisterNode{Node: api.Node{ID: api.NodeID(fmt.Sprint("n", i)), Name: strings.Repeat("n", 60), Router: true, Capacity: api.Amount{CPU: 10_000, Memory: 10_000}}})
			}
			c.Must(state.CreateApp{App: api.App{Name: "large"}})
			c.Must(state.CreateApp{App: api.App{Name: "small"}})
			copies := 7000 + rng.IntN(3000)
			c.release("large", 1, copies)
			c.release("small", 1, 1+rng.IntN(9))
			d := &server.Decider{}
			c.lead(d)
			for i := range 2000 + rng.IntN(1000) {
				c.Must(state.CreateProcess{Process: api.Process{ID: api.ProcessID(fmt.Sprint("waits", i)), App: "small", Service: "web", Kind: api.KindRun, Release: "R1small", Ask: api.Amount{CPU: 1 << 30}}})
			}
			c.release("large", 2, copies)
			c.lead(d)
			if n := len(c.View().Routes("large")[0].Targets); n != copies {
				t.Errorf("%d copies have requests, want %d", n, copies)
			}
			c.Must(state.DeleteApp{App: "large"})
			c.lead(d)
			if _, left := c.View().App("large"); left {
				t.Error("the app is still there")
			}
		})
	}
}
