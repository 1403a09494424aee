package control

import (
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/auth/logins"
)

// GetLogins describes the provider, the rules, and the people who have logged in.
func (s *Server) GetLogins(ctx context.Context, _ *pb.GetLoginsRequest) (*api.LoginSettings, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	all := api.LoginSettings{Rules: []api.LoginRule{}, People: []api.PersonInfo{}, Audience: logins.Audience(v)}
	if p, ok := v.LoginProvider(); ok {
		all.Provider = &p.LoginProvider
	}
	for r := range v.LoginRules() {
		all.Rules = append(all.Rules, r.LoginRule)
	}
	for p := range v.People() {
		info := api.PersonInfo{Person: p.Person, Name: p.Name, Groups: p.Groups, Checked: p.Checked, Removed: p.Removed}
		if t, ok := v.Token(p.Token); ok && s.cfg.Now().Before(t.Expires) {
			info.Token, info.Rules, info.Renews = new(tokenInfo(t)), t.Rules, len(p.Sealed) > 0
			info.Token.Deleted = v.LostApps(t)
		}
		all.People = append(all.People, info)
	}
	slices.SortFunc(all.People, func(a, b api.PersonInfo) int { return strings.Compare(a.Name, b.Name) })
	return &all, nil
}

// PutLoginProvider sets the provider, if it answers. Only a login shows whether it knows the client.
func (s *Server) PutLoginProvider(ctx context.Context, r *pb.PutLoginProviderRequest) (*api.LoginProvider, error) {
	p, err := pb.Unmarshal[api.LoginProvider](r.GetProvider())
	if err == nil {
		p, err = logins.Provider(p, r.GetClientSecret())
	}
	if err == nil {
		err = s.issuers.Check(ctx, p.Issuer)
	}
	if err != nil {
		return nil, err
	}
	record := state.LoginProvider{LoginProvider: p}
	if record.Sealed, err = s.secrets.SealLoginProvider(p, r.GetClientSecret()); err != nil {
		return nil, err
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "provider", state.PutLoginProvider{Provider: record})
	if err == nil {
		s.issuers.ForgetOutage()
	}
	return document(p, err)
}

// RemoveLoginProvider removes the provider, and ends the logins of all people.
func (s *Server) RemoveLoginProvider(ctx context.Context, r *pb.RemoveLoginProviderRequest) error {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "provider", state.RemoveLoginProvider{})
	return err
}

// PutLoginRule adds or replaces a rule.
func (s *Server) PutLoginRule(ctx context.Context, r *pb.PutLoginRuleRequest) (*api.LoginRule, error) {
	rule, err := pb.Unmarshal[api.LoginRule](r.GetRule())
	if err == nil {
		rule, err = logins.Rule(rule)
	}
	if err == nil {
		err = checkRole(api.Access{Role: rule.Role, Apps: rule.Apps, Teams: rule.Teams})
	}
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "rule", state.PutLoginRule{Rule: rule})
	}
	return document(rule, err)
}

// RemoveLoginRule removes a rule.
func (s *Server) RemoveLoginRule(ctx context.Context, r *pb.LoginNameRequest) error {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "rule", state.RemoveLoginRule{Name: r.GetName()})
	return err
}

// RemovePerson ends the logins, tokens and open approvals of a person, and refuses new logins. Open streams end within
// seconds.
func (s *Server) RemovePerson(ctx context.Context, r *pb.LoginNameRequest) error {
	name := r.GetName()
	if name == "" { // it would match every token that has no creator, such as the rack's first
		return api.Errorf(api.CodeInvalid, "the name of the person to remove is empty; for a list, run: slipway rack logins")
	}
	if r.GetBlock() && (!tokenName.MatchString(name) || !strings.Contains(name, "@")) {
		return api.Errorf(api.CodeInvalid, "%.80q is no e-mail address; only an address can be blocked", name)
	}
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "person",
		state.RemovePerson{Name: name, Block: r.GetBlock()})
	if api.CodeOf(err) == api.CodeNotFound && strings.Contains(name, "@") {
		return api.Errorf(api.CodeNotFound, "%w; to refuse an address that has never logged in, add --block", err)
	}
	return err
}

// AdmitPerson lets a person who was removed log in again.
func (s *Server) AdmitPerson(ctx context.Context, r *pb.LoginNameRequest) error {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "person", state.AdmitPerson{Name: r.GetName()})
	return err
}
