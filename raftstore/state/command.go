package state

import (
	"time"

	"slipway/api"
	"slipway/raftstore/apps"
	"slipway/raftstore/nodes"
	"slipway/raftstore/processes"
)

// A Command is a fact or an intent that every replica applies in the same order. Commands
// carry everything that is not a function of the state: IDs, times, random numbers.
type Command interface {
	// Type is the stable name of the command in the log.
	Type() string
}

// Entry is a command with its metadata, as it is in the log.
type Entry struct {
	// Request makes the write idempotent; "" for commands of the leader loop, which are
	// idempotent by themselves.
	Request api.RequestID
	// At is the time on the proposer's clock.
	At time.Time
	// Actor is who asked: a user's name, "node/<id>", or "rack".
	Actor string
	// Reason is the actor's explanation; "" if none was given.
	Reason  string
	Command Command
}

// Commands from users.
type (
	// CreateApp fails with CodeConflict when the name is taken.
	CreateApp struct{ App api.App }
	// DeleteApp marks the app as deleted. Its processes stop, and then Reap removes it.
	DeleteApp struct{ App api.AppName }
	// LockApp sets or clears the lock.
	LockApp = apps.Lock
	// ExpireApp sets when the leader deletes an app.
	ExpireApp = apps.Expire
	// NoteEnd records that the leader will soon delete an app. NoteSession records who reaches into an app.
	NoteEnd     = apps.NoteEnd
	NoteSession = apps.NoteSession
	// CreateBuild stores a build in status created.
	CreateBuild struct{ Build api.Build }
	// CreateRelease stores a release; Apply sets Number. Base is the release that it was made from, "" if the app had
	// none. If Base is no longer the newest release, the command is refused. A nil Base skips this check.
	CreateRelease struct {
		Release api.Release
		Base    *api.ReleaseID `json:",omitempty"`
	}
	// CreateDeployment promotes a release, and supersedes a deployment that has not ended. Apply sets Previous. Active
	// is the app's active release as the proposer saw it. If another one is active now, the command is refused. A nil
	// Active skips this check.
	CreateDeployment struct {
		Deployment api.Deployment
		Active     *api.ReleaseID `json:",omitempty"`
		// AtOnce moves all clients without a canary, as when a user goes back to an old release.
		AtOnce bool `json:",omitempty" since:"6"`
	}
	// CancelDeployment asks the rollout to roll back.
	CancelDeployment struct{ App api.AppName }
	// SetScale sets the override of a service; nil resets it. With Keep, fields that Override leaves out keep the
	// values of the earlier override.
	SetScale struct {
		Key      api.ServiceKey
		Override *api.ScaleOverride
		Keep     bool `json:",omitempty"`
	}
	// Autoscale sets the number of copies that the load requires.
	Autoscale struct {
		Key    api.ServiceKey
		Count  int
		Reason string
	}
	// RestartService replaces the processes created before the entry's time, at the pace of a
	// rollout.
	RestartService struct{ Key api.ServiceKey }
	// CreateProcess stores a one-off or a build process without a node; the scheduler places
	// it.
	CreateProcess struct{ Process api.Process }
	// StopProcess takes one process out of service; a copy of a service is replaced.
	StopProcess struct {
		Process api.ProcessID
		Reason  string
	}
	// PutToken stores or replaces an access token (only its hash).
	PutToken struct{ Token Token }
	// DeleteToken revokes a token.
	DeleteToken struct{ ID string }
	// ConfigureRack stores the rack's own settings.
	ConfigureRack struct{ Rack Rack }
	// UpdateNode changes the fields of a node that operators own.
	UpdateNode = nodes.Update
	// RemoveNode removes a node that is down or that runs nothing. Its agent can no longer connect.
	RemoveNode struct{ Node api.NodeID }
)

// Commands from agents.
type (
	// RegisterNode stores what an agent reports about its machine, and keeps the fields that operators own. If BootID
	// is new, all processes of the node are lost.
	RegisterNode struct{ Node api.Node }
	// UpdateProcesses stores the reports of one node. Reports about unknown processes or those of other nodes, and
	// illegal state changes, are dropped and listed in the result.
	UpdateProcesses struct {
		Node     api.NodeID
		Statuses processes.Reports
	}
	// AckRoutes stores which routes the node's router serves.
	AckRoutes struct {
		Node     api.NodeID
		Version  uint64
		Draining []api.ProcessID
	}
	// ReportDisk stores how full the disk of a node is.
	ReportDisk = nodes.ReportDisk
	// RefuseTwin records that a second machine has claimed to be a node.
	RefuseTwin = nodes.RefuseTwin
)

// Commands from the leader's steps.
type (
	// ApplyPlan stores placements and stops. Index is the state that the plan was made from; 0 if it is not known.
	// Parts that are no longer valid are left out and named in the result: the capacity, eligibility or wanted count
	// has changed, the slot is taken, or constraints would see the node differently since Index. Stops are applied
	// first, because they make room.
	ApplyPlan struct {
		Index   uint64
		Stop    []api.Stop
		Place   []api.Group
		Assign  []api.Assign
		Waiting map[api.ServiceKey]string // "" clears
		Pending map[api.ProcessID]string  // why they have no node
	}
	// PutPool stores the settings of a pool.
	PutPool struct{ Pool api.Pool }
	// SetWant stores which copies the rollout wants to be alive.
	SetWant struct {
		Key  api.ServiceKey
		Want []api.Want
	}
	// UpdateDeployment stores the progress of a deployment. One that has ended cannot change. When one succeeds, its
	// release becomes the active release of the app.
	UpdateDeployment struct{ Deployment api.Deployment }
	// SetRoutes replaces the routes of an app. Version and Since are set by Apply from the
	// index.
	SetRoutes struct {
		App    api.AppName
		Routes []api.Route
	}
	// SetReady records which processes have become ready, or stopped being so.
	SetReady struct {
		Ready   []api.ProcessID
		Unready []api.ProcessID
	}
	// SetDesired drains or stops processes.
	SetDesired struct{ Moves []DesiredMove }
	// SetNodeStatus records that a node stopped responding or came back. With NodeDown, its live processes are lost.
	SetNodeStatus struct {
		Node   api.NodeID
		Status api.NodeStatus
		Reason string
	}
	// StartBuild records that a build runs, and in which process.
	StartBuild struct {
		Build   api.BuildID
		Process api.ProcessID
		// Platform is the platform that the build is for; "" for any.
		Platform string `json:",omitempty" since:"4"`
	}
	// EndBuild completes or fails a build. On success it stores the release made from it. Base is the same as in
	// CreateRelease.
	EndBuild struct {
		Build   api.BuildID
		Images  map[api.ServiceName]api.Image
		Failure string
		Release *api.Release   // nil when it failed
		Base    *api.ReleaseID `json:",omitempty"`
		// Deployment promotes the release at once; nil leaves that to the user.
		Deployment *api.Deployment
	}
	// Reap removes records that are not needed any more.
	Reap struct {
		Processes   []api.ProcessID
		Deployments []api.DeploymentID
		Releases    []api.ReleaseID
		Builds      []api.BuildID
		Requests    []api.RequestID
		Apps        []api.AppName // deleted ones whose processes have ended
		Services    []api.ServiceKey
	}
)

// Reporting returns the command for what a node reports.
func Reporting(node api.NodeID, statuses map[api.ProcessID]api.ProcessStatus) UpdateProcesses {
	return UpdateProcesses{Node: node, Statuses: processes.ReportsOf(statuses)}
}

// DesiredMove is one step of a process towards its stop.
type DesiredMove struct {
	Process api.ProcessID
	Desired api.Desired
	Reason  string
	// Forced means that the drain limit passed with requests in flight.
	Forced bool
}

// Type names of the commands in the log.
func (CreateApp) Type() string        { return "create_app" }
func (DeleteApp) Type() string        { return "delete_app" }
func (CreateBuild) Type() string      { return "create_build" }
func (CreateRelease) Type() string    { return "create_release" }
func (CreateDeployment) Type() string { return "create_deployment" }
func (CancelDeployment) Type() string { return "cancel_deployment" }
func (SetScale) Type() string         { return "set_scale" }
func (Autoscale) Type() string        { return "autoscale" }
func (RestartService) Type() string   { return "restart_service" }
func (CreateProcess) Type() string    { return "create_process" }
func (StopProcess) Type() string      { return "stop_process" }
func (PutToken) Type() string         { return "put_token" }
func (DeleteToken) Type() string      { return "delete_token" }
func (ConfigureRack) Type() string    { return "configure_rack" }
func (RemoveNode) Type() string       { return "remove_node" }
func (RegisterNode) Type() string     { return "register_node" }
func (UpdateProcesses) Type() string  { return "update_processes" }
func (AckRoutes) Type() string        { return "ack_routes" }
func (ApplyPlan) Type() string        { return "apply_plan" }
func (PutPool) Type() string          { return "put_pool" }
func (SetWant) Type() string          { return "set_want" }
func (UpdateDeployment) Type() string { return "update_deployment" }
func (SetRoutes) Type() string        { return "set_routes" }
func (SetReady) Type() string         { return "set_ready" }
func (SetDesired) Type() string       { return "set_desired" }
func (SetNodeStatus) Type() string    { return "set_node_status" }
func (StartBuild) Type() string       { return "start_build" }
func (EndBuild) Type() string         { return "end_build" }
func (Reap) Type() string             { return "reap" }
