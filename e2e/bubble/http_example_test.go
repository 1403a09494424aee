package bubble

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/server"
)

// TestTheCurlExampleFailsUnlessItDeploys runs the manual's script after a deployment that has succeeded, so that the
// newest deployment is not the script's own.
func TestTheCurlExampleFailsUnlessItDeploys(t *testing.T) {
	need.Time(t)
	need.Program(t, "curl", "jq")
	inRealTime(t, func(r *rack, address string) {
		page, err := os.ReadFile("../../docs/reference/http-api.md")
		r.must(nil, err)
		script := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(string(page))[1]
		dir := t.TempDir()
		r.must(nil, os.WriteFile(filepath.Join(dir, "Dockerfile"), nil, 0o600))
		for _, c := range []struct {
			service, last string
			exitsZero     bool
		}{
			{"image: app", "\ndeployed\n", true},
			{"image: " + brokenImage, "not deployed: build failed", false},
			{"image: app, hooks: {before-promote: [exit, '1']}", "deployment failed: ", false},
		} {
			text := "services: {web: {port: 3000, " + c.service + "}}"
			r.must(nil, os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(text), 0o600))
			cmd := exec.CommandContext(r.ctx, "bash", "-c", script)
			cmd.Dir = dir
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "RACK=" + address,
				"SLIPWAY_TOKEN=" + strings.TrimSpace(r.file(server.AdminTokenFile)),
				"SLIPWAY_CA=" + filepath.Join(r.dir, "server", server.TrustFile)}
			out, err := cmd.CombinedOutput()
			if (err == nil) != c.exitsZero || strings.Contains(string(out), "succeeded") != c.exitsZero ||
				!strings.Contains(string(out), c.last) {
				t.Fatalf("with %s: %v\n%s", c.service, err, out)
			}
			script = strings.Replace(script, "call CreateApp", "#", 1)
		}
	})
}
