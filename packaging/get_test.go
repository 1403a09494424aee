package packaging

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/shellcheck"
)

// TestTheInstallScript gets a release from a web server, and nothing of one that is damaged.
func TestTheInstallScript(t *testing.T) {
	need.Time(t)
	need.Program(t, "curl")
	served := t.TempDir() + "/release"
	web := httptest.NewServer(http.FileServer(http.Dir(served)))
	defer web.Close()
	if err := os.Symlink(release(t, "v1.2.3", "export RELEASE_URL="+web.URL), served); err != nil {
		t.Fatal(err)
	}
	shellcheck.Check(t, map[string]string{"install.sh": mustRun(t, "cat", served+"/install.sh")})
	mustRun(t, "grep", "-q", "^apt_install()", served+"/install.sh")
	home := t.TempDir()
	get := func(args string) (string, error) {
		return command(t.Context(), "sh", "-c", `curl -fsS "$1/install.sh" | HOME=$2 PREFIX= sh -s -- `+args, "sh", web.URL, home)
	}
	has := func() string {
		return mustRun(t, "sh", "-c", `cd "$1/.local"; bin/slipway; ls share share/slipway/release | xargs`, "sh", home)
	}
	if said, err := get("--cli-only"); err != nil || strings.Contains(has(), ".deb") {
		t.Fatalf("%v: %s", err, said)
	}
	if said, err := get(""); err != nil || !strings.Contains(said, "export PATH=") {
		t.Fatalf("%v: %s", err, said)
	}
	before := has()
	if !strings.HasPrefix(before, "slipway v1.2.3 linux/") || !strings.Contains(before, "slipway_1.2.3_arm64.deb") {
		t.Errorf("it has installed %s", before)
	}
	if strings.Contains(before, "darwin") {
		t.Errorf("it has downloaded the CLI of another system: %s", before)
	}
	relative := `cd "$2" && curl -fsS "$1/install.sh" | PREFIX=tools sh -s -- --cli-only && cd / && "$2/tools/bin/slipway"`
	if said, err := command(t.Context(), "sh", "-c", relative, "sh", web.URL, t.TempDir()); err != nil {
		t.Errorf("a relative PREFIX: %v: %s", err, said)
	}
	mustRun(t, "sh", "-c", `cd "$1"; echo more >>slipway_1.2.3_arm64.deb; sha256sum slipway[-_]* >SHA256SUMS`, "sh", served)
	if said, err := get(""); err == nil || !strings.Contains(said, "slipway_1.2.3_arm64.deb has another checksum") {
		t.Errorf("a changed file that matches SHA256SUMS: %v: %s", err, said)
	}
	if said, err := get(web.URL + "/nothing"); err == nil || !strings.Contains(said, "was not downloaded") {
		t.Errorf("a wrong URL: %v: %s", err, said)
	}
	if after := has(); after != before {
		t.Errorf("failures have changed it to %s", after)
	}
}

func TestTheInstallScriptRefusesWrongOptions(t *testing.T) {
	for line, want := range map[string]string{
		"--domain":                       "is not a domain",
		"--domain --email a@example.com": "is not a domain",
		"--domain=https://example.com":   "is not a domain",
		"--email a@example.com":          "need --domain",
		"--domain a.test --email ops":    "is not an address",
		"--domain a.test --cli-only":     "does not go with",
		"--domian=a.test":                "there is no option --domian",
	} {
		said, err := command(t.Context(), "sh", append([]string{"packaging/get.sh"}, strings.Fields(line)...)...)
		if err == nil || !strings.Contains(said, want) {
			t.Errorf("%s: %v: %s", line, err, said)
		}
	}
}
