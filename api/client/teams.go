package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Teams lists the teams with what they reserve. A token that is limited sees only its own.
func (c *Client) Teams(ctx context.Context) ([]api.TeamInfo, error) {
	return many[api.TeamInfo](c.rpc.ListTeams(ctx, &pb.ListTeamsRequest{}))
}

// Team describes one team.
func (c *Client) Team(ctx context.Context, name api.TeamName) (api.TeamInfo, error) {
	all, err := c.Teams(ctx)
	if err != nil {
		return api.TeamInfo{}, err
	}
	var known []string
	for _, t := range all {
		if t.Name == name {
			return t, nil
		}
		known = append(known, string(t.Name))
	}
	return api.TeamInfo{}, api.NotFoundSee("team", string(name), known, "slipway rack teams")
}

// CreateTeam creates a team.
func (c *Client) CreateTeam(ctx context.Context, t api.Team) (api.TeamInfo, error) {
	r := &pb.PutTeamRequest{Team: pb.Marshal(t), Create: true, RequestId: requestID()}
	return one[api.TeamInfo](c.rpc.PutTeam(ctx, r))
}

// SetTeam replaces the quota and the shares of a team. A lower quota stops nothing.
func (c *Client) SetTeam(ctx context.Context, t api.Team) (api.TeamInfo, error) {
	return one[api.TeamInfo](c.rpc.PutTeam(ctx, &pb.PutTeamRequest{Team: pb.Marshal(t), RequestId: requestID()}))
}

// RemoveTeam removes a team that has no apps. Tokens that are for nothing else are revoked.
func (c *Client) RemoveTeam(ctx context.Context, name api.TeamName) error {
	return done(c.rpc.RemoveTeam(ctx, &pb.TeamRequest{Team: string(name), RequestId: requestID()}))
}

// CreateTeamApp creates an app in a team. With "" it is CreateApp, which chooses the team of a token that has one.
func (c *Client) CreateTeamApp(ctx context.Context, app api.AppName, team api.TeamName) (api.AppInfo, error) {
	r := &pb.AppRequest{App: string(app), Team: string(team), RequestId: requestID()}
	return one[api.AppInfo](c.rpc.CreateApp(ctx, r))
}

// MoveApp gives an app to a team; "" takes it out of its team.
func (c *Client) MoveApp(ctx context.Context, app api.AppName, team api.TeamName) error {
	return done(c.rpc.MoveApp(ctx, &pb.AppRequest{App: string(app), Team: string(team), RequestId: requestID()}))
}
