package control

import (
	"cmp"
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/resolve"
)

// RenameApp begins to rename an app. Package renames does the rest.
func (s *Server) RenameApp(ctx context.Context, r *pb.RenameAppRequest) (*api.AppInfo, error) {
	req, to := s.request(ctx, r.GetRequestId()), api.AppName(r.GetName())
	if err := s.repeated(req, "rename", s.beginRename(ctx, req, r.GetApp(), to)); err != nil {
		return nil, err
	}
	v := s.cfg.Store.View()
	if a, ok := v.App(api.AppName(r.GetApp())); ok {
		return document(appInfo(v, a, nil), nil)
	}
	return s.GetApp(ctx, &pb.AppRequest{App: string(to)})
}

func (s *Server) beginRename(ctx context.Context, req request, app string, to api.AppName) error {
	v, a, err := s.readApp(ctx, app)
	if err := cmp.Or(err, api.CheckName("app", string(to))); err != nil {
		return err
	}
	if _, limited := s.limitedToken(ctx, v); limited && a.Team == "" {
		return api.Errorf(api.CodeDenied, "your token is for some apps only, so it cannot take a new name; ask an admin")
	}
	if _, err := s.teamFor(ctx, v, to, a.Team, a.Team); err != nil {
		return err
	}
	if v.Succeeded(req.commandID("rename")) { // the call is a retry
		return nil
	}
	if err := s.checkStoppable(ctx, v, a, api.OpRename); err != nil {
		return err
	}
	if err := s.confirmStop(ctx, req, v, a, "renaming app "+string(a.Name), allCopies(v, a)); err != nil {
		return err
	}
	active, ok := v.Release(a.Release)
	rename := api.Rename{To: to, ID: string(req.ids.Operation()), Author: req.actor, Start: ok && !active.Stopped}
	_, err = s.propose(ctx, req, "rename", state.BeginRename{App: a.Name, Rename: rename})
	return err
}

// renameSteps implements renames.Apps.
type renameSteps struct{ s *Server }

// Stop implements renames.Apps.
func (c renameSteps) Stop(ctx context.Context, v *state.View, a *api.App, call string) error {
	_, err := c.s.stopApp(ctx, v, a, call)
	return err
}

// Start implements renames.Apps.
func (c renameSteps) Start(ctx context.Context, v *state.View, a *api.App, call string) error {
	d, err := c.s.startApp(ctx, v, a, call)
	if err != nil {
		return err
	}
	if err := c.s.rebuildForAddress(ctx, d, call+"-rebuild"); err != nil { // the next deployment tries again
		c.s.cfg.Log.Warn("images not built again after a rename", "app", a.Name, "err", err)
	}
	return nil
}

// rebuildForAddress proposes new images for an app that starts with images that have its old address in them.
func (s *Server) rebuildForAddress(ctx context.Context, start *api.Deployment, call string) error {
	v := s.cfg.Store.View()
	a, exists := v.App(start.App)
	r, stored := v.Release(start.Release)
	if !exists || !stored {
		return nil
	}
	change := api.ProposedChange{Kind: api.ProposeRelease, Release: r.ID}
	if needed, err := s.proposals.NeedsRebuild(ctx, v, a, change, r); !needed {
		return err
	}
	if err := s.hold(ctx, s.request(ctx, call), "address", r, change); api.Rebuilding(err) == "" {
		return err
	}
	return nil
}

// Deployment implements renames.Apps.
func (c renameSteps) Deployment(ctx context.Context, v *state.View, call string) (*api.Deployment, bool) {
	return c.s.deploymentOf(ctx, v, call)
}

// Prepare implements renames.Apps.
func (c renameSteps) Prepare(ctx context.Context, v *state.View, a *api.App) (state.RenameApp, error) {
	cmd, err := c.s.prepareRename(ctx, v, a)
	cmd.Users = resolve.Users(c.s.cfg.Store.View(), c.s.secrets, a.Name)
	return cmd, err
}

// prepareRename gives the new name the images of an app, and seals its secrets for that name.
func (s *Server) prepareRename(ctx context.Context, v *state.View, a *api.App) (state.RenameApp, error) {
	cmd, to := state.RenameApp{App: a.Name}, a.Rename.To
	for b := range v.Builds(a.Name) {
		moved := *b
		moved.App = to
		err := s.content.CopyImages(ctx, a.Name, b, &moved)
		active, ok := v.Release(a.Release)
		if err != nil && (api.CodeOf(err) != api.CodeNotFound || ok && active.Build == b.ID) {
			return cmd, err // an old build that has lost its images was of no use before, either
		}
		cmd.Builds = append(cmd.Builds, b.ID)
	}
	for old := range v.ChannelsOf(a.Name) {
		target, err := s.secrets.Channel(old)
		moved := *old
		moved.App = to
		if err := cmp.Or(err, s.secrets.SealChannel(&moved, target)); err != nil {
			return cmd, err
		}
		cmd.Secrets = append(cmd.Secrets, state.Resealed{Old: old.Sealed, New: moved.Sealed})
	}
	if g, ok := v.GitConnection(a.Name); ok && len(g.Sealed) > 0 {
		env, err1 := s.secrets.PreviewVariables(g)
		sealed, err2 := s.secrets.SealPreviewVariables(to, env)
		cmd.Secrets = append(cmd.Secrets, state.Resealed{Old: g.Sealed, New: sealed})
		return cmd, cmp.Or(err1, err2)
	}
	return cmd, nil
}
