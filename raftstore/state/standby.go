package state

import (
	"slices"
	"time"

	"slipway/api"
)

// Database names a database with the revision of its roles. A command with it is rejected if the roles have changed
// since, because what the leader had seen of the copies no longer holds. The revision is 0 before the first standby.
type Database struct {
	App      api.AppName
	Volume   api.VolumeID
	Revision uint64
}

// DatabaseOf returns the database of a record as it is now.
func DatabaseOf(r *api.VolumeRecord) Database {
	d := Database{App: r.App, Volume: r.ID}
	if r.Replication != nil {
		d.Revision = r.Replication.Revision
	}
	return d
}

func (d Database) database() Database { return d }

// standbyCommand is a command that changes the record of a database with standbys.
type standbyCommand interface {
	database() Database
	change(c *change, r *api.VolumeRecord) *api.Error
}

// The commands for the standbys of a database. Standby is the number of a generation.
type (
	// AddStandby gives a database another copy, to be cloned on a node. Suffix is as in GiveUpVolume.
	AddStandby struct {
		Database
		Node   api.NodeID
		Suffix string
	}
	// StartStandby starts a process of a release on the directory of a standby.
	StartStandby struct {
		Database
		Standby int32
		Process api.ProcessID
		Release api.ReleaseID
	}
	// SetStandby changes the status of a standby. One that counts can only begin to leave.
	SetStandby struct {
		Database
		Standby int32
		Status  api.StandbyStatus
		Reason  string
	}
	// DropStandby deletes a standby that does not count.
	DropStandby struct {
		Database
		Standby int32
		Reason  string
	}
	// ConfirmStandbys records that the primary obeys the revision, and that each standby for which it waits has all
	// commits from before. Then those that leave have left, and clients may reach the primary.
	ConfirmStandbys struct{ Database }
	// DoubtStandbys records that a copy has other settings than the revision gives. Commits may have been acknowledged
	// without a standby. Above is a revision that a copy has, and that the servers have forgotten.
	DoubtStandbys struct {
		Database
		Above  uint64
		Reason string
	}
	// NoteStandby records the problem of a standby, or of the primary if Standby is 0.
	NoteStandby struct {
		Database
		Standby int32
		Problem string
		Reason  api.Reason `json:",omitzero" since:"13"`
	}
)

// Type names of the commands in the log.
func (AddStandby) Type() string      { return "add_standby" }
func (StartStandby) Type() string    { return "start_standby" }
func (SetStandby) Type() string      { return "set_standby" }
func (DropStandby) Type() string     { return "drop_standby" }
func (ConfirmStandbys) Type() string { return "confirm_standbys" }
func (DoubtStandbys) Type() string   { return "doubt_standbys" }
func (NoteStandby) Type() string     { return "note_standby" }

func (c *change) changeStandbys(cmd standbyCommand) *api.Error {
	d := cmd.database()
	r, err := c.volume(d.App, d.Volume)
	if err != nil {
		return err
	}
	_, adds := cmd.(AddStandby)
	_, binds := cmd.(SetStrict)
	if DatabaseOf(&r) != d || r.Replication == nil && !adds && !binds {
		return api.Errorf(api.CodeConflict, "the roles of %s have changed meanwhile; see: slipway resources info %s -a %s",
			r.Name(), r.Name(), r.App)
	}
	if err := cmd.change(c, &r); err != nil {
		return err
	}
	c.saveVolume(r)
	return nil
}

func noStandby(r *api.VolumeRecord, number int32, to string) *api.Error {
	return api.Errorf(api.CodeConflict, "%s has no standby %d that can %s", r.Name(), number, to)
}

// setSafe records whether every acknowledged commit is on a standby that counts. If not, nothing keeps those that
// leave.
func (c *change) setSafe(r *api.VolumeRecord, safe bool) {
	if r.Replication.Safe != safe {
		r.Replication.Safe, r.Replication.Since = safe, c.at
	}
	for i := range r.Standbys {
		if s := &r.Standbys[i]; s.Status == api.StandbyLeaving {
			s.Status = api.StandbyBehind
		}
	}
}

func hasSync(r *api.VolumeRecord) bool {
	return slices.ContainsFunc(r.Standbys, func(s api.Standby) bool { return s.Status == api.StandbySync })
}

func (cmd AddStandby) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd AddStandby) change(c *change, r *api.VolumeRecord) *api.Error {
	p, serves := c.Serving(r)
	_, known := c.Node(cmd.Node)
	if !serves || !known || !api.CanHaveStandbys(r.Resource) || HasCopyOn(r, cmd.Node) || r.Moving() {
		return api.Errorf(api.CodeConflict, "%s cannot get a standby on node %s", r.Name(), c.NodeName(cmd.Node))
	}
	if r.Replication == nil {
		r.Replication = &api.Replication{Revision: 1, Primary: p.ID, Served: p.ID, Since: c.at}
	}
	g := c.inUseFromNow(r, c.nextGeneration(r, cmd.Suffix))
	g.Node, g.NodeName, g.Used = cmd.Node, c.NodeName(cmd.Node), r.Current.Used
	r.Standbys = append(r.Standbys, api.Standby{Generation: g, Status: api.StandbyCloning})
	r.Replication.Revision++ // the primary keeps WAL for it
	c.event("standby.added", r.App, r.Name(), "on node "+g.NodeName)
	return nil
}

// HasCopyOn reports whether the primary or a standby of a database is on a node.
func HasCopyOn(r *api.VolumeRecord, node api.NodeID) bool {
	return r.Current.Node == node || slices.ContainsFunc(r.Standbys, func(s api.Standby) bool { return s.Node == node })
}

func (cmd StartStandby) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd StartStandby) change(c *change, r *api.VolumeRecord) *api.Error {
	s := r.Standby(cmd.Standby)
	spec, described := c.Spec(cmd.Release, r.Service)
	_, exists := c.Process(cmd.Process)
	if a, _ := c.App(r.App); s == nil || !described || exists || a.Deleting || c.InUse(r, s.Generation) {
		return noStandby(r, cmd.Standby, "start")
	}
	p := api.Process{
		ID: cmd.Process, App: r.App, Service: r.Service, Kind: api.KindStandby, Release: cmd.Release, Ask: spec.Scale.Ask,
		Generation: s.Number, Created: c.at, Cause: "a standby of " + r.Name(),
	}
	if last, ok := c.Process(s.Process); ok && Crashed(last) {
		s.Failures, s.Problem, s.Reason = s.Failures+1, LastWords(last), ""
		if last.Observed.ExitCode == api.ExitWasPrimary {
			s.Reason = c.stated(api.ReasonWasPrimary)
		}
	}
	if s.Process != "" && s.Status == api.StandbyRewinding { // nobody knows how far it has come
		s.Status = api.StandbyCloning
	}
	s.Process = p.ID
	if reason := c.placeProcess(p, s.Node, nil); reason != "" {
		return api.Errorf(api.CodeConflict, "the standby of %s cannot start: %s", r.Name(), reason)
	}
	return nil
}

// Crashed reports whether a process has ended although it should run, and its node was not lost.
func Crashed(p *api.Process) bool {
	return !p.Live() && p.Desired == api.DesiredRun && p.Observed.State != api.StateLost
}

func (cmd SetStandby) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd SetStandby) change(c *change, r *api.VolumeRecord) *api.Error {
	s := r.Standby(cmd.Standby)
	if s == nil || r.Switching() || s.Status == cmd.Status {
		return noStandby(r, cmd.Standby, "become "+string(cmd.Status))
	}
	switch {
	case cmd.Status == api.StandbySync:
		s.Status, s.Failures, s.Problem, s.Reason = cmd.Status, 0, "", ""
		r.Replication.Revision++
	case cmd.Status == api.StandbyLeaving && s.Status == api.StandbySync:
		s.Status, s.Problem, s.Reason = cmd.Status, cmd.Reason, ""
		r.Replication.Revision++
		if !r.Replication.Safe || !hasSync(r) {
			c.setSafe(r, false)
		}
	case cmd.Status == api.StandbyBehind && s.Joining():
		s.Status = cmd.Status
	case cmd.Status == api.StandbyCloning && !s.Counts():
		s.Status, s.Problem, s.Reason = cmd.Status, cmd.Reason, ""
		c.retireOn(r, s.Generation, "it is cloned anew")
	default:
		return noStandby(r, cmd.Standby, "become "+string(cmd.Status))
	}
	c.event("standby."+string(cmd.Status), r.App, r.Name(), joinWords("on node "+s.NodeName, cmd.Reason))
	return nil
}

func joinWords(first, second string) string {
	if second == "" {
		return first
	}
	return first + ": " + second
}

func (cmd DropStandby) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd DropStandby) change(c *change, r *api.VolumeRecord) *api.Error {
	s := r.Standby(cmd.Standby)
	if _, serves := c.Serving(r); s == nil || s.Counts() || !serves {
		return noStandby(r, cmd.Standby, "be deleted")
	}
	c.event("standby.removed", r.App, r.Name(), joinWords("on node "+s.NodeName, cmd.Reason))
	c.dismiss(r, cmd.Standby, false, cmd.Reason)
	r.Replication.Revision++
	return nil
}

// dismiss makes a standby an older generation. That is kept for a day, or deleted at once.
func (c *change) dismiss(r *api.VolumeRecord, number int32, keep bool, reason string) {
	g := r.Standby(number).Generation
	c.retireOn(r, g, reason)
	g.Until, g.Unfinished = c.at, !keep
	if keep {
		g.Until = c.at.Add(api.KeptGeneration)
	}
	r.Older = append(r.Older, g)
	r.Standbys = slices.DeleteFunc(r.Standbys, func(s api.Standby) bool { return s.Number == number })
}

// retireOn stops the processes on a generation.
func (c *change) retireOn(r *api.VolumeRecord, g api.Generation, reason string) {
	for _, p := range c.liveOn(r, g) {
		c.retire(p, api.StopStandby, reason)
	}
}

func (cmd ConfirmStandbys) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd ConfirmStandbys) change(c *change, r *api.VolumeRecord) *api.Error {
	x := r.Replication
	p, ok := c.Process(x.Primary)
	if !ok || !p.Live() || p.Desired != api.DesiredRun || r.Switching() {
		return api.Errorf(api.CodeConflict, "%s has no primary", r.Name())
	}
	c.setSafe(r, hasSync(r))
	if p.Held {
		open := *p
		open.Held = false
		c.replaceProcess(p, &open)
		c.noteResumed(r)
	}
	x.Confirmed, x.Served, x.Problem, x.Reason = x.Revision, p.ID, "", ""
	return nil
}

func (cmd DoubtStandbys) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd DoubtStandbys) change(c *change, r *api.VolumeRecord) *api.Error {
	c.setSafe(r, false)
	r.Replication.Revision = max(r.Replication.Revision, cmd.Above) + 1
	c.event("standby.doubted", r.App, r.Name(), cmd.Reason)
	return nil
}

func (cmd NoteStandby) apply(c *change) *api.Error { return c.changeStandbys(cmd) }

func (cmd NoteStandby) change(_ *change, r *api.VolumeRecord) *api.Error {
	switch s := r.Standby(cmd.Standby); {
	case cmd.Standby == 0:
		r.Replication.Problem, r.Replication.Reason = cmd.Problem, cmd.Reason
	case s == nil:
		return noStandby(r, cmd.Standby, "have a problem")
	default:
		s.Problem, s.Reason = cmd.Problem, cmd.Reason
		if s.Problem == "" {
			s.Failures = 0
		}
	}
	return nil
}

// placePrimary records the new process of a database that has had standbys. No client reaches it before its role is
// confirmed: it may have commits that no standby has, and that a failover would take back.
func (c *change) placePrimary(known *api.VolumeRecord, p *api.Process) (reason string) {
	if known.Replication == nil || p.Kind != api.KindService {
		return ""
	}
	if known.Switching() {
		return "a standby takes over"
	}
	r, _ := c.volume(known.App, known.ID) // it exists
	p.Held = true
	c.newPrimary(&r, p.ID)
	c.saveVolume(r)
	return ""
}

// newPrimary records the process of the primary. Standbys that were joining the one before must begin again.
func (c *change) newPrimary(r *api.VolumeRecord, id api.ProcessID) {
	r.Replication.Primary, r.Replication.Sick = id, nil
	r.Replication.Revision++
	for _, s := range r.Standbys {
		if s.Joining() {
			c.retireOn(r, s.Generation, "the primary has changed")
		}
	}
}

// resetStandbys ends the standbys of a database that gets other data. If its primary does not serve, they may have the
// only copy of the old data, and are kept for a day.
func (c *change) resetStandbys(r *api.VolumeRecord, reason string) {
	if r.Replication == nil {
		return
	}
	_, serves := c.Serving(r)
	for _, s := range slices.Clone(r.Standbys) {
		c.dismiss(r, s.Number, !serves && !s.Joining(), reason)
	}
	c.setSafe(r, false)
	x := r.Replication
	x.Revision, x.Primary, x.Served, x.Switch, x.Aborted = x.Revision+1, "", "", nil, time.Time{}
	x.Problem, x.Reason, x.Sick, x.Refusing = "", "", nil, false
}

// standbys checks the roles of a database.
func (c *checker) standbys(r *api.VolumeRecord) {
	nodes, counted := map[api.NodeID]bool{r.Current.Node: true}, false
	for _, s := range r.Standbys {
		if nodes[s.Node] {
			c.say("%s has two copies on node %s", r.Key(), s.Node)
		}
		nodes[s.Node], counted = true, counted || s.Counts()
	}
	if r.Replication.Safe && !counted {
		c.say("%s is safe without a standby that counts", r.Key())
	}
	for p := range c.v.LiveOf(r.Key()) {
		if Endpoint(p) != "" && (p.ID != r.Replication.Served || r.Switching()) {
			c.say("the name of %s leads to %s, which is not its primary", r.Key(), p.ID)
		}
	}
}
