package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server"
)

func TestSetupCreatesNoRackOnANodeOfAnother(t *testing.T) {
	s := setup{etc: t.TempDir(), data: t.TempDir(), domain: "apps.test", address: "192.0.2.21", out: io.Discard}
	s.run = func(_ context.Context, _, program string, args ...string) (string, error) {
		t.Errorf("it runs %s %q", program, args)
		return "", nil
	}
	if err := os.CopyFS(s.etc, os.DirFS("../../packaging/etc")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(s.data, "machine"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.data, "machine", "machine.pem"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.make(t.Context()); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("got %v, want a conflict", err)
	}
}

// TestSetupSaysOnlyWhatItHasChecked: a rack whose first token is gone must still come back after a purge. Setup cannot
// check such a rack, and says so. No other failure may pass for that case.
func TestSetupSaysOnlyWhatItHasChecked(t *testing.T) {
	s := setup{data: t.TempDir(), domain: "apps.test"}
	s.run = func(context.Context, string, string, ...string) (string, error) {
		return "", errors.New("the CLI cannot save its login")
	}
	rack, stop := startOwnServer(t, filepath.Join(s.data, "server"), false)
	addr, token := rack.GRPCAddr(), s.serverFile(server.AdminTokenFile)
	expect := func(name string, existed, succeeds bool) {
		t.Helper()
		var out strings.Builder
		s.out = &out
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		err := s.finish(ctx, addr, existed)
		if (err == nil) != succeeds || strings.Contains(out.String(), "the rack was not checked") != succeeds ||
			strings.Contains(out.String(), "ready") {
			t.Errorf("%s: %v: %s", name, err, out.String())
		}
	}
	expect("a login that fails with a valid token", true, false)

	revokeFirstToken(t, addr, s)
	expect("a revoked token", true, true)
	expect("a new rack that refuses its token", false, false)

	stop()
	expect("a server that does not answer", true, false)

	if err := os.Remove(token); err != nil {
		t.Fatal(err)
	}
	expect("a restored rack", true, true)
	expect("a new rack without a token", false, false)
}

func revokeFirstToken(t *testing.T, addr string, s setup) {
	t.Helper()
	access, err := readAccess(addr, s.serverFile(server.TrustFile), s.serverFile(server.AdminTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	rack, err := client.Dial(t.Context(), access)
	if err != nil {
		t.Fatal(err)
	}
	defer rack.Close()
	if _, _, err := rack.CreateToken(t.Context(), client.NewToken{Name: "ann", Role: api.RoleAdmin}); err != nil {
		t.Fatal(err)
	}
	if err := rack.DeleteToken(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
}
