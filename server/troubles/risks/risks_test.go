package risks_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/scheduler"
	"slipway/server/troubles/risks"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// world is a rack with the app shop, whose copies are ready as soon as they are placed.
type world struct {
	*statetest.Rack
	t        *testing.T
	in       scheduler.Input
	rack     risks.Rack
	protects map[string]func(*risks.Data)
	active   *api.Release
}

// TestTranscripts plays the files in testdata. -rewrite writes the current behaviour to them.
//
//	nodes NAME[=ZONE] …              each has 4 GiB
//	servers NAME[=silent] …          one with the name of a node is on its machine
//	deploy                           a manifest; prints what it makes worse
//	protect NAME [backup=AGE] [archive=AGE] [streams] [standbys=(NODE,…)] [unsafe] [bucket=AGE]
//	bucket                           it has the state of the rack
//	risks [NAME …]
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		w := &world{Rack: statetest.NewWith(t, statetest.Options{Now: noon}), t: t, in: scheduler.Input{Now: noon, IDs: api.NewIDs(1)},
			protects: map[string]func(*risks.Data){}}
		w.Must(state.CreateApp{App: api.App{Name: "shop"}})
		datadriven.RunTest(t, path, w.play)
	})
}

func (w *world) play(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "nodes":
		for _, a := range d.CmdArgs {
			n := api.Node{ID: api.NodeID(a.Key), Name: a.Key, Capacity: api.Amount{CPU: 8000, Memory: 4 * api.GiB}}
			if len(a.Vals) > 0 {
				n.Labels = map[string]string{"zone": a.Vals[0]}
			}
			w.Must(state.RegisterNode{Node: n})
		}
	case "servers":
		w.rack.Servers = nil
		for _, a := range d.CmdArgs {
			w.rack.Servers = append(w.rack.Servers,
				api.Server{ID: a.Key, Name: a.Key, Voter: true, Status: append(a.Vals, "alive")[0]})
		}
	case "deploy":
		return w.deploy(d.Input)
	case "protect":
		args := slices.Clone(d.CmdArgs)
		w.protects[args[0].Key] = func(data *risks.Data) { protect(t, data, args[1:]) }
	case "bucket":
		w.rack.InBucket = true
	case "risks":
		return w.risks(d)
	default:
		t.Fatalf("unknown command %q", d.Cmd)
	}
	return ""
}

func (w *world) deploy(text string) string {
	m, err := manifest.Load(text, manifest.Options{})
	if err != nil {
		w.t.Fatal(err)
	}
	next := &api.Release{ID: w.in.IDs.Release(), App: "shop", Services: m.Specs()}
	var notes []string
	if w.active != nil {
		notes = risks.Worse(w.View(), w.active, next, w.in)
	}
	w.active = next
	w.Must(state.CreateRelease{Release: *next},
		state.CreateDeployment{Deployment: api.Deployment{ID: w.in.IDs.Deployment(), App: "shop", Release: next.ID}})
	for _, p := range slices.Collect(w.View().ProcessesOfApp("shop")) {
		w.Must(state.StopProcess{Process: p.ID}, state.Reporting(p.Node,
			map[api.ProcessID]api.ProcessStatus{p.ID: {State: api.StateExited}}), state.Reap{Processes: []api.ProcessID{p.ID}})
	}
	for _, s := range next.Services {
		k := api.ServiceKey{App: "shop", Service: s.Name}
		w.Must(state.SetWant{Key: k, Want: []api.Want{{Release: next.ID, Count: s.Scale.Count}}})
		plan, _ := scheduler.Schedule(w.View(), []api.ServiceKey{k}, nil, w.in)
		w.Must(state.ApplyPlan{Place: plan.Place})
		for _, p := range slices.Collect(w.View().LiveOf(k)) {
			w.Must(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{
				p.ID: {State: api.StateRunning, Health: api.HealthHealthy, Started: noon}}),
				state.SetReady{Ready: []api.ProcessID{p.ID}})
		}
	}
	return strings.Join(notes, "\n")
}

func protect(t *testing.T, d *risks.Data, args []datadriven.CmdArg) {
	d.Record = new(*d.Record)
	for _, a := range args {
		var at time.Time
		if age, err := time.ParseDuration(append(a.Vals, "")[0]); err == nil {
			at = noon.Add(-age)
		}
		switch a.Key {
		case "backup":
			d.Backup = at
		case "archive":
			d.Record.Archive = &api.Archive{Windows: []api.Window{{To: at}}}
		case "streams":
			d.Streams = true
		case "standbys":
			for _, node := range a.Vals {
				d.Record.Standbys = append(d.Record.Standbys,
					api.Standby{Generation: api.Generation{Node: api.NodeID(node)}, Status: api.StandbySync})
			}
			d.Safe = true
		case "unsafe":
			d.Safe = false
		case "bucket":
			d.Bucket = at
		default:
			t.Fatalf("unknown protection %q", a.Key)
		}
	}
}

func (w *world) risks(d *datadriven.TestData) string {
	r := w.rack
	r.View, r.In, r.Data = w.View(), w.in, risks.DataOf(w.View(), nil)
	for i := range r.Data {
		if protect := w.protects[r.Data[i].Record.Name()]; protect != nil {
			protect(&r.Data[i])
		}
	}
	for _, hidden := range risks.Of(&r, func(api.AppName) bool { return false }) {
		if len(hidden.Down)+len(hidden.Unplaced)+len(hidden.Data) > 0 {
			w.t.Errorf("a caller without access to the app sees %+v", hidden)
		}
	}
	var b strings.Builder
	for _, risk := range risks.Of(&r, func(api.AppName) bool { return true }) {
		if len(d.CmdArgs) > 0 && !d.HasArg(risk.Name) {
			continue
		}
		fmt.Fprintf(&b, "%s %s, with servers %v: %s\n", risk.Kind, risk.Name, risk.Servers, risk.Rack)
		for _, o := range risk.Down {
			fmt.Fprintf(&b, "  down: %s until %s (heals: %t)\n", o.Service, o.Until, o.Heals)
		}
		for _, u := range risk.Unplaced {
			fmt.Fprintf(&b, "  no room: %d of %s: %s\n", u.Copies, u.Service, u.Why)
		}
		for _, l := range risk.Data {
			since := ""
			if !l.Since.IsZero() {
				since = " " + noon.Sub(l.Since).String()
			}
			fmt.Fprintf(&b, "  %s loses %s%s: %s\n", l.Name, l.Loses, since, l.Why)
		}
	}
	return b.String()
}
