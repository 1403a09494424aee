package releases

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// No release goes live without a protection that its manifest asks for. Earlier versions of the rack allowed that, so
// an app that already runs without one can still be restarted, rolled back and given other variables. It has a
// trouble until a new build corrects the manifest.

// checkExposures refuses a draft that would lack a protection which the app does not lack already.
func (mk *Maker) checkExposures(v *state.View, r Draft, m *manifest.Manifest) error {
	all := m.Exposures()
	a, exists := v.App(r.App)
	if len(all) == 0 || exists && isSealedOff(a) {
		return nil
	}
	live := activeRelease(v, r.App)
	known := []*api.Release{live, r.repeats}
	if exists {
		target, _ := Target(v, a)
		known = append(known, target)
	}
	fresh, err := mk.withoutThoseOf(known, all)
	if err != nil || !r.Lenient {
		return firstError(err, fresh)
	}
	// A lenient draft can wait for its variables, and CheckDeployable keeps it from going live without them. But it
	// must not take away a value that the live release has.
	var values map[string]string
	if live != nil {
		values, err = mk.Values(live)
	}
	_, stored := v.Build(r.Build)
	return firstError(err, slices.DeleteFunc(fresh, func(e manifest.Exposure) bool {
		if e.Variable == "" {
			return stored
		}
		return values[e.Variable] == ""
	}))
}

// checkKnownExposures refuses to deploy a release that lacks a protection, unless the live release lacks it too, or
// the same build has been deployed without it.
func (mk *Maker) checkKnownExposures(r *api.Release, all []manifest.Exposure) error {
	if len(all) == 0 {
		return nil
	}
	v := mk.cfg.Store.View()
	var known []*api.Release
	if a, ok := v.App(r.App); ok && isSealedOff(a) {
		return nil
	} else if ok {
		known = slices.DeleteFunc(deployedTo(v, a), func(d *api.Release) bool {
			return d.ID != a.Release && d.Build != r.Build
		})
	}
	fresh, err := mk.withoutThoseOf(known, all)
	if err = firstError(err, fresh); err != nil {
		return fmt.Errorf("release %s cannot be deployed: %w", r.ID, err)
	}
	return nil
}

// isSealedOff reports whether no client can reach an app, whatever its manifest says.
func isSealedOff(a *api.App) bool {
	return a.Trial || a.Preview != nil && a.Preview.Stage == api.PreviewUnmasked
}

// withoutThoseOf returns the exposures that none of some releases has. A release may be nil.
func (mk *Maker) withoutThoseOf(releases []*api.Release, all []manifest.Exposure) ([]manifest.Exposure, error) {
	all = slices.Clone(all)
	for _, r := range releases {
		if r == nil || r.Manifest == "" {
			continue
		}
		read, err := mk.Summarize(r)
		if err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(e manifest.Exposure) bool { return slices.ContainsFunc(read.Exposures, e.Same) })
	}
	return all, nil
}

// firstError returns err, or else the refusal for some exposures.
func firstError(err error, exposures []manifest.Exposure) error {
	if err != nil {
		return err
	}
	return manifest.Refuse(exposures)
}

// keepOpenPorts leaves the balancers and host ports of an older build open, if they were built without the lists of
// their service. They may have clients that the lists do not admit, and a changed variable must not cut those off.
func keepOpenPorts(specs, built []api.ServiceSpec) {
	for i := range specs {
		s := &specs[i]
		was := specNamed(built, s.Name)
		if was == nil {
			continue
		}
		if len(was.Whitelist)+len(was.Denylist) > 0 && len(was.HostPortAccess) == 0 {
			s.HostPortAccess = nil
		}
		s.Balancers = slices.Clone(s.Balancers)
		for j, b := range s.Balancers {
			if len(was.Whitelist) > 0 && isOpen(was, b) && slices.Equal(b.Whitelist, s.Whitelist) {
				s.Balancers[j].Whitelist = nil
			}
		}
	}
}

// isOpen reports whether a service has a balancer on the port of b that admits everyone.
func isOpen(s *api.ServiceSpec, b api.Balancer) bool {
	return slices.ContainsFunc(s.Balancers, func(own api.Balancer) bool {
		return own.Port == b.Port && own.Protocol == b.Protocol && len(own.Whitelist) == 0
	})
}

// specNamed returns the service with a name; nil if there is none.
func specNamed(specs []api.ServiceSpec, name api.ServiceName) *api.ServiceSpec {
	if i := slices.IndexFunc(specs, func(s api.ServiceSpec) bool { return s.Name == name }); i >= 0 {
		return &specs[i]
	}
	return nil
}

// unenforced lists the protections that a manifest has now, and that the services which were made from it lack.
func unenforced(m *manifest.Manifest, made []api.ServiceSpec) (missing []string) {
	for i := range m.Services {
		wants := &m.Services[i].Spec
		has := specNamed(made, wants.Name)
		if has == nil {
			continue
		}
		if len(wants.Whitelist) > 0 && len(has.Whitelist) == 0 || len(wants.Denylist) > 0 && len(has.Denylist) == 0 ||
			hasForwardAuth(wants) && !hasForwardAuth(has) {
			missing = append(missing, fmt.Sprintf("service %s ignores the annotations that restrict access", has.Name))
		}
		if len(wants.HostPortAccess) > 0 && len(has.HostPorts) > 0 && len(has.HostPortAccess) == 0 {
			missing = append(missing, fmt.Sprintf("the host ports of service %s admit everyone; the next build gives them "+
				"the service's address lists, unless they have a whitelist", has.Name))
		}
		for _, b := range wants.Balancers {
			if len(b.Whitelist) > 0 && isOpen(has, b) {
				missing = append(missing, fmt.Sprintf("balancer %s admits everyone; the next build restricts it, unless it "+
					"has whitelist: [0.0.0.0/0, \"::/0\"]", b.Name))
			}
		}
	}
	return slices.Compact(missing)
}

// Unprotected lists the protections that a release lacks although its manifest asks for them.
func (mk *Maker) Unprotected(r *api.Release) (missing []string, err error) {
	if r.Manifest == "" {
		return nil, nil
	}
	read, err := mk.Summarize(r)
	if err != nil {
		return nil, err
	}
	for _, e := range read.Exposures {
		missing = append(missing, e.String())
	}
	return append(missing, read.Unenforced...), nil
}
