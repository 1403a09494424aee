package auth

import (
	"slipway/api"
	"slipway/server/calls"
)

const agents, machines = "/slipway.v1.Agents/", "/slipway.v1.Machines/"

// rules returns who may call what, by the name of the method in gRPC. Methods that are not in it are refused.
func rules() map[string]calls.Rule {
	node := calls.Rule{Right: calls.Node}
	table := map[string]calls.Rule{
		agents + "Register":         node,
		agents + "Attach":           node,
		agents + "Tunnel":           node,
		agents + "IssueCertificate": node,
		agents + "GetCertificate":   node,
		agents + "FetchSource":      node,
		agents + "GetRegistryLogin": node,
		agents + "ShutDown":         node,
		agents + "RenewLease":       node,

		machines + "Join":             {Right: calls.Anyone}, // Join checks the join token itself
		machines + "HintGit":          {Right: calls.Anyone}, // HintGit checks its proof itself
		machines + "Renew":            {Right: calls.Machine},
		machines + "Report":           {Right: calls.Machine},
		machines + "CreateAdminToken": {Right: calls.Server},
	}
	for _, c := range calls.All() {
		table[c.Path()] = c.Rule
	}
	return table
}

// needsCertificate reports whether a right needs the certificate of a machine instead of a token.
func needsCertificate(r calls.Right) bool {
	return r == calls.Node || r == calls.Machine || r == calls.Server
}

// Can reports whether the identity has a right, for at least one app.
func (i Identity) Can(r calls.Right) bool {
	switch i.Role {
	case RoleLink:
		return r == calls.SignIn
	case RoleNode:
		return r == calls.Node || r == calls.Machine
	case RoleServer:
		return r == calls.Server || r == calls.Machine
	}
	return r.Role() != "" && api.RoleRank(i.Role) >= api.RoleRank(r.Role())
}

// For returns the identity with all the apps for which it has a right, and no others. So in a call that deploys, an app
// that the caller may only read is like one that the caller does not reach.
func (i Identity) For(r calls.Right) Identity {
	if i.token != nil && r.Role() != "" {
		t := i.token.As(r.Role())
		i.least, i.Apps, i.Teams = r.Role(), t.Apps, t.Teams
	}
	return i
}
