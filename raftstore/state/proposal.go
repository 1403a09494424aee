package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// How many proposals of one author may wait for an app, and how many ended ones of an app are kept.
const (
	ProposalsWaitingMax = 10
	proposalsKept       = 30
)

// Proposal is a change that waits for its gates. Its Gates are not stored.
type Proposal struct {
	api.Proposal
	Basis ProposalBasis
	// Sealed has the values of the variables that it sets, encrypted with the servers' keyring.
	Sealed []byte `json:",omitempty"`
	// Passed counts the tests of the pipeline that have passed. Test is the process of the next one, if it has begun.
	Passed int           `json:",omitempty"`
	Test   api.ProcessID `json:",omitempty"`
	// Runs has the services to which a promotion gives copies. They must have run in the app that it comes from.
	Runs []api.ServiceName `json:",omitempty" since:"14"`
	// Consent is that of its author. Unconfirmed means that it needs an approval because its plan is destructive.
	Consent     api.Consent `json:",omitzero" since:"14"`
	Unconfirmed bool        `json:",omitzero" since:"14"`
}

// ProposalBasis is the state of an app to which the difference of a proposal refers.
type ProposalBasis struct {
	Newest, Target api.ReleaseID `json:",omitempty"`
	Scaled         int64         `json:",omitempty"` // when its service was scaled, in ns since 1970
}

// ProposalKey identifies a proposal.
type ProposalKey struct {
	App api.AppName
	ID  api.ProposalID
}

func (k ProposalKey) String() string { return string(k.App) + "/" + string(k.ID) }

// Key returns the key of the proposal.
func (p *Proposal) Key() ProposalKey { return ProposalKey{p.App, p.ID} }

// Commands about proposals. All but the first two are refused unless their proposal waits.
type (
	// CreateProposal stores a proposal, and returns its ID. If an equal one waits, it returns the ID of that instead.
	// Automatic is for the proposal that a pipeline makes once for each build.
	CreateProposal struct {
		Proposal  Proposal
		Automatic bool `json:",omitempty"`
	}
	// HoldBuild completes a build, and stores a proposal in place of its deployment. Apply sets the Basis.
	HoldBuild struct {
		End      EndBuild
		Proposal Proposal
	}
	// ApproveProposal opens the gate of the second person. Names are those of that person besides the actor.
	ApproveProposal struct {
		Proposal ProposalKey
		Names    []string `json:",omitempty"`
	}
	// EndProposal ends a proposal without its change.
	EndProposal struct {
		Proposal ProposalKey
		Status   api.ProposalStatus
		Cause    string
	}
	// BeginGateTest creates the process of the next test. Passed is that of the proposal.
	BeginGateTest struct {
		Proposal ProposalKey
		Passed   int
		Process  api.Process
	}
	// EndGateTest records the result of the test that has ended. If it has failed, so does the proposal.
	EndGateTest struct{ Proposal ProposalKey }
	// BackUpForProposal begins the backup that precedes a change.
	BackUpForProposal struct {
		Proposal ProposalKey
		Backup   BeginAppBackup
	}
	// CarryOut makes the change of a proposal whose gates are open, and ends it in the same step. So it happens once,
	// whenever the leader changes. It has the parts that the kind of the proposal needs.
	CarryOut struct {
		Proposal   ProposalKey
		Build      *api.Build        `json:",omitempty"`
		Release    *api.Release      `json:",omitempty"`
		Deployment *CreateDeployment `json:",omitempty"`
		Scale      *SetScale         `json:",omitempty"`
		Restarts   []RestartService  `json:",omitempty"`
		Restore    *BeginRestore     `json:",omitempty"`
		RestoreApp *BeginAppRestore  `json:",omitempty"`
	}
)

// Type names of the commands in the log.
func (CreateProposal) Type() string    { return "create_proposal" }
func (HoldBuild) Type() string         { return "hold_build" }
func (ApproveProposal) Type() string   { return "approve_proposal" }
func (EndProposal) Type() string       { return "end_proposal" }
func (BeginGateTest) Type() string     { return "begin_gate_test" }
func (EndGateTest) Type() string       { return "end_gate_test" }
func (BackUpForProposal) Type() string { return "back_up_for_proposal" }
func (CarryOut) Type() string          { return "carry_out" }

// Proposal returns a proposal.
func (v *View) Proposal(k ProposalKey) (*Proposal, bool) { return table.Get(v.proposals, k.String()) }

// Proposals returns the proposals of an app, newest first.
func (v *View) Proposals(app api.AppName) []*Proposal {
	return slices.SortedStableFunc(table.Values(v.proposals, string(app)+"/"), func(a, b *Proposal) int {
		return cmp.Or(cmp.Compare(b.Sequence, a.Sequence), b.Created.Compare(a.Created))
	})
}

// ProposalsWaiting iterates over the proposals of all apps that wait.
func (v *View) ProposalsWaiting() iter.Seq[*Proposal] {
	return table.Joined(v.proposalsOpen, "", v.proposals)
}

func (v *View) waitingOf(app api.AppName) []*Proposal {
	return slices.Collect(table.Joined(v.proposalsOpen, string(app)+"/", v.proposals))
}

func (c *change) saveProposal(p Proposal) {
	key := p.Key().String()
	put(c, &c.proposals, key, &p)
	set(c, &c.proposalsOpen, p.Status == api.ProposalWaiting, key, key)
}

func (c *change) eraseProposals(app api.AppName) {
	dropAll(c, &c.proposals, string(app)+"/")
	dropAll(c, &c.proposalsOpen, string(app)+"/")
}

// endProposal ends a proposal, and forgets the oldest that have ended.
func (c *change) endProposal(p Proposal, status api.ProposalStatus, cause string) {
	if test, ok := c.Process(p.Test); ok && test.Live() {
		c.retire(test, api.StopObsolete, "its proposal has ended")
	}
	kept := 0
	for _, old := range c.Proposals(p.App) {
		if old.Status == api.ProposalWaiting {
			continue
		}
		if kept++; kept >= proposalsKept {
			drop(c, &c.proposals, old.Key().String())
		}
	}
	p.Status, p.Cause, p.Ended, p.Sealed = status, cause, c.at, nil
	c.saveProposal(p)
	if p.Trial != nil {
		c.endTrial(&p)
	}
	if status == api.ProposalFailed {
		c.noteProposal(&p)
		cause = "" // it may have values of variables
	}
	c.event("proposal."+string(status), p.App, string(p.ID), cause)
}

// currentProposal returns a copy of a proposal that waits and is not stale.
func (c *change) currentProposal(k ProposalKey) (Proposal, *api.Error) {
	p, err := c.waitingProposal(k)
	if err != nil {
		return p, err
	}
	if why := c.Stale(&p, c.at); why != "" {
		return p, api.Errorf(api.CodeConflict, "proposal %s is stale, because %s; propose the change again", p.ID, why)
	}
	return p, nil
}

func (c *change) waitingProposal(k ProposalKey) (Proposal, *api.Error) {
	p, ok := c.Proposal(k)
	switch {
	case !ok:
		return Proposal{}, api.NotFoundSee("proposal", string(k.ID), nil, "slipway pipeline proposals -a "+string(k.App))
	case p.Status != api.ProposalWaiting:
		return *p, api.Errorf(api.CodeConflict, "proposal %s has ended as %s; see: slipway pipeline proposals info %[1]s -a %[3]s",
			p.ID, p.Status, p.App)
	}
	return *p, nil
}

func (cmd CreateProposal) apply(c *change) *api.Error {
	p := cmd.Proposal
	a, err := c.app(p.App)
	if err != nil {
		return err
	}
	if cmd.Automatic {
		b, ok := c.Build(p.Build)
		if !ok || a.Pipeline == nil || !a.Pipeline.Automatic || !b.Created.After(a.Pipeline.Seen) {
			return api.Errorf(api.CodeConflict, "app %s does not wait for build %s", a.Name, p.Build)
		}
		c.saveSeen(a, b.Created)
	}
	return c.createProposal(&a, p)
}

func (cmd HoldBuild) apply(c *change) *api.Error {
	if err := cmd.End.apply(c); err != nil {
		return err
	}
	p := cmd.Proposal
	a, err := c.app(p.App)
	if err != nil {
		return err
	}
	ended, _ := c.Build(cmd.End.Build) // it was just saved
	b := *ended
	b.Proposal, p.Basis = p.ID, c.Basis(&a, &p.Change)
	c.saveBuild(b)
	return c.createProposal(&a, p)
}

func (c *change) createProposal(a *api.App, p Proposal) *api.Error {
	p.Created, p.Sequence, p.Status, p.Change.Set = c.at, c.nextSequence(), api.ProposalWaiting, nil
	if why := c.Stale(&p, c.at); why != "" {
		return api.Errorf(api.CodeConflict, "nothing was proposed, because %s; try again", why)
	}
	if err := c.checkOrigin(a, &p); err != nil {
		return err
	}
	own := 0
	for _, other := range c.waitingOf(a.Name) {
		switch {
		case c.Stale(other, c.at) != "":
		case other.Change.Kind == p.Change.Kind && other.Asked == p.Asked && other.Change.Release == p.Change.Release &&
			other.Change.Rehearse == p.Change.Rehearse && other.Build == p.Build && p.Build != "" &&
			other.Change.CodeOnly == p.Change.CodeOnly && p.Change.Kind != api.ProposeVariables:
			c.value = string(other.ID)
			return nil
		case other.Author == p.Author:
			own++
		}
	}
	if own >= ProposalsWaitingMax {
		return api.Errorf(api.CodeExhausted,
			"%d proposals of %s wait for app %s, the limit; take one back: slipway pipeline proposals reject ID -a %[3]s",
			own, p.Author, a.Name)
	}
	if p.Trial != nil {
		c.noteSought(*a)
	}
	c.saveProposal(p)
	c.value = string(p.ID)
	c.event("proposal.created", a.Name, string(p.ID), p.Summary)
	p.Gates = c.Gates(&p, c.at)
	if p.Closed(api.GateApproval) && p.Problem == "" && !p.Trying() {
		c.noteProposal(&p)
	}
	return nil
}

// checkOrigin returns an error if the build of a proposal does not come from where the pipeline says.
func (c *change) checkOrigin(a *api.App, p *Proposal) *api.Error {
	if !p.Change.Kind.Deploys() || p.Change.From == "" && c.hasRun(a, p.Build) {
		return nil
	}
	from, ok := c.Staging(a)
	switch {
	case ok && from.Name == p.Change.From:
		return nil
	case a.Pipeline != nil && a.Pipeline.From != "" && !ok:
		return api.Errorf(api.CodeConflict,
			"app %s takes its builds from %s, which was deleted; an admin can name another: slipway pipeline set --from APP -a %[1]s",
			a.Name, a.Pipeline.From)
	}
	return OnlyPromoted(a)
}

func (cmd ApproveProposal) apply(c *change) *api.Error {
	p, err := c.currentProposal(cmd.Proposal)
	if err != nil {
		return err
	}
	a, _ := c.App(p.App)
	among := func(names []string, name string) bool {
		return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
	}
	shown := api.Proposal{Gates: c.Gates(&p, c.at)}
	switch {
	case p.Approver != "":
		return api.Errorf(api.CodeConflict, "%s has approved proposal %s already", p.Approver, p.ID)
	case p.Trying():
		return api.Errorf(api.CodeConflict, "proposal %s has no result yet: %s; see: slipway pipeline proposals info %[1]s -a %[3]s",
			p.ID, p.Trial.Doing(), p.App)
	case !shown.Closed(api.GateApproval):
		return api.Errorf(api.CodeConflict, "proposal %s needs no approval; see: slipway pipeline proposals info %[1]s -a %s", p.ID, p.App)
	case p.Unconfirmed && !p.Asked && (a.Pipeline == nil || !a.Pipeline.Approval): // it needs no second person
	case among(p.Authors, c.actor) || slices.ContainsFunc(cmd.Names, func(n string) bool { return among(p.Authors, n) }):
		return api.Errorf(api.CodeDenied, "%s has a part in proposal %s, and so cannot approve it; ask somebody else",
			c.actor, p.ID)
	case a.Pipeline != nil && len(a.Pipeline.Approvers) > 0 && !slices.Contains(a.Pipeline.Approvers, c.actor):
		return api.Errorf(api.CodeDenied, "%s is no approver of app %s; ask one of: %s", c.actor, p.App,
			strings.Join(a.Pipeline.Approvers, ", "))
	}
	p.Approver, p.Approved = c.actor, c.at
	c.saveProposal(p)
	c.event("proposal.approved", p.App, string(p.ID), p.Summary)
	return nil
}

func (cmd EndProposal) apply(c *change) *api.Error {
	p, err := c.waitingProposal(cmd.Proposal)
	if err == nil {
		c.endProposal(p, cmd.Status, cutMessage(cmd.Cause))
	}
	if err == nil && cmd.Status == api.ProposalStale && !byUser(p.Author) {
		c.renewAutomatic(&p)
	}
	return err
}

func (c *change) saveSeen(a api.App, seen time.Time) {
	line := *a.Pipeline
	line.Seen, a.Pipeline = seen, &line
	c.saveApp(a)
}

// renewAutomatic lets a pipeline propose a build again whose proposal has become stale. If the app has gone to another
// build meanwhile, or nobody has approved it in time, the channels are told instead.
func (c *change) renewAutomatic(p *Proposal) {
	a, _ := c.app(p.App) // an app without a pipeline if it is gone
	from, ok := c.Staging(&a)
	b, built := c.Build(p.Build)
	if !ok || !built || c.ActiveBuild(from) != p.Build {
		return
	}
	var runs api.BuildID
	if r, ok := c.Release(c.TargetRelease(&a)); ok {
		runs = r.Build
	}
	if p.Diff != nil && p.Diff.Builds[0] == runs && c.at.Sub(p.Created) <= ProposalLife {
		c.saveSeen(a, b.Created.Add(-1))
		return
	}
	c.noteProposal(p)
}

func (cmd BeginGateTest) apply(c *change) *api.Error {
	p, err := c.currentProposal(cmd.Proposal)
	if err != nil {
		return err
	}
	if p.Test != "" || p.Passed != cmd.Passed {
		return nil // an earlier leader has begun it
	}
	p.Test = cmd.Process.ID
	c.saveProposal(p)
	return CreateProcess{Process: cmd.Process}.apply(c)
}

func (cmd EndGateTest) apply(c *change) *api.Error {
	p, err := c.currentProposal(cmd.Proposal)
	if err != nil || p.Test == "" {
		return err
	}
	switch test, ok := c.Process(p.Test); {
	case ok && test.Live():
	case !ok || test.Observed.State == api.StateLost: // it says nothing about the build, so it runs again
		p.Test = ""
		c.saveProposal(p)
	case test.Observed.State == api.StateExited && test.Observed.ExitCode == 0 && test.Desired == api.DesiredRun:
		p.Test, p.Passed = "", p.Passed+1
		c.saveProposal(p)
	default:
		c.endProposal(p, api.ProposalFailed, fmt.Sprintf("test %d has failed with exit code %d; see: slipway why %s -a %s",
			p.Passed+1, test.Observed.ExitCode, test.ID, test.App))
	}
	return nil
}

func (cmd BackUpForProposal) apply(c *change) *api.Error {
	p, err := c.currentProposal(cmd.Proposal)
	if err != nil || p.Backup != "" {
		return err
	}
	p.Backup = cmd.Backup.Set.ID
	c.saveProposal(p)
	return cmd.Backup.apply(c)
}

func (cmd CarryOut) apply(c *change) *api.Error {
	p, err := c.currentProposal(cmd.Proposal)
	if err != nil {
		return err
	}
	for _, gate := range c.Gates(&p, c.at) {
		if !gate.Open {
			return api.Errorf(api.CodeUnavailable, "a gate of proposal %s is closed: %s", p.ID, gate.Text)
		}
	}
	if cmd.Deployment != nil {
		p.Deployment = cmd.Deployment.Deployment.ID
	}
	c.endProposal(p, api.ProposalDone, "")
	for _, restart := range cmd.Restarts {
		err = cmp.Or(err, restart.apply(c))
	}
	switch {
	case cmd.Deployment != nil:
		return c.deployProposed(cmd)
	case cmd.Scale != nil:
		return cmd.Scale.apply(c)
	case cmd.Restore != nil:
		return cmd.Restore.apply(c)
	case cmd.RestoreApp != nil:
		return cmd.RestoreApp.apply(c)
	}
	return err
}

// deployProposed stores the build and the release of a proposal, if they are new, and begins its deployment.
func (c *change) deployProposed(cmd CarryOut) *api.Error {
	if cmd.Build != nil {
		b := *cmd.Build
		b.Status, b.Created, b.Started, b.Ended = api.BuildComplete, c.at, c.at, c.at
		b.Sequence = c.nextSequence()
		b.Release, b.Deployment = cmd.Deployment.Deployment.Release, cmd.Deployment.Deployment.ID
		c.saveBuild(b)
	}
	if cmd.Release != nil {
		if err := (CreateRelease{Release: *cmd.Release}).apply(c); err != nil {
			return err
		}
	}
	c.gatesOpen = true
	return cmd.Deployment.apply(c)
}

// checkGates refuses a deployment that must wait in a proposal.
func (c *change) checkGates(a *api.App, r *api.Release) *api.Error {
	if c.gatesOpen {
		return nil
	}
	held, err := c.Held(a, r, c.at)
	if held {
		return api.Errorf(api.CodeConflict,
			"app %s has gates that this deployment has not passed; propose it with: slipway promote -a %[1]s", a.Name)
	}
	return err
}

// noteProposal remembers for the channels that a proposal waits for a person, or has failed.
func (c *change) noteProposal(p *Proposal) {
	for _, old := range c.channelsFor(p.App) {
		pages := old.Kind == api.ChannelPagerDuty || old.Kind == api.ChannelHeartbeat
		if r := *old; !pages && !slices.Contains(r.Proposals, p.Key()) {
			if r.Proposals = append(slices.Clip(r.Proposals), p.Key()); len(r.Proposals) > OutboxMax {
				r.Proposals, r.Dropped = r.Proposals[1:], r.Dropped+1
			}
			c.saveChannel(r)
		}
	}
}
