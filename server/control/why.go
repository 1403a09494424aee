package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/troubles"
)

// whyLast is how many ended processes the explanation of a service includes.
const whyLast = 3

// whyDepth limits how far a chain of replaced processes is followed.
const whyDepth = 10

// GetWhy explains an object of an app: a process, a release, a deployment, a build or a
// service, by its ID or name. "" explains the app by its newest deployment.
func (s *Server) GetWhy(ctx context.Context, r *pb.ObjectRequest) (*api.Why, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	w, err := s.why(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	if _, spec, missing := findService(v, a, r.GetId()); missing == nil {
		key := api.ServiceKey{App: a.Name, Service: spec.Name}
		for i, text := range s.scaleTargets(ctx, v, key, spec.Scale) {
			w.Causes = slices.Insert(w.Causes, i, api.Cause{Object: w.Object, Text: text})
		}
	}
	s.explainRefusals(ctx, w, a, r.GetId())
	w.Troubles, err = s.troublesOf(ctx, v, a, r.GetId())
	return document(w.Why, err)
}

// troublesOf returns the troubles of an app, or of one of its services: those of its copies and its certificates.
func (s *Server) troublesOf(ctx context.Context, v *state.View, a *api.App, id string) ([]api.Trouble, error) {
	all, err := s.visibleTroubles(ctx, v, a.Name)
	return slices.DeleteFunc(all, func(t api.Trouble) bool {
		service, ok := serviceOf(&t)
		if t.Kind == api.TroubleCertificate {
			service, ok = v.HostService(a.Name, t.Object), true
		}
		return id != "" && (!ok || string(service) != id)
	}), err
}

// why finds the object and explains it.
func (s *Server) why(v *state.View, a *api.App, id string) (*whyBuilder, error) {
	w := &whyBuilder{Why: api.Why{Object: id, At: s.cfg.Now(), Causes: []api.Cause{}}, view: v, scheduler: s.cfg.Scheduler,
		notes: s.releases.Notes, balancers: s.balancers(v), canaries: s.canaries}
	if id == "" {
		w.Object = string(a.Name)
		w.app(a)
		return w, nil
	}
	if p, ok := v.Process(api.ProcessID(id)); ok && p.App == a.Name {
		w.process(p, 0)
		w.Status = processStatus(p)
		w.Failed = troubles.CauseOfFailure(p)
		return w, nil
	}
	_, service, _ := findService(v, a, id)
	if j, err := findJob(v, a, id); err == nil && (service == nil || service.Batch) {
		w.job(j)
		return w, nil
	}
	if d, ok := v.Deployment(api.DeploymentID(id)); ok && d.App == a.Name {
		w.deployment(d)
		return w, nil
	}
	if b, ok := v.Build(api.BuildID(id)); ok && b.App == a.Name {
		w.build(b)
		w.Status = string(b.Status)
		if buildWaitingReason(v, b) != "" {
			w.Status = "waiting"
		}
		return w, nil
	}
	if release, ok := currentRelease(v, a); ok {
		if spec, err := releaseService(release, id); err == nil {
			w.service(a, release, spec)
			return w, nil
		}
	}
	if release, err := releases.Find(v, a, id); err == nil {
		w.release(a, release)
		return w, nil
	}
	return nil, api.NotFoundSee("process, service, release, deployment or build", id, knownObjects(v, a),
		"slipway ps -a "+string(a.Name))
}

// knownObjects lists the objects that a user may have meant.
func knownObjects(v *state.View, a *api.App) []string {
	var known []string
	if release, ok := currentRelease(v, a); ok {
		for i := range release.Services {
			known = append(known, string(release.Services[i].Name))
		}
	}
	for p := range v.ProcessesOfApp(a.Name) {
		known = append(known, string(p.ID))
	}
	for r := range v.Releases(a.Name) {
		known = append(known, string(r.ID))
	}
	return known
}

// whyBuilder collects the causes of one object.
type whyBuilder struct {
	api.Why
	view      *state.View
	scheduler Scheduler
	notes     func(*api.Release) ([]string, error) // what a release asks for but does not get
	balancers []api.BalancerInfo
	canaries  func(*state.View, *api.Deployment) []api.CanaryStatus
}

func (w *whyBuilder) add(at time.Time, object, format string, args ...any) {
	w.Causes = append(w.Causes, api.Cause{At: at, Object: object, Text: fmt.Sprintf(format, args...)})
}

func (w *whyBuilder) app(a *api.App) {
	w.Status = appStatus(w.view, a)
	w.pauses(a)
	w.quota(a)
	w.losses(w.view.Volumes(a.Name))
	for b := range w.view.Builds(a.Name) {
		if waits := buildWaitingReason(w.view, b); waits != "" {
			w.add(b.Created, string(b.ID), "is waiting for a node: %s", waits)
		}
	}
	d, ok := w.view.Deployment(a.Deployment)
	for b := range w.view.SourceBuilds(a.Name) { // the newest
		if b.Status == api.BuildFailed && (!ok || b.Created.After(d.Created)) {
			w.build(b)
		}
		break
	}
	if b := openBuild(w.view, a.Name); b != nil && !ok {
		w.add(b.Created, string(b.ID),
			"is the app's first build, and is still in progress; follow it with: slipway builds logs %s -a %s",
			b.ID, a.Name)
		return
	}
	if !ok {
		w.add(a.Created, string(a.Name), "was created and never deployed")
		return
	}
	status := w.Status
	w.deployment(d)
	w.Status = status
}

// process explains a process, from its end back to its creation.
func (w *whyBuilder) process(p *api.Process, depth int) {
	o, id := &p.Observed, string(p.ID)
	w.nodeFaults(p)
	w.succession(p)
	w.end(p)
	if o.Probe != nil {
		w.add(o.Probe.At, id, "%s", troubles.CauseOfProbe(o.Probe))
	}
	w.start(p)
	if depth == 0 {
		w.addPlacement(p)
	}
	w.add(p.Created, id, "was created%s: %s", troubles.CauseOfCreation(p), cmp.Or(p.Cause, "no cause was recorded"))
	if before, ok := w.replaced(p); ok && depth < whyDepth {
		w.process(before, depth+1)
		return
	}
	if r, ok := w.view.Release(w.view.EffectiveRelease(p)); ok && r.ID != p.Release {
		w.add(time.Time{}, id, "was kept: nothing that affects it changed through release %s (v%d)", r.ID, r.Number)
	}
	if r, ok := w.view.Release(p.Release); ok {
		w.origin(r)
	}
	if b, ok := w.view.Build(p.Build); ok {
		w.build(b)
	}
}

// start explains how far a process got. Routers and health checks have nothing to do with hooks and one-off commands.
func (w *whyBuilder) start(p *api.Process) {
	o, id := &p.Observed, string(p.ID)
	serves := p.Kind == api.KindService || p.Kind == api.KindStandby
	switch {
	case serves && !p.ReadyAt.IsZero():
		w.add(p.ReadyAt, id, "became ready: it is healthy and registered with every router")
	case serves && p.Live() && o.State == api.StateRunning && o.Health == api.HealthHealthy:
		w.add(o.Healthy, id, "is healthy, and is waiting to be registered with the routers")
	case p.Live() && p.Node == "":
		w.add(p.Created, id, "has no node yet%s", w.waiting(p))
	case p.Live() && o.Message != "":
		w.add(time.Time{}, id, "is %s: %s", processStatus(p), o.Message)
	}
	if !o.Started.IsZero() {
		w.add(o.Started, id, "started on node %s", w.node(p.Node))
	}
}

// end explains how a process ended, and why it was stopped.
func (w *whyBuilder) end(p *api.Process) {
	id, cause := string(p.ID), troubles.StopCause(p)
	if p.Desired == api.DesiredRun {
		if !p.Live() {
			w.add(p.Observed.Finished, id, "%s%s", troubles.CauseOfEnd(p), cause)
		}
		return
	}
	if !p.Live() {
		w.add(p.Observed.Finished, id, "%s", troubles.CauseOfEnd(p))
	}
	w.add(p.DrainSince, id, "was taken out of service: %s%s", p.Reason, cause)
}

// replaced returns the process that p replaced.
func (w *whyBuilder) replaced(p *api.Process) (*api.Process, bool) {
	for _, word := range strings.FieldsFunc(p.Cause, func(r rune) bool { return r == ' ' || r == ',' || r == ':' }) {
		if before, ok := w.view.Process(api.ProcessID(word)); ok && before.ID != p.ID && before.App == p.App {
			return before, true
		}
	}
	return nil, false
}

// origin adds where a release comes from.
func (w *whyBuilder) origin(r *api.Release) {
	for d := range w.view.Deployments(r.App) {
		if d.Release == r.ID {
			w.add(d.Created, string(d.ID), "deployed release %s (v%d), started by %s", r.ID, r.Number,
				cmp.Or(d.Author, "the rack"))
			break
		}
	}
	w.add(r.Created, string(r.ID), "release v%d was created by %s%s", r.Number, cmp.Or(r.Author, "the rack"),
		troubles.AfterColon(r.Description))
}

// addNotes adds what a release asks for and the rack does not support. It may be the reason why the release fails.
func (w *whyBuilder) addNotes(id api.ReleaseID) {
	r, ok := w.view.Release(id)
	if !ok {
		return
	}
	notes, err := w.notes(r)
	if err != nil {
		w.add(time.Time{}, string(id), "cannot be read: %v", err)
	}
	for _, note := range notes {
		w.add(time.Time{}, string(id), "%s", note)
	}
}

func (w *whyBuilder) deployment(d *api.Deployment) {
	w.Status, w.Failed, w.Receipt = string(d.Status), d.Failure, d.Receipt
	if d.Cause != "" || d.Status.Ended() {
		w.add(d.Ended, string(d.ID), "%s%s", d.Status, troubles.AfterColon(d.Cause))
	}
	w.Canaries = w.canaries(w.view, d)
	for _, c := range w.Canaries {
		w.add(c.Since, string(c.Service), "%s", c.Waits)
	}
	w.addNotes(d.Release)
	if f := d.Failure; f != nil {
		if f.Reason != d.Cause {
			w.add(time.Time{}, string(f.Service), "%s", f.Reason)
		}
		if p, ok := w.view.Process(f.Process); ok { // the failure itself says how the process ended
			w.nodeFaults(p)
			w.succession(p)
			w.start(p)
			if r, ok := w.view.Release(d.Release); ok {
				w.origin(r)
			}
			return
		}
	}
	w.add(d.Created, string(d.ID), "began deploying release %s, started by %s", d.Release, cmp.Or(d.Author, "the rack"))
	if r, ok := w.view.Release(d.Release); ok {
		for i := range r.Services {
			if service := serviceInfo(w.view, d.App, r, &r.Services[i]); service.Waiting != "" {
				w.add(time.Time{}, string(service.Name), "is waiting: %s", service.Waiting)
			}
		}
		w.add(r.Created, string(r.ID), "release v%d was created by %s%s", r.Number, cmp.Or(r.Author, "the rack"),
			troubles.AfterColon(r.Description))
	}
}

func (w *whyBuilder) release(a *api.App, r *api.Release) {
	w.Object = string(r.ID)
	for d := range w.view.Deployments(a.Name) {
		if d.Release == r.ID {
			w.deployment(d)
			return
		}
	}
	w.Status = "not deployed"
	w.add(r.Created, string(r.ID), "release v%d was created by %s%s and never deployed", r.Number,
		cmp.Or(r.Author, "the rack"), troubles.AfterColon(r.Description))
	if b, ok := w.view.Build(r.Build); ok {
		w.build(b)
	}
}

func (w *whyBuilder) build(b *api.Build) {
	id := string(b.ID)
	switch b.Status {
	case api.BuildFailed:
		w.add(b.Ended, id, "failed: %s", b.Failure)
	case api.BuildComplete:
		w.add(b.Ended, id, "completed as release %s", b.Release)
	}
	if waits := buildWaitingReason(w.view, b); waits != "" {
		w.add(time.Time{}, id, "is waiting for a node: %s", waits)
	} else if !b.Started.IsZero() {
		w.add(b.Started, id, "started in process %s", b.Process)
	}
	w.add(b.Created, id, "was started by %s%s", cmp.Or(b.Author, "the rack"), troubles.AfterColon(b.Description))
}

// service explains what a service waits for, and how its last processes ended.
func (w *whyBuilder) service(a *api.App, r *api.Release, spec *api.ServiceSpec) {
	info := serviceInfo(w.view, a.Name, r, spec)
	w.Status = fmt.Sprintf("%d of %d ready", info.Ready, info.Count)
	name := string(spec.Name)
	if p := a.Pauses.Of(spec.Name); p != nil && spec.Routed() && spec.Resource == "" {
		w.pause(a, p)
	}
	if info.Waiting != "" {
		w.add(time.Time{}, name, "is waiting: %s", info.Waiting)
	}
	if o := info.Override; o != nil {
		w.add(o.At, name, "was scaled by %s; to use the manifest's scale again: slipway scale %s --reset",
			cmp.Or(o.Author, "the rack"), name)
	}
	if auto := info.Auto; auto != nil {
		w.add(auto.At, name, "was autoscaled to %d: %s", auto.Count, auto.Reason)
		if auto.Quota != "" {
			w.add(auto.At, name, "stays at %d: %s", auto.Count, auto.Quota)
		}
	}
	key := api.ServiceKey{App: a.Name, Service: spec.Name}
	w.losses(w.view.VolumesOf(spec.HomeIn(a.Name)))
	w.once(key, spec)
	w.closedPorts(key)
	var ended []*api.Process
	for p := range w.view.ProcessesOf(key) {
		w.nodeFaults(p)
		w.succession(p)
		switch {
		case p.Kind != api.KindService:
		case !p.Live():
			ended = append(ended, p)
		case !p.Ready && !p.Stranded():
			text := "is " + processStatus(p)
			if p.Observed.Probe != nil {
				text += "; " + troubles.CauseOfProbe(p.Observed.Probe)
			} else if p.Observed.Message != "" {
				text += ": " + p.Observed.Message
			}
			w.add(p.Created, string(p.ID), "%s", text)
			if w.Failed == nil {
				w.Failed = troubles.CauseOfFailure(p)
			}
		}
	}
	slices.SortFunc(ended, func(x, y *api.Process) int { return y.Observed.Finished.Compare(x.Observed.Finished) })
	for _, p := range ended[:min(whyLast, len(ended))] {
		w.end(p)
		if w.Failed == nil && info.Ready < info.Count {
			w.Failed = troubles.CauseOfFailure(p)
		}
	}
	w.failedAfter(r)
	w.origin(r)
}

// failedAfter adds the last deployment if it failed, and the rack went back to a release.
func (w *whyBuilder) failedAfter(r *api.Release) {
	for d := range w.view.Deployments(r.App) {
		if d.Release != r.ID && d.Status == api.DeployFailed {
			w.add(d.Ended, string(d.ID), "of release %s failed%s; see: slipway why %s -a %s", d.Release,
				troubles.AfterColon(d.Cause), d.ID, d.App)
		}
		return
	}
}

// node returns the name of a node.
func (w *whyBuilder) node(id api.NodeID) string {
	if n, ok := w.view.Node(id); ok && n.Name != "" {
		return n.Name
	}
	return string(id)
}

// waiting returns why a process has no node.
func (w *whyBuilder) waiting(p *api.Process) string {
	if p.Observed.Message != "" {
		return troubles.AfterColon(p.Observed.Message)
	}
	return troubles.AfterColon(waitingReason(w.view, p))
}

// waitingReason returns why the scheduler has not placed a process.
func waitingReason(v *state.View, p *api.Process) string {
	if service, ok := v.Service(p.Key()); ok && p.Kind == api.KindService {
		return service.Waiting
	}
	return p.Waiting
}
