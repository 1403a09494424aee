package control

import (
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"slipway/api"
)

func TestHashLogins(t *testing.T) {
	t.Parallel()
	specs := []api.ServiceSpec{{}, {HTTP: &api.HTTP{Logins: []api.Login{{User: "anna", Variable: "ANNA"}, {User: "bob", Variable: "BOB"}, {User: "eve", Variable: "EVE"}}}}}
	ready, err := bcrypt.GenerateFromPassword([]byte("b"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	if err := hashLogins(specs, map[string]string{"ANNA": "a", "BOB": string(ready)}); err != nil {
		t.Fatal(err)
	}
	l := specs[1].HTTP.Logins
	if bcrypt.CompareHashAndPassword([]byte(l[0].Hash), []byte("a")) != nil || l[1].Hash != string(ready) || l[2].Hash != "" {
		t.Errorf("%+v", l)
	}
	if err := hashLogins(specs, map[string]string{"ANNA": strings.Repeat("x", 73)}); err == nil || !strings.Contains(err.Error(), "ANNA") || strings.Contains(err.Error(), "xx") {
		t.Error(err)
	}
}
