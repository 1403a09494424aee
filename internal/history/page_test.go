package history

import (
	"strings"
	"testing"
)

// FuzzReadPage: whatever a page has, each series is there once, with the labels of the rack and none twice.
func FuzzReadPage(f *testing.F) {
	f.Add("# TYPE x gauge\r\nx 1\r\n# TYPE x counter\nx 2\nx{app=\"a\",exported_app=\"b\"} 3\nh_bucket{le=\"1.0\"} 4")
	f.Add("A{A=\"\"}0\n{A=\"\"}0")
	f.Fuzz(func(t *testing.T, text string) {
		metrics, _ := ReadPage([]byte(text), []string{"app", "shop"})
		seen := map[string]bool{}
		for _, m := range metrics {
			for _, s := range m.Samples {
				pairs, labels := strings.Split(s.Labels, separator), map[string]string{}
				for i := 0; i+1 < len(pairs); i += 2 {
					labels[pairs[i]] = pairs[i+1]
				}
				if seen[s.Labels] || 2*len(labels) != len(pairs) || labels["app"] != "shop" {
					t.Fatalf("%q", pairs)
				}
				seen[s.Labels] = true
			}
		}
	})
}
