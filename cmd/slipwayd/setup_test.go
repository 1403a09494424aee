package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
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

// TestSetupStartsARackWithoutItsFirstToken: a restored rack has no such token, and must still come back after a purge.
func TestSetupStartsARackWithoutItsFirstToken(t *testing.T) {
	var out, ran strings.Builder
	s := setup{etc: t.TempDir(), data: t.TempDir(), domain: "apps.test", address: "192.0.2.21", out: &out}
	s.run = func(_ context.Context, _, _ string, args ...string) (string, error) {
		ran.WriteString(strings.Join(args, " ") + ";")
		return "", nil
	}
	if err := os.CopyFS(s.etc, os.DirFS("../../packaging/etc")); err != nil {
		t.Fatal(err)
	}
	if err := s.make(t.Context()); !errors.Is(err, errNoLogin) {
		t.Errorf("a new rack without a token: %v", err)
	}
	ran.Reset()
	if err := os.MkdirAll(filepath.Join(s.data, "server", "raft"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := s.make(t.Context()); err != nil || !strings.Contains(out.String(), "slipwayd admin-token") {
		t.Errorf("%v: %s", err, out.String())
	}
	if ran.String() != "enable --now slipway-server;enable --now slipway-agent;" {
		t.Errorf("it has run %s", ran.String())
	}
}
