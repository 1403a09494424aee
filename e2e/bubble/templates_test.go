package bubble

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"slipway/api"
)

// fetchCatalogue gives the commit "aaa…" of each repository two templates. No other commit exists.
func (r *rack) fetchCatalogue(_ context.Context, _, commit, _ string, dirs map[string]string) error {
	if commit != strings.Repeat("a", 40) {
		return errors.New("the repository has no such commit")
	}
	dir := dirs["templates/compose"]
	return errors.Join(
		os.WriteFile(dir+"/wiki.yaml", []byte("# slogan: Pages for all\nservices: {wiki: {image: wiki}}"), 0o600),
		os.WriteFile(dir+"/agent.yaml", []byte("services: {a: {image: a, volumes: [/run/docker.sock:/s]}}"), 0o600))
}

func TestCatalogues(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		ours := api.Catalogue{Name: "ours", URL: "https://git.test/ours", Commit: strings.Repeat("b", 40)}
		if err := r.PutCatalogue(r.ctx, ours); api.CodeOf(err) != api.CodeInvalid {
			r.t.Errorf("a catalogue that cannot be read: %v", err)
		}
		ours.Commit = strings.Repeat("a", 40)
		r.must(nil, r.PutCatalogue(r.ctx, ours))
		r.stopServer()
		r.startServer()
		r.types("slipway templates", "ours/wiki", "not installable: service a wants the Docker socket",
			"catalogue dokploy was not read")
		if _, err := r.Template(r.ctx, "wiki"); api.CodeOf(err) != api.CodeConflict {
			r.t.Errorf("while a catalogue is missing, a name alone gives %v", err)
		}
		r.types("slipway templates catalogues remove dokploy")
		r.types("slipway templates catalogues remove coolify")
		r.types("slipway templates info wiki", "image: wiki")
		if found, err := r.Templates(r.ctx, "pages"); err != nil || len(found.Templates) != 1 || found.Problems != nil {
			r.t.Errorf("%v, %+v", err, found)
		}
	})
}
