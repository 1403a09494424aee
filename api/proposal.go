package api

import (
	"strings"
	"time"
)

// ProposalID is "P" and ten letters.
type ProposalID string

// Proposal returns a new ID for a proposal.
func (s *IDs) Proposal() ProposalID { return ProposalID(s.letters('P', 'A')) }

// ProposalKind says what a proposal does. Later versions may add kinds.
type ProposalKind string

// The kinds of proposals.
const (
	ProposeRelease   ProposalKind = "release"   // deploys a release of the app
	ProposePromotion ProposalKind = "promotion" // deploys the images that another app runs
	ProposeRollback  ProposalKind = "rollback"  // deploys a copy of an old release
	ProposeVariables ProposalKind = "variables" // deploys the build that runs with other variables
	ProposeScale     ProposalKind = "scale"
	ProposeRestart   ProposalKind = "restart"
	ProposeRestore   ProposalKind = "restore" // replaces data with those of a backup
	ProposeUpdate    ProposalKind = "update"  // deploys the images that the tags of the manifest name now
)

// Deploys reports whether proposals of the kind end in a deployment.
func (k ProposalKind) Deploys() bool {
	return k == ProposeRelease || k == ProposePromotion || k == ProposeRollback || k == ProposeVariables ||
		k == ProposeUpdate
}

// ProposedChange is what a proposal does. Each kind has only some of the fields.
type ProposedChange struct {
	Kind ProposalKind `json:"kind"`
	// Release is what to deploy or to go back to. A request may also give its number, or "" for the newest.
	Release  ReleaseID `json:"release,omitempty"`
	Rehearse bool      `json:"rehearse,omitempty"`
	// CodeOnly lets a rollback keep the variables of the active release.
	CodeOnly bool `json:"code_only,omitzero" since:"13"`
	// From is the app whose images are promoted. A request may leave it to the pipeline.
	From AppName `json:"from,omitempty"`
	// Set has the values of variables in a request, and in an answer that reveals them. The rack keeps them encrypted.
	Set   map[string]string `json:"set,omitempty"`
	Unset []string          `json:"unset,omitempty"`
	// Service is scaled to Count copies, or restarted. A restart without it is of all services.
	Service ServiceName `json:"service,omitempty"`
	Count   *int        `json:"count,omitempty"`
	// Backup is one of the whole app, or of a database.
	Backup BackupID `json:"backup,omitempty"`
}

// ProposalStatus is the status of a proposal. All but ProposalWaiting are final.
type ProposalStatus string

// The statuses of a proposal.
const (
	ProposalWaiting  ProposalStatus = "waiting"
	ProposalDone     ProposalStatus = "done" // the change was made, or has begun; a deployment has a status of its own
	ProposalRejected ProposalStatus = "rejected"
	ProposalStale    ProposalStatus = "stale" // something has changed since it was made
	ProposalFailed   ProposalStatus = "failed"
	ProposalNeedless ProposalStatus = "needless" // an update has found nothing to do
)

// Proposal is a change of an app that the rack makes once, when all its gates are open.
type Proposal struct {
	ID      ProposalID     `json:"id"`
	App     AppName        `json:"app"`
	Summary string         `json:"summary"`
	Change  ProposedChange `json:"change"`
	Author  string         `json:"author"`
	Reason  string         `json:"reason,omitempty"`
	Created time.Time      `json:"created"`
	// Sequence is higher for a later proposal, whatever the clocks say. It is 0 in the records of older versions.
	Sequence uint64 `json:"sequence,omitzero" since:"16"`
	// Authors are the names of all who have a part in the change. They cannot approve it.
	Authors []string `json:"authors,omitempty"`
	// Asked means that it needs an approval even if the app has no such gate.
	Asked bool `json:"asked,omitempty"`
	// Build is what it deploys; for a promotion, a build of the other app. Commit is the commit of that build.
	Build  BuildID `json:"build,omitempty"`
	Commit string  `json:"commit,omitempty"`
	// Commits is only in the answer of GetProposal, and only if the build is another one than the live one.
	Commits *Commits `json:"commits,omitempty" since:"13"`

	// Diff has no values of variables. It and WhatIf are from the time when the proposal was made.
	Diff     *ReleaseDiff `json:"diff,omitempty"`
	WhatIf   *WhatIf      `json:"what_if,omitempty"`
	Warnings []string     `json:"warnings,omitempty"`
	// Plan is that of its deployment, from the same time. An approval accepts the losses of this plan, and no others.
	Plan *DeploymentPlan `json:"plan,omitempty" since:"14"`
	// Problem is why the change cannot be made; "" if nothing speaks against it.
	Problem string `json:"problem,omitempty"`
	// Private means that its manifest reads variables. The services in Diff, WhatIf, Problem and the cause of a failure
	// may then depend on their values, so only those who may read these get them.
	Private bool `json:"private,omitempty"`
	// Irreversible means that a backup of the app precedes it, if it needs an approval. Backup is that backup.
	Irreversible bool     `json:"irreversible,omitempty"`
	Backup       BackupID `json:"backup,omitempty"`
	// Trial is set for an update.
	Trial *Trial `json:"trial,omitempty" since:"13"`
	// Rebuild is the build that makes its images again, while it waits for that. It is only in answers.
	Rebuild BuildID `json:"rebuild,omitempty" since:"16"`

	Status ProposalStatus `json:"status"`
	// Gates are its gates as they are now, while it waits.
	Gates    []Gate    `json:"gates,omitempty"`
	Approver string    `json:"approver,omitempty"`
	Approved time.Time `json:"approved,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	// Cause says why it has ended without its change.
	Cause      string       `json:"cause,omitempty"`
	Deployment DeploymentID `json:"deployment,omitempty"`
}

// Gate is one condition of a proposal.
type Gate struct {
	Name string `json:"name"`
	Open bool   `json:"open"`
	Text string `json:"text"`
}

// The names of gates. Later versions may add some.
const (
	GateReceipt  = "receipt"
	GateWait     = "wait"
	GateTests    = "tests"
	GateTrial    = "trial"
	GateApproval = "approval"
	GateFreeze   = "freeze"
	GateBackup   = "backup"
	// GateBuild is closed until the images have been built again with the app's build arguments.
	GateBuild = "build"
	// GateRack is closed while the rack tries a step again that has failed, for example on a full disk.
	GateRack = "rack"
)

// Closed reports whether the proposal has a gate with a name, and waits for it.
func (p *Proposal) Closed(name string) bool {
	for _, g := range p.Gates {
		if g.Name == name {
			return !g.Open
		}
	}
	return false
}

// Unfinished returns the error that says why the change of a proposal was not made, or nil if it was.
func (p *Proposal) Unfinished() error {
	switch p.Status {
	case ProposalDone:
		return nil
	case ProposalWaiting:
		var closed []string
		for _, g := range p.Gates {
			if !g.Open {
				closed = append(closed, g.Text)
			}
		}
		if len(closed) == 1 && p.Closed(GateBuild) {
			err := Errorf(CodeConflict, "app %s is not changed yet: %s; proposal %s then deploys them, see: "+
				"slipway pipeline proposals info %[3]s -a %[1]s", p.App, closed[0], p.ID)
			err.Object = proposalObject + string(p.ID)
			return err.Because(ReasonRebuilding)
		}
		if len(closed) == 0 {
			closed = []string{"the rack is about to make its change"}
		}
		return Errorf(CodeConflict,
			"app %s is not changed yet, proposal %s waits: %s; it acts when its gates open, see: slipway pipeline proposals info %[2]s -a %[1]s",
			p.App, p.ID, strings.Join(closed, "; "))
	}
	return Errorf(CodeConflict, "proposal %s has ended as %s, and has not changed app %s: %s", p.ID, p.Status, p.App, p.Cause)
}

const proposalObject = "proposal/"

// Rebuilding returns the proposal that an error with ReasonRebuilding names; "" for any other error.
func Rebuilding(err error) ProposalID {
	if !HasReason(err, ReasonRebuilding) {
		return ""
	}
	return ProposalID(strings.TrimPrefix(ObjectOf(err), proposalObject))
}
