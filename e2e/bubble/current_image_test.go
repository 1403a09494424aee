package bubble

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/server"
	"slipway/server/calls"
)

// imageEntrance is one way to make the rack run an image that a tag names.
type imageEntrance struct {
	name  string
	calls string // the rows of the table that it exercises
	// prepare may be nil. enter is called several times, with a new number. It need not wait, and its build may fail.
	prepare func(x *pullingRack)
	enter   func(x *pullingRack, n int)
	// told returns what the user learns without reading the build's log; nil means the plan of the deployment.
	told func(x *pullingRack) string
	// keeps means that it must not follow the tag, because the user has asked for something else than new code.
	keeps bool
	// slow means that each use takes a day, so that only the mirror that is behind is tested.
	slow bool
	// newApp means that each use creates an app, which has no image yet that the mirror's could replace.
	newApp bool
}

const taggedApp = "services:\n  web: {image: app, port: 3000}\n"

// TestCurrentImageAtEveryEntrance: whoever asks for the image of a tag gets the one that its own registry has now, or is
// told that only the mirror answered, or gets an error. All other changes keep the image that the app runs.
func TestCurrentImageAtEveryEntrance(t *testing.T) {
	need.Time(t)
	entrances := slices.Concat(deployingEntrances(), gitImageEntrances(), fetchingEntrances(), keepingEntrances())
	checkImageCalls(t, entrances)
	for _, e := range entrances {
		t.Run(e.name, func(t *testing.T) {
			withRealPulls(t, func(x *pullingRack) {
				old, current := x.outside.push(x.rack), x.outside.push(x.rack)
				x.outside.with(func() { x.outside.current, x.outside.mirrored = old, old })
				if e.prepare != nil {
					e.prepare(x)
				}
				x.builds()
				x.outside.with(func() { x.outside.current = current })
				if e.keeps {
					x.keepsItsImage(e)
					return
				}
				x.outside.with(func() { x.outside.down = true })
				if !e.slow {
					x.failsWithoutAMirror(e)
				}
				x.types(x.applyCommand("settings: {registry_mirrors: {docker.io: " + mirrorHost + "}}"))
				if !e.slow {
					x.gets(e, 2, old, true)
				}
				x.outside.with(func() { x.outside.down, x.outside.downloads = false, 0 })
				x.gets(e, 3, current, false)
			})
		})
	}
}

// TestNoEntranceGoesBackToAMirrorsImage: an app runs the current image, its registry is down, and the mirror is behind.
func TestNoEntranceGoesBackToAMirrorsImage(t *testing.T) {
	need.Time(t)
	for _, e := range slices.Concat(deployingEntrances(), gitImageEntrances(), fetchingEntrances()) {
		if e.slow || e.newApp {
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			withRealPulls(t, func(x *pullingRack) {
				old, current := x.outside.push(x.rack), x.outside.push(x.rack)
				x.outside.with(func() { x.outside.current, x.outside.mirrored = current, old })
				e.prepare(x)
				x.builds()
				x.through(e, 1)
				x.types(x.applyCommand("settings: {registry_mirrors: {docker.io: " + mirrorHost + "}}"))
				x.outside.with(func() { x.outside.down = true })
				x.doesNotGoBack(e, old)
			})
		})
	}
}

// storedImages are the calls that could look up a tag, judging by their effect, with the reason why they do not.
var storedImages = map[string]string{
	"StartApp UndeleteApp PutSharedVariable PromoteRehearsed PromoteResources Session RunTimer RetryJob": "it runs the " +
		"digests of a stored build",
	"PromoteFrom ApproveProposal": "it copies or deploys the digests of a stored build",
	"ImportBuild":                 "the archive has the images",
	"MoveResource":                "its build keeps the images, as that of a manifest change does",
}

// checkImageCalls fails if a call is neither exercised nor excused. Only a build looks up a tag, so a call is excused if
// none of the operations that it begins can have a build.
func checkImageCalls(t *testing.T, entrances []imageEntrance) {
	listed := map[string]bool{}
	for _, e := range entrances {
		for call := range strings.FieldsSeq(e.calls) {
			listed[call] = true
		}
	}
	for names := range storedImages {
		for call := range strings.FieldsSeq(names) {
			listed[call] = true
		}
	}
	mayBuild := func(kind api.OperationKind) bool {
		return !slices.Contains([]api.OperationKind{api.OpStop, api.OpRename, api.OpRevert, api.OpMove, api.OpBackup,
			api.OpRestore, api.OpSwitch, api.OpPassword, api.OpRun, api.OpImport, api.OpDrain}, kind)
	}
	for _, c := range calls.All() {
		if !listed[c.Name] && slices.ContainsFunc(c.Effect.Begins, mayBuild) {
			t.Errorf("%s can start a build; add an entrance for it, or say in storedImages why it looks up no tag", c.Name)
		}
		delete(listed, c.Name)
	}
	for name := range listed {
		t.Errorf("the table has no call %s", name)
	}
}

// through uses an entrance, and returns the builds that follow.
func (x *pullingRack) through(e imageEntrance, n int) (ran []pulledBuild) {
	x.t.Helper()
	e.enter(x, n)
	limit := 5 * time.Minute
	if e.slow {
		limit = 48 * time.Hour
	}
	x.await("build", limit, func() bool {
		ran = x.builds()
		return len(ran) > 0
	})
	time.Sleep(time.Minute) // virtual time, for the deployment
	return append(ran, x.builds()...)
}

func (x *pullingRack) failsWithoutAMirror(e imageEntrance) {
	for _, b := range x.through(e, 1) {
		if api.CodeOf(b.err) != api.CodeUnavailable || strings.Contains(b.err.Error(), "mirror") {
			x.t.Errorf("while the registry is down, the build has %v: %v", b.images, b.err)
		}
	}
}

// doesNotGoBack checks that an app with the current image does not get the mirror's older one.
func (x *pullingRack) doesNotGoBack(e imageEntrance, old string) {
	for _, b := range x.through(e, 2) {
		if b.err != nil && !strings.Contains(b.err.Error(), "may be older") {
			x.t.Errorf("the build fails for another reason: %v", b.err)
		}
		for service, image := range b.images {
			if image.Digest == old {
				x.t.Errorf("%s went back to the mirror's image\n%s", service, b.log)
			}
		}
	}
}

// gets checks the digest of all images that an entrance pulls, and whether it warns about them.
func (x *pullingRack) gets(e imageEntrance, n int, want string, warns bool) {
	const warning = "may be out of date"
	ran := x.through(e, n)
	for _, b := range ran {
		if b.err != nil || len(b.images) == 0 || strings.Contains(b.log, warning) != warns {
			x.t.Fatalf("want images, and a warning: %t; the build has %v: %v\n%s", warns, b.images, b.err, b.log)
		}
		for service, image := range b.images {
			if image.Digest != want {
				x.t.Errorf("%s has %s, want %s\n%s", service, image.Digest, want, b.log)
			}
		}
	}
	told := ran[0].log
	if e.told == nil {
		told = x.planOfLive(ran[0].app, want)
	} else if text := e.told(x); text != onlyTheLog {
		told = text
	}
	if strings.Contains(told, warning) != warns {
		x.t.Errorf("want a warning: %t; the user is told: %s", warns, told)
	}
	x.outside.with(func() {
		if x.outside.downloads > 0 && !warns {
			x.t.Errorf("%d downloads did not use the mirror", x.outside.downloads)
		}
	})
}

// onlyTheLog is what imageEntrance.told returns if the warning is nowhere but in the build's log.
const onlyTheLog = "see the log"

// planOfLive checks that an app's last deployment has succeeded with a digest, and returns its plan.
func (x *pullingRack) planOfLive(app api.AppName, want string) string {
	d, err := x.Deployment(x.ctx, app, "")
	x.must(nil, err)
	succeeded(x.rack, d)
	release, err := x.Release(x.ctx, app, string(d.Release))
	x.must(nil, err)
	b, err := x.rack.Build(x.ctx, app, string(release.Build))
	if x.must(nil, err); len(b.Images) == 0 {
		x.t.Errorf("build %s has no images", b.ID)
	}
	for service, image := range b.Images {
		if image.Digest != want {
			x.t.Errorf("%s of %s runs %s, want %s", service, app, image.Digest, want)
		}
	}
	return fmt.Sprint(d.Plan.Lines())
}

func (x *pullingRack) keepsItsImage(e imageEntrance) {
	before, err := x.rack.Build(x.ctx, "shop", "")
	x.must(nil, err)
	want := before.Images["web"].Digest
	x.outside.with(func() { x.outside.requests = 0 })
	e.enter(x, 1)
	time.Sleep(time.Minute) // virtual time, for the deployment
	apps, err := x.Apps(x.ctx)
	x.must(nil, err)
	deployments := 0
	for _, a := range apps {
		x.planOfLive(a.Name, want)
		all, err := x.Deployments(x.ctx, a.Name)
		x.must(nil, err)
		deployments += len(all)
	}
	x.outside.with(func() {
		if x.outside.requests > 0 || deployments < 2 {
			x.t.Errorf("%d requests to registries, and %d deployments", x.outside.requests, deployments)
		}
	})
}

// attempt runs a command whose build may fail. The caller notices if there was no build.
func (x *pullingRack) attempt(line string) {
	if _, err := x.tries(line); err != nil {
		x.t.Log(err)
	}
}

func (r *rack) overHTTP() httpCaller {
	c := httpCaller{rack: r, http: (&convox{r: r}).program().http, header: map[string][]string{}}
	return c.with("Authorization", "Bearer "+strings.TrimSpace(r.file(server.AdminTokenFile)))
}

func (x *pullingRack) upload(text string) api.DeployStarted {
	c := x.overHTTP()
	defer c.http.CloseIdleConnections()
	return c.start("app=shop", archiveWith(text))
}

func deploysTheImage(x *pullingRack) { x.types("slipway deploy --image app --port 3000 -a shop") }

func deployingEntrances() []imageEntrance {
	file := func(name, text string) func(*pullingRack, int) {
		return func(x *pullingRack, _ int) {
			x.attempt("slipway deploy " + sourceFiles{name: text}.dir(x.rack) + " -a shop")
		}
	}
	again := func(enter func(*pullingRack, int)) func(*pullingRack) { return func(x *pullingRack) { enter(x, 0) } }
	plain := file("slipway.yml", taggedApp)
	withInit := file("slipway.yml", "services:\n  web: {image: app, initContainer: {image: setup, command: [exit, '0']}}\n")
	const compose = "services:\n  web: {image: app, ports: ['3000:3000']}\n  side: {image: other}\n"
	withCompose := file("compose.yaml", compose)
	pasted := func(x *pullingRack, _ int) { x.submitForm("apps/shop/deploy", url.Values{"compose": {compose}}) }
	return []imageEntrance{
		{name: "deploy", calls: "CreateBuild", prepare: again(plain), enter: plain},
		{name: "init container", prepare: again(withInit), enter: withInit},
		{name: "Compose", prepare: again(withCompose), enter: withCompose},
		{name: "deploy --image", calls: "ChangeManifest", prepare: deploysTheImage,
			enter: func(x *pullingRack, _ int) { x.attempt("slipway deploy --image app -a shop") }},
		{name: "template", newApp: true, prepare: func(x *pullingRack) {
			ours := api.Catalogue{Name: "ours", URL: "https://git.test/ours", Commit: strings.Repeat("a", 40)}
			x.must(nil, x.PutCatalogue(x.ctx, ours))
		}, enter: func(x *pullingRack, n int) {
			x.attempt(fmt.Sprint("slipway apps templates install ours/wiki -y -a wiki", n))
		}},
		{name: "HTTP", calls: "Deploy", prepare: deploysTheImage, enter: func(x *pullingRack, _ int) { x.upload(taggedApp) },
			told: func(x *pullingRack) string {
				b, err := x.rack.Build(x.ctx, "shop", "")
				x.must(nil, err)
				c := x.overHTTP()
				defer c.http.CloseIdleConnections()
				return string(c.expect("WaitForDeploy", fmt.Sprintf(`{"app": "shop", "build": %q}`, b.ID), 200, ""))
			}},
		{name: "console", prepare: again(withCompose), enter: pasted},
		{name: "Convox", prepare: deploysTheImage, enter: buildsLikeConvox},
	}
}

// buildsLikeConvox builds with the Convox API, and promotes the release if there is one.
func buildsLikeConvox(x *pullingRack, _ int) {
	c := newConvox(x.rack)
	defer c.http.CloseIdleConnections()
	c.expect(ask{row: "POST /apps/{app}/objects/{key...}", path: "/apps/shop/objects/tmp/a.tgz",
		body: tgz(map[string]string{"convox.yml": taggedApp}), want: `"url":"([^"]+)"`, learn: "url"})
	c.expect(ask{row: "POST /apps/{app}/builds", path: "/apps/shop/builds", form: url.Values{"url": {"{url}"}},
		want: `"id":"(\w+)"`, learn: "build"})
	time.Sleep(time.Minute) // virtual time, for the build
	b, err := x.rack.Build(x.ctx, "shop", c.known["build"])
	if x.must(nil, err); b.Release != "" {
		c.expect(ask{row: "POST /apps/{app}/releases/{id}/promote", form: url.Values{}, want: "ok",
			path: "/apps/shop/releases/" + string(b.Release) + "/promote"})
	}
}

func gitImageEntrances() []imageEntrance {
	commit := func(n int) string { return fmt.Sprintf("%s# %d\n", taggedApp, n) }
	connect := func(x *pullingRack, app api.AppName) {
		x.must(x.CreateApp(x.ctx, app))
		x.must(x.ConnectGit(x.ctx, app, api.GitSettings{Repository: "acme/shop"}, ""))
	}
	connected := func(x *pullingRack) {
		first := x.git.push(commit(0))
		connect(x, "shop")
		x.git.becomes(first, api.RunLive, "success")
	}
	previews := func(x *pullingRack) {
		x.must(nil, x.EnablePreviews(x.ctx, "shop", api.PreviewSettings{}, nil, nil))
	}
	pushed := func(x *pullingRack) { x.git.push(commit(0)) }
	var printed string
	return []imageEntrance{
		{name: "connect", calls: "ConnectGit", newApp: true, prepare: pushed,
			enter: func(x *pullingRack, n int) { connect(x, api.AppName(fmt.Sprint("shop", n))) }},
		{name: "rack file", calls: "ApplyRack", newApp: true, prepare: pushed, enter: func(x *pullingRack, n int) {
			x.types(x.applyCommand(fmt.Sprintf("apps: {shop%d: {git: {repository: acme/shop}}}", n)))
		}},
		{name: "git deploy", calls: "DeployGit", prepare: connected,
			enter: func(x *pullingRack, _ int) { printed, _ = x.tries("slipway git deploy -a shop") },
			told:  func(*pullingRack) string { return printed }},
		{name: "poll", prepare: connected, enter: func(x *pullingRack, n int) { x.git.push(commit(n)) }},
		{name: "webhook", prepare: connected, enter: func(x *pullingRack, n int) {
			x.git.push(commit(n))
			secret := ""
			x.git.with(func() { secret = x.git.secret })
			x.git.deliver(secret, `{"repository": {"id": 1}}`, 0)
		}},
		{name: "preview", calls: "SetPreviews", prepare: connected, enter: func(x *pullingRack, n int) {
			x.git.propose(1, 1, commit(n))
			previews(x)
		}},
		{name: "fork", calls: "ApprovePreview", prepare: connected, enter: func(x *pullingRack, n int) {
			previews(x)
			head := x.git.propose(1, 2, commit(n))
			x.git.becomes(head, api.RunWaiting, "pending")
			x.must(nil, x.ApprovePreview(x.ctx, "shop", 1, head))
		}},
	}
}

// fetchingEntrances pull an image without making a release of it.
func fetchingEntrances() []imageEntrance {
	var printed string
	var output string
	inTheLog := func(*pullingRack) string { return onlyTheLog }
	return []imageEntrance{
		{name: "job", calls: "RunJob", prepare: deploysTheImage, enter: func(x *pullingRack, _ int) {
			output, _ = x.tries("slipway jobs run -a shop --image app --tasks 2 -- exit 0") // its build may fail
		}, told: func(*pullingRack) string { return output }},
		{name: "update", calls: "Propose", prepare: deploysTheImage, enter: func(x *pullingRack, _ int) {
			printed, _ = x.tries("slipway pipeline propose update -a shop") // the trial of a new image may fail
		}, told: func(*pullingRack) string { return printed }},
		{name: "nightly update", slow: true, told: inTheLog, prepare: func(x *pullingRack) {
			x.deploySource("shop", sourceFiles{"slipway.yml": taggedApp + "updates: true\n"})
		}, enter: func(*pullingRack, int) {}},
		{name: "database upgrade", calls: "UpgradeResource", told: inTheLog, prepare: func(x *pullingRack) {
			x.deploySource("shop", sourceFiles{"slipway.yml": taggedApp + "resources: {db: {type: postgres}}\n"})
		}, enter: func(x *pullingRack, _ int) { x.must(x.UpgradeResource(x.ctx, "shop", "db", "", "")) }},
	}
}

func keepingEntrances() []imageEntrance {
	command := func(line string) func(*pullingRack, int) { return func(x *pullingRack, _ int) { x.types(line) } }
	return []imageEntrance{
		{name: "manifest change", keeps: true, prepare: deploysTheImage, enter: command("slipway volumes add /data -a shop")},
		{name: "clone", calls: "BeginClone", keeps: true, prepare: func(x *pullingRack) {
			x.must(x.CreateApp(x.ctx, "shop"))
			x.deployImages("shop", taggedApp, "web") // a clone needs images in the real registry
		},
			enter: command("slipway apps clone shop --name staging")},
		{name: "variables", calls: "SetEnv Promote Rollback", keeps: true, prepare: deploysTheImage,
			enter: func(x *pullingRack, _ int) {
				succeeded(x.rack, x.set("shop", map[string]string{"A": "1"}))
				x.types("slipway rollback -a shop")
			}},
	}
}
