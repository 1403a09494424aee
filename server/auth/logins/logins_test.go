package logins

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"

	"slipway/api"
	"slipway/e2e/issuer"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// keys stands for the keyring of a rack.
type keys string

func (k keys) Digest(plain []byte) string {
	sum := sha256.Sum256(append([]byte(k), plain...))
	return hex.EncodeToString(sum[:])
}

const seed = "abcdefghijklmnopqrstuvwxyz"

func says(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", what, err, want)
	}
}

// rackFor returns a state with a rule for the main branch of repository 74.
func rackFor(t *testing.T, host, address string) *state.View {
	r, err := Rule(api.LoginRule{Name: "ci", Role: api.RoleDeployer,
		Jobs: &api.JobRule{Host: host, Issuer: address, RepositoryID: "74", Refs: []string{"refs/heads/main"}}})
	if err != nil {
		t.Fatal(err)
	}
	s := statetest.New(t)
	s.Must(state.PutLoginRule{Rule: r})
	return s.View()
}

func TestJobs(t *testing.T) {
	i, stranger := issuer.Start(t), issuer.Start(t)
	otherKey, err := mockoidc.RandomKeypair(2048)
	if err != nil {
		t.Fatal(err)
	}
	type change = issuer.Claims
	const noRule = "no rule of this rack is for this job"
	for host, c := range map[string]struct {
		claims  func(string) issuer.Claims
		refused []change
	}{
		api.JobGitHub: {i.GitHub, []change{{"repository_id": "75"}, {"ref": "refs/heads/main2"}, {"ref": "refs/tags/main"},
			{"event_name": "pull_request_target"}, {"event_name": "pull_request", "ref": "refs/pull/1/merge"}}},
		api.JobGitLab: {i.GitLab, []change{{"project_id": "75"}, {"ref": "main2"}, {"ref_type": "tag"},
			{"pipeline_source": "merge_request_event"}, {"ref_protected": "false"}}},
	} {
		v, s := rackFor(t, host, i.Issuer()), NewIssuers(time.Now)
		good := c.claims(Audience(v))
		logIn := func(token string) error {
			job, err := s.Job(t.Context(), v, token)
			if err != nil {
				return err
			}
			if err := (state.LogInJob{Job: job}).Check(v); err != nil {
				return err
			}
			if want := ", commit " + issuer.Commit + ", run 9001"; !strings.HasSuffix(job.String(), want) || job.User != "ann" {
				t.Errorf("%s: the job is %+v", host, job)
			}
			return nil
		}
		says(t, host, logIn(i.Sign(good, nil)), "")
		says(t, host+" renamed", logIn(i.Sign(good, change{"repository": "a/b", "project_path": "a/b", "sub": "x"})), "")
		for _, with := range c.refused {
			says(t, fmt.Sprint(host, with), logIn(i.Sign(good, with)), noRule)
		}
		unsigned, _ := jwt.NewWithClaims(jwt.SigningMethodNone, good).SignedString(jwt.UnsafeAllowNoneSignatureType)
		symmetric, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, good).SignedString([]byte(i.ClientSecret))
		forged, _ := otherKey.SignJWT(good)
		before := i.Requests.Load()
		for name, bad := range map[string]struct{ token, says string }{
			"another issuer":   {stranger.Sign(good, change{"iss": stranger.Issuer()}), "for jobs of the issuer"},
			"another audience": {i.Sign(good, change{"aud": "slipway:other"}), "expected audience"},
			"no audience":      {i.Sign(good, change{"aud": nil}), "audience"},
			"expired":          {i.Sign(good, change{"exp": time.Now().Unix() - 1}), "expired"},
			"without an end":   {i.Sign(good, change{"exp": 0}), "expired"},
			"not yet valid":    {i.Sign(good, change{"nbf": time.Now().Unix() + 3600}), "not before"},
			"unsigned":         {unsigned, "signature algorithm"},
			"a shared secret":  {symmetric, "signature algorithm"},
			"another key":      {forged, "failed to verify"},
			"no commit":        {i.Sign(good, change{"sha": nil}), "is not that of a job"},
			"two lines":        {i.Sign(good, change{"sha": "a\nb"}), "is not that of a job"},
			"too long":         {i.Sign(good, change{"x": strings.Repeat("x", TextMax)}), "no ID token"},
			"a static token":   {"slip_abc", "no ID token"},
		} {
			for range 10 {
				err := logIn(bad.token)
				if says(t, host+", "+name, err, bad.says); api.CodeOf(err) != api.CodeDenied {
					t.Errorf("%s, %s: code %s", host, name, api.CodeOf(err))
				}
			}
		}
		if n := i.Requests.Load() - before; n > 3 || stranger.Requests.Load() > 0 {
			t.Errorf("bad tokens have caused %d requests, and %d to an issuer of no rule", n, stranger.Requests.Load())
		}
	}
}

// An issuer that is away is not a wrong token, and keys that it has replaced are fetched.
func TestKeysOfAnIssuer(t *testing.T) {
	i, now := issuer.Start(t), time.Now()
	v, s := rackFor(t, api.JobGitHub, i.Issuer()), NewIssuers(func() time.Time { return now })
	check := func(what, want string) {
		t.Helper()
		// For a moment after a fetch has ended, the library gives its result to new callers too. The ten seconds that
		// this test skips would outlast that.
		var err error
		asked := i.Requests.Load()
		for deadline := time.Now().Add(askMax); i.Requests.Load() == asked && time.Now().Before(deadline); {
			_, err = s.Job(t.Context(), v, i.Sign(i.GitHub(Audience(v)), nil))
		}
		says(t, what, err, want)
		now = now.Add(documentAge)
	}
	i.QueueError(&mockoidc.ServerError{Code: 503})
	check("without discovery", "the rack cannot ask")
	check("when it is back", "")
	key, err := mockoidc.RandomKeypair(2048)
	if err != nil {
		t.Fatal(err)
	}
	i.Keypair = key
	i.QueueError(&mockoidc.ServerError{Code: 503})
	check("without the new key", "the rack cannot ask")
	check("with the new key", "")
	says(t, "a slash too many", s.Check(t.Context(), i.Issuer()+"/"), "write exactly that")
}

// changed is a person whose ID token has other claims than it should.
type changed struct {
	*mockoidc.MockUser
	claims issuer.Claims
}

func (c changed) Claims(scope []string, base *mockoidc.IDTokenClaims) (jwt.Claims, error) {
	all := issuer.Claims{}
	right, err := c.MockUser.Claims(scope, base)
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(right)
	err = json.Unmarshal(text, &all)
	maps.Copy(all, c.claims)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	return all, err
}

func (c changed) Userinfo(scope []string) ([]byte, error) {
	text, err := c.MockUser.Userinfo(scope)
	return append([]byte(`{"email_verified":true,`), text[1:]...), err
}

func TestCodeFlow(t *testing.T) {
	i, s := issuer.Start(t), NewIssuers(time.Now)
	c := Client{i.Provider("https://rack.test"), i.ClientSecret}
	a, _ := NewAttempt(keys("a"), seed, "")
	page, err := s.Page(t.Context(), c, a)
	if err != nil || !strings.Contains(page, "code_challenge_method=S256") || strings.Contains(page, a.verifier) {
		t.Fatal(page, err)
	}
	visit := func(with issuer.Claims) url.Values {
		return i.Visit(page, changed{issuer.Person("ann", "ops"), with}).Query()
	}
	finish := func(c Client, a Attempt, back url.Values) (Answer, error) {
		return s.Finish(t.Context(), c, a, back.Get("state"), back.Get("code"))
	}
	for name, with := range map[string]issuer.Claims{"groups in the token": nil, "in the user info": {"groups": nil},
		"the address in the user info": {"email": nil, "email_verified": nil}} {
		back := visit(with)
		got, err := finish(c, a, back)
		if err != nil || got.Refresh == "" ||
			fmt.Sprint(got.Name, got.Claims) != "ann@example.com{{"+i.Issuer()+" id-of-ann} example.com [ops] [ann@example.com ann]}" {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		_, err = finish(c, a, back)
		says(t, "the same code again", err, "invalid_grant")
	}
	for want, with := range map[string]issuer.Claims{
		"different provider": {"iss": "https://other.test"}, "expected audience": {"aud": "other"},
		"expired": {"exp": time.Now().Unix() - 1}, "another login": {"nonce": "old"}, "for another login": {"nonce": nil},
		"or client": {"aud": []string{i.ClientID, "other"}, "azp": "other"}, "no valid subject": {"sub": nil},
		"another person": {"sub": "bob", "groups": nil},
	} {
		_, err := finish(c, a, visit(with))
		says(t, fmt.Sprint(with), err, want)
	}
	other, _ := NewAttempt(keys("a"), seed, "a device")
	_, err = finish(c, other, visit(nil))
	says(t, "the state of another attempt", err, "not the login that this browser has begun")
	other.state = a.state
	_, err = finish(c, other, visit(nil))
	says(t, "the verifier of another attempt", err, "invalid_grant")
	_, err = finish(Client{c.LoginProvider, "wrong-secret"}, a, visit(nil))
	if says(t, "a wrong secret", err, "invalid_client"); strings.Contains(err.Error(), "wrong-secret") {
		t.Errorf("the error has the secret: %v", err)
	}
	now := time.Now()
	s.now = func() time.Time { return now }
	for range exchangesBurst + 1 {
		_, err = s.Finish(t.Context(), c, a, a.state, "made-up")
	}
	says(t, "made-up codes without end", err, "too many people")
	now = now.Add(time.Second)
	_, err = finish(c, a, visit(nil))
	says(t, "a second later", err, "")
}

func TestClaimsOfPeople(t *testing.T) {
	for _, c := range []struct{ claim, payload, want string }{
		{"groups", `"email":"Ann@Example.COM","email_verified":true,"groups":["b","a","b"]`, "Ann@Example.COM example.com [a b]"},
		{"groups", `"email":"ann@example.com","email_verified":"true","groups":"one"`, "ann@example.com example.com [one]"},
		{"groups", `"email":"ceo@example.com","preferred_username":"ceo@example.com"`, "ceo-example.com  []"},
		{"groups", `"email":"ceo@example.com","email_verified":false,"groups":null`, "7  []"},
		{"groups", `"email":"a@example.com@other.test","email_verified":true`, "a@example.com@other.test other.test []"},
		{"groups", `"preferred_username":"<b>node/n1</b>\n","groups":["a\nb"]`, "b-node-n1-b-  []"},
		{"groups", `"preferred_username":"安"`, "person  []"},
		{"realm.roles", `"realm":{"roles":["ops"]}`, "7  [ops]"},
		{"https://example.com/groups", `"https://example.com/groups":["ops"]`, "7  [ops]"},
		{"groups", `"groups":{"ops":true}`, "is no list of groups"},
		{"groups", `"_claim_names":{"groups":"src1"}`, "as Entra does"},
		{"groups", `"groups":[` + strings.Repeat(`"g",`, groupsMax) + `"g"]`, "the limit is 1000"},
	} {
		var all claims
		if err := json.Unmarshal([]byte(`{"sub":"7",`+c.payload+`}`), &all); err != nil {
			t.Fatal(err)
		}
		a, err := all.person(api.LoginProvider{GroupsClaim: c.claim})
		if got := fmt.Sprintf("%s %s %s", a.Name, a.Claims.Domain, a.Claims.Groups); err != nil {
			says(t, c.want, err, c.want)
		} else if got != c.want {
			t.Errorf("%s: %q, want %q", c.payload, got, c.want)
		}
	}
	raw := func(text string) json.RawMessage { return json.RawMessage(text) }
	mixed := claims{"email": raw(`"ceo@example.com"`)}.with(claims{"email": raw(`"a@b.test"`), "email_verified": raw("true")})
	if mixed.text("email_verified") != "" {
		t.Error("one address has verified another")
	}
}

func TestDevices(t *testing.T) {
	now, hash := time.Now(), sha256.Sum256([]byte("secret"))
	request := NewDeviceRequest(keys("a"), hash[:], "ann@<b>lap top</b>"+strings.Repeat("x", 1<<20), now)
	d, err := OpenDevice(keys("a"), request)
	if err != nil || len(request) > requestMax || !strings.HasPrefix(d.From, "ann@-b-lap-top-b-x") ||
		d.Pass != hex.EncodeToString(hash[:]) {
		t.Fatalf("%+v, %v", d, err)
	}
	_, err = OpenDevice(keys("b"), request)
	says(t, "another rack", err, "no link of this rack")
	for n := range len(request) - 1 {
		_, err = OpenDevice(keys("a"), request[:n])
		says(t, "a part", err, "a part of it is missing")
	}
	var r Refusals
	says(t, "in time", r.Check(d, now.Add(state.DeviceLife-time.Second)), "")
	says(t, "late", r.Check(d, now.Add(state.DeviceLife)), "within ten minutes")
	r.Add(d, "no")
	says(t, "denied", r.Check(d, now), "refused: no")
	for n := range 3 * refusalsMax {
		r.Add(Device{Pass: fmt.Sprint(n)}, "no")
	}
	if len(r.why) != refusalsMax || len(r.order) != refusalsMax {
		t.Errorf("%d refusals are kept", len(r.why))
	}
}

func TestBadSettings(t *testing.T) {
	jobs := func(id, address string, refs ...string) *api.JobRule {
		return &api.JobRule{Host: api.JobGitHub, RepositoryID: id, Issuer: address, Refs: refs}
	}
	const main = "refs/heads/main"
	for want, r := range map[string]api.LoginRule{
		"exactly one":         {Role: "viewer"},
		"exactly one group":   {Role: "viewer", Group: "a", Jobs: jobs("1", "", main)},
		"exactly one group, ": {Role: "viewer", Domain: "@"},
		"none of a token":     {Role: "join-server", Group: "a"},
		"is for people":       {Role: "admin", Jobs: jobs("1", "", main)},
		"for the whole rack":  {Role: "admin", Group: "a", Apps: []api.AppName{"shop"}},
		"numeric ID":          {Role: "viewer", Jobs: jobs("acme/shop", "", main)},
		"by its numeric ID":   {Role: "viewer", Jobs: jobs("", "", main)},
		"1 to 100 branches":   {Role: "viewer", Jobs: jobs("1", "")},
		"refs/tags/v*":        {Role: "viewer", Jobs: jobs("1", "", "refs/heads/[")},
		"strangers can start": {Role: "viewer", Jobs: &api.JobRule{Host: api.JobGitHub, RepositoryID: "1", Refs: []string{main},
			Events: []string{"pull_request_target"}}},
		"https://": {Role: "viewer", Jobs: jobs("1", "http://id.example.com", main)},
	} {
		r.Name = "r"
		_, err := Rule(r)
		says(t, fmt.Sprint(r), err, want)
	}
	p := api.LoginProvider{Issuer: "https://id.example.com", ClientID: "c", Console: "https://Rack.test:443/console/"}
	if got, err := Provider(p, "s"); err != nil || got.RedirectURL() != "https://rack.test/console/login/callback" {
		t.Errorf("%+v, %v", got, err)
	}
	_, err := Provider(p, "")
	says(t, "no secret", err, "the secret of a client")
	for _, p.Console = range []string{"", "http://rack.test", "https://rack.test/other", "https://u@rack.test"} {
		_, err = Provider(p, "s")
		says(t, p.Console, err, "is no address such as")
	}
}

// FuzzInput: what strangers and providers send never panics, and a name is always one that a token could have.
func FuzzInput(f *testing.F) {
	f.Add(`{"sub":"1","email":"a@b","email_verified":true,"a":{"b":["g"]}}`)
	f.Add("e30.e30.")
	name := regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@+-]{0,57}$`)
	f.Fuzz(func(t *testing.T, text string) {
		claimedIssuer(text)
		if _, err := OpenDevice(keys("a"), text); err == nil {
			t.Error("a request without a seal")
		}
		var all claims
		if json.Unmarshal([]byte(text), &all) != nil {
			return
		}
		if j, err := all.job(api.JobGitLab, ""); err == nil && api.CheckReason(j.Repository) != nil {
			t.Errorf("repository %q", j.Repository)
		}
		if a, err := all.person(api.LoginProvider{GroupsClaim: "a.b"}); err == nil && !name.MatchString(a.Name) {
			t.Errorf("name %q", a.Name)
		}
	})
}
