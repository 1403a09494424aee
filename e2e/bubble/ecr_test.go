package bubble

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/server"
)

const (
	ecrWithKey      = "123456789012.dkr.ecr.eu-west-1.amazonaws.com"
	ecrWithRole     = "123456789012.dkr.ecr.us-east-2.amazonaws.com"
	ecrWithPassword = "123456789012.dkr.ecr.us-west-2.amazonaws.com"
	ecrWithoutLogin = "210987654321.dkr.ecr.eu-west-1.amazonaws.com"
)

// toMoto sends all requests for AWS to moto, and records the last one.
type toMoto struct {
	host string

	mu    sync.Mutex
	last  *http.Request
	calls int
}

// RoundTrip implements http.RoundTripper.
func (m *toMoto) RoundTrip(req *http.Request) (*http.Response, error) {
	m.mu.Lock()
	m.last, m.calls = req, m.calls+1
	m.mu.Unlock()
	local := req.Clone(req.Context())
	local.URL.Scheme, local.URL.Host = "http", m.host
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(local)
}

// heldBuilder hands each build to the test, and ends it when the test has finished with it.
type heldBuilder struct {
	began chan *api.Assignment
	end   chan struct{}
}

// Build waits for the test.
func (b heldBuilder) Build(ctx context.Context, a *api.Assignment, _ func([]api.Pull)) (map[api.ServiceName]api.Image, error) {
	b.began <- a
	select {
	case <-b.end:
	case <-ctx.Done():
	}
	return nil, api.Errorf(api.CodeInvalid, "the test has ended the build")
}

// TestECRAtMoto: a server exchanges the keys that an admin has stored, only when the node of a running build asks.
func TestECRAtMoto(t *testing.T) {
	need.Long(t)
	moto := &toMoto{host: strings.TrimPrefix(awsfake.Moto(t), "http://")}
	r := &rack{t: t, ctx: t.Context(), dir: t.TempDir(), listeners: map[string]listener{}, machines: map[string]*machine{},
		cloud: awsfake.New(time.Now), configure: func(cfg *server.Config) { cfg.AWSClient = &http.Client{Transport: moto} }}
	r.cloud.GiveRole(t)
	r.startServer()
	defer func() { r.stopServer() }()
	r.login()
	defer r.Client.Close()
	held := heldBuilder{make(chan *api.Assignment, 1), make(chan struct{})}
	m := newMachine(r, "n1")
	m.configure = func(cfg *agent.Config) { cfg.Builder = held }
	m.startAgent()
	defer m.shutDown()

	c := newConvox(r)
	defer c.http.CloseIdleConnections()
	c.expect(ask{row: "POST /registries", want: awsfake.AccessKey, form: url.Values{"server": {ecrWithKey},
		"username": {awsfake.AccessKey}, "password": {awsfake.SecretKey}}})
	r.types("slipway registries add " + ecrWithRole + " role")
	r.types("slipway registries add " + ecrWithPassword + " AWS twelve-hours")
	r.must(r.CreateApp(r.ctx, "shop"))
	b, err := r.CreateBuild(r.ctx, "shop", client.Build{ManifestFile: "slipway.yml", Manifest: "services: {web: {image: app, " +
		"imagePullSecrets: [{registry: " + ecrWithoutLogin + ", username: role, passwordEnv: P}]}}"})
	r.must(nil, err)
	a := <-held.began
	for _, login := range a.Build.Registries {
		want := api.RegistryLogin{Server: login.Server, Username: login.Username, Exchange: true}
		if login.Server == ecrWithPassword {
			want.Password, want.Exchange = "twelve-hours", false
		}
		if login != want {
			t.Errorf("the node gets %+v, want %+v", login, want)
		}
	}
	if len(a.Build.Registries) != 3 || moto.calls > 0 {
		t.Errorf("%d logins, and %d calls to AWS before one is needed", len(a.Build.Registries), moto.calls)
	}

	own, other := m.dial(), newMachine(r, "n2").dial()
	defer own.Close()
	defer other.Close()
	get := func(node *client.Conn, registry string) (*pb.RegistryLoginReply, error) {
		reply, err := pb.NewAgentsClient(node).GetRegistryLogin(r.ctx,
			&pb.RegistryLoginRequest{Process: string(a.Process), Server: registry})
		return reply, pb.FromError(err)
	}
	for registry, session := range map[string]string{ecrWithKey: "", ecrWithRole: awsfake.SessionToken} {
		login, err := get(own, registry)
		if err != nil || login.GetUsername() != api.ECRUser || login.GetPassword() != "123456789012-auth-token" {
			t.Fatalf("%s: %v, %v", registry, login, err)
		}
		region, sent := api.ECRRegion(registry), moto.last
		if sent.URL.Host != "api.ecr."+region+".amazonaws.com" || sent.Header.Get("X-Amz-Security-Token") != session ||
			!strings.Contains(sent.Header.Get("Authorization"), "/"+region+"/ecr/") {
			t.Errorf("%s: the server has asked %s with %v", registry, sent.URL, sent.Header)
		}
	}
	r.fails(api.CodeConflict, "AWS key")(get(own, ecrWithoutLogin))
	r.fails(api.CodeConflict, "AWS key")(get(own, ecrWithPassword))
	r.fails(api.CodeDenied, "")(get(other, ecrWithRole))
	close(held.end)
	r.await("end of the build", 5*time.Minute, func() bool {
		b, err = r.Build(r.ctx, "shop", string(b.ID))
		return err == nil && b.Status.Ended()
	})
	r.fails(api.CodeDenied, "")(get(own, ecrWithRole))
	if moto.calls != 2 {
		t.Errorf("%d calls to AWS, want one for each login that was granted", moto.calls)
	}
}
