package api

import (
	"testing"
	"time"
)

func TestParseUnits(t *testing.T) {
	t.Parallel()
	const refused = -1
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "1h30m": 90 * time.Minute, "7d": 168 * time.Hour, "1.5 Hours": 90 * time.Minute,
		"2 weeks, 1 day": 360 * time.Hour, "250ms": 250 * time.Millisecond,
		"": refused, "5": refused, "-1h": refused, "3 moons": refused, "99999w": refused,
	} {
		if got, err := ParseDuration(text); err != nil && want != refused || err == nil && got != want {
			t.Errorf("duration %q is %s, %v", text, got, err)
		}
	}
	for text, want := range map[string]Bytes{
		"512": 512 * MiB, "1GB": GiB, "2g": 2 * GiB, "1.5 GiB": 1536 * MiB, "64Ki": 64 * KiB,
		"": refused, "1b": refused, "1 GB more": refused, "-1": refused, "99999999T": refused,
	} {
		if got, err := ParseSize(text, MiB); err != nil && want != refused || err == nil && got != want {
			t.Errorf("size %q is %s, %v", text, got, err)
		}
	}
	for text, want := range map[string]MilliCPU{
		"250": 250, "0.5": 500, "2.0": 2000, "500m": 500, "2 cores": 2000, "0.25 cpu": 250, "0": 0,
		"": refused, "0.0001": refused, "2GB": refused, "half": refused,
	} {
		if got, err := ParseCPU(text); err != nil && want != refused || err == nil && got != want {
			t.Errorf("CPU %q is %s, %v", text, got, err)
		}
	}
}

// FuzzParseUnits checks that no text gives less than nothing, and that times agree with those of Go.
func FuzzParseUnits(f *testing.F) {
	for _, text := range []string{"1h30m", "1.5GiB", "0.5", "2 weeks, 1 day"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseDuration(text)
		size, _ := ParseSize(text, MiB)
		cpu, _ := ParseCPU(text)
		if d < 0 || size < 0 || cpu < 0 {
			t.Fatalf("%q is %s, %s and %s", text, d, size, cpu)
		}
		if theirs, refused := time.ParseDuration(text); err == nil && refused == nil && (theirs-d).Abs() > time.Millisecond {
			t.Fatalf("%q is %s, and for Go %s", text, d, theirs)
		}
	})
}
