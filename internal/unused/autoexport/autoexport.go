// Package autoexport stands in for the package that imports all exporters of OpenTelemetry. The registry library calls
// it only from its own main function.
package autoexport

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/sdk/trace"
)

// NewSpanExporter always fails.
func NewSpanExporter(context.Context) (trace.SpanExporter, error) {
	return nil, errors.New("this program exports no traces; see internal/unused")
}
