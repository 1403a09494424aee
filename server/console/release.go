package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// diffLine is a line of a unified diff.
type diffLine struct {
	Kind string // add, remove, place, or "" for lines that both have
	Text string
}

// diffLines splits a unified diff.
func diffLines(diff string) (out []diffLine) {
	for line := range strings.Lines(diff) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "---"), strings.HasPrefix(line, "+++"):
		case strings.HasPrefix(line, "+"):
			out = append(out, diffLine{"add", line})
		case strings.HasPrefix(line, "-"):
			out = append(out, diffLine{"remove", line})
		case strings.HasPrefix(line, "@@"):
			out = append(out, diffLine{"place", line})
		default:
			out = append(out, diffLine{"", line})
		}
	}
	return out
}

// showRelease shows a release, and what it changes compared with another one: by default with the active one.
func showRelease(l *call) (*page, error) {
	release, err := l.rack.Release(l, l.app(), l.r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	all, err := l.rack.Releases(l, l.app())
	if err != nil {
		return nil, err
	}
	app, err := l.rack.App(l, l.app())
	if err != nil {
		return nil, err
	}
	from := cmp.Or(l.query("from"), string(comparedWith(&release, all, app.Release)))
	data := map[string]any{"App": l.app(), "Release": release, "All": all, "From": from, "Deploys": l.deploys(),
		"Seen": app.Deployment}
	if from != "" {
		diff, err := l.rack.DiffReleases(l, l.app(), from, string(release.ID), false)
		if err != nil {
			return nil, err
		}
		data["Diff"], data["Lines"], data["From"] = diff, diffLines(diff.Manifest), string(diff.From)
		if data["Before"], err = l.build(diff.Builds[0]); err != nil {
			return nil, err
		}
	}
	if data["Build"], err = l.build(release.Build); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, func(r api.ReleaseInfo) bool { return r.ID == app.Release }); i >= 0 {
		data["Active"] = all[i]
		if data["Variables"], err = l.changedVariables(app.Release, release.ID); err != nil {
			return nil, err
		}
	}
	return &page{Title: fmt.Sprintf("%s v%d", l.app(), release.Number), Tab: "releases", Parts: []part{
		{ID: "release-head", Data: data}, {ID: "difference", Data: data}, {ID: "manifest", Data: data}, {ID: "release-ways",
			Side: true, Data: data},
	}}, nil
}

// comparedWith returns the active release, which a release would replace. For that one itself, or if there is none, it
// returns the one before. all has the newest first.
func comparedWith(release *api.ReleaseInfo, all []api.ReleaseInfo, active api.ReleaseID) api.ReleaseID {
	if active != "" && active != release.ID {
		return active
	}
	for i := range all {
		if all[i].Number < release.Number {
			return all[i].ID
		}
	}
	return ""
}

// build returns a build, or an empty one if the rack has it no more.
func (l *call) build(id api.BuildID) (api.BuildInfo, error) {
	if id == "" {
		return api.BuildInfo{}, nil
	}
	b, err := l.rack.Build(l, l.app(), string(id))
	if api.CodeOf(err) == api.CodeNotFound {
		return api.BuildInfo{}, nil
	}
	return b, err
}
