package manifest

import (
	"maps"
	"slices"

	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// The env files of a Compose project become variables of the app, and can refer to addresses that only the rack knows.
// So for a service that runs as under Docker, these references are also replaced inside the values of variables.

var addressReference = pattern.New(`\$\{SERVICE_(URL|HOST)(_\w+)?\}`)

// hasAddress reports whether a variable's value has an address to fill in for the service that is being read.
func (l *loader) hasAddress(value string) bool {
	return l.values.root.Get("services", l.values.service, "docker") != nil && addressReference.MatchString(value)
}

// withAddresses returns the value of one of the app's variables with the addresses filled in.
func (l *loader) withAddresses(variable, value string) string {
	if !l.hasAddress(value) {
		return value
	}
	filled, unfilled := l.replaceAddresses(value)
	at := nodeGap{l.values.root.Get("services", l.values.service), variable}
	if unfilled != "" && !l.values.reported[at] {
		l.values.reported[at] = true
		w := l.Warn(at.n, "service %s: the address in %s is not filled in, because it names no service with a URL",
			tree.Short(l.values.service), tree.Short(variable))
		w.Hint("write ${SERVICE_URL_NAME}, where NAME is a service that has one")
		w.Refuse()
		l.values.unaddressed = values.With(l.values.unaddressed, variable, problemOf(*w))
	}
	return filled
}

// replaceAddresses fills in the addresses in a value. It also returns a reference that had to stay, if there is one.
func (l *loader) replaceAddresses(value string) (filled, unfilled string) {
	filled = addressReference.ReplaceAllStringFunc(value, func(reference string) string {
		if address, ok := l.addressOrOnly(reference[2 : len(reference)-1]); ok {
			return address
		}
		unfilled = reference
		return reference
	})
	return filled, unfilled
}

// addressOrOnly returns the address that a variable names. A service without one of its own gets the only address of
// the app, because a worker often shares the env file of the site.
func (l *loader) addressOrOnly(name string) (string, bool) {
	service, part := l.addressNamed(name)
	if part != "" && name == "SERVICE_"+part && l.urlOf(service) == "" {
		service = l.onlyPublicService()
	}
	return l.address(service, part)
}

// CheckAddresses returns a *Problems if a variable refers to an address that cannot be filled in, so that a process
// would get the reference as text. It passes over the variables for which accepted returns true.
func (m *Manifest) CheckAddresses(accepted func(variable string) bool) error {
	refused := &Problems{}
	for _, variable := range slices.Sorted(maps.Keys(m.unaddressed)) {
		if !accepted(variable) {
			p := m.unaddressed[variable]
			p.Line = 0 // the mistake is in the variable, not in the manifest
			refused.List = append(refused.List, p)
		}
	}
	if len(refused.List) == 0 {
		return nil
	}
	return refused
}

// onlyPublicService returns the service that has a URL; "" unless there is exactly one.
func (l *loader) onlyPublicService() (name string) {
	for _, f := range l.values.root.Get("services").Entries() {
		if l.urlOf(f.Name) == "" {
			continue
		}
		if name != "" {
			return ""
		}
		name = f.Name
	}
	return name
}

// fillAddresses fills in the addresses in the variables that a service gets from the app unchanged.
func (l *loader) fillAddresses(s *Service) {
	if s.node.Get("docker") == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		if value := s.Env[name]; value == l.env[name] {
			s.Env[name] = l.withAddresses(name, value)
		}
	}
}
