// Package signing makes throwaway OpenPGP keys for tests of signed releases.
package signing

import (
	"os"
	"os/exec"
	"testing"

	"slipway/e2e/need"
)

// NewKey creates a key, and returns the environment variables with which make release and gpg use it.
func NewKey(t *testing.T) (env []string) {
	t.Helper()
	need.Program(t, "gpg", "gpg-agent")
	home, err := os.MkdirTemp("", "gpg") // t.TempDir can be too long for the agent's socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = exec.Command("gpgconf", "--homedir", home, "--kill", "all").Run() // there may be no agent
		os.RemoveAll(home)
	})
	const name = "release@example.com"
	create := exec.Command("gpg", "--homedir", home, "--batch", "--passphrase", "", "--quick-generate-key", name,
		"ed25519", "sign", "never")
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("create a key: %v\n%s", err, out)
	}
	return []string{"GNUPGHOME=" + home, "SIGNING_KEY=" + name}
}
