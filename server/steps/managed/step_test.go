package managed

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// play is a rack of one app, and AWS as the transcript describes it.
type play struct {
	*statetest.Rack
	t        *testing.T
	things   map[string]Thing
	releases int
	ids      *api.IDs
	away     bool   // AWS gives no lists
	refusal  string // what AWS answers to calls; "" if it accepts them
}

// release creates a release with resources, each `name=type`, `name.option=value`, and deploys it.
func (p *play) release(args []datadriven.CmdArg, ends bool) {
	p.releases++
	r := api.Release{ID: api.ReleaseID(fmt.Sprint("R", p.releases)), App: "shop", Services: []api.ServiceSpec{{Name: "web"}},
		Managed: map[api.ResourceName]map[string]string{}}
	for _, a := range args {
		name, option, _ := strings.Cut(a.Key, ".")
		if option == "" {
			r.Managed[api.ResourceName(name)] = map[string]string{}
			option = "type"
		}
		r.Managed[api.ResourceName(name)][option] = a.Vals[0]
	}
	p.Must(state.CreateRelease{Release: r})
	d := api.Deployment{ID: "D" + api.DeploymentID(r.ID), App: "shop", Release: r.ID, Status: api.DeployRunning}
	p.Must(state.CreateDeployment{Deployment: d})
	if d.Status, d.Ended = api.DeploySucceeded, p.Now.Add(time.Millisecond); ends {
		p.Must(state.UpdateDeployment{Deployment: d})
	}
}

// record returns the resource with a name.
func (p *play) record(name string) *state.ManagedResource {
	p.t.Helper()
	c, _ := p.View().Cloud()
	for i := range c.Resources {
		if string(c.Resources[i].Name) == name {
			return &c.Resources[i]
		}
	}
	p.t.Fatalf("no resource %s", name)
	return nil
}

// aws changes what AWS lists: `aws NAME STATE option=value…`, or `aws NAME gone`.
func (p *play) aws(args []datadriven.CmdArg) {
	r := p.record(args[0].Key)
	t := Thing{State: args[1].Key, Options: map[string]string{}}
	t.Usable, t.Failed, t.Foreign = t.State == "available", t.State == "failed", t.State == "foreign"
	if t.State == "storage-full" {
		t.Failed, t.Full = true, true
	}
	if t.Holder = r.Holder(); t.Usable {
		t.Address = "postgres://" + r.ID + ":5432/app"
	}
	for _, a := range args[2:] {
		t.Options[a.Key] = a.Vals[0]
	}
	if p.things[r.ID] = t; t.State == "gone" {
		delete(p.things, r.ID)
	}
}

// pass lets time pass, and the leader decide until it has nothing more to do. AWS accepts every call, except with lost.
func (p *play) pass(d time.Duration, lost bool) string {
	p.Now = p.Now.Add(d)
	var out strings.Builder
	for range 10 {
		in := Input{Now: p.Now, IDs: p.ids, Lists: map[managed.Service]*List{managed.RDS: {Began: p.Now, Things: p.things}}}
		if p.away {
			in.Lists, in.Failed = nil, map[managed.Service]bool{managed.RDS: true}
		}
		acts := Step(p.View(), in)
		if len(acts) == 0 {
			return strings.TrimSpace(out.String()+p.picture()) + "\n"
		}
		for _, a := range acts {
			p.Must(a.Command)
			if a.Call == "" {
				continue
			}
			fmt.Fprintln(&out, strings.TrimSpace(fmt.Sprintf("AWS is asked to %s %s %s", a.Call, a.ID, managed.Describe(a.Changes))))
			if lost {
				continue
			}
			for _, cmd := range a.Answered(p.refusal == "", p.refusal) {
				p.Must(cmd)
			}
		}
	}
	p.t.Fatalf("it does not come to rest:\n%s", out.String())
	return ""
}

func (p *play) picture() string {
	var out strings.Builder
	c, _ := p.View().Cloud()
	for i := range c.Resources {
		r := &c.Resources[i]
		fmt.Fprintln(&out, strings.TrimSpace(fmt.Sprintf("%s is %s, %s at AWS. %s", r.Name, r.Phase, r.State, r.Problem)))
		if r.Phase == managed.Creating {
			fmt.Fprintln(&out, "  version", r.Options["version"])
		}
	}
	a, _ := p.View().App("shop")
	for _, u := range Unmet(p.View(), a) {
		fmt.Fprintf(&out, "  %s: %s\n", u.Status, u.Text)
	}
	return out.String()
}

// TestStep plays the life of a database.
func TestStep(t *testing.T) { playFile(t, "testdata/step.txt") }

// TestChanges plays changes of the manifest, of operators, and those that AWS refuses.
func TestChanges(t *testing.T) { playFile(t, "testdata/changes.txt") }

func playFile(t *testing.T, file string) {
	p := &play{Rack: statetest.New(t), t: t, things: map[string]Thing{}, ids: api.NewIDs(1)}
	p.Must(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}})
	p.Must(state.CreateApp{App: api.App{Name: "shop"}})
	datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
		p.t = t
		switch d.Cmd {
		case "release", "try":
			p.release(d.CmdArgs, d.Cmd == "release")
		case "away", "back":
			p.away = d.Cmd == "away"
		case "answer": // the next lines are the refusal
			p.refusal = d.Input
		case "merged": // as older servers ask for a change: the record has the options before AWS agrees
			r := p.record(d.CmdArgs[0].Key)
			m := state.MoveResource{ID: r.ID, From: r.Phase, To: managed.Changing, Asks: true, Options: map[string]string{}}
			for _, a := range d.CmdArgs[1:] {
				m.Options[a.Key] = a.Vals[0]
			}
			p.Must(m)
		case "aws":
			p.aws(d.CmdArgs)
		case "forget": // as if the rack was restored from an old backup
			r := p.record(d.CmdArgs[0].Key)
			p.Must(state.MoveResource{ID: r.ID, From: r.Phase, To: managed.Deleting})
			p.Must(state.MoveResource{ID: r.ID, From: managed.Deleting, To: managed.Gone})
		case "delete":
			r := p.record(d.CmdArgs[0].Key)
			p.Must(state.MoveResource{ID: r.ID, From: r.Phase, To: managed.Deleting, Snapshot: r.ID + "-final"})
		case "pass", "lose":
			after, err := time.ParseDuration(d.CmdArgs[0].Key)
			if err != nil {
				t.Fatal(err)
			}
			return p.pass(after, d.Cmd == "lose")
		default:
			t.Fatalf("unknown command %s", d.Cmd)
		}
		return "ok"
	})
}

// TestSpare: a database for a move is created although no release asks for it, and only one. It is spare until a
// release with it is in force.
func TestSpare(t *testing.T) {
	p := &play{Rack: statetest.New(t), t: t, things: map[string]Thing{}, ids: api.NewIDs(1)}
	p.Must(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}})
	p.Must(state.CreateApp{App: api.App{Name: "shop"}})
	a, _ := p.View().App("shop")
	one := state.MoveResource{ID: "slipway-shop-db-one", To: managed.Creating, New: &state.ManagedResource{
		Born: a.Created, Spare: true, Resource: managed.Resource{App: "shop", Name: "db", Type: "rds-postgres"}}}
	p.Must(one)
	if got := p.pass(time.Minute, false); !strings.HasPrefix(got, "AWS is asked to create slipway-shop-db-one\n") {
		t.Errorf("for a move: %s", got)
	}
	one.ID = "slipway-shop-db-two"
	if r := p.Try(one); api.CodeOf(r.Err) != api.CodeConflict {
		t.Errorf("a second one: %v", r.Err)
	}
	p.aws([]datadriven.CmdArg{{Key: "db"}, {Key: "available"}})
	for _, ends := range []bool{false, true} {
		p.pass(time.Minute, false)
		if r := p.record("db"); r.Phase != managed.Ready || !r.Spare {
			t.Errorf("before a release with it is in force, it is %s, spare %v", r.Phase, r.Spare)
		}
		p.release([]datadriven.CmdArg{{Key: "db", Vals: []string{"rds-postgres"}}}, ends)
	}
	if p.pass(time.Minute, false); p.record("db").Spare {
		t.Error("it stays spare")
	}
}
