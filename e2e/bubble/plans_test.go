package bubble

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
)

// onlyPostgres is what a Compose file for development amounts to.
const onlyPostgres = "services: {db: {image: 'postgres:15', ports: [5432]}}"

// manifestDir returns a directory with only a manifest.
func (r *rack) manifestDir(text string) string {
	dir := r.t.TempDir()
	r.must(nil, os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(text), 0o600))
	return dir
}

func (r *rack) mentionsAll(what string, got any, texts ...string) {
	r.t.Helper()
	for _, text := range texts {
		r.mentions(what, got, text)
	}
}

// accepting calls do with consent to any destructive plan, for a test that means the loss.
func (r *rack) accepting(do func()) {
	r.t.Helper()
	ctx := r.ctx
	defer func() { r.ctx = ctx }()
	r.ctx = client.WithConsent(ctx, api.ConsentAll)
	do()
}

// deployAnyway is deploy for a manifest that is meant to detach data, or to remove the last public service.
func (r *rack) deployAnyway(app api.AppName, manifest string) (d api.Deployment) {
	r.t.Helper()
	r.accepting(func() { d = r.deploy(app, manifest) })
	return d
}

// needsYes runs a command line as a script does, and checks that it is refused without changing the app.
func (r *rack) needsYes(line string, texts ...string) {
	r.t.Helper()
	before := r.lastDeployment().ID
	_, err := r.tries(line)
	if api.ReasonOf(err) != api.ReasonNeedsConsent || api.CodeOf(err) != api.CodeConflict || r.lastDeployment().ID != before {
		r.t.Fatalf("%s was not refused for lack of consent: %v", line, err)
	}
	r.mentionsAll("the refusal", err, append(texts, "--yes")...)
}

func (r *rack) lastDeployment() api.Deployment {
	d, err := r.Deployment(r.ctx, "shop", "")
	r.must(nil, err)
	return d
}

// approve approves a commit that waits because it leaves data behind, and returns it.
func (f *forge) approve(commit string) string {
	f.r.t.Helper()
	f.becomes(commit, api.RunHeld, "pending")
	all, err := f.r.Proposals(f.r.ctx, "shop")
	f.r.must(nil, err)
	f.r.types("slipway proposals approve -a shop " + string(all[0].ID))
	return commit
}

func TestConfirmedPlanBacksUpAndCanBeRolledBack(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.accepting(func() { s.deployImages("shop", bare(1, ""), "web") })
		d := s.lastDeployment()
		dumps, err := s.Backups(s.ctx, "shop")
		s.must(nil, err)
		files := s.data("shop", false).Backups
		if d.DetachBackup.Warning() != "" || len(dumps) == 0 || !dumps[0].Status.Kept() || dumps[0].Created.Before(d.Created) ||
			len(files) == 0 || !files[0].Status.Kept() || files[0].Created.Before(d.Created) {
			t.Fatalf("the backups are %+v and %+v: %+v", dumps, files, d.DetachBackup)
		}
		s.restartServer()
		s.types("slipway rollback -a shop", "is live")
		s.hasAll("shop")
	})
}

func TestPlanGoesOnAfterAFailedBackup(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.ledger.with(func() { s.ledger.dumpFailsAfter = time.Second })
		s.accepting(func() { s.deployImages("shop", bare(1, ""), "web") })
		s.types("slipway deploy --attach -a shop", "WARNING: usual was not backed up before the deployment")
		s.types("slipway resources remove usual --yes -a shop")
	})
}

func TestPlanIsCancelledDuringItsBackup(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.ledger.with(func() { s.ledger.dumpFailsAfter = time.Hour })
		began := time.Now()
		var id api.DeploymentID
		s.accepting(func() { id = s.rack.begin(bare(1, ""), func() {}) })
		wait(time.Minute)
		s.types("slipway operations -a shop", "backing up the data that goes out of use")
		s.must(s.CancelDeployment(s.ctx, "shop"))
		if d := s.end("shop", id); d.Status != api.DeployCancelled || s.longestPause(began) > writeEvery {
			t.Errorf("the deployment is %s, and the app was down for %s", d.Status, s.longestPause(began))
		}
		s.hasAll("shop")
	})
}

func TestRollbackIsTheWayBackFromARenamedVolume(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, volume)))
		r.write(r.volume(), "a", "precious")
		renamed := "slipway deploy -a shop " + r.manifestDir(manifest(1, "    volumes: [other:/data]\n"))
		r.needsYes(renamed, "leaves behind the data of volume data", "volume other of service web starts empty", "RenamedFrom")
		r.types(renamed + " --yes")
		r.types("slipway rollback -a shop", "volume other of service web")
		r.reads(r.volume(), "a", "precious")
		r.needsYes(renamed, "volume other of service web goes back to its older data")
	})
}

func TestPlanOfAManifestThatDropsAnAddedDatabase(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		dir := r.manifestDir("services: {web: {image: app, port: 3000}}\n" +
			"timers: {cleanup: {schedule: '30 3 * * *', service: web, command: 'true'}}")
		r.types("slipway deploy --dry-run -a shop "+dir, "start", "web")
		r.fails(api.CodeNotFound, "shop")(r.App(r.ctx, "shop"))
		r.types("slipway deploy --image app --port 3000 -a shop")
		r.types("slipway resources add postgres -a shop")
		r.types("slipway deploy --dry-run -a shop "+dir, "detach", "leaves behind the data of resource database")

		r.needsYes("slipway deploy -a shop "+dir, "resource database", "slipway init")
		if all, err := r.Releases(r.ctx, "shop"); err != nil || len(all) != 2 {
			t.Fatalf("dry runs and refusals have left releases: %+v, %v", all, err)
		}
		r.types("slipway deploy --yes -a shop "+dir, "is live")
		r.types("slipway rollback -a shop")
		r.types("slipway apps lock shop --data") // as scripts for version 0.6 do
		r.fails(api.CodeConflict, "locked")(nil, r.DeleteApp(r.ctx, "shop"))
		r.types("slipway apps unlock shop")
		r.needsYes("slipway deploy -a shop "+dir, "resource database")
	})
}

func TestPlanOfADryRunMatchesTheDeployment(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		actions := func(plan *api.DeploymentPlan) (all []string) {
			for _, line := range plan.Lines() {
				all = append(all, fmt.Sprint(line.Action, " ", line.Name))
			}
			return all
		}
		for _, text := range []string{manifest(1, ""), manifest(1, ""), manifest(2, ""), version(2), manifest(1, volume)} {
			dry, err := r.PlanDeployment(r.ctx, "shop", text, nil, nil)
			r.must(nil, err)
			if got, want := actions(dry.Plan), actions(r.deploy("shop", text).Plan); len(got) == 0 || !slices.Equal(got, want) {
				t.Errorf("the dry run says %q, and the deployment %q", got, want)
			}
		}
		if w, _ := r.person("vic", api.RoleViewer).PlanDeployment(r.ctx, "shop", version(1), nil, nil); w.Plan != nil {
			t.Errorf("a viewer can compare variables: %+v", w.Plan)
		}
		r.types("slipway apps stop shop")
		r.mentionsAll("the plan of a stop", actions(r.lastDeployment().Plan), "stop web")
		r.types("slipway apps start shop")
		r.mentionsAll("the plan of a start", actions(r.lastDeployment().Plan), "start web")
		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		wait(time.Minute)
		r.must(r.UndeleteApp(r.ctx, "shop"))
		r.mentionsAll("the plan of an undeletion", actions(r.lastDeployment().Plan), "start web", "reattach resource usual")
	})
}

func TestPlanOfAPushWaitsForApproval(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		live := f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
		held := func(commit string) string {
			f.becomes(commit, api.RunHeld, "pending")
			all, err := r.Proposals(r.ctx, "shop")
			if r.must(nil, err); r.lastDeployment().ID != live.Deployment {
				t.Fatal("the push was deployed")
			}
			return string(all[0].ID) + " -a shop"
		}
		commit := f.push(onlyPostgres)
		r.types("slipway proposals info "+held(commit), "last public service (web)", "resource usual")
		r.types("slipway proposals reject " + held(commit))
		f.becomes(commit, api.RunFailed, "failure")
		held(f.push(onlyPostgres)) // a commit on top changes no file of the app, and gets no green check either
		commit = f.push(bare(1, ""))
		r.restartServer()
		r.types("slipway proposals approve "+held(commit), "is live")
		f.becomes(commit, api.RunLive, "success")
	})
}

func TestPlanChangesDuringTheBuild(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		s.ctx = client.WithConsent(s.ctx, api.ConsentAsk)
		id, err := s.build(3 * time.Minute)
		s.must(nil, err)
		withVolume := strings.Replace(s.manifest, "[files:/files]", "[files:/files, more:/more]", 1)
		s.deployImages("shop", withVolume, "web", "uploads", "resource-usual")
		wait(3 * time.Minute)
		b, err := s.Build(s.ctx, "shop", string(id))
		if err != nil || b.Deployment != "" || b.Proposal == "" {
			t.Fatalf("the build does not wait for consent: %+v, %v", b, err)
		}
		s.types("slipway proposals info -a shop "+string(b.Proposal), "volume more of service uploads")
		s.types("slipway proposals approve -a shop "+string(b.Proposal), "is live") // by its own author
	})
}

func TestPlanIsConfirmedInTheConsole(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		first := r.deploy("shop", manifest(1, volume))
		r.build("shop", manifest(1, ""), api.BuildOptions{})
		r.build("shop", onlyPostgres, api.BuildOptions{})
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		cookie := c.signIn(c.tokens["administer"])
		send := func(release, accept, consent string) string {
			request := c.form("/console/apps/shop/promote?release="+release, url.Values{
				"form": {strings.Repeat("a", 24)}, "seen": {string(first.ID)},
				"accept": {accept}, "consent": {consent},
			})
			request.Header.Set("Cookie", cookie)
			answer, err := c.http.Do(request)
			r.must(nil, err)
			defer answer.Body.Close()
			page, err := io.ReadAll(answer.Body)
			r.must(nil, err)
			return string(page)
		}
		page := send("v2", "", "")
		found := regexp.MustCompile(`name="consent" value="(\w+)"`).FindStringSubmatch(page)
		if found == nil {
			t.Fatalf("the console does not ask:\n%s", page)
		}
		r.mentionsAll("the question", page, "volume data of service web")
		r.mentionsAll("an unchecked box", send("v2", "", found[1]), "Go ahead anyway")
		r.mentionsAll("other losses", send("v3", "on", found[1]), "Go ahead anyway", "resource usual")
		if r.lastDeployment().ID != first.ID {
			t.Fatal("something was deployed without consent")
		}
		r.mentionsAll("the deployment's page", send("v2", "on", found[1]), "<h2>Plan</h2>", "no longer used")
		succeeded(r, r.end("shop", r.lastDeployment().ID))
	})
}

func TestPlanDetachesADatabaseAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", atAWS("db: {type: rds-postgres}")))
		deploy := "slipway deploy -a shop " + r.manifestDir(atAWS("jobs: {type: sqs}"))
		r.needsYes(deploy, "resource db at AWS")
		r.types(deploy + " --yes --wait=false")
		succeeded(r, r.end("shop", r.lastDeployment().ID))
		r.rollBack("shop", "v1")
		r.manifestHas("shop", "rds-postgres", "sqs")
		if plan := r.lastDeployment().Plan; plan.Destructive() {
			t.Errorf("the rollback %s", plan.Losses())
		}
	})
}

func TestPlanOfAnAutomaticPipelineWaitsForApproval(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "production"))
		r.deployImages("production", manifest(1, volume), "web", "uploads", "resource-usual")
		r.must(r.CreateApp(r.ctx, "staging"))
		r.must(nil, r.SetPipeline(r.ctx, "production", api.Pipeline{From: "staging", Automatic: true}))
		r.deployImages("staging", manifest(1, ""), "web", "uploads", "resource-usual")
		wait(3 * time.Minute)
		id := string(r.proposal(api.ProposalWaiting).ID)
		r.types("slipway proposals info -a production "+id, "volume data of service web")
		r.types("slipway proposals approve -a production "+id, "is live")
	})
}

func TestPlanOfASharedVariableWaitsForApproval(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "production"))
		r.types("slipway env shared set STORE=first")
		r.types("slipway env set STORE=@shared:STORE -a production")
		succeeded(r, r.deploy("production", manifest(1, "    volumes: ['${STORE}:/data']\n")))
		r.types("slipway env shared set STORE=second --wait=false")
		wait(3 * time.Minute)
		id := string(r.proposal(api.ProposalWaiting).ID)
		r.types("slipway proposals info -a production "+id, "volume first of service web")
	})
}
