package control

import (
	"cmp"
	"context"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ListTeams lists the teams. A token that is limited sees only its own.
func (s *Server) ListTeams(ctx context.Context, _ *pb.ListTeamsRequest) ([]api.TeamInfo, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	token, limited := s.limitedToken(ctx, v)
	teams := []api.TeamInfo{}
	for t := range v.Teams() {
		if !limited || slices.Contains(token.Teams, t.Name) {
			teams = append(teams, teamInfo(v, t))
		}
	}
	return teams, nil
}

func teamInfo(v *state.View, t *api.Team) api.TeamInfo {
	info := api.TeamInfo{Team: *t, Reserved: v.ReservedByTeam(t.Name), Apps: []api.TeamApp{}, Over: v.RoomOf(t).Over()}
	for a := range v.AppsOf(t.Name) {
		info.Apps = append(info.Apps, api.TeamApp{Name: a.Name, Reserved: v.ReservedBy(a)})
	}
	return info
}

// PutTeam creates a team, or replaces its settings.
func (s *Server) PutTeam(ctx context.Context, r *pb.PutTeamRequest) (*api.TeamInfo, error) {
	t, err := pb.Unmarshal[api.Team](r.GetTeam())
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the team cannot be read: %v", err)
	}
	cmd := state.PutTeam{Team: t, New: r.GetCreate()}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "team", cmd); err != nil {
		return nil, err
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := findTeam(v, t.Name)
	if err != nil {
		return nil, err
	}
	return document(teamInfo(v, stored), nil)
}

// RemoveTeam removes a team that has no apps.
func (s *Server) RemoveTeam(ctx context.Context, r *pb.TeamRequest) error {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "team", state.RemoveTeam{Team: api.TeamName(r.GetTeam())})
	return err
}

// MoveApp gives an app to a team, or takes it out of its team.
func (s *Server) MoveApp(ctx context.Context, r *pb.AppRequest) error {
	cmd := state.MoveApp{App: api.AppName(r.GetApp()), Team: api.TeamName(r.GetTeam())}
	return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), cmd)
}

// findTeam is for admins: its error can name other teams.
func findTeam(v *state.View, name api.TeamName) (*api.Team, error) {
	if t, ok := v.Team(name); ok {
		return t, nil
	}
	var known []string
	for t := range v.Teams() {
		known = append(known, string(t.Name))
	}
	return nil, api.NotFoundSee("team", string(name), known, "slipway rack teams")
}

// checkMember returns an error unless the caller has the role of the call for all apps of a team.
func (s *Server) checkMember(ctx context.Context, v *state.View, team api.TeamName) error {
	if t, limited := s.limitedToken(ctx, v); limited && !slices.Contains(t.Teams, team) {
		return api.Errorf(api.CodeDenied, "token %q is not for team %.80q; see its teams: slipway rack teams", t.Name, team)
	}
	return nil
}

// teamFor returns the team of an app that the caller creates. asked is the one that it names, and usual that of the
// original of a clone. A token that is limited creates apps only in its teams, or its own deleted app again.
func (s *Server) teamFor(
	ctx context.Context, v *state.View, app api.AppName, asked, usual api.TeamName,
) (api.TeamName, error) {
	t, limited := s.limitedToken(ctx, v)
	team := cmp.Or(asked, usual)
	switch {
	case !limited:
		return team, nil
	case slices.Contains(t.Apps, app) && !slices.Contains(t.Teams, asked):
		if former := t.FormerTeam(app); asked == "" || asked == former {
			return cmp.Or(former, usual), nil
		}
	case asked == "" && !slices.Contains(t.Teams, usual) && len(t.Teams) == 1:
		team = t.Teams[0]
	case asked == "" && !slices.Contains(t.Teams, usual):
		return "", api.Errorf(api.CodeInvalid,
			"token %q is for %d teams; name that of app %s with --team, see: slipway rack teams", t.Name, len(t.Teams), app)
	}
	if !slices.Contains(t.Teams, team) {
		return "", api.Errorf(api.CodeDenied, "token %q is not for team %.80q; see its teams: slipway rack teams", t.Name, team)
	}
	if _, exists := v.App(app); !exists && spokenFor(v, t, app) {
		return "", api.Errorf(api.CodeDenied, "others count on the name %q: a deleted app, a preview, a token or an "+
			"allow list has it; choose another, or ask an admin to run: slipway apps create %s --team %s", app, app, team)
	}
	return team, nil
}

// spokenFor reports whether a token would get what is meant for others, if it created an app with a free name.
func spokenFor(v *state.View, t *state.Token, name api.AppName) bool {
	if of, ok := v.App(state.PreviewedName(name)); ok && !v.Reaches(t, of) {
		return true
	}
	for d := range v.DeletedAppsNamed(name) {
		if !v.Reaches(t, &d.App) {
			return true
		}
	}
	for other := range v.Tokens() {
		if other.ID != t.ID && other.Awaits(name) {
			return true
		}
	}
	lists := func(spec api.ServiceSpec) bool { return slices.Contains(spec.Allow, name) }
	for a := range v.Apps() {
		for _, id := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
			if r, ok := v.Release(id); ok && !v.Reaches(t, a) && slices.ContainsFunc(r.Services, lists) {
				return true
			}
		}
	}
	return false
}
