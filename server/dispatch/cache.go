package dispatch

import (
	"strconv"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/resolve"
)

// assignmentCache writes assignments. The copies of a service differ in little, as do the tasks of a job, and to
// decrypt and write what they share takes ten times as long as the rest. So the shared part is cached, but only for a
// moment, because it contains secrets. The zero value is ready to use.
type assignmentCache struct {
	mu   sync.Mutex
	kept map[templateKey]*template
	// recent has templates for the state with an index, by keys for which nothing has to be looked up in it. The
	// sessions that are woken together all have the same state.
	index  uint64
	recent map[copyKey]*template
}

// copyKey is what two copies in the same state must have in common to share a template.
type copyKey struct {
	release api.ReleaseID
	service api.ServiceName
	ask     api.Amount
	job     api.JobID
}

// keptFor is how long the cache may keep secrets.
const keptFor = 5 * time.Second

// templateKey is what two copies must have in common to share a template.
type templateKey struct {
	rack     string
	app      api.AppName
	service  api.ServiceName
	release  api.ReleaseID
	ask      api.Amount
	job      api.JobID
	override *api.ScaleOverride
	volumes  string
	links    resolve.Version
	team     api.TeamName
	users    api.UserNamespaces
}

// template is the JSON of an assignment without what differs between copies: the members of the environment, each with
// a comma in front, and the other members.
type template struct{ env, rest []byte }

// appendAssignment appends the assignment of a process to b, as JSON.
func (d *assignmentCache) appendAssignment(b []byte, v *state.View, p *api.Process, open secrets) ([]byte, error) {
	t, err := d.template(v, p, open)
	if err != nil {
		return nil, err
	}
	if t == nil {
		a, err := assignment(v, p, open)
		if err != nil {
			return nil, err
		}
		return append(b, pb.Marshal(a)...), nil
	}
	b = append(b, `{"process":"`...)
	b = append(b, p.ID...)
	b = append(b, `","slot":`...)
	b = strconv.AppendInt(b, int64(p.Slot), 10)
	b = append(b, `,"attempt":`...)
	b = strconv.AppendInt(b, int64(p.Attempt), 10)
	b = append(b, `,"desired":"`...)
	b = append(b, p.Desired.String()...)
	b = append(b, `","env":{"PROCESS":"`...)
	b = append(b, p.ID...)
	b = append(b, '"')
	b = append(b, t.env...)
	if p.Kind == api.KindTask {
		b = append(b, `,"`+taskVariable+`":"`...)
		b = strconv.AppendInt(b, int64(p.Run.Index), 10)
		b = append(b, `","`+tryVariable+`":"`...)
		b = strconv.AppendInt(b, int64(p.Run.Task.Try), 10)
		b = append(b, `"},"run":`...)
		b = append(b, pb.Marshal(p.Run)...)
	} else {
		b = append(b, '}')
	}
	return append(b, t.rest...), nil
}

// template returns what the copies of a service, or the tasks of a job, share. It returns nil for a process that shares
// nothing with others.
func (d *assignmentCache) template(v *state.View, p *api.Process, open secrets) (*template, error) {
	if p.Kind != api.KindService && p.Kind != api.KindTask || p.Grant != nil || !plainText(p.ID) ||
		handover(v, p) != nil {
		return nil, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.index != v.Index() || d.recent == nil {
		d.index, d.recent = v.Index(), map[copyKey]*template{}
	}
	key := copyKey{p.Release, p.Service, p.Ask, p.Job()}
	if t := d.recent[key]; t != nil {
		return t, nil
	}
	t, err := d.keptTemplate(v, p, open)
	d.recent[key] = t
	return t, err
}

// keptTemplate is template for a copy that is not among the recent ones.
func (d *assignmentCache) keptTemplate(v *state.View, p *api.Process, open secrets) (*template, error) {
	at := templateKey{rack: v.Rack().Name, app: p.App, service: p.Service, release: p.Release, ask: p.Ask, job: p.Job()}
	if service, ok := v.Service(p.Key()); ok {
		at.override = service.Override
	}
	if app, ok := v.App(p.App); ok {
		at.volumes = app.Volumes
		at.team, at.users = app.Team, v.UserNamespaces()
		at.links = resolve.VersionOf(v, app, p.Release)
	}
	if t := d.kept[at]; t != nil {
		return t, nil
	}
	a, err := assignment(v, p, open)
	if err != nil {
		return nil, err
	}
	if a.Env["PROCESS"] != string(p.ID) || a.Spec.Stateful() || a.VolumeState != nil || a.Spec.WritesSharedVolume() {
		return nil, nil // the app sets PROCESS itself, or its volumes give a copy a number, a generation, or keep it alone
	}
	if d.kept == nil {
		d.kept = map[templateKey]*template{}
		time.AfterFunc(keptFor, d.forget)
	}
	t := newTemplate(a)
	d.kept[at] = t
	return t, nil
}

// newTemplate makes a template from the assignment of one copy.
func newTemplate(a api.Assignment) *template {
	delete(a.Env, "PROCESS")
	if a.Kind == api.KindTask {
		delete(a.Env, taskVariable)
		delete(a.Env, tryVariable)
	}
	t := &template{}
	if members := pb.Marshal(a.Env); len(a.Env) > 0 {
		t.env = append([]byte{','}, members[1:len(members)-1]...)
	}
	type left *struct{} // hides the field of the assignment that has its name, so that no other is ever forgotten
	t.rest = append([]byte{','}, pb.Marshal(struct {
		api.Assignment
		Process left `json:"process,omitempty"`
		Slot    left `json:"slot,omitempty"`
		Attempt left `json:"attempt,omitempty"`
		Desired left `json:"desired,omitempty"`
		Env     left `json:"env,omitempty"`
		Run     left `json:"run,omitempty"`
	}{Assignment: a})[1:]...)
	return t
}

// plainText reports whether JSON needs no escapes for a text.
func plainText[T ~string | []byte](s T) bool {
	for _, c := range []byte(s) {
		if c <= ' ' || c == '"' || c == '\\' || c >= 0x7f {
			return false
		}
	}
	return true
}

func (d *assignmentCache) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept, d.recent = nil, nil
}
