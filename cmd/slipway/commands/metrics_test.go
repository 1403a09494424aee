package commands

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

// TestChartsAreQueries: the query of each graph is valid for a service, and for the whole rack.
func TestChartsAreQueries(t *testing.T) {
	p := parser.NewParser(parser.Options{})
	for _, selected := range [][]string{{}, {`app="shop"`, `service="web"`}} {
		for _, c := range charts {
			if _, err := p.ParseExpr(fill(c.query, selected, rateMin)); err != nil {
				t.Errorf("%s of %q: %v", c.title, selected, err)
			}
		}
	}
}
