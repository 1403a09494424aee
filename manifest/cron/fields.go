package cron

import (
	"slices"
	"strconv"
	"strings"
)

// Field is one field of a schedule.
type Field struct {
	What      string
	Low, High int
	names     []string // names of the values, from low
}

// Fields are the five fields of a schedule.
var Fields = []Field{
	{"minute", 0, 59, nil},
	{"hour", 0, 23, nil},
	{"day of the month", 1, 31, nil},
	{"month", 1, 12, []string{"JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"}},
	{"day of the week", 0, 7, []string{"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"}},
}

// Words stand for whole schedules.
var Words = []string{"@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually"}

// IsAWS reports whether six fields are a schedule of AWS for every year. AWS requires a ? for exactly one of the two
// days, and has no day 0. No schedule that begins with seconds looks like that.
func IsAWS(fields []string) bool {
	days := strings.FieldsFunc(fields[4], func(r rune) bool { return r == ',' || r == '-' || r == '/' })
	return (fields[2] == "?") != (fields[4] == "?") && fields[5] == "*" && !slices.Contains(days, "0") &&
		!slices.Contains([]string{fields[0], fields[1], fields[3]}, "?")
}

// FromAWSDays converts days of the week from AWS, where 1 is Sunday, to cron, where 0 is.
func FromAWSDays(days string) string {
	var out strings.Builder
	for i, r := range days {
		if r >= '1' && r <= '7' && (i == 0 || strings.ContainsRune(",-", rune(days[i-1]))) {
			r--
		}
		out.WriteRune(r)
	}
	return EndOnSaturday(out.String())
}

// EndOnSaturday gives an end to each step of days that has none, so that 1/2 becomes 1-6/2. That is what it means at
// AWS and in Nomad. In cron, it goes on to day 7, which is Sunday.
func EndOnSaturday(days string) string {
	parts := strings.Split(days, ",")
	for i, part := range parts {
		if first, step, stepped := strings.Cut(part, "/"); stepped && first != "7" && !strings.ContainsAny(first, "*-") {
			parts[i] = first + "-6/" + step
		}
	}
	return strings.Join(parts, ",")
}

// Accepts reports whether s is a list of *, values, ranges and steps.
func (f Field) Accepts(s string) bool {
	for part := range strings.SplitSeq(s, ",") {
		span, step, stepped := strings.Cut(part, "/")
		if v, err := strconv.Atoi(step); stepped && (err != nil || v < 1 || v > f.High || step[0] == '+') {
			return false
		}
		if span == "*" {
			continue
		}
		first, last, ranged := strings.Cut(span, "-")
		low, ok := f.value(first)
		if !ok {
			return false
		}
		if ranged {
			if high, ok := f.value(last); !ok || high < low {
				return false
			}
		}
	}
	return true
}

func (f Field) value(s string) (int, bool) {
	if i := slices.Index(f.names, strings.ToUpper(s)); i >= 0 {
		return f.Low + i, true
	}
	v, err := strconv.ParseUint(s, 10, 8)
	return int(v), err == nil && int(v) >= f.Low && int(v) <= f.High
}
