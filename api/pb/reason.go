package pb

import (
	"context"
	"net/url"

	"google.golang.org/grpc/metadata"

	"slipway/api"
)

// reasonKey is the metadata key for the reason of a change. In the value, everything except printable ASCII is escaped
// as in a URL.
const reasonKey = "slipway-reason"

// WithReason returns a context whose calls send a reason; "" sends none.
func WithReason(ctx context.Context, reason string) context.Context {
	if reason == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, reasonKey, url.PathEscape(reason))
}

// Received returns a context in which Reason finds a reason, for work that goes on after its call.
func Received(ctx context.Context, reason string) context.Context {
	return metadata.NewIncomingContext(ctx, metadata.Pairs(reasonKey, url.PathEscape(reason)))
}

// Reason returns the reason that the caller sent; "" if it sent none.
func Reason(ctx context.Context) (string, error) {
	values := metadata.ValueFromIncomingContext(ctx, reasonKey)
	if len(values) == 0 {
		return "", nil
	}
	reason, err := url.PathUnescape(values[0])
	if err != nil || len(values) > 1 {
		return "", api.Errorf(api.CodeInvalid, "the metadata %s takes one text, escaped as in a URL", reasonKey)
	}
	return reason, api.CheckReason(reason)
}
