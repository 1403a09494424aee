package control

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// otherNames returns what identifies the caller besides the name of the token: the login of a person, or who has
// started a CI job.
func (s *Server) otherNames(ctx context.Context, v *state.View) []string {
	id, _, _ := s.cfg.Callers.Pass(ctx)
	switch t, ok := v.Token(id); {
	case ok && t.Person != nil:
		return []string{t.Person.Issuer + "#" + t.Person.Subject}
	case ok && t.Job != nil && t.Job.User != "":
		return []string{t.Job.User}
	}
	return nil
}

// claimedNames is otherNames with the address and the user name of a person. Nobody may have verified them, so they
// count only against that person.
func (s *Server) claimedNames(ctx context.Context, v *state.View) []string {
	names := s.otherNames(ctx, v)
	id, _, _ := s.cfg.Callers.Pass(ctx)
	if t, ok := v.Token(id); ok && t.Person != nil {
		if p, ok := v.Person(*t.Person); ok {
			names = append(names, p.Names...)
		}
	}
	return names
}

// setsGates reports whether the caller may set and remove the gates of an app.
func (s *Server) setsGates(ctx context.Context, v *state.View, a *api.App) bool {
	return s.cfg.Callers.IsAdmin(ctx) || s.roleIn(ctx, v, a) == api.RoleTeamAdmin
}

// runAuthors returns who has a part in the build of a run, whatever its commit says. Whoever controls a repository
// can put any name into a commit, so those who chose the repository count for each of its commits.
func runAuthors(v *state.View, run *api.GitRun) ([]string, error) {
	g, gone := v.Connected(run.App)
	if gone != nil {
		return nil, gone
	}
	_, account, _ := strings.Cut(run.Author, ":")
	names := append(state.AsChoosers(g.Choosers()...), cmp.Or(account, run.Author))
	if run.Starter != "" {
		names = append(names, run.Starter)
	}
	return names, nil
}

// explainChoice adds the reason to a refused approval, if the caller has chosen the source of the proposal.
func explainChoice(err error, p *state.Proposal, asChooser []string) error {
	chose := slices.ContainsFunc(p.Authors, func(name string) bool { return slices.Contains(asChooser, name) })
	switch {
	case !chose || api.CodeOf(err) != api.CodeDenied:
		return err
	case p.Trial != nil:
		return api.Errorf(api.CodeDenied, "%w (you chose the image that it updates; if nobody else can approve, "+
			"propose the update yourself)", err)
	}
	return api.Errorf(api.CodeDenied, "%w (you chose its git source; you can approve later commits once an admin has "+
		"confirmed that source by running slipway git connect with the same settings)", err)
}
