// Package redisotel stands in for the metrics of the client of Redis, which has a stand-in too.
package redisotel

import "errors"

// InstrumentMetrics always fails.
func InstrumentMetrics(any) error {
	return errors.New("this program has no client of Redis; see internal/unused")
}
