package engine

import (
	"errors"
	"fmt"
	"slices"
)

// Named is an ability with its name in the manual.
type Named struct {
	Name string
	Ability
}

// List returns all abilities.
func (a *Abilities) List() []Named {
	return []Named{
		{"console", a.Console}, {"dump", a.Dump.Ability}, {"prove", a.Prove}, {"archive", a.Archive.Ability},
		{"standbys", a.Standbys}, {"new password", a.NewPassword.Ability}, {"upgrade", a.Upgrade.Ability},
		{"TLS", a.TLS.Ability}, {"pooler", a.Pooler}, {"connections", a.Connections}, {"activity", a.Activity},
		{"locks", a.Locks}, {"settings", a.Settings.Ability}, {"own login", a.OwnLogin.Ability},
		{"Compose", a.Compose.Ability},
	}
}

// Check returns an error if an engine leaves an ability undeclared, or declares one without what it needs.
func (e *Engine) Check() error {
	var problems []error
	if !set(e.Type, e.Title, e.Family, string(e.DefaultName), e.Image, e.Scheme) || e.Port == 0 || e.Memory == 0 {
		problems = append(problems, fmt.Errorf("type %q needs its names, image, scheme, port and memory", e.Type))
	}
	complete := e.complete()
	for _, a := range e.List() {
		switch {
		case !a.Can() && a.Why() == "":
			problems = append(problems, fmt.Errorf("type %s neither declares nor refuses the ability %s", e.Type, a.Name))
		case a.Can() && !complete[a.Name]:
			problems = append(problems, fmt.Errorf("type %s lacks a script or value for the ability %s", e.Type, a.Name))
		}
	}
	return errors.Join(problems...)
}

// complete reports for each ability whether the engine has all that it needs.
func (e *Engine) complete() map[string]bool {
	t := e.Tools()
	loads := e.Dump.Load == ByScript && set(t.Replace) || e.Dump.Load == ByReplication && set(t.Serve, t.Follow, t.Copy)
	return map[string]bool{
		"console": e.BuiltIn() || set(t.Console),
		"dump": e.Stores() && e.Dump.Format != 0 && loads && set(t.Export, t.Import, t.Backup, t.Ready) &&
			(!e.Dump.OneDatabase || set(t.Others)),
		"prove":        e.Dump.Can() && set(t.Rehearse) && (e.Dump.Format != Documents || set(t.Snapshot)),
		"archive":      e.Archive.Log == WAL || e.Archive.Log == BinaryLog && set(t.Base, t.Replay, t.Tail),
		"standbys":     e.Archive.Log == WAL && set(t.Losses),
		"new password": e.NewPassword.Command != nil || set(t.Logins),
		"upgrade": e.Dump.Can() && e.Upgrade.Isolate != nil && (!e.Upgrade.TriesSchema || set(t.Schema, t.Obstacles)) &&
			(!e.Upgrade.HasExtensions || set(t.Extensions, t.Available, t.Unused)),
		"TLS":         e.TLS.Command != nil && len(e.Official) > 0,
		"pooler":      slices.Contains(e.Options, "pooler"),
		"connections": set(t.Connections),
		"activity":    set(t.Activity, t.End),
		"locks":       set(t.Locks),
		"settings":    e.Settings.Add != nil && slices.Contains(e.Options, "settings"),
		"own login":   e.OwnLogin.Apply != nil && len(e.OwnLogin.Keys) > 0,
		"Compose":     len(e.Images) > 0,
	}
}

func set(texts ...string) bool { return !slices.Contains(texts, "") }
