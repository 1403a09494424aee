package control

import (
	"slipway/api"
)

// buildNotes returns the last lines for the log of a build. An imported build has no log.
func (s *Server) buildNotes(b *api.Build) ([]api.LogLine, error) {
	if b.Process == "" {
		return nil, nil
	}
	texts, err := s.notesOfBuild(b)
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
func (s *Server) notesOfBuild(b *api.Build) ([]string, error) {
	if r, ok := s.cfg.Store.View().Release(b.Release); ok {
		return s.releases.Notes(r)
	}
	return s.releases.ManifestNotes(b)
}
