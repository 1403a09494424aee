package logs

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/runtime/logfmt"
)

func TestExcess(t *testing.T) {
	now := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	day := func(ago int, s segment) segment {
		s.last, s.size = now.AddDate(0, 0, -ago), 10
		return s
	}
	all := []segment{
		day(0, segment{app: "a", path: "a0", current: true}), day(20, segment{app: "a", path: "a20"}),
		day(40, segment{app: "a", path: "a40", needed: true}), day(50, segment{app: "a", path: "a50"}),
		day(60, segment{app: "a", path: "a60", current: true}), day(90, segment{app: "other", path: "o90"}),
	}
	for _, tt := range []struct {
		name   string
		policy api.LogPolicy
		want   string
	}{
		{"all", api.LogPolicy{}, ""},
		{"age", api.LogPolicy{Days: 30}, "a50"},
		{"size", api.LogPolicy{Size: 40}, "a50"},
		{"size and age", api.LogPolicy{Days: 45, Size: 30}, "a50 a20"},
		{"too small", api.LogPolicy{Size: 1}, "a50 a20"},
	} {
		var got []string
		for _, s := range excess(all, map[api.AppName]api.LogPolicy{"a": tt.policy}, now) {
			got = append(got, s.path)
		}
		if got := strings.Join(got, " "); got != tt.want {
			t.Errorf("%s: removed %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWhichLinesGoForLackOfSpace(t *testing.T) {
	now := time.Unix(1e9, 0)
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	all := []segment{
		{app: "a", path: "recent", size: 10, last: now},
		{app: "a", path: "open", size: 10, last: now.Add(-time.Minute), newest: true},
		{app: "a", path: "unsent", size: 10, last: ago(4), needed: true},
		{app: "a", path: "ended", size: 10, last: ago(5), newest: true},
		{app: "a", path: "running", size: 10, last: ago(6), newest: true, current: true},
		{app: "other", path: "other", size: 10, last: ago(7)},
	}
	for bytes, want := range map[int64]string{0: "", 15: "ended unsent", 1000: "ended unsent recent"} {
		var got []string
		for _, s := range oldest(all, now, "a", bytes) {
			got = append(got, s.path)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("for %d bytes, removed %q, want %q", bytes, got, want)
		}
	}
}

func TestAnAppWithoutAPolicyHasALimit(t *testing.T) {
	var all []segment
	for i := range 130 {
		all = append(all, segment{app: "loud", path: fmt.Sprint(i), size: 8 << 20, last: time.Unix(int64(1+i), 0)})
	}
	gone := excess(append(all, segment{app: "quiet", size: 8 << 20}), nil, time.Unix(200, 0))
	if len(gone) != 2 || gone[0].path != "0" || gone[1].path != "1" {
		t.Errorf("removed %+v, want the two oldest of loud", gone)
	}
}

// TestAppsSayHowLongTheirLinesAreKept: also after a restart, for processes that run, and for those that have ended.
func TestAppsSayHowLongTheirLinesAreKept(t *testing.T) {
	root := filepath.Join(t.TempDir(), "logs")
	s, err := Open(root)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	w := write(t, s, "pruns", "web")
	write(t, s, "pended", "web", "old").Close(true)
	line := fmt.Appendf(nil, "%01000d\n", 0)
	fill := func(mib int) {
		for range mib << 20 / len(line) {
			w.Write(logfmt.Stdout, time.Now(), line)
		}
	}
	if err := s.Keep(map[api.AppName]api.LogPolicy{"shop": {Days: 30, Size: 32 << 20}}); err != nil {
		t.Fatal(err)
	}
	fill(26)
	if kept := s.kept("shop"); kept.Size < 24<<20 || kept.Since.IsZero() {
		t.Errorf("the node keeps %+v, want more than without a policy", kept)
	}
	again, err := Open(root)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	known := map[api.ProcessID]bool{"pruns": true}
	has := func(id string) bool {
		_, err := os.Stat(filepath.Join(root, id))
		return err == nil
	}
	if again.Collect(known, time.Now().AddDate(0, 0, 20), slog.Default()); !has("pended") {
		t.Error("the lines of an ended process are gone before the app allows it")
	}
	if again.Collect(known, time.Now().AddDate(0, 0, 31), slog.Default()); has("pended") || len(again.Tail("pruns", 1)) != 1 {
		t.Error("the lines are kept too long, or the newest ones are gone")
	}
	if err := again.Keep(nil); err != nil {
		t.Fatal(err)
	}
	fill(20)
	if kept := again.kept("shop"); kept.Size > 17<<20 {
		t.Errorf("without a policy, the node keeps %s", kept.Size)
	}
}
