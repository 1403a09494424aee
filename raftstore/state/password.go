package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The commands that change the password of a resource.
type (
	// BeginPassword begins the change with a number, which must be the next. Undo allows that while the change before
	// is rolling. It returns the ID of the record.
	BeginPassword struct {
		Key    api.ServiceKey
		Number int
		Apps   []api.AppName
		Sealed []byte
		Undo   bool
		// Deleted has the IDs of the deleted apps that will use the resource again if they are restored.
		Deleted []string `json:",omitempty" since:"15"`
	}
	// MovePassword takes a change from one phase to another. If they are the same, it only stores the message.
	MovePassword struct {
		App      api.AppName
		Volume   api.VolumeID
		Number   int
		From, To api.PasswordPhase
		Message  string
	}
)

// Type names of the commands in the log.
func (BeginPassword) Type() string { return "begin_password" }
func (MovePassword) Type() string  { return "move_password" }

// Passwords iterates over the records of the resources whose password has been changed.
func (v *View) Passwords() iter.Seq[*api.VolumeRecord] {
	return table.Joined(v.passwords, "", v.volumes)
}

// PasswordsFor iterates over those of Passwords that the processes of an app get. A clone gets those of the resources
// that its origin shares, unless it is its own.
func (v *View) PasswordsFor(a *api.App) iter.Seq[*api.VolumeRecord] {
	return func(yield func(*api.VolumeRecord) bool) {
		origin, cloned := v.App(a.Origin)
		for r := range v.Passwords() {
			if (r.App == a.Name || usedAtChange(a, r.Password) || cloned && usedAtChange(origin, r.Password)) && !yield(r) {
				return
			}
		}
	}
}

// usedAtChange reports whether an app used a resource when its password changed.
func usedAtChange(a *api.App, p *api.Password) bool {
	if a.Created.After(p.Began) {
		return false
	}
	name := a.Name
	if a.NameSince().After(p.Began) { // of its earlier names, only the first is known
		first, _, _ := strings.Cut(AppID(a), ".")
		name = api.AppName(first)
	}
	return slices.Contains(p.Users, AppID(a)) || slices.Contains(p.Apps, name)
}

// identifyUsers replaces the names of apps in a record by their IDs, and reports whether it had any.
func (c *change) identifyUsers(p *api.Password) bool {
	if len(p.Apps) == 0 || c.older().passwordsAreBasic() {
		return false
	}
	apps := slices.Collect(c.Apps())
	for d := range c.DeletedApps() {
		if d.Deleted.After(p.Began) {
			apps = append(apps, &d.App)
		}
	}
	var users []string
	for _, a := range apps {
		if usedAtChange(a, p) {
			users = append(users, AppID(a))
		}
	}
	p.Users = users
	p.Apps = nil
	return true
}

func (cmd BeginPassword) apply(c *change) *api.Error {
	r, err := c.withPassword(cmd.Key)
	if err != nil {
		return err
	}
	if err := c.refusal(api.OpPassword, &r); err != nil {
		return err
	}
	last := r.Password
	if last == nil {
		last = &api.Password{Phase: api.PasswordDone}
	}
	if cmd.Number != last.Number+1 || !last.Phase.Ended() && !(cmd.Undo && last.Phase == api.PasswordRolling) {
		return api.Errorf(api.CodeConflict, "the password of %s is being changed; see: slipway resources info %s -a %s",
			r.Name(), r.Name(), r.App)
	}
	r.Password = &api.Password{
		Number: cmd.Number, Phase: api.PasswordAdding, Began: c.at, Since: c.at, Apps: cmd.Apps, Sealed: cmd.Sealed,
	}
	c.identifyUsers(r.Password)
	r.Password.Users = append(r.Password.Users, cmd.Deleted...)
	if cmd.Undo { // the server knows both already
		r.Password.Phase = api.PasswordRolling
	}
	c.saveVolume(r)
	c.value = string(r.ID)
	c.event("password.started", r.App, r.Name(), fmt.Sprintf("change %d", cmd.Number))
	return nil
}

// withPassword returns a copy of the record of a deployed database or bucket.
func (c *change) withPassword(k api.ServiceKey) (api.VolumeRecord, *api.Error) {
	if a, ok := c.App(k.App); ok && !a.Deleting && !c.older().passwordsAreBasic() {
		_, deployed := c.Spec(c.TargetRelease(a), k.Service)
		if known := c.RecordedVolumes(k); deployed && len(known) > 0 && known[0].Bucket {
			return c.volume(k.App, known[0].ID)
		}
	}
	r, _, err := c.database(k)
	return r, err
}

// passwordMoves has the phases that may follow each phase.
var passwordMoves = map[api.PasswordPhase][]api.PasswordPhase{
	api.PasswordAdding:  {api.PasswordAdding, api.PasswordRolling, api.PasswordFailed},
	api.PasswordRolling: {api.PasswordRolling, api.PasswordEnding},
	api.PasswordEnding:  {api.PasswordEnding, api.PasswordDone},
}

func (cmd MovePassword) apply(c *change) *api.Error {
	r, err := c.volume(cmd.App, cmd.Volume)
	if err != nil {
		return err
	}
	if p := r.Password; p == nil || p.Number != cmd.Number || p.Phase != cmd.From ||
		!slices.Contains(passwordMoves[cmd.From], cmd.To) {
		return api.Errorf(api.CodeConflict, "change %d of the password of %s is not %s any more", cmd.Number, r.Name(),
			cmd.From)
	}
	r.Password = new(*r.Password)
	r.Password.Phase, r.Password.Message = cmd.To, cmd.Message
	if cmd.To != cmd.From {
		r.Password.Since = c.at
		c.event("password."+string(cmd.To), r.App, r.Name(), cmd.Message)
	}
	c.saveVolume(r)
	return nil
}
