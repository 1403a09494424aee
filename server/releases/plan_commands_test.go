package releases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
)

const (
	plainWeb  = "services: {web: {image: app}}\n"
	nightly   = "timers: {nightly: {schedule: '0 3 * * *', service: web, command: clean}}\n"
	withTimer = plainWeb + nightly
)

func withHook(command string) string {
	return "services: {web: {image: app, hooks: {before-promote: '" + command + "'}}}\n"
}

// version is a manifest, and where it comes from.
type version struct {
	text string
	held *api.Held // nil for a file
	// staging has the versions that another app has had, if the last of them is promoted from there.
	staging []version
}

func inFile(text string) version  { return version{text: text} }
func derived(text string) version { return edited(text, text) }

func edited(from, text string) version { return version{text: text, held: &api.Held{Derived: from}} }

func promoted(history ...version) version {
	return version{text: history[len(history)-1].text, staging: history}
}

// release stores a build of a version with its own image, and the release of that build.
func (p *plannedApp) release(t *testing.T, app api.AppName, of version) Candidate {
	t.Helper()
	b := api.Build{App: app, Manifest: of.text, Stored: of.held}
	if of.staging != nil {
		p.Try(state.CreateApp{App: api.App{Name: "staging"}}) // it may exist
	}
	for _, earlier := range of.staging {
		b.Promoted = p.release(t, "staging", earlier).Release.Build
	}
	m, err := manifest.Load(of.text, manifest.Options{Env: map[string]string{"TOKEN": "s3cret"}})
	if err != nil {
		t.Fatal(err)
	}
	b.ID = api.BuildID(fmt.Sprint("B", p.View().Index()))
	r := &api.Release{
		ID: api.ReleaseID("R" + b.ID), App: app, Build: b.ID, Manifest: of.text, Services: m.Specs(), Timers: m.Schedules(),
	}
	images := placeholderImages(&api.Build{Services: r.Services})
	images["web"] = api.Image{Digest: string(b.ID)}
	p.Must(state.CreateBuild{Build: b}, state.EndBuild{Build: b.ID, Images: images, Release: r})
	r, _ = p.View().Release(r.ID)
	return Candidate{Release: r}
}

// planBetween returns the plan for an app that runs one version and gets another.
func planBetween(t *testing.T, live, next version, back bool) *api.DeploymentPlan {
	t.Helper()
	p := newPlannedApp(t, api.App{})
	if first := p.deploy(p.release(t, "shop", live)); first.Destructive() {
		t.Errorf("the first deployment %s", first.Losses())
	}
	c := p.release(t, "shop", next)
	c.Back = back
	return Plan(p.View(), c)
}

func planText(plan *api.DeploymentPlan) (text string) {
	for _, line := range plan.Lines() {
		text += fmt.Sprintf("%s %s: %s\n", line.Action, line.Name, line.Detail)
	}
	return text
}

func TestPlanOfCronJobsAndHooks(t *testing.T) {
	const (
		removed = "remove cron job nightly: 0 3 * * *: clean\n"
		added   = "add before-promote hook of web: up\n"
		guessed = "add before-promote hook of web: up (guessed from the source)\n"
	)
	inConsole := edited(plainWeb, withTimer)
	declared := version{text: withHook("up"), held: &api.Held{Derived: withHook("up"), HookDeclared: true}}
	renamed := strings.ReplaceAll(withHook("up"), "web", "site")
	for name, c := range map[string]struct {
		live, next version
		line       string
		asks       bool
	}{
		"a new cron job":       {inFile(plainWeb), inFile(withTimer), "add cron job nightly: 0 3 * * *: clean\n", false},
		"the same cron job":    {inConsole, inFile(withTimer), "keep cron job nightly", false},
		"another schedule":     {inConsole, edited(plainWeb, strings.Replace(withTimer, "0 3", "0 4", 1)), "changed: schedule\n", false},
		"another command":      {inFile(withTimer), inFile(strings.Replace(withTimer, "clean", "x", 1)), "x; changed: command\n", false},
		"removed from a file":  {inFile(withTimer), inFile(plainWeb), removed, false},
		"removed in a form":    {inConsole, derived(plainWeb), removed, false},
		"removed from source":  {derived(withTimer), derived(plainWeb), removed, false},
		"removed in staging":   {inFile(withTimer), promoted(inFile(withTimer), inFile(plainWeb)), removed, false},
		"lost to a first file": {inConsole, inFile(plainWeb), removed, true},
		"lost with the file":   {inFile(withTimer), derived(plainWeb), removed, true},
		"lost to a new source": {inConsole, derived(plainWeb + "environment: [A=1]"), removed, true},
		"lost to a promotion":  {inConsole, promoted(derived(plainWeb)), removed, true},
		"lost to a clone":      {inConsole, promoted(inConsole, derived(plainWeb)), removed, true},
		"lost a promotion later": {
			version{text: withTimer, staging: []version{derived(plainWeb)}}, promoted(inConsole, derived(plainWeb)), removed, true,
		},
		"staging takes it back": {promoted(inConsole), promoted(derived(plainWeb)), removed, false},
		"never in staging":      {inFile(withTimer), promoted(inFile(plainWeb)), removed, true},

		"a hook in a file":     {derived(plainWeb), inFile(withHook("up")), added, false},
		"a hook in a form":     {derived(plainWeb), edited(plainWeb, withHook("up")), added, false},
		"a hook in a Procfile": {derived(plainWeb), declared, added, false},
		"written in staging":   {derived(plainWeb), promoted(edited(plainWeb, withHook("up"))), added, false},
		"a guess is chosen":    {edited(withHook("up"), plainWeb), derived(withHook("up")), guessed, false},
		"a guess is kept":      {derived(withHook("up")), derived(withHook("up")), "keep before-promote hook of web", false},
		"it ran from a file":   {inFile(withHook("up")), derived(withHook("up")), "keep before-promote hook of web", false},
		"its service's name":   {inFile(renamed), derived(withHook("up")), guessed, false},
		"a guess goes away":    {derived(withHook("up")), derived(plainWeb), "remove before-promote hook of web: up (no longer runs)", false},
		"a new guess":          {derived(plainWeb), derived(withHook("up")), guessed, true},
		"guessed in staging":   {derived(plainWeb), promoted(derived(withHook("up"))), guessed, true},
		"another guess":        {derived(withHook("old")), derived(withHook("up")), "change before-promote hook of web: up (was: old;", true},
	} {
		plan := planBetween(t, c.live, c.next, false)
		if got := planText(plan); !strings.Contains(got, c.line) || plan.Destructive() != c.asks || (plan.Losses() != "") != c.asks {
			t.Errorf("%s: the plan %q has\n%swant %q, asking: %t", name, plan.Losses(), got, c.line, c.asks)
		}
		if back := planBetween(t, c.live, c.next, true); back.Destructive() {
			t.Errorf("%s: a rollback %s", name, back.Losses())
		}
	}
}

func TestPlanRevealsNoVariable(t *testing.T) {
	text := withHook("up ${TOKEN}") + strings.Replace(nightly, "clean", "[clean, '${TOKEN}']", 1)
	got := string(pb.Marshal(planBetween(t, inFile(withHook("old ${TOKEN}")), inFile(text), false)))
	if strings.Contains(got, "s3cret") || strings.Count(got, "${TOKEN}") != 3 {
		t.Errorf("the plan is %s", got)
	}
}

func TestPlanNamesOnlyTheGuessesThatChanged(t *testing.T) {
	with := func(guesses ...api.Guess) version {
		return version{text: plainWeb, held: &api.Held{Derived: plainWeb, Decisions: guesses}}
	}
	port := api.Guess{What: "port 80", From: "Dockerfile"}
	old, next := with(port, api.Guess{What: "Node 20", From: "default"}), with(port, api.Guess{What: "Node 22", From: ".nvmrc"})
	want := "remove guess: Node 20 (default)\nadd guess: Node 22 (.nvmrc)\n"
	if got := planText(planBetween(t, old, next, false)); !strings.HasSuffix(got, want) || strings.Contains(got, "port 80") {
		t.Errorf("the plan is\n%s", got)
	}
	if got := planBetween(t, with(), next, false).Guesses; got != nil {
		t.Errorf("after a build whose guesses are unknown: %+v", got)
	}
}

func TestConsentCoversOnlyTheHookThatWasShown(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	p.deploy(p.release(t, "shop", derived(plainWeb)))
	shown, other := p.release(t, "shop", derived(withHook("up"))), p.release(t, "shop", derived(withHook("drop")))
	_, _, err := Review(p.View(), shown, api.ConsentAsk)
	if api.ReasonOf(err) != api.ReasonNeedsConsent || !strings.Contains(err.Error(), `"up"`) ||
		strings.Contains(err.Error(), "no data is deleted") {
		t.Fatalf("the question is %v", err)
	}
	consent := api.Consent(api.ObjectOf(err))
	if plan, _, err := Review(p.View(), shown, consent); err != nil || !plan.Confirmed {
		t.Errorf("with consent: %+v, %v", plan, err)
	}
	if _, _, err := Review(p.View(), other, consent); api.ReasonOf(err) != api.ReasonNeedsConsent {
		t.Errorf("another command with that consent: %v", err)
	}
	if plan, hold, err := Review(p.View(), shown, ""); api.ReasonOf(err) != api.ReasonNeedsConsent || hold {
		t.Errorf("a script: %+v, hold %t, %v", plan, hold, err)
	}
	if _, hold, err := Review(p.View(), shown, api.ConsentHold); err != nil || !hold {
		t.Errorf("a push: hold %t, %v", hold, err)
	}
	if d := p.begin(shown); !d.Plan.Destructive() || Plan(p.View(), shown).Destructive() {
		t.Error("a hook that is already being deployed needs consent again")
	}
}

func TestPlanExpectsDowntime(t *testing.T) {
	const database = "resources: {db: {type: postgres, options: {mem: %d}}}\n" + plainWeb
	web := func(keys string) string { return "services: {web: {image: app, " + keys + "}}" }
	for _, c := range []struct{ live, next, want string }{
		{live: plainWeb},
		{live: web("volumes: [/data]"), want: "downtime web: the old copy stops before the new one starts, because both"},
		{live: web("volumes: [/data], scale: {count: 0}")},
		{live: web("singleton: true"), next: plainWeb, want: "because the service is a singleton"},
		{live: web("deployment: {minimum: 0, maximum: 100}"), want: "deployment.minimum"},
		{live: web("scale: {count: 2}, deployment: {minimum: 50, maximum: 100}")},
		{live: fmt.Sprintf(database, 256)},
		{fmt.Sprintf(database, 256), fmt.Sprintf(database, 512), "downtime db: unavailable while it restarts"},
	} {
		if c.next == "" {
			c.next = c.live
		}
		got := planText(planBetween(t, inFile(c.live), inFile(c.next), false))
		if !strings.Contains(got, c.want) || strings.Contains(got, "downtime") != (c.want != "") {
			t.Errorf("for %s, the plan is\n%swant %q", c.next, got, c.want)
		}
	}
}

// migrate deploys a release whose hooks run. With marks, the database db gets a restore point first.
func (p *plannedApp) migrate(c Candidate, marks bool) {
	d := p.begin(c)
	if marks {
		key, id := api.ServiceKey{App: "shop", Service: "resource-db"}, api.ProcessID("db"+d.ID)
		now := time.Unix(2e9, 0)
		group := api.Group{Key: key, Release: d.Release, Copies: []api.Copy{{ID: id, Slot: 1, Node: "n1"}}}
		report := func(s api.State) state.Command {
			return state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{id: {State: s, Health: api.HealthHealthy}})
		}
		volume := p.View().VolumesOf(key)[0].ID
		p.Must(state.ApplyPlan{Place: []api.Group{group}}, report(api.StateRunning), state.SetReady{Ready: []api.ProcessID{id}},
			state.NoteArchive{App: "shop", Volume: volume, Archive: api.Archive{Windows: []api.Window{{From: now, To: now}}}},
			state.MarkArchive{App: "shop", Volume: volume, Mark: api.Mark{Release: d.Release, Deployment: d.ID, At: now.Add(1)}},
			report(api.StateExited))
	}
	d.Hooked, d.Status = true, api.DeploySucceeded
	p.Must(state.UpdateDeployment{Deployment: d})
}

func TestPlanOfARollbackNamesTheMigrationThatItCrosses(t *testing.T) {
	p := newPlannedApp(t, api.App{})
	app := inFile("resources: {db: {type: postgres}}\n" + withHook("up"))
	var all []Candidate
	for i := range 4 {
		all = append(all, p.release(t, "shop", app))
		p.migrate(all[i], i == 2)
		all[i].Back = true
	}
	notes := func(c Candidate) (details []string) {
		for _, line := range Plan(p.View(), c).Lines() {
			if line.Action == api.PlanNote {
				details = append(details, line.Detail)
			}
		}
		return details
	}
	for i, want := range [][]string{
		{"v2 and 2 more ran migrations, which a rollback does not undo"},
		{"v3 and 1 more ran migrations, which a rollback does not undo; to go back to the earlier data, without what was " +
			"written since, run: slipway backups restore db --before-release v3 -a shop"},
		{"v4 ran a migration, which a rollback does not undo"},
		nil,
	} {
		if got := notes(all[i]); !slices.Equal(got, want) {
			t.Errorf("back to v%d: %q, want %q", i+1, got, want)
		}
	}
	if got := notes(p.release(t, "shop", app)); got != nil {
		t.Errorf("a deployment that is no rollback: %q", got)
	}

	later := time.Unix(3e9, 0)
	p.Must(state.NoteArchive{App: "shop", Volume: p.View().Volumes("shop")[0].ID,
		Archive: api.Archive{Windows: []api.Window{{From: later, To: later}}}})
	if got := Plan(p.View(), all[1]).Migration; got.Restorable != nil {
		t.Errorf("after the restore point has expired: %s", got)
	}
}
