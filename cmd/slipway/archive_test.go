package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/api"
	"slipway/cmd/slipway/archive"
)

// TestArchiveIsReadAsWritten: the archive of an app is read exactly as it was written.
func TestArchiveIsReadAsWritten(t *testing.T) {
	env := map[string]string{"A": "1", "SPACES": "  two ", "EQUALS": "a=b", "LINES": "one\ntwo\r\n", "EMPTY": "", "HASH": "#x"}
	build := ociBuild(t, "services: {web: {build: .}}", map[string]v1.Image{"web": fileImage(t, "web")})
	for name, a := range map[string]archive.Contents{
		"whole":    {App: archive.ExportedApp{Name: "shop", Release: "R1", Locked: true}, Env: env},
		"no build": {App: archive.ExportedApp{Name: "shop", Release: "R1"}, Env: env},
		"new":      {App: archive.ExportedApp{Name: "shop"}, Env: map[string]string{}},
	} {
		var b bytes.Buffer
		send := func(w io.Writer) error { _, err := w.Write(build); return err }
		if name != "whole" {
			send = nil
		}
		if err := a.Write(&b, send); err != nil {
			t.Fatal(err)
		}
		var got archive.Contents
		if err := got.Read(&b); err != nil || !got.App.Found {
			t.Errorf("%s: %v", name, err)
		}
		if !maps.Equal(got.Env, a.Env) || got.App.Name != "shop" || got.App.Locked != a.App.Locked || (got.Build.ID == exportedID) != (send != nil) {
			t.Errorf("%s: %+v became %+v", name, a, got)
		}
	}
}

// TestErrorPagesMoveWithTheirBuild: error pages that are files of the source are in the archive of a build, and so in an
// imported one and in a copy of the app.
func TestErrorPagesMoveWithTheirBuild(t *testing.T) {
	c := newCLI(t)
	dir := c.write("shop/Dockerfile", "FROM base\n")
	c.write("shop/away.html", "<h1>Back soon</h1>")
	c.write("shop/slipway.yml", "services:\n  web:\n    build: .\n    port: 3000\n    http:\n      errors:\n        502: away.html\n        503: Sorry\n")
	c.must("deploy", dir, "-a", "shop")
	c.must("builds", "export", "-a", "shop", "-f", c.dir+"/build.tgz")
	c.must("apps", "create", "imported")
	c.must("builds", "import", "-a", "imported", "-f", c.dir+"/build.tgz")
	c.must("apps", "clone", "shop", "--name", "copy")
	want := []api.ErrorPage{{Status: "502", File: "away.html", Text: "<h1>Back soon</h1>"}, {Status: "503", Text: "Sorry"}}
	for _, app := range []api.AppName{"shop", "imported", "copy"} {
		releases := slices.Collect(c.store.View().Releases(app))
		if len(releases) == 0 {
			t.Fatalf("%s has no release", app)
		}
		if got := releases[0].Services[0].HTTP.Errors; !slices.Equal(got, want) {
			t.Errorf("%s has the pages %+v", app, got)
		}
	}
}

// FuzzArchive reads arbitrary bytes as an archive, or as a file in one.
func FuzzArchive(f *testing.F) {
	f.Add("app.json", []byte(`{"name":"shop","parameters":{"A":"b"},"multiline":{"A":"b\nc"}}`))
	f.Add("env", []byte("A=1\n# comment\n\nB=two\r\n"))
	f.Add("build.tgz", tgz(f, "build.json", buildJSON("services: {}")))
	f.Add("./resources/../resources/db.tgz", []byte("dump"))
	f.Add("", tgz(f, "app.json", "{}"))
	f.Fuzz(func(t *testing.T, name string, content []byte) {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		w := tar.NewWriter(z)
		if name == "" { // the archive itself
			b.Write(content)
		} else if err := archive.AddEntry(w, name, int64(len(content)), bytes.NewReader(content)); err != nil {
			return // no name of a file
		} else if w.Close() != nil || z.Close() != nil {
			t.Fatal("no archive")
		}
		var a archive.Contents
		if err := a.Read(&b); err == nil && a.Env == nil {
			t.Errorf("%q: no environment", name)
		}
	})
}
