package redact

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"slipway/api"
)

// found returns what a node finds in a log, as the numbers of the lines. Those of the context are negative.
func found(log []string, filter string, near int) (numbers []int) {
	for i, text := range log {
		matches := func(text string) bool { return strings.Contains(text, filter) }
		if matches(text) {
			numbers = append(numbers, i+1)
		} else if slices.ContainsFunc(log[max(0, i-near):min(len(log), i+near+1)], matches) {
			numbers = append(numbers, -i-1)
		}
	}
	return numbers
}

func TestASearchFindsOnlyWhatItsCallerSees(t *testing.T) {
	redactor := strings.NewReplacer("sk_live_1", "***")
	rapid.Check(t, func(t *rapid.T) {
		texts := rapid.SampledFrom([]string{"ok", "ok", "key sk_live_1", "live again", "live with sk_live_1"})
		log, near := rapid.SliceOf(texts).Draw(t, "log"), rapid.IntRange(0, 3).Draw(t, "near")
		q := api.LogQuery{Filter: rapid.SampledFrom([]string{"live", "sk_", "key"}).Draw(t, "filter"), Near: near}
		s, err := NewSearch(&q, redactor)
		if err != nil {
			t.Fatal(err)
		}
		var got []int
		for _, n := range found(log, q.Filter, near) {
			seq := max(n, -n)
			for _, l := range s.Keep([]api.LogLine{{Seq: uint64(seq), Text: log[seq-1], Near: n < 0}}) {
				got = append(got, map[bool]int{false: 1, true: -1}[l.Near]*int(l.Seq))
			}
		}
		var shown []string
		for _, text := range log {
			shown = append(shown, redactor.Replace(text))
		}
		if want := found(shown, q.Filter, near); !slices.Equal(got, want) {
			t.Errorf("found the lines %v, want %v", got, want)
		}
	})
}
