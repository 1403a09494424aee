package edge

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestHTTP: what a manifest says under http acts: passwords from the environment, request IDs, a log of requests among
// the lines of the app, and an error page from the source.
func TestHTTP(t *testing.T) {
	need.Rack(t)
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	r.Must("apps", "create", "shop")
	dir := r.Source("shop", "services:\n  web:\n    build: .\n    port: 3000\n    health: /check\n    tls: {redirect: false}\n"+
		"    http:\n      requestId: true\n      log: combined\n      auth: {anna: ANNA}\n      errors: {5xx: away.html}\n")
	if err := os.WriteFile(filepath.Join(dir, "away.html"), []byte("<h1>Away</h1>"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, ".dockerignore"), []byte("*.html\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	r.Must("env", "set", "ANNA=secret", "-a", "shop")
	r.Must("deploy", dir, "-a", "shop")

	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprint("127.0.0.1:", r.HTTP))
		},
	}}
	get := func(password string) (int, string, string) {
		req, err := http.NewRequest(http.MethodGet, "http://web.shop.localhost/check", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("anna", password)
		res, err := client.Do(req)
		if err != nil {
			return 0, "", err.Error()
		}
		defer res.Body.Close()
		b, _ := io.ReadAll(res.Body)
		return res.StatusCode, res.Header.Get("X-Request-Id"), string(b)
	}
	if status, _, body := get("wrong"); status != http.StatusUnauthorized {
		t.Errorf("with a wrong password: %d %s", status, body)
	}
	status, id, body := get("secret")
	if status != http.StatusOK || id == "" {
		t.Errorf("with the password: %d, ID %q, %s", status, id, body)
	}
	await.For(t, "the line of the request", time.Minute, func() (string, bool) {
		lines := r.Must("logs", "--no-follow", "-s", "web", "-a", "shop")
		return lines, strings.Contains(lines, `"GET /check HTTP/1.1" 200`) && strings.Contains(lines, "id="+id)
	})
	r.Must("scale", "web", "--count", "0", "-a", "shop")
	await.For(t, "the error page", time.Minute, func() (string, bool) {
		status, _, body := get("secret")
		return fmt.Sprint(status, " ", body), status == http.StatusServiceUnavailable && body == "<h1>Away</h1>"
	})
}
