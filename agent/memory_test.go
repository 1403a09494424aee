package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestTheLimitIsNotBlamedWhenTheNodeRanOut(t *testing.T) {
	engine := &stubEngine{finding: HealthStatus{Health: api.HealthHealthy}}
	withSupervisor(t, engine, func(s *supervisor, status func() api.ProcessStatus) {
		s.kills <- partKill{at: time.Now(), nodeOOM: true}
		if st := status(); !strings.HasSuffix(st.Killed(), nodeRanOut) {
			t.Errorf("after a part was killed: %+v", st)
		}
		s.exits <- Exit{At: time.Now(), Code: 137, NodeOOM: true}
		if st := status(); st.OOM || st.State != api.StateFailed || st.Message != "killed because "+nodeRanOut {
			t.Errorf("after it was killed: %+v", st)
		}
	})
}

func TestOnlyANewNodeReservesMemoryForItsServer(t *testing.T) {
	start := func(dir string, beside bool, want api.Bytes) {
		t.Helper()
		n := api.Node{Capacity: api.Amount{Memory: 1920 * api.MiB}, Reserved: api.Amount{Memory: 256 * api.MiB}}
		o := Options{Dir: dir, BesideServer: beside}
		if err := o.reserveForServer(&n); err != nil || n.Reserved.Memory != want*api.MiB {
			t.Errorf("reserved %s, want %d MiB: %v", n.Reserved.Memory, want, err)
		}
		if err := os.MkdirAll(filepath.Join(dir, "logs"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	fresh, old := t.TempDir(), t.TempDir()
	start(fresh, true, 384)
	start(fresh, true, 384)
	start(fresh, false, 256)
	start(old, false, 256)
	start(old, true, 256)
}
