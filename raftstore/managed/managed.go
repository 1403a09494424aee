package managed

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
)

// Cloud is the operator's account at AWS, with what it holds.
type Cloud struct {
	managed.Account
	Secret    []byte     `json:",omitempty"` // the secret key, encrypted with the servers' keyring
	Resources []Resource `json:",omitempty"` // sorted by ID
	Values    []Values   `json:",omitempty"` // sorted by app
	Targets   []Targets  `json:",omitempty"` // sorted by pool
}

// Resource is the record of a resource.
type Resource struct {
	managed.Resource
	// Born is when its app was created. A later app of the same name does not get its data.
	Born time.Time
	// Asked is when AWS was last asked to create, change or delete it; zero if it was not yet. Accepted means that AWS
	// has agreed.
	Asked    time.Time `json:",omitzero"`
	Accepted bool      `json:",omitempty"`
	// Sealed is its password, encrypted with the servers' keyring; empty for none.
	Sealed []byte `json:",omitempty"`
	// Address is its URL without the password; "" until it is ready for the first time, at ReadyAt.
	Address string    `json:",omitempty"`
	ReadyAt time.Time `json:",omitzero"`
	// Adopted means that AWS had it before this record, which is missing in an old backup of the rack.
	Adopted bool `json:",omitempty"`
	// Spare means that it was made for a move, and no release in force has used it yet. The move may replace its data.
	Spare bool `json:",omitempty" since:"10"`
	// ProblemSince is when it got its problem; zero if it has none.
	ProblemSince time.Time `json:",omitzero"`
}

// Holder says whom a resource belongs to, for the tags of AWS.
func (r *Resource) Holder() string { return fmt.Sprintf("%s/%s/%d", r.App, r.Name, r.Born.Unix()) }

// Lost is the state of a resource that somebody has deleted at AWS. Full is that of a database without free storage.
const Lost, Full = "gone", "storage-full"

// Has reports whether a resource has a problem already. Only the ID of the request, at the end, may differ.
func (r *Resource) Has(problem string) bool { return same(r.Problem, problem) }

// same reports whether two problems differ at most in the ID of the request, at the end.
func same(a, b string) bool {
	was, _, _ := strings.Cut(a, " (request ")
	is, _, _ := strings.Cut(b, " (request ")
	return was == is
}

// Usable reports whether processes can use a resource. A nil one is not usable.
func (r *Resource) Usable() bool {
	return r != nil && r.Address != "" && r.Phase != managed.Deleting && r.State != Lost
}

// Waits says in a sentence what a process waits for that needs a resource; "" for nothing.
func (r *Resource) Waits(name api.ResourceName) string {
	switch {
	case r == nil:
		return fmt.Sprintf("%s: AWS is asked for it in a moment", name)
	case r.Phase == managed.Deleting:
		return fmt.Sprintf("%s: AWS deletes the old one first", name)
	case r.Usable():
		return ""
	case r.Problem != "":
		return fmt.Sprintf("%s: %s", name, r.Problem)
	}
	k, _ := managed.KindOf(r.Type, "")
	return fmt.Sprintf("%s: AWS creates it, usually %s", name, k.Takes)
}

// at returns the place of a resource, and whether there is one.
func (c *Cloud) at(id string) (int, bool) {
	return slices.BinarySearchFunc(c.Resources, id, func(r Resource, id string) int { return strings.Compare(r.ID, id) })
}

// Resource returns a resource by its ID.
func (c *Cloud) Resource(id string) (*Resource, bool) {
	i, known := c.at(id)
	if !known {
		return nil, false
	}
	return &c.Resources[i], true
}

// Find returns the resource of an app; nil if there is none. One that is being deleted counts only if there is no
// other.
func (c *Cloud) Find(a *api.App, name api.ResourceName) (found *Resource) {
	for i := range c.Resources {
		r := &c.Resources[i]
		if r.App == a.Name && r.Name == name && r.Born.Equal(a.Created) && (found == nil || r.Phase != managed.Deleting) {
			found = r
		}
	}
	return found
}

// Holds is like Find, but does not return one that is being deleted.
func (c *Cloud) Holds(a *api.App, name api.ResourceName) *Resource {
	if r := c.Find(a, name); r != nil && r.Phase != managed.Deleting {
		return r
	}
	return nil
}

// Commands about resources at AWS.
type (
	// SetAccount sets where AWS holds resources. An empty Secret keeps the old one.
	SetAccount struct {
		Account managed.Account
		Secret  []byte `json:",omitempty"`
	}
	// RemoveAccount makes the rack leave AWS alone. It is refused while something is held there.
	RemoveAccount struct{}
	// MoveResource moves a resource from one phase to another, or asks AWS again in the same phase. It is refused if the
	// resource is not in From any more. AWS is called only after it was applied.
	MoveResource struct {
		ID       string
		From, To managed.Phase
		Asks     bool // AWS is called next
		// New describes a resource that has no record yet.
		New *Resource `json:",omitempty"`
		// Options are those that AWS has now, or all of a resource that is still created. Address and Snapshot are as in
		// Resource.
		Options  map[string]string `json:",omitempty"`
		Address  string            `json:",omitempty"`
		Snapshot string            `json:",omitempty"`
	}
	// NoteResource records what AWS says about a resource, or why it refuses a call.
	NoteResource struct {
		ID       string
		State    string `json:",omitempty"`
		Problem  string `json:",omitempty"`
		Accepted bool   `json:",omitempty"`            // the last call
		Used     bool   `json:",omitempty" since:"10"` // a release in force has it, so it is no Spare any more
	}
)

// Type names of the commands in the log.
func (SetAccount) Type() string    { return "set_aws" }
func (RemoveAccount) Type() string { return "remove_aws" }
func (MoveResource) Type() string  { return "move_resource" }
func (NoteResource) Type() string  { return "note_resource" }

// Event is what an applied command leaves in the history; without a type, nothing.
type Event struct {
	Type, Object, Message string
	App                   api.AppName // whose processes may depend on it
}

// Command changes a copy of what AWS holds.
type Command interface {
	Apply(c *Cloud, at time.Time) (Event, *api.Error)
}

// Apply implements Command.
func (s SetAccount) Apply(c *Cloud, at time.Time) (Event, *api.Error) {
	if err := s.Account.Check(); err != nil {
		return Event{}, err
	}
	if len(c.Resources) > 0 && (s.Account.Region != c.Region || s.Account.Endpoint != c.Endpoint) {
		return Event{}, api.Errorf(api.CodeConflict,
			"AWS holds resources in %s, so the region and the endpoint stay as they are; see: slipway aws", c.Region)
	}
	if len(c.Resources) > 0 && s.Account.Number != c.Number {
		return Event{}, api.Errorf(api.CodeConflict,
			"these keys are for account %s, but the resources are in account %s; use keys of that one", s.Account.Number, c.Number)
	}
	if len(s.Secret) > 0 || s.Account.AccessKey != c.AccessKey || s.Account.Endpoint != c.Endpoint {
		c.Secret = s.Secret // a secret is only for the key and the address that it was set for
	}
	if (s.Account.AccessKey == "") != (len(c.Secret) == 0) {
		return Event{}, api.Errorf(api.CodeInvalid, "an access key needs its secret key, and a secret key its access key")
	}
	c.Account = s.Account
	c.Changed = at
	return Event{Type: "aws.set", Object: c.Region, Message: "AWS may hold resources of apps"}, nil
}

// Apply implements Command.
func (RemoveAccount) Apply(c *Cloud, _ time.Time) (Event, *api.Error) {
	if len(c.Resources) > 0 {
		r := c.Resources[0]
		return Event{}, api.Errorf(api.CodeConflict,
			"AWS still holds %s of app %s; delete it first: slipway resources delete %s -a %s", r.Name, r.App, r.ID, r.App)
	}
	if len(c.Targets) > 0 {
		pool := c.Targets[0].Pool
		return Event{}, api.Errorf(api.CodeConflict, "the nodes of pool %s are targets of load balancers at AWS; end that first: "+
			"slipway pools set %s --target-groups none", pool, pool)
	}
	region := c.Region
	*c = Cloud{}
	return Event{Type: "aws.removed", Object: region, Message: "the rack leaves AWS alone"}, nil
}

// canMove lists to which phases a resource can go. "" is the phase of an unknown one.
var canMove = map[managed.Phase][]managed.Phase{
	"":               {managed.Creating},
	managed.Creating: {managed.Creating, managed.Ready, managed.Deleting, managed.Gone}, // gone if AWS was never asked
	managed.Ready:    {managed.Changing, managed.Deleting},
	managed.Changing: {managed.Changing, managed.Ready, managed.Deleting},
	managed.Deleting: {managed.Deleting, managed.Gone},
}

// Apply implements Command.
func (m MoveResource) Apply(c *Cloud, at time.Time) (Event, *api.Error) {
	if c.Region == "" {
		return Event{}, api.Errorf(api.CodeConflict, "the rack has no account at AWS")
	}
	i, known := c.at(m.ID)
	one := Resource{}
	switch {
	case known:
		one = c.Resources[i]
	case m.New != nil && m.New.Spare && c.Holds(&api.App{Name: m.New.App, Created: m.New.Born}, m.New.Name) != nil:
		return Event{}, api.Errorf(api.CodeConflict, "AWS has a resource %s of app %s already", m.New.Name, m.New.App)
	case m.New != nil:
		one = *m.New
		one.ID, one.Phase = m.ID, ""
	}
	if one.Phase != m.From || one.Name == "" || m.To == managed.Gone && !one.forgettable() ||
		!slices.Contains(canMove[m.From], m.To) {
		return Event{}, api.Errorf(api.CodeConflict, "resource %s cannot go from %q to %q, it is %q", m.ID, m.From, m.To,
			one.Phase)
	}
	if m.From != m.To {
		one.Since, one.Problem, one.ProblemSince, one.Asked = at, "", time.Time{}, time.Time{}
	}
	if one.Phase = m.To; m.Asks {
		one.Asked, one.Accepted = at, false
	}
	if len(m.Options) > 0 {
		if one.Options = maps.Clone(one.Options); m.To == managed.Creating {
			one.Options = nil
		}
		if one.Options == nil {
			one.Options = map[string]string{}
		}
		maps.Copy(one.Options, m.Options)
	}
	if m.Address != "" {
		one.Address = m.Address
	}
	if m.Snapshot != "" {
		one.Snapshot = m.Snapshot
	}
	if m.To == managed.Ready && one.ReadyAt.IsZero() {
		one.ReadyAt = at
	}
	c.put(i, known, one)
	e := Event{App: one.App}
	if m.From != m.To {
		e.Type, e.Object, e.Message = "resource."+string(m.To), string(one.Name), one.Type+" "+one.ID+" at AWS"
		if m.Snapshot != "" {
			e.Message += ", which leaves the snapshot " + m.Snapshot
		}
	}
	return e, nil
}

// forgettable reports whether a record may be dropped: its resource was deleted, or AWS was never asked for it.
func (r *Resource) forgettable() bool { return r.Phase == managed.Deleting || r.Asked.IsZero() }

// put stores a record at its place, or removes it if it is gone. Others may still read the old list.
func (c *Cloud) put(i int, known bool, one Resource) {
	c.Resources = slices.Clone(c.Resources)
	switch {
	case known && one.Phase == managed.Gone:
		c.Resources = slices.Delete(c.Resources, i, i+1)
	case known:
		c.Resources[i] = one
	default:
		c.Resources = slices.Insert(c.Resources, i, one)
	}
}

// Apply implements Command.
func (n NoteResource) Apply(c *Cloud, at time.Time) (Event, *api.Error) {
	i, known := c.at(n.ID)
	if !known {
		return Event{}, api.NotFound("resource at AWS", n.ID, nil)
	}
	one := c.Resources[i]
	e := Event{App: one.App}
	if n.Problem != "" && !one.Has(n.Problem) {
		e.Type, e.Object, e.Message = "resource.problem", string(one.Name), n.Problem
	}
	if one.Accepted = one.Accepted || n.Accepted; n.Problem == "" {
		one.ProblemSince = time.Time{}
	} else if one.Problem == "" {
		one.ProblemSince = at
	}
	one.Problem, one.Spare = n.Problem, one.Spare && !n.Used
	if n.State != "" {
		one.State = n.State
	}
	c.put(i, true, one)
	return e, nil
}
