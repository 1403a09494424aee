package state

import (
	"io"

	"slipway/api"
)

// State is what entries are applied to. It is not safe for concurrent use, but its views are.
type State struct {
	view   *View
	tx     uint64       // of the last change
	groups *eventGroups // of the events in view
	// Quiet means that nobody reads the events in results. Those that the state does not keep may then be left out.
	Quiet bool
}

// New returns an empty state.
func New() *State {
	return &State{view: newView(), groups: &eventGroups{}}
}

// View returns the current state. It copies nothing, and the view never changes.
func (s *State) View() *View { return s.view }

// Result is the result of an entry.
type Result struct {
	// Err is why the command was rejected; the state is then unchanged. nil if it was applied.
	Err *api.Error
	// Duplicate means that the request ID was known; this is the result of the first time.
	Duplicate bool
	// Dropped lists the parts of the command that were no longer valid, one sentence each.
	Dropped []string
	// Value is what the command returns, such as the ID of a new release.
	Value string
	// Changes are those of all entries that were applied together. Their results share them.
	Changes Changes
	Events  []api.Event
}

// Apply applies one entry to the state. It never panics: an invalid command is rejected. It is deterministic. Indexes
// must increase.
func (s *State) Apply(index uint64, e Entry) Result {
	s.tx++
	r, _ := s.apply(index, e, new(change), Changes{}, false)
	return r
}

// ApplyAll applies the entries of one Raft entry, in order. The effect is that of Apply for each of them, but the
// states in between cannot be read. So the entries share their copies of tables and their changes, which saves work.
func (s *State) ApplyAll(index uint64, entries []Entry) []Result {
	before, results := s.view, make([]Result, len(entries))
	s.tx++
	var all Changes
	c, last := new(change), new(change)
	for i, e := range entries {
		r, clean := s.apply(index, e, c, all, i > 0)
		if !clean {
			s.revert(before)
			all = s.applyEach(index, entries, results)
			break
		}
		results[i], all = r, r.Changes
		c, last = last, c // the state is in last; nobody reads the one before
	}
	for i := range results {
		results[i].Changes = all
	}
	return results
}

// revert goes back to an earlier view.
func (s *State) revert(to *View) {
	if s.view.lastEvent != to.lastEvent {
		s.groups = groupEvents(to)
	}
	s.view = to
}

// applyEach applies entries with separate copies of tables for each, and returns their changes.
func (s *State) applyEach(index uint64, entries []Entry, results []Result) (all Changes) {
	for i, e := range entries {
		results[i] = s.Apply(index, e)
		all.Merge(results[i].Changes)
	}
	return all
}

// apply applies an entry, and c then has the state. It adds its changes to those before. With joined, it writes to the
// same copies of tables as the entry before, whose state nobody can read. clean is false if it was rejected after it
// had written to them.
func (s *State) apply(index uint64, e Entry, c *change, before Changes, joined bool) (r Result, clean bool) {
	c.begin(s, index, e, before)
	if e.Request != "" {
		if o, known := c.Outcome(e.Request); known {
			s.view = &c.View
			return Result{Err: o.Err, Duplicate: true, Value: o.Value, Changes: before}, true
		}
	}
	err := c.apply(e.Command)
	if err != nil {
		if joined && c.wrote {
			return r, false
		}
		c.begin(s, index, e, before) // discard what a rejected command wrote before it failed
	}
	c.keepEvents(s.groups)
	if e.Request != "" {
		c.saveOutcome(e.Request, Outcome{At: e.At, Err: err, Value: c.value})
	}
	s.view = &c.View
	return Result{Err: err, Dropped: c.dropped, Value: c.value, Changes: c.changes, Events: c.happened}, true
}

// apply calls the method for a command.
func (c *change) apply(cmd Command) *api.Error {
	switch cmd := cmd.(type) {
	case CreateApp:
		return c.createApp(cmd)
	case DeleteApp:
		return c.deleteApp(cmd)
	case CloseNetwork:
		return c.closeNetwork(cmd)
	case appMark:
		return c.markApp(cmd)
	case appCommand:
		return cmd.changeApp(c)
	case sharedCommand:
		return cmd.changeShared(c)
	case PutCatalogue:
		return c.putCatalogue(cmd)
	case SetDomain:
		return c.setDomain(cmd)
	case ForgetDomain:
		return c.forgetDomain(cmd)
	case PauseApp:
		return c.pauseApp(cmd)
	case ResumeApp:
		return c.resumeApp(cmd)
	case CreateBuild:
		return c.createBuild(cmd)
	case StartBuild:
		return c.startBuild(cmd)
	case EndBuild:
		return c.endBuild(cmd)
	case CreateRelease:
		return c.createRelease(cmd)
	case CreateDeployment:
		return c.createDeployment(cmd)
	case CancelDeployment:
		return c.cancelDeployment(cmd)
	case gateCommand:
		return cmd.changeGates(c)
	case PutRehearsal:
		return c.putRehearsal(cmd)
	case canaryCommand:
		return c.moveCanaries(cmd)
	case UpdateDeployment:
		return c.updateDeployment(cmd)
	case Autoscale:
		return c.autoscale(cmd)
	case SetScale:
		return c.setScale(cmd)
	case SetWant:
		return c.setWant(cmd)
	case RestartService:
		return c.restartService(cmd)
	case CreateProcess:
		return c.createProcess(cmd)
	case StopProcess:
		return c.stopProcess(cmd)
	case UpdateProcesses:
		return c.updateProcesses(cmd)
	case SetReady:
		return c.setReady(cmd)
	case SetDesired:
		return c.setDesired(cmd)
	case ApplyPlan:
		return c.applyPlan(cmd)
	case SetRoutes:
		return c.setRoutes(cmd)
	case ChangeRoutes:
		return c.changeRoutes(cmd)
	case Reap:
		return c.reap(cmd)
	case PutBackup:
		return c.putBackup(cmd.Backup)
	case DropBackup:
		return c.dropBackup(cmd.App, cmd.Backup)
	case StoreBackup:
		return c.storeBackup(cmd)
	case DropLeftovers:
		return c.dropLeftovers(cmd.Names)
	case SetTimer:
		return c.setTimer(cmd)
	case RunTimer:
		return c.runTimer(cmd)
	case operationCommand:
		return cmd.changeOperation(c)
	case jobCommand:
		return cmd.changeJobs(c)
	}
	return c.applyToRack(cmd)
}

// applyToRack handles the commands about machines and access.
func (c *change) applyToRack(cmd Command) *api.Error {
	switch cmd := cmd.(type) {
	case PutPool:
		return c.putPoolCommand(cmd)
	case fleetCommand:
		return c.changeFleet(cmd)
	case cloudCommand:
		return c.changeCloud(cmd)
	case RegisterNode:
		return c.registerNode(cmd)
	case UpdateNode:
		return c.updateNode(cmd)
	case RemoveNode:
		return c.removeNode(cmd)
	case SetNodeStatus:
		return c.setNodeStatus(cmd)
	case AckRoutes:
		return c.ackRoutes(cmd)
	case ReportDisk:
		return c.reportDisk(cmd)
	case SetEncryption:
		return c.setEncryption(cmd)
	case ReportWireGuard:
		return c.reportWireGuard(cmd)
	case ShutDownNode:
		return c.shutDownNode(cmd)
	case KeepRelease:
		return c.keepRelease(cmd)
	case RecordMemory:
		return c.recordMemory(cmd)
	case MarkDefaults:
		return c.markDefaults(cmd)
	case RecordRepairs:
		return c.recordRepairs(cmd)
	case SetUnowned:
		return c.setUnowned(cmd)
	case SetConditions:
		return c.setConditions(cmd)
	case MarkSilent:
		return c.markSilent(cmd)
	case LoseProcesses:
		return c.loseProcesses(cmd)
	case DisplaceCopies:
		return c.displaceCopies(cmd)
	case ReinstateCopies:
		return c.reinstateCopies(cmd)
	case ReportPaths:
		return c.reportPaths(cmd)
	case RefuseTwin:
		return c.refuseTwin(cmd)
	case PutToken:
		return c.putInvitedToken(cmd)
	case teamCommand:
		return cmd.changeTeam(c)
	case DeleteToken:
		return c.deleteToken(cmd.ID)
	case passCommand:
		return c.changePasses(cmd)
	case loginCommand:
		return cmd.changeLogins(c)
	case PutSettings:
		return c.putSettings(cmd.Settings)
	case ApplySettings:
		return c.applySettings(cmd)
	case ConfigureRack:
		return c.configureRack(cmd)
	case PutServer:
		return c.putServer(cmd)
	case RemoveServer:
		return c.removeServer(cmd)
	case PutAuthority:
		return c.putAuthority(cmd.Authority)
	case RemoveAuthority:
		return c.removeAuthority(cmd.Fingerprint, cmd.Left)
	case SwitchAuthority:
		return c.switchAuthority(cmd.Fingerprint)
	case LeaveBehind:
		return c.leaveBehind(cmd.Machines)
	case PutHolding:
		return c.putHolding(cmd)
	case PutRegistry:
		return c.putRegistry(cmd)
	case RemoveRegistry:
		return c.removeRegistry(cmd)
	case PutBackupStore:
		return c.putBackupStore(cmd.Store)
	case RemoveBackupStore:
		return c.removeBackupStore()
	case recoveryCommand:
		return c.changeRecovery(cmd)
	case PutLogDrain:
		return c.putDrain(cmd.Drain)
	case RemoveLogDrain:
		return c.removeDrain(cmd.Name)
	case gitCommand:
		return cmd.changeGit(c)
	case edgeCommand:
		return cmd.changeEdge(c)
	case alertCommand:
		return c.changeAlerts(cmd)
	case PublishConsole:
		return c.publishConsole(cmd)
	case RaiseFormat:
		return c.raiseFormat(cmd)
	case MoveHost:
		return c.moveHost(cmd)
	case AddDomains:
		return c.addDomains(cmd)
	case RemoveDomains:
		return c.removeDomains(cmd)
	case UndeleteApp:
		return c.undeleteApp(cmd)
	case PurgeService:
		return c.purgeService(cmd)
	case PurgeApp:
		return c.purgeApp(cmd)
	}
	return c.applyToVolumes(cmd)
}

// Decode reads a snapshot.
func Decode(r io.Reader) (*State, error) {
	v, err := decodeView(r, Formats())
	if err != nil {
		return nil, err
	}
	return &State{view: v, tx: 1, groups: groupEvents(v)}, nil
}
