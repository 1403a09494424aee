package containers

import (
	"os"
	"testing"

	"slipway/api"
)

// TestARestartNeverEmptiesADatabase: its assignment is from before its first start, and says that it has no data.
func TestARestartNeverEmptiesADatabase(t *testing.T) {
	s := newStarter(t, "postgres")
	s.must(s.start())
	s.write()
	s.must(s.engine.Discard(t.Context(), s.a))
	if s.must(s.start()); !s.hasFile() {
		t.Error("its data was removed")
	}
	s.must(s.engine.Discard(t.Context(), s.a))
	s.must(os.RemoveAll(s.dir))
	if err := s.start(); api.ReasonOf(err) != api.ReasonVolumeMissing {
		t.Errorf("without its volume: %v", err)
	}
}
