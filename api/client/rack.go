package client

import (
	"context"
	"errors"
	"io"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Rack describes the rack.
func (c *Client) Rack(ctx context.Context) (api.RackInfo, error) {
	return one[api.RackInfo](c.rpc.GetRack(ctx, &pb.GetRackRequest{}))
}

// WithReason returns a context whose calls send the reason for their changes; "" sends none. The events that they
// cause contain the reason.
func WithReason(ctx context.Context, reason string) context.Context {
	return pb.WithReason(ctx, reason)
}

// EventQuery selects events.
type EventQuery struct {
	App   api.AppName // "" means all apps, and the rack
	After uint64      // only those with a higher index
	// Since and Last select past events: those since a time, and the last ones up to a number. Without both, past
	// events are only included if Past is set, and then all that are kept.
	Since time.Time
	Last  int
	// Past returns only past events, and does not wait for new ones.
	Past bool
}

// Events calls see with every selected event, until see returns an error or ctx ends.
func (c *Client) Events(ctx context.Context, q EventQuery, see func(api.Event) error) error {
	r := &pb.EventsRequest{App: string(q.App), After: q.After, Last: int32(min(max(q.Last, 0), 1<<30)), Past: q.Past}
	if !q.Since.IsZero() {
		r.Since = q.Since.UnixNano()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.Events(ctx, r)
	if err != nil {
		return pb.FromError(err)
	}
	return eachDocument(stream, see)
}

// Why explains the state of an object of an app, by its ID or name; "" explains the app.
func (c *Client) Why(ctx context.Context, app api.AppName, object string) (api.Why, error) {
	return one[api.Why](c.rpc.GetWhy(ctx, &pb.ObjectRequest{App: string(app), Id: object}))
}

// eachDocument calls see with every object of a stream.
func eachDocument[T any](stream interface{ Recv() (*pb.Document, error) }, see func(T) error) error {
	for {
		d, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		noun, err := one[T](d, err)
		if err != nil {
			return err
		}
		if err := see(noun); err != nil {
			return err
		}
	}
}

// SetDomain gives the rack another domain. The names below the old one redirect to the new ones.
func (c *Client) SetDomain(ctx context.Context, domain string) error {
	return done(c.rpc.SetRackDomain(ctx, &pb.RackDomainRequest{Domain: domain, RequestId: requestID()}))
}

// ForgetDomain ends the redirects of a former domain of the rack.
func (c *Client) ForgetDomain(ctx context.Context, domain string) error {
	return done(c.rpc.SetRackDomain(ctx, &pb.RackDomainRequest{Domain: domain, Forget: true, RequestId: requestID()}))
}
