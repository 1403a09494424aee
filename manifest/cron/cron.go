// Package cron computes the times of a schedule in its time zone, including daylight saving time changes.
package cron

import (
	"fmt"
	"math/bits"
	"time"
	_ "time/tzdata" // so that all servers use the same time zones

	"github.com/netresearch/go-cron"
)

// Schedule is the schedule of a timer.
type Schedule struct {
	spec *cron.SpecSchedule
	// fixed is set if the schedule names hours. Then an hour that the clock repeats counts once.
	fixed bool
}

// parser parses the five fields of cron(8). If both the day of the month and the day of the week are given, either one
// must match.
var parser = cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor |
	cron.DowOrDom | cron.StepWildcard | cron.StrictDays | cron.LenientSteps)

// Parse parses the schedule and time zone of a manifest; "" is UTC.
func Parse(schedule, zone string) (Schedule, error) {
	at, err := time.LoadLocation(zone)
	if err != nil || zone == "Local" {
		return Schedule{}, fmt.Errorf("time zone %q is not known; write one such as Europe/Paris", zone)
	}
	parsed, err := parser.Parse(schedule)
	if err != nil {
		return Schedule{}, fmt.Errorf("schedule %q: %w", schedule, err)
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return Schedule{}, fmt.Errorf("schedule %q has no times of its own", schedule)
	}
	spec.Location = at
	const day = 1<<24 - 1
	return Schedule{spec: spec, fixed: bits.OnesCount64(spec.Hour&day) < 24}, nil
}

// Next returns the first time after a moment, zero if there is none.
func (s Schedule) Next(after time.Time) time.Time { return s.find(after, s.spec.Next) }

// ShortestInterval returns the least time between two runs, which is exact if it is under an hour. It returns 0 if the
// schedule never runs.
func (s Schedule) ShortestInterval() (shortest time.Duration) {
	at := s.Next(time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC))
	for end := at.Add(24 * time.Hour); !at.IsZero() && at.Before(end); {
		next := s.Next(at)
		if interval := next.Sub(at).Abs(); shortest == 0 || interval < shortest {
			shortest = interval
		}
		at = next
	}
	return shortest
}

// Last returns the last time before a moment, zero if there is none.
func (s Schedule) Last(before time.Time) time.Time { return s.find(before, s.spec.Prev) }

// find skips times in an hour that the clock repeats when it is set back, if the schedule is fixed.
func (s Schedule) find(from time.Time, step func(time.Time) time.Time) time.Time {
	for at := step(from); ; at = step(at) {
		if at.IsZero() || !s.fixed || !repeats(at.In(s.spec.Location)) {
			return at.UTC()
		}
	}
}

// repeats reports whether the clock has already shown this time on the same day, before it was set back.
func repeats(at time.Time) bool {
	start, _ := at.ZoneBounds()
	if start.IsZero() {
		return false
	}
	_, before := start.Add(-time.Second).Zone()
	_, now := at.Zone()
	return before > now && at.Sub(start) < time.Duration(before-now)*time.Second
}
