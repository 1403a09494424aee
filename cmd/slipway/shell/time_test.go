package shell

import (
	"strings"
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"10m": "2026-03-01T11:50:00Z", " 1h30m ": "2026-03-01T10:30:00Z", "90": "2026-03-01T11:58:30Z", "3d": "2026-02-26T12:00:00Z",
		"2 Hours ago": "2026-03-01T10:00:00Z", "1 day, 2 hours": "2026-02-28T10:00:00Z", "1.5h": "2026-03-01T10:30:00Z",
		"2w": "2026-02-15T12:00:00Z", "now": "2026-03-01T12:00:00Z", "500ms": "2026-03-01T11:59:59Z", "30s": "2026-03-01T11:59:30Z",
		"2026-02-28": "2026-02-28T00:00:00Z", "'2026-02-28 14:30'": "2026-02-28T14:30:00Z", "2026-02-28t14:30:05z": "2026-02-28T14:30:05Z",
		"2026-02-28T14:30:00+02:00": "2026-02-28T12:30:00Z", "2026-02-28 14:30:00 UTC": "2026-02-28T14:30:00Z", "28.2.2026": "2026-02-28T00:00:00Z",
		"11:59": "2026-03-01T11:59:00Z", "12:01": "2026-02-28T12:01:00Z", "2pm": "2026-02-28T14:00:00Z",
		"yesterday": "2026-02-28T00:00:00Z", "Yesterday 14:30": "2026-02-28T14:30:00Z", "today": "2026-03-01T00:00:00Z",
		"Feb 27 10:00": "2026-02-27T10:00:00Z", "24 dec": "2025-12-24T00:00:00Z", "0": "0001-01-01T00:00:00Z", "Feb 3, 2026": "2026-02-03T00:00:00Z",
	} {
		got, err := ParseTime("since", text, now)
		if err != nil || got.Format(StampLayout) != want {
			t.Errorf("%q is %s, %v; want %s", text, got.Format(StampLayout), err, want)
		}
	}
	for text, want := range map[string]string{
		"-5m": "is in the future; use a time such as 10m", "2026-03-02": "is in the future: it is 2026-03-01T12:00:00Z now",
		"soon": `"soon" is not a time`, "": "is not a time", "5 fortnights": "is not a time", "2026-02-31": "is not a time", "99999999w": "is not a time",
	} {
		if _, err := ParseTime("since", text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
