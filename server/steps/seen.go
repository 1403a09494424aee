package steps

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// Portless reports whether no service of a release has a port.
func Portless(r *api.Release) bool {
	return !slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool {
		return s.Resource == "" && s.Port.Number+len(s.Ports)+len(s.Balancers)+len(s.HostPorts) > 0
	})
}

// Strays says what a process has written outside its volumes, and what has become of it.
func Strays(p *api.Process, strays []api.Stray) string {
	var names, lost []string
	for _, s := range strays {
		names = append(names, s.String())
		if s.Lost != "" {
			lost = append(lost, fmt.Sprintf("; %s is LOST: %s", s.Path, s.Lost))
		}
	}
	text := fmt.Sprintf("process %s has written %s, which no volume keeps", p.ID, strings.Join(names, " and "))
	if !p.Live() && len(lost) < len(names) {
		until := p.Observed.Finished.Add(api.StraysKept).UTC().Format("2006-01-02 15:04")
		text += "; its node keeps the files until " + until + " UTC"
	}
	return text + strings.Join(lost, "")
}

// StrayWarning says that a process which has ended had strays, and what to do. spec is its service as it is now.
func StrayWarning(p *api.Process, strays []api.Stray, spec *api.ServiceSpec) string {
	parts := []string{string(p.Service) + ": " + Strays(p, strays)}
	if advice := api.StrayAdvice(spec, strays); advice != "" {
		parts = append(parts, advice)
	}
	if slices.ContainsFunc(strays, func(s api.Stray) bool { return s.Lost == "" }) {
		parts = append(parts, "To move the files into the volumes: "+api.RescueCommand(p.App, p.Service, p.ID))
	}
	return strings.Join(parts, ". ")
}
