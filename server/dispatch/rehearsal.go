package dispatch

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines"
	"slipway/manifest"
)

// rehearse keeps a process of a rehearsal from the real data. The host names of the app's databases become the
// addresses of their copies. Their passwords become that of the copies, so a process that has a name in its image is
// refused there. What outlives the process is mounted read-only.
func rehearse(a *api.Assignment, p *api.Process, passwords map[api.ResourceName]string) error {
	password := a.Env[api.RehearsalPassword]
	if password == "" {
		return api.Errorf(api.CodeInternal, "process %s of a rehearsal has no password for the copies", p.ID)
	}
	delete(a.Env, api.RehearsalPassword)
	redirect := func(text string) string {
		for _, real := range passwords {
			if real != "" {
				text = strings.ReplaceAll(text, real, password)
			}
		}
		return api.ReplaceResourceHosts(withPlainBuckets(text, p.App), p.App, func(k api.ServiceKey) string {
			if k.App != p.App {
				return ""
			}
			for service, host := range p.Run.Rehearsal.Hosts {
				if service.Reads() == k.Service && p.Run.Rehearsal.Hosts[k.Service] == "" { // a copy has no standbys
					return host
				}
			}
			return p.Run.Rehearsal.Hosts[k.Service]
		})
	}
	a.Env = mapValues(a.Env, redirect)
	a.Configs, a.Secrets = mapValues(a.Configs, redirect), mapValues(a.Secrets, redirect)
	redirectAll := func(words []string) []string {
		words = slices.Clone(words)
		for i := range words {
			words[i] = redirect(words[i])
		}
		return words
	}
	a.Command, a.Moments = redirectAll(a.Command), mapValues(a.Moments, redirectAll)
	a.Env["SLIPWAY_REHEARSAL"] = "true"
	if flag := engines.Of(a.Spec.Resource).Tools().LocksFlag; flag != "" {
		a.Command = append(a.Command, flag)
	}
	if afterFiles := engines.Of(a.Spec.Resource).Archive.AfterFiles; p.Run.Rehearsal.Files && afterFiles != nil {
		a.Command = afterFiles(a.Command)
	}
	readOnly(&a.Spec)
	if p.Rehearses() != api.RehearsesHook {
		a.Spec.Grace = verifyGrace
	}
	return nil
}

// bucketName matches the name of a bucket in the rack, but not as a part of a longer name.
var bucketName = pattern.New(`(^|[^\w.-])` + regexp.QuoteMeta(api.BucketName) + `($|[^\w.-])`)

// withPlainBuckets replaces the public addresses of the buckets of an app by those of their servers, and their names.
func withPlainBuckets(text string, app api.AppName) string {
	if strings.Contains(text, "https://resource-") {
		public := regexp.MustCompile(`https://(resource-[a-z0-9-]+)\.` + string(app) + `\.[a-z0-9.-]+(:\d+)?`)
		text = public.ReplaceAllString(text, fmt.Sprint("http://$1:", manifest.BucketPort))
	}
	return bucketName.ReplaceAllString(text, "${1}"+api.PlainBucketName+"${2}")
}

// mapValues returns a copy of a map in which change has replaced each value.
func mapValues[K comparable, V any](m map[K]V, change func(V) V) map[K]V {
	m = maps.Clone(m)
	for k, v := range m {
		m[k] = change(v)
	}
	return m
}

// readOnly makes the volumes of a service read-only, and its directories on NFS servers. It does not change what the
// spec shares with the state.
func readOnly(spec *api.ServiceSpec) {
	spec.Volumes = slices.Clone(spec.Volumes)
	for i, v := range spec.Volumes {
		spec.Volumes[i].ReadOnly = v.ReadOnly || v.Kept()
	}
	shares := func(mounts []api.Mount) []api.Mount {
		mounts = slices.Clone(mounts)
		for i, m := range mounts {
			mounts[i].ReadOnly = m.ReadOnly || m.Share != "" || m.Volume != ""
		}
		return mounts
	}
	spec.Mounts = shares(spec.Mounts)
	if spec.InitContainer != nil {
		own := *spec.InitContainer
		own.Mounts, spec.InitContainer = shares(own.Mounts), &own
	}
}
