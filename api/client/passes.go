package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Pass is a secret that works for a while in place of the token that it was made for.
type Pass struct {
	Secret  string
	Expires time.Time
	// Token is the secret of the token, if SignIn has accepted its invitation. Nobody else gets it.
	Token string
}

func passOf(r *pb.PassReply, err error) (Pass, error) {
	return Pass{Secret: r.GetSecret(), Expires: time.Unix(0, r.GetExpires()), Token: r.GetToken()}, pb.FromError(err)
}

// Caller describes the token of the client. If the client has a pass, the token ends with it.
func (c *Client) Caller(ctx context.Context) (api.Token, error) {
	return one[api.Token](c.rpc.GetCaller(ctx, &pb.GetCallerRequest{}))
}

// OpenConsole returns a link to the console: a secret with which a client can call SignIn once.
func (c *Client) OpenConsole(ctx context.Context) (Pass, error) {
	return passOf(c.rpc.OpenConsole(ctx, &pb.OpenConsoleRequest{}))
}

// SignIn exchanges the link that the client has as its token for a pass. A token can also be exchanged, and stays.
func (c *Client) SignIn(ctx context.Context) (Pass, error) {
	return passOf(c.rpc.SignIn(ctx, &pb.SignInRequest{}))
}

// SignOut ends the pass of the client.
func (c *Client) SignOut(ctx context.Context) error {
	return done(c.rpc.SignOut(ctx, &pb.SignOutRequest{}))
}

// PublishConsole lets the routers serve the console under a name below the domain of the rack; "" ends that.
func (c *Client) PublishConsole(ctx context.Context, name string) error {
	return done(c.rpc.PublishConsole(ctx, &pb.PublishConsoleRequest{Name: name, RequestId: requestID()}))
}
