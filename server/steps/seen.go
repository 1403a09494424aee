package steps

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/raftstore/state"
)

// Portless reports whether no service of a release has a port.
func Portless(r *api.Release) bool {
	return !slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool {
		return s.Resource == "" && s.Port.Number+len(s.Ports)+len(s.Balancers)+len(s.HostPorts) > 0
	})
}

// Strays says what a process has written outside its volumes, and what has become of it.
func Strays(v *state.View, p *api.Process, strays []api.Stray) string {
	var names, lost []string
	for _, s := range strays {
		names = append(names, s.String())
		if s.Lost != "" {
			lost = append(lost, fmt.Sprintf("; %s is LOST: %s", s.Path, s.Lost))
		}
	}
	text := fmt.Sprintf("process %s has written %s, which no volume keeps", p.ID, strings.Join(names, " and "))
	if !p.Live() && len(lost) < len(names) {
		until := p.Observed.Finished.Add(v.StraysKept(p)).UTC().Format("2006-01-02 15:04")
		text += "; its node keeps the files until " + until + " UTC, unless its disk fills up"
	}
	return text + strings.Join(lost, "")
}

// HoldsManifest reports whether the rack holds the manifest of a release, so that its app has no file to edit.
func HoldsManifest(v *state.View, id api.ReleaseID) bool {
	r, ok := v.Release(id)
	if !ok {
		return false
	}
	if a, ok := v.App(r.App); ok && a.Held != nil && a.Held.Manifest == r.Manifest {
		return true
	}
	b, ok := v.Build(r.Build)
	return ok && (b.Held || b.Stored != nil)
}

// StrayAdvice says how to keep strays from now on; "" if the service has the volumes. held is what HoldsManifest says.
func StrayAdvice(app api.AppName, spec *api.ServiceSpec, strays []api.Stray, held bool) string {
	if !held {
		return api.StrayAdvice(spec, strays)
	}
	var paths, moves []string
	for _, s := range strays {
		if _, _, kept := spec.VolumeAt(s.Path); kept {
			continue
		}
		if s.Beside {
			moves = append(moves, "Let the app open "+path.Join(api.StrayHome, path.Base(s.Path))+". ")
		}
		if _, _, kept := spec.VolumeAt(s.Home()); !kept {
			paths = append(paths, word(s.Home()))
		}
	}
	if len(paths) == 0 {
		return ""
	}
	slices.Sort(paths)
	return fmt.Sprintf("%sTo add a volume, run: slipway volumes add %s --service %s -a %s", strings.Join(moves, ""),
		strings.Join(slices.Compact(paths), " "), spec.Name, app)
}

var plainPath = pattern.New(`^[\w/.-]+$`)

// word quotes a path for a shell, if necessary.
func word(dir string) string {
	if plainPath.MatchString(dir) {
		return dir
	}
	return "'" + strings.ReplaceAll(dir, "'", `'\''`) + "'"
}

// PortAdvice is api.Seen.PortAdvice with the form that makes the change, if the rack holds the manifest.
func PortAdvice(seen *api.Seen, spec *api.ServiceSpec, held bool) (wrong, advice string) {
	wrong, advice = seen.PortAdvice(spec)
	switch {
	case wrong == "" || !held:
		return wrong, advice
	case seen.NotHTTP:
		return wrong, fmt.Sprintf("Edit the manifest under Settings in the console: publish the port under balancers "+
			"instead, or write port: https:%d or grpc:%[1]d", spec.Port.Number)
	}
	return wrong, fmt.Sprintf("Choose Set port under Settings in the console, and enter %d", seen.Web)
}

// StrayWarning says that a process which has ended had strays, and what to do. spec is its service as it is now.
func StrayWarning(v *state.View, p *api.Process, spec *api.ServiceSpec, held bool) string {
	strays := v.Seen(p).AllStrays()
	parts := []string{string(p.Service) + ": " + Strays(v, p, strays)}
	if advice := StrayAdvice(p.App, spec, strays, held); advice != "" {
		parts = append(parts, advice)
	}
	if slices.ContainsFunc(strays, func(s api.Stray) bool { return s.Lost == "" }) {
		parts = append(parts, "To move the files into the volumes: "+api.RescueCommand(p.App, p.Service, p.ID))
	}
	return strings.Join(parts, ". ")
}
