package pb

import (
	"context"
	"net/url"

	"google.golang.org/grpc/metadata"

	"slipway/api"
)

// consentKey is the metadata with an api.Consent. It is no field, because many calls can lead to a deployment.
const consentKey = "slipway-consent"

// WithConsent returns a context whose calls send a consent, instead of any that ctx has.
func WithConsent(ctx context.Context, c api.Consent) context.Context {
	return metadata.AppendToOutgoingContext(ctx, consentKey, url.PathEscape(string(c)))
}

// Consent returns the consent that the caller sent; "" for none.
func Consent(ctx context.Context) api.Consent {
	values := metadata.ValueFromIncomingContext(ctx, consentKey)
	if len(values) == 0 {
		return ""
	}
	return api.Consent(values[len(values)-1])
}
