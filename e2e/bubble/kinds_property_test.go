package bubble

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// TestEverydayChangesWorkAlikeForAllKindsOfApps makes the same random changes to an app with a manifest file, one with
// a Compose file, and one with neither. After each change, all three must run what one model says. Whatever goes away
// or runs for the first time must be in the plan of the deployment.
func TestEverydayChangesWorkAlikeForAllKindsOfApps(t *testing.T) {
	need.Time(t)
	for seed := range need.Size[uint64](2, 30) {
		for _, kind := range appKinds {
			t.Run(fmt.Sprint("seed ", seed, " with ", kind.name), func(t *testing.T) {
				withStaging(t, func(r *rack, code *atomic.Int64) {
					e := &everyday{rack: r, kind: kind, code: code, random: rand.New(rand.NewPCG(seed, 0))}
					e.deployCode("shop")
					e.check()
					for _, change := range e.sequence() {
						change(e)
						e.check()
					}
				})
			})
		}
	}
}

// appModel is what the app shop should run.
type appModel struct {
	code                                 int64
	build                                int // tells builds apart, as the rack does when it rolls back
	colour                               string
	volume, database, worker, cron, hook bool
}

// parts is rack.parts for the model.
func (m appModel) parts() []string {
	return strings.Fields(when(m.cron, "cleanup") + when(m.database, " database") + when(m.volume, " uploads") + " web" +
		when(m.worker, " worker"))
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// appKind is a way to describe an app. If held is set, its files cannot have the volume, the database or the cron job.
type appKind struct {
	name  string
	held  bool
	files func(appModel) sourceFiles
}

var appKinds = []appKind{
	{name: "a manifest", files: func(m appModel) sourceFiles {
		return sourceFiles{"slipway.yml": "environment: ['*']\n" + when(m.cron, nightlyTimer) +
			when(m.database, "resources: {database: {type: postgres}}\n") +
			"services:\n  web:\n    build: .\n    port: 3000\n" + when(m.database, "    resources: [database]\n") +
			when(m.volume, "    volumes: [/uploads]\n") + when(m.hook, "    hooks: {before-promote: release-succeeds}\n") +
			when(m.worker, "  worker: {build: ., command: work}\n")}
	}},
	{name: "a Compose file", files: func(m appModel) sourceFiles {
		return sourceFiles{"compose.yaml": "services:\n  web:\n    build: .\n    ports: ['80:3000']\n" +
			when(m.volume, "    volumes: ['uploads:/uploads']\n") + "    x-slipway:\n      environment: ['*']\n" +
			when(m.database, "      resources: [database]\n") +
			when(m.hook, "      hooks: {before-promote: release-succeeds}\n") +
			when(m.worker, "  worker: {build: ., command: work}\n") + when(m.volume, "volumes: {uploads: {}}\n") +
			"x-slipway:\n  open: true\n" + when(m.cron, "  "+nightlyTimer) +
			when(m.database, "  resources: {database: {type: postgres}}\n")}
	}},
	{name: "neither", held: true, files: func(m appModel) sourceFiles {
		return procfileApp(when(m.worker, "worker: work\n") + when(m.hook, "release: release-succeeds\n"))
	}},
}

// everyday changes the app shop as its developer would.
type everyday struct {
	*rack
	kind    appKind
	random  *rand.Rand
	code    *atomic.Int64
	now     appModel
	live    []appModel // oldest first
	staging bool
}

// sequence returns each change once or twice in a random order, and ends with a promotion and a deployment.
func (e *everyday) sequence() []func(*everyday) {
	all := []func(*everyday){
		(*everyday).addVolume, (*everyday).addDatabase, (*everyday).addCronJob, (*everyday).toggleWorker,
		(*everyday).toggleHook, (*everyday).setVariable, (*everyday).deployShop, (*everyday).clone, (*everyday).promoteCode,
		(*everyday).rollBack, (*everyday).undelete,
	}
	for range 4 {
		all = append(all, all[e.random.IntN(len(all))])
	}
	e.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return append(all, (*everyday).promoteCode, (*everyday).deployShop)
}

func (e *everyday) deployFiles(app string) {
	files := e.kind.files(e.now)
	files["Dockerfile"], files["code"] = plainDockerfile, fmt.Sprint(e.now.code)
	e.code.Store(e.now.code)
	e.now.build = len(e.live)
	e.deploySource(app, files)
}

func (e *everyday) deployCode(app string) {
	e.now.code = 1 + e.random.Int64N(1<<40)
	e.deployFiles(app)
}

// add adds a part in the app's files, or else in the rack.
func (e *everyday) add(has *bool, inRack func()) {
	if *has {
		return
	}
	*has, e.now.build = true, len(e.live)
	if !e.kind.held {
		e.deployFiles("shop")
		return
	}
	e.code.Store(e.now.code) // the rack builds the live source again
	inRack()
}

func (e *everyday) addVolume() {
	e.add(&e.now.volume, func() { e.types("slipway volumes add /uploads -a shop") })
}

func (e *everyday) addDatabase() {
	e.add(&e.now.database, func() { e.types("slipway resources add postgres -a shop") })
}

func (e *everyday) addCronJob() {
	e.add(&e.now.cron, func() { e.retype("shop", "services:", nightlyTimer+"services:") })
}

func (e *everyday) toggleWorker() {
	e.now.worker = !e.now.worker
	e.deployShop()
}

func (e *everyday) toggleHook() {
	e.now.hook = !e.now.hook
	e.deployShop()
}

func (e *everyday) deployShop() { e.deployCode("shop") }

func (e *everyday) setVariable() {
	e.now.colour = fmt.Sprint("colour", len(e.live))
	e.types("slipway env set COLOUR=" + e.now.colour + " --promote -a shop")
}

func (e *everyday) clone() {
	if e.staging {
		e.remove("staging")
	}
	e.staging = true
	e.types("slipway apps clone shop --name staging")
	e.runs("staging")
}

// promoteCode deploys new code to staging, where it may gain or lose the worker, and promotes it.
func (e *everyday) promoteCode() {
	if !e.staging {
		e.clone()
	}
	e.now.worker = e.random.IntN(2) == 0
	e.deployCode("staging")
	e.types(promoteStaging)
}

// rollBack lets the rack choose the release. The app keeps its data, and the developer goes on with the other files of
// that release.
func (e *everyday) rollBack() {
	for _, earlier := range slices.Backward(e.live) {
		if earlier.build != e.now.build || earlier.colour != e.now.colour {
			e.types("slipway rollback -a shop")
			earlier.volume, earlier.database = e.now.volume, e.now.database
			e.now = earlier
			return
		}
	}
}

func (e *everyday) undelete() {
	e.remove("shop")
	e.types("slipway apps undelete shop")
}

// runs checks that an app runs what the model says.
func (e *everyday) runs(app api.AppName) {
	e.t.Helper()
	e.consistsOf(app, strings.Join(e.now.parts(), " "))
	e.runsCode(app, fmt.Sprint(e.now.code))
	colour, url := e.variable(app, "COLOUR"), e.variable(app, "DATABASE_URL")
	hook := strings.Contains(e.liveManifest(app), "release-succeeds")
	if colour != e.now.colour || (url != "") != e.now.database || hook != e.now.hook {
		e.t.Fatalf("%s has the colour %q, the database %q and a hook: %v; want %+v", app, colour, url, hook, e.now)
	}
}

// check compares shop with the model, and the plan of its last deployment with what has changed.
func (e *everyday) check() {
	e.t.Helper()
	e.runs("shop")
	var before appModel
	if len(e.live) > 0 {
		before = e.live[len(e.live)-1]
	}
	changed := slices.DeleteFunc(append(before.parts(), e.now.parts()...), func(part string) bool {
		return slices.Contains(before.parts(), part) == slices.Contains(e.now.parts(), part)
	})
	d := e.lastDeployment()
	if before.hook != e.now.hook && e.hookRan(d) {
		changed = append(changed, string(api.HookBefore))
	}
	e.planNames(changed...)
	e.live = append(e.live, e.now)
}

// hookRan reports whether a deployment has started a process that is not a copy of a service.
func (e *everyday) hookRan(d api.Deployment) bool {
	all, err := e.Processes(e.ctx, client.ProcessFilter{App: "shop", All: true})
	e.must(nil, err)
	return slices.ContainsFunc(all, func(p api.ProcessInfo) bool {
		return p.Release == d.Release && strings.Contains(p.Command, "release-succeeds")
	})
}
