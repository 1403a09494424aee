package grammar

import (
	"math"
	"strconv"

	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

var percentRule = pattern.New(`^-?[0-9]{1,9}$`)

func anyScalar(*tree.Node) string { return "" }

func anyWhole(n *tree.Node) string {
	if percentRule.MatchString(n.Text) {
		return ""
	}
	return "must be a whole number" + tree.Got(n)
}

func number(s string) bool { return values.IsFraction(s) || percentRule.MatchString(s) }

// finite accepts a number that JSON can hold.
func finite(s string) bool {
	v, err := strconv.ParseFloat(s, 64)
	return err == nil && !math.IsNaN(v) && !math.IsInf(v, 0)
}
