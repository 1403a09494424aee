package shell

import (
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// timeLayouts are the forms of a time. Those without a zone are in UTC, as everything that the command prints.
var timeLayouts = []string{
	time.RFC3339Nano, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 -0700", "2006-01-02T15:04:05-0700",
	"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02",
	"2006/01/02 15:04:05", "2006/01/02 15:04", "2006/01/02", "2.1.2006 15:04", "2.1.2006", time.RFC1123, time.RFC1123Z,
	"2 Jan 2006 15:04", "2 Jan 2006", "Jan 2 2006 15:04", "Jan 2 2006",
}

// yearlessLayouts are forms of a time without a year, and clockLayouts those without a day. They mean the last time
// that it was so.
var (
	yearlessLayouts = []string{"Jan 2 15:04:05", "Jan 2 15:04", "Jan 2", "2 Jan 15:04:05", "2 Jan 15:04", "2 Jan"}
	clockLayouts    = []string{"15:04:05", "15:04", "3:04PM", "3PM"}
)

// ParseTime reads a time as people type it: how long ago ("10m", "3d", "2 hours ago"; a plain number is seconds), a
// date with or without a time, a time of the day, or "yesterday 14:00". "0" is the zero time.
func ParseTime(flag, text string, now time.Time) (time.Time, error) {
	words := strings.Join(strings.Fields(strings.Trim(text, " '\"\r\n\t“”‘’")), " ")
	if words == "0" || strings.EqualFold(words, "0s") {
		return time.Time{}, nil
	}
	now = now.UTC()
	if ago, ok := parseAgo(strings.ToLower(words)); ok {
		return now.Add(-ago), nil
	}
	if strings.HasPrefix(words, "-") {
		return now, Usage("--%s %s is in the future; use a time such as 10m", flag, words)
	}
	if t, ok := parseDate(strings.ToUpper(words), now); ok {
		if t.After(now) {
			return t, Usage("--%s %s is in the future: it is %s now", flag, words, now.Format(StampLayout))
		}
		return t, nil
	}
	return now, Usage("--%s %q is not a time; use one such as 10m, 3d, 14:30, 2026-01-31 or \"2026-01-31 14:30\"", flag,
		text)
}

// parseAgo reads how long ago something was.
func parseAgo(text string) (total time.Duration, ok bool) {
	text = strings.TrimSuffix(text, " ago")
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(n) * time.Second, true
	}
	if text == "now" {
		return 0, true
	}
	total, err := api.ParseDuration(text)
	return total, err == nil && total > 0 && total < 100*365*24*time.Hour
}

// parseDate reads a date, a time of the day, or both. text is in upper case.
func parseDate(text string, now time.Time) (time.Time, bool) {
	text = strings.TrimSuffix(strings.TrimSuffix(text, " UTC"), " GMT")
	day, clock, _ := strings.Cut(text, " ")
	today := now.Truncate(24 * time.Hour)
	if named, ok := map[string]time.Time{"TODAY": today, "YESTERDAY": today.AddDate(0, 0, -1)}[day]; ok {
		if clock == "" {
			return named, true
		}
		t, ok := parseLayouts(clock, clockLayouts)
		return named.Add(t.Sub(t.Truncate(24 * time.Hour))), ok
	}
	if t, ok := parseLayouts(strings.ReplaceAll(text, ",", ""), timeLayouts); ok {
		return t, true
	}
	if t, ok := parseLayouts(text, clockLayouts); ok {
		t = today.Add(t.Sub(t.Truncate(24 * time.Hour)))
		if t.After(now) {
			t = t.AddDate(0, 0, -1)
		}
		return t, true
	}
	t, ok := parseLayouts(text, yearlessLayouts)
	if t = t.AddDate(now.Year()-t.Year(), 0, 0); t.After(now) {
		t = t.AddDate(-1, 0, 0)
	}
	return t, ok
}

func parseLayouts(text string, layouts []string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC(), true
		}
	}
	return time.Time{}, false
}
