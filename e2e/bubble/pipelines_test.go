package bubble

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/runtime"
	"slipway/runtime/fake"
)

func (r *rack) tarOf(w io.Writer, files ...string) {
	out := tar.NewWriter(w)
	for i := 0; i < len(files); i += 2 {
		r.must(nil, out.WriteHeader(&tar.Header{Name: files[i], Mode: 0o600, Size: int64(len(files[i+1]))}))
		r.must(io.WriteString(out, files[i+1]))
	}
	r.must(nil, out.Close())
}

// imageOf returns the archive of an image with one file.
func (r *rack) imageOf(content string) string {
	var layer, image bytes.Buffer
	r.tarOf(&layer, "app", content)
	r.tarOf(&image, "layer.tar", layer.String(), "manifest.json", `[{"Config":"config.json","Layers":["layer.tar"]}]`,
		"config.json", fmt.Sprintf(`{"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`, sha256.Sum256(layer.Bytes())))
	return image.String()
}

// stage deploys an image to staging that the registry really has, and returns it.
func (r *rack) stage(by *client.Client, content, text string) api.Image {
	r.t.Helper()
	var archive bytes.Buffer
	described, _ := json.Marshal(map[string]string{"manifest": text, "git-sha": fmt.Sprintf("%.40s", content)})
	packed := gzip.NewWriter(&archive)
	r.tarOf(packed, "build.json", string(described), "web.B1.tar", r.imageOf(content))
	r.must(nil, packed.Close())
	b, err := by.ImportBuild(r.ctx, "staging", &archive)
	r.must(nil, err)
	for _, app := range []string{"staging", "production"} {
		r.machines["n1"].engine.AddImage(api.Image{Repository: app, Digest: b.Images["web"].Digest}.Ref(),
			fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}, Size: api.MiB}})
	}
	succeeded(r, r.promote("staging", string(b.Release)))
	return b.Images["web"]
}

// person returns a client with a new token.
func (r *rack) person(name, role string) *client.Client {
	r.t.Helper()
	_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: name, Role: role})
	r.must(nil, err)
	c := r.withSecret(secret)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// proposal waits until the newest proposal of production has a status.
func (r *rack) proposal(status api.ProposalStatus) (p api.Proposal) {
	r.t.Helper()
	defer func() {
		if r.t.Failed() {
			r.t.Logf("the proposal: %+v", p)
		}
	}()
	r.await("proposal that is "+string(status), 10*time.Minute, func() bool {
		if list, _ := r.Proposals(r.ctx, "production"); len(list) > 0 {
			p = list[0]
		}
		return p.Status == status
	})
	time.Sleep(time.Second) // virtual time: the next one is newer
	return p
}

// deploymentsAre checks how many deployments production has had, after some time for more.
func (r *rack) deploymentsAre(want int) {
	r.t.Helper()
	time.Sleep(10 * time.Second) // virtual time
	if all, err := r.Deployments(r.ctx, "production"); err != nil || len(all) != want {
		r.t.Fatalf("%d deployments, want %d: %v", len(all), want, err)
	}
}

func TestAPipelinePromotesThroughItsGates(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		ann, bob := r.person("ann", api.RoleDeployer), r.person("bob", api.RoleDeployer)
		for app, version := range map[api.AppName]string{"staging": "test", "production": "real"} {
			r.must(r.CreateApp(r.ctx, app))
			r.must(r.SetEnv(r.ctx, app, client.EnvChange{Set: map[string]string{"VERSION": version}}))
		}
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging", Automatic: true, Wait: 2 * time.Minute,
			Tests: []api.GateTest{{Service: "web", Command: "smoke test"}}, Approval: true}))
		if app, err := r.App(r.ctx, "production"); err != nil || app.PromotesFrom != "staging" {
			t.Errorf("production is %+v: %v", app, err)
		}
		r.fails(api.CodeInvalid, "circle")(nil, r.SetPipeline(r.ctx, "staging", api.Pipeline{From: "production"}))
		r.fails(api.CodeConflict, "no build with a verified receipt")(ann.PromoteFrom(r.ctx, "production", "", false))

		r.stage(ann, "older", bare(1, ""))
		older := r.proposal(api.ProposalWaiting)
		image := r.stage(ann, "newer", bare(1, ""))
		r.fails(api.CodeConflict, "stale")(bob.Approve(r.ctx, "production", older.ID))
		p := r.proposal(api.ProposalWaiting)
		r.fails(api.CodeDenied, "has a part in")(ann.Approve(r.ctx, "production", p.ID))
		r.must(bob.Approve(r.ctx, "production", p.ID))
		r.deploymentsAre(0) // the time has not passed
		r.restartServer()
		p = r.proposal(api.ProposalDone)
		r.restartServer()
		r.await("release", 2*time.Minute, func() bool { a, _ := r.App(r.ctx, "production"); return a.Release != "" })
		r.deploymentsAre(1)
		b, err := r.Build(r.ctx, "production", "")
		env, _, _ := r.Env(r.ctx, "production", "")
		if err != nil || p.Commit != "newer" || b.Images["web"].Digest != image.Digest || env["VERSION"] != "real" {
			t.Fatalf("production has %+v with %v, want %v: %v", b, env, image, err)
		}
		r.must(nil, r.ExportBuild(r.ctx, "production", string(b.ID), io.Discard)) // its own repository has the image

		// No other way leads there.
		r.fails(api.CodeConflict, "takes only builds that run in staging")(ann.CreateBuild(r.ctx, "production",
			client.Build{Manifest: bare(1, ""), Options: api.BuildOptions{Promote: true}}))
		r.must(ann.CreateBuild(r.ctx, "production", client.Build{Manifest: bare(2, "")}))
		r.await("build", time.Minute, func() bool { b, _ = r.Build(r.ctx, "production", ""); return b.Release != "" })
		r.fails(api.CodeConflict, "takes only builds")(r.Promote(r.ctx, "production", string(b.Release)))
		r.fails(api.CodeConflict, "takes only builds")(r.Rollback(r.ctx, "production", string(b.Release)))
		r.fails(api.CodeConflict, "has gates")(nil, ann.DeleteApp(r.ctx, "production"))

		succeeded(r, r.set("staging", map[string]string{"VERSION": "broken"}))
		r.stage(ann, "broken", bare(1, ""))
		r.mentions("the cause", r.proposal(api.ProposalFailed).Cause, "test 1 has failed with exit code 1")
		r.deploymentsAre(1)
	})
}

func TestDeploymentsWaitForASecondPersonAndAFreeze(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		ann, bob := r.person("ann", api.RoleDeployer), r.person("bob", api.RoleDeployer)
		first := r.deploy("production", bare(1, ""))
		second := r.set("production", map[string]string{"VERSION": "two"})
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{Approval: true, Approvers: []string{"ann", "bob"}}))
		chat, stop := r.hook(named("production", "chat"))
		defer stop()
		r.must(ann.CreateBuild(r.ctx, "production",
			client.Build{Manifest: bare(2, ""), Options: api.BuildOptions{Promote: true}}))
		p := r.proposal(api.ProposalWaiting)
		r.fails(api.CodeConflict, string(p.ID))(r.Promote(r.ctx, "production", ""))
		r.fails(api.CodeDenied, "has a part in")(ann.Approve(r.ctx, "production", p.ID))
		time.Sleep(time.Minute) // virtual time
		if told := chat.take(); len(told) != 1 || told[0].Proposal != p.ID {
			t.Errorf("the channel was told %+v", told)
		}
		r.fails(api.CodeDenied, "no approver")(r.Approve(r.ctx, "production", p.ID))
		r.must(nil, r.Freeze(r.ctx, "production", 3*time.Minute))
		r.must(bob.Approve(r.ctx, "production", p.ID))
		r.deploymentsAre(2)
		succeeded(r, r.end("production", r.proposal(api.ProposalDone).Deployment))
		r.fails(api.CodeConflict, "has ended as done")(bob.Approve(r.ctx, "production", p.ID))

		// Variables and older releases wait too. The way back to the release before does not.
		r.must(nil, r.Freeze(r.ctx, "production", 0))
		r.must(ann.SetEnv(r.ctx, "production", client.EnvChange{Set: map[string]string{"VERSION": "three"}}))
		r.fails(api.CodeConflict, "a second person must approve it")(ann.Promote(r.ctx, "production", ""))
		r.fails(api.CodeConflict, "has frozen the app")(ann.Rollback(r.ctx, "production", string(first.Release)))
		r.deploymentsAre(3)
		if env, _, _ := r.Env(r.ctx, "production", ""); env["VERSION"] != "three" {
			t.Errorf("a rollback that waits has changed the newest variables: %v", env)
		}
		back, err := ann.Rollback(r.ctx, "production", string(second.Release))
		r.must(nil, err)
		succeeded(r, r.end("production", back.ID))
		r.must(nil, r.Unfreeze(r.ctx, "production"))
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{}))
		r.deploymentsAre(4)
	})
}

func TestAProposalActsAfterItsApprovalAndABackup(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		agent := r.person("agent", api.RoleProposer)
		succeeded(r, r.deploy("production", bare(1, volume)))
		succeeded(r, r.set("production", map[string]string{"VERSION": "secret"}))
		propose := func(c api.ProposedChange) api.Proposal {
			t.Helper()
			time.Sleep(time.Second) // virtual time
			p, err := agent.Propose(r.ctx, "production", c)
			r.must(nil, err)
			return p
		}
		guess := func(value string) api.Proposal {
			return propose(api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"VERSION": value}})
		}
		right, wrong := guess("secret"), guess("other")
		if len(right.Diff.Env) != 1 || !slices.Equal(right.Diff.Env, wrong.Diff.Env) || wrong.Change.Set != nil {
			t.Errorf("the differences tell a value: %+v, %+v", right.Diff, wrong.Diff)
		}
		if env, _, _ := r.Env(r.ctx, "production", ""); env["VERSION"] != "secret" {
			t.Errorf("a proposal has changed the newest release: %v", env)
		}
		r.fails(api.CodeDenied, "role proposer")(agent.Approve(r.ctx, "production", wrong.ID))
		r.must(r.Approve(r.ctx, "production", wrong.ID))
		succeeded(r, r.end("production", r.proposal(api.ProposalDone).Deployment))
		r.fails(api.CodeConflict, "stale")(r.Approve(r.ctx, "production", right.ID))

		records, err := r.VolumeRecords(r.ctx, "production")
		r.must(nil, err)
		r.write(records[0], "a", "old")
		old, err := r.BackUpApp(r.ctx, "production", api.BackupSet{})
		r.must(nil, err)
		backups := func() []api.AppBackup { all, _ := r.AppBackups(r.ctx, "production"); return all }
		r.await("backup", 10*time.Minute, func() bool { return backups()[0].Status.Kept() })
		r.write(records[0], "a", "new")
		r.must(r.Approve(r.ctx, "production", propose(api.ProposedChange{Kind: api.ProposeRestore, Backup: old.ID}).ID))
		p := r.proposal(api.ProposalDone)
		if first := backups()[0]; first.ID != p.Backup || first.ID == old.ID || !first.Status.Kept() {
			t.Errorf("no backup precedes %+v: %+v", p, first)
		}
		r.await("restore", 10*time.Minute, func() bool { return r.record("production", records[0].ID).Current.Number == 2 })
		r.reads(r.record("production", records[0].ID), "a", "old")
	})
}

func TestABackupPrecedesAnApprovedDeploymentWithHooks(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		ann := r.person("ann", api.RoleDeployer)
		succeeded(r, r.deploy("production", bare(1, volume)))
		records, err := r.VolumeRecords(r.ctx, "production")
		r.must(nil, err)
		r.write(records[0], "a", "old")
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{Approval: true}))
		approved := func(text string) (api.Proposal, api.Deployment, []api.AppBackup) {
			r.must(ann.CreateBuild(r.ctx, "production", client.Build{Manifest: text, Options: api.BuildOptions{Promote: true}}))
			r.must(r.Approve(r.ctx, "production", r.proposal(api.ProposalWaiting).ID))
			p := r.proposal(api.ProposalDone)
			d := r.end("production", p.Deployment)
			succeeded(r, d)
			backups, err := r.AppBackups(r.ctx, "production")
			r.must(nil, err)
			return p, d, backups
		}
		if p, _, backups := approved(bare(1, volume+"    command: serve 2\n")); p.Irreversible || len(backups) > 0 {
			t.Errorf("a deployment without hooks has %+v: %+v", backups, p)
		}
		p, d, backups := approved(bare(1, volume+"    hooks: {before-promote: [exit, '0']}\n"))
		if len(backups) != 1 || backups[0].ID != p.Backup || !backups[0].Status.Kept() {
			t.Fatalf("no backup precedes %+v: %+v", p, backups)
		}
		if b := r.record("production", records[0].ID).Backups[0]; b.Files == 0 || b.Ended.After(d.Created) {
			t.Errorf("the deployment began at %s, and the backup is %+v", d.Created, b)
		}
	})
}

func TestAProposerLearnsNoValueFromAManifest(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		agent := r.person("agent", api.RoleProposer)
		for app, name := range map[api.AppName]string{"staging": "plain", "production": "hunter2"} {
			r.must(r.CreateApp(r.ctx, app))
			r.must(r.SetEnv(r.ctx, app, client.EnvChange{Set: map[string]string{"NAME": name}}))
		}
		r.stage(r.Client, "one", bare(1, "    constraints: [\"node.name != ${NAME}\"]\n    domain: ${NAME}.example.com\n"))
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging"}))
		p, err := agent.Propose(r.ctx, "production", api.ProposedChange{Kind: api.ProposePromotion})
		r.must(nil, err)
		whole, err := r.Proposal(r.ctx, "production", p.ID, false)
		r.must(nil, err)
		text, _ := json.Marshal(p)
		if strings.Contains(string(text), "hunter2") || p.WhatIf != nil || len(p.Diff.Services) > 0 || whole.WhatIf == nil {
			t.Errorf("the proposer gets %s, an admin %+v", text, whole)
		}
	})
}

func TestAnAutomaticPipelineWaitsForAHealthyBuild(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		ann := r.person("ann", api.RoleDeployer)
		r.must(r.CreateApp(r.ctx, "staging"))
		r.must(r.CreateApp(r.ctx, "production"))
		r.stage(r.Client, "first", bare(1, ""))
		first, _ := r.App(r.ctx, "staging")
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging", Automatic: true, Wait: 3 * time.Minute}))
		r.must(r.SetEnv(r.ctx, "staging", client.EnvChange{Set: map[string]string{"MODE": "fades"}}))
		r.stage(r.Client, "second", bare(1, ""))
		time.Sleep(5 * time.Minute) // virtual time
		r.deploymentsAre(0)
		r.must(r.SetEnv(r.ctx, "production", client.EnvChange{Set: map[string]string{"VERSION": "new"}})) // it is proposed again
		succeeded(r, r.set("staging", map[string]string{"MODE": ""}))
		succeeded(r, r.end("production", r.proposal(api.ProposalDone).Deployment))
		back, err := r.Rollback(r.ctx, "staging", string(first.Release))
		r.must(nil, err)
		succeeded(r, r.end("staging", back.ID))
		time.Sleep(4 * time.Minute) // virtual time
		r.deploymentsAre(1)

		// Who has changed variables that go out with a promotion cannot approve it.
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging", Approval: true}))
		r.must(ann.SetEnv(r.ctx, "production", client.EnvChange{Set: map[string]string{"VERSION": "of ann"}}))
		p, err := r.PromoteFrom(r.ctx, "production", "", false)
		r.must(nil, err)
		r.fails(api.CodeDenied, "has a part in")(ann.Approve(r.ctx, "production", p.ID))
	})
}

// TestARefusedProposalFailsAlone: a quota or a limit ends what it refuses, with the reason.
func TestARefusedProposalFailsAlone(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		member := r.team("small", api.Quota{Memory: new(100 * api.MiB)})
		defer member.Close()
		succeeded(r, member.deploy("production", sized(1, "")))
		agent := r.person("agent", api.RoleProposer)
		scale := func(by *client.Client, count int) api.Proposal {
			t.Helper()
			p, err := by.Propose(r.ctx, "production", api.ProposedChange{Kind: api.ProposeScale, Service: "web", Count: &count})
			r.must(nil, err)
			return p
		}
		const quota = "the quota of team small for memory is 100 MiB"
		p := scale(agent, 10)
		r.mentions("the what-if", p.WhatIf.Quota, quota)
		if p.WhatIf.Fits {
			t.Error("the what-if says that it fits")
		}
		r.must(r.Approve(r.ctx, "production", p.ID))
		r.mentions("the cause", r.proposal(api.ProposalFailed).Cause, quota)

		p, err := agent.Propose(r.ctx, "production",
			api.ProposedChange{Kind: api.ProposeVariables, Set: map[string]string{"VERSION": "two"}})
		r.must(nil, err)
		if !p.WhatIf.Fits {
			t.Errorf("a change that needs no room: %+v", p.WhatIf)
		}
		r.must(r.Approve(r.ctx, "production", p.ID))
		succeeded(r, r.end("production", r.proposal(api.ProposalDone).Deployment))

		// The proposal of a build is one too many for its author.
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{Approval: true}))
		for range 10 {
			scale(member.Client, 1)
		}
		b, err := member.CreateBuild(r.ctx, "production", client.Build{Manifest: sized(1, "    command: serve 2\n"),
			Options: api.BuildOptions{Promote: true}})
		r.must(nil, err)
		r.await("the end of the build", time.Minute, func() bool {
			b, _ = r.Build(r.ctx, "production", string(b.ID))
			return b.Status == api.BuildFailed
		})
		r.mentions("the failure", b.Failure, "10 proposals of small wait")
	})
}

func TestAProposersPromotionBecomesAProposal(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("production", bare(1, "")))
		r.must(r.CreateApp(r.ctx, "staging"))
		r.stage(r.Client, "two", "services: {web: {build: ., port: 3000}}")
		const line = "slipway promote --from staging -a production"
		viewer := &rack{Client: r.person("viewer", api.RoleViewer), t: t, ctx: r.ctx}
		proposer := &rack{Client: r.person("agent", api.RoleProposer), t: t, ctx: r.ctx}
		viewer.refusesLine(line, "may not deploy")
		if _, err := proposer.tries(line); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("the proposer gets %v", err)
		}
		p := r.proposal(api.ProposalWaiting)
		r.deploymentsAre(1)
		r.must(r.person("ann", api.RoleDeployer).Approve(r.ctx, "production", p.ID))
		succeeded(r, r.end("production", r.proposal(api.ProposalDone).Deployment))
	})
}
