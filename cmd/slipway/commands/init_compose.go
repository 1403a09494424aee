package commands

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"slipway/cmd/slipway/shell"
	"slipway/manifest"
	"slipway/source"
	"slipway/source/detect"
)

// initFromCompose writes the manifest that deploy would make of the Compose files of a directory. done is false if
// they have only the databases of an app that is built from the source, or if they are refused.
func (s CLI) initFromCompose(ctx context.Context, r source.Request) (done bool, err error) {
	dir := r.Dir
	r.WritesManifest = true
	m, err := s.read(ctx, r)
	if err == nil && m.Compose.OnlyDatabases {
		return false, nil
	}
	if err == nil {
		err = m.Check()
	}
	if err != nil {
		return false, err
	}
	if settings := m.DebugSettings(dir); len(settings) > 0 && r.IsFirst() && !r.Development {
		return false, fmt.Errorf("%w: %s or its env file sets %s, which can show visitors the source code and secrets; "+
			"change it there, or keep it with: slipway init --compose", source.ErrExposed, m.Name, strings.Join(settings, " "))
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return true, shell.Usage("%w", err)
	}
	defer root.Close()
	name := manifest.FileNames()[0]
	if err := create(root, name, manifest.SchemaLine+m.Text); err != nil {
		return true, fmt.Errorf("write %s: %w", name, err)
	}
	doc := written{Wrote: []string{name}, Kept: []string{}, Checks: append([]string{}, m.Compose.Notes...)}
	for _, service := range m.Compose.Services {
		doc.Decisions = append(doc.Decisions, detect.Decision{What: service, From: m.Name})
	}
	if set := slices.Sorted(maps.Keys(m.Compose.Set)); len(set) > 0 {
		how := "deploy once with: slipway deploy -m " + m.Name
		if len(m.Compose.Files) > 1 { // -m would read only one of them
			how = "move it out of the directory, run slipway deploy once, and move it back"
		}
		doc.Checks = append(doc.Checks, fmt.Sprintf("%s has no values for %s. To give them to the app, %s", name,
			strings.Join(set, ", "), how))
	}
	writeSchema(root, &doc)
	doc.Checks = append(doc.Checks, detect.Review(root.FS(), source.GitFacts(ctx, s.Shell, dir), m.Name, m.Text)...)
	return true, s.Print(doc, func() error { return s.printWritten(doc) })
}
