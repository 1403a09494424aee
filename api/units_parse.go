package api

import (
	"math"
	"strconv"
	"strings"
	"time"

	"slipway/api/pattern"
)

// The functions of this file are the one grammar of times, sizes and CPU: in flags, forms and manifests.

var (
	// quantityRule matches a number and its unit at the beginning of a text: 2 days, 1.5GiB, 500m.
	quantityRule = pattern.New(`^(\d{1,15}(?:\.\d{1,9})?|\.\d{1,9}) ?([a-zµ]*)(?:,? (?:and )?)?`)

	timeUnits = map[string]time.Duration{
		"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "ms": time.Millisecond,
		"s": time.Second, "sec": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute,
		"minute": time.Minute, "h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": 24 * time.Hour,
		"day": 24 * time.Hour, "w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
	}
	sizeUnits = map[string]Bytes{"k": KiB, "m": MiB, "g": GiB, "t": TiB}
)

// durationMax is the longest time that can be written.
const durationMax = 290 * 365 * 24 * time.Hour

// quantity returns the first number of a text in lower case, its unit, and what follows.
func quantity(text string) (n float64, unit, rest string, ok bool) {
	m := quantityRule.FindStringSubmatch(text)
	if m == nil {
		return 0, "", "", false
	}
	n, err := strconv.ParseFloat(m[1], 64)
	return n, m[2], text[len(m[0]):], err == nil
}

func folded(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

// ParseDuration reads a length of time: 90s, 1h30m, 7d, 2 weeks. Only 0 needs no unit.
func ParseDuration(text string) (time.Duration, error) {
	var total time.Duration
	for rest := folded(text); rest != "0"; {
		n, word, after, ok := quantity(rest)
		unit, known := timeUnits[word]
		if !known {
			unit, known = timeUnits[strings.TrimSuffix(word, "s")]
		}
		if !ok || !known || float64(total)+n*float64(unit) > float64(durationMax) {
			return 0, Errorf(CodeInvalid, "%.40q is not a duration; write 90s, 30m, 12h or 7d", text)
		}
		total += time.Duration(math.Round(n * float64(unit)))
		if rest = after; rest == "" {
			break
		}
	}
	return total, nil
}

// ParseSize reads an amount of memory or disk: 512M, 1.5 GiB, 2gb. All units are powers of 1024. A number without a
// unit counts plain.
func ParseSize(text string, plain Bytes) (Bytes, error) {
	n, word, rest, ok := quantity(folded(text))
	unit := sizeUnits[strings.TrimSuffix(strings.TrimSuffix(word, "b"), "i")]
	if word == "" {
		unit = plain
	}
	if !ok || rest != "" || unit == 0 {
		return 0, Errorf(CodeInvalid, "%.40q is not a size; write 512MiB or 1.5GiB", text)
	}
	if n*float64(unit) > 1<<60 {
		return 0, Errorf(CodeInvalid, "%.40q is too much", text)
	}
	return Bytes(n * float64(unit)), nil
}

// ParseCPU reads processor time. 0.5, 2.0 and "2 cores" count cores; 500m and a whole number count thousandths.
func ParseCPU(text string) (MilliCPU, error) {
	n, word, rest, ok := quantity(folded(text))
	switch {
	case word == "core", word == "cores", word == "cpu", word == "cpus", word == "" && strings.Contains(text, "."):
		n *= 1000
	case word != "" && word != "m":
		ok = false
	}
	if !ok || rest != "" || n > 1<<40 || n > 0 && n < 1 {
		return 0, Errorf(CodeInvalid, "%.40q is not an amount of CPU; write 0.5 or 2.0 for cores, or 500 for thousandths",
			text)
	}
	return MilliCPU(math.Round(n)), nil
}
