package agent

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"slipway/api"
)

// secretive returns an assignment in which everything secret is the same word, so that a test can search for it.
func secretive() *api.Assignment {
	return &api.Assignment{
		Process: "p1", Service: "web", Release: "R1",
		Spec: api.ServiceSpec{Files: []api.File{{Path: "/etc/app.conf", Config: "app"}, {Path: "/run/secrets/TOKEN", Secret: "TOKEN"}}},
		Env:  map[string]string{"A": "c4n4ry"}, Command: []string{"c4n4ry"}, Configs: map[string]string{"app": "c4n4ry"},
		Secrets: map[string]string{"TOKEN": "c4n4ry"}, Moments: map[api.Moment][]string{api.MomentPreStop: {"c4n4ry"}},
	}
}

// TestStoredAssignmentsHaveNoSecrets: they contain the paths of a process's files, but not their contents. When the
// agent gets an assignment without secrets, it keeps those that it has in memory.
func TestStoredAssignmentsHaveNoSecrets(t *testing.T) {
	dir := t.TempDir()
	s, err := openStore(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	a := secretive()
	if err := s.save(a.Process, a, Local{}); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(dir, "agent.db")); err != nil || bytes.Contains(b, []byte("c4n4ry")) {
		t.Errorf("the store has a secret, %v", err)
	}
	stored, err := s.processes()
	if err != nil || len(stored["p1"].Assignment.Spec.Files) != 2 {
		t.Fatalf("the store has %+v, %v", stored, err)
	}
	known := merge(a, new(stored["p1"].Assignment))
	if !maps.Equal(known.Configs, a.Configs) || !maps.Equal(known.Secrets, a.Secrets) || len(known.Moments) != 1 {
		t.Errorf("a newer word without secrets leaves %+v", known)
	}
}
