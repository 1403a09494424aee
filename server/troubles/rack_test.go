package troubles_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/steps/stepstest"
	"slipway/server/troubles"
)

// rack runs the real state, scheduler and steps in virtual time. Its app is shop.
type rack struct {
	*stepstest.Rack
	t    *testing.T
	in   troubles.Input
	memo troubles.Memo
}

func newRack(t *testing.T, lines ...string) *rack {
	r := &rack{Rack: stepstest.New(new(server.Decider).Decide), t: t}
	r.do(lines...)
	return r
}

// do plays commands of stepstest.Rack.Play.
func (r *rack) do(lines ...string) {
	r.t.Helper()
	for _, line := range lines {
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			r.t.Fatal(err)
		}
		if out := r.Play(r.t, &datadriven.TestData{Cmd: cmd, CmdArgs: args}); strings.Contains(out, "by ann is rejected") {
			r.t.Fatalf("%s: %s", line, out)
		}
	}
}

func (r *rack) apply(commands ...state.Command) {
	r.t.Helper()
	for _, c := range commands {
		if err := r.Apply(c); err != nil {
			r.t.Fatalf("%s: %v", c.Type(), err)
		}
	}
}

// find returns the troubles, and checks what holds for every list.
func (r *rack) find() []api.Trouble {
	r.t.Helper()
	v, in := r.State.View(), r.in
	in.Now = r.Now()
	list := troubles.Find(v, in)
	in.Memo = &r.memo
	if again := troubles.Find(v, in); !reflect.DeepEqual(again, list) {
		r.t.Fatalf("with the memo: %+v\nwithout: %+v", again, list)
	}
	in.App = "shop"
	ofShop := slices.DeleteFunc(slices.Clone(list), func(t api.Trouble) bool { return t.App != "shop" })
	if alone := troubles.Find(v, in); !reflect.DeepEqual(alone, ofShop) {
		r.t.Fatalf("for the app: %+v\nfor the rack: %+v", alone, ofShop)
	}
	keys := map[string]bool{}
	for _, t := range list {
		if keys[t.Key] || t.State == "" || t.Summary == "" || len(t.Evidence) == 0 || len(t.Next) == 0 {
			r.t.Fatalf("twice, or incomplete: %+v", t)
		}
		keys[t.Key] = true
	}
	for _, t := range list {
		if t.Cause != "" && !keys[t.Cause] {
			r.t.Fatalf("the cause is not in the list: %+v", t)
		}
	}
	return list
}

// want checks the list. Each trouble is "key state", with " < key" for its cause.
func (r *rack) want(want ...string) []api.Trouble {
	r.t.Helper()
	list := r.find()
	var got []string
	for _, t := range list {
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%s %s < %s", t.Key, t.State, t.Cause), " < "))
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("at %s: got %q, want %q\n%+v", r.Now().Format(time.DateTime), got, want, list)
	}
	return list
}

// stays checks the list at each tick, for a while.
func (r *rack) stays(d time.Duration, want ...string) {
	r.t.Helper()
	for end := r.Now().Add(d); r.Now().Before(end); {
		r.want(want...)
		r.do("run 100ms")
	}
}

// skip lets a long time pass at once.
func (r *rack) skip(d time.Duration) { r.Pass(0, d) }

// says checks the evidence, the advice and the commands of a trouble.
func (r *rack) says(t api.Trouble, texts ...string) {
	r.t.Helper()
	all := strings.Join(slices.Concat([]string{t.Summary, t.Advice}, t.Evidence, t.Next), "\n")
	for _, text := range texts {
		if !strings.Contains(all, text) {
			r.t.Errorf("%s does not say %q:\n%s", t.Key, text, all)
		}
	}
}

// copyOf returns the live copy in a slot.
func (r *rack) copyOf(service api.ServiceName, slot int) *api.Process {
	r.t.Helper()
	for p := range r.State.View().LiveOf(api.ServiceKey{App: "shop", Service: service}) {
		if p.Kind == api.KindService && p.Slot == slot {
			return p
		}
	}
	r.t.Fatalf("%s has no copy %d", service, slot)
	return nil
}

// crash ends a process as its agent would report it.
func (r *rack) crash(p *api.Process) {
	r.t.Helper()
	o := p.Observed
	o.State, o.Finished, o.ExitCode, o.Message = api.StateExited, r.Now(), 7, "exited with code 7"
	o.Lines = api.TextsOf([]string{"starting", "panic: no database", ""})
	r.apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
}

// deploy deploys a release like the active one, with a change.
func (r *rack) deploy(change func(*api.Release)) {
	r.t.Helper()
	v := r.State.View()
	a, _ := v.App("shop")
	active, _ := v.Release(a.Release)
	next, ids := *active, api.NewIDs(v.Index())
	next.ID, next.Services = ids.Release(), slices.Clone(active.Services)
	change(&next)
	r.apply(state.CreateRelease{Release: next},
		state.CreateDeployment{Deployment: api.Deployment{ID: ids.Deployment(), App: "shop", Release: next.ID}})
	r.do("run 40s")
}
