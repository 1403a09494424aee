package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Tokens lists the access tokens of the rack, including those of machines, without their secrets.
func (c *Client) Tokens(ctx context.Context) ([]api.Token, error) {
	return many[api.Token](c.rpc.ListTokens(ctx, &pb.ListTokensRequest{}))
}

// NewToken has the parameters of a new token.
type NewToken struct {
	Name string
	Role string        // one of api.Roles
	Apps []api.AppName // empty means all apps, unless it has Teams
	Life time.Duration // 0 means that it never expires
	// Teams are those whose apps it reaches in addition to Apps.
	Teams []api.TeamName
	// Also are more roles, for other apps and teams.
	Also []api.Access
}

func (t NewToken) request() *pb.CreateTokenRequest {
	r := &pb.CreateTokenRequest{
		Name: t.Name, Role: t.Role, ExpiresSeconds: int64((t.Life + time.Second - 1) / time.Second), RequestId: requestID(),
	}
	for _, app := range t.Apps {
		r.Apps = append(r.Apps, string(app))
	}
	for _, team := range t.Teams {
		r.Teams = append(r.Teams, string(team))
	}
	for _, g := range t.Also {
		r.Also = append(r.Also, pb.Marshal(g))
	}
	return r
}

// Invite creates a token whose secret nobody knows, and returns a link to the console. SignIn gives the secret to
// whoever has the link, once. A second invitation with the same name replaces the first.
func (c *Client) Invite(ctx context.Context, t NewToken) (Pass, error) {
	return passOf(c.rpc.Invite(ctx, t.request()))
}

// CreateToken creates a token and returns its secret, which cannot be shown again.
func (c *Client) CreateToken(ctx context.Context, t NewToken) (token api.Token, secret string, err error) {
	reply, err := c.rpc.CreateToken(ctx, t.request())
	if err != nil {
		return api.Token{}, "", pb.FromError(err)
	}
	token, err = pb.Unmarshal[api.Token](reply.GetToken())
	return token, reply.GetSecret(), err
}

// DeleteToken revokes a token, by its ID or name.
func (c *Client) DeleteToken(ctx context.Context, token string) error {
	return done(c.rpc.DeleteToken(ctx, &pb.TokenRequest{Token: token, RequestId: requestID()}))
}
