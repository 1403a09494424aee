package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/server/calls"
	"slipway/source/uploads"
)

// readPlainManifest stands in for the daemon's reader, which this package cannot import.
func readPlainManifest(_ context.Context, u uploads.Upload) (*uploads.Source, error) {
	text, err := os.ReadFile(filepath.Join(u.Dir, u.File))
	noFiles := func(context.Context) (io.ReadCloser, error) { return nil, nil }
	return &uploads.Source{File: u.File, Manifest: string(text), Pack: noFiles}, err
}

// The rack has no nodes, so its build waits until it is cancelled.
func TestDeployAndWaitThroughFollowers(t *testing.T) {
	need.Time(t)
	all := startThreeWith(t, func(c *Config) { c.ReadUpload = readPlainManifest })
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(all[0].file(t, TrustFile)))
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	defer web.CloseIdleConnections()
	expect := func(t *testing.T, m *member, target string, body io.Reader, status int, part string) string {
		t.Helper()
		r, _ := http.NewRequest(http.MethodPost, "https://"+m.cfg.HTTPAddr+"/v1/"+target, body) // the URL is valid
		r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(all[0].file(t, AdminTokenFile)))
		r.Header.Set("Idempotency-Key", "job-1")
		answer, err := web.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		if answer.StatusCode != status || !strings.Contains(string(text), part) {
			t.Fatalf("%s: want %d with %s, got %d %s %v", target, status, part, answer.StatusCode, text, err)
		}
		return string(text)
	}
	leader := awaitLeader(t, all)
	one, other := all[(leader+1)%3], all[(leader+2)%3]
	const deploy = "Deploy?app=shop&file=slipway.yml"
	manifest := "services: {web: {image: '" + one.cfg.HTTPAddr + "/app'}}"
	started := expect(t, one, deploy, strings.NewReader(manifest), 200, `"build":"B`)
	expect(t, other, deploy, strings.NewReader(manifest), 200, started)

	wait := strings.Replace(started, "{", `{"timeout_seconds": 1,`, 1)
	expect(t, one, "WaitForDeploy", strings.NewReader(wait), 503, `"reason":"timeout"`)
	expect(t, one, "CancelDeployment", strings.NewReader(`{"app": "shop"}`), 200, "")
	expect(t, other, "WaitForDeploy", strings.NewReader(started), 409, `"reason":"cancelled"`)

	t.Run("a chunked body over the limit", func(t *testing.T) {
		need.Long(t)
		zeros, err := os.Open("/dev/zero")
		if err != nil {
			t.Fatal(err)
		}
		defer zeros.Close()
		expect(t, one, deploy, io.LimitReader(zeros, int64(calls.ArchiveMax)+1), 413, `"reason":"too_large"`)
	})
}
