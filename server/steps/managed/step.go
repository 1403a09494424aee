package managed

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
)

// askAgain is how long AWS may take to show what it was asked for. Then it is asked again.
const askAgain = 2 * time.Minute

// Input is what the step cannot read from the state.
type Input struct {
	Now time.Time
	IDs *api.IDs
	// Lists are the last lists of each service of AWS. One that is missing is not known.
	Lists map[managed.Service]*List
	// Failed are the services that could not be asked for a list.
	Failed map[managed.Service]bool
}

// List is what a service of AWS has of the rack.
type List struct {
	Began  time.Time // when it was asked
	Things map[string]Thing
}

// Thing is a resource as AWS describes it.
type Thing struct {
	State string // in the words of AWS
	// Usable means that it works and may be changed. Failed means that it never will without help.
	Usable, Failed bool
	// Full means that it has failed because its storage is full. More storage is the one change that AWS accepts then.
	Full bool
	// Address is its URL without a password; "" until AWS knows it.
	Address string
	// Options are those that AWS tells. A change that waits for its time counts as done.
	Options map[string]string
	// Foreign means that it does not have the tags of this rack. Holder is what Resource.Holder was when it was created,
	// if AWS lists that.
	Foreign bool
	Holder  string
	// Unreachable says why no node can connect to it; "" if one can, or if nobody has tried.
	Unreachable string
	// Remark is what an operator must do at AWS before it is as the manifest says.
	Remark string
}

// Call is what to ask AWS for.
type Call string

// The calls about one resource.
const (
	Create Call = "create"
	Change Call = "change"
	Delete Call = "delete"
)

// Act is a command. When it is applied, Call is to be made about the resource, if there is one.
type Act struct {
	Command state.Command
	ID      string
	Call    Call
	// Changes are the options that a call to change sends. The record gets them only when AWS has accepted them.
	Changes map[string]string
}

// step is the state of one decision.
type step struct {
	Input
	v     *state.View
	cloud *state.Cloud
	wants []want
	acts  []Act
}

// Step decides about everything that AWS holds or should hold. If it returns acts, it is to be called again when they
// are applied.
func Step(v *state.View, in Input) []Act {
	c, ok := v.Cloud()
	if !ok {
		return nil
	}
	s := &step{Input: in, v: v, cloud: c, wants: wanted(v)}
	for i := range c.Resources {
		s.advance(&c.Resources[i])
	}
	for _, w := range s.wants {
		s.want(w)
	}
	return s.acts
}

// want is a resource that a release asks for.
type want struct {
	app     *api.App
	name    api.ResourceName
	kind    managed.Kind
	options map[string]string
	// active means that the release is in force. A release that may still go back changes nothing that exists.
	active bool
	since  time.Time // when it came into force
}

// wanted lists what the releases of all apps ask for: those in force, and those that are being deployed.
func wanted(v *state.View) (all []want) {
	for a := range v.Apps() {
		if a.Deleting {
			continue
		}
		for _, id := range slices.Compact([]api.ReleaseID{a.Release, v.TargetRelease(a)}) {
			r, ok := v.Release(id)
			if !ok {
				continue
			}
			for _, name := range slices.Sorted(maps.Keys(r.Managed)) {
				options := maps.Clone(r.Managed[name])
				kind, known := managed.KindOf(options["type"], "")
				delete(options, "type")
				if kind.Service == managed.Buckets && v.Format() >= state.FormatV07 { // also for those of older versions
					options = kind.WithDefaults(options)
				}
				if known {
					all = append(all, want{a, name, kind, options, id == a.Release, activeSince(v, a)})
				}
			}
		}
	}
	return all
}

// want creates what does not exist, and changes what the release in force wants otherwise.
func (s *step) want(w want) {
	r := s.cloud.Find(w.app, w.name)
	switch {
	case r == nil:
		if !slices.ContainsFunc(s.acts, func(a Act) bool { return a.creates(w) }) { // for the other release of the app
			s.create(w)
		}
	case r.Postponed() && r.Type == w.kind.Type:
		s.move(r, managed.Ready, "", state.MoveResource{Kept: "it is in the manifest again"})
	case r.Spare && w.active:
		s.acts = append(s.acts, Act{ID: r.ID,
			Command: state.NoteResource{ID: r.ID, State: r.State, Problem: r.Problem, Used: true}})
	case r.Phase == managed.Ready && w.active && r.Type == w.kind.Type:
		if t, listed := s.thing(r); listed && s.list(r).Began.After(w.since) {
			s.change(r, t, w)
		}
	}
}

// create makes a record of a wanted resource. If the rack was restored from an old backup, AWS may have it already.
func (s *step) create(w want) {
	l, call := s.Lists[w.kind.Service], Create
	switch {
	case l == nil && !s.Failed[w.kind.Service]:
		return // not known yet
	case l == nil: // the record shows the problem
		l, call = &List{}, ""
	}
	one := &state.ManagedResource{Born: w.app.Created, Resource: managed.Resource{
		App: w.app.Name, Name: w.name, Type: w.kind.Type, Options: w.initial(),
	}}
	id := managed.NewID(w.app.Name, w.name, s.IDs.Uint64())
	for _, listed := range slices.Sorted(maps.Keys(l.Things)) {
		if _, known := s.cloud.Resource(listed); !known && l.Things[listed].Holder == one.Holder() {
			id, one.Adopted = listed, true
		}
	}
	if name := w.options[managed.Import]; name != "" {
		id, one.Adopted = name, false
	}
	s.acts = append(s.acts, Act{ID: id, Call: call,
		Command: state.MoveResource{ID: id, To: managed.Creating, Asks: call != "", New: one}})
}

// Missing returns the services of AWS that releases want something new or different of.
func Missing(v *state.View) (services []managed.Service) {
	c, ok := v.Cloud()
	if !ok {
		return nil
	}
	for _, w := range wanted(v) {
		r := c.Find(w.app, w.name)
		if r == nil || w.active && len(w.differs(r)) > 0 {
			services = append(services, w.kind.Service)
		}
	}
	return services
}

// creates reports whether an act creates a wanted resource.
func (a Act) creates(w want) bool {
	m, ok := a.Command.(state.MoveResource)
	return ok && m.New != nil && m.New.App == w.app.Name && m.New.Name == w.name
}

// thing returns a resource as AWS lists it. listed is false if it does not, or if its list is not known.
func (s *step) thing(r *state.ManagedResource) (t Thing, listed bool) {
	if l := s.list(r); l != nil {
		t, listed = l.Things[r.ID]
	}
	return t, listed
}

func (s *step) list(r *state.ManagedResource) *List {
	k, _ := managed.KindOf(r.Type, "")
	return s.Lists[k.Service]
}

// advance moves a resource on by what AWS says about it.
func (s *step) advance(r *state.ManagedResource) {
	l := s.list(r)
	if l == nil || !l.Began.After(r.Since) {
		return
	}
	t, listed := s.thing(r)
	// What AWS was asked for long enough before it listed this must show by now.
	settled := l.Began.Sub(r.Asked) >= askAgain
	switch {
	case listed && s.news(r, t):
		s.acts = append(s.acts, Act{ID: r.ID,
			Command: state.NoteResource{ID: r.ID, State: r.State, Problem: r.Problem, Observed: t.Options}})
	case r.Arrives() && !r.Asked.IsZero():
		s.arrive(r, t, listed && !t.Foreign, settled)
	case listed && t.Foreign && (!r.Imported() || r.Address != ""): // else AWS may not list the new tags yet
		s.note(r, t.State, "AWS has something else with the name "+r.ID+", which the rack does not touch; rename it there")
	case r.Phase == managed.Deleting:
		s.end(r, t, listed && !t.Foreign, settled)
	case r.Phase == managed.Creating && r.Asked.IsZero() && r.Spare: // no release asks for it yet
		s.move(r, managed.Creating, Create, state.MoveResource{})
	case r.Phase == managed.Creating && r.Asked.IsZero(): // AWS can be asked again
		s.move(r, managed.Gone, "", state.MoveResource{})
	case r.Phase == managed.Creating && !r.Accepted && settled, r.Phase == managed.Creating && !listed && settled:
		// The same one, so that there are never two. Its options may have been corrected.
		s.move(r, managed.Creating, Create, state.MoveResource{Options: s.wishes(r)})
	case r.Phase == managed.Creating && !listed:
	case !listed:
		if l.Began.Sub(r.Since) >= askAgain {
			s.note(r, state.ManagedLost, fmt.Sprintf(
				"somebody has deleted it at AWS; to get a new, empty one run: slipway resources delete %s -a %s", r.Name, r.App))
		}
	case r.Phase == managed.Changing:
		s.changing(r, t, l, settled)
	case t.Failed:
		s.note(r, t.State, failure(r, t))
	case r.Phase == managed.Creating && t.Usable && t.Address != "" && r.Accepted:
		s.finish(r, t, settled)
	case r.Phase == managed.Ready:
		s.ready(r, t)
	default: // whatever was the reply, AWS has it
		s.note(r, t.State, "")
	}
}

// news reports whether AWS lists other options for a working resource than its record has observed.
func (s *step) news(r *state.ManagedResource, t Thing) bool {
	settled := r.Phase == managed.Ready || r.Phase == managed.Creating && r.Accepted
	return settled && t.Usable && !t.Foreign && len(t.Options) > 0 && !maps.Equal(r.Observed, t.Options)
}

// finish makes a new resource ready, if a node can connect to it.
func (s *step) finish(r *state.ManagedResource, t Thing, settled bool) {
	m := state.MoveResource{Address: t.Address}
	origin := managed.Origin(r.Options)
	if origin != "" {
		m.Options = map[string]string{"encrypted": t.Options["encrypted"]}
	}
	switch {
	case t.Unreachable != "":
		s.note(r, t.State, t.Unreachable)
	case origin != "" && !r.Imported() && !settled: // the list may be older than its new password
		s.note(r, t.State, "")
	default:
		s.move(r, managed.Ready, "", m)
	}
}

// stopped says that a database does not run, because somebody has stopped it.
func stopped(r *state.ManagedResource, t Thing) string {
	if t.State != state.ManagedStopped {
		return ""
	}
	return "AWS says that it is stopped; start it: aws rds start-db-instance --db-instance-identifier " + r.ID
}

// failure says what to do about a resource that does not work.
func failure(r *state.ManagedResource, t Thing) string {
	if size, err := strconv.Atoi(t.Options["storage"]); err == nil && t.Full {
		return fmt.Sprintf("its storage of %d GB is full; write storage: %d or more in its options in the manifest, and deploy",
			size, (11*size+9)/10) // AWS adds no less than a tenth
	}
	return fmt.Sprintf("AWS says that it is %s; look at %s in the console of AWS", t.State, r.ID)
}

// end deletes a resource, and forgets it when AWS has not listed it for long enough: a call to create it may have been
// under way.
func (s *step) end(r *state.ManagedResource, t Thing, listed, settled bool) {
	switch {
	case r.Postponed() && s.Now.Before(r.Until):
	case r.Asked.IsZero() || listed && settled && t.State != "deleting":
		s.move(r, managed.Deleting, Delete, state.MoveResource{})
	case !listed && settled:
		s.move(r, managed.Gone, "", state.MoveResource{})
	case listed:
		s.note(r, t.State, r.Problem)
	}
}

// drift says what is not as the rack has asked for. It is only told, because somebody may have had a reason.
func drift(r *state.ManagedResource, t Thing) string {
	var differs []string
	for _, name := range slices.Sorted(maps.Keys(t.Options)) {
		want, is := r.Options[name], t.Options[name]
		raised := name == "version" || name == "storage" && r.Options["maxStorage"] != "" // by AWS itself
		if want == "" || is == want || raised {
			continue
		}
		differs = append(differs, fmt.Sprintf("%s is %s, not %s", name, cmp.Or(is, "unset"), want))
	}
	if len(differs) == 0 {
		return ""
	}
	return fmt.Sprintf("somebody has changed it at AWS: %s; to keep that, write it in the manifest",
		strings.Join(differs, ", "))
}

// wishes returns the options for a resource that does not exist yet: those of the release that is being deployed.
func (s *step) wishes(r *state.ManagedResource) (options map[string]string) {
	for _, w := range s.wants {
		if s.cloud.Find(w.app, w.name) == r && w.kind.Type == r.Type {
			options = w.initial()
			was := r.Options["encrypted"]
			if was != "" && w.options["encrypted"] == "" && w.kind.Service == managed.Cache {
				options["encrypted"] = was // it has a password only if the default of that time was to encrypt
			}
		}
	}
	return options
}

// ready records what is wrong with a resource that serves, or should.
func (s *step) ready(r *state.ManagedResource, t Thing) {
	differs := cmp.Or(drift(r, t), s.stuck(r, t))
	if halted := stopped(r, t); differs == "" && halted != "" {
		s.note(r, t.State, halted)
		return
	}
	s.noteWith(r, t.State, cmp.Or(differs, t.Remark), api.ReasonDiffers)
}

// note records what AWS says, if that is new.
func (s *step) note(r *state.ManagedResource, word, problem string) {
	s.noteWith(r, word, problem, api.ReasonAWS)
}

func (s *step) noteWith(r *state.ManagedResource, word, problem string, reason api.Reason) {
	if r.State != word || r.Problem != problem {
		s.acts = append(s.acts,
			Act{ID: r.ID, Command: state.NoteResource{ID: r.ID, State: word, Problem: problem, Reason: reason}})
	}
}

// move adds an act. m has what else changes.
func (s *step) move(r *state.ManagedResource, to managed.Phase, call Call, m state.MoveResource) {
	s.add(r, to, Act{Call: call}, m)
}

// add completes an act and adds it, unless the resource has one.
func (s *step) add(r *state.ManagedResource, to managed.Phase, act Act, m state.MoveResource) {
	if slices.ContainsFunc(s.acts, func(a Act) bool { return a.ID == r.ID }) {
		return // one after the other
	}
	m.ID, m.From, m.To, m.Asks = r.ID, r.Phase, to, act.Call != ""
	act.ID, act.Command = r.ID, m
	s.acts = append(s.acts, act)
}
