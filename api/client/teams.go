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
	if err := c.checkKnowsTeams(ctx, team != ""); err != nil {
		return api.AppInfo{}, err
	}
	r := &pb.AppRequest{App: string(app), Team: string(team), RequestId: requestID()}
	return one[api.AppInfo](c.rpc.CreateApp(ctx, r))
}

// MoveApp gives an app to a team; "" takes it out of its team.
func (c *Client) MoveApp(ctx context.Context, app api.AppName, team api.TeamName) error {
	return done(c.rpc.MoveApp(ctx, &pb.AppRequest{App: string(app), Team: string(team), RequestId: requestID()}))
}

// checkKnowsTeams returns an error if a request names a team, and the rack is too old. It would ignore the name, and
// create a token for all apps.
func (c *Client) checkKnowsTeams(ctx context.Context, named bool) (err error) {
	if named {
		_, err = c.Teams(ctx)
	}
	return err
}

// checkCompany returns an error if something is asked for that a rack before version 0.4 would leave out without a
// word.
func (c *Client) checkCompany(ctx context.Context, asked bool) error {
	const format = 13
	return c.checkFormat(ctx, asked, format)
}

// checkFormat returns an error if something is asked for that needs a newer format than the rack has.
func (c *Client) checkFormat(ctx context.Context, asked bool, format uint32) error {
	if !asked {
		return nil
	}
	u, err := one[api.Upgrade](c.rpc.PlanUpgrade(ctx, &pb.PlanUpgradeRequest{}))
	if err == nil && u.Format < format {
		err = api.Errorf(api.CodeConflict, "the rack has format %d, and this needs format %d; upgrade it first, and finish "+
			"that: slipway rack upgrade", u.Format, format).Because(api.ReasonTooOld)
	}
	return err
}
