package agent

import (
	"os"
	"path/filepath"
	"testing"

	"slipway/agent/containers"
	"slipway/api"
)

func TestOnlyGrowthStopsAnOversizedDatabase(t *testing.T) {
	dir := t.TempDir()
	a := &Agent{
		cfg:    Config{Dir: dir, Disks: Disks{Team: func(api.AppName) api.TeamName { return "red" }}},
		engine: containers.New(containers.Config{Dir: dir}),
		disk:   &api.Disk{Path: dir, Size: 20 * api.MiB, Free: api.MiB, Level: api.DiskNearlyFull},
	}
	db := api.Assignment{Process: "p1", App: "shop", Service: "resource-db", Kind: api.KindService, Slot: 1,
		Spec: api.ServiceSpec{Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}}}
	volume := filepath.Join(dir, "volumes", "shop", "resource-db", "data")
	if err := os.MkdirAll(volume, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		what string
		size api.Bytes
		runs bool
	}{
		{"too large, and idle", 3072, true},
		{"still idle", 3072, true},
		{"a few blocks more", 3136, true},
		{"many small steps add up", 3200, false},
		{"it no longer grows, because it was stopped", 3200, false},
		{"files were deleted", 1024, true},
		{"too large again", 4096, true},
		{"it grows again", 5120, false},
	} {
		if err := os.WriteFile(filepath.Join(volume, "table"), make([]byte, step.size*api.KiB), 0o600); err != nil {
			t.Fatal(err)
		}
		db.Process += "x" // a restart changes nothing
		why, err := a.fillsDisk(t.Context(), a.disk, &db), a.checkOverrun(t.Context(), &db)
		if (why == "") != step.runs || (err == nil) != step.runs {
			t.Errorf("%s: it is stopped with %q, and starts with %v", step.what, why, err)
		}
	}
	cleanup := db
	cleanup.Kind = api.KindRun
	if why := a.fillsDisk(t.Context(), a.disk, &cleanup); why != "" {
		t.Errorf("a one-off that may delete files is stopped: %s", why)
	}
}
