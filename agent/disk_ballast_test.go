package agent

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

func TestAWriterCannotUseUpTheBallast(t *testing.T) {
	need.Root(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=25m"); err != nil {
		need.Missing(t, "the right to mount a tmpfs: %v", err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	const whole = 256 * api.KiB
	b := BallastOf(dir)
	has := func(want api.Bytes, errs ...error) {
		t.Helper()
		info, err := os.Stat(string(b))
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		if got := api.Bytes(info.Size()); got != want {
			t.Errorf("the ballast has %s, want %s", got, want)
		}
	}
	has(whole, b.fill(), b.lend(), b.Release())
	everything := make([]byte, 25*api.MiB)
	for i, eighths := range []api.Bytes{7, 6, 5, 4, 4} {
		if err := os.WriteFile(fmt.Sprint(dir, "/", i), everything, 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("the disk is not full: %v", err)
		}
		has(whole*eighths/8, b.lend(), b.fill())
	}
	has(whole/4, b.Release(), b.Release())
	has(whole, os.Remove(dir+"/0"), b.fill())
}
