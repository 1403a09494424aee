package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// GitHosts lists the git hosts.
func (c *Client) GitHosts(ctx context.Context) ([]api.GitHost, error) {
	return many[api.GitHost](c.rpc.ListGitHosts(ctx, &pb.GetRackRequest{}))
}

// PutGitHost adds or replaces a git host, if it accepts the credential: a token, or the private key of a GitHub App.
// "" keeps the credential that the host has.
func (c *Client) PutGitHost(ctx context.Context, h api.GitHost, credential string) (api.GitHost, error) {
	return one[api.GitHost](c.rpc.PutGitHost(ctx,
		&pb.GitHostRequest{Host: pb.Marshal(h), Credential: credential, RequestId: requestID()}))
}

// RemoveGitHost removes a git host to which no app is connected.
func (c *Client) RemoveGitHost(ctx context.Context, name string) error {
	return done(c.rpc.RemoveGitHost(ctx,
		&pb.GitHostRequest{Host: pb.Marshal(api.GitHost{Name: name}), RequestId: requestID()}))
}

// GitConnections describes the connection of an app, if it has one, or with "" all that the caller may see.
func (c *Client) GitConnections(ctx context.Context, app api.AppName) ([]api.GitInfo, error) {
	return many[api.GitInfo](c.rpc.ListGit(ctx, &pb.AppRequest{App: string(app)}))
}

// ConnectGit lets an app follow a branch, or replaces the settings of its connection. The head is deployed. The token
// is for a private repository with an HTTPS URL, and is TOKEN or USER:TOKEN; "" keeps the one that the connection has.
func (c *Client) ConnectGit(
	ctx context.Context, app api.AppName, s api.GitSettings, token string,
) (api.GitInfo, error) {
	return one[api.GitInfo](c.rpc.ConnectGit(ctx,
		&pb.ConnectGitRequest{App: string(app), Settings: pb.Marshal(s), Token: token, RequestId: requestID()}))
}

// DisconnectGit ends the connection of an app, and removes its previews. The app keeps running.
func (c *Client) DisconnectGit(ctx context.Context, app api.AppName) error {
	return done(c.rpc.DisconnectGit(ctx, &pb.AppRequest{App: string(app), RequestId: requestID()}))
}

// PauseGit holds back the commits that an app follows, or lets the newest one go.
func (c *Client) PauseGit(ctx context.Context, app api.AppName, paused bool) error {
	return done(c.rpc.PauseGit(ctx, &pb.PauseGitRequest{App: string(app), Paused: paused, RequestId: requestID()}))
}

// VisitPreview returns an address that lets a browser in to a page of a preview behind the login. It works for a
// minute.
func (c *Client) VisitPreview(ctx context.Context, preview api.AppName, page string) (string, error) {
	reply, err := c.rpc.VisitPreview(ctx, &pb.VisitPreviewRequest{App: string(preview), Url: page})
	return reply.GetUrl(), pb.FromError(err)
}

// VisitorLogin returns the user name and the generated password that open a preview with a copy of real data.
func (c *Client) VisitorLogin(ctx context.Context, app api.AppName) (api.VisitorLogin, error) {
	return one[api.VisitorLogin](c.rpc.GetVisitorLogin(ctx, &pb.AppRequest{App: string(app)}))
}

// DeployBranch starts a run for the head of a branch, whatever its paths are; "" is the branch that the app follows.
func (c *Client) DeployBranch(ctx context.Context, app api.AppName, branch string) (api.GitRun, error) {
	return one[api.GitRun](c.rpc.DeployGit(ctx,
		&pb.GitRunRequest{App: string(app), Branch: branch, RequestId: requestID()}))
}

// DeployPull starts another run for the preview of a pull request.
func (c *Client) DeployPull(ctx context.Context, app api.AppName, pull int) (api.GitRun, error) {
	return one[api.GitRun](c.rpc.DeployGit(ctx,
		&pb.GitRunRequest{App: string(app), Pull: int32(pull), RequestId: requestID()}))
}

// EnablePreviews gives the pull requests of an app previews, or replaces their settings. It sets and unsets some of
// their variables, and keeps the others.
func (c *Client) EnablePreviews(
	ctx context.Context, app api.AppName, s api.PreviewSettings, set map[string]string, unset []string,
) error {
	return done(c.rpc.SetPreviews(ctx, &pb.SetPreviewsRequest{
		App: string(app), Settings: pb.Marshal(s), Set: set, Unset: unset, RequestId: requestID(),
	}))
}

// DisablePreviews removes the previews of an app, and their settings.
func (c *Client) DisablePreviews(ctx context.Context, app api.AppName) error {
	return done(c.rpc.SetPreviews(ctx, &pb.SetPreviewsRequest{App: string(app), RequestId: requestID()}))
}

// ApprovePreview lets one commit of a fork run.
func (c *Client) ApprovePreview(ctx context.Context, app api.AppName, pull int, commit string) error {
	return done(c.rpc.ApprovePreview(ctx,
		&pb.GitRunRequest{App: string(app), Pull: int32(pull), Commit: commit, RequestId: requestID()}))
}

// Repositories lists repositories at a git host that the caller may connect. Of several hundred, it leaves some out.
func (c *Client) Repositories(ctx context.Context, host string) ([]api.GitRepository, error) {
	return many[api.GitRepository](c.rpc.ListRepositories(ctx, &pb.ListRepositoriesRequest{Host: host}))
}

// Repository describes one of them, with its branches.
func (c *Client) Repository(ctx context.Context, host, name string) (api.GitRepository, error) {
	all, err := many[api.GitRepository](c.rpc.ListRepositories(ctx,
		&pb.ListRepositoriesRequest{Host: host, Repository: name}))
	if err != nil || len(all) == 0 {
		return api.GitRepository{}, err
	}
	return all[0], nil
}
