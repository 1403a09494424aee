package auth

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
)

// An admin who has logged in may do all that a static admin token may, except what gives lasting access.
func TestWhatNeedsAStaticToken(t *testing.T) {
	f := newFixture(t)
	var refused []string
	for _, m := range methods(t) {
		if f.call(t, "admin", m, m.request("hello")) == codes.OK && f.call(t, "admin-by-login", m, m.request("hello")) != codes.OK {
			refused = append(refused, strings.TrimPrefix(m.path, control))
		}
	}
	slices.Sort(refused)
	const want = "AdmitPerson ApplyRack Backup CreateToken Invite PutLoginProvider PutLoginRule RemoveLoginProvider RotateJoinToken SetRecoveryKey"
	if got := strings.Join(refused, " "); got != want {
		t.Errorf("a login may not call %s, want %s", got, want)
	}
}
