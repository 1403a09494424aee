package stepstest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/api"
	"slipway/raftstore/state"
)

// app is the app of all transcripts.
const app api.AppName = "shop"

// Play runs one command of a transcript and returns what happened:
//
//	node <id> …                     machines join
//	release <name> <service>=<count> … [behave=(boot=1s,crash=1s,never,badimage,inflight=5s,fades=3s,task=2s,taskfails)]
//	        [bounds=<min>/<max>] [mem=<MiB>] [agent] [singleton]    a service "web" is routed
//	        [same=(<service>,…)]    what these run is the same in all releases that say so
//	        [links=(<resource>,…)]  what the service "web" uses; resource-db is what runs for db
//	        [hooks]                 "web" runs a command before and one after each deployment; they take 2 s
//	        [rehearse]              with hooks: a deployment waits for its rehearsal
//	        [timer=<word>]          a timer, as @hourly, of the service "web"; a run takes as long as task= says
//	        [canary=(5,50,10s)]     the clients of "web" move share by share
//	        [volume] [overlap]      the services have a volume; a new copy may start beside the old one all the same
//	        [backups]               after volume: it is to have backups, which the test itself must end
//	        [watch=<seconds>]       how long a new copy must run before it is ready; 0 is the default of a manifest.
//	                                Without it, 2 for services other than "web", which have no health check
//	        [docker=<restart>]      the services run as under Docker
//	        [idle]                  the services may have no copy
//	sleep <service> · wake <service>   the last copy of a service stops, or a request waits for one
//	traffic <old>/<errors> <new>/<errors>   what routers count of both releases each second, from now on
//	rehearsal passed|failed         the rehearsal in progress ends
//	continue                        a user lets the next share begin
//	promote <name> · cancel · scale <service>=<n> · restart <service> · stop <service> <slot>
//	down <node> · up <node> · reboot <node> · drain <node> · undrain <node> · elect · delete
//	unheard <node>                  the leader does not hear it, but other nodes reach it
//	sick <node> · well <node>       its engine hangs, or works again
//	cordon <node> · uncordon <node>
//	outdate <node>                  its agent is too old, and is refused; "node <id>" upgrades it
//	build                           a build is asked for
//	run <duration>                  time passes
//	show                            what is alive, wanted and routed
func (r *Rack) Play(t *testing.T, d *datadriven.TestData) string {
	r.transcript.Reset()
	var word string
	if len(d.CmdArgs) > 0 {
		word = d.CmdArgs[0].Key
	}
	switch d.Cmd {
	case "node":
		if _, ok := r.State.View().App(app); !ok {
			r.apply("ann", state.CreateApp{App: api.App{Name: app}})
		}
		for _, a := range d.CmdArgs {
			r.up[api.NodeID(a.Key)] = true
			r.register(api.NodeID(a.Key), "1")
		}
	case "release":
		r.release(t, word, d.CmdArgs[1:])
	case "promote":
		id := r.ids.Deployment()
		r.names[string(id)] = "of " + word
		r.apply("ann",
			state.CreateDeployment{Deployment: api.Deployment{ID: id, App: app, Release: r.releases[word], Author: "ann"}})
	case "continue":
		r.apply("ann", state.ContinueCanary{App: app})
	case "rehearsal":
		r.endRehearsal(api.RehearsalStatus(word))
	case "traffic":
		r.traffic(t, d.CmdArgs)
	case "cancel":
		r.apply("ann", state.CancelDeployment{App: app})
	case "delete":
		r.apply("ann", state.DeleteApp{App: app})
	case "scale":
		n := number(t, d.CmdArgs[0].Vals[0])
		r.apply("ann", state.SetScale{Key: key(word), Override: &api.ScaleOverride{Count: &n}})
	case "sleep":
		r.apply("rack", state.Autoscale{Key: key(word), Reason: "nobody has used it"})
	case "wake":
		r.apply("rack", state.Autoscale{Key: key(word), Count: 1, Reason: "a request waits"})
	case "restart":
		r.apply("ann", state.RestartService{Key: key(word)})
	case "stop":
		for p := range r.State.View().LiveOf(key(word)) {
			if p.Slot == number(t, d.CmdArgs[1].Key) {
				r.apply("ann", state.StopProcess{Process: p.ID, Cause: api.StopRequested, Reason: "stopped by ann"})
			}
		}
	case "build":
		r.apply("ann", state.CreateBuild{Build: api.Build{ID: r.ids.Build(), App: app, Author: "ann"}})
	case "run":
		d, err := time.ParseDuration(word)
		if err != nil {
			t.Fatal(err)
		}
		r.run(d)
	case "show":
		r.show()
	default:
		r.playNode(t, d.Cmd, api.NodeID(word))
	}
	if r.transcript.Len() == 0 && (d.Cmd == "run" || d.Cmd == "show") {
		return "nothing happens"
	}
	return r.transcript.String()
}

func (r *Rack) endRehearsal(status api.RehearsalStatus) {
	end := state.PutRehearsal{Rehearsal: api.Rehearsal{Status: status}}
	if status == api.RehearsalFailed {
		end.Failure = &api.Failure{Reason: "the hook has failed on the copy"}
	}
	for d := range r.State.View().DeploymentsOpen() {
		end.Deployment = d.ID
	}
	r.apply("rack", end)
}

func (r *Rack) playNode(t *testing.T, cmd string, id api.NodeID) {
	switch cmd {
	case "down":
		r.up[id] = false
	case "unheard":
		r.up[id], r.reached[id] = false, true
	case "sick":
		hung := api.NodeCondition{Part: api.NodeEngine, Reason: "hung", Message: "it hangs", Effect: api.NodeEffectUnusable}
		r.apply("node/"+string(id), state.SetConditions{Node: id, Conditions: api.NodeConditions{hung}})
	case "well":
		r.apply("node/"+string(id), state.SetConditions{Node: id})
	case "up":
		delete(r.reached, id)
		r.up[id] = true
	case "reboot":
		r.up[id] = true
		r.register(id, strconv.FormatUint(r.index, 10))
	case "outdate":
		n, _ := r.State.View().Node(id)
		old := *n
		old.Attributes = map[string]string{api.AttributeLevel: (api.OldestLevel - 1).String()}
		r.apply("node/"+string(id), state.RegisterNode{Node: old})
	case "drain", "undrain":
		drain := cmd == "drain"
		r.apply("ann", state.UpdateNode{Node: id, Draining: &drain})
	case "cordon", "uncordon":
		cordon := cmd == "cordon"
		r.apply("ann", state.UpdateNode{Node: id, Cordoned: &cordon})
	case "elect":
		r.leader, r.beats, r.changes = r.now, map[api.NodeID]time.Time{}, state.Everything()
	default:
		t.Fatalf("unknown command %q", cmd)
	}
}

func key(service string) api.ServiceKey {
	return api.ServiceKey{App: app, Service: api.ServiceName(service)}
}

// release stores a release from its description.
func (r *Rack) release(t *testing.T, name string, args []datadriven.CmdArg) {
	id := r.ids.Release()
	r.names[string(id)], r.releases[name] = name, id
	s, memory := script{boot: 300 * time.Millisecond, task: 2 * time.Second}, 128
	base := api.ServiceSpec{Minimum: 50, Maximum: 200, Watch: -1}
	var services []api.ServiceSpec
	digests := map[api.ServiceName]string{}
	var timers []api.Timer
	for _, a := range args {
		switch a.Key {
		case "behave":
			s = behaviour(t, a.Vals)
		case "bounds":
			if _, err := fmt.Sscanf(a.Vals[0], "%d/%d", &base.Minimum, &base.Maximum); err != nil {
				t.Fatal(err)
			}
		case "mem":
			memory = number(t, a.Vals[0])
		case "same":
			for _, service := range a.Vals {
				digests[api.ServiceName(service)] = "same"
			}
		case "links":
			base.Resources = a.Vals
		case "hooks":
			base.Hooks = []api.Hook{api.HookBefore, api.HookAfter}
		case "rehearse":
			base.Rehearse = true
		case "timer":
			timers = append(timers, timer(t, a.Vals))
		case "canary":
			base.Canary = canary(t, a.Vals)
		case "docker":
			base.Docker = api.Restart(a.Vals[0])
		case "watch":
			base.Watch = api.Seconds(number(t, a.Vals[0]))
		case "idle", "agent", "singleton", "volume", "backups", "overlap":
			switchOn(&base, a.Key)
		default:
			count := number(t, a.Vals[0])
			services = append(services, api.ServiceSpec{Name: api.ServiceName(a.Key), Scale: api.Scale{Count: count}})
		}
	}
	for i := range services {
		complete(&services[i], &base, memory)
	}
	r.scripts[id] = s
	release := api.Release{ID: id, App: app, Services: services, ServiceDigests: digests, Timers: timers}
	if r.usual {
		addUsual(&release)
	}
	r.apply("ann", state.CreateRelease{Release: release})
}

// The times of all services.
const drain, grace = 10 * time.Second, 5 * time.Second

var health = api.Health{Path: "/", Grace: 5 * time.Second, Interval: 5 * time.Second, Timeout: 4 * time.Second}

// complete gives a service what the options of its release say.
func complete(spec, base *api.ServiceSpec, memory int) {
	spec.Agent, spec.Singleton, spec.Minimum, spec.Maximum = base.Agent, base.Singleton, base.Minimum, base.Maximum
	spec.Scale.Max, spec.Scale.Idle = base.Scale.Max, base.Scale.Idle
	spec.Scale.Ask = api.Amount{CPU: 100, Memory: api.Bytes(memory) * api.MiB}
	spec.Docker = base.Docker
	spec.Health, spec.Drain, spec.Grace = health, drain, grace
	if strings.HasPrefix(string(spec.Name), "resource-") {
		spec.Resource = "postgres"
	}
	if strings.HasPrefix(string(spec.Name), "web") {
		spec.Port, spec.Resources = api.Port{Number: 80, Scheme: api.SchemeHTTP}, base.Resources
		spec.Hooks, spec.Rehearse, spec.Canary = base.Hooks, base.Rehearse, base.Canary
	}
	spec.Volumes, spec.Overlap, spec.Watch = base.Volumes, base.Overlap, max(0, base.Watch)
	spec.Backups = base.Backups
	if base.Watch < 0 && spec.Port.Number == 0 {
		spec.Watch = 2 * time.Second
	}
}

// switchOn applies an option of a release that has no value.
func switchOn(spec *api.ServiceSpec, option string) {
	switch option {
	case "idle":
		spec.Scale = api.Scale{Max: 1, Idle: 10 * time.Minute}
	case "agent":
		spec.Agent = true
	case "singleton":
		spec.Singleton = true
	case "volume":
		spec.Volumes, spec.Backups = []api.Volume{{Name: "data", Path: "/data"}}, -1 // nothing takes backups here
	case "backups":
		spec.Backups = 0
	case "overlap":
		spec.Overlap = true
	}
}

// timer reads a schedule, and optionally what happens if the last run has not ended, parallelCount and the time zone.
func timer(t *testing.T, words []string) api.Timer {
	out := api.Timer{Name: "t", Service: "web", Schedule: words[0], Concurrency: "forbid", Parallel: 1}
	for _, w := range words[1:] {
		name, value, _ := strings.Cut(w, "=")
		switch name {
		case "concurrency":
			out.Concurrency = value
		case "parallelCount":
			out.Parallel = number(t, value)
		case "timezone":
			out.Timezone = value
		default:
			t.Fatalf("a timer has no %q", w)
		}
	}
	return out
}

// behaviour reads a script.
func behaviour(t *testing.T, words []string) script {
	s := script{boot: 300 * time.Millisecond, task: 2 * time.Second}
	for _, w := range words {
		name, value, timed := strings.Cut(w, "=")
		var d time.Duration
		if timed {
			var err error
			if d, err = time.ParseDuration(value); err != nil {
				t.Fatal(err)
			}
		}
		switch name {
		case "boot":
			s.boot = d
		case "crash":
			s.crash = d
		case "inflight":
			s.inFlight = d
		case "fades":
			s.unhealthyAfter = d
		case "task":
			s.task = d
		case "taskfails":
			s.taskFails = true
		case "never":
			s.neverHealthy = true
		case "badimage":
			s.badImage = true
		default:
			t.Fatalf("unknown behaviour %q", w)
		}
	}
	return s
}

// show writes what is alive, wanted, routed and proved.
func (r *Rack) show() {
	v := r.State.View()
	for s := range v.Services(app) {
		if isUsual(s.Key.Service) {
			continue
		}
		want := []string{}
		for _, w := range s.Want {
			want = append(want, fmt.Sprintf("%s=%d", r.names[string(w.Release)], w.Count))
		}
		fmt.Fprintf(&r.transcript, "%s wants %s\n", s.Key.Service, strings.Join(want, " "))
		if s.Waiting != "" {
			fmt.Fprintf(&r.transcript, "  %s\n", s.Waiting)
		}
	}
	byName := func(a, b *api.Process) int { return strings.Compare(r.name(a.ID), r.name(b.ID)) }
	for _, p := range slices.SortedStableFunc(v.LiveProcesses(), byName) {
		if isUsual(p.Service) {
			continue
		}
		ready := ""
		if p.Ready {
			ready = " ready"
		}
		if p.Displaced != api.NotDisplaced {
			ready += " " + p.Displaced.String()
		}
		fmt.Fprintf(&r.transcript, "  %s %s%s\n", r.name(p.ID), p.Observed.State, ready)
	}
	for _, route := range v.Routes(app) {
		holds := ""
		if route.Wakes && len(route.Targets) == 0 {
			holds = ", routers hold its requests"
		}
		fmt.Fprintf(&r.transcript, "%s → %d targets%s%s\n", strings.Join(route.Hosts, " "), len(route.Targets),
			r.divided(route.Canary), holds)
	}
	if a, ok := v.App(app); ok {
		if d, ok := v.Deployment(a.Deployment); ok {
			r.showDeployment(d)
		}
	}
}

func (r *Rack) showDeployment(d *api.Deployment) {
	fmt.Fprintf(&r.transcript, "deployment of %s: %s: %s\n", r.names[string(d.Release)], d.Status, r.rename(d.Cause))
	if f := d.Failure; f != nil {
		fmt.Fprintf(&r.transcript, "  failure: %s, state %s, exit %d, lines %q\n", f.Service, f.State, f.ExitCode, f.Lines)
	}
	if d.Receipt == nil {
		return
	}
	for _, s := range d.Receipt.Services {
		if isUsual(s.Service) {
			continue
		}
		kept := ""
		if s.Kept > 0 {
			kept = fmt.Sprintf(", %d kept", s.Kept)
		}
		fmt.Fprintf(&r.transcript, "  receipt: %s %d/%d ready%s, %d started, %d stopped, verified %v, took %s\n",
			s.Service, s.Ready, s.Count, kept, len(s.Started), len(s.Stopped), d.Receipt.Verified, d.Receipt.Took)
	}
}

func number(t *testing.T, s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
