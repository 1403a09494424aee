package client

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Channels lists the channels and silences of an app, or with "" all that the caller may see.
func (c *Client) Channels(ctx context.Context, app api.AppName) (api.Channels, error) {
	return one[api.Channels](c.rpc.ListChannels(ctx, &pb.AppRequest{App: string(app)}))
}

// NewChannel describes a channel to add. If it has no name, the rack chooses one.
type NewChannel struct {
	api.ChannelKey
	Target api.ChannelTarget
	// Deployments asks for a message at the end of each deployment.
	Deployments bool
	// OnlyNew refuses a name that exists. Edit needs one, and keeps the URL and the CA if Target has none.
	OnlyNew, Edit bool
	// KeepSecret uses the secret in Target only if the channel has none yet for the same host.
	KeepSecret bool
}

// NewWebhookSecret returns a random api.ChannelTarget.Secret. A webhook needs one, and the other kinds ignore it.
func NewWebhookSecret() string {
	var key [32]byte
	rand.Read(key[:]) // never fails
	return "whsec_" + base64.StdEncoding.EncodeToString(key[:])
}

// PutChannel adds a channel. It replaces the one with the same name, whose waiting messages go to the new target.
func (c *Client) PutChannel(ctx context.Context, n NewChannel) (api.StoredChannel, error) {
	return one[api.StoredChannel](c.rpc.PutChannel(ctx, &pb.PutChannelRequest{
		App: string(n.App), Team: string(n.Team), Name: n.Name, Target: pb.Marshal(n.Target), Deployments: n.Deployments,
		OnlyNew: n.OnlyNew, Edit: n.Edit, KeepSecret: n.KeepSecret, RequestId: requestID(),
	}))
}

// RemoveChannel removes a channel, with the messages that wait for it.
func (c *Client) RemoveChannel(ctx context.Context, k api.ChannelKey) error {
	return done(c.rpc.RemoveChannel(ctx,
		&pb.ChannelRequest{App: string(k.App), Team: string(k.Team), Name: k.Name, RequestId: requestID()}))
}

// TestChannel sends a message to a channel, and returns an error if the receiver does not take it.
func (c *Client) TestChannel(ctx context.Context, k api.ChannelKey) error {
	return done(c.rpc.TestChannel(ctx, &pb.ChannelRequest{App: string(k.App), Team: string(k.Team), Name: k.Name}))
}

// Silence holds back messages about troubles for a time: those of an app, or of everything with "". trouble is a key or
// a kind; "" stands for all. A length of 0 ends the silence.
func (c *Client) Silence(
	ctx context.Context, app api.AppName, trouble string, length time.Duration,
) (api.Silence, error) {
	return one[api.Silence](c.rpc.Silence(ctx,
		&pb.SilenceRequest{App: string(app), Trouble: trouble, Length: int64(length), RequestId: requestID()}))
}
