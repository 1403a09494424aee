package steps

import "math"

// copiesMax is more than any service may have.
const copiesMax = 1 << 20

// CopiesFor returns how many copies a load needs if each is to have a target. Apps choose their own figures, and the
// conversion of a float that no int holds has no defined result, so the number is limited before.
func CopiesFor(load, target float64) int {
	if n := math.Ceil(load / target); n > 0 { // false for NaN
		return int(min(n, copiesMax))
	}
	return 0
}
