package databases

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestRedisProof: the keys are those of the dump, whatever changes meanwhile, and a wrong byte is found.
func TestRedisProof(t *testing.T) {
	t.Parallel()
	s := startAs(t, "redis", variant{options: "settings: repl-diskless-sync-delay=0"})
	start(t, "redis").judges(s.backup(), api.BackupProved, "")
	s.sql("SET a 1\nSET soon 1 PX 500\nSELECT 3\nRPUSH b some-value\n")
	dump := s.backup()
	s.sql("FLUSHALL")
	if b := start(t, "redis").judges(dump, api.BackupProved, ""); b.Tables != 2 || b.Rows != 2 {
		t.Errorf("%d databases with %d keys", b.Tables, b.Rows)
	}
	start(t, "redis").judges(strings.Replace(dump, "some-value", "same-value", 1), api.BackupDamaged, "cannot be loaded")
	start(t, "redis").judges(dump[:strings.Index(dump, "some-value")], api.BackupDamaged, "cannot be loaded")
	full := start(t, "redis")
	full.must("mount -o remount,size=4k /tmp && echo >/tmp/full", "")
	full.judges(dump, api.BackupUntried, "cannot be stored")
}
