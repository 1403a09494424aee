package troubles

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/raftstore/state"
)

// The rack does not record which template an app came from. So a published password is recognized by the words that
// such passwords are made of.
var (
	loginPassword = pattern.New(`(?i)(ADMIN|AUTH|DASHBOARD|INITIAL|LOGIN|MINIO_ROOT|OWNER|SUPERUSER)\w*_PASS(WORD)?$`)
	otherPassword = pattern.New(`(?i)DB|DATABASE|MAIL|SMTP|MYSQL|POSTGRES|MONGO|REDIS|LDAP`)
	stockPassword = pattern.New(`(?i)^[a-z_-]{0,12}(admin|change|default|example|pass|secret|secure)[a-z_-]{0,12}\d*!?$`)
)

// knownLogins has the variables of a release whose values are stock passwords.
type knownLogins struct {
	release api.ReleaseID
	names   []string
}

// publishedPasswords finds a public login that has the password of its template. Installations before version 0.7 kept
// such passwords, and the rack cannot change one that the app has stored.
func (s *search) publishedPasswords(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok || a.Held == nil || a.Held.Manifest == "" || a.Held.Derived != "" || s.v.Format() < state.FormatV07 {
		return
	}
	for _, name := range s.stockPasswords(r) {
		s.add(api.Trouble{
			Kind: api.TroubleVariable, App: a.Name, Object: name, State: "published",
			Summary:  string(a.Name) + " has a public login with a password that anyone can look up",
			Evidence: []string{name + " has a stock value, such as one that a template publishes"},
			Advice: "Change the password in the app itself. Then change " + name + " too, with `" +
				command(a.Name, "env", "set", name+"=VALUE") + "`, or in the app's manifest if that has the value.",
		})
	}
}

// stockPasswords returns the variables with a stock password in the services that anyone can reach.
func (s *search) stockPasswords(r *api.Release) []string {
	if known := s.Memo.logins[r.App]; known.release == r.ID || s.Secrets == nil {
		return known.names
	}
	secrets, err := s.Secrets(r)
	if err != nil {
		return nil // its processes cannot start either, which is a trouble of its own
	}
	names := map[string]bool{}
	for i := range r.Services {
		for name, value := range secrets.Services[r.Services[i].Name].Env {
			if isOpen(&r.Services[i]) && isStockLogin(name, value) {
				names[name] = true
			}
		}
	}
	if s.Memo.logins == nil {
		s.Memo.logins = map[api.AppName]knownLogins{}
	}
	s.Memo.logins[r.App] = knownLogins{r.ID, slices.Sorted(maps.Keys(names))}
	return s.Memo.logins[r.App].names
}

func isStockLogin(name, value string) bool {
	return loginPassword.MatchString(name) && !otherPassword.MatchString(name) && stockPassword.MatchString(value)
}

// isOpen reports whether the routers let anyone reach a service.
func isOpen(s *api.ServiceSpec) bool {
	return s.Routed() && s.Resource == "" && len(s.Whitelist) == 0 &&
		(s.HTTP == nil || len(s.HTTP.Logins) == 0 && s.HTTP.ForwardAuth == nil)
}
