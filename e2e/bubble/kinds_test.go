package bubble

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/fake"
	"slipway/server/blobs/registry"
)

// withStaging runs a test whose builds put their images into the rack's registry, so that the apps shop and staging can
// be cloned and promoted. A built image answers "print CODE" with the value that code had during its build.
func withStaging(t *testing.T, test func(r *rack, code *atomic.Int64)) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.machines["n1"].engine.SetIdle(true)
		images := r.imageStore()
		var code atomic.Int64
		r.buildImage = func(app api.AppName, s api.ServiceSpec) (api.Image, error) {
			content := s.Image
			if s.Build != nil {
				content = fmt.Sprint(code.Load())
			}
			loaded, err := images.Load(r.ctx, string(app), strings.NewReader(r.imageOf(content)))
			if err != nil {
				return api.Image{}, err
			}
			for _, repo := range []string{"shop", "staging"} {
				r.machines["n1"].engine.AddImage(api.Image{Repository: repo, Digest: loaded[0].Digest}.Ref(),
					fake.Image{Program: printingCode(content), Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
			}
			return api.Image{Repository: string(app), Digest: loaded[0].Digest}, nil
		}
		test(r, &code)
	})
}

func printingCode(code string) func(context.Context, *fake.Process) int {
	return func(ctx context.Context, p *fake.Process) int {
		if slices.Contains(p.Args, "CODE") {
			fmt.Fprint(p.Stdout, code)
			return 0
		}
		return program(ctx, p)
	}
}

// parts returns the names of an app's services and resources that are ready, and of its volumes and cron jobs.
func (r *rack) parts(app api.AppName) []string {
	r.t.Helper()
	found := map[string]bool{}
	for _, p := range r.processes(app) {
		if p.Kind == api.KindService && p.Ready {
			found[string(p.Service.Resource())] = true
		}
	}
	timers, err := r.Timers(r.ctx, app)
	r.must(nil, err)
	for _, timer := range timers {
		found[string(timer.Name)] = true
	}
	if strings.Contains(r.liveManifest(app), "/uploads") {
		found["uploads"] = true
	}
	return slices.Sorted(maps.Keys(found))
}

func (r *rack) consistsOf(app api.AppName, want string) {
	r.t.Helper()
	if got := strings.Join(r.parts(app), " "); got != want {
		r.t.Fatalf("%s consists of %q, want %q; its manifest is\n%s", app, got, want, r.liveManifest(app))
	}
}

func (r *rack) runsCode(app api.AppName, want string) {
	r.t.Helper()
	if got := r.variable(app, "CODE"); got != want {
		r.t.Errorf("%s runs the code %q, want %q", app, got, want)
	}
}

func procfileApp(more string) sourceFiles {
	return sourceFiles{"Dockerfile": plainDockerfile, "Procfile": "web: serve\n" + more}
}

const promoteStaging = "slipway promote --from staging -a shop"

func TestAPromotionKeepsTheKindAndTheChangesOfAnApp(t *testing.T) {
	withStaging(t, func(r *rack, code *atomic.Int64) {
		r.deploySource("shop", procfileApp(""))
		r.types("slipway apps clone shop --name staging")
		r.types("slipway resources add postgres -a staging") // a clone has its app's source
		r.types("slipway volumes add /uploads -a shop")
		r.retype("shop", "services:\n", nightlyTimer+"services:\n  mailer: {build: ., command: mail}\n")

		code.Store(2)
		r.deploySource("staging", procfileApp("worker: work\n"))
		r.types(promoteStaging)
		r.consistsOf("shop", "cleanup database mailer uploads web worker")
		r.runsCode("shop", "2")
		b, err := r.Build(r.ctx, "shop", "")
		if err != nil || b.Images["mailer"].Digest != b.Images["web"].Digest {
			t.Errorf("the added service does not run the promoted code: %+v, %v", b.Images, err)
		}

		r.types("slipway resources add redis -a shop")
		r.deploySource("shop", procfileApp(""))
		r.consistsOf("shop", "cleanup database mailer redis uploads web")
	})
}

func TestAPromotionNamesTheChangesThatItCannotKeep(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.deploySource("shop", procfileApp("worker: work\n"))
		r.types("slipway apps clone shop --name staging")
		r.retype("shop", "services:\n", "timers:\n  cleanup: {schedule: '30 3 * * *', service: web, command: clean}\n"+
			"  report: {schedule: '30 4 * * *', service: worker, command: report}\n"+
			"services:\n  admin: {build: {path: ., target: admin}}\n")
		r.deploySource("staging", procfileApp(""))
		r.needsYes(promoteStaging, "do not work with the promoted build", "set timers.report", "set services.admin")
		r.types(promoteStaging+" --yes", "own change", "set services.admin")
		r.consistsOf("shop", "cleanup web")
		r.planNames("admin", "report", "worker")
	})
}

// TestAChangeBelongsToTheAppThatGotItFirst: staging can change what it has brought, but not what production has added.
func TestAChangeBelongsToTheAppThatGotItFirst(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.deploySource("shop", procfileApp(""))
		r.retype("shop", "services:", nightlyTimer+"services:")
		withoutDatabase := r.liveManifest("shop")
		r.types("slipway resources add postgres -a shop")
		r.types("slipway apps clone shop --name staging")
		r.accepting(func() { r.retype("shop", r.liveManifest("shop"), withoutDatabase) })
		r.retype("staging", "30 3 * * *", "0 0 1 1 *")
		r.retype("staging", "services:\n", "services:\n  mailer: {build: ., command: mail slowly}\n")
		r.types(promoteStaging)
		r.consistsOf("shop", "cleanup mailer web")

		r.retype("staging", "mail slowly", "mail quickly")
		r.types(promoteStaging)
		r.manifestHas("shop", "mail quickly", "30 3 * * *")
	})
}

func TestAPromotedImageKeepsTheChangesOfAnApp(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.types("slipway deploy --image app:1 --port 3000 -a shop")
		r.types("slipway apps clone shop --name staging")
		r.retype("shop", "services:", nightlyTimer+"services:")
		r.types("slipway resources add postgres -a shop")
		for _, image := range []string{"app:2", "app:3"} {
			r.types("slipway deploy --image " + image + " -a staging")
			r.types(promoteStaging)
			r.consistsOf("shop", "cleanup database web")
			r.runsCode("shop", image)
		}
		r.types("slipway volumes add /uploads -a shop")
	})
}

func TestAFirstPromotionKeepsWhatWasAddedBefore(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		r.deploySource("staging", procfileApp(""))
		r.must(r.CreateApp(r.ctx, "shop"))
		r.types("slipway resources add postgres -a shop")
		r.types(promoteStaging)
		r.consistsOf("shop", "database web")
		r.deploySource("staging", procfileApp("worker: work\n"))
		r.types(promoteStaging)
		r.consistsOf("shop", "database web worker")
	})
}

func TestACloneAndAPromotionKeepTheNameOfTheFile(t *testing.T) {
	withStaging(t, func(r *rack, _ *atomic.Int64) {
		dir := sourceFiles{"Dockerfile": plainDockerfile, "compose.prod.yaml": "services: {web: {build: .}}\n"}.dir(r)
		r.types("slipway deploy " + dir + " -m compose.prod.yaml -a shop")
		r.types("slipway apps clone shop --name staging")
		r.types(promoteStaging)
		for _, app := range []api.AppName{"staging", "shop"} {
			if known, err := r.Manifest(r.ctx, app); err != nil || known.File != "compose.prod.yaml" {
				t.Errorf("the manifest of %s is in %q, %v", app, known.File, err)
			}
		}
	})
}

func TestTheRackChoosesThePreviousReleaseAfterAnUndelete(t *testing.T) {
	withStaging(t, func(r *rack, code *atomic.Int64) {
		r.deploySource("shop", procfileApp(""))
		r.fails(api.CodeConflict, "no other release")(r.Rollback(r.ctx, "shop", ""))
		code.Store(2)
		r.deploySource("shop", procfileApp("worker: work\n"))
		r.remove("shop")
		r.restartServer()
		r.types("slipway apps undelete shop")
		_, err := r.tries("slipway deploy " + procfileApp("release: release-fails\n").dir(r) + " -a shop")
		r.refused(err, "before-promote")

		d, err := r.Rollback(r.ctx, "shop", "")
		r.must(nil, err)
		succeeded(r, r.end("shop", d.ID))
		r.runsCode("shop", "0")
		r.types("slipway rollback -a shop", "Rolling back to v2")
		r.runsCode("shop", "2")
	})
}

func TestAVariableAfterAFailedDeploymentGetsTheLiveBuild(t *testing.T) {
	withStaging(t, func(r *rack, code *atomic.Int64) {
		r.deploySource("shop", procfileApp(""))
		code.Store(2)
		_, err := r.tries("slipway deploy " + procfileApp("release: release-fails\n").dir(r) + " -a shop")
		r.refused(err, "before-promote")
		for _, value := range []string{"red", "blue"} {
			out, err := r.tries("slipway env set COLOUR=" + value + " -a shop")
			r.must(nil, err)
			_, advice, _ := strings.Cut(out, "Deploy it with: ")
			r.types(strings.Split(advice, "\n")[0])
			r.runsCode("shop", "0")
			if got := r.variable("shop", "COLOUR"); got != value {
				t.Errorf("the colour is %q, want %q", got, value)
			}
		}
	})
}

// planNames checks that the newest deployment of shop has a line in its plan for each of some changed parts.
func (r *rack) planNames(parts ...string) {
	r.t.Helper()
	lines := r.lastDeployment().Plan.Lines()
	for _, part := range parts {
		named := func(line api.PlanLine) bool { return line.Action != api.PlanKeep && strings.Contains(line.Name, part) }
		if !slices.ContainsFunc(lines, named) {
			r.t.Errorf("the plan does not name %s: %+v", part, lines)
		}
	}
}

// imageStore opens the files of the server's registry.
func (r *rack) imageStore() *registry.Registry {
	images, err := registry.New(registry.Config{
		Root: filepath.Join(r.dir, "server", "registry"), Logger: slog.New(slog.DiscardHandler), HTTPSecret: "unused",
		Authorize: func(_, _, _, _ string) error { return api.Errorf(api.CodeDenied, "it serves no requests") },
	})
	r.must(nil, err)
	return images
}
