package health

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
)

func TestAClosedPortIsReportedAtGrowingIntervals(t *testing.T) {
	var last Status
	var reported []int
	for n := 3; n <= 60; n++ {
		probe := api.ProbeResult{Error: refused, Failures: n, At: time.Unix(int64(5*n), 0)}
		if now := (Status{Health: api.HealthUnhealthy, Probe: &probe}); changed(now, last) {
			last = now
			reported = append(reported, n)
		}
	}
	if !slices.Equal(reported, []int{3, 9, 18, 36}) {
		t.Errorf("reported after %d failures", reported)
	}
}
