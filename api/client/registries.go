package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Registries lists the registries that builds pull from with a login, without the passwords.
func (c *Client) Registries(ctx context.Context) ([]api.Registry, error) {
	return many[api.Registry](c.rpc.ListRegistries(ctx, &pb.ListRegistriesRequest{}))
}

// PutRegistry stores a login for the apps without a team, and replaces their previous one for that registry.
func (c *Client) PutRegistry(ctx context.Context, l api.RegistryLogin) (api.Registry, error) {
	return c.PutTeamRegistry(ctx, "", l)
}

// PutTeamRegistry is PutRegistry for the apps of a team.
func (c *Client) PutTeamRegistry(ctx context.Context, team api.TeamName, l api.RegistryLogin) (api.Registry, error) {
	if err := c.checkTeamLogins(ctx, team); err != nil {
		return api.Registry{}, err
	}
	return one[api.Registry](c.rpc.PutRegistry(ctx, &pb.PutRegistryRequest{
		Server: l.Server, Username: l.Username, Password: l.Password, Team: string(team), RequestId: requestID(),
	}))
}

// ShareRegistry sets which other teams may use a login. owner is "" for a login of the apps without a team.
func (c *Client) ShareRegistry(
	ctx context.Context, owner api.TeamName, server string, with api.RegistrySharing,
) (api.Registry, error) {
	r := &pb.ShareRegistryRequest{Server: server, Team: string(owner), All: with.All, RequestId: requestID()}
	for _, team := range with.Teams {
		r.Teams = append(r.Teams, string(team))
	}
	return one[api.Registry](c.rpc.ShareRegistry(ctx, r))
}

// RemoveRegistry deletes the login that the apps without a team have for a registry.
func (c *Client) RemoveRegistry(ctx context.Context, server string) error {
	return c.RemoveTeamRegistry(ctx, "", server)
}

// RemoveTeamRegistry is RemoveRegistry for the apps of a team.
func (c *Client) RemoveTeamRegistry(ctx context.Context, team api.TeamName, server string) error {
	if err := c.checkTeamLogins(ctx, team); err != nil {
		return err
	}
	return done(c.rpc.RemoveRegistry(ctx,
		&pb.RemoveRegistryRequest{Server: server, Team: string(team), RequestId: requestID()}))
}

// checkTeamLogins refuses to name a team to a server of version 0.6.0, which would ignore the team and change the login
// that all teams use. Such a server lacks ShareRegistry, and a newer one rejects this empty request as invalid.
func (c *Client) checkTeamLogins(ctx context.Context, team api.TeamName) error {
	if team == "" {
		return nil
	}
	if _, err := c.ShareRegistry(ctx, "", "", api.RegistrySharing{}); api.CodeOf(err) != api.CodeInvalid {
		return err
	}
	return nil
}
