package steps

import (
	"fmt"

	"slipway/api"
)

// LatencyQuery returns the query for the time in which a service answers 95 % of its requests, in milliseconds. Without
// requests, it is 0.
func LatencyQuery(service api.ServiceName) string {
	return fmt.Sprintf("1000 * histogram_quantile(0.95, "+
		"sum by (le) (rate(slipway_router_request_seconds_bucket{service=%q}[1m]))) > 0 or vector(0)", service)
}

// RateQuery returns the query for how many requests a second a service answers, without those that routers refuse.
func RateQuery(service api.ServiceName) string {
	return fmt.Sprintf("sum(rate(slipway_router_requests_total{service=%[1]q}[1m])) - "+
		"(sum(rate(slipway_router_refused_total{service=%[1]q}[1m])) or vector(0)) > 0 or vector(0)", service)
}
