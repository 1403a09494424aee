package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// SharedVariables lists the values that apps share, without telling them.
func (c *Client) SharedVariables(ctx context.Context) ([]api.SharedVariable, error) {
	return many[api.SharedVariable](c.rpc.ListSharedVariables(ctx, &pb.SharedVariableRequest{}))
}

// PutSharedVariable sets a variable of a team, or of the rack if team is "". The rack then deploys the apps that refer
// to it, one after the other.
func (c *Client) PutSharedVariable(ctx context.Context, team api.TeamName, name, value string) error {
	return done(c.rpc.PutSharedVariable(ctx,
		&pb.SharedVariableRequest{Team: string(team), Name: name, Value: value, RequestId: requestID()}))
}

// RemoveSharedVariable removes a variable that no app refers to.
func (c *Client) RemoveSharedVariable(ctx context.Context, team api.TeamName, name string) error {
	return done(c.rpc.RemoveSharedVariable(ctx,
		&pb.SharedVariableRequest{Team: string(team), Name: name, RequestId: requestID()}))
}
