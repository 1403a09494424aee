package bubble

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/e2e/awsfake"
	"slipway/e2e/oldrack"
	"slipway/server/calls"
)

// planted begins every secret that these tests choose.
const planted = "PLANTED"

// secretive puts variables into all kinds of settings. Only some have names that suggest a secret.
const secretive = `
environment: ["*"]
labels: {owner: "${LABEL}"}
resources:
  db: {type: postgres}
  own: {type: postgres, login: {password: "${DB_PASSWORD}"}}
configs: [{id: conf, value: "key=${CONFIG}"}]
timers:
  tidy: {schedule: '* * * * *', command: [exit, '0'], service: web}
jobs:
  report: {service: web, command: [print, JOB_TOKEN]}
services:
  web:
    build: {path: ., args: ["ARG=${ARGUMENT}"]}
    command: serve ${COMMAND}
    domain: ${HOST}
    port: ${PORT}
    resources: [db, own]
    configMounts: [{id: conf, dir: /etc/app, filename: conf}]
    health: {path: "/up?key=${HEALTH}", grace: 1, interval: 2}
    liveness: {path: "/live/${LIVENESS}"}
    metrics: {port: 3000, path: "/metrics?key=${METRICS}"}
    scale: {count: 1-2, targets: {queries: [{query: 'sum(queue{key="${TARGET}"})', value: 1}]}}
    http:
      auth: {ann: WEB_PASSWORD}
      forwardAuth: https://sso.example.org/verify?key=${FORWARD}
      open: ["/hooks/${OPEN}"]
      headers: {X-Shared: "${SHARED}"}
`

func secretiveEnv() map[string]string {
	env := map[string]string{"HOST": "shop.example.org", "PORT": "3000", "SHARED": planted + "_shared"}
	for name := range strings.FieldsSeq("LABEL DB_PASSWORD CONFIG ARGUMENT COMMAND HEALTH LIVENESS " +
		"METRICS TARGET WEB_PASSWORD FORWARD OPEN API_TOKEN") {
		env[name] = planted + "_" + strings.ToLower(name)
	}
	return env
}

// notSearched has the calls that a viewer may make, and that the search does not get an answer from.
var notSearched = map[string]string{
	"OpenConsole":      "it returns a link for the caller, and nothing of an app",
	"SignOut":          "it returns nothing",
	"VisitPreview":     "it returns a link to a preview",
	"GetKeptRelease":   "it is about Slipway's own programs",
	"ReadReleaseFile":  "it is about Slipway's own programs",
	"FindDomains":      "it looks up the host names that its caller gives",
	"GetTemplate":      "templates come with Slipway or from a catalogue",
	"GetArchive":       "a rack in a bubble keeps no archives",
	"FindPoint":        "a rack in a bubble keeps no archives",
	"GetLoginProvider": "the rack has no login provider, and the tests of logins check its secret",
	"GetDeviceLogin":   "the rack has no login provider",
}

// TestSecretsAreShownOnlyToThoseWhoMayReadThem plants secrets in every place that can hold one, and searches all that a
// viewer of the apps and a deployer of another team can get, and the files of the server.
func TestSecretsAreShownOnlyToThoseWhoMayReadThem(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.probeTarget = func(a *api.Assignment) string { return cmp.Or(a.Written[a.Spec.Health.Path], a.Spec.Health.Path) }
		f := r.newForge()
		defer f.stop()
		secrets := slices.Concat(r.plantInShop(), r.plantInRack(), []string{planted, "TOPSECRET", "$2a$"})
		r.plantInSources(f)
		f.with(func() { secrets = append(secrets, f.secret) }) // of the webhook
		wait(3 * time.Minute)                                  // for timers and troubles
		r.storesNone(planted)
		r.printSecrets() // the last lines of a process are stored as it printed them
		wait(time.Minute)
		apps := []api.AppName{"shop", "compose", "git", "git-pr-1"}

		viewer := r.search("a viewer", client.NewToken{Name: "vera", Role: api.RoleViewer}, apps, secrets)
		r.findsAll("what the viewer gets", viewer.all.String(), "GET /up?key=${HEALTH}",
			"${API_TOKEN}", "${JOB_TOKEN}", "shop.example.org")
		viewer.findsNoHiddenText()
		for _, call := range calls.All() {
			readable := call.Right == calls.Read || call.Right == calls.Anyone && call.Effect.Reads()
			if readable && !viewer.answered[call.Name] && notSearched[call.Name] == "" {
				t.Errorf("a viewer may call %s, which the search has no answer from; see requestsFor", call.Name)
			}
		}
		r.must(r.CreateTeam(r.ctx, api.Team{Name: "blue"}))
		r.search("another team", client.NewToken{Name: "bob", Role: api.RoleDeployer, Teams: []api.TeamName{"blue"}},
			apps, secrets)
	})
}

// plantInShop deploys secretive, and returns the secrets that the rack has generated for it.
func (r *rack) plantInShop() []string {
	env := secretiveEnv()
	r.must(nil, r.PutSharedVariable(r.ctx, "", "SHARED", env["SHARED"]))
	env["SHARED"] = api.SharedPrefix + "SHARED"
	r.must(r.CreateApp(r.ctx, "shop"))
	r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: env}))
	succeeded(r, r.deployDockerfile("shop", secretive, map[string]string{"GIVEN": planted + "_given"}))
	generated := r.getsRealValues(planted + "_health")

	r.must(r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"print", planted}, Detach: true,
		Env: map[string]string{"ONCE": planted + "_run"}}))
	r.types("slipway apps backup shop --name one")
	if d := r.set("shop", map[string]string{"HEALTH": planted + "_wrong", "MODE": "sick"}); d.Status == api.DeploySucceeded {
		r.t.Fatal("a release that fails its health check is live")
	}
	r.must(r.Propose(r.ctx, "shop", api.ProposedChange{Kind: api.ProposeVariables,
		Set: map[string]string{"HEALTH": planted + "_proposed", "LABEL": planted + "_proposed_label"}}))
	return []string{generated}
}

// printSecrets lets processes of shop write secrets to their logs.
func (r *rack) printSecrets() {
	r.must(r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"print", "API_TOKEN"}, Detach: true}))
	r.must(r.Run(r.ctx, "shop", client.Run{Service: "web", Command: []string{"print", "DB_URL"}, Detach: true}))
	r.must(r.RunJob(r.ctx, "shop", api.JobRequest{Name: "report", Env: map[string]string{"JOB_TOKEN": planted + "_job"}}))
}

// deployDockerfile deploys a manifest with a source that has a Dockerfile.
func (r *rack) deployDockerfile(app api.AppName, text string, args map[string]string) api.Deployment {
	source, err := r.UploadSource(r.ctx, app, strings.NewReader(tgz(map[string]string{"Dockerfile": "FROM scratch\nARG ARG"})))
	r.must(nil, err)
	b, err := r.CreateBuild(r.ctx, app, client.Build{Source: source, Manifest: text, ManifestFile: "slipway.yml",
		Options: api.BuildOptions{Args: args}})
	r.must(nil, err)
	r.await("the end of the build", time.Minute, func() bool {
		b, err = r.Build(r.ctx, app, string(b.ID))
		return err != nil || b.Status.Ended()
	})
	return r.promote(app, string(b.Release))
}

// getsRealValues checks that the node of shop has the values of secretive, and returns the database's password.
func (r *rack) getsRealValues(health string) (password string) {
	r.t.Helper()
	var sent strings.Builder
	for _, m := range r.machines {
		for _, value := range m.assigned.Range {
			sent.Write(pb.Marshal(value))
			if a := value.(*api.Assignment); a.App == "shop" && a.Service == "web" {
				password = a.Env["DB_PASS"]
			}
		}
		m.router.mu.Lock()
		sent.Write(pb.Marshal(m.router.table))
		m.router.mu.Unlock()
	}
	r.findsAll("what the node gets", sent.String(), `"path":"/up?key=`+health, "/live/PLANTED_liveness", "=PLANTED_metrics",
		`"owner":"PLANTED_label"`, "https://sso.example.org/verify?key=PLANTED_forward", "/hooks/PLANTED_open",
		`"value":"PLANTED_shared"`)
	if strings.Contains(sent.String(), "$sealed.") || password == "" {
		r.t.Errorf("the node gets a sealed text, or no password: %s", &sent)
	}
	return password
}

// plantInRack gives the rack its own secrets, and returns those that do not begin with planted.
func (r *rack) plantInRack() []string {
	r.must(r.PutRegistry(r.ctx, api.RegistryLogin{Server: "images.test", Username: "ann", Password: planted + "_registry"}))
	r.must(r.PutDrain(r.ctx, "logs", "shop", api.DrainTarget{URL: "https://ann:" + planted + "@logs.test/" + planted,
		Headers: map[string]string{"X-Key": planted + "_header"}}))
	hook := client.NewWebhookSecret()
	r.must(r.PutChannel(r.ctx, client.NewChannel{ChannelKey: api.ChannelKey{App: "shop", Name: "ops"},
		Target: api.ChannelTarget{URL: "https://chat.test/" + planted, Secret: hook}}))
	at := account
	at.Endpoint = "http://aws.test"
	r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))

	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	r.must(nil, err)
	own := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"shop.example.org"}, NotBefore: time.Now(),
		NotAfter: time.Now().AddDate(1, 0, 0)}
	cert, err := x509.CreateCertificate(rand.Reader, own, own, private.Public(), private)
	r.must(nil, err)
	der, err := x509.MarshalPKCS8PrivateKey(private)
	r.must(nil, err)
	key, dir := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), r.t.TempDir()
	r.must(nil, os.WriteFile(dir+"/cert", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	r.must(nil, os.WriteFile(dir+"/key", key, 0o600))
	r.types("slipway rack certs import " + dir + "/cert " + dir + "/key")
	// The key of the fake AWS is an everyday word, so it counts only as a whole value.
	return []string{hook, `:"` + awsfake.SecretKey + `"`, strings.Split(string(key), "\n")[1]}
}

// plantInSources deploys a Compose file with its env files, and a repository with a preview.
func (r *rack) plantInSources(f *forge) {
	dir := r.t.TempDir()
	for name, text := range map[string]string{
		"compose.yaml": "services:\n  web:\n    image: app\n    ports: ['80:3000']\n    env_file: web.env\n" +
			"    environment:\n      FROM_DOTENV: ${DOTENV}\n      STRIPE_KEY: " + planted + "_written\n",
		".env": "DOTENV=" + planted + "_dotenv\n", "web.env": "FROM_FILE=" + planted + "_file\n",
	} {
		r.must(nil, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	r.must(r.CreateApp(r.ctx, "compose"))
	r.types("slipway deploy " + dir + " -a compose")

	text := bare(1, "    labels: {key: '${LABEL}'}\n")
	f.push(text)
	f.propose(1, 1, text+"    command: serve 2\n")
	r.must(r.CreateApp(r.ctx, "git"))
	r.must(r.SetEnv(r.ctx, "git", client.EnvChange{Set: map[string]string{"LABEL": planted + "_git"}}))
	r.must(r.ConnectGit(r.ctx, "git", api.GitSettings{Repository: "acme/shop"}, ""))
	r.must(nil, r.EnablePreviews(r.ctx, "git", api.PreviewSettings{}, map[string]string{"LABEL": planted + "_preview"}, nil))
	r.statusIs("git", "running")
	r.statusIs("git-pr-1", "running")
}

// search looks for secrets in all that a new token can get.
func (r *rack) search(who string, asked client.NewToken, apps []api.AppName, secrets []string) *searcher {
	_, token, err := r.CreateToken(r.ctx, asked)
	r.must(nil, err)
	s := &searcher{rack: r, who: who, token: token, secrets: secrets, apps: apps, ids: map[api.AppName][]string{},
		answered: map[string]bool{}}
	admin := newCaller(r, 0)
	defer admin.conn.Close()
	for _, app := range apps {
		for _, list := range []*calls.Call{calls.ListReleases.Call, calls.ListBuilds.Call, calls.ListDeployments.Call,
			calls.ListProcesses.Call, calls.ListProposals.Call, calls.ListJobs.Call, calls.ListOperations.Call} {
			s.ids[app] = append(s.ids[app], admin.ids(list, app)...)
		}
	}
	s.searchCalls()
	s.searchHTTP()
	r.t.Logf("%s has read %d pages, and %d bytes in all", who, s.searchConsole(), s.all.Len())
	return s
}

// storesNone fails if a file of the server contains a text.
func (r *rack) storesNone(secret string) {
	r.must(nil, filepath.WalkDir(filepath.Join(r.dir, "server"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if at := strings.Index(string(content), secret); at >= 0 {
			r.t.Errorf("%s has a secret: %q", path, content[max(0, at-200):min(len(content), at+60)])
		}
		return err
	}))
}

// TestSecretsInOlderReleasesAreHiddenAndThenSealed: before an upgrade is finished, releases are stored as version 0.6.0
// stores them, and its agents quote the real path of a health check.
func TestSecretsInOlderReleasesAreHiddenAndThenSealed(t *testing.T) {
	withStoredMachine(t, "0.6.0", func(s *storedRack) {
		s.probeTarget = func(a *api.Assignment) string { return a.Spec.Health.Path }
		const text = `
environment: [MODE=]
services:
  web: {image: app, port: 3000, health: "/up?key=${HEALTH}", labels: {pin: "${PIN}"}, http: {headers: {X-Key: "${HEALTH}"}}}`
		s.node.awaitCopies(oldrack.App)
		s.must(s.CreateApp(s.ctx, "older"))
		s.must(s.SetEnv(s.ctx, "older", client.EnvChange{Set: map[string]string{"HEALTH": planted + "_1", "PIN": "x" + planted}}))
		succeeded(s.rack, s.deploy("older", text))
		s.set("older", map[string]string{"HEALTH": planted + "_2", "MODE": "sick"})
		succeeded(s.rack, s.set("older", map[string]string{"HEALTH": planted + "_1", "MODE": ""}))
		running := s.processes("older")
		search := func(name string) {
			viewer := s.search(name, client.NewToken{Name: name, Role: api.RoleViewer}, []api.AppName{"older"}, []string{planted})
			s.findsAll("what the viewer gets", viewer.all.String(), "GET /up?key=${HEALTH}")
		}
		label := func() string {
			services, err := s.Services(s.ctx, "older")
			s.must(nil, err)
			return services[0].Labels["pin"]
		}
		search("before")
		if got := label(); got != "x"+planted {
			t.Errorf("a server of 0.6.0 would give its nodes the label %q", got)
		}

		s.finishesUpgrade()
		wait(time.Minute)
		search("after")
		if got := label(); got != "${PIN}" {
			t.Errorf("the release is not sealed: an admin sees the label %q", got)
		}
		succeeded(s.rack, s.set("older", map[string]string{"UNUSED": "1"}))
		if now := s.processes("older"); len(now) != 1 || now[0].ID != running[0].ID {
			t.Errorf("process %s was replaced: %+v", running[0].ID, now)
		}
		s.node.router.mu.Lock()
		defer s.node.router.mu.Unlock()
		s.findsAll("the routes", string(pb.Marshal(s.node.router.table)), planted+"_1")
	})
}
