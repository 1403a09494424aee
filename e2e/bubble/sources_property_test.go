package bubble

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// TestAnAppIsItsSourcePlusTheUsersChanges: after any sequence of source edits, changes, failures and rollbacks, an app
// equals a new one that gets the final source and the user's changes. Data goes out of use only if the plan says so.
func TestAnAppIsItsSourcePlusTheUsersChanges(t *testing.T) {
	for seed := range need.Size[uint64](2, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inBubble(t, []string{"n1"}, func(r *rack) {
				r.machines["n1"].engine.SetIdle(true)
				r.ctx = client.WithConsent(r.ctx, api.ConsentAll) // the sources drop data on purpose
				h := &sourceHistory{rack: r, random: rand.New(rand.NewPCG(seed, 0))}
				h.editSource()
				for range 14 {
					before := h.dataInUse()
					h.step()
					h.checkPlan(before)
				}
				h.compareWithNewApp("first")
				h.editSource() // this shows what the rack has stored
				h.compareWithNewApp("second")
			})
		})
	}
}

// sourceHistory is the model: what the app shop should consist of now, and in each release that was live.
type sourceHistory struct {
	*rack
	random *rand.Rand
	now    sourceVersion
	live   []sourceVersion
}

type sourceVersion struct {
	release api.ReleaseID
	files   sourceFiles
	changes []int // indexes of userChanges
}

var userChanges = []func(r *rack, app api.AppName){
	func(r *rack, app api.AppName) { r.types("slipway resources add postgres -a " + string(app)) },
	func(r *rack, app api.AppName) { r.types("slipway volumes add /uploads -a " + string(app)) },
	func(r *rack, app api.AppName) { r.retype(app, "services:", nightlyTimer+"services:") },
	func(r *rack, app api.AppName) { r.retype(app, "  web:\n", "  web:\n    scale: {memory: 300} # mine\n") },
}

func (h *sourceHistory) randomSource() sourceFiles {
	maybe := func(text string) string { return strings.Repeat(text, h.random.IntN(2)) }
	files := sourceFiles{
		"Dockerfile": plainDockerfile + maybe("VOLUME /data\n"),
		"Procfile":   "web: serve\n" + maybe("worker: work"+maybe(" faster")+"\n") + maybe("release: release-succeeds\n"),
		"app.json":   `{"addons": [` + maybe(`"heroku-postgresql"`) + `]}`,
	}
	if h.random.IntN(2) == 0 {
		files["docker-compose.yml"] = "services: {db: {image: postgres}}\n"
	}
	return files
}

func (h *sourceHistory) editSource() {
	h.now.files = h.randomSource()
	h.deploySource("shop", h.now.files)
	h.wentLive()
}

func (h *sourceHistory) wentLive() {
	info, err := h.App(h.ctx, "shop")
	h.must(nil, err)
	h.now.release = info.Release
	h.live = append(h.live, h.now)
}

func (h *sourceHistory) step() {
	change, earlier := h.random.IntN(len(userChanges)), h.live[h.random.IntN(len(h.live))]
	switch n := h.random.IntN(10); {
	case n < 3 && !slices.Contains(h.now.changes, change):
		userChanges[change](h.rack, "shop")
		h.now.changes = append(slices.Clip(h.now.changes), change)
		h.wentLive()
	case n == 3: // the deployment of a source fails
		files := h.randomSource()
		files["Procfile"] = "web: serve\nbroken: work\nrelease: release-fails\n"
		_, err := h.tries("slipway deploy " + files.dir(h.rack) + " -a shop")
		h.refused(err, "before-promote")
	case n == 4: // the build of a change fails
		_, err := h.tries("slipway deploy --image " + brokenImage + " -a shop")
		h.refused(err, "RUN false")
	case n == 5: // a source is built, and never deployed
		h.types("slipway build " + h.randomSource().dir(h.rack) + " -a shop")
	case n == 6 && earlier.release != h.now.release:
		h.rollBackTo(earlier)
	default:
		h.editSource()
	}
}

// rollBackTo checks that a rollback keeps the data. Then the user removes what the earlier release did not have.
func (h *sourceHistory) rollBackTo(earlier sourceVersion) {
	before := h.dataInUse()
	h.types("slipway rollback " + string(earlier.release) + " -a shop")
	for _, name := range before {
		if !slices.Contains(h.dataInUse(), name) {
			h.t.Errorf("the rollback has taken %s out of use:\n%s", name, h.liveManifest("shop"))
		}
	}
	old, err := h.Release(h.ctx, "shop", string(earlier.release))
	h.must(nil, err)
	if kept := h.liveManifest("shop"); kept != old.Manifest {
		h.retype("shop", kept, old.Manifest)
	}
	h.now = earlier
	h.wentLive()
}

type parsedManifest struct {
	Services, Resources map[string]map[string]any
	Rest                map[string]any `yaml:",inline"`
}

// liveApp returns the live manifest as the rack reads it, with its lists sorted.
func (h *sourceHistory) liveApp(app api.AppName) (doc parsedManifest) {
	h.must(nil, yaml.Unmarshal([]byte(h.liveManifest(app)), &doc))
	for _, service := range doc.Services {
		for _, value := range service {
			if list, ok := value.([]any); ok {
				slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
			}
		}
	}
	return doc
}

func (h *sourceHistory) compareWithNewApp(app api.AppName) {
	h.deploySource(string(app), h.now.files)
	for _, change := range h.now.changes {
		userChanges[change](h.rack, app)
	}
	if !reflect.DeepEqual(h.liveApp("shop"), h.liveApp(app)) {
		h.t.Errorf("the app has\n%s\nand a new one has\n%s", h.liveManifest("shop"), h.liveManifest(app))
	}
}

// dataInUse returns the names of the resources and the paths of the volumes that are live.
func (h *sourceHistory) dataInUse() []string {
	doc := h.liveApp("shop")
	data := slices.Collect(maps.Keys(doc.Resources))
	volumes, _ := doc.Services["web"]["volumes"].([]any)
	for _, volume := range volumes {
		data = append(data, path.Base(fmt.Sprint(volume)))
	}
	return data
}

// checkPlan checks that the newest deployment's plan names all the data that has gone out of use.
func (h *sourceHistory) checkPlan(before []string) {
	d, err := h.Deployment(h.ctx, "shop", "")
	h.must(nil, err)
	for _, name := range before {
		named := func(data api.PlannedData) bool {
			return slices.Contains(strings.Fields(data.Name), name) || strings.Contains(data.Name, "/"+name)
		}
		if !slices.Contains(h.dataInUse(), name) && !slices.ContainsFunc(d.Plan.Detached(), named) {
			h.t.Errorf("%s has gone out of use, and the plan was %+v", name, d.Plan)
		}
	}
}
