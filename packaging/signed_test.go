package packaging

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/signing"
)

// TestASignedRelease checks a release with the installer and with apt, before and after somebody has changed it.
func TestASignedRelease(t *testing.T) {
	need.Time(t)
	need.Program(t, "curl", "gpgv")
	served := t.TempDir() + "/release"
	web := httptest.NewServer(http.FileServer(http.Dir(served)))
	defer web.Close()
	key, stranger := strings.Join(signing.NewKey(t), " "), strings.Join(signing.NewKey(t), " ")
	if err := os.Symlink(release(t, "v1.2.3", "export RELEASE_URL="+web.URL+" "+key), served); err != nil {
		t.Fatal(err)
	}
	inRelease := func(script string) { mustRun(t, "sh", "-ec", `cd "$1"; `+script, "sh", served) }
	get := func() (string, error) {
		return command(t.Context(), "env", "PREFIX="+t.TempDir(), "sh", served+"/install.sh", "--cli-only")
	}
	if said, err := get(); err != nil || strings.Contains(said, "only") {
		t.Fatalf("%v: %s", err, said)
	}
	if said, err := aptDownload(t, web.URL, served+"/slipway.gpg"); err != nil || !strings.Contains(said, "slipway_1.2.3_amd64.deb") {
		t.Fatalf("apt: %v: %s", err, said)
	}

	inRelease("gpgv --keyring ./slipway.gpg SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS")
	inRelease("for cli in slipway-*; do echo : >>$cli; done; sha256sum slipway[-_]* >SHA256SUMS")
	if said, err := get(); err == nil || !strings.Contains(said, "has another checksum") {
		t.Errorf("a changed CLI: %v: %s", err, said)
	}
	inRelease(stranger + " gpg --batch --yes --clearsign --output InRelease Release")
	if said, err := aptDownload(t, web.URL, served+"/slipway.gpg"); err == nil {
		t.Errorf("apt accepts a stranger's signature: %s", said)
	}
}

// aptDownload gets the package from a repository, with an apt that knows nothing of this machine.
func aptDownload(t *testing.T, url, key string) (string, error) {
	return command(t.Context(), "sh", "-ec", `cd "$1"; mkdir -p etc/apt var/lib/apt/lists/partial; : >status
		echo "deb [signed-by=$3] $2/ ./" >etc/apt/sources.list
		echo "Dir \"$1\"; Dir::State::status \"$1/status\"; APT::Architecture amd64; APT::Sandbox::User root;" >conf
		export APT_CONFIG=$1/conf no_proxy=127.0.0.1
		apt-get update; apt-get download slipway; ls *.deb`, "sh", t.TempDir(), url, key)
}

func TestAReleaseNeedsItsKeyBeforeItBuilds(t *testing.T) {
	need.Time(t)
	out, err := makeRelease(t, checkout(t), "v1.2.3", "export "+signing.NewKey(t)[0]+" SIGNING_KEY=nobody@example.com")
	if _, made := os.Stat(out); err == nil || made == nil || !strings.Contains(err.Error(), "gpg cannot sign") {
		t.Errorf("got %v", err)
	}
}

func TestReleaseNotesComeFromADatedSection(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "install", "-D", "-t", dir+"/scripts", "scripts/notes.sh")
	const changelog = "## 1.3.0 (not released yet)\nlater\n## 1.2.0 (2027-01-06)\n[this](docs/a.md)\n### Notes\n## 1.1.0\nolder\n"
	if err := os.WriteFile(filepath.Join(dir, "CHANGELOG.md"), []byte(changelog), 0o644); err != nil {
		t.Fatal(err)
	}
	if got := mustRun(t, dir+"/scripts/notes.sh", "v1.2.0", "https://example.com"); got != "[this](https://example.com/docs/a.md)\n### Notes\n" {
		t.Errorf("the notes are %q", got)
	}
	for _, tag := range []string{"v1.3.0", "v1.2", "v9.0.0"} {
		if said, err := command(t.Context(), dir+"/scripts/notes.sh", tag); err == nil || !strings.Contains(said, "no dated section") {
			t.Errorf("%s: %v: %s", tag, err, said)
		}
	}
}
