package bubble

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/source"
)

const (
	plainDockerfile       = "FROM busybox\nEXPOSE 3000\nCMD serve\n"
	composeForDevelopment = "services:\n  db:\n    image: postgres:15\n    environment: {POSTGRES_PASSWORD: postgres}\n" +
		"    ports: [\"5432:5432\"]\n"
)

// sourceFiles are the files of a source, by name.
type sourceFiles map[string]string

// dir writes the files into a new directory.
func (files sourceFiles) dir(r *rack) string {
	dir := r.t.TempDir()
	for name, text := range files {
		r.must(nil, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}

// commit returns the files as the forge takes them.
func (files sourceFiles) commit() string { return string(pb.Marshal(files)) }

// deploySource deploys files with the CLI, which must print some texts.
func (r *rack) deploySource(app string, files sourceFiles, texts ...string) {
	r.t.Helper()
	r.types("slipway deploy "+files.dir(r)+" -a "+app, texts...)
}

func (r *rack) liveManifest(app api.AppName) string {
	r.t.Helper()
	info, err := r.App(r.ctx, app)
	r.must(nil, err)
	release, err := r.Release(r.ctx, app, string(info.Release))
	r.must(nil, err)
	return release.Manifest
}

func (r *rack) manifestHas(app api.AppName, parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		r.mentions("the manifest of "+string(app), r.liveManifest(app), part)
	}
}

func (r *rack) held(app api.AppName) *api.Held {
	r.t.Helper()
	known, err := r.Manifest(r.ctx, app)
	if err != nil || known.Held == nil {
		r.t.Fatalf("the rack holds no manifest for %s: %+v, %v", app, known, err)
	}
	return known.Held
}

// retype replaces a part of the held manifest, as a user does in the console's editor.
func (r *rack) retype(app api.AppName, old, with string) {
	r.t.Helper()
	held := r.held(app)
	r.must(r.ReplaceManifest(r.ctx, app, held.Revision, strings.Replace(held.Manifest, old, with, 1)))
	r.types("slipway apps wait " + string(app))
}

// deployAsVersion04 starts to deploy a held manifest as the CLI of version 0.4 does.
func (r *rack) deployAsVersion04(app api.AppName, held api.Held) (api.BuildInfo, error) {
	r.t.Helper()
	dir, m := sourceFiles{"Dockerfile": plainDockerfile}.dir(r), source.ManifestFile{Name: "slipway.yml", Text: held.Manifest}
	digest, err := source.Send(r.ctx, &source.Silent{}, r.Client, app, dir, m, nil)
	r.must(nil, err)
	held.Derived, held.Edits = "", nil
	return r.CreateBuild(r.ctx, app, client.Build{Source: digest, Manifest: m.Text, ManifestFile: m.Name, Held: &held,
		Options: api.BuildOptions{Promote: true}})
}

const nightlyTimer = "timers: {cleanup: {schedule: '30 3 * * *', service: web, command: clean}}\n"

func TestPushesFollowTheSourceAndKeepItsKind(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		files := sourceFiles{"Dockerfile": plainDockerfile, "Procfile": "web: serve\n"}
		first := f.push(files.commit())
		r.must(r.CreateApp(r.ctx, "shop"))
		r.must(r.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: "acme/shop"}, ""))
		f.becomes(first, api.RunLive, "success")
		r.types("slipway resources add postgres -a shop")
		r.retype("shop", "services:", nightlyTimer+"services:")

		files["Procfile"] += "worker: work\nrelease: release-succeeds\n"
		files["docker-compose.yml"] = composeForDevelopment + "  mail: {image: mailpit}\n"
		f.becomes(f.push(files.commit()), api.RunLive, "success")
		r.types("slipway ps -a shop", "web", "worker", "database")
		r.manifestHas("shop", "before-promote", "cleanup")
		r.types("slipway builds info -a shop", "docker-compose.yml is not deployed", "nothing for: the service mail")

		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{Max: 1}, nil, nil))
		files["Procfile"] += "mailer: mail\n"
		f.becomes(f.propose(1, 1, files.commit()), api.RunLive, "success")
		r.manifestHas("shop-pr-1", "mailer", "cleanup", "postgres")
		if strings.Contains(r.held("shop").Manifest, "mailer") {
			t.Error("a pull request has changed the manifest of its app")
		}
	})
}

func TestARollbackRestoresWhatAFileReplaced(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		files := sourceFiles{"Dockerfile": plainDockerfile}
		r.deploySource("shop", files)
		r.types("slipway resources add postgres -a shop")
		r.types("slipway volumes add /data -a shop")
		r.retype("shop", "services:", nightlyTimer+"services:")
		withFile := sourceFiles{"Dockerfile": plainDockerfile, "slipway.yml": "services: {web: {build: ., port: 3000}}"}
		r.types("slipway deploy --yes -a shop "+withFile.dir(r),
			"lacks its resource database, timer cleanup, volume /data of web", "slipway init")
		r.restartServer()
		r.types("slipway rollback -a shop")

		files["Procfile"] = "web: serve\nworker: work\n"
		r.deploySource("shop", files)
		dir := files.dir(r)
		r.types("slipway init "+dir+" -a shop", "set timers.cleanup")
		r.types("slipway deploy " + dir + " -a shop")
		r.manifestHas("shop", "worker", "cleanup", "postgres", "/data")
	})
}

func TestACloneHasTheChangesOfItsApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		files := sourceFiles{"Dockerfile": plainDockerfile}
		r.deploySource("shop", files)
		r.types("slipway volumes add /data -a shop")
		r.deployImages("shop", r.held("shop").Manifest, "web") // a clone needs real images
		r.types("slipway apps clone shop --name staging")
		files["Procfile"] = "web: serve\nworker: work\n"
		r.deploySource("staging", files)
		r.types("slipway rollback -a staging")
		r.deploySource("staging", files)
		r.manifestHas("staging", "worker", "/data")
	})
}

func TestAnAppOfVersion04BeginsToFollowItsSource(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		files := sourceFiles{"Dockerfile": plainDockerfile}
		m, err := source.Read(r.ctx, &source.Silent{}, source.Request{Dir: files.dir(r)})
		r.must(nil, err)
		r.must(r.CreateApp(r.ctx, "shop"))
		r.must(r.deployAsVersion04("shop", *m.Held))
		r.types("slipway apps wait shop")
		r.types("slipway resources add postgres -a shop")
		r.retype("shop", "services:", nightlyTimer+"services:")

		files["Procfile"] = "web: serve\nworker: work\n"
		r.deploySource("shop", files, "kept as your changes", "set timers.cleanup")
		r.fails(api.CodeConflict, "update the CLI")(r.deployAsVersion04("shop", *r.held("shop")))
		stale := *r.held("shop") // as any CLI has it that read the manifest before the rack derived it
		stale.Revision--
		r.fails(api.CodeConflict, "has changed the manifest")(r.deployAsVersion04("shop", stale))
		r.manifestHas("shop", "worker", "cleanup", "postgres")
		files["Procfile"] = "web: serve\nmailer: mail\n"
		r.deploySource("shop", files, "no longer asks for service worker")
		r.manifestHas("shop", "mailer", "cleanup", "postgres")
	})
}
