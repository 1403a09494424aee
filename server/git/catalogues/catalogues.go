// Package catalogues fetches the templates of a catalogue from git, and keeps them on the disk of this server. A commit
// never changes, so nothing expires.
package catalogues

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/server/panics"
	"slipway/source/templates"
)

// Fetch is githosts.FetchPublic.
type Fetch func(ctx context.Context, url, commit, work string, dirs map[string]string) error

// failureKept is for how long a catalogue that could not be fetched is not asked for again.
const failureKept = 30 * time.Second

// Store has the catalogues that were read.
type Store struct {
	// Dir has their files. Version is that of the program, since another one may find more to be installable.
	Dir, Version string
	Fetch        Fetch

	fetches singleflight.Group
	mu      sync.Mutex
	read    map[string]result // the last of each name
}

type result struct {
	of        api.Catalogue
	templates []api.Template
	err       error
	at        time.Time
}

// Templates returns those of a catalogue, which the caller must not change. A fetch goes on if ctx ends.
func (s *Store) Templates(ctx context.Context, c api.Catalogue) ([]api.Template, error) {
	s.mu.Lock()
	known := s.read[c.Name]
	s.mu.Unlock()
	if known.of == c && (known.err == nil || time.Since(known.at) < failureKept) {
		return known.templates, known.err
	}
	done := s.fetches.DoChan(fmt.Sprint(c), func() (any, error) {
		var all []api.Template
		err := panics.Catch(ctx, func() (err error) { // DoChan would raise a panic again where nobody can recover it
			all, err = s.load(context.WithoutCancel(ctx), c)
			return err
		})
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.read == nil {
			s.read = map[string]result{}
		}
		s.read[c.Name] = result{c, all, err, time.Now()}
		return all, err
	})
	select {
	case r := <-done:
		return r.Val.([]api.Template), r.Err
	case <-ctx.Done():
		return nil, api.Errorf(api.CodeUnavailable, "the rack is still fetching it; try again in a minute")
	}
}

// load reads a catalogue from the disk, or else fetches it. The disk has the last version of each name.
func (s *Store) load(ctx context.Context, c api.Catalogue) ([]api.Template, error) {
	var kept struct {
		Key       string
		Templates []api.Template
	}
	file, key := filepath.Join(s.Dir, c.Name+".json"), fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, c, s.Version)))
	if doc, err := os.ReadFile(file); err == nil && json.Unmarshal(doc, &kept) == nil && kept.Key == key {
		return kept.Templates, nil
	}
	all, err := s.fetch(ctx, c, filepath.Join(s.Dir, "fetch-"+key))
	if err != nil {
		return nil, err
	}
	kept.Key, kept.Templates = key, all
	doc, _ := json.Marshal(kept) // it has only texts
	return all, durable.WriteFile(file, doc)
}

func (s *Store) fetch(ctx context.Context, c api.Catalogue, work string) (all []api.Template, err error) {
	defer os.RemoveAll(work)
	err = errors.Join(os.RemoveAll(work), os.MkdirAll(filepath.Join(work, "git"), 0o700))
	dirs := map[string]string{}
	for format, dir := range templates.Dirs() {
		dirs[dir] = filepath.Join(work, string(format))
		err = errors.Join(err, os.Mkdir(dirs[dir], 0o700))
	}
	if err == nil {
		err = s.Fetch(ctx, c.URL, c.Commit, filepath.Join(work, "git"), dirs)
	}
	for _, format := range []api.TemplateFormat{api.Dokploy, api.Coolify} {
		if err == nil && len(all) == 0 { // the fetch has refused links that lead out
			all, err = templates.Read(c.Name, format, os.DirFS(filepath.Join(work, string(format))))
		}
	}
	if err == nil && len(all) == 0 {
		err = api.Errorf(api.CodeInvalid, "the commit has no templates in blueprints/ or templates/compose/")
	}
	return all, err
}
