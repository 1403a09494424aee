package calls

import (
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
)

// Right is what a call requires of its caller.
type Right int

// The rights.
const (
	_ Right = iota
	// Read shows everything except the values of environments.
	Read
	// Propose stores changes of apps that act only when a person approves them.
	Propose
	// Deploy creates, changes and deletes apps, reads their environment and runs commands in their processes.
	Deploy
	// Govern sets the gates and locks of apps, deletes their data, and gives access to them.
	Govern
	// Admin changes the rack.
	Admin
	// SignIn opens the console. Links to it have no other right.
	SignIn
	// Anyone is for everyone, even without a token. The handler checks its callers itself.
	Anyone
	// Node acts for a node.
	Node
	// Machine is for every machine of the rack, whatever its role.
	Machine
	// Server is for the servers of the rack, and so for root on them.
	Server
)

// String describes r for error messages.
func (r Right) String() string {
	names := [...]string{"nothing", "read", "propose", "deploy", "administer", "administer", "sign in", "call",
		"speak for a node", "be a machine of the rack", "speak for a server"}
	if r < 0 || int(r) >= len(names) {
		return "unknown"
	}
	return names[r]
}

// Role returns the lowest role of users that has the right; "" if it is no right of a role.
func (r Right) Role() string {
	switch r {
	case Read, SignIn:
		return api.RoleViewer
	case Propose:
		return api.RoleProposer
	case Deploy:
		return api.RoleDeployer
	case Govern:
		return api.RoleTeamAdmin
	case Admin:
		return api.RoleAdmin
	}
	return ""
}

// Rule says what a call requires. Where a request names a second app, such as the origin of a clone, its handler checks
// that the caller has the same right there.
type Rule struct {
	Right Right
	// AllApps allows an empty app: the answer then covers the apps that the caller may see.
	AllApps bool
	// DeletedApp accepts the ID of a deleted app, "shop.33", as its name.
	DeletedApp bool
	// CreatesApp lets the token of a team name an app that does not exist. The handler must check the team.
	CreatesApp bool
	// Static refuses people and jobs that have logged in: the call gives access that would outlast their login.
	Static bool
	// More returns the right that a particular request needs, which is no lower than Right. It may be nil.
	More func(request proto.Message) Right
}

// The rules of the table.
var (
	anyone    = Rule{Right: Anyone}
	signIn    = Rule{Right: SignIn}
	read      = Rule{Right: Read}
	readAll   = Rule{Right: Read, AllApps: true}
	reveal    = Rule{Right: Read, More: revealRight}
	whatIf    = Rule{Right: Read, AllApps: true, More: whatIfRight}
	session   = Rule{Right: Read, More: sessionRight}
	propose   = Rule{Right: Propose}
	deploy    = Rule{Right: Deploy}
	deployAll = Rule{Right: Deploy, AllApps: true}
	create    = Rule{Right: Deploy, CreatesApp: true}
	undelete  = Rule{Right: Deploy, CreatesApp: true, DeletedApp: true}
	appOrRack = Rule{Right: Deploy, More: rackRight}
	// anyOwner is for what belongs to an app, a team or the rack. The handler checks the team.
	anyOwner = Rule{Right: Deploy, AllApps: true, More: ownerRight}
	govern   = Rule{Right: Govern}
	giveOut  = Rule{Right: Govern, Static: true}
	admin    = Rule{Right: Admin}
	static   = Rule{Right: Admin, Static: true}
)

// AppOf returns the app that a request is about, or false if requests of this type have none.
func AppOf(request proto.Message) (api.AppName, bool) {
	if f, ok := request.(*pb.Frame); ok {
		return api.AppName(f.GetOpen().GetApp()), true
	}
	if r, ok := request.(interface{ GetApp() string }); ok {
		return api.AppName(r.GetApp()), true
	}
	return "", false
}

// rackRight requires Admin if a request names no app, and so is about the whole rack.
func rackRight(request proto.Message) Right {
	if app, _ := AppOf(request); app != "" {
		return Deploy
	}
	return Admin
}

// ownerRight is rackRight for a request that may name a team instead of an app.
func ownerRight(request proto.Message) Right {
	if r, ok := request.(interface{ GetTeam() string }); ok && r.GetTeam() != "" {
		return Deploy
	}
	return rackRight(request)
}

// revealRight requires Deploy if the answer shows values of an environment.
func revealRight(request proto.Message) Right {
	if r, ok := request.(interface{ GetReveal() bool }); ok && !r.GetReveal() {
		return Read
	}
	return Deploy
}

// whatIfRight requires Deploy if the request has a manifest: it is read with the environment of the app, and the answer
// may show values.
func whatIfRight(request proto.Message) Right {
	if r, ok := request.(*pb.WhatIfRequest); ok && r.GetDeploy() == "" {
		return Read
	}
	return Deploy
}

// sessionRight requires Deploy if a session does more than read logs.
func sessionRight(request proto.Message) Right {
	if f, ok := request.(*pb.Frame); ok && f.GetOpen().GetKind() == "logs" {
		return Read
	}
	return Deploy
}
