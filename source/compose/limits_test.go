package compose

import (
	"fmt"
	"strings"
	"testing"
)

// TestASmallFileThatStandsForMuchIsRefused: each of these would take minutes, or gigabytes.
func TestASmallFileThatStandsForMuchIsRefused(t *testing.T) {
	aliases, doubled, order := "x-0: &a0 [x, x, x]\n", "V0=xxxxxxxx\n", "services:\n  s0: {image: a}\n"
	before := []string{"s0"}
	for i := 1; i <= 40; i++ {
		aliases += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i, i-1)
		doubled += fmt.Sprintf("V%d=${V%d}${V%[2]d}\n", i, i-1)
		order += fmt.Sprintf("  s%d: {image: a, depends_on: [%s]}\n", i, strings.Join(before, ", "))
		before = append(before, fmt.Sprint("s", i))
	}
	for want, text := range map[string]string{
		"with its aliases":     aliases + "services: {web: {image: a}}",
		"its own anchor":       "services:\n  web: &a\n    <<: *a\n    image: a",
		".env:":                "services: {web: {image: a, environment: {A: $V40}}}\n-- .env --\n" + doubled,
		"wait for each other":  order,
		"more than 1000 ports": "services: {web: {image: a, ports: ['1-65535:1-65535']}}",
	} {
		contains(t, failure(t, Options{Dir: project(t, text)}), want)
	}
}
