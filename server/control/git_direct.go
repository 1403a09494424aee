package control

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/git"
	"slipway/server/git/githosts"
)

// needsGitHost returns the refusal of a feature that uses the API of a git host.
func needsGitHost(feature string) error {
	return api.Errorf(api.CodeInvalid, "a repository that is connected by its URL alone has no %s, because they need "+
		"the API of a git host; an admin can add one with: slipway git hosts add URL; then connect the repository as "+
		"OWNER/NAME", feature)
}

// connectDirectly returns the command that connects an app to a URL, without a git host. It logs in once.
func (s *Server) connectDirectly(
	ctx context.Context, v *state.View, a *api.App, set api.GitSettings, token string,
) (cmd state.ConnectGit, err error) {
	address, err := githosts.ParseAddress(set.Repository)
	if err := cmp.Or(err, checkDirectSettings(address, set)); err != nil {
		return cmd, err
	}
	set.Repository = address.String()
	g, err := s.directConnection(v, a, address)
	if err == nil && token != "" {
		g, err = s.withToken(*g, address, token)
	}
	if err != nil {
		return cmd, err
	}
	found, internal, err := s.findFirst(ctx, v, g, set)
	set.Branch = found.Branch
	cmd = state.ConnectGit{App: a.Name, Settings: set, RepositoryID: g.RepositoryID, SealedKey: g.SealedKey,
		Remote: &api.GitRemote{DeployKey: g.Remote.DeployKey, HostKey: found.HostKey.Fingerprint,
			HostKeyType: found.HostKey.Type, HasToken: g.Remote.HasToken, Internal: internal}}
	switch {
	case api.ReasonOf(err) == api.ReasonDeployKey: // nobody can add the key before the rack has stored and shown it
		cmd.Problem = err.Error()
		return cmd, nil
	case err == nil && set.Tag == "" && found.Head.Commit == "":
		return cmd, noBranch(set.Repository, set.Branch)
	}
	return cmd, err
}

// findFirst lists a repository with the settings that it is about to get. It reports whether the server is exempt from
// the guard on internal addresses.
func (s *Server) findFirst(
	ctx context.Context, v *state.View, g *state.GitConnection, set api.GitSettings,
) (found githosts.Found, internal bool, err error) {
	direct, err := git.Direct(v, s.secrets, g)
	if err != nil {
		return found, false, err
	}
	if set.HostKey != "" && set.HostKey != direct.HostKey.Fingerprint {
		direct.HostKey = githosts.HostKey{Fingerprint: set.HostKey}
	}
	found, err = direct.Find(ctx, set.Branch, set.Tag)
	if api.ReasonOf(err) == api.ReasonInternalAddress && s.cfg.Callers.IsAdmin(ctx) { // the server has seen nothing yet
		direct.Internal = true
		found, err = direct.Find(ctx, set.Branch, set.Tag)
	}
	return found, direct.Internal, directError(set.Repository, err)
}

// withToken returns a copy of a connection that has a new token.
func (s *Server) withToken(
	g state.GitConnection, address githosts.Address, token string,
) (_ *state.GitConnection, err error) {
	if err := address.CheckToken(token); err != nil {
		return nil, err
	}
	g.Remote = &api.GitRemote{HasToken: true, Internal: g.Remote.Internal}
	g.SealedKey, err = s.secrets.SealDeployKey(g.RepositoryID, token)
	return &g, err
}

func checkDirectSettings(address githosts.Address, set api.GitSettings) error {
	switch {
	case set.Wait:
		return needsGitHost("checks")
	case set.HostKey != "" && !address.SSH():
		return errHostKeyUnused
	case set.Branch != "":
		return githosts.CheckBranch(set.Branch)
	}
	return nil
}

var errHostKeyUnused = api.Errorf(api.CodeInvalid, "only an SSH URL has a host key; leave it out, or use the SSH URL")

// directConnection returns the app's connection to an address, or a new one that is not stored yet.
func (s *Server) directConnection(v *state.View, a *api.App, address githosts.Address) (*state.GitConnection, error) {
	if g, none := v.Connected(a.Name); none == nil && g.Repository == address.String() {
		return g, nil
	}
	g := &state.GitConnection{}
	sum := sha256.Sum256(fmt.Append(nil, a.Name, v.Index(), address))
	g.Repository, g.Remote = address.String(), &api.GitRemote{}
	g.RepositoryID = int64(binary.BigEndian.Uint64(sum[:]) >> 11) // JavaScript reads 53 bits
	if !address.SSH() {
		return g, nil
	}
	private, public, err := githosts.NewDeployKey(fmt.Sprintf("slipway/%s/%s", v.Rack().Name, a.Name))
	if err != nil {
		return nil, err
	}
	g.Remote.DeployKey = public
	g.SealedKey, err = s.secrets.SealDeployKey(g.RepositoryID, private)
	return g, err
}

// directError names the repository in an error. A git server that fails is no failure of the rack.
func directError(repository string, err error) error {
	if err == nil {
		return nil
	}
	code := api.CodeOf(err)
	if code != api.CodeDenied && code != api.CodeNotFound {
		code = api.CodeConflict
	}
	return api.Errorf(code, "cannot read %s: %w", repository, err).Because(api.ReasonOf(err))
}

// findDirectHead is findHead for a connection without a git host.
func (s *Server) findDirectHead(
	ctx context.Context, v *state.View, g *state.GitConnection, run *api.GitRun, byTag bool,
) error {
	direct, err := git.Direct(v, s.secrets, g)
	if err == nil && run.Branch != "" {
		err = githosts.CheckBranch(run.Branch)
	}
	if err != nil {
		return err
	}
	tag := ""
	if byTag {
		tag = g.Tag
	}
	var found githosts.Found
	if g.Branch == "" && g.Tag == "" {
		if found, err = s.noteDefaultBranch(ctx, direct, g); err != nil {
			return err
		}
		run.Branch = cmp.Or(run.Branch, found.Branch)
	}
	if found.Head.Commit == "" || found.Branch != run.Branch {
		if found, err = direct.Find(ctx, run.Branch, tag); err != nil {
			return directError(g.Repository, err)
		}
	}
	run.Branch, run.Commit, run.Tag = found.Branch, found.Head.Commit, found.Head.Tag
	if last := v.LastGitRun(g.App, 0); last != nil && last.Commit == run.Commit {
		run.Title = last.Title
	}
	switch {
	case run.Commit != "":
		return nil
	case byTag:
		return noTag(g.Repository, g.Tag)
	}
	return noBranch(g.Repository, run.Branch)
}

// noteDefaultBranch stores the branch of a connection that was made before its repository could be read. Otherwise the
// next poll would not know that a run is for that branch, and would replace it with its own.
func (s *Server) noteDefaultBranch(
	ctx context.Context, direct githosts.Direct, g *state.GitConnection,
) (githosts.Found, error) {
	found, err := direct.Find(ctx, "", "")
	if err != nil {
		return found, directError(g.Repository, err)
	}
	_, err = s.propose(ctx, s.request(ctx, ""), "branch",
		state.NoteGit{App: g.App, Repository: g.Repository, NoHook: g.NoHook, Branch: found.Branch})
	return found, err
}
