package api

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// DeploymentPlan says what a deployment changes, compared with what the app runs when the deployment begins.
type DeploymentPlan struct {
	// From is the release that was active when the plan was made; "" before the first deployment.
	From     ReleaseID        `json:"from,omitempty" since:"14"`
	Services []PlannedService `json:"services,omitempty" since:"14"`
	Data     []PlannedData    `json:"data,omitempty" since:"14"`
	// Offline lists the app's public services if the deployment leaves it without any.
	Offline []ServiceName `json:"offline,omitempty" since:"14"`
	// Timers, Hooks and Guesses are the app's cron jobs, its hooks, and what has changed in the derivation of its
	// manifest. Migration is set for a rollback across a migration.
	Timers    []PlannedTimer    `json:"timers,omitempty" since:"15"`
	Hooks     []PlannedHook     `json:"hooks,omitempty" since:"15"`
	Guesses   []PlannedGuess    `json:"guesses,omitempty" since:"15"`
	Migration *PlannedMigration `json:"migration,omitempty" since:"15"`
	// Dropped is that of the build, if the deployment brings a promoted one.
	Dropped []string `json:"dropped,omitempty" since:"16"`
	// Breaks lists the running services that have failed on the new schema in an earlier rehearsal of the same hooks.
	Breaks []ServiceName `json:"breaks,omitempty" since:"16"`
	// Switches says what databases lose because they switch to a standby, such as the rows of unlogged tables.
	Switches []PlannedSwitch `json:"switches,omitempty" since:"16"`
	// Confirmed means that the plan may go ahead with its losses: somebody has agreed to them, the app's data is
	// disposable, or it is a rollback.
	Confirmed bool `json:"confirmed,omitzero" since:"14"`
	// AcceptsAll means that the consent also covers what the deployment's own rehearsal finds.
	AcceptsAll bool `json:"accepts_all,omitzero" since:"16"`
}

// PlannedSwitch is one thing that a database loses when a deployment makes its standby take over.
type PlannedSwitch struct {
	Resource ResourceName `json:"resource,omitempty" since:"16"`
	// Loss is a sentence, such as "the replication slot cdc is lost".
	Loss string `json:"loss,omitempty" since:"16"`
}

// PlanAction is what a deployment does to a part of an app. Later versions may add actions.
type PlanAction string

// The actions for services.
const (
	PlanStart   PlanAction = "start"
	PlanRestart PlanAction = "restart" // its processes are replaced
	PlanUpdate  PlanAction = "update"  // its routing or scale changes, and its processes keep running
	PlanKeep    PlanAction = "keep"
	PlanStop    PlanAction = "stop" // the whole app stops
	PlanRemove  PlanAction = "remove"
)

// The actions for data.
const (
	PlanCreate   PlanAction = "create"   // it starts empty
	PlanDetach   PlanAction = "detach"   // it is kept, but no service uses it any more
	PlanUnmount  PlanAction = "unmount"  // a service stops writing to it, and others keep it
	PlanDiscard  PlanAction = "discard"  // no volume keeps it; PlanRemove if that was accepted before
	PlanReattach PlanAction = "reattach" // detached data is used again
	PlanCarry    PlanAction = "carry"    // it is carried over to a new name
)

// The actions for cron jobs, hooks and guesses, besides PlanKeep and PlanRemove.
const (
	PlanAdd    PlanAction = "add"
	PlanChange PlanAction = "change"
)

// The actions of lines that describe a consequence of a deployment. They appear only in a PlanLine.
const (
	PlanDowntime PlanAction = "downtime" // a service is unavailable for a moment
	PlanNote     PlanAction = "note"     // a rollback does not undo a migration, or an image may be out of date
)

// ImageChange says why a service gets another image.
type ImageChange string

// The causes of a new image.
const (
	ImageBuilt    ImageChange = "built"    // it comes from another build of the source
	ImageReplaced ImageChange = "replaced" // the manifest names another image, or a rollback restores one
	ImageFollowed ImageChange = "followed" // the same tag now points to another image
	ImageRebased  ImageChange = "rebased"  // it comes from a build in which the tag of a base image had moved
	ImageRebuilt  ImageChange = "rebuilt"  // the same source is built again, because build arguments differ
	ImageUnknown  ImageChange = "unknown"  // a dry run cannot tell, because it builds and pulls nothing
)

// PlannedService is the part of a plan about one service or resource.
type PlannedService struct {
	Service ServiceName `json:"service,omitempty" since:"14"`
	Action  PlanAction  `json:"action,omitempty" since:"14"`
	// RenamedTo is that of ServiceSpec.
	RenamedTo ResourceName `json:"renamed_to,omitempty" since:"14"`
	// ImageChange is "" if the image stays. Otherwise Image is its name in the manifest, if it has one, and Digest
	// identifies the new image.
	ImageChange ImageChange `json:"image_change,omitempty" since:"14"`
	Image       string      `json:"image,omitempty" since:"14"`
	Digest      string      `json:"digest,omitempty" since:"14"`
	// Changes names the settings that differ, without their values.
	Changes []string `json:"changes,omitempty" since:"14"`
	// Downtime says why the service is unavailable while it restarts; "" if it stays available.
	Downtime string `json:"downtime,omitempty" since:"15"`
	// Unconfirmed means that its image, or that of its init container, comes from a Pull that is unconfirmed.
	Unconfirmed bool `json:"unconfirmed,omitzero" since:"15"`
}

// PlannedData is the part of a plan about one resource or volume.
type PlannedData struct {
	// Name is such as "resource db" or "volume uploads of service web". Was is its name before PlanCarry.
	Name   string     `json:"name,omitempty" since:"14"`
	Was    string     `json:"was,omitempty" since:"14"`
	Action PlanAction `json:"action,omitempty" since:"14"`
	// Home and Directory say where the rack keeps the data. Managed is set instead for a resource at AWS.
	Home      ServiceName  `json:"home,omitempty" since:"14"`
	Directory string       `json:"directory,omitempty" since:"14"`
	Managed   ResourceName `json:"managed,omitempty" since:"14"`
	// Release is the last release that used the data, for PlanDetach. Advice says how to keep it, or what a new
	// volume starts with.
	Release ReleaseID `json:"release,omitempty" since:"14"`
	Advice  string    `json:"advice,omitempty" since:"14"`
}

// SameData reports whether two entries are about the same stored data, whatever its name.
func (d PlannedData) SameData(other PlannedData) bool {
	return d.Home == other.Home && d.Directory == other.Directory && d.Managed == other.Managed
}

// Detached returns the data that goes out of use. p may be nil.
func (p *DeploymentPlan) Detached() []PlannedData { return p.dataWith(PlanDetach) }

// Discarded returns the files outside of volumes that are discarded for the first time. p may be nil.
func (p *DeploymentPlan) Discarded() []PlannedData { return p.dataWith(PlanDiscard) }

func (p *DeploymentPlan) dataWith(action PlanAction) []PlannedData {
	if p == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Data), func(d PlannedData) bool { return d.Action != action })
}

// Destructive reports whether the plan needs consent: it detaches, unmounts or discards data, removes the last public
// service, drops a cron job or another change that nobody has removed, runs a guessed hook on a live app for the first
// time, runs a migration that a rehearsal has found unsafe, or switches a database to a standby that lacks some of its
// data. p may be nil.
func (p *DeploymentPlan) Destructive() bool { return p.Losses() != "" }

// Losses describes why a plan is destructive, in words that follow "this deployment"; "" if it is not.
func (p *DeploymentPlan) Losses() string {
	if p == nil {
		return ""
	}
	var data, parts []string
	for _, d := range p.Detached() {
		data = append(data, d.Name)
	}
	if len(data) > 0 {
		parts = append(parts, "leaves behind the data of "+strings.Join(data, ", "))
	}
	for _, d := range p.dataWith(PlanUnmount) {
		parts = append(parts, "unmounts "+d.Name)
	}
	for _, d := range p.Discarded() {
		parts = append(parts, "discards "+d.Name+", which no volume keeps")
	}
	if len(p.Offline) > 0 {
		parts = append(parts, "removes the app's last public service ("+joinServices(p.Offline)+")")
	}
	for _, t := range p.LostTimers() {
		parts = append(parts, "drops the cron job "+string(t.Name))
	}
	for _, h := range p.UntriedHooks() {
		parts = append(parts, fmt.Sprintf("runs the guessed command %q for the first time, as the %s", h.Command, h.name()))
	}
	if len(p.Dropped) > 0 {
		parts = append(parts, "drops changes to this app that do not work with the promoted build ("+
			strings.Join(p.Dropped, "; ")+")")
	}
	if len(p.Breaks) > 0 {
		parts = append(parts,
			"runs a migration that broke the running release of "+joinServices(p.Breaks)+" in a rehearsal")
	}
	for _, s := range p.Switches {
		parts = append(parts, fmt.Sprintf("switches %s to a standby, so %s", s.Resource, s.Loss))
	}
	return strings.Join(parts, ", and ")
}

func joinServices(names []ServiceName) string {
	var all []string
	for _, name := range names {
		all = append(all, string(name))
	}
	return strings.Join(all, ", ")
}

// Consent says what the rack does if a deployment's plan is destructive. Besides the constants, it can be the result of
// DeploymentPlan.Consent, which accepts the losses of that plan and no others. Any other value, including "",
// refuses the deployment as ConsentAsk does.
type Consent string

// The consents that do not depend on a plan.
const (
	// ConsentAsk refuses the call with ReasonNeedsConsent, so that the client can ask its user.
	ConsentAsk Consent = "ask"
	// ConsentHold makes the deployment wait for approval in a proposal.
	ConsentHold Consent = "hold"
	// ConsentAll accepts any plan.
	ConsentAll Consent = "yes"
)

// ReasonNeedsConsent refuses a destructive deployment, or another call that would discard files outside of volumes. The
// error's Object is the Consent that accepts it.
const ReasonNeedsConsent Reason = "needs_consent"

// Consent returns the consent to exactly the losses of this plan.
func (p *DeploymentPlan) Consent() Consent {
	var losses []string
	for _, d := range p.Detached() {
		losses = append(losses, fmt.Sprintf("%q %q %q", d.Home, d.Directory, d.Managed))
	}
	for _, d := range p.dataWith(PlanUnmount) {
		losses = append(losses, fmt.Sprintf("unmount %q", d.Name))
	}
	for _, d := range p.Discarded() {
		losses = append(losses, fmt.Sprintf("discard %q", d.Name))
	}
	for _, name := range p.Offline {
		losses = append(losses, string(name))
	}
	for _, t := range p.LostTimers() {
		losses = append(losses, fmt.Sprintf("timer %q", t.Name))
	}
	for _, h := range p.UntriedHooks() {
		losses = append(losses, fmt.Sprintf("hook %q %q %q", h.Service, h.Hook, h.Command))
	}
	for _, change := range p.Dropped {
		losses = append(losses, fmt.Sprintf("change %q", change))
	}
	for _, name := range p.Breaks {
		losses = append(losses, fmt.Sprintf("breaks %q", name))
	}
	for _, s := range p.Switches {
		losses = append(losses, fmt.Sprintf("switch %q %q", s.Resource, s.Loss))
	}
	slices.Sort(losses)
	return Consent(fmt.Sprintf("%.12x", sha256.Sum256([]byte(strings.Join(losses, "\n")))))
}

// PlanLine is one line of a plan as people read it.
type PlanLine struct {
	Action       PlanAction
	Name, Detail string
}

// Lines describes the plan's services, data, cron jobs, hooks and guesses, and then its consequences. A line that
// changes nothing has the action PlanKeep. p may be nil.
func (p *DeploymentPlan) Lines() (lines []PlanLine) {
	if p == nil {
		return nil
	}
	for _, s := range p.Services {
		lines = append(lines, PlanLine{s.Action, s.name(), s.detail()})
	}
	for _, d := range p.Data {
		lines = append(lines, PlanLine{d.Action, d.Name, d.detail()})
	}
	for _, t := range p.Timers {
		lines = append(lines, t.line())
	}
	for _, h := range p.Hooks {
		lines = append(lines, h.line())
	}
	for _, g := range p.Guesses {
		lines = append(lines, g.line())
	}
	for _, change := range p.Dropped {
		lines = append(lines, PlanLine{PlanRemove, "own change", change})
	}
	for _, s := range p.Switches {
		lines = append(lines, PlanLine{PlanDiscard, string(s.Resource), "it switches to a standby, and " + s.Loss})
	}
	for _, name := range p.Breaks {
		lines = append(lines, PlanLine{PlanDowntime, string(name), "it failed on the new schema in a rehearsal"})
	}
	for _, s := range p.Services {
		if s.Downtime != "" {
			lines = append(lines, PlanLine{PlanDowntime, s.name(), s.Downtime})
		}
		if s.Unconfirmed {
			lines = append(lines, PlanLine{PlanNote, s.name(), unconfirmedImage})
		}
	}
	if p.Migration != nil {
		lines = append(lines, PlanLine{PlanNote, "migration", p.Migration.String()})
	}
	return lines
}

const unconfirmedImage = "its image may be out of date, because only the mirror answered for its tag"

// ImageWarnings returns a warning for each service whose image may be out of date. p may be nil.
func (p *DeploymentPlan) ImageWarnings() (warnings []string) {
	if p == nil {
		return nil
	}
	for _, s := range p.Services {
		if s.Unconfirmed {
			warnings = append(warnings, s.name()+": "+unconfirmedImage)
		}
	}
	return warnings
}

// Rebuilds reports whether images are built again before the deployment. p may be nil.
func (p *DeploymentPlan) Rebuilds() bool {
	rebuilt := func(s PlannedService) bool { return s.ImageChange == ImageRebuilt }
	return p != nil && slices.ContainsFunc(p.Services, rebuilt)
}

func (s PlannedService) name() string { return string(cmp.Or(s.RenamedTo, s.Service.Resource())) }

func (s PlannedService) detail() string {
	var parts []string
	switch s.ImageChange {
	case ImageBuilt:
		parts = append(parts, "image from another build")
	case ImageRebased:
		parts = append(parts, "image from a new build, which followed the tag of a base image")
	case ImageRebuilt:
		parts = append(parts, "image rebuilt from the same source and base images")
	case ImageReplaced:
		parts = append(parts, "image changes to "+s.Image)
	case ImageFollowed:
		parts = append(parts, fmt.Sprintf("follows the tag %s to a new image (%.19s)", s.Image, s.Digest))
	case ImageUnknown:
		if s.Image == "" {
			parts = append(parts, "restarts with a new image if its source has changed")
		} else {
			parts = append(parts, fmt.Sprintf("restarts with a new image if the tag %s has moved", s.Image))
		}
	}
	if len(s.Changes) > 0 {
		parts = append(parts, "changed: "+strings.Join(s.Changes, ", "))
	}
	return strings.Join(parts, "; ")
}

func (d PlannedData) detail() string {
	switch d.Action {
	case PlanCreate:
		return cmp.Or(d.Advice, "starts empty")
	case PlanDetach:
		return strings.TrimSuffix("its data is kept, but no longer used; "+d.Advice, "; ")
	case PlanUnmount:
		return "other services keep it"
	case PlanDiscard, PlanRemove:
		return strings.TrimSuffix("no volume keeps it. "+d.Advice, ". ")
	case PlanReattach:
		return "uses the data that it had before"
	case PlanCarry:
		return "keeps the data of " + d.Was
	}
	return ""
}
