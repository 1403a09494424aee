package auth

import (
	"context"

	"slipway/server/calls"
)

// IsAdmin reports whether the caller may change the rack.
func IsAdmin(ctx context.Context) bool {
	i, ok := Caller(ctx)
	return ok && i.Can(calls.Admin)
}
