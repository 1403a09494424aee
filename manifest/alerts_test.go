package manifest

import "testing"

func TestUnbalancedQueries(t *testing.T) {
	for query, want := range map[string]string{
		`sum(rate(a{b="(\"", c='[', d=~` + "`\\`" + `}[1m])) > 1 # so (`: "",
		"sum(a > 1":   "a ) is missing",
		"sum(a # )\n": "a ) is missing",
		"a[5m)":       "a ) closes nothing",
		`a{b="c} > 1`: `a " is missing`,
	} {
		if got := unbalanced(query); got != want {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
}

func FuzzUnbalanced(f *testing.F) {
	f.Add(`sum(a{b="c"}[1m]) # d`)
	f.Fuzz(func(t *testing.T, query string) {
		if unbalanced(query) == "" && unbalanced("("+query+"\n)") != "" {
			t.Errorf("%q is balanced only without parentheses", query)
		}
	})
}
