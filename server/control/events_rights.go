package control

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// audience says who may see an event that belongs to no app.
type audience int

const (
	onlyAdmins audience = iota
	// wholeRack is the tokens that are not limited to some apps or teams. The audiences below include them.
	wholeRack
	teamMembers // of the team that is the event's object
	valueUsers  // of the shared value that is the event's object
	everyToken
)

// audiences is keyed by the type of an event, or by its part before the dot. What is not listed is only for admins.
var audiences = map[string]audience{
	"team":   teamMembers,
	"shared": valueUsers,

	"address": everyToken, "authority": everyToken, "node": everyToken, "queue": everyToken, "server": everyToken,
	"rack.created": everyToken, "rack.domain": everyToken, "rack.domain-forgotten": everyToken,
	"rack.encryption": everyToken, "rack.format": everyToken,

	// These can name the apps, domains or accounts of other teams.
	"aws": wholeRack, "backups": wholeRack, "bucket": wholeRack, "catalogue": wholeRack, "certificate": wholeRack,
	"certificates": wholeRack, "console": wholeRack, "drain": wholeRack, "git": wholeRack, "machine": wholeRack,
	"network": wholeRack, "pool": wholeRack, "rack": wholeRack, "registry": wholeRack, "silence": wholeRack,
}

// maySeeEvent reports whether the caller may see an event. The console and the Convox API get events through here too.
func (s *Server) maySeeEvent(ctx context.Context, v *state.View, e *api.Event) bool {
	switch {
	case e.Type == "app.purged": // another app may have the name by now
		_, limited := s.limitedToken(ctx, v)
		return !limited && s.cfg.Callers.Visible(ctx, e.App)
	case e.App != "":
		return s.spans(ctx, v, e.App).Contain(e.At)
	}
	family, _, _ := strings.Cut(e.Type, ".")
	who := cmp.Or(audiences[e.Type], audiences[family])
	if who == everyToken || s.cfg.Callers.IsAdmin(ctx) {
		return true
	}
	if who == onlyAdmins {
		return false
	}
	switch t, limited := s.limitedToken(ctx, v); {
	case !limited:
		return s.cfg.Callers.Visible(ctx, "") // false for a limited token that has just been revoked
	case who == teamMembers:
		return isOfOwnTeam(v, t, api.TeamName(e.Object), e)
	case who == valueUsers:
		return isOfUsableValue(v, t, e)
	}
	return false
}

// isOfOwnTeam reports whether a token is in a team, and an event is not about an earlier team with the same name.
func isOfOwnTeam(v *state.View, t *state.Token, name api.TeamName, e *api.Event) bool {
	team, exists := v.Team(name)
	return exists && slices.Contains(t.Teams, name) && !e.At.Before(team.Created)
}

// isOfUsableValue reports whether an event is about a shared value that the apps of a token can use.
func isOfUsableValue(v *state.View, t *state.Token, e *api.Event) bool {
	switch {
	case strings.HasPrefix(e.Object, api.SharedPrefix): // the rack offers it to all apps
		return true
	case strings.HasPrefix(e.Object, api.StorePrefix):
		users := v.AppsSharing(state.SharedKey{Reference: e.Object})
		return slices.ContainsFunc(users, func(a *api.App) bool { return v.Reaches(t, a) && !e.At.Before(a.Created) })
	}
	team, _, _ := strings.Cut(e.Object, "/")
	return isOfOwnTeam(v, t, api.TeamName(team), e)
}
