package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// WithConsent returns a context whose calls say what the rack should do if they lead to a destructive deployment.
func WithConsent(ctx context.Context, c api.Consent) context.Context { return pb.WithConsent(ctx, c) }

// PlanDeployment returns what deploying a manifest would do if the variables in set were set first. It changes nothing.
// held is as in Build, and may be nil. The result has no Plan if the caller may not read the app's variables.
func (c *Client) PlanDeployment(
	ctx context.Context, app api.AppName, manifest string, held *api.Held, set map[string]string,
) (api.WhatIf, error) {
	r := &pb.WhatIfRequest{App: string(app), Change: &pb.WhatIfRequest_Deploy{Deploy: manifest}, Plan: true, Set: set}
	if held != nil {
		r.Held = pb.Marshal(held)
	}
	return one[api.WhatIf](c.rpc.WhatIf(ctx, r))
}
