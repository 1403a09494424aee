package routes

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"slipway/api"
)

// Thousands of other clients, some of which fail too, do not push out the one that keeps failing.
func TestTheWorstClientIsFoundAmongMany(t *testing.T) {
	var c CanaryCounter
	for i := range 5000 {
		c.Count(fmt.Sprint("visitor", i), []int{200, 200, 200, 404, 500}[i%5], false, 0)
		if i >= 1000 && i%10 == 0 {
			c.Count("loop", 500, false, 0)
			c.Count("loop", 200, false, 0)
		}
	}
	got := c.tally()
	want := []api.CanaryClient{{Requests: 800, Errors: 400}}
	if got.Errors != 1400 || got.ClientErrors != 1000 || !slices.Equal(slices.Collect(maps.Values(got.Clients)), want) {
		t.Errorf("the tally is %+v, want the clients %+v", got, want)
	}
}
