// Package rest stands in for the client of Kubernetes. Prometheus mentions it in a logger that PromQL does not use.
package rest

import "context"

// WarningHandlerWithContext takes the warnings of an API server.
type WarningHandlerWithContext interface {
	HandleWarningHeaderWithContext(ctx context.Context, code int, agent, text string)
}

// WarningLogger is never called.
type WarningLogger struct{ WarningHandlerWithContext }
