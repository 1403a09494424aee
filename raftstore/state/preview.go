package state

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Pull is a pull request that has a preview, or waits for one.
type Pull struct {
	App api.AppName
	api.PullRequest
	// Approved is the commit of a fork that may run.
	Approved string `json:",omitempty"`
	// Opened is when the rack saw that it needs a preview, and Closed when it saw that it needs none any more.
	Opened time.Time
	Closed time.Time `json:",omitzero"`
	// Comment is the host's ID of the rack's comment, and Told a digest of its text.
	Comment int64  `json:",omitempty"`
	Told    string `json:",omitempty"`
}

// Unapproved reports whether its commit needs an approval.
func (p *Pull) Unapproved() bool { return p.Fork && p.Approved != p.Commit }

// Commands about previews.
type (
	// SetPreviews gives pull requests previews, or with nil settings ends that. Sealed has their variables.
	SetPreviews struct {
		App      api.AppName
		Settings *api.PreviewSettings
		Sealed   []byte
	}
	// PutPull records a pull request as the host has it. ForgetPull removes one that is closed.
	PutPull struct {
		App    api.AppName
		Pull   api.PullRequest
		Closed bool
	}
	ForgetPull struct {
		App    api.AppName
		Number int
	}
	// ApprovePull lets a commit of a fork run. It is refused if the pull request has another one.
	ApprovePull struct {
		App        api.AppName
		Number     int
		Commit, By string
	}
	// TellPull records the comment of a pull request.
	TellPull struct {
		App     api.AppName
		Number  int
		Comment int64
		Told    string
	}
	// FillPreview begins to restore a backup of an app into its unmasked preview. Suffix is as in GiveUpVolume.
	FillPreview struct {
		Key    api.ServiceKey
		Backup api.BackupID
		Suffix string
	}
	// ReadyPreview records that the hook for the data of a preview has succeeded.
	ReadyPreview struct{ App api.AppName }
)

// Type names of the commands in the log.
func (SetPreviews) Type() string  { return "set_previews" }
func (PutPull) Type() string      { return "put_pull" }
func (ForgetPull) Type() string   { return "forget_pull" }
func (ApprovePull) Type() string  { return "approve_pull" }
func (TellPull) Type() string     { return "tell_pull" }
func (FillPreview) Type() string  { return "fill_preview" }
func (ReadyPreview) Type() string { return "ready_preview" }

func pullKey(app api.AppName, number int) string { return fmt.Sprintf("%s/%010d", app, number) }

// Pull returns a pull request of an app.
func (v *View) Pull(app api.AppName, number int) (*Pull, bool) {
	return table.Get(v.pulls, pullKey(app, number))
}

// Pulls returns the pull requests of an app, by number.
func (v *View) Pulls(app api.AppName) []*Pull {
	return slices.Collect(table.Values(v.pulls, string(app)+"/"))
}

// FindPull is Pull for one that is open, with an error.
func (v *View) FindPull(app api.AppName, number int) (*Pull, *api.Error) {
	if p, ok := v.Pull(app, number); ok && p.Closed.IsZero() {
		return p, nil
	}
	return nil, api.NotFoundSee("pull request", fmt.Sprint(number), nil, "slipway git previews -a "+string(app))
}

// PreviewName returns the name of the preview of a pull request.
func PreviewName(app api.AppName, pull int) api.AppName {
	name, end := string(app), fmt.Sprint("-pr-", pull)
	if len(name+end) > api.NameMax {
		sum := sha256.Sum256([]byte(name))
		name = fmt.Sprintf("%s%x", name[:api.NameMax-len(end)-6], sum[:3])
	}
	return api.AppName(name + end)
}

// PreviewedName returns the app whose preview would have a name; "" if it is no such name.
func PreviewedName(name api.AppName) api.AppName {
	i := strings.LastIndex(string(name), "-pr-")
	if i < 0 || strings.Trim(string(name[i+len("-pr-"):]), "0123456789") != "" {
		return ""
	}
	return name[:i]
}

// Preview returns the preview of a pull request, also while it is being deleted. Another app with its name is none.
func (v *View) Preview(app api.AppName, pull int) (*api.App, bool) {
	a, ok := v.App(PreviewName(app, pull))
	if !ok || a.Preview == nil || a.Preview.App != app || a.Preview.Pull != pull {
		return nil, false
	}
	return a, true
}

// previewed returns the app that another one is a preview of; nil if there is none.
func (v *View) previewed(a *api.App) *api.App {
	if a.Preview == nil {
		return nil
	}
	if of, ok := v.App(a.Preview.App); ok && !of.NameSince().After(a.Created) {
		return of
	}
	return nil
}

// PreviewGuardPath is where servers decide about the requests for previews behind the login.
const PreviewGuardPath = "/previews/guard"

// BehindLogin reports whether an app is a preview that only those may visit who can see it in the console.
func (v *View) BehindLogin(app api.AppName) bool {
	a, ok := v.App(app)
	if !ok || a.Preview == nil {
		return false
	}
	if v.HoldsCopiedData(a) {
		return !v.BehindPassword(a)
	}
	g, ok := v.GitConnection(a.Preview.App)
	if !ok || g.Previews == nil { // it is about to go, and may have been behind it
		return !v.older().orphanedPreviewsArePublic() && v.rack.Console != ""
	}
	return g.Previews.Visitors == api.VisitorsLogin
}

// unmasked reports whether an app is a preview that may have data of production.
func (v *View) unmasked(app api.AppName) bool {
	a, ok := v.App(app)
	return ok && a.Preview != nil && a.Preview.Stage == api.PreviewUnmasked
}

// HasOldData reports whether a node may still have an older generation of a volume of an app.
func (v *View) HasOldData(a *api.App) bool {
	for p := range v.ProcessesOf(api.ServiceKey{}) {
		if p.Run != nil &&
			(strings.HasPrefix(p.Run.Purge, string(a.Name)+"@") || strings.HasPrefix(p.Run.Purge, VolumeDir(a)+"/")) {
			return true
		}
	}
	return slices.ContainsFunc(v.Volumes(a.Name), func(r *api.VolumeRecord) bool { return len(r.Older) > 0 })
}

func (c *change) savePull(p Pull) {
	put(c, &c.pulls, pullKey(p.App, p.Number), &p)
	c.changes.MarkApp(p.App)
}

func (cmd SetPreviews) apply(c *change) *api.Error {
	old, err := c.Connected(cmd.App)
	if err != nil {
		return err
	}
	if err := c.checkIsolation(cmd.Settings != nil); err != nil {
		return err
	}
	g, event := *old, "previews.enabled"
	if g.Previews, g.Sealed, g.Changed = cmd.Settings, cmd.Sealed, c.Index(); g.Previews == nil {
		event = "previews.disabled"
	}
	c.saveConnection(g)
	for _, p := range c.Pulls(g.App) { // their routes may get a guard
		c.changes.MarkApp(PreviewName(g.App, p.Number))
	}
	c.event(event, g.App, string(g.App), "")
	return nil
}

func (cmd PutPull) apply(c *change) *api.Error {
	if _, ok := c.GitConnection(cmd.App); !ok {
		return api.NotFound("connection", string(cmd.App), nil)
	}
	p := Pull{App: cmd.App, Opened: c.at}
	if old, ok := c.Pull(cmd.App, cmd.Pull.Number); ok {
		if p = *old; !p.Closed.IsZero() {
			p.Opened = c.at
		}
	}
	p.PullRequest, p.Closed = cmd.Pull, (time.Time{})
	if cmd.Closed {
		p.Closed = c.at
	}
	c.savePull(p)
	return nil
}

func (cmd ForgetPull) apply(c *change) *api.Error {
	if p, ok := c.Pull(cmd.App, cmd.Number); !ok || p.Closed.IsZero() {
		return api.Errorf(api.CodeConflict, "pull request %d of app %s is not closed", cmd.Number, cmd.App)
	}
	drop(c, &c.pulls, pullKey(cmd.App, cmd.Number))
	c.changes.MarkApp(cmd.App)
	return nil
}

func (cmd ApprovePull) apply(c *change) *api.Error {
	old, err := c.FindPull(cmd.App, cmd.Number)
	if err != nil {
		return err
	}
	if old.Commit != cmd.Commit {
		return api.Errorf(api.CodeConflict,
			"pull request %d has the commit %s, not %.64q; read that one, and approve it with its whole hash", old.Number,
			old.Commit, cmd.Commit)
	}
	p := *old
	p.Approved, p.Unheeded = cmd.Commit, false
	c.savePull(p)
	c.event("preview.approved", p.App, p.Commit, fmt.Sprintf("pull request %d, by %s", p.Number, cmd.By))
	return nil
}

func (cmd TellPull) apply(c *change) *api.Error {
	old, ok := c.Pull(cmd.App, cmd.Number)
	if !ok {
		return api.NotFound("pull request", fmt.Sprint(cmd.Number), nil)
	}
	p := *old
	p.Comment, p.Told = cmd.Comment, cmd.Told
	c.savePull(p)
	return nil
}

func (cmd FillPreview) apply(c *change) *api.Error {
	a, err := c.app(cmd.Key.App)
	if err != nil {
		return err
	}
	of := c.previewed(&a)
	if of == nil || a.Preview.Fork || a.Preview.Stage != api.PreviewUnmasked || a.Deployment != "" {
		return api.Errorf(api.CodeConflict, "app %s is no preview that waits for its data", a.Name)
	}
	if err := c.beginRestoreFrom(BeginRestore{Key: cmd.Key, Backup: cmd.Backup, Suffix: cmd.Suffix}, of.Name); err != nil {
		return err
	}
	r, _ := c.volume(a.Name, api.VolumeID(c.value)) // it was just saved
	r.Restore.From = of.Name
	c.saveVolume(r)
	return nil
}

func (cmd ReadyPreview) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Preview == nil || a.Preview.Stage == "" {
		return api.Errorf(api.CodeConflict, "app %s is no preview that waits for its data", a.Name)
	}
	if c.unmasked(a.Name) && c.HasOldData(&a) {
		return api.Errorf(api.CodeConflict, "a node still has the data of preview %s from before it was masked", a.Name)
	}
	ready := *a.Preview
	ready.Stage, a.Preview = "", &ready
	c.saveApp(a)
	c.event("preview.ready", a.Name, string(a.Name), "its hook has succeeded")
	return nil
}
