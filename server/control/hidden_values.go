package control

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// Values that are written into a manifest may be secrets, so they are shown only to those who can read variables.

// shownManifest returns a manifest of an app as the caller may see it.
func (s *Server) shownManifest(ctx context.Context, app api.AppName, text string) string {
	if s.cfg.Callers.CanExec(ctx, app) {
		return text
	}
	return manifest.HideValues(text)
}

// shownManifestInfo is shownManifest for all versions of an app's manifest.
func (s *Server) shownManifestInfo(ctx context.Context, app api.AppName, info api.ManifestInfo) api.ManifestInfo {
	if s.cfg.Callers.CanExec(ctx, app) {
		return info
	}
	info.Text, info.Original = manifest.HideValues(info.Text), manifest.HideValues(info.Original)
	if info.Held != nil {
		held := *info.Held
		held.Manifest, held.Derived = manifest.HideValues(held.Manifest), manifest.HideValues(held.Derived)
		held.Changes, held.Edits = nil, nil
		info.Held = &held
	}
	return info
}

// hiddenDiff returns the difference of a proposal without the values in its manifests. The stored text cannot be
// filtered, so it is made again; it is left out if a manifest is gone.
func hiddenDiff(v *state.View, p *api.Proposal) *api.ReleaseDiff {
	diff := *p.Diff
	diff.Manifest, diff.Services = "", hiddenFields(diff.Services)
	from, deployed := v.Release(diff.From)
	if !deployed {
		from = &api.Release{}
	}
	if b, ok := v.Build(p.Build); ok && p.Diff.Manifest != "" && (deployed || diff.From == "") {
		diff.Manifest = releases.DiffText(manifest.HideValues(from.Manifest), manifest.HideValues(b.Manifest))
	}
	return &diff
}

// hiddenFields returns the differences of services without build arguments and password hashes.
func hiddenFields(services []api.ServiceDiff) []api.ServiceDiff {
	services = slices.Clone(services)
	for i := range services {
		fields := slices.Clone(services[i].Fields)
		for j, f := range fields {
			if f.Name == "build.args" || f.Name == "http.logins" {
				fields[j] = api.ValueDiff{Name: f.Name, Change: f.Change}
			}
		}
		services[i].Fields = fields
	}
	return services
}
