package daemon

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestADaemonThatExitsAtOnceSaysWhy(t *testing.T) {
	for script, want := range map[string]string{
		"seq 30000; echo slipwayd: port 80 is taken":                        "port 80 is taken (from ",
		`printf 'panic: old\npanic: nil map\n\nmain.main()\n\tmain.go:1\n'`: "panic: nil map (from ",
		"exit 1": "log is empty",
	} {
		dir := t.TempDir()
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		d := &Daemon{Name: "router", PIDFile: dir + "/pid", LogFile: dir + "/log", Args: []string{"sh", "-c", script}}
		got := ""
		d.Exited = func() {
			got = Failure(d.LogFile)
			stop()
		}
		if err := d.Supervise(ctx, slog.New(slog.DiscardHandler)); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %q, %v", script, got, err)
		}
		stop()
	}
}
