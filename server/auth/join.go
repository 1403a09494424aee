package auth

import (
	"crypto/subtle"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// Joining checks the join token of a machine, and returns the ID that the machine gets. It may choose one, unless the
// rack has got it from a provider: then the token is for this machine only, and names it.
func (g *Guard) Joining(r *pb.JoinRequest) (id string, err error) {
	want := map[string]string{machine.RoleServer: RoleJoinServer, machine.RoleAgent: RoleJoinAgent}[r.Role]
	if want == "" {
		return "", api.Errorf(api.CodeInvalid, "a machine joins as server or agent, not as %q", r.Role)
	}
	v := g.store.View()
	if id := machineOf(v, Hash(r.Token)); id != "" && r.Role == machine.RoleAgent {
		return id, nil
	}
	who, err := g.Identify(r.Token)
	if err != nil {
		return "", api.Errorf(api.CodeDenied,
			"the join token is not valid, or was replaced; get a new one with: slipway rack join-token %s", r.Role)
	}
	if who.Role != want {
		return "", api.Errorf(api.CodeDenied,
			"this token lets machines join with the role %s, not as %s; get the right one with: slipway rack join-token %s",
			strings.TrimPrefix(who.Role, "join-"), r.Role, r.Role)
	}
	if t, ok := v.Token(who.Token); ok && t.Pins != "" && !slices.Contains(v.Trusted(), t.Pins) {
		return "", api.Errorf(api.CodeDenied,
			"the join token is from before the rack CA was replaced; get a new one with: slipway rack join-token %s",
			r.Role)
	}
	return r.Id, nil
}

// machineOf returns the machine that joins with a secret; "" if the rack has asked no provider for it.
func machineOf(v *state.View, hash []byte) string {
	for f := range v.Fleets() {
		for _, m := range f.Machines {
			if subtle.ConstantTimeCompare(m.Hash, hash) == 1 {
				return string(m.ID)
			}
		}
	}
	return ""
}
