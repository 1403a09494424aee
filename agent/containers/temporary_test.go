package containers

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"slipway/api"
	"slipway/runtime/fake"
)

// TestAProofGetsATemporaryVolume: it is not the database's, it counts as written, and it goes even after a crash.
func TestAProofGetsATemporaryVolume(t *testing.T) {
	e := fake.New()
	defer e.Close()
	c := New(Config{Dir: t.TempDir(), Runtime: e, Networks: noNetworks{}, Logs: noLogs{}})
	volume := api.Volume{Name: "data", Path: "/data"}
	a := &api.Assignment{
		Process: "pone", App: "shop", Service: "resource-db", Kind: api.KindRun, Run: &api.RunSpec{Backup: "K1"},
		Spec: api.ServiceSpec{Resource: "postgres", Volumes: []api.Volume{volume}},
	}
	for name, end := range map[string]func() error{
		"its removal":          func() error { return c.Remove(t.Context(), a) },
		"a crash of the agent": func() error { return c.Collect(t.Context(), nil) },
	} {
		mounts, err := c.mounts(t.Context(), a)
		if err != nil || len(mounts) != 1 || !mounts[0].Fill || mounts[0].Source == c.pathOf(a, volume) {
			t.Fatalf("the mounts are %+v, %v", mounts, err)
		}
		dir := mounts[0].Source
		err = errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "rows"), make([]byte, api.MiB), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if used, err := c.ScratchUsage(t.Context(), a); used.Size < api.MiB || used.Inodes == 0 {
			t.Errorf("it has written %+v, %v", used, err)
		}
		if err := end(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the volume is there after %s: %v", name, err)
		}
	}
}
