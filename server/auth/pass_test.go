package auth

import (
	"encoding/hex"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/calls"
)

// TestAPassHasTheRightsOfItsToken, for as long as both are valid. A link can only be exchanged.
func TestAPassHasTheRightsOfItsToken(t *testing.T) {
	s := statetest.NewWith(t, statetest.Options{Now: time.Unix(1000, 0)})
	g := NewGuard(s, func() time.Time { return s.Now })
	s.Must(state.PutToken{Token: state.Token{ID: "t", Name: "bob", Role: RoleDeployer, Apps: []api.AppName{"shop"},
		Hash: Hash("token")}})
	for secret, link := range map[string]bool{"link": true, "pass": false, "short": false} {
		life := time.Hour
		if secret == "short" {
			life = time.Minute
		}
		s.Must(state.OpenPass{Pass: state.Pass{ID: hex.EncodeToString(Hash(secret)), Token: "t", Link: link,
			Expires: s.Now.Add(life)}})
	}
	s.Now = s.Now.Add(time.Minute)
	is := func(secret string, reads, signsIn bool) {
		t.Helper()
		who, err := g.Identify(secret)
		if reads != (err == nil && who.Can(calls.Read) && who.Can(calls.Deploy) && !who.Can(calls.Admin)) ||
			signsIn != (err == nil && who.Can(calls.SignIn)) {
			t.Errorf("%s is %s (%v)", secret, who, err)
		}
		if err == nil && (who.Name != "bob" || !who.CanAccess("shop") || who.CanAccess("blog")) {
			t.Errorf("%s is %+v", secret, who)
		}
	}
	is("token", true, true)
	is("pass", true, true)
	is("link", false, true)
	is("short", false, false)
	s.Must(state.DeleteToken{ID: "t"})
	is("pass", false, false)
	is("link", false, false)
}
