package bases

import (
	"strings"

	"slipway/api"
)

const prefix = "image:"

// Base is the image of a service, as the build of another one uses it.
type Base struct {
	Name    string // in the Dockerfile
	Service api.ServiceName
}

// Arg returns the entry of api.BuildSpec.Args.
func (b Base) Arg() string { return prefix + b.Name + "=" + string(b.Service) }

// Of returns the bases of a build, which may be nil.
func Of(build *api.BuildSpec) (all []Base) {
	if build == nil {
		return nil
	}
	for _, arg := range build.Args {
		pair, marked := strings.CutPrefix(arg, prefix)
		if name, service, ok := strings.Cut(pair, "="); marked && ok {
			all = append(all, Base{name, api.ServiceName(service)})
		}
	}
	return all
}
