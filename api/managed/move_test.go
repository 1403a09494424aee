package managed

import (
	"slices"
	"testing"

	"slipway/api"
)

// TestSameTables: two databases are the same if they have the same tables, in any order, with the same numbers of rows.
func TestSameTables(t *testing.T) {
	for _, c := range []struct {
		out  string
		code api.Code
		want []string
	}{
		{"b|2\na|1\n=\na|1\nb|2\n", "", []string{"a|1", "b|2"}},
		{"=\n", "", nil},
		{"a b|1\n=\na b|1\n", "", []string{"a b|1"}},
		{"a|1\n=\na|2\n", api.CodeConflict, nil},
		{"a|1\n=\n", api.CodeConflict, nil},
		{"=\na|1\n", api.CodeConflict, nil},
		{"a|1\n", api.CodeInternal, nil},
		{"", api.CodeInternal, nil},
	} {
		if got, err := SameTables(c.out); !slices.Equal(got, c.want) || api.CodeOf(err) != c.code {
			t.Errorf("%q: %q, %v", c.out, got, err)
		}
	}
}
