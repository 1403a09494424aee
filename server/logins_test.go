package server

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/await"
	"slipway/e2e/issuer"
	"slipway/e2e/need"
	"slipway/raftstore/state"
	"slipway/server/auth/logins"
	"slipway/server/secrets"
)

// loginRack is a rack with a login provider. Its console has one name, behind which the servers take turns.
type loginRack struct {
	*issuer.Issuer
	t     *testing.T
	all   []*member
	ca    string
	admin *client.Client
	turn  int
}

const loginConsole = "https://console.test"

func newLoginRack(t *testing.T, all []*member) *loginRack {
	r := &loginRack{Issuer: issuer.Start(t), t: t, all: all, ca: all[0].file(t, TrustFile), admin: admin(t, all[0], all)}
	for _, app := range []api.AppName{"shop", "blog"} {
		r.must(second(r.admin.CreateApp(t.Context(), app)))
	}
	r.must(second(r.admin.PutLoginProvider(t.Context(), r.Provider(loginConsole), r.ClientSecret)))
	for _, rule := range []api.LoginRule{
		{Name: "ops", Group: "ops", Role: api.RoleAdmin},
		{Name: "shop", Group: "shop", Role: api.RoleDeployer, Apps: []api.AppName{"shop"}},
		{Name: "staff", Group: "staff", Role: api.RoleViewer},
		{Name: "ci", Role: api.RoleDeployer, Apps: []api.AppName{"shop"}, Jobs: &api.JobRule{Host: api.JobGitHub,
			Issuer: r.Issuer.Issuer(), RepositoryID: "74", Refs: []string{"refs/heads/main"}}},
	} {
		r.must(second(r.admin.PutLoginRule(t.Context(), rule)))
	}
	return r
}

func oneLoginRack(t *testing.T) *loginRack {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	m := start(t, cfg)
	<-m.Ready()
	return newLoginRack(t, []*member{m})
}

func second[T any](_ T, err error) error { return err }

func (r *loginRack) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *loginRack) refused(what string, err error, says string) {
	r.t.Helper()
	if api.CodeOf(err) != api.CodeDenied || !strings.Contains(err.Error(), says) {
		r.t.Errorf("%s: %v, want %q", what, err, says)
	}
}

func (r *loginRack) next() *member {
	r.turn++
	return r.all[r.turn%len(r.all)]
}

// as returns a client of the next server.
func (r *loginRack) as(secret string) *client.Client {
	c, err := client.Dial(r.t.Context(), client.Context{Addr: r.next().cfg.GRPCAddr, CA: r.ca, Token: secret})
	r.must(err)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// cookies are those of one browser.
type cookies map[string]string

// open sends a request to the console of the next server, and expects a status and a text. It returns where the
// answer leads.
func (r *loginRack) open(jar cookies, address string, form url.Values, status int, says string) string {
	r.t.Helper()
	method, path := http.MethodGet, strings.TrimPrefix(address, loginConsole)
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequest(method, "https://"+r.next().cfg.HTTPAddr+path, strings.NewReader(form.Encode()))
	r.must(err)
	req.Host = "console.test"
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for name, value := range jar {
		req.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	answer, err := (&http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}).RoundTrip(req)
	r.must(err)
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != status || !strings.Contains(string(body), says) {
		r.t.Fatalf("%s: %s, want %d and %q:\n%s", path, answer.Status, status, says, body)
	}
	for _, c := range answer.Cookies() {
		if jar[c.Name] = c.Value; c.MaxAge < 0 {
			delete(jar, c.Name)
		}
	}
	return cmp.Or(answer.Header.Get("Location"), strings.TrimPrefix(answer.Header.Get("Refresh"), "0; url="))
}

// signIn signs a browser in, and returns the secret of its pass.
func (r *loginRack) signIn(who mockoidc.User, status int, says string) string {
	r.t.Helper()
	jar := cookies{}
	r.open(jar, r.Visit(r.open(jar, "/console/login", nil, 303, ""), who).String(), nil, status, says)
	return jar["__Host-slipway-443"]
}

// approve begins a device login, and approves it in a new browser.
func (r *loginRack) approve(who mockoidc.User, status int, says string) api.DeviceLogin {
	r.t.Helper()
	d, err := r.as("").BeginDeviceLogin(r.t.Context(), "ann@laptop")
	r.must(err)
	jar := cookies{}
	page := r.open(jar, "/console/device", url.Values{"request": {d.Request}}, 200, "")
	r.open(jar, r.Visit(page, who).String(), nil, status, says)
	return d
}

// renew does what the leader would do after a while.
func (r *loginRack) renew(after time.Duration) error {
	m := r.all[awaitLeader(r.t, r.all)]
	return logins.Renewer{Store: m.store, Secrets: secrets.New(m.keyring), Log: slog.New(slog.DiscardHandler),
		Issuers: logins.NewIssuers(func() time.Time { return time.Now().Add(after) })}.Once(r.t.Context())
}

// TestLoginsAcrossServers: each request goes to another server, and the leader stops while a browser and a CLI are at
// the provider.
func TestLoginsAcrossServers(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, ctx := newLoginRack(t, startThree(t)), t.Context()
	ann, browser, phone := issuer.Person("ann", "shop", "staff"), cookies{}, cookies{}
	r.open(browser, "/console/apps/shop", nil, 401, loginConsole+"/console/login?to=%2Fconsole%2Fapps%2Fshop")
	back := r.Visit(r.open(browser, "/console/login?to=/console/apps/shop", nil, 303, ""), ann)
	d, err := r.as("").BeginDeviceLogin(ctx, "ann@laptop")
	r.must(err)
	r.open(phone, d.URL, nil, 200, d.Code)
	approved := r.Visit(r.open(phone, "/console/device", url.Values{"request": {d.Request}}, 200, ""), ann)
	r.refused("before the approval", second(r.as(d.Secret).Caller(ctx)), "not known")

	leader := awaitLeader(t, r.all)
	r.all[leader].end()
	r.all = slices.Concat(r.all[:leader], r.all[leader+1:])
	awaitLeader(t, r.all)
	for range r.all {
		rack := r.as("")
		await.For(t, "answer", time.Minute, func() (string, bool) { return "", second(rack.LoginProvider(ctx)) == nil })
	}

	r.open(cookies{}, back.String(), nil, 403, "has not started a login")
	if to := r.open(browser, back.String(), nil, 303, ""); to != "/console/apps/shop" {
		t.Errorf("the login leads to %q", to)
	}
	r.open(browser, "/console/apps/shop", nil, 200, "ann@example.com")
	r.open(browser, "/console/apps/blog", nil, 200, "has not been deployed yet")
	r.open(phone, approved.String(), nil, 200, "The CLI is logged in")
	if now, err := r.as("").DeviceLogin(ctx, d.Request); err != nil || !now.Approved || now.Secret != "" || len(phone) > 0 {
		t.Errorf("after the approval: %+v, %v, cookies %v", now, err, phone)
	}
	r.open(phone, d.URL, nil, 409, "has been used")
	r.refused("the variables of an app that she only sees", second(r.as(d.Secret).SetEnv(ctx, "blog", client.EnvChange{})), "")
	who, err := r.as(d.Secret).Caller(ctx)
	if err != nil || who.Role != api.RoleDeployer || !slices.Equal(who.Apps, []api.AppName{"shop"}) ||
		*who.Person != (api.Person{Issuer: r.Issuer.Issuer(), Subject: "id-of-ann"}) {
		t.Errorf("the CLI is %+v, %v", who, err)
	}
	r.must(r.renew(logins.RenewAfter))
}

// TestStrangersWriteNothing: whatever callers without a rule send, the log does not grow.
func TestStrangersWriteNothing(t *testing.T) {
	t.Parallel()
	r, ctx := oneLoginRack(t), t.Context()
	store, nobody := r.all[0].store, r.as("")
	claims := r.GitHub(logins.Audience(store.View()))
	const rounds = 20
	before := store.View().Index()
	for range rounds {
		eve := issuer.Person("eve", "<b>guests</b>")
		r.signIn(eve, 403, "&lt;b&gt;guests")
		r.refused("no rule", second(nobody.DeviceLogin(ctx, r.approve(eve, 403, "No rule").Request)), "the browser says why")
		d, err := nobody.BeginDeviceLogin(ctx, "eve")
		r.must(err)
		r.open(cookies{}, "/console/device", url.Values{"request": {d.Request}, "deny": {"1"}}, 200, "denied")
		r.refused("denied", second(nobody.DeviceLogin(ctx, d.Request)), "denied it in the browser")
		r.open(cookies{}, "/console/device", url.Values{"request": {d.Request}}, 403, "denied")
		r.refused("another repository", second(nobody.LogInJob(ctx, r.Sign(claims, issuer.Claims{"repository_id": "9"}))),
			`with the ID "9"`)
		r.must(second(nobody.LogInJob(ctx, r.Sign(claims, nil)))) // only the first one writes
	}
	if n := store.View().Index() - before; n >= rounds/2 { // the rack has a few entries of its own
		t.Errorf("%d entries in %d rounds", n, rounds)
	}
	jar := cookies{}
	if to := r.open(jar, r.Visit(r.open(jar, "/console/login?to=//other.test/console/", nil, 303, ""),
		issuer.Person("ann", "ops")).String(), nil, 303, ""); to != "/console/" {
		t.Errorf("a login leads to %q", to)
	}
	var snapshot bytes.Buffer
	r.must(store.View().Encode(&snapshot))
	for _, secret := range []string{r.ClientSecret, jar["__Host-slipway-443"], "id-of-eve", "eyJhbGci"} {
		if strings.Contains(snapshot.String(), secret) {
			t.Errorf("the state has %q", secret)
		}
	}
}

// TestALoginMintsNothing that outlasts it, also that of an admin.
func TestALoginMintsNothing(t *testing.T) {
	t.Parallel()
	r, ctx := oneLoginRack(t), t.Context()
	ann := issuer.Person("ann", "ops")
	d := r.approve(ann, 200, "role admin")
	cli := r.as(d.Secret)
	_, _, err := cli.CreateToken(ctx, client.NewToken{Name: "mine", Role: api.RoleViewer})
	r.refused("a token", err, "slipwayd admin-token")
	r.refused("a rule", second(cli.PutLoginRule(ctx, api.LoginRule{Name: "me", Subject: ann.Subject, Role: "admin"})), "outlast")
	r.refused("a link by a browser", second(r.as(r.signIn(ann, 303, "")).OpenConsole(ctx)), "a browser cannot")

	link, err := cli.OpenConsole(ctx)
	r.must(err)
	pass, err := r.as(link.Secret).SignIn(ctx)
	r.must(err)
	r.must(second(r.as(pass.Secret).Tokens(ctx)))
	r.must(cli.SignOut(ctx))
	r.refused("the CLI after its logout", second(cli.Caller(ctx)), "slipway login")
	jar := cookies{}
	again := r.open(jar, "/console/device", url.Values{"request": {d.Request}}, 200, "")
	r.open(jar, r.Visit(again, ann).String(), nil, 409, "approved already")
	r.refused("its browser", second(r.as(pass.Secret).Caller(ctx)), "has ended")

	job, err := r.as("").LogInJob(ctx, r.Sign(r.GitHub(logins.Audience(r.all[0].store.View())), nil))
	r.must(err)
	r.refused("a job in the console", second(r.as(job.Secret).SignIn(ctx)), "a CI job cannot")
	r.must(r.renew(state.JobLife))
	r.refused("a job that has ended", second(r.as(job.Secret).Caller(ctx)), "not known")
}

// TestLoginsFollowTheProvider: a renewal reads the groups again, and streams end with the rights that they began with.
func TestLoginsFollowTheProvider(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, ctx := oneLoginRack(t), t.Context()
	people, racks, streams := map[string]*mockoidc.MockUser{}, map[string]*client.Client{}, map[string]chan error{}
	for _, name := range []string{"demoted", "left", "removed", "stays"} {
		people[name] = issuer.Person(name, "ops", "staff")
		rack, ended, open := r.as(r.approve(people[name], 200, "").Secret), make(chan error, 1), make(chan bool, 1)
		racks[name], streams[name] = rack, ended
		go func() {
			ended <- rack.Events(ctx, client.EventQuery{Last: 1}, func(api.Event) error {
				select {
				case open <- true:
				default:
				}
				return nil
			})
		}()
		<-open
	}
	people["demoted"].Groups, people["left"].Groups = []string{"staff"}, nil
	r.must(r.renew(logins.RenewAfter - time.Minute))
	r.must(second(racks["left"].Tokens(ctx))) // it was too early
	r.must(r.admin.RemovePerson(ctx, "removed@example.com"))
	r.must(r.renew(logins.RenewAfter))
	r.refused("demoted", second(racks["demoted"].Tokens(ctx)), "the role viewer")
	r.must(second(racks["demoted"].Apps(ctx)))
	for name, says := range map[string]string{"demoted": "has lost rights", "left": "not known", "removed": "not known"} {
		select {
		case err := <-streams[name]:
			r.refused("the stream of "+name, err, says)
		case <-time.After(time.Minute):
			t.Errorf("the stream of %s goes on", name)
		}
	}
	if len(streams["stays"]) > 0 {
		t.Errorf("the stream of somebody else has ended: %v", <-streams["stays"])
	}
	if who, err := racks["stays"].Caller(ctx); err != nil || time.Until(who.Expires) <= state.ClaimsLife {
		t.Errorf("the renewal has not extended %+v: %v", who, err)
	}
	r.signIn(people["removed"], 403, "slipway rack logins admit removed@example.com")
	r.must(r.admin.AdmitPerson(ctx, "removed@example.com"))
	r.signIn(people["removed"], 303, "")
	r.refused("the old login of somebody who is back", second(racks["removed"].Caller(ctx)), "not known")
}

// TestLoginsWithoutTheProvider: while it is away, logins last for twelve hours. If it refuses, they end.
func TestLoginsWithoutTheProvider(t *testing.T) {
	t.Parallel()
	r, ctx := oneLoginRack(t), t.Context()
	ann := issuer.Person("ann", "ops")
	cli := r.as(r.approve(ann, 200, "").Secret)
	clear(r.SessionStore.Store) // it answers invalid_grant
	r.must(r.renew(logins.RenewAfter))
	r.refused("refused", second(cli.Caller(ctx)), "slipway login")

	cli = r.as(r.approve(ann, 200, "").Secret)
	for _, session := range r.SessionStore.Store {
		session.Scopes = []string{"profile"} // no ID token any more, and a user info without groups
	}
	if err := r.renew(logins.RenewAfter); err == nil || !strings.Contains(err.Error(), "without an ID token") {
		t.Errorf("a renewal that says nothing of groups: %v", err)
	}
	r.must(second(cli.Tokens(ctx)))
	r.must(r.Server.Close())
	if err := r.renew(state.ClaimsLife - time.Minute); err == nil || !strings.Contains(err.Error(), "cannot ask") {
		t.Errorf("a renewal without the provider: %v", err)
	}
	r.must(second(cli.Caller(ctx)))
	r.must(r.renew(state.ClaimsLife))
	r.refused("after twelve hours", second(cli.Caller(ctx)), "slipway login")
	all, err := r.admin.Logins(ctx) // with the static token
	if err != nil || len(all.People) != 1 || all.People[0].Token != nil || all.People[0].Renews {
		t.Errorf("%+v, %v", all, err)
	}
}
