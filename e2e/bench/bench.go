package bench

import (
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"slipway/e2e/need"
)

// row is one result.
type row struct {
	Name         string  `json:"name"`
	Value        float64 `json:"value"`
	Unit         string  `json:"unit"`
	Against      string  `json:"against"`
	AgainstValue float64 `json:"against_value"`
	Ratio        float64 `json:"ratio"` // 0 if there is nothing to compare with
	Note         string  `json:"note"`
}

// Report collects the results of one test.
type Report struct{ rows []row }

// To returns a report that is written to the file named by an environment variable, if the test passes. If the
// variable is not set, it skips the test.
func To(t *testing.T, variable string) *Report {
	t.Helper()
	file := need.Bench(t, variable)
	r := new(Report)
	t.Cleanup(func() {
		if t.Failed() {
			return
		}
		b, err := json.MarshalIndent(r.rows, "", "  ")
		if err == nil {
			err = os.WriteFile(file, b, 0o644)
		}
		if err != nil {
			t.Error(err)
		}
		for _, x := range r.rows {
			t.Logf("%s %.3f %s, %.3f of %s %.3f: %s", x.Name, x.Value, x.Unit, x.Ratio, x.Against, x.AgainstValue, x.Note)
		}
	})
	return r
}

// Add adds a result, and the value that it is compared with, in the same unit.
func (r *Report) Add(name string, value float64, unit, against string, peer float64, note string) {
	x := row{Name: name, Value: value, Unit: unit, Against: against, AgainstValue: peer, Note: note}
	if peer != 0 {
		x.Ratio = value / peer
	}
	r.rows = append(r.rows, x)
}

// Median returns the median. For an even number of values, this is the upper one of the two in the middle. It panics
// if there are none.
func Median[T cmp.Ordered](values []T) T {
	values = slices.Sorted(slices.Values(values))
	return values[len(values)/2]
}
