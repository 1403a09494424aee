package control

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// releaseNotes returns what a release asks for but does not get. A release that cannot be read has no notes: the error
// is shown where it is refused.
func (s *Server) releaseNotes(r *api.Release) ([]string, error) {
	if r.Manifest == "" {
		return nil, nil
	}
	read, err := s.summarize(r)
	if err != nil {
		return nil, err
	}
	v := s.cfg.Store.View()
	ofCopy, err := s.copyNotes(v, r)
	if err != nil {
		return nil, err
	}
	return slices.Concat(read.Notes, renameNotes(v, r), upgradeNotes(v, r), ofCopy, s.unkeptVolumes(r),
		s.overlayNotes(r), s.riskNotes(v, r)), nil
}

// deployNotes is releaseNotes for somebody who is about to deploy the release. It also asks databases.
func (s *Server) deployNotes(ctx context.Context, r *api.Release) ([]string, error) {
	notes, err := s.releaseNotes(r)
	return append(notes, s.switchNotes(ctx, s.cfg.Store.View(), r)...), err
}

// checkLinks refuses a release with a service that uses a resource but gets no address for it, because the service
// could not find its database. If the active release has the same problem, the service evidently does not need the
// resource.
func (s *Server) checkLinks(v *state.View, a *api.App, r *api.Release) error {
	read, err := s.summarize(r)
	if err != nil {
		return err
	}
	if err := checkKeepsResources(v, a, r, read.Given); err != nil {
		return err
	}
	return s.checkLinked(v, a, read.Unlinked, fmt.Sprintf("release %s (v%d) was not deployed", r.ID, r.Number))
}

// checkLinked is checkLinks for what a manifest has unlinked. The error begins with result.
func (s *Server) checkLinked(v *state.View, a *api.App, unlinked []string, result string) error {
	if len(unlinked) == 0 {
		return nil
	}
	lacking := slices.Clone(unlinked)
	if active, ok := v.Release(a.Release); ok {
		before, err := s.summarize(active)
		if err != nil {
			return err
		}
		lacking = slices.DeleteFunc(lacking, func(one string) bool { return slices.Contains(before.Unlinked, one) })
	}
	if len(lacking) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"%s: %s; if the service does not need the resource, remove it from the service in the manifest",
		result, strings.Join(lacking, "; "))
}

// buildNotes returns the last lines for the log of a build. An imported build has no log.
func (s *Server) buildNotes(ctx context.Context, b *api.Build) ([]api.LogLine, error) {
	if b.Process == "" {
		return nil, nil
	}
	texts, err := s.notesOfBuild(ctx, b)
	if err != nil {
		return nil, err
	}
	var lines []api.LogLine
	for _, text := range texts {
		lines = append(lines,
			api.LogLine{At: s.cfg.Now(), App: b.App, Process: b.Process, Stream: "system", Text: "note: " + text})
	}
	return lines, nil
}

// notesOfBuild returns the notes for the release of a build, or for its manifest if it has no release.
func (s *Server) notesOfBuild(ctx context.Context, b *api.Build) ([]string, error) {
	if r, ok := s.cfg.Store.View().Release(b.Release); ok {
		return s.deployNotes(ctx, r)
	}
	secrets, err := s.secrets.Build(b)
	if err != nil {
		return nil, err
	}
	o := s.options(manifest.Options{Env: secrets.Env, SkipRequired: true, Files: secrets.Files, Places: b.Places})
	o.AllowPrivileged = true
	m, err := manifest.Load(b.Manifest, o)
	if err != nil {
		return nil, nil // it was refused for that
	}
	return notesOf(m), nil
}
