package redis

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/await"
)

// TestACopyOfACacheEnds: even if the caller leaves, a cache is no replica in the end, and forgets the password.
func TestACopyOfACacheEnds(t *testing.T) {
	dir := t.TempDir()
	asked := filepath.Join(dir, "asked")
	client := "#!/bin/sh\ntest $# != 0 || set -- $(cat)\necho \"$*\" >>" + asked + "\ncase $* in\n" +
		"info) echo aof_rewrite_in_progress:0 aof_rewrite_scheduled:0 aof_last_bgrewrite_status:ok; cat " + dir + "/link ;;\nesac\n"
	if err := os.WriteFile(filepath.Join(dir, "redis-cli"), []byte(client), 0o755); err != nil {
		t.Fatal(err)
	}
	says := func(text string) {
		t.Helper()
		await.For(t, text, time.Minute, func() (string, bool) {
			b, _ := os.ReadFile(asked) // does not exist before the first call
			return string(b), strings.Contains(string(b), text)
		})
	}
	cmd := exec.Command("sh", "-c", Redis().Tools().Copy)
	cmd.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
	cmd.Stdin = strings.NewReader("cache.shop 6379 secret\n")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	says("config set masterauth secret\nreplicaof cache.shop 6379\ninfo\n")
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it was killed
	if err := os.WriteFile(filepath.Join(dir, "link"), []byte("master_link_status:up\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	says("replicaof no one\nconfig set masterauth \"\"\n")
}
