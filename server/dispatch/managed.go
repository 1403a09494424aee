package dispatch

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/manifest/links"
	"slipway/raftstore/state"
)

// openRelease decrypts the secrets of a release. The environment of a service gets the variables of the resources that
// AWS holds for it, because their addresses are known only now, and the values that it only refers to.
func openRelease(
	v *state.View, a *api.App, r *api.Release, spec *api.ServiceSpec, mailless bool, open secrets,
) (api.ReleaseSecrets, error) {
	secret, err := open.Release(r)
	if mailless {
		secret = withoutMail(secret, spec.Name)
	}
	held := valuesOf(v, a)
	if err != nil || r.Managed == nil && held == nil {
		return secret, err
	}
	values, err := open.Values(held)
	if err != nil {
		return secret, err
	}
	mine := secret.Services[spec.Name]
	env := links.Resolve(mine.Env, spec.Resources, secret.Env, values)
	secret.Env = links.Resolve(secret.Env, nil, nil, values)
	for _, link := range spec.Resources {
		name, variables := links.Read(link)
		held, asked := v.Managed(a, r.ID, api.ResourceName(name))
		if !asked || !held.Usable() {
			continue
		}
		password, err := open.Managed(held)
		if err != nil {
			return secret, err
		}
		if held.Imported() { // before 0.3, a manifest with import got a new database
			password = cmp.Or(secret.Imports[held.Name], password)
		}
		kind, _ := managed.KindOf(held.Type, "")
		links.Fill(env, variables[:1], kind.URL(held.Address, password)) // the first is that of the URL
		links.Fill(env, variables, kind.Parts(held.Address, password))
	}
	mine.Env = env
	services := map[api.ServiceName]api.ServiceSecrets{spec.Name: mine}
	for name, others := range secret.Services {
		if name != spec.Name {
			services[name] = others
		}
	}
	secret.Services = services
	return secret, nil
}

// withShares puts the addresses of file systems that AWS holds for the app into the directories of a service, where
// the manifest has the name of the resource as the server. A preview mounts no server, even if a release that version
// 0.3 has made names one.
func withShares(v *state.View, a *api.App, release api.ReleaseID, spec api.ServiceSpec) api.ServiceSpec {
	in := func(mounts []api.Mount) []api.Mount {
		out := slices.Clone(mounts)
		for i, m := range out {
			if a.Preview != nil {
				out[i].Share = ""
				continue
			}
			name, dir, _ := strings.Cut(m.Share, ":")
			held, asked := v.Managed(a, release, api.ResourceName(name))
			if !asked || !held.Usable() {
				continue
			}
			if at, err := url.Parse(held.Address); err == nil && at.Scheme == "nfs" {
				out[i].Share = at.Hostname() + ":" + dir
			}
		}
		return out
	}
	spec.Mounts = in(spec.Mounts)
	if spec.InitContainer != nil {
		own := *spec.InitContainer
		own.Mounts, spec.InitContainer = in(own.Mounts), &own
	}
	return spec
}

// valuesOf returns what AWS has told about the references of an app; nil if it has none.
func valuesOf(v *state.View, a *api.App) *state.CloudValues {
	if c, ok := v.Cloud(); ok {
		return c.ValuesOf(a.Name, a.Created)
	}
	return nil
}

// specOf returns the spec and the image of a process. No release describes a process with the client programs of a
// resource that AWS holds; only its image is in the build.
func specOf(v *state.View, b *api.Build, p *api.Process) (*api.ServiceSpec, api.Image, error) {
	if spec, ok := v.Spec(p.Release, p.Service); ok {
		return spec, b.Images[p.Service], nil
	}
	image, ok := b.Images[p.Service+api.ClientImage]
	if !ok || p.Kind != api.KindRun {
		return nil, image, api.NotFound("service", string(p.Service), nil)
	}
	client := &api.ServiceSpec{Name: p.Service, Grace: clientGrace, Internal: true, Scale: api.Scale{Ask: p.Ask}}
	return client, image, nil
}

// clientGrace is the grace period of such a process: its session is over.
const clientGrace = time.Second
