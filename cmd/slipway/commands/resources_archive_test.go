package commands

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

var noonOfMay = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

var moments = map[string]string{
	"2026-05-04 09:12":              "2026-05-04 09:12:00 UTC",
	" 2026-05-04 09:12:30.25 UTC ":  "2026-05-04 09:12:30.25 UTC",
	"2026-05-04T09:12:30Z":          "2026-05-04 09:12:30 UTC",
	"2026-05-04 11:12 +02:00":       "2026-05-04 09:12:00 UTC",
	"2026-05-04 11:12:30.123456+02": "2026-05-04 09:12:30.123 UTC",
	"90s ago":                       "2026-05-04 11:58:30 UTC",
	"":                              "",
	"2026-05-04":                    "",
	"2026-05-04 09:12 CEST":         "", // abbreviations are ambiguous
	"2026-02-30 09:12":              "",
	"-5m ago":                       "",
	"0001-01-01 00:00":              "", // would mean the latest moment
}

func TestMoments(t *testing.T) {
	for text, want := range moments {
		if at, err := parseMoment(text, noonOfMay); (err != nil) != (want == "") || err == nil && api.FormatMoment(at) != want {
			t.Errorf("%q is read as %s, %v", text, at, err)
		}
	}
}

// FuzzMoments: what the CLI prints can be typed back.
func FuzzMoments(f *testing.F) {
	for text := range moments {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		at, err := parseMoment(text, noonOfMay)
		if err != nil {
			return
		}
		if again, err := parseMoment(api.FormatMoment(at), noonOfMay); err != nil || !again.Equal(at.Truncate(time.Millisecond)) {
			t.Errorf("%q is %s, and then %s, %v", text, at, again, err)
		}
	})
}

// TestAfterALoss: no backup is restored unasked if the archive knows of later commits.
func TestAfterALoss(t *testing.T) {
	at := func(h int) time.Time { return noonOfMay.Add(time.Duration(h) * time.Hour) }
	upTo := func(h int) []api.Window { return []api.Window{{From: at(-9), To: at(h)}} }
	const refused = "to do without the rest: slipway backups restore db K1 --to copy -a shop"
	for name, c := range map[string]struct {
		archive api.Archive
		want    string
	}{
		"no archive":         {api.Archive{}, "backup"},
		"a whole one":        {api.Archive{Windows: upTo(2), Through: at(2)}, "archive"},
		"an older one":       {api.Archive{Windows: upTo(-1), Through: at(-1)}, "backup"},
		"an outdated one":    {api.Archive{Windows: upTo(1), Through: at(1), Replaced: at(2), Outdated: true}, "backup"},
		"no base backup":     {api.Archive{Through: at(2)}, refused},
		"a hole before that": {api.Archive{Windows: upTo(-1), Through: at(2)}, refused},
	} {
		got := "backup"
		if m, err := archiveOrBackup(&c.archive, &api.Backup{ID: "K1", App: "shop", Resource: "db", Created: at(0)}, "copy"); err != nil {
			got = err.Error()
		} else if m != nil {
			got = "archive"
		}
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestInfoShowsTheSizeOfAnArchiveAndAShortenedWindow(t *testing.T) {
	for _, since := range []time.Time{{}, noonOfMay} {
		got := strings.Join(CLI{}.archiveLines(&api.Archive{Size: 191 * api.MiB, Shortened: since}), " ")
		if !strings.Contains(got, "Archive size 191 MiB") || strings.Contains(got, "shortened") == since.IsZero() {
			t.Errorf("shortened since %s: %s", since, got)
		}
	}
}
