package bubble

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/rackfile"
	"slipway/server"
	"slipway/server/calls"
)

// Team red has the app live, and has deleted the app gone. Both have the services web and api, and these domains.
var redDomains = map[api.AppName][]string{
	"live": {"www.live.test", "*.tenants.live.test", "held.rack.test", "news--api.rack.test", "shop-pr-1.rack.test",
		"early--api.new.test"},
	"gone": {"www.gone.test", "kept.rack.test"},
}

// redHosts are names of team red, or overlap one.
var redHosts = []string{
	"live.rack.test", "api.live.rack.test", "live--api.rack.test", "www.live.test", "one.tenants.live.test",
	"gone.rack.test", "api.gone.rack.test", "gone--api.rack.test", "www.gone.test", "*.gone.test",
}

// redNames are app names that would have one of team red's host names as an address.
var redNames = []string{"live--api", "gone--api", "held", "news", "kept"}

var hostRefusal = regexp.MustCompile(`belongs to (an )?app|meets .* of app|is an address of|reserved for (a|the) deleted`)

// webAndAPI returns a manifest with two routed services, of which web has some domains.
func webAndAPI(domains ...string) string {
	const small = "image: app, port: 3000, scale: {count: 1, cpu: 10, memory: 16}"
	list := ""
	if len(domains) > 0 {
		list = `, domain: "` + strings.Join(domains, ",") + `"`
	}
	return fmt.Sprintf("services:\n  web: {%s%s}\n  api: {%[1]s}\n", small, list)
}

// answering returns the app that the router sends the requests for each host name to.
func (r *rack) answering() map[string]api.AppName {
	time.Sleep(5 * time.Second) // virtual time, in which the router gets the newest table
	apps := map[string]api.AppName{}
	r.awaitTable("a route table", func(t api.RouteTable) bool {
		add := func(key api.ServiceKey, hosts []string) {
			for _, host := range hosts {
				if other, twice := apps[host]; twice && other != key.App {
					r.t.Errorf("%s leads to %s and to %s", host, other, key.App)
				}
				apps[host] = key.App
			}
		}
		for _, route := range t.Routes {
			add(route.Key, route.Hosts)
		}
		for _, added := range t.Added {
			add(added.Key, added.Hosts)
		}
		return true
	})
	return apps
}

// deleteWholly deletes an app, and waits until it is on the list of deleted apps.
func (r *rack) deleteWholly(app api.AppName) {
	r.t.Helper()
	r.must(nil, r.DeleteApp(r.ctx, app))
	r.await("the end of "+string(app), 5*time.Minute, func() bool {
		_, err := r.App(r.ctx, app)
		return api.CodeOf(err) == api.CodeNotFound || api.CodeOf(err) == api.CodeDenied
	})
}

// rival is team blue, which tries to get the host names of team red.
type rival struct {
	*rack
	admin  *rack
	forge  *forge
	convox *convox
	// built has releases of the app early, and past those that the app past has deployed, by the host that they ask for.
	// They are from the time before team red had its names.
	built, past map[string]api.ReleaseID
}

// hostEntrance is a way to get a host name.
type hostEntrance struct {
	// name is that of a call, or says what else the entrance is.
	name string
	// try returns why the rack has refused one of the inputs.
	inputs []string
	try    func(b *rival, input string) error
}

func errorOf[T any](_ T, err error) error { return err }

// TestHostNameAtEveryEntrance: there is no way for a team to get a host name of another team's app, whether that is
// running or deleted. Every call that changes something is tried here, or has a reason why it cannot give out a name.
func TestHostNameAtEveryEntrance(t *testing.T) {
	entrances := slices.Concat(domainEntrances(), releaseEntrances(), nameEntrances(), gitRunEntrances())
	for _, c := range calls.All() {
		tried := slices.ContainsFunc(entrances, func(e hostEntrance) bool { return e.name == c.Name })
		if why := givesNoHostName(c); tried == (why != "") {
			t.Errorf("call %s must have either an entrance or an excuse; it is tried: %t, excuse: %q", c.Name, tried, why)
		}
	}
	inBubble(t, []string{"n1"}, func(r *rack) {
		red := r.team("red", api.Quota{})
		defer red.Close()
		b := &rival{rack: r.team("blue", api.Quota{}), admin: r, forge: r.newForge(), convox: (&convox{r: r}).program()}
		defer b.Close()
		defer b.forge.stop()
		defer b.convox.http.CloseIdleConnections()
		b.prepare()
		for app, domains := range redDomains {
			succeeded(r, red.deploy(app, webAndAPI(domains...)))
		}
		r.must(r.MoveDomain(r.ctx, "back.test", "live"))
		r.must(red.AddDomains(r.ctx, "live", "", "back.test"))
		owners := r.answering()
		maps.DeleteFunc(owners, func(_ string, app api.AppName) bool { return redDomains[app] == nil })
		red.deleteWholly("gone")

		for _, e := range entrances {
			for _, input := range e.inputs {
				if err := e.try(b, input); err == nil || !hostRefusal.MatchString(err.Error()) {
					r.t.Errorf("%s with %s: %v", e.name, input, err)
				}
			}
			for host, app := range r.answering() {
				if owner, isRed := owners[host]; isRed && app != owner || !isRed && slices.Contains(redHosts, host) {
					r.t.Fatalf("after %s, app %s answers at %s", e.name, app, host)
				}
			}
		}

		a, err := red.UndeleteApp(r.ctx, "gone")
		r.must(nil, err)
		succeeded(r, r.end("gone", a.Deployment))
		now := r.answering()
		for host, owner := range owners {
			if now[host] != owner {
				r.t.Errorf("in the end, %s leads to %q instead of %s", host, now[host], owner)
			}
		}
	})
}

// prepare creates the apps of team blue.
func (b *rival) prepare() {
	b.built, b.past = map[string]api.ReleaseID{}, map[string]api.ReleaseID{}
	for _, host := range redHosts {
		b.built[host] = b.build("early", manifest(1, "    domain: \""+host+"\"\n"), api.BuildOptions{})
		b.past[host] = b.deploy("past", webAndAPI(host)).Release
	}
	succeeded(b.rack, b.deploy("past", webAndAPI()))
	succeeded(b.rack, b.deploy("plain", webAndAPI()))
	succeeded(b.rack, b.deploy("back", webAndAPI("back.test")))
	b.deleteWholly("back")
	for _, app := range []api.AppName{"staging", "production", "variable"} {
		b.must(b.CreateApp(b.ctx, app))
		b.must(b.SetEnv(b.ctx, app, client.EnvChange{Set: map[string]string{"HOST": string(app) + ".test"}}))
	}
	b.types("slipway deploy --image app --port 3000 -a image")
	b.stage(b.Client, "one", bare(1, "    domain: \"${HOST}\"\n"))
	succeeded(b.rack, b.deploy("variable", webAndAPI("${HOST}")))
	b.forge.becomes(b.forge.connect(api.GitSettings{}), api.RunLive, "success")
	b.must(nil, b.admin.MoveApp(b.ctx, "shop", "blue"))
}

func domainEntrances() []hostEntrance {
	return []hostEntrance{
		{"AddDomains", redHosts, func(b *rival, host string) error {
			return errorOf(b.AddDomains(b.ctx, "plain", "", host))
		}},
		{"MoveDomain", redHosts, func(b *rival, host string) error { return errorOf(b.MoveDomain(b.ctx, host, "plain")) }},
		{"SetRackDomain", []string{"new.test"}, func(b *rival, domain string) error {
			return b.admin.SetDomain(b.ctx, domain)
		}},
		{"PublishConsole", []string{"live", "gone", "gone--api", "held", "kept"}, func(b *rival, name string) error {
			return b.admin.PublishConsole(b.ctx, name)
		}},
		{"UndeleteApp", []string{"back"}, func(b *rival, app string) error { // it comes back without its domain
			a, err := b.UndeleteApp(b.ctx, app)
			b.must(nil, err)
			succeeded(b.rack, b.end(a.Name, a.Deployment))
			return errorOf(b.MoveDomain(b.ctx, "back.test", a.Name))
		}},
	}
}

func releaseEntrances() []hostEntrance {
	type promotion func(*client.Client, context.Context, api.AppName, string) (api.Deployment, error)
	promotes := func(promote promotion) func(*rival, string) error {
		return func(b *rival, host string) error {
			return errorOf(promote(b.Client, b.ctx, "early", string(b.built[host])))
		}
	}
	return []hostEntrance{
		{"Promote", redHosts, promotes((*client.Client).Promote)},
		{"PromoteRehearsed", redHosts, promotes((*client.Client).PromoteRehearsed)},
		{"Rollback", redHosts, func(b *rival, host string) error {
			return errorOf(b.Rollback(b.ctx, "past", string(b.past[host])))
		}},
		{"CreateBuild", redHosts, func(b *rival, host string) error {
			return errorOf(b.CreateBuild(b.ctx, "plain",
				client.Build{Manifest: webAndAPI(host), Options: api.BuildOptions{Promote: true}}))
		}},
		{"Deploy", redHosts, func(b *rival, host string) error {
			return errorOf(b.Deploy(b.ctx, "plain", client.Deploy{Archive: strings.NewReader(archiveWith(webAndAPI(host)))}))
		}},
		{"ChangeManifest", redHosts, (*rival).changeManifest},
		{"ImportBuild", redHosts, (*rival).importBuild},
		{"SetEnv", redHosts, func(b *rival, host string) error {
			r, err := b.SetEnv(b.ctx, "variable", client.EnvChange{Set: map[string]string{"HOST": host}})
			if err != nil {
				return err
			}
			return errorOf(b.Promote(b.ctx, "variable", string(r.ID)))
		}},
		{"the Convox API's promotion", redHosts, func(b *rival, host string) error {
			return b.asConvox("POST /apps/early/releases/"+string(b.built[host])+"/promote", url.Values{})
		}},
		{"PromoteFrom", redHosts, func(b *rival, host string) error {
			b.must(b.SetEnv(b.ctx, "production", client.EnvChange{Set: map[string]string{"HOST": host}}))
			return b.outcome(b.PromoteFrom(b.ctx, "production", "staging", false))
		}},
		{"Propose", redHosts, (*rival).proposeAndApprove},
		{"ApproveProposal", redHosts[5:6], (*rival).proposeAndApprove},
	}
}

func (b *rival) changeManifest(host string) error {
	return errorOf(b.ChangeManifest(b.ctx, "image", api.ManifestChange{Kind: api.SetText, Text: webAndAPI(host)}))
}

func (b *rival) importBuild(host string) error {
	var archive bytes.Buffer
	described, err := json.Marshal(map[string]string{"manifest": bare(1, "    domain: \""+host+"\"\n")})
	b.must(nil, err)
	packed := gzip.NewWriter(&archive)
	b.tarOf(packed, "build.json", string(described), "web.B1.tar", b.imageOf("one"))
	b.must(nil, packed.Close())
	build, err := b.ImportBuild(b.ctx, "plain", &archive)
	if err != nil {
		return err
	}
	return errorOf(b.Promote(b.ctx, "plain", string(build.Release)))
}

func (b *rival) proposeAndApprove(host string) error {
	b.must(nil, b.admin.SetPipeline(b.ctx, "early", api.Pipeline{Approval: true}))
	p, err := b.Propose(b.ctx, "early", api.ProposedChange{Kind: api.ProposeRelease, Release: b.built[host]})
	if err != nil {
		return err
	}
	return b.outcome(b.admin.Approve(b.ctx, "early", p.ID))
}

// outcome waits until the leader has carried out a proposal, and returns why it has failed.
func (b *rival) outcome(p api.Proposal, err error) error {
	if err != nil {
		return err
	}
	b.await("the end of the proposal", 5*time.Minute, func() bool {
		p, err = b.Proposal(b.ctx, p.App, p.ID, false)
		return err != nil || !p.Ended.IsZero()
	})
	return errors.Join(err, errors.New(p.Cause))
}

func (b *rival) asConvox(row string, form url.Values) error {
	_, answer := b.convox.send(ask{row: row, form: form}, strings.TrimSpace(b.admin.file(server.AdminTokenFile)))
	return errors.New(answer)
}

func nameEntrances() []hostEntrance {
	return []hostEntrance{
		{"CreateApp", redNames, func(b *rival, name string) error { return errorOf(b.CreateApp(b.ctx, api.AppName(name))) }},
		{"Deploy", redNames, func(b *rival, name string) error {
			return errorOf(b.Deploy(b.ctx, api.AppName(name), client.Deploy{Archive: strings.NewReader(archiveWith(webAndAPI()))}))
		}},
		{"RenameApp", redNames, func(b *rival, name string) error {
			return errorOf(b.RenameApp(b.ctx, "past", api.AppName(name)))
		}},
		{"BeginClone", redNames, func(b *rival, name string) error {
			return errorOf(b.BeginClone(b.ctx, api.CloneRequest{Origin: "past", Name: api.AppName(name)}, nil))
		}},
		{"ApplyRack", redNames, func(b *rival, name string) error {
			file := rackfile.File{Version: 1, Apps: map[string]rackfile.App{name: {}}}
			plan, err := b.admin.ApplyRack(b.ctx, file, client.Apply{})
			return fmt.Errorf("%+v: %w", plan, err)
		}},
		{"the Convox API's new app", redNames, func(b *rival, name string) error {
			return b.asConvox("POST /apps", url.Values{"name": {name}})
		}},
	}
}

// gitRunEntrances all start runs of the app shop. A webhook only makes the rack poll at once.
func gitRunEntrances() []hostEntrance {
	pushes := func(then func(b *rival) error) func(*rival, string) error {
		return func(b *rival, host string) error {
			commit := b.forge.push(webAndAPI(host))
			b.must(nil, then(b))
			return errors.New(b.forge.becomes(commit, api.RunFailed, "failure").Message)
		}
	}
	some := []string{"www.live.test", "gone.rack.test"}
	return []hostEntrance{
		{"the poll of a repository", some, pushes(func(*rival) error { return nil })},
		{"DeployGit", some, pushes(func(b *rival) error { return errorOf(b.DeployBranch(b.ctx, "shop", "")) })},
		{"ConnectGit", some, pushes(func(b *rival) error {
			return errorOf(b.admin.ConnectGit(b.ctx, "shop", api.GitSettings{Repository: "acme/shop"}, ""))
		})},
		{"SetPreviews", []string{"shop-pr-1"}, func(b *rival, _ string) error {
			b.must(nil, b.admin.EnablePreviews(b.ctx, "shop", api.PreviewSettings{}, nil, nil))
			b.forge.becomes(b.forge.propose(2, 1, webAndAPI(redHosts[:4]...)), api.RunLive, "success") // without them
			return errors.New(b.forge.becomes(b.forge.propose(1, 1, webAndAPI()), api.RunFailed, "failure").Message)
		}},
	}
}

// hostExcuses has the calls that cannot give an app a host name, although their Effect does not show that.
var hostExcuses = map[string]string{
	"it deploys the services of a release that the app already runs, and those ask for no new name": `
		StartApp Session`,
	"it deploys only resources, which have no domains":                                 `PromoteResources`,
	"it only sets a value, which the rack then deploys as SetEnv and Promote do":       `PutSharedVariable`,
	"it lets a waiting run go on, which then creates its preview as after SetPreviews": `ApprovePreview`,
	"it gives up names, or sets when that happens":                                     `DeleteApp ExpireApp RemoveDomains`,
	"it changes which certificate is shown for a name, but not which app answers": `
		PutCertificate RemoveCertificate RenewCertificate UseCertificate PutCertificateAuthority
		RemoveCertificateAuthority PutDNSProvider RemoveDNSProvider`,
	"it changes no owner, see TestAnUpgradeChangesNoAddress": `FinishUpgrade`,
	"it changes an app, but neither its name nor its release": `
		LockApp MoveApp CloseNetwork PauseApp ResumeApp SetPipeline FreezeApp Scale CreateBaseBackup DisconnectGit
		PauseGit SetTimer StopProcess KillProcess RemoveSharedVariable Silence PutChannel RemoveChannel`,
	"it changes the rack's machines or settings, but not its domain": `
		FreeDisks PutTeam RemoveTeam PutCatalogue PutBackupStore RemoveBackupStore SetRecoveryKey PutAWS RemoveAWS
		PutGitHost RemoveGitHost PutQueue RemoveQueue RemoveNode SpreadCopies RemoveServer SetEncryption
		RotateAuthority PutRegistry ShareRegistry RemoveRegistry PutAddress RemoveAddress PutDrain RemoveDrain`,
}

// givesNoHostName returns why a call cannot give an app a host name, or "" if it can.
func givesNoHostName(c *calls.Call) string {
	for why, names := range hostExcuses {
		if slices.Contains(strings.Fields(names), c.Name) {
			return why
		}
	}
	// These stand for the calls that read, change access, store a file, steer an operation, delete data or probe.
	for _, like := range []*calls.Call{calls.GetApp.Call, calls.CreateToken.Call, calls.PushImage.Call,
		calls.CancelDeployment.Call, calls.DeleteBackup.Call, calls.TestDrain.Call} {
		if c.Effect.WhyNot == like.Effect.WhyNot {
			return c.Effect.WhyNot
		}
	}
	names := func(k api.OperationKind) bool {
		return slices.Contains([]api.OperationKind{api.OpBuild, api.OpDeployment, api.OpClone, api.OpRename}, k)
	}
	if len(c.Effect.Begins) > 0 && !slices.ContainsFunc(c.Effect.Begins, names) {
		return "it begins no operation that gives an app a name or another manifest"
	}
	return ""
}
