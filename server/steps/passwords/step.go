// Package passwords decides how the change of a resource's password goes on. Package slipway/server/data/passwords
// tells the database.
package passwords

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// margin is how long after the new password was given out a process may still be created with the old one: the time of
// a command is read before it gets its place in the log.
const margin = time.Second

// Facts are what the state does not tell.
type Facts struct {
	Now time.Time
	// Accepted means that the database has been told the logins of the present phase. Refusal is why it has not taken
	// them; "" if it was not asked, or did not answer.
	Accepted bool
	Refusal  string
	// Uses reports whether the release of a process gives it a password of the resource.
	Uses func(p *api.Process) bool
}

// Server returns the copy of a resource that accepts connections; nil if there is none. One that is held may still be
// a standby, which refuses to write.
func Server(v *state.View, r *api.VolumeRecord) *api.Process {
	for p := range v.LiveOf(r.Key()) {
		if p.Kind == api.KindService && p.Desired == api.DesiredRun && !p.Held && p.Observed.Health == api.HealthHealthy {
			return p
		}
	}
	return nil
}

// Step returns the next commands for a change that has not ended.
func Step(v *state.View, r *api.VolumeRecord, f Facts) (cmds []state.Command) {
	change := r.Password
	move := state.MovePassword{App: r.App, Volume: r.ID, Number: change.Number, From: change.Phase, To: change.Phase}
	switch {
	case change.Phase.Ended():
		return nil
	case f.Refusal != "" && change.Phase == api.PasswordAdding:
		move.To, move.Message = api.PasswordFailed, f.Refusal
	case f.Refusal != "":
		move.Message = "is refused by the database: " + f.Refusal
	case !f.Accepted:
		move.Message = "waits until the database accepts connections"
	case change.Phase == api.PasswordAdding:
		move.To = api.PasswordRolling
	case change.Phase == api.PasswordEnding:
		move.To = api.PasswordDone
	case f.Now.Before(change.Since.Add(margin)):
	default:
		old := holders(v, r, f.Uses)
		cmds, move.Message = restarts(v, firstOf(v, old)), awaited(old)
		if len(old) == 0 {
			move.To = api.PasswordEnding
		}
	}
	if move.To != move.From || move.Message != change.Message {
		cmds = append(cmds, move)
	}
	return cmds
}

// holders returns the processes that may have the old password.
func holders(v *state.View, r *api.VolumeRecord, uses func(*api.Process) bool) (old []*api.Process) {
	for a := range v.Apps() {
		if !slices.Contains(slices.Collect(v.PasswordsFor(a)), r) {
			continue
		}
		for p := range v.ProcessesOfApp(a.Name) {
			if p.Live() && p.Release != "" && p.Key() != r.Key() && p.Created.Before(r.Password.Since.Add(margin)) && uses(p) {
				old = append(old, p)
			}
		}
	}
	return old
}

// firstOf returns the holders that restart now. Poolers go before the others, which could not log in to the old ones.
func firstOf(v *state.View, old []*api.Process) []*api.Process {
	poolers := slices.DeleteFunc(slices.Clone(old), func(p *api.Process) bool {
		spec, ok := v.Spec(p.Release, p.Service)
		return !ok || spec.PoolerOf == ""
	})
	if len(poolers) > 0 {
		return poolers
	}
	return old
}

// restarts returns a restart for each service with such copies that no restart replaces yet.
func restarts(v *state.View, old []*api.Process) (cmds []state.Command) {
	asked := map[api.ServiceKey]bool{}
	for _, p := range old {
		s, ok := v.Service(p.Key())
		if ok && p.Kind == api.KindService && p.Desired == api.DesiredRun && !p.Created.Before(s.RestartAt) && !asked[s.Key] {
			asked[s.Key] = true
			cmds = append(cmds, state.RestartService{Key: s.Key})
		}
	}
	return cmds
}

// namedMax is how many services a message names.
const namedMax = 5

// awaited names the services of processes, and one-offs by their ID; "" for none.
func awaited(old []*api.Process) string {
	var names []string
	for _, p := range old {
		name := p.Key().String()
		if p.Kind != api.KindService {
			name = fmt.Sprintf("%s %s of %s", p.Kind, p.ID, name)
		}
		names = append(names, name)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > namedMax {
		names = append(names[:namedMax], "others")
	}
	if len(names) == 0 {
		return ""
	}
	return "waits for processes with the old password: " + strings.Join(names, ", ")
}
