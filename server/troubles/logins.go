package troubles

import (
	"time"

	"slipway/api"
)

// loginGrace is how long the login provider may be away before that is a trouble.
const loginGrace = 5 * time.Minute

// LoginOutage is why the login provider logs nobody in, or renews no login; the zero value if it does.
type LoginOutage struct {
	Since   time.Time
	Problem string
	// Refused means that it does not accept the ID or the secret of the rack.
	Refused bool
}

// logins finds a login provider that does not work. Those who are logged in have up to twelve hours left then.
func (s *search) logins() {
	p, ok := s.v.LoginProvider()
	if !ok || s.Login.Since.IsZero() || !s.Login.Refused && s.Now.Sub(s.Login.Since) < loginGrace {
		return
	}
	t := api.Trouble{
		Kind: api.TroubleLogin, Object: "provider", State: "away", Since: s.Login.Since,
		Summary: "the login provider is not renewing logins", Evidence: []string{p.Issuer + ": " + s.Login.Problem},
		Advice: "Logins expire twelve hours after the provider's last response. Static tokens keep working.",
		Next:   []string{command("", "rack", "logins")},
	}
	if s.Login.Refused {
		t.State, t.Summary = "refused", "the login provider rejects the rack's credentials, so nobody can log in"
		t.Next = append(t.Next, command("", "rack", "logins", "provider"))
		t.Advice = "The client secret may have expired. Log in with a static token, and configure the provider again " +
			"with a new secret and all the flags that it had. " + t.Advice
	}
	s.add(t)
}
