package manifest

import (
	"fmt"
	"slices"
	"strings"
)

// AllNotes lists everything that whoever deploys the manifest is told about it, with any client: Notes, Undelivered and
// all Warnings.
func (m *Manifest) AllNotes() []string {
	notes := slices.Concat(m.Notes(), m.Undelivered())
	converted := slices.ContainsFunc(m.Services, func(s Service) bool { return s.Spec.Docker != "" })
	for _, w := range m.Warnings {
		if converted { // the user has a Compose file, whose lines differ
			w.Line = 0
		}
		notes = append(notes, w.String())
	}
	return notes
}

// Notes lists what the manifest requests but the rack does not do, one sentence each. The notes of Unlinked come
// first.
func (m *Manifest) Notes() []string {
	notes := slices.Concat(m.Unlinked(), m.hiddenNotes(), m.placeNotes(), m.unmountedNotes(), m.volumeNotes)
	for _, path := range m.NotActing {
		notes = append(notes, path+" "+m.Effect(path))
	}
	return notes
}

// Lost lists the warnings about parts of the manifest that have no effect, such as unknown keys. Notes does not have
// them, and AllNotes does.
func (m *Manifest) Lost() (notes []string) {
	for _, w := range m.Warnings {
		if w.lost {
			notes = append(notes, w.String())
		}
	}
	return notes
}

// CheckSlips returns a *Problems if the manifest has mistakes that leave its meaning open, such as an unknown key.
// Load only warns of them, so that the releases which have one go on. A new build is refused.
func (m *Manifest) CheckSlips() error {
	slips := &Problems{}
	for _, w := range m.Warnings {
		if w.slip {
			w.Message = strings.Replace(w.Message, " is ignored;", ";", 1) // it is refused
			slips.List = append(slips.List, Problem(w))
		}
	}
	if len(slips.List) == 0 {
		return nil
	}
	return slips
}

// Unused returns the names of the variables that no service receives, and that the manifest does not use.
func (m *Manifest) Unused() []string { return slices.Clone(m.unused) }

// Effect describes the effect of an attribute in NotActing, to follow its path in a sentence.
func (m *Manifest) Effect(path string) string {
	if p := m.platforms[path]; p == needsAccount {
		return "has no effect without an account at AWS, see: slipway rack aws"
	} else if p != "" {
		return "is for " + p + " only, and has no effect on a rack"
	}
	if advice := m.instead[path]; advice != "" {
		return "has no effect; " + advice
	}
	return "has no effect yet"
}

// Undelivered lists, in a sentence, the variables of the app that no service receives. Users of Convox v3 may not
// expect any, because there every service gets all variables. For v2 it is empty: there variables must be declared as
// well.
func (m *Manifest) Undelivered() []string {
	if len(m.unused) == 0 || m.Dialect == V2 {
		return nil
	}
	const most = 50
	names := strings.Join(m.unused[:min(len(m.unused), most)], ", ")
	if more := len(m.unused) - most; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return []string{"no service gets " + names +
		": list variables under environment of the services that need them, or write \"*\" for all"}
}

// Unlinked lists the resources that a service uses but has no URL for, one sentence each.
func (m *Manifest) Unlinked() (notes []string) {
	for _, s := range m.Services {
		for _, link := range s.Links {
			if m.unreachable(s, link) {
				note := fmt.Sprintf("service %s uses resource %s, which the rack does not run, and has no URL for it; "+
					"run: slipway env set %s_URL=...", s.Spec.Name, link.Resource, envPrefix(string(link.Resource)))
				if m.platforms["resources."+string(link.Resource)] == needsAccount {
					note += ", or let an admin give the rack an account at AWS: slipway rack aws set"
				}
				notes = append(notes, note)
			}
		}
	}
	return notes
}

// unreachable reports whether no variable of a service says where a resource is.
func (m *Manifest) unreachable(s Service, link Link) bool {
	for _, r := range m.Resources {
		if r.Name == link.Resource && (r.Given || r.Managed != "" || r.Service != nil || r.isVolume()) {
			return false
		}
	}
	for _, name := range link.Env {
		if s.Env[name] != "" {
			return false
		}
	}
	return true
}
