package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Domains lists the host names of an app and which apps have them; "" lists those of all apps that the token can
// access.
func (c *Client) Domains(ctx context.Context, app api.AppName) ([]api.Domain, error) {
	return many[api.Domain](c.rpc.ListDomains(ctx, &pb.AppRequest{App: string(app)}))
}

// CheckDomains is like Domains, and looks up where the host names lead and which certificates they have.
func (c *Client) CheckDomains(ctx context.Context, app api.AppName) ([]api.Domain, error) {
	return many[api.Domain](c.rpc.CheckDomains(ctx, &pb.AppRequest{App: string(app)}))
}

// MoveDomain moves a host name to another app, which gets it as soon as it has an active release that asks for it.
// Moving the name to the app that already has it cancels a pending move.
func (c *Client) MoveDomain(ctx context.Context, host string, app api.AppName) (api.Domain, error) {
	return one[api.Domain](c.rpc.MoveDomain(ctx,
		&pb.MoveDomainRequest{App: string(app), Host: host, RequestId: requestID()}))
}

// AddDomains lets a service of an app answer at more host names, without a release; "" is its main service. It adds all
// of them or none. A name that the app has added before gets the service. The result is that of FindDomains.
func (c *Client) AddDomains(
	ctx context.Context, app api.AppName, service api.ServiceName, hosts ...string,
) ([]api.Domain, error) {
	return many[api.Domain](c.rpc.AddDomains(ctx,
		&pb.DomainsRequest{App: string(app), Service: string(service), Hosts: hosts, RequestId: requestID()}))
}

// RemoveDomains removes host names that AddDomains has added: all of them or none.
func (c *Client) RemoveDomains(ctx context.Context, app api.AppName, hosts ...string) error {
	_, err := c.rpc.RemoveDomains(ctx, &pb.DomainsRequest{App: string(app), Hosts: hosts, RequestId: requestID()})
	return pb.FromError(err)
}

// FindDomains is like CheckDomains, for some host names.
func (c *Client) FindDomains(ctx context.Context, app api.AppName, hosts ...string) ([]api.Domain, error) {
	return many[api.Domain](c.rpc.FindDomains(ctx, &pb.DomainsRequest{App: string(app), Hosts: hosts}))
}
