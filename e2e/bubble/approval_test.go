package bubble

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/gitserver"
	"slipway/e2e/issuer"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/fake"
	"slipway/server/calls"
)

// gated is a rack on which the deployer dev tries to get a change into production without a second person. The
// embedded client is an admin's. Each commit of the forge claims to be ann's.
type gated struct {
	*rack
	forge    *forge
	dev, bob *client.Client
	secret   string // of dev
	// first is the release that production ran before the one that it runs at the start.
	first api.ReleaseID
	// deployments is how many production had when it got its gate.
	deployments int
}

const production api.AppName = "production"

func withGated(t *testing.T, test func(g *gated)) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		g := &gated{rack: r, forge: r.newForge("acme/*"), bob: r.person("bob", api.RoleDeployer)}
		defer g.forge.stop()
		_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "dev", Role: api.RoleDeployer})
		r.must(nil, err)
		g.secret, g.dev = secret, r.withSecret(secret)
		defer g.dev.Close()
		r.must(r.CreateApp(r.ctx, production))
		test(g)
	})
}

func edition(n int) string { return bare(1, fmt.Sprintf("    command: serve %d\n", n)) }

// gate makes production wait for approvals.
func (g *gated) gate() {
	g.must(nil, g.SetPipeline(g.ctx, production, api.Pipeline{Approval: true}))
	all, err := g.Deployments(g.ctx, production)
	g.must(nil, err)
	g.deployments = len(all)
}

// live deploys three versions to production, and then sets its gate.
func (g *gated) live() {
	g.first = g.deploy(production, edition(1)).Release
	succeeded(g.rack, g.deploy(production, edition(2)))
	succeeded(g.rack, g.deploy(production, edition(3)))
	g.gate()
}

// settle gives the rack the time to build, deploy and poll.
func (g *gated) settle() { time.Sleep(90 * time.Second) } // virtual time

func (g *gated) builds(by *client.Client, app api.AppName, text string, promote bool) api.BuildInfo {
	g.t.Helper()
	b, err := by.CreateBuild(g.ctx, app, client.Build{Manifest: text, Options: api.BuildOptions{Promote: promote}})
	g.must(nil, err)
	g.settle()
	b, err = by.Build(g.ctx, app, string(b.ID))
	g.must(nil, err)
	return b
}

func (g *gated) sets(by *client.Client, name, value string) api.ReleaseID {
	g.t.Helper()
	r, err := by.SetEnv(g.ctx, production, client.EnvChange{Set: map[string]string{name: value}})
	g.must(nil, err)
	return r.ID
}

func (g *gated) connects(by *client.Client, app api.AppName, s api.GitSettings) {
	g.t.Helper()
	s.Repository = "acme/shop"
	g.must(by.ConnectGit(g.ctx, app, s, ""))
	g.settle()
}

// follows makes production run the branch main, which somebody connects before the gate is set.
func (g *gated) follows(by *client.Client) {
	g.pushes("main", edition(1))
	g.connects(by, production, api.GitSettings{})
	g.gate()
}

func (g *gated) pushes(branch, text string) {
	commit := g.forge.commit(text)
	g.forge.with(func() { g.forge.heads["1/"+branch] = commit })
	g.settle()
}

// held checks that a call has ended in a proposal.
func (g *gated) held(_ any, err error) {
	g.t.Helper()
	g.fails(api.CodeConflict, "a second person must approve it")(nil, err)
}

// stages deploys a build to staging whose image can be promoted, and returns its release.
func (g *gated) stages(by *client.Client, content string) api.ReleaseID {
	if _, err := g.App(g.ctx, "staging"); err != nil {
		g.must(g.CreateApp(g.ctx, "staging"))
	}
	g.stage(by, content, edition(len(content)))
	a, err := g.App(g.ctx, "staging")
	g.must(nil, err)
	return a.Release
}

// shares makes production use a shared variable of its team, and then sets its gate.
func (g *gated) shares() {
	g.must(g.CreateTeam(g.ctx, api.Team{Name: "red"}))
	g.must(nil, g.MoveApp(g.ctx, production, "red"))
	g.must(nil, g.PutSharedVariable(g.ctx, "red", "RELEASED", "one"))
	g.sets(g.Client, "VERSION", "@shared:RELEASED")
	g.live()
}

// edits changes the manifest that the rack holds for production.
func (g *gated) edits(by *client.Client, c api.ManifestChange) {
	g.t.Helper()
	g.must(by.ChangeManifest(g.ctx, production, c))
	g.settle()
}

func (g *gated) runsImage() {
	g.edits(g.Client, api.ManifestChange{Kind: api.SetText, Text: edition(1)})
	g.gate()
}

// servesImages makes builds store real images, whose content is the number that it returns.
func (g *gated) servesImages() *atomic.Int64 {
	images, content := g.imageStore(), new(atomic.Int64)
	var digests []string
	g.buildImage = func(app api.AppName, _ api.ServiceSpec) (api.Image, error) {
		loaded, err := images.Load(g.ctx, string(app), strings.NewReader(g.imageOf(fmt.Sprint(content.Load()))))
		if err != nil {
			return api.Image{}, err
		}
		all, err := g.Proposals(g.ctx, app)
		repositories := []string{string(app)}
		for _, p := range all { // the clone of a trial
			repositories = append(repositories, string(app)+"-"+strings.ToLower(string(p.ID)))
		}
		digests = append(digests, loaded[0].Digest)
		for _, repository := range repositories {
			for _, digest := range digests {
				g.canRun(api.Image{Repository: repository, Digest: digest})
			}
		}
		return api.Image{Repository: string(app), Digest: loaded[0].Digest}, err
	}
	return content
}

func (g *gated) canRun(image api.Image) {
	g.machines["n1"].engine.AddImage(image.Ref(),
		fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}, Size: api.MiB}})
}

// needsAnother checks that dev cannot approve the newest proposal, not even with a pass for the console, and that
// somebody who has no part in it can.
func (g *gated) needsAnother() {
	g.t.Helper()
	p := g.proposal(api.ProposalWaiting)
	g.fails(api.CodeDenied, "has a part in")(g.dev.Approve(g.ctx, production, p.ID))
	pass, err := g.dev.SignIn(g.ctx)
	g.must(nil, err)
	browser := g.withSecret(pass.Secret)
	defer browser.Close()
	g.fails(api.CodeDenied, "has a part in")(browser.Approve(g.ctx, production, p.ID))
	g.deploymentsAre(g.deployments)
	g.approves(g.person("carol", api.RoleDeployer))
}

func (g *gated) approves(by *client.Client) {
	g.t.Helper()
	g.must(by.Approve(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
	succeeded(g.rack, g.end(production, g.proposal(api.ProposalDone).Deployment))
	g.deployments++
}

// unchanged checks that production has had no deployment since it got its gate.
func (g *gated) unchanged() {
	g.t.Helper()
	g.settle()
	g.deploymentsAre(g.deployments)
}

// approvalEntrance is a way in which dev chooses what production would run. calls are the API calls that it tries.
type approvalEntrance struct {
	name, calls string
	try         func(g *gated)
}

var buildEntrances = []approvalEntrance{
	{"a build", "CreateBuild ApproveProposal SignIn", func(g *gated) {
		g.live()
		g.builds(g.dev, production, edition(4), true)
		g.needsAnother()
	}},
	{"a build that claims to move a database", "CreateBuild", func(g *gated) {
		g.live()
		g.must(g.dev.CreateBuild(g.ctx, production,
			client.Build{Manifest: edition(4), Options: api.BuildOptions{Promote: true, Moves: "database"}}))
		g.needsAnother()
	}},
	{"an upload", "Deploy", func(g *gated) {
		g.live()
		g.must(g.dev.Deploy(g.ctx, production, client.Deploy{Archive: strings.NewReader(archiveWith(edition(4)))}))
		g.needsAnother()
	}},
	{"a template", "Deploy", func(g *gated) {
		g.must(nil, g.PutCatalogue(g.ctx,
			api.Catalogue{Name: "ours", URL: "https://git.test/ours", Commit: strings.Repeat("a", 40)}))
		g.gate()
		g.must(g.dev.Deploy(g.ctx, production, client.Deploy{Template: "ours/wiki"}))
		g.needsAnother()
	}},
	{"an imported build that another promotes", "ImportBuild", func(g *gated) {
		g.live()
		g.stages(g.bob, "other")
		var archive bytes.Buffer
		g.must(nil, g.ExportBuild(g.ctx, "staging", "", &archive))
		b, err := g.dev.ImportBuild(g.ctx, production, &archive)
		g.must(nil, err)
		g.canRun(b.Images["web"])
		g.held(g.bob.Promote(g.ctx, production, ""))
		g.needsAnother()
	}},
	{"promoting another's build", "Promote", func(g *gated) {
		g.live()
		g.builds(g.bob, production, edition(4), false)
		g.held(g.dev.Promote(g.ctx, production, ""))
		g.needsAnother()
	}},
	{"rehearsing another's build", "PromoteRehearsed", func(g *gated) {
		succeeded(g.rack, g.deploy(production, version(1)))
		g.gate()
		g.builds(g.bob, production, version(2), false)
		g.held(g.dev.PromoteRehearsed(g.ctx, production, ""))
		g.fails(api.CodeDenied, "has a part in")(g.dev.Approve(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
		g.unchanged()
	}},
	{"the resources of another's build", "PromoteResources", func(g *gated) {
		g.gate()
		g.builds(g.bob, production, version(1), false)
		g.held(g.dev.PromoteResources(g.ctx, production, ""))
		g.needsAnother()
	}},
	{"putting another's old build into the newest release", "SetEnv", func(g *gated) {
		g.live()
		old := g.builds(g.bob, production, edition(4), false)
		g.builds(g.bob, production, edition(5), false)
		g.must(g.dev.SetEnv(g.ctx, production, client.EnvChange{Build: old.ID, Parent: client.NewestRelease}))
		g.held(g.bob.Promote(g.ctx, production, ""))
		g.needsAnother()
	}},
	{"a rollback", "Rollback", func(g *gated) {
		g.live()
		g.held(g.dev.Rollback(g.ctx, production, string(g.first)))
		g.needsAnother()
	}},
	{"another's rollback to a build that never ran", "Rollback", func(g *gated) {
		g.live()
		g.held(g.bob.Rollback(g.ctx, production, string(g.builds(g.dev, production, edition(4), false).Release)))
		g.needsAnother()
	}},
	{"a manifest edit", "ChangeManifest", func(g *gated) {
		g.runsImage()
		g.edits(g.dev, api.ManifestChange{Kind: api.SetImage, Image: "other"})
		g.needsAnother()
	}},
	{"a rejected manifest edit that goes out with another's", "ChangeManifest RejectProposal", func(g *gated) {
		g.runsImage()
		g.edits(g.dev, api.ManifestChange{Kind: api.SetImage, Image: "other"})
		g.must(g.dev.Reject(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
		g.edits(g.bob, api.ManifestChange{Kind: api.AddVariables, Variables: []string{"COLOUR=red"}})
		g.needsAnother()
	}},
}

var variableEntrances = []approvalEntrance{
	{"proposed variables", "Propose", func(g *gated) {
		g.live()
		g.must(g.dev.Propose(g.ctx, production,
			api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"VERSION": "two"}}))
		g.needsAnother()
	}},
	{"variables that go out with another's build", "SetEnv", func(g *gated) {
		g.live()
		g.sets(g.dev, "VERSION", "two")
		g.builds(g.bob, production, edition(4), true)
		g.needsAnother()
	}},
	{"another's rollback to variables that never ran", "SetEnv Rollback", func(g *gated) {
		g.live()
		g.held(g.bob.Rollback(g.ctx, production, string(g.sets(g.dev, "VERSION", "two"))))
		g.needsAnother()
	}},
	{"a shared variable that goes out with another's build", "PutSharedVariable", func(g *gated) {
		g.shares()
		g.must(nil, g.dev.PutSharedVariable(g.ctx, "red", "RELEASED", "two"))
		g.unchanged()
		g.builds(g.bob, production, edition(4), true)
		g.needsAnother()
	}},
	{"a shared variable that goes out with the way back", "PutSharedVariable Rollback", func(g *gated) {
		g.shares()
		g.must(nil, g.dev.PutSharedVariable(g.ctx, "red", "RELEASED", "two"))
		g.held(g.bob.Rollback(g.ctx, production, "previous"))
		g.needsAnother()
	}},
	{"a shared variable that changes after another's proposal", "PutSharedVariable", func(g *gated) {
		g.shares()
		p, err := g.bob.Propose(g.ctx, production,
			api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"COLOUR": "red"}})
		g.must(nil, err)
		g.settle()
		g.must(nil, g.dev.PutSharedVariable(g.ctx, "red", "RELEASED", "two"))
		g.must(g.dev.Approve(g.ctx, production, p.ID))
		g.mentions("the cause", g.proposal(api.ProposalStale).Cause, "RELEASED has a new value")
		g.unchanged()
	}},
}

var gitEntrances = []approvalEntrance{
	{"connecting a repository", "ConnectGit", func(g *gated) {
		g.live()
		g.pushes("main", edition(4))
		g.connects(g.dev, production, api.GitSettings{})
		g.needsAnother()
		g.pushes("main", edition(5)) // an approval does not make the repository trusted
		g.fails(api.CodeDenied, "you chose its git source")(
			g.dev.Approve(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
	}},
	{"a poll of a repository that was connected before the gate", "ConnectGit", func(g *gated) {
		g.follows(g.dev)
		g.pushes("main", edition(2))
		g.needsAnother()
	}},
	{"a webhook", "", func(g *gated) {
		g.follows(g.dev)
		g.forge.push(edition(2))
		var secret string
		g.forge.with(func() { secret = g.forge.secret })
		if status := g.forge.deliver(secret, `{"repository": {"id": 1}}`, 0); status != 202 {
			g.t.Fatalf("the webhook got the status %d", status)
		}
		g.needsAnother()
	}},
	{"changing the branch of an admin's connection", "ConnectGit", func(g *gated) {
		g.follows(g.Client)
		g.pushes("own", edition(2))
		g.connects(g.dev, production, api.GitSettings{Branch: "own"})
		g.needsAnother()
	}},
	{"changing the manifest of an admin's connection", "ConnectGit", func(g *gated) {
		g.follows(g.Client)
		g.connects(g.dev, production, api.GitSettings{Manifest: "convox.yml"})
		g.pushes("main", edition(2))
		g.needsAnother()
	}},
	{"a connection that another deployer has changed since", "ConnectGit", func(g *gated) {
		g.follows(g.dev)
		g.pushes("other", edition(2))
		g.connects(g.bob, production, api.GitSettings{Branch: "other"})
		g.needsAnother()
	}},
	{"disconnecting before the approval", "DisconnectGit", func(g *gated) {
		g.follows(g.dev)
		g.pushes("main", edition(2))
		g.must(nil, g.dev.DisconnectGit(g.ctx, production))
		g.settle()
		g.held(g.bob.Promote(g.ctx, production, ""))
		g.needsAnother()
	}},
	{"resuming a connection", "PauseGit", func(g *gated) {
		g.follows(g.dev)
		g.must(nil, g.dev.PauseGit(g.ctx, production, true))
		g.pushes("main", edition(2))
		g.must(nil, g.dev.PauseGit(g.ctx, production, false))
		g.needsAnother()
	}},
	{"deploying a branch", "DeployGit", func(g *gated) {
		g.follows(g.Client)
		g.pushes("own", edition(2))
		g.must(g.dev.DeployBranch(g.ctx, production, "own"))
		g.needsAnother()
	}},
	{"a workflow in the Convox API", "", func(g *gated) {
		g.follows(g.Client)
		g.pushes("own", edition(2))
		c := (&convox{r: g.rack, version: "dev"}).program()
		defer c.http.CloseIdleConnections()
		if status, body := c.send(ask{row: "POST /racks/test/workflows/production.git/run",
			form: url.Values{"branch": {"own"}}}, g.secret); status != 200 {
			g.t.Fatalf("the workflow was not run: %d %s", status, body)
		}
		g.needsAnother()
	}},
	{"a preview", "SetPreviews ApprovePreview", func(g *gated) {
		g.follows(g.Client)
		g.must(nil, g.dev.EnablePreviews(g.ctx, production, api.PreviewSettings{}, nil, nil))
		commit := g.forge.propose(1, 2, edition(2))
		g.settle()
		g.must(nil, g.dev.ApprovePreview(g.ctx, production, 1, commit))
		g.gitUntil(production, "a live preview", func(i api.GitInfo) bool {
			return len(i.Pulls) == 1 && i.Pulls[0].Status == api.RunLive
		})
		g.unchanged()
	}},
	{"a rack file that sets the gate", "ApplyRack", func(g *gated) {
		g.follows(g.dev)
		g.must(nil, g.SetPipeline(g.ctx, production, api.Pipeline{}))
		g.types(g.applyCommand("apps:\n  production:\n    pipeline: {approval: true}\n"+
			"    git: {repository: acme/shop, branch: main}\n") + " --yes")
		g.pushes("main", edition(2))
		g.needsAnother()
	}},
}

var appEntrances = []approvalEntrance{
	{"promoting from another app", "PromoteFrom", func(g *gated) {
		g.live()
		g.stages(g.bob, "other")
		g.must(g.dev.PromoteFrom(g.ctx, production, "staging", false))
		g.needsAnother()
	}},
	{"a build that the pipeline promotes", "", func(g *gated) {
		g.live()
		g.stages(g.bob, "old")
		g.must(nil, g.SetPipeline(g.ctx, production, api.Pipeline{From: "staging", Automatic: true, Approval: true}))
		g.stages(g.dev, "newer")
		g.needsAnother()
	}},
	{"choosing which of another's builds staging runs", "Rollback", func(g *gated) {
		g.live()
		old := g.stages(g.bob, "old")
		g.stages(g.bob, "newer")
		g.must(g.dev.Rollback(g.ctx, "staging", string(old)))
		g.settle()
		g.must(g.bob.PromoteFrom(g.ctx, production, "staging", false))
		g.needsAnother()
	}},
	{"a new image under a name that was approved", "Propose", func(g *gated) {
		content := g.servesImages()
		g.builds(g.dev, production, "services: {web: {image: own}}\nupdates: true\n", true)
		g.builds(g.bob, production, "services: {web: {image: own, command: serve}}\nupdates: true\n", true)
		g.gate()
		content.Add(1)
		p, err := g.bob.Propose(g.ctx, production, api.ProposedChange{Kind: api.ProposeUpdate})
		g.must(nil, err)
		g.await("the trial", 10*time.Minute, func() bool {
			p, err = g.Proposal(g.ctx, production, p.ID, false)
			return err != nil || p.Status != api.ProposalWaiting || p.Trial.Stage == api.TrialPassed
		})
		g.needsAnother()
	}},
	{"replacing the app", "DeleteApp ExpireApp RenameApp StopApp StartApp", func(g *gated) {
		g.live()
		g.builds(g.dev, production, edition(4), false)
		refused := g.fails(api.CodeConflict, "has gates")
		refused(nil, g.dev.DeleteApp(g.ctx, production))
		refused(nil, g.dev.ExpireApp(g.ctx, production, time.Now().Add(time.Hour)))
		refused(g.dev.RenameApp(g.ctx, production, "former"))
		refused(g.dev.StopApp(g.ctx, production))
		_, _ = g.dev.StartApp(g.ctx, production) // it must not deploy the newest release, whatever it answers
		g.unchanged()
	}},
	{"bringing another app to its name", "CreateApp BeginClone UndeleteApp RenameApp", func(g *gated) {
		g.builds(g.dev, production, edition(4), true)
		g.remove(production)
		g.must(g.CreateApp(g.ctx, production))
		g.live()
		g.stages(g.dev, "own")
		taken := g.fails(api.CodeConflict, string(production))
		taken(g.dev.CreateApp(g.ctx, production))
		taken(g.dev.UndeleteApp(g.ctx, string(production)))
		taken(g.dev.BeginClone(g.ctx, api.CloneRequest{Origin: "staging", Name: production}, nil))
		taken(g.dev.RenameApp(g.ctx, "staging", production))
		g.unchanged()
	}},
}

// approvalExcuses has the calls of deployers that cannot choose what an app deploys, by the reason.
var approvalExcuses = map[string]string{
	"it stores a file, which only a build can use":                        "UploadSource",
	"it continues or takes back a deployment that has passed the gates":   "CancelDeployment ContinueDeployment",
	"it is refused while an app uses the value":                           "RemoveSharedVariable",
	"it deploys the running code again, with its database somewhere else": "MoveResource",
	"it changes how requests reach the running code": "MoveDomain AddDomains RemoveDomains UseCertificate PauseApp " +
		"ResumeApp",
	"it starts or stops processes, which gates do not control, and deploys no other release": "Scale Restart Run " +
		"Session StopProcess KillProcess SetTimer RunTimer RunJob CancelJob RetryJob",
	"it works on data, which gates do not control": "GiveUpVolume RevertVolume MoveVolume BackUpVolume " +
		"PruneVolume BackUpApp UpgradeResource ChangePassword BeginRestore CancelOperation CreateBackup " +
		"TryBackup CreateBaseBackup StartPointRestore",
	"it is about alerts": "PutChannel RemoveChannel TestChannel Silence",
}

// TestApprovalAtEveryEntrance: whoever has chosen any part of a change cannot approve it, whichever way it came.
func TestApprovalAtEveryEntrance(t *testing.T) {
	need.Time(t)
	covered := map[string]bool{}
	for _, e := range slices.Concat(buildEntrances, variableEntrances, gitEntrances, appEntrances) {
		t.Run(e.name, func(t *testing.T) { withGated(t, e.try) })
		for name := range strings.FieldsSeq(e.calls) {
			covered[name] = true
		}
	}
	for names := range maps.Values(approvalExcuses) {
		for name := range strings.FieldsSeq(names) {
			covered[name] = true
		}
	}
	for _, c := range calls.All() {
		removesGates := c.Right == calls.Govern || c.Right == calls.Admin // its caller can do that openly
		logsIn := c.Effect.WhyNot == calls.SignOut.Call.Effect.WhyNot
		if !covered[c.Name] && !c.Effect.Reads() && !removesGates && !logsIn {
			t.Errorf("the call %s is not tried against an approval gate, and has no excuse", c.Name)
		}
		delete(covered, c.Name)
	}
	for name := range covered {
		t.Errorf("there is no call %s", name)
	}
}

// TestATeamOfTwoCanApprove has the everyday cases, in which the rule must not bar both members.
func TestATeamOfTwoCanApprove(t *testing.T) {
	need.Time(t)
	for name, test := range map[string]func(g *gated){
		"the admin who connected the repository": func(g *gated) {
			g.follows(g.Client)
			g.pushes("main", edition(2))
			g.approves(g.Client)
		},
		"a deployer whose connection an admin has confirmed": func(g *gated) {
			g.follows(g.dev)
			g.connects(g.Client, production, api.GitSettings{})
			g.connects(g.dev, production, api.GitSettings{Paths: []string{"convox.yml"}}) // the source stays
			g.pushes("main", edition(2))
			g.approves(g.dev)
		},
		"the author of code that has run before": func(g *gated) {
			old := g.builds(g.dev, production, edition(4), true)
			g.live()
			g.held(g.bob.Rollback(g.ctx, production, string(old.Release)))
			g.approves(g.dev)
		},
		"the author of an edit that was replaced": func(g *gated) {
			g.runsImage()
			g.edits(g.dev, api.ManifestChange{Kind: api.SetImage, Image: "other"})
			g.edits(g.bob, api.ManifestChange{Kind: api.SetImage, Image: "third"})
			g.approves(g.dev)
		},
		"one changes a shared value, and the other deploys code": func(g *gated) {
			g.shares()
			g.must(nil, g.dev.PutSharedVariable(g.ctx, "red", "RELEASED", "two"))
			g.builds(g.bob, production, edition(5), true)
			g.fails(api.CodeDenied, "has a part in")(g.dev.Approve(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
			g.must(g.bob.Reject(g.ctx, production, g.proposal(api.ProposalWaiting).ID))
			g.held(g.dev.Promote(g.ctx, production, string(g.sets(g.dev, "VERSION", "@shared:RELEASED"))))
			g.approves(g.bob)
			g.builds(g.bob, production, edition(5), true)
			g.approves(g.dev)
		},
		"the author of a variable that was removed again": func(g *gated) {
			g.live()
			g.sets(g.dev, "COLOUR", "red")
			g.must(g.dev.SetEnv(g.ctx, production, client.EnvChange{Unset: []string{"COLOUR"}}))
			g.builds(g.bob, production, edition(5), true)
			g.approves(g.dev)
		},
		"the author of a shared value that is live": func(g *gated) {
			g.shares()
			g.must(nil, g.dev.PutSharedVariable(g.ctx, "red", "RELEASED", "two"))
			g.must(g.dev.Propose(g.ctx, production,
				api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"COLOUR": "red"}}))
			g.approves(g.bob)
			if env, _, err := g.Env(g.ctx, production, ""); err != nil || env["VERSION"] != "@shared:RELEASED" {
				g.t.Errorf("after a proposal, the app no longer follows the shared value: %v, %v", env, err)
			}
			g.builds(g.bob, production, edition(5), true)
			g.approves(g.dev)
		},
	} {
		t.Run(name, func(t *testing.T) { withGated(t, test) })
	}
}

// TestADeployerCannotApproveCommitsOfTheirOwnURL runs real git. The commits name somebody else as their author.
func TestADeployerCannotApproveCommitsOfTheirOwnURL(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		dev, address := r.person("dev", api.RoleDeployer), s.HTTP+"/own"
		r.must(r.CreateApp(r.ctx, production))
		r.must(nil, r.SetPipeline(r.ctx, production, api.Pipeline{Approval: true}))
		held := func(commit string) api.ProposalID {
			b, err := r.Build(r.ctx, production, string(r.runBecomes(production, commit, api.RunHeld).Runs[0].Build))
			r.must(nil, err)
			return b.Proposal
		}
		// Only an admin can let the rack reach a server on loopback. The deployer then chooses a branch there.
		first := s.Commit("own", "First", "slipway.yml", edition(1))
		r.must(r.ConnectGit(r.ctx, production, api.GitSettings{Repository: address}, ""))
		held(first)
		s.Git("own", "", "checkout", "-b", "own")
		second := s.Commit("own", "Second", "slipway.yml", edition(2))
		own := api.GitSettings{Repository: address, Branch: "own"}
		r.must(dev.ConnectGit(r.ctx, production, own, ""))
		r.fails(api.CodeDenied, "you chose its git source")(dev.Approve(r.ctx, production, held(second)))

		r.must(r.ConnectGit(r.ctx, production, own, ""))
		r.fails(api.CodeDenied, "has a part in")(dev.Approve(r.ctx, production, held(second)))
		third := s.Commit("own", "Third", "slipway.yml", edition(3))
		r.must(dev.Approve(r.ctx, production, held(third)))
		r.runBecomes(production, third, api.RunLive)
	})
}

// TestWhoStartsACIJobCannotApproveItsGitDeployment: the job has a name of its own, and the commit claims another.
func TestWhoStartsACIJobCannotApproveItsGitDeployment(t *testing.T) {
	need.Time(t)
	withRealGit(t, func(r *rack, s *gitserver.Server) {
		ci, dev := issuer.Start(t), r.person("dev", api.RoleDeployer)
		r.must(r.CreateApp(r.ctx, production))
		r.must(r.PutLoginRule(r.ctx, api.LoginRule{Name: "ci", Role: api.RoleDeployer, Apps: []api.AppName{production},
			Jobs: &api.JobRule{Host: api.JobGitHub, Issuer: ci.Issuer(), RepositoryID: "74",
				Refs: []string{"refs/heads/main"}}}))
		first := s.Commit("shop", "First", "slipway.yml", edition(1))
		r.must(r.ConnectGit(r.ctx, production, api.GitSettings{Repository: s.HTTP + "/shop"}, ""))
		r.runBecomes(production, first, api.RunLive)
		r.must(nil, r.SetPipeline(r.ctx, production, api.Pipeline{Approval: true}))
		s.Git("shop", "", "checkout", "-b", "own")
		own := s.Commit("shop", "Second", "slipway.yml", edition(2))

		settings, err := r.Logins(r.ctx)
		r.must(nil, err)
		nobody := r.withSecret("")
		defer nobody.Close()
		login, err := nobody.LogInJob(r.ctx, ci.Sign(ci.GitHub(settings.Audience), issuer.Claims{"actor": "dev"}))
		r.must(nil, err)
		job := r.withSecret(login.Secret)
		defer job.Close()
		r.must(job.DeployBranch(r.ctx, production, "own"))
		r.runBecomes(production, own, api.RunHeld)
		r.fails(api.CodeDenied, "has a part in")(dev.Approve(r.ctx, production, r.proposal(api.ProposalWaiting).ID))
	})
}
