package state

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
)

const chooserPrefix = "source:"

// AsChoosers returns the names under which people are among the Authors of a build or a proposal if they have only
// chosen where it comes from. No token or login has such a name, and an approver answers to them only if that approver
// may not set the app's gates.
func AsChoosers(names ...string) (marked []string) {
	for _, name := range names {
		marked = append(marked, chooserPrefix+strings.TrimPrefix(name, chooserPrefix))
	}
	return marked
}

// Choosers returns the names of those who have chosen what a connection deploys.
func (g *GitConnection) Choosers() []string {
	if len(g.ChosenBy) == 0 && g.Author != "" { // it was stored before FormatV06
		return []string{g.Author}
	}
	return g.ChosenBy
}

// choosersAfter returns the ChosenBy of a connection after a command. A deployer who changes the source joins the
// earlier choosers, because the rest of their choice stays. Only an admin replaces them.
func (g *GitConnection) choosersAfter(cmd ConnectGit) []string {
	if len(cmd.By) == 0 || cmd.Confirms {
		return cmd.By
	}
	hostKey := func(r *api.GitRemote) string { return cmp.Or(r, &api.GitRemote{}).HostKey }
	s := cmd.Settings
	if g.RepositoryID == cmd.RepositoryID && hostKey(g.Remote) == hostKey(cmd.Remote) &&
		s.Branch == g.Branch && s.Tag == g.Tag && s.Dir == g.Dir && s.Manifest == g.Manifest {
		return g.Choosers()
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Choosers(), cmd.By))))
}
