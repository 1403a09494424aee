package state

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// rule says how a kind of operation treats what has the same data. It runs beside all that the rule does not name.
type rule struct {
	// refused is checked when it is asked for.
	refused []api.OperationKind
	// waits is checked when it takes the data: a process before it starts, a deployment before its first step, a move or
	// an upgrade before its pause, a restore before its switch, a rename or a move to or from AWS before it
	// stops the app.
	waits []api.OperationKind
}

// changers give a record other data or another node, so it has one of them at a time.
var changers = []api.OperationKind{api.OpRestore, api.OpMove, api.OpUpgrade, api.OpImport}

// users are the processes that would lose their work if the rack took their data away. Copies are not among them,
// because the rack starts these again.
var users = []api.OperationKind{api.OpHook, api.OpRun, api.OpTimer, api.OpJob}

// holders are all that must end before data are replaced or stopped.
var holders = slices.Concat([]api.OperationKind{api.OpDeployment, api.OpBackup}, users)

// newUser is the rule of a user that has not started. What it wrote beside a restore would be thrown away.
var newUser = rule{
	refused: stoppers,
	waits:   []api.OperationKind{api.OpRestore, api.OpImport, api.OpClaim, api.OpPause, api.OpRestart},
}

// stoppers stop a whole app. A rename or a move counts only once it has the app to itself, not while it waits.
var stoppers = []api.OperationKind{api.OpStop, api.OpRename, api.OpAWSMove}

// needsApp are the operations that would fail or never end if their app stopped, and that may take long.
var needsApp = slices.Concat(changers, []api.OperationKind{api.OpPassword, api.OpSwitch, api.OpClone, api.OpJob})

// rules is the one place that says which operations run beside each other. They follow from five principles:
//
//   - Data are replaced only when nothing uses them.
//   - What the rack stops for its own work may always start again; see Returns.
//   - Work that has begun ends, also on a draining node.
//   - Whoever waits holds nothing. So no two operations can wait for each other; see the functions in holdersOf.
//   - Tasks give way, for room as for data; see RoomOn, and package server/steps/operations.
//
// The commands that begin a backup, a password or a switch refuse a second one themselves.
var rules = map[api.OperationKind]rule{
	api.OpDeployment: {
		refused: []api.OperationKind{api.OpClone, api.OpRename, api.OpAWSMove},
		waits:   []api.OperationKind{api.OpRestore, api.OpUpgrade, api.OpImport, api.OpClaim, api.OpPause},
	},
	api.OpBuild: {refused: []api.OperationKind{api.OpRename, api.OpAWSMove}},
	api.OpStop: {
		refused: slices.Concat(stoppers, needsApp, []api.OperationKind{api.OpDeployment}),
		waits:   []api.OperationKind{api.OpBackup},
	},
	api.OpRename: {
		refused: slices.Concat(stoppers, needsApp),
		waits:   []api.OperationKind{api.OpBuild, api.OpDeployment, api.OpBackup, api.OpHook},
	},
	api.OpAWSMove: {
		refused: slices.Concat(stoppers, needsApp),
		waits:   []api.OperationKind{api.OpBuild, api.OpDeployment, api.OpBackup, api.OpHook, api.OpRun, api.OpTimer},
	},
	api.OpBackup:  {refused: stoppers, waits: []api.OperationKind{api.OpRestart}},
	api.OpRestore: {refused: slices.Concat(changers, stoppers), waits: holders},
	api.OpRevert:  {refused: slices.Concat(changers, holders, stoppers)},
	api.OpMove:    {refused: slices.Concat(changers, stoppers), waits: holders},
	api.OpUpgrade: {
		refused: slices.Concat(changers, []api.OperationKind{api.OpDeployment}, stoppers),
		waits:   append(slices.Clip(holders), api.OpSwitch),
	},
	api.OpImport:   {refused: slices.Concat(changers, stoppers), waits: append(slices.Clip(holders), api.OpSwitch)},
	api.OpPassword: {refused: stoppers},
	api.OpSwitch:   {}, // that of a move waits only for running hooks; see HooksOn
	api.OpRestart:  {refused: append([]api.OperationKind{api.OpUpgrade, api.OpImport}, stoppers...)},
	api.OpClone: {
		refused: stoppers,
		waits:   []api.OperationKind{api.OpRestore, api.OpImport, api.OpBackup, api.OpRestart},
	},
	api.OpDrain: {waits: changers},
	api.OpJob:   newUser,
	api.OpRun:   newUser,
	api.OpTimer: newUser,
	api.OpHook:  {waits: []api.OperationKind{api.OpPause, api.OpRestart}}, // its deployment has waited for the rest
	api.OpCopy:  {waits: []api.OperationKind{api.OpPause}},
}

// olderRules are those of a rack before format 13, whose log must give the same state on all its servers. A
// restore waits only to replace a path.
var olderRules = map[api.OperationKind]rule{
	api.OpRestore: {refused: changers, waits: holders},
	api.OpRevert:  {refused: changers},
	api.OpMove:    {refused: changers, waits: holders},
	api.OpUpgrade: {refused: append(slices.Clip(changers), api.OpDeployment)},
	api.OpDrain:   {waits: changers},
}

// Rule returns beside what a kind of operation is refused, and what it waits for. ok is false if it has no rule.
func Rule(kind api.OperationKind) (refused, waits []api.OperationKind, ok bool) {
	r, ok := rules[kind]
	return r.refused, r.waits, ok
}

func (v *View) rule(kind api.OperationKind) rule {
	if v.older().operationsHaveOwnRules() {
		return olderRules[kind]
	}
	return rules[kind]
}

// Blocker returns what a kind of operation must wait for before it takes the data of a record; nil for nothing.
func (v *View) Blocker(kind api.OperationKind, r *api.VolumeRecord) *api.Blocker {
	return v.holdersOf(r, v.rule(kind).waits)
}

// refusal returns why a kind of operation cannot begin on the data of a record; nil if it can.
func (v *View) refusal(kind api.OperationKind, r *api.VolumeRecord) *api.Error {
	return v.busy(r.App, v.holdersOf(r, v.rule(kind).refused))
}

// busy returns the refusal for a blocker in an app; nil for no blocker.
func (v *View) busy(app api.AppName, b *api.Blocker) *api.Error {
	if b == nil {
		return nil
	}
	text, next := b.Text, "wait for that: slipway apps operations watch "+string(b.ID)
	switch {
	case v.older().operationsHaveOwnRules() && b.Kind == api.OpDeployment:
		text, next = "app "+string(app)+" is being deployed", "wait for that: slipway why -a "+string(app)
	case v.older().operationsHaveOwnRules():
		next = "wait for that: slipway volumes -a " + string(app)
	case IsUser(b.Kind) && b.Kind != api.OpJob:
		next = "wait for its end, or stop it: slipway ps stop " + string(b.ID) + " -a " + string(app)
	}
	return api.Errorf(api.CodeConflict, "%s; %s", text, next).Because(api.ReasonBusy)
}

// IsUser reports whether a kind of operation is a process that uses data, and is not started again.
func IsUser(kind api.OperationKind) bool { return slices.Contains(users, kind) }

// heldUser returns what a new process of a service must wait for; nil for nothing. kind is what it is a part of.
func (v *View) heldUser(kind api.OperationKind, app api.AppName, spec *api.ServiceSpec) *api.Blocker {
	if len(v.rule(kind).waits) == 0 {
		return nil
	}
	for _, r := range v.DataUsedBy(app, spec) {
		if b := v.Blocker(kind, r); b != nil {
			return b
		}
	}
	return nil
}

// HeldProcess is heldUser for a process that has no node.
func (v *View) HeldProcess(p *api.Process) *api.Blocker {
	if spec, ok := v.Spec(p.Release, p.Service); ok && IsUser(operationOf(p)) {
		return v.heldUser(operationOf(p), p.App, spec)
	}
	return nil
}

// HeldDeployment returns what a deployment must wait for before it begins; nil for nothing.
func (v *View) HeldDeployment(d *api.Deployment) *api.Blocker {
	for r := range table.Values(v.volumes, string(d.App)+"/") {
		if b := v.Blocker(api.OpDeployment, r); b != nil && v.touches(d, r) {
			return b
		}
	}
	return v.heldForImages(d)
}

// Returns reports whether a process may start on a node that is cordoned or drains, because the data that it needs are
// there. home is the key of their records. Tasks wait until the data have moved. Nothing returns to a node that has
// stopped its processes for a shutdown.
func (v *View) Returns(home api.ServiceKey, node api.NodeID, kind api.Kind) bool {
	n, ok := v.Node(node)
	if !ok || eligible(n) || n.Stopping || n.Conditions.With(api.NodeEffectUnusable) != nil ||
		kind == api.KindTask || kind == api.KindStandby {
		return false
	}
	return slices.ContainsFunc(v.RecordedVolumes(home), func(r *api.VolumeRecord) bool {
		return r.Current.Node == node && (!v.older().drainingNodesRefuseUsers() || kind == api.KindService && r.Returns())
	}) || v.awaitsHandover(home, n)
}
