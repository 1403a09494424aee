package git

import (
	"cmp"
	"context"

	"slipway/raftstore/state"
	"slipway/server/git/githosts"
	"slipway/server/netguard"
	"slipway/server/steps/git"
)

// Direct returns how to reach the repository of a connection that has no git host.
func Direct(v *state.View, secrets Secrets, g *state.GitConnection) (githosts.Direct, error) {
	address, err1 := githosts.ParseAddress(g.Repository)
	secret, err2 := secrets.DeployKey(g)
	guard, err3 := netguard.For(v)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return githosts.Direct{}, err
	}
	return githosts.Direct{
		Address: address, Secret: secret, Guard: guard.Check, Internal: g.Remote.Internal,
		HostKey: githosts.HostKey{Fingerprint: g.Remote.HostKey, Type: g.Remote.HostKeyType},
	}, nil
}

// askDirectly polls a repository without a git host. Each app has its own key, so apps never share such a look.
// It only lists branches or tags: the run fetches the commit, and reads its message.
func (t *loop) askDirectly(ctx context.Context, v *state.View, g state.GitConnection, seen *git.Seen) error {
	direct, err := Direct(v, t.Secrets, &g)
	if err != nil {
		return err
	}
	seen.Name, seen.NoHook = g.Repository, "the rack polls a repository without a git host once a minute"
	found, err := direct.Find(ctx, g.Branch, g.Tag)
	if g.Branch == "" {
		g.Branch, seen.DefaultBranch = found.Branch, found.Branch
	}
	seen.Heads[g.Follows()] = git.Head(found.Head)
	return err
}
