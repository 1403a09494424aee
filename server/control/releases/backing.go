package releases

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// options adds the options with which this rack reads manifests.
func (s Releases) options(o manifest.Options) manifest.Options {
	o.AllowPrivileged, o.CheckHostPaths = s.Cfg.AllowPrivileged, true
	if s.Cfg.Store.View().Format() < resourcesFormat {
		o.Outside = Outside(nil)
	}
	o.Steady = s.Cfg.Store.View().Format() < loadFormat
	o.Plain = s.Cfg.Store.View().Format() < filesFormat
	o.Awake = s.Cfg.Store.View().Format() < sleepFormat
	o.Inward = s.Cfg.Store.View().Format() < state.FormatBalancers
	o.Unwatched = s.Cfg.Store.View().Format() < state.FormatVolumes
	_, o.AWS = s.Cfg.Store.View().Cloud()
	return o
}

// Outside returns a function that reports whether a resource is not among services: it has no image, or no process.
func Outside(services []api.ServiceSpec) func(api.ResourceName) bool {
	return func(name api.ResourceName) bool {
		return !slices.ContainsFunc(services, func(s api.ServiceSpec) bool {
			return s.Name == name.Service() && s.Resource != ""
		})
	}
}

// passwords returns the passwords of an app's resources: those of its newest release, also for resources that are not
// in the manifest now, and new ones for new resources.
func (s Releases) passwords(app api.AppName, text string, o manifest.Options) (map[api.ResourceName]string, error) {
	all := map[api.ResourceName]string{}
	if newest, ok := NewestRelease(s.Cfg.Store.View(), app); ok {
		secrets, err := s.Secrets.Release(newest)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, secrets.Resources)
	}
	o.SkipRequired = true
	m, err := manifest.Load(text, o)
	if err != nil {
		return all, nil // the next one who reads it gets the error
	}
	for _, r := range m.Resources {
		if r.Service != nil && all[r.Name] == "" {
			all[r.Name] = cmp.Or(passwordOf(all, r.Name.Service()), NewPassword())
		}
	}
	return all, nil
}

// pinResourceImages keeps the image of a resource as long as its image name stays the same. Otherwise a moved tag would
// restart the database, perhaps with another collation. To get a new version, change the manifest.
func pinResourceImages(
	v *state.View, b *api.Build, images map[api.ServiceName]api.Image,
) map[api.ServiceName]api.Image {
	images = maps.Clone(images)
	for i := range b.Services {
		spec := &b.Services[i]
		if spec.Resource == "" {
			continue
		}
		before, then := LastDeployed(v, b.App, spec.Name)
		if before == nil || then.Image != spec.Image {
			continue
		}
		if build, ok := v.Build(before.Build); ok && build.Images[spec.Name].Digest != "" {
			images[spec.Name] = build.Images[spec.Name]
		}
	}
	return images
}

// resourcesFormat is the first format that supports resources. Older servers cannot read their services.
const resourcesFormat = 3

// loadFormat is the first format in which the scale of a service can follow its load.
const loadFormat = 4

// sleepFormat is the first format in which a service may have no copy until somebody needs it, has targets that are
// queries, and has metrics of its own.
const sleepFormat = 7

// filesFormat is the first format in which processes get files, and run commands beside the main one. Older nodes
// would ignore these.
const filesFormat = 5

// passwordOf returns the password that the data of a service has, or "" if there is none. A resource that was written
// with _ and is now written with - has the same data.
func passwordOf(all map[api.ResourceName]string, service api.ServiceName) string {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name.Service() == service {
			return all[name]
		}
	}
	return ""
}

// NewPassword returns 128 random bits as characters that need no escaping in a URL.
func NewPassword() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// LastDeployed returns the last recorded release that was deployed successfully with a resource, and the spec of the
// resource in it. It returns nil if there is none.
func LastDeployed(v *state.View, app api.AppName, name api.ServiceName) (*api.Release, *api.ServiceSpec) {
	for d := range v.Deployments(app) {
		if spec, ok := v.Spec(d.Release, name); ok && spec.Resource != "" && d.Status == api.DeploySucceeded {
			r, _ := v.Release(d.Release)
			return r, spec
		}
	}
	return nil, nil
}
