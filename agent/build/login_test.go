package build

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/random"

	"slipway/api"
)

// newPrivateRegistry returns a registry that requires a login: a password with each request, or a token.
func newPrivateRegistry(t *testing.T, image, challenge string) *fakeRegistry {
	t.Helper()
	r := newFakeRegistry()
	img, err := random.Image(100, 1)
	if err != nil {
		t.Fatal(err)
	}
	r.push(t, image, img)
	inner := r.handler
	r.handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		user, password, _ := req.BasicAuth()
		known := user == "ann" && password == "pass word"
		switch {
		case req.URL.Path == "/token" && known:
			fmt.Fprint(w, `{"token": "good"}`)
		case req.URL.Path != "/token" && (known && strings.HasPrefix(challenge, "Basic") || req.Header.Get("Authorization") == "Bearer good"):
			inner.ServeHTTP(w, req)
		default:
			w.Header().Set("WWW-Authenticate", challenge)
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	r.seen = nil
	return r
}

// TestMirrorLogsIn pulls images from registries that require a login.
func TestMirrorLogsIn(t *testing.T) {
	t.Parallel()
	right := api.RegistryLogin{Server: "r.example.com:5000", Username: "ann", Password: "pass word"}
	wrong, elsewhere := right, right
	wrong.Password, elsewhere.Server = "canary", "other.example.com"
	hub := right
	hub.Server = "docker.io"
	for _, tt := range []struct {
		name, image string
		login       api.RegistryLogin
		want        string
	}{
		{"right", "r.example.com:5000/team/app:1", right, ""},
		{"Docker Hub", "team/app:1", hub, ""},
		{"wrong", "r.example.com:5000/team/app:1", wrong, "registry r.example.com:5000 refuses it to user ann, whose password may be wrong; give the rack a login that may pull it: slipway rack registries add r.example.com:5000 USER"},
		{"of another", "r.example.com:5000/team/app:1", elsewhere, "does not exist, or needs a login"},
	} {
		for _, challenge := range []string{`Basic realm="r"`, `Bearer realm="https://r.example.com:5000/token",service="r"`} {
			up, rack := newPrivateRegistry(t, tt.image, challenge), newFakeRegistry()
			_, err := copyImage(t.Context(), &Job{App: "hello"}, tt.image, rack, externalTransport{up, []api.RegistryLogin{tt.login}})
			if tt.want == "" {
				if err != nil || len(rack.tags(t)) == 0 {
					t.Errorf("%s, %s: %v", tt.name, challenge, err)
				}
				continue
			}
			err = mirrorError(t.Context(), "image x", err)
			if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(fmt.Sprint(err), tt.want) || strings.Contains(fmt.Sprint(err), tt.login.Password) {
				t.Errorf("%s, %s: %v, want %q", tt.name, challenge, err, tt.want)
			}
			for _, req := range up.seen {
				if tt.name == "of another" && req.Header.Get("Authorization") != "" {
					t.Errorf("%s %s got the login of another registry", req.Method, req.URL)
				}
			}
		}
	}
}

// TestLoginStaysWithItsRegistry: a login is sent only to its own registry, and only over HTTPS.
func TestLoginStaysWithItsRegistry(t *testing.T) {
	t.Parallel()
	image := "localhost:5000/team/app:1"
	up, rack := newPrivateRegistry(t, image, `Basic realm="r"`), newFakeRegistry()
	_, err := copyImage(t.Context(), &Job{App: "hello"}, image, rack, externalTransport{up, []api.RegistryLogin{{Server: "localhost:5000", Username: "ann", Password: "pass word"}}})
	plain := base64.StdEncoding.EncodeToString([]byte("ann:pass word"))
	for _, req := range append(up.seen, rack.seen...) {
		if strings.Contains(req.Header.Get("Authorization"), plain) && (req.URL.Scheme != "https" || req.URL.Host != "localhost:5000") {
			t.Errorf("%s %s got the login", req.Method, req.URL)
		}
	}
	if err != nil && !strings.Contains(err.Error(), "does not speak https") {
		t.Error(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost:5000/v2/", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("ann", "pass word")
	if resp, err := (externalTransport{RoundTripper: up}).RoundTrip(req); err == nil {
		resp.Body.Close()
		t.Error("a login was sent in the clear")
	}
}

// TestServiceHasItsOwnLogin: it wins over that of the rack, and no other service uses it.
func TestServiceHasItsOwnLogin(t *testing.T) {
	t.Parallel()
	const server, image = "r.example.com:5000", "r.example.com:5000/team/app:1"
	with := func(name api.ServiceName, variable string) api.ServiceSpec {
		return api.ServiceSpec{Name: name, Image: image, PullLogins: []api.PullLogin{{Server: server, Username: "ann", Variable: variable}}}
	}
	said := ""
	job := &Job{App: "hello", Log: func(_, text string) { said += text }, Build: api.BuildAssignment{
		Services:   []api.ServiceSpec{{Name: "plain", Image: image}, with("own", "PULL"), with("unset", "OTHER")},
		Args:       map[string]string{"PULL": "pass word"},
		Registries: []api.RegistryLogin{{Server: server, Username: "rack", Password: "wrong"}},
	}}
	if p, err := new(Builder).prepare(t.Context(), job); err != nil || len(p.mirrors) != 3 {
		t.Errorf("mirrors %v, %v", p.mirrors, err)
	}
	for _, name := range []api.ServiceName{"own", "plain", "unset"} {
		as, ref := job.forMirror(name)
		up := externalTransport{newPrivateRegistry(t, image, `Basic realm="r"`), as.Build.Registries}
		if _, err := copyImage(t.Context(), as, ref, newFakeRegistry(), up); (err == nil) != (name == "own") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if !strings.Contains(said, "service unset has no password for "+server+"; run: slipway env set OTHER=") {
		t.Errorf("the log says %q", said)
	}
}
