package troubles

import (
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// ReasonTokenExpires marks the troubles of tokens, which only admins may see.
const ReasonTokenExpires api.Reason = "token_expires"

const (
	// A token that lasts no longer than tokenShort is meant to expire.
	tokenShort = 7 * 24 * time.Hour
	// A token is a trouble from tokenNotice before its end, at most a third of its life, until tokenAfter after it.
	tokenNotice = 14 * 24 * time.Hour
	tokenAfter  = 3 * 24 * time.Hour
	// A token is in use if it was used within tokenIdle before that notice, or later. This covers a monthly job.
	tokenIdle = 31 * 24 * time.Hour
)

// tokens finds the long-lived tokens in use that expire. People and CI jobs that log in get new ones by themselves.
func (s *search) tokens() {
	for token := range s.v.Tokens() {
		life := token.Expires.Sub(token.Created)
		if life <= tokenShort || !api.UserRole(token.Role) || token.Person != nil || token.Job != nil ||
			!token.Invited.IsZero() || s.Now.Sub(token.Expires) > tokenAfter {
			continue
		}
		t, ok := s.expiring("token "+token.Name, token.Expires, min(tokenNotice, life/3))
		if !ok || !s.usedSince(token, latest(token.Created, t.Since.Add(-tokenIdle))) {
			continue
		}
		t.Kind, t.Object, t.Reason, t.Urgent = api.TroubleLogin, "token-"+token.Name, ReasonTokenExpires, false
		t.Next = []string{replaceToken(token)}
		t.Advice = "Create a new token and put it wherever this one is used. Then remove the old one: " +
			command("", "rack", "tokens", "remove", token.Name)
		s.add(t)
	}
}

// usedSince reports whether a token was used since a time. For the time before this server started, only the audit log
// can tell.
func (s *search) usedSince(token *state.Token, at time.Time) bool {
	if !s.sighting(token.ID).Last.Before(at) {
		return true
	}
	if s.acted == nil {
		s.acted = map[string]time.Time{}
		for _, e := range s.v.Events() {
			s.acted[e.Actor] = e.At
		}
	}
	return !s.acted[token.Name].Before(at)
}

// replaceToken returns the command that creates a token with the same rights and lifetime. Names are unique, so the
// new one ends with a date.
func replaceToken(token *state.Token) string {
	const suffix = "-20060102"
	name := token.Name
	if at := strings.LastIndex(name, "-"); at > 0 {
		if _, err := time.Parse(suffix, name[at:]); err == nil {
			name = name[:at]
		}
	}
	name = fmt.Sprintf("%.54s%s", name, token.Expires.Format(suffix))
	var words []string
	for _, app := range token.Apps {
		words = append(words, "--app", string(app))
	}
	for _, team := range token.Teams {
		words = append(words, "--team", string(team))
	}
	for _, g := range token.Also {
		if !g.Limited() {
			words = append(words, "--also", g.Role)
		}
		for _, app := range g.Apps {
			words = append(words, "--also", g.Role+"="+string(app))
		}
		for _, team := range g.Teams {
			words = append(words, "--also", g.Role+"=team:"+string(team))
		}
	}
	days := token.Expires.Sub(token.Created).Hours() / 24
	words = append(words, "--expires", fmt.Sprintf("%.0fd", days))
	return command("", "rack", "tokens", "create", name, "--role", token.Role) + arguments(words)
}
