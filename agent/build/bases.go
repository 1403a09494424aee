package build

import (
	"slices"
	"strings"

	"github.com/distribution/reference"

	"slipway/api"
)

// contextPrefix begins the frontend attributes that replace an image of a Dockerfile: BuildKit's named contexts.
const contextPrefix = "context:"

// basesOf returns the services whose images a build uses, by the names under which the engine looks for them.
func basesOf(service *api.ServiceSpec) (map[string]api.ServiceName, error) {
	all := map[string]api.ServiceName{}
	for _, base := range service.Build.Images {
		named, err := reference.ParseNormalizedNamed(base.Name)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "service %s: build.images: %q: %w", service.Name, base.Name, err)
		}
		all[strings.TrimSuffix(reference.FamiliarString(named), ":latest")] = base.Service
	}
	return all, nil
}

// basesFirst orders builds so that each comes after those whose images it uses.
func basesFirst(builds []*plan) (ordered []*plan, err error) {
	built := map[api.ServiceName]bool{}
	ready := func(p *plan) bool {
		for _, service := range p.bases {
			if !built[service] {
				return false
			}
		}
		return true
	}
	for waiting := slices.Clone(builds); len(waiting) > 0; {
		i := slices.IndexFunc(waiting, ready)
		if i < 0 {
			return nil, api.Errorf(api.CodeInvalid,
				"service %s: build.images leads to a service that is not built, or in a circle", joinNames(waiting[0].services))
		}
		for _, service := range waiting[i].services {
			built[service] = true
		}
		ordered = append(ordered, waiting[i])
		waiting = slices.Delete(waiting, i, i+1)
	}
	return ordered, nil
}
