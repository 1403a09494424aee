package registry

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/types"
)

// TestUnsupportedPartsAreNamed: what the registry does not have is the client's problem, and the answer says what it is.
func TestUnsupportedPartsAreNamed(t *testing.T) {
	t.Parallel()
	r, img := newTestRegistry(t, nil), randomImage(t, 1)
	digest := r.push(t, "hello:v1", img)
	m, err := img.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	good, _ := json.Marshal(m)
	m.Layers[0].MediaType, m.Layers[0].URLs = types.DockerForeignLayer, []string{"https://layers.test/1"}
	foreign, _ := json.Marshal(m)
	sha512 := "sha512:" + strings.Repeat("a", 128)
	for _, c := range []struct {
		method, url, body string
		status            int
		says              string
	}{
		{"PUT", "/v2/hello/manifests/v2", string(foreign), 400, "is to be fetched from a URL"},
		{"PUT", "/v2/hello/manifests/v2", strings.Replace(string(good), `"schemaVersion":2`, `"schemaVersion":3`, 1), 400, "schemaVersion 3"},
		{"PUT", "/v2/hello/manifests/v2", strings.Replace(string(good), m.Config.Digest.String(), sha512, 1), 400, "only by sha256"},
		{"PUT", "/v2/hello/manifests/" + sha512, string(good), 400, "only by sha256"},
		{"PUT", r.begin(t, "hello") + "&digest=" + sha512, "x", 400, "only by sha256"},
		{"POST", "/v2/hello/blobs/uploads/?digest-algorithm=sha512", "", 400, "only by sha256"},
		{"GET", "/v2/hello/referrers/" + digest, "", 404, "no referrers API"},
		{"PUT", "/v2/hello/manifests/v2", string(good), http.StatusCreated, ""},
	} {
		resp := r.do(t, c.method, c.url, strings.NewReader(c.body), "Content-Type", string(m.MediaType))
		if text, _ := io.ReadAll(resp.Body); resp.StatusCode != c.status || !strings.Contains(string(text), c.says) {
			t.Errorf("%s %.60s: %s %s, want %d %s", c.method, c.url, resp.Status, text, c.status, c.says)
		}
	}
}
