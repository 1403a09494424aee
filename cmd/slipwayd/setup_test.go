package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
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
