package programs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"slipway/e2e/need"
)

// WithWrongClock builds a slipwayd whose clock SetClock can shift, with sliplog and further packages, into a directory.
func WithWrongClock(t testing.TB, dir string, more ...string) {
	t.Helper()
	if runtime.GOARCH != "amd64" {
		t.Skip("e2e/visitors/testdata/wrongclock is written for amd64")
	}
	source := filepath.Join(dir, "clock.go")
	overlay := filepath.Join(dir, "overlay.json")
	added := filepath.Join(need.Repository(t), "cmd/slipwayd/wrong_clock.go")
	// With another version, agents restart their routers too.
	args := []string{"-overlay", overlay, "-ldflags=-s -checklinkname=0 -X main.version=wrong-clock",
		"slipway/cmd/slipwayd", "slipway/cmd/sliplog"}
	err := errors.Join(
		os.WriteFile(source, []byte(`package main; import _ "slipway/e2e/visitors/testdata/wrongclock"`), 0o644),
		os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, added, source), 0o644),
		Build(dir, append(args, more...)...))
	if err != nil {
		t.Fatal(err)
	}
}

// SetClock shifts the clock of the slipwayd in a directory. It must have been called once before the program starts.
// It writes the offset in place, because the program has mapped the file.
func SetClock(dir string, offset time.Duration) error {
	file, err := os.OpenFile(filepath.Join(dir, "clock-offset"), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(binary.Write(file, binary.LittleEndian, int64(offset.Seconds())), file.Sync(), file.Close())
}
