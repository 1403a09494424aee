package state

import (
	"fmt"
	"time"

	"slipway/api"
)

// Commands about an app.
type (
	// LockApp sets or clears the lock.
	LockApp struct {
		App    api.AppName
		Locked bool
	}
	// LockData sets the lock and api.App.DataLocked. Only servers up to version 0.6 propose it.
	LockData struct{ App api.AppName }
	// ExpireApp sets when the leader deletes the app. Zero is never.
	ExpireApp struct {
		App api.AppName
		At  time.Time `json:",omitzero"`
	}
	// NoteEnd records, once for each end of an app, that it is near.
	NoteEnd struct {
		App api.AppName
		At  time.Time // the end that is meant
	}
	// NoteSession records that somebody reaches into an app: runs a command in a process, copies files or connects to a
	// port. It changes nothing.
	NoteSession struct {
		App    api.AppName
		Object string // the ID of the process, or the name of a resource that runs elsewhere
		What   string // such as "terminal in web"
	}
)

// Type names of the commands in the log.
func (LockApp) Type() string     { return "lock_app" }
func (ExpireApp) Type() string   { return "expire_app" }
func (NoteEnd) Type() string     { return "note_end" }
func (NoteSession) Type() string { return "note_session" }

// appMark marks an app.
type appMark interface {
	Name() api.AppName
	// Mark changes the app, and returns the type, the object and the message of the event. The type is "" if there is
	// none, and then nothing has changed.
	Mark(a *api.App) (event, object, message string)
}

// Name returns the app to change.
func (l LockApp) Name() api.AppName     { return l.App }
func (e ExpireApp) Name() api.AppName   { return e.App }
func (n NoteEnd) Name() api.AppName     { return n.App }
func (n NoteSession) Name() api.AppName { return n.App }

func (cmd LockApp) apply(c *change) *api.Error { return c.markApp(cmd) }

// Mark implements Command.
func (l LockApp) Mark(a *api.App) (event, object, message string) {
	switch {
	case a.Locked == l.Locked:
		return "", "", ""
	case l.Locked:
		event = "app.locked"
	default:
		event = "app.unlocked"
	}
	a.Locked, a.DataLocked = l.Locked, false
	return event, string(a.Name), ""
}

// Type is the name of the command in the log.
func (LockData) Type() string { return "lock_data" }

func (cmd LockData) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil || a.DataLocked {
		return err
	}
	a.Locked, a.DataLocked = true, true
	c.saveApp(a)
	c.event("app.locked", a.Name, string(a.Name), "with its data")
	return nil
}

func (cmd ExpireApp) apply(c *change) *api.Error { return c.markApp(cmd) }

// Mark implements Command.
func (e ExpireApp) Mark(a *api.App) (event, object, message string) {
	if a.Expires.Equal(e.At) {
		return "", "", ""
	}
	a.EndNoted = false
	a.Expires = e.At
	if e.At.IsZero() {
		return "app.expires", string(a.Name), "never"
	}
	return "app.expires", string(a.Name), "at " + e.At.UTC().Format(time.RFC3339)
}

func (cmd NoteEnd) apply(c *change) *api.Error { return c.markApp(cmd) }

// Mark implements Command.
func (n NoteEnd) Mark(a *api.App) (event, object, message string) {
	if a.EndNoted || a.Deleting || !a.Expires.Equal(n.At) {
		return "", "", ""
	}
	a.EndNoted = true
	return "app.ending", string(a.Name), fmt.Sprintf("the rack deletes it at %s; to keep it, run: slipway apps set %s --expires 3d",
		n.At.UTC().Format(time.RFC3339), a.Name)
}

// ValuesRead is the What of a NoteSession whose Object is a release: somebody has got the values of its variables.
const ValuesRead = "values of variables"

func (cmd NoteSession) apply(c *change) *api.Error { return c.markApp(cmd) }

// Mark implements Command.
func (n NoteSession) Mark(*api.App) (event, object, message string) {
	if n.What == ValuesRead {
		return "env.read", n.Object, n.What
	}
	return "process.session", n.Object, n.What
}

func (c *change) markApp(cmd appMark) *api.Error {
	a, err := c.app(cmd.Name())
	if err != nil {
		return err
	}
	if event, object, message := cmd.Mark(&a); event != "" {
		if err := c.checkUngated(&a); err != nil && !a.Expires.IsZero() {
			return err
		}
		c.saveApp(a)
		c.event(event, a.Name, object, message)
	}
	return nil
}
