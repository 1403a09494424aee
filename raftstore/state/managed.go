package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state/table"
)

// Cloud is the operator's account at AWS, with what it holds.
type Cloud struct {
	managed.Account
	Secret    []byte            `json:",omitempty"` // the secret key, encrypted with the servers' keyring
	Resources []ManagedResource `json:",omitempty"` // sorted by ID
	Values    []CloudValues     `json:",omitempty"` // sorted by app
	Targets   []TargetGroups    `json:",omitempty"` // sorted by pool
	// Authorities are the certificates of the CAs of RDS in its region, as PEM; "" until they were fetched.
	Authorities string `json:",omitzero" since:"12"`
}

// ManagedResource is the record of a resource.
type ManagedResource struct {
	managed.Resource
	// Born is when its app was created. A later app of the same name does not get its data.
	Born time.Time
	// Asked is when AWS was last asked to create, change or delete it; zero if it was not yet. Accepted means that AWS
	// has agreed.
	Asked    time.Time `json:",omitzero"`
	Accepted bool      `json:",omitempty"`
	// Sealed is its password, encrypted with the servers' keyring; empty for none.
	Sealed []byte `json:",omitempty"`
	// Reason is that of its Problem.
	Reason api.Reason `json:",omitzero" since:"13"`
	// Address is its URL without the password; "" until it is ready for the first time, at ReadyAt.
	Address string    `json:",omitempty"`
	ReadyAt time.Time `json:",omitzero"`
	// Adopted means that AWS had it before this record, which is missing in an old backup of the rack.
	Adopted bool `json:",omitempty"`
	// Spare means that it was made for a move, and no release in force has used it yet. The move may replace its data.
	Spare bool `json:",omitempty" since:"10"`
	// ProblemSince is when it got its problem; zero if it has none.
	ProblemSince time.Time `json:",omitzero"`
	// Observed are its options as AWS last listed them, whoever has set them; nil until AWS was asked.
	Observed map[string]string `json:",omitempty" since:"14"`
}

// Holder says whom a resource belongs to, for the tags of AWS.
func (r *ManagedResource) Holder() string {
	return fmt.Sprintf("%s/%s/%d", r.App, r.Name, r.Born.Unix())
}

// Actual returns the options that a resource has, as far as the rack knows: those that AWS lists, or else has accepted.
func (r *ManagedResource) Actual() map[string]string {
	all := map[string]string{}
	maps.Copy(all, r.Options)
	maps.Copy(all, r.Observed)
	return all
}

// Notes says where a resource differs from what a new one would get, in options that nobody has chosen. wishes are the
// options of its manifest.
func (r *ManagedResource) Notes(wishes map[string]string) []string {
	if !r.Usable() {
		return nil
	}
	kind, _ := managed.KindOf(r.Type, "")
	return kind.Unchosen(r.chosen(wishes), r.Observed)
}

// NoBackups is managed.Kind.NoBackups for a resource that is in use. wishes are the options of its manifest.
func (r *ManagedResource) NoBackups(wishes map[string]string) (option, off string) {
	if !r.Usable() {
		return "", ""
	}
	kind, _ := managed.KindOf(r.Type, "")
	return kind.NoBackups(r.chosen(wishes), r.Observed)
}

func (r *ManagedResource) chosen(wishes map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, r.Options)
	maps.Copy(all, wishes)
	return all
}

// Arrives reports whether a database is to get its data from somewhere else, and AWS has not accepted all of that yet.
func (r *ManagedResource) Arrives() bool {
	return r.Phase == managed.Creating && !r.Accepted && managed.Origin(r.Options) != ""
}

// Postponed reports whether a resource was removed but stays for a while, so AWS has not been asked to delete it.
func (r *ManagedResource) Postponed() bool { return r.Phase == managed.Deleting && !r.Until.IsZero() }

// Imported reports whether somebody else has made a database, and the rack takes it over or has done so.
func (r *ManagedResource) Imported() bool { return r.Options[managed.Import] == r.ID }

// ManagedStopped is the state of a database that somebody has stopped at AWS.
const ManagedStopped = "stopped"

// ManagedLost is the state of a resource that somebody has deleted at AWS. Full is that of a database without free
// storage.
const ManagedLost, ManagedFull = "gone", "storage-full"

// Has reports whether a resource has a problem already. Only the ID of the request, at the end, may differ.
func (r *ManagedResource) Has(problem string) bool { return sameProblem(r.Problem, problem) }

// sameProblem reports whether two problems differ at most in the ID of the request, at the end.
func sameProblem(a, b string) bool {
	was, _, _ := strings.Cut(a, " (request ")
	is, _, _ := strings.Cut(b, " (request ")
	return was == is
}

// Usable reports whether processes can use a resource. A nil one is not usable.
func (r *ManagedResource) Usable() bool {
	return r != nil && r.Address != "" && r.Phase != managed.Deleting && r.State != ManagedLost
}

// Waits says in a sentence what a process waits for that needs a resource; "" for nothing.
func (r *ManagedResource) Waits(name api.ResourceName) string {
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
	switch managed.Origin(r.Options) {
	case managed.Import:
		return fmt.Sprintf("%s: the rack takes over %s at AWS", name, r.ID)
	case managed.Snapshot, managed.RestoreFrom:
		return fmt.Sprintf("%s: AWS restores it, usually 20 minutes or more", name)
	}
	k, _ := managed.KindOf(r.Type, "")
	return fmt.Sprintf("%s: AWS creates it, usually %s", name, k.Takes)
}

// at returns the place of a resource, and whether there is one.
func (c *Cloud) at(id string) (int, bool) {
	return slices.BinarySearchFunc(c.Resources, id,
		func(r ManagedResource, id string) int { return strings.Compare(r.ID, id) })
}

// Resource returns a resource by its ID.
func (c *Cloud) Resource(id string) (*ManagedResource, bool) {
	i, known := c.at(id)
	if !known {
		return nil, false
	}
	return &c.Resources[i], true
}

// Find returns the resource of an app; nil if there is none. One that is being deleted counts only if there is no
// other.
func (c *Cloud) Find(a *api.App, name api.ResourceName) (found *ManagedResource) {
	for i := range c.Resources {
		r := &c.Resources[i]
		if r.App == a.Name && r.Name == name && r.Born.Equal(a.Created) && (found == nil || r.Phase != managed.Deleting) {
			found = r
		}
	}
	return found
}

// Holds is like Find, but does not return one that is being deleted.
func (c *Cloud) Holds(a *api.App, name api.ResourceName) *ManagedResource {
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
		New *ManagedResource `json:",omitempty"`
		// Options are those that AWS has now, or all of a resource that is still created. Address and Snapshot are as in
		// Resource.
		Options  map[string]string `json:",omitempty"`
		Address  string            `json:",omitempty"`
		Snapshot string            `json:",omitempty"`
		// NoSnapshot deletes it without one, and asks AWS anew. Kept takes a deletion back, and is why AWS refuses it.
		NoSnapshot bool   `json:",omitzero" since:"12"`
		Kept       string `json:",omitzero" since:"12"`
		// Until postpones a deletion, as in Resource.
		Until time.Time `json:",omitzero" since:"16"`
		// Forgets drops the record of a database that the rack was to take over, and has not.
		Forgets bool `json:",omitzero" since:"12"`
	}
	// PutAuthorities stores the certificates of the CAs of RDS.
	PutAuthorities struct{ PEM string }
	// PutImportPassword stores the password of a database that the rack has taken over, after it has changed.
	PutImportPassword struct {
		ID     string
		Sealed []byte
	}
	// PutBucketKeys stores the URL with the keys of a new bucket.
	PutBucketKeys struct {
		ID     string
		Sealed []byte
	}
	// NoteResource records what AWS says about a resource, or why it refuses a call.
	NoteResource struct {
		ID       string
		State    string     `json:",omitempty"`
		Problem  string     `json:",omitempty"`
		Reason   api.Reason `json:",omitzero" since:"13"`
		Accepted bool       `json:",omitempty"`            // the last call
		Used     bool       `json:",omitempty" since:"10"` // a release in force has it, so it is no Spare any more
		// Observed replaces that of the resource, unless it is empty.
		Observed map[string]string `json:",omitempty" since:"14"`
	}
)

// Type names of the commands in the log.
func (SetAccount) Type() string        { return "set_aws" }
func (RemoveAccount) Type() string     { return "remove_aws" }
func (MoveResource) Type() string      { return "move_resource" }
func (NoteResource) Type() string      { return "note_resource" }
func (PutAuthorities) Type() string    { return "put_rds_authorities" }
func (PutBucketKeys) Type() string     { return "put_bucket_keys" }
func (PutImportPassword) Type() string { return "put_import_password" }

// cloudEvent is what an applied command leaves in the history; without a type, nothing.
type cloudEvent struct {
	Type, Object, Message string
	App                   api.AppName // whose processes may depend on it
}

// cloudCommand changes a copy of what AWS holds.
type cloudCommand interface {
	Apply(c *Cloud, at time.Time) (cloudEvent, *api.Error)
}

func (cmd SetAccount) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (s SetAccount) Apply(c *Cloud, at time.Time) (cloudEvent, *api.Error) {
	if err := s.Account.Check(); err != nil {
		return cloudEvent{}, err
	}
	if len(c.Resources) > 0 && (s.Account.Region != c.Region || s.Account.Endpoint != c.Endpoint) {
		return cloudEvent{}, api.Errorf(api.CodeConflict,
			"AWS holds resources in %s, so the region and the endpoint stay as they are; see: slipway rack aws", c.Region)
	}
	if len(c.Resources) > 0 && s.Account.Number != c.Number {
		return cloudEvent{}, api.Errorf(api.CodeConflict,
			"these keys are for account %s, but the resources are in account %s; use keys of that one", s.Account.Number, c.Number)
	}
	if len(s.Secret) > 0 || s.Account.AccessKey != c.AccessKey || s.Account.Endpoint != c.Endpoint {
		c.Secret = s.Secret // a secret is only for the key and the address that it was set for
	}
	if (s.Account.AccessKey == "") != (len(c.Secret) == 0) {
		return cloudEvent{}, api.Errorf(api.CodeInvalid, "an access key needs its secret key, and a secret key its access key")
	}
	if s.Account.Region != c.Region {
		c.Authorities = ""
	}
	c.Account = s.Account
	c.Changed = at
	return cloudEvent{Type: "aws.set", Object: c.Region, Message: "AWS may hold resources of apps"}, nil
}

func (cmd PutAuthorities) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (p PutAuthorities) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	c.Authorities = p.PEM
	return cloudEvent{}, nil
}

func (cmd PutImportPassword) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (p PutImportPassword) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	i, known := c.at(p.ID)
	if !known || !c.Resources[i].Imported() {
		return cloudEvent{}, api.NotFound("imported database", p.ID, nil)
	}
	one := c.Resources[i]
	one.Sealed = p.Sealed
	c.put(i, true, one)
	return cloudEvent{App: one.App}, nil
}

func (cmd PutBucketKeys) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (p PutBucketKeys) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	i, known := c.at(p.ID)
	if !known || c.Resources[i].Type != api.TypeBucket || c.Resources[i].Phase != managed.Creating {
		return cloudEvent{}, api.NotFound("new bucket", p.ID, nil)
	}
	one := c.Resources[i]
	one.Sealed = p.Sealed
	c.put(i, true, one)
	return cloudEvent{App: one.App}, nil
}

func (cmd RemoveAccount) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (RemoveAccount) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	if len(c.Resources) > 0 {
		r := c.Resources[0]
		if r.Postponed() {
			return cloudEvent{}, api.Errorf(api.CodeConflict, "AWS keeps the files of %s until %s; to delete them now: "+
				"slipway resources remove %s --no-snapshot -a %s", r.Name,
				api.FormatMoment(r.Until.Truncate(time.Second)), r.ID, r.App)
		}
		return cloudEvent{}, api.Errorf(api.CodeConflict,
			"AWS still holds %s of app %s; delete it first: slipway resources delete %s -a %s", r.Name, r.App, r.ID, r.App)
	}
	if len(c.Targets) > 0 {
		pool := c.Targets[0].Pool
		return cloudEvent{}, api.Errorf(api.CodeConflict, "the nodes of pool %s are targets of load balancers at AWS; end that first: "+
			"slipway rack pools set %s --target-groups none", pool, pool)
	}
	region := c.Region
	*c = Cloud{}
	return cloudEvent{Type: "aws.removed", Object: region, Message: "the rack leaves AWS alone"}, nil
}

// managedCanMove lists to which phases a resource can go. "" is the phase of an unknown one.
var managedCanMove = map[managed.Phase][]managed.Phase{
	"":               {managed.Creating},
	managed.Creating: {managed.Creating, managed.Ready, managed.Deleting, managed.Gone}, // gone if AWS was never asked
	managed.Ready:    {managed.Changing, managed.Deleting},
	managed.Changing: {managed.Changing, managed.Ready, managed.Deleting},
	managed.Deleting: {managed.Deleting, managed.Gone},
}

func (cmd MoveResource) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (m MoveResource) Apply(c *Cloud, at time.Time) (cloudEvent, *api.Error) {
	if c.Region == "" {
		return cloudEvent{}, api.Errorf(api.CodeConflict, "the rack has no account at AWS")
	}
	i, known := c.at(m.ID)
	one := ManagedResource{}
	switch {
	case known:
		one = c.Resources[i]
	case m.New != nil && m.New.Spare && c.Holds(&api.App{Name: m.New.App, Created: m.New.Born}, m.New.Name) != nil:
		return cloudEvent{}, api.Errorf(api.CodeConflict, "AWS has a resource %s of app %s already", m.New.Name, m.New.App)
	case m.New != nil:
		one = *m.New
		one.ID, one.Phase = m.ID, ""
	}
	if !m.fits(&one) {
		return cloudEvent{}, api.Errorf(api.CodeConflict, "resource %s cannot go from %q to %q, it is %q", m.ID, m.From, m.To,
			one.Phase)
	}
	if m.From == managed.Deleting || m.To == managed.Deleting {
		one.Kept, one.Until = m.Kept, m.Until
	}
	if m.NoSnapshot || m.Kept != "" {
		one.Snapshot = ""
	}
	if m.From != m.To || m.NoSnapshot {
		one.Since, one.Problem, one.Reason, one.ProblemSince, one.Asked = at, "", "", time.Time{}, time.Time{}
	}
	one.Phase = m.To
	if m.Asks {
		one.Asked, one.Accepted = at, false
	}
	if len(m.Options) > 0 {
		one.Options = maps.Clone(one.Options)
		if m.To == managed.Creating {
			one.Options = nil
		}
		if one.Options == nil {
			one.Options = map[string]string{}
		}
		maps.Copy(one.Options, m.Options)
		one.Observed = exceptOptions(one.Observed, m.Options) // until AWS lists the new values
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
	return m.event(&one), nil
}

// exceptOptions returns a copy of some options without those that others name; nil if none is left.
func exceptOptions(options, others map[string]string) map[string]string {
	left := maps.Clone(options)
	maps.DeleteFunc(left, func(name, _ string) bool { return others[name] != "" })
	if len(left) == 0 {
		return nil
	}
	return left
}

// fits reports whether a resource can make a move.
func (m MoveResource) fits(r *ManagedResource) bool {
	switch {
	case r.Phase != m.From || r.Name == "":
		return false
	case m.Kept != "":
		return m.From == managed.Deleting && m.To == managed.Ready && r.Address != ""
	case m.Forgets:
		return m.To == managed.Gone && r.Arrives() && r.Imported()
	}
	return slices.Contains(managedCanMove[m.From], m.To) && (m.To != managed.Gone || r.forgettable())
}

// event returns what a move leaves in the history.
func (m MoveResource) event(r *ManagedResource) cloudEvent {
	e := cloudEvent{App: r.App}
	if m.From == m.To || m.Forgets {
		return e
	}
	e.Type, e.Object, e.Message = "resource."+string(m.To), string(r.Name), r.Type+" "+r.ID+" at AWS"
	switch {
	case m.Kept != "":
		e.Type, e.Message = "resource.kept", e.Message+" was not deleted: "+m.Kept
	case m.Snapshot != "":
		e.Message += ", which leaves the snapshot " + m.Snapshot
	case !m.Until.IsZero():
		e.Message += ", which stays until " + api.FormatMoment(m.Until.Truncate(time.Second))
	}
	return e
}

// forgettable reports whether a record may be dropped: its resource was deleted, or AWS was never asked for it.
func (r *ManagedResource) forgettable() bool { return r.Phase == managed.Deleting || r.Asked.IsZero() }

// put stores a record at its place, or removes it if it is gone. Others may still read the old list.
func (c *Cloud) put(i int, known bool, one ManagedResource) {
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

func (cmd NoteResource) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (n NoteResource) Apply(c *Cloud, at time.Time) (cloudEvent, *api.Error) {
	i, known := c.at(n.ID)
	if !known {
		return cloudEvent{}, api.NotFound("resource at AWS", n.ID, nil)
	}
	one := c.Resources[i]
	e := cloudEvent{App: one.App}
	if n.Problem != "" && !one.Has(n.Problem) {
		e.Type, e.Object, e.Message = "resource.problem", string(one.Name), n.Problem
	}
	one.Accepted = one.Accepted || n.Accepted
	if n.Problem == "" {
		one.ProblemSince = time.Time{}
	} else if one.Problem == "" {
		one.ProblemSince = at
	}
	switch {
	case n.Problem == "":
		one.Reason = ""
	case n.Problem != one.Problem:
		one.Reason = n.Reason
	}
	one.Problem, one.Spare = n.Problem, one.Spare && !n.Used
	if n.State != "" {
		one.State = n.State
	}
	if len(n.Observed) > 0 {
		one.Observed = maps.Clone(n.Observed)
	}
	c.put(i, true, one)
	return e, nil
}

// Refused reports whether the last attempt to change a resource has failed. Problem then names the options and the
// reason, since ProblemSince. The resource works as before.
func (r *ManagedResource) Refused() bool {
	return r.Phase == managed.Changing && !r.Accepted && r.Problem != ""
}

// Differs reports whether the problem of a resource is only that its options are not those of the manifest.
func (r *ManagedResource) Differs() bool {
	return r.Phase == managed.Ready && r.Reason == api.ReasonDiffers && r.State != ManagedLost && r.State != ManagedFull
}

// Unmet compares the options that a release names with those that AWS has accepted. The release has been in force
// since active; a refusal from before that was about other wishes.
func (r *ManagedResource) Unmet(wishes map[string]string, active time.Time) (all []api.UnmetOptions) {
	kind, _ := managed.KindOf(r.Type, "")
	changes, stuck := kind.Changes(wishes, r.Options)
	add := func(status api.UnmetStatus, text string) {
		all = append(all, api.UnmetOptions{Resource: r.Name, Status: status, Text: text})
	}
	if len(stuck) > 0 {
		add(api.UnmetImpossible, strings.Join(stuck, "; "))
	}
	open := fmt.Sprintf("AWS has not accepted %s yet", managed.Describe(changes))
	switch {
	case len(changes) == 0:
	case r.Refused() && !r.Since.Before(active):
		add(api.UnmetRefused, r.Problem)
	case r.Phase == managed.Creating || r.Phase == managed.Changing && r.Accepted:
		add(api.UnmetWaiting, open+", because it is still "+string(r.Phase)+" the resource")
	case r.Phase == managed.Ready && r.Problem != "":
		add(api.UnmetAsked, open+": "+r.Problem)
	default:
		add(api.UnmetAsked, open)
	}
	return all
}

// theCloud is the key of the only record in its table.
const theCloud = "aws"

// Cloud returns the operator's account at AWS, with what it holds for apps. Without one, the rack leaves AWS alone.
func (v *View) Cloud() (*Cloud, bool) { return table.Get(v.clouds, theCloud) }

// Managed returns the resource that AWS holds for an app as a release asks, nil if there is none yet. asked is false if
// the release does not ask for it.
func (v *View) Managed(a *api.App, release api.ReleaseID, name api.ResourceName) (r *ManagedResource, asked bool) {
	c, any := v.Cloud()
	of, known := v.Release(release)
	if !any || !known || of.Managed[name] == nil {
		return nil, false
	}
	return c.Find(a, name), true
}

func (c *change) saveCloud(r Cloud) {
	c.older().explainCloud(&r)
	put(c, &c.clouds, theCloud, &r)
}

func (c *change) eraseCloud() { drop(c, &c.clouds, theCloud) }

func (c *change) changeCloud(cmd cloudCommand) *api.Error {
	next := Cloud{}
	if old, ok := c.Cloud(); ok {
		next = *old
	}
	e, err := cmd.Apply(&next, c.at)
	switch {
	case err != nil:
		return err
	case next.Region != "":
		c.saveCloud(next)
	default:
		c.eraseCloud()
	}
	if e.App != "" {
		c.changes.MarkApp(e.App)
	}
	if e.Type != "" {
		c.event(e.Type, e.App, e.Object, e.Message)
	}
	return nil
}
