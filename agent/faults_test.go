package agent

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"slipway/e2e/virtual"
)

// TestALastingFaultIsReportedOnce: in the results, a letter is a fault, "." a pass, and "?" a test that cannot tell.
func TestALastingFaultIsReportedOnce(t *testing.T) {
	for results, want := range map[string]string{
		"aa.aa.":   `[]`,
		"abcdef":   `["c"]`,
		"a?aa??":   `["a"]`,
		"aaa..bbb": `["a" "" "b"]`,
	} {
		virtual.Test(t, func(t *testing.T) {
			a := &Agent{faults: make(chan fault, len(results)), log: slog.New(slog.DiscardHandler)}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			left := results
			a.watchFault(ctx, "x", func(context.Context) (string, bool) {
				if left == "" {
					stop()
					return "", false
				}
				next := left[:1]
				left = left[1:]
				if next == "." || next == "?" {
					return "", next == "."
				}
				return next, true
			})
			var got []string
			for len(a.faults) > 0 {
				got = append(got, (<-a.faults).value)
			}
			if fmt.Sprintf("%q", got) != want {
				t.Errorf("%s: reported %q, want %s", results, got, want)
			}
		})
	}
}
