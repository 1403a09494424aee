package client

import (
	"cmp"
	"context"
	"maps"

	"slipway/api"
	"slipway/api/pb"
)

// Releases lists the releases of an app, newest first, without their manifests.
func (c *Client) Releases(ctx context.Context, app api.AppName) ([]api.ReleaseInfo, error) {
	return many[api.ReleaseInfo](c.rpc.ListReleases(ctx, &pb.AppRequest{App: string(app)}))
}

// Release describes one release by its ID or number ("v3"); "" means the newest.
func (c *Client) Release(ctx context.Context, app api.AppName, id string) (api.ReleaseInfo, error) {
	return one[api.ReleaseInfo](c.rpc.GetRelease(ctx, &pb.ObjectRequest{App: string(app), Id: id}))
}

// DiffReleases returns the differences between two releases; "" means the active release in from, and the newest in
// to. Environment values are empty unless reveal is set.
func (c *Client) DiffReleases(
	ctx context.Context, app api.AppName, from, to string, reveal bool,
) (api.ReleaseDiff, error) {
	return one[api.ReleaseDiff](c.rpc.DiffReleases(ctx, &pb.DiffReleasesRequest{
		App: string(app), From: from, To: to, Reveal: reveal,
	}))
}

// Env returns the environment of a release, and the release's ID. "" means the environment that the next release starts
// from: that of the newest release, without the changes that have failed to deploy.
func (c *Client) Env(ctx context.Context, app api.AppName, release string) (map[string]string, api.ReleaseID, error) {
	r, err := c.rpc.GetEnv(ctx, &pb.ObjectRequest{App: string(app), Id: release})
	env := r.GetEnv()
	if env == nil {
		env = map[string]string{}
	}
	return env, api.ReleaseID(r.GetRelease()), pb.FromError(err)
}

// EnvWithFileValues returns all that a release's manifest refers to: its environment, and its Compose file's values.
func (c *Client) EnvWithFileValues(ctx context.Context, app api.AppName, release string) (map[string]string, error) {
	r, err := c.rpc.GetEnv(ctx, &pb.ObjectRequest{App: string(app), Id: release})
	env := map[string]string{}
	maps.Copy(env, r.GetEnv())
	maps.Copy(env, r.GetFileValues())
	return env, pb.FromError(err)
}

// NewestRelease as EnvChange.Parent means the newest build, unless that has failed to deploy.
const NewestRelease = "newest"

// EnvChange is a change of an environment.
type EnvChange struct {
	Set   map[string]string
	Unset []string
	// Replace removes all variables that are not in Set.
	Replace bool
	// IfRelease makes the change fail with CodeConflict unless this release, by its ID or number, is the newest one.
	// "none" means that there must be no release yet, and "" skips the check.
	IfRelease string
	// Build is the build of the new release; "" means that of its parent.
	Build api.BuildID
	// Parent is the release, by its ID or number, from which the new one takes its build and environment, apart from
	// the changes. Without such a release, the change builds on the live variables and the saved ones that were never
	// tried. NewestRelease then takes a build that waits for its promotion. "" takes the build that was deployed last.
	// This is for a variable that is set and promoted at once: the newer build is not deployed with it, but does get the
	// change.
	Parent string
}

// SetEnv creates a release with a changed environment, and returns it.
func (c *Client) SetEnv(ctx context.Context, app api.AppName, e EnvChange) (api.ReleaseInfo, error) {
	return one[api.ReleaseInfo](c.rpc.SetEnv(ctx, &pb.SetEnvRequest{
		App: string(app), Set: e.Set, Unset: e.Unset, Replace: e.Replace, IfRelease: e.IfRelease, Build: string(e.Build),
		Parent: e.Parent, RequestId: requestID(),
	}))
}

// Promote starts the deployment of a release; "" means the newest.
func (c *Client) Promote(ctx context.Context, app api.AppName, release string) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.Promote(ctx,
		&pb.ObjectRequest{App: string(app), Id: release, RequestId: requestID()}))
}

// PromoteRehearsed is Promote with a rehearsal first.
func (c *Client) PromoteRehearsed(ctx context.Context, app api.AppName, release string) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.PromoteRehearsed(ctx,
		&pb.ObjectRequest{App: string(app), Id: release, RequestId: requestID()}))
}

// PromoteResources starts only the resources of a release, in an app that runs no services yet. Their data can then be
// loaded before any service or hook sees it. To start the services, promote the newest release.
func (c *Client) PromoteResources(ctx context.Context, app api.AppName, release string) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.PromoteResources(ctx,
		&pb.ObjectRequest{App: string(app), Id: release, RequestId: requestID()}))
}

// PreviousRelease names, for Release and Rollback, the last release that was live and differs from the active one in
// its build or its variables.
const PreviousRelease = "previous"

// Rollback creates a release with the build and environment of an old one, and starts its deployment. If release is "",
// the rack chooses PreviousRelease.
func (c *Client) Rollback(ctx context.Context, app api.AppName, release string) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.Rollback(ctx,
		&pb.ObjectRequest{App: string(app), Id: cmp.Or(release, PreviousRelease), RequestId: requestID()}))
}

// RollbackCode is Rollback with the environment of the active release.
func (c *Client) RollbackCode(ctx context.Context, app api.AppName, release string) (api.Deployment, error) {
	return one[api.Deployment](c.rpc.Rollback(ctx,
		&pb.ObjectRequest{App: string(app), Id: cmp.Or(release, PreviousRelease), CodeOnly: true, RequestId: requestID()}))
}
