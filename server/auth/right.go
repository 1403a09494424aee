package auth

import (
	"maps"

	"slipway/api/pb"
)

// Right is what a method requires of its caller.
type Right int

// The rights.
const (
	rightNone Right = iota
	// RightRead shows everything except the values of environments.
	RightRead
	// RightDeploy creates, changes and deletes apps, reads their environment and runs commands in their processes.
	RightDeploy
	// RightAdmin changes the rack, and locks apps against deletion.
	RightAdmin
	// RightNode acts for a node.
	RightNode
	// RightMachine is for every machine of the rack, whatever its role.
	RightMachine
	// RightAnyone is for everyone, even without a token. The method checks its callers itself.
	RightAnyone
	// RightSignIn opens the console. Links to it have no other right.
	RightSignIn
	// RightServer is for the servers of the rack, and so for root on them.
	RightServer
	// RightPropose stores changes of apps that act only when a person approves them.
	RightPropose
)

// needsCertificate reports whether the right needs the certificate of a machine instead of a token.
func (r Right) needsCertificate() bool {
	return r == RightNode || r == RightMachine || r == RightServer
}

// String describes r for error messages.
func (r Right) String() string {
	names := [...]string{"nothing", "read", "deploy", "administer", "speak for a node", "be a machine of the rack", "call",
		"sign in", "speak for a server", "propose"}
	if r < 0 || int(r) >= len(names) {
		return "unknown"
	}
	return names[r]
}

// rule says what a method requires.
type rule struct {
	right Right
	// allApps allows an empty app: the answer then covers the apps that the caller may see.
	allApps bool
	// deletedApp accepts the ID of a deleted app, "shop.33", as its name.
	deletedApp bool
	// createsApp lets the token of a team name an app that does not exist. The method must check the team.
	createsApp bool
	// static refuses people and jobs that have logged in: the method gives access that would outlast their login.
	static bool
	// extraRight returns an additional right that a particular request needs. It may be nil.
	extraRight func(request any) Right
}

const control, agents, machines = "/slipway.v1.Control/", "/slipway.v1.Agents/", "/slipway.v1.Machines/"

// rules returns the table of who may call what. Methods that are not in it are refused.
func rules() map[string]rule {
	read, deploy, admin := rule{right: RightRead}, rule{right: RightDeploy}, rule{right: RightAdmin}
	node := rule{right: RightNode}
	table := map[string]rule{
		control + "GetRack": read,
		control + "Events":  {right: RightRead, allApps: true},

		control + "ListApps":           read,
		control + "GetApp":             read,
		control + "CreateApp":          {right: RightDeploy, createsApp: true},
		control + "MoveApp":            admin,
		control + "ListTeams":          read,
		control + "PutTeam":            admin,
		control + "RemoveTeam":         admin,
		control + "DeleteApp":          deploy,
		control + "LockApp":            admin,
		control + "CloneApp":           {right: RightDeploy, createsApp: true}, // and access to the origin, see there
		control + "ExpireApp":          deploy,
		control + "GetNetwork":         {right: RightRead, allApps: true},
		control + "CloseNetwork":       admin,
		control + "StopApp":            deploy,
		control + "StartApp":           deploy,
		control + "RenameApp":          deploy, // and the right to create the new name, see there
		control + "GetManifest":        read,
		control + "ChangeManifest":     deploy,
		control + "PauseApp":           deploy,
		control + "ResumeApp":          deploy,
		control + "CancelDeployment":   deploy,
		control + "ContinueDeployment": deploy,
		control + "ListVolumes":        read,
		control + "ListAppBackups":     read,
		control + "BackUpApp":          deploy,
		control + "DeleteAppBackup":    admin,
		control + "RestoreApp":         deploy, // and access to the clone, see there
		control + "ListDeleted":        {right: RightRead, allApps: true},
		control + "UndeleteApp":        {right: RightDeploy, deletedApp: true, createsApp: true},
		control + "ListDomains":        {right: RightRead, allApps: true},
		control + "CheckDomains":       {right: RightRead, allApps: true},
		control + "MoveDomain":         deploy,
		control + "AddDomains":         deploy,
		control + "RemoveDomains":      deploy,
		control + "FindDomains":        {right: RightRead, allApps: true},
		control + "ListBalancers":      {right: RightRead, allApps: true},
		control + "QueryMetrics":       {right: RightRead, allApps: true},

		control + "HasSource":    deploy,
		control + "UploadSource": deploy,
		control + "CreateBuild":  deploy,
		control + "ExportBuild":  deploy, // an image may contain secrets of its build
		control + "ImportBuild":  deploy,
		control + "ListBuilds":   read,
		control + "GetBuild":     read,
		control + "WatchBuild":   read,

		control + "ListReleases":     read,
		control + "GetRelease":       read,
		control + "DiffReleases":     {right: RightRead, extraRight: diffRight},
		control + "GetEnv":           deploy,
		control + "SetEnv":           deploy,
		control + "Promote":          deploy,
		control + "PromoteRehearsed": deploy,
		control + "Rollback":         deploy,

		control + "ListPipelines":   {right: RightRead, allApps: true},
		control + "SetPipeline":     admin,
		control + "FreezeApp":       admin,
		control + "PromoteFrom":     deploy, // and access to the other app, see there
		control + "Propose":         {right: RightPropose},
		control + "ListProposals":   {right: RightRead, allApps: true},
		control + "GetProposal":     {right: RightRead, extraRight: diffRight},
		control + "ApproveProposal": deploy,                // and a person without a part in it, see there
		control + "RejectProposal":  {right: RightPropose}, // a proposer only its own, see there

		control + "ListDeployments": read,
		control + "GetDeployment":   read,
		control + "WatchDeployment": read,

		control + "GetWhy":    read,
		control + "Explain":   read,
		control + "WhyNot":    read,
		control + "WhatIf":    {right: RightRead, allApps: true, extraRight: whatIfRight},
		control + "Capacity":  read,
		control + "ListRisks": {right: RightRead, allApps: true},

		agents + "Register":         node,
		agents + "Attach":           node,
		agents + "Tunnel":           node,
		agents + "IssueCertificate": node,
		agents + "GetCertificate":   node,
		agents + "FetchSource":      node,

		machines + "Join":             {right: RightAnyone}, // Join checks the join token itself
		machines + "HintGit":          {right: RightAnyone}, // HintGit checks its proof itself
		machines + "Renew":            {right: RightMachine},
		machines + "Report":           {right: RightMachine},
		machines + "CreateAdminToken": {right: RightServer},
	}
	maps.Copy(table, loginRules())
	maps.Copy(table, runRules())
	maps.Copy(table, machineRules())
	return table
}

// runRules returns the rules for services, resources, timers and processes.
func runRules() map[string]rule {
	read, deploy, admin := rule{right: RightRead}, rule{right: RightDeploy}, rule{right: RightAdmin}
	return map[string]rule{
		control + "ListServices":   read,
		control + "ListResources":  read,
		control + "DeleteResource": admin,
		control + "ForceFailover":  admin,
		control + "MoveResource":   deploy,
		control + "ListBackups":    read,
		control + "CreateBackup":   deploy,
		control + "TryBackup":      deploy,
		control + "DeleteBackup":   admin,
		control + "ReadBackup":     deploy,
		control + "RestoreBackup":  deploy,
		control + "PrepareRestore": deploy,
		control + "StartRestore":   deploy,

		control + "GetArchive":        read,
		control + "FindPoint":         read,
		control + "CreateBaseBackup":  deploy,
		control + "StartPointRestore": deploy,

		control + "ListVolumeRecords": read,
		control + "GiveUpVolume":      deploy,
		control + "RevertVolume":      deploy,
		control + "PruneVolume":       deploy,
		control + "UpgradeResource":   deploy,
		control + "ChangePassword":    deploy, // and access to each app that uses the resource, see there

		control + "MoveVolume":         deploy,
		control + "BackUpVolume":       deploy,
		control + "DeleteVolumeBackup": admin,
		control + "RestoreVolume":      deploy, // and access to the app that has the backup, see there

		control + "GetBackupStore":    admin,
		control + "PutBackupStore":    admin,
		control + "RemoveBackupStore": admin,
		control + "SetRecoveryKey":    {right: RightAdmin, static: true},
		control + "CheckBucket":       admin,

		control + "GetAWS":    admin,
		control + "PutAWS":    admin,
		control + "RemoveAWS": admin,

		control + "Scale":          deploy,
		control + "UseCertificate": deploy,
		control + "Restart":        deploy,

		control + "BeginRestore":    deploy,                                 // and access to the other app, see there
		control + "BeginClone":      {right: RightDeploy, createsApp: true}, // and access to the origin, see there
		control + "ListOperations":  {right: RightRead, allApps: true},
		control + "GetOperation":    {right: RightRead, allApps: true},
		control + "CancelOperation": {right: RightDeploy, extraRight: rackRight},

		control + "ListTroubles":  {right: RightRead, allApps: true},
		control + "ListChannels":  {right: RightDeploy, allApps: true},
		control + "PutChannel":    {right: RightDeploy, extraRight: rackRight},
		control + "RemoveChannel": {right: RightDeploy, extraRight: rackRight},
		control + "TestChannel":   {right: RightDeploy, extraRight: rackRight},
		control + "Silence":       {right: RightDeploy, extraRight: rackRight},

		control + "ListRepositories": deploy,
		control + "ListGitHosts":     deploy,
		control + "ListTemplates":    {right: RightRead, allApps: true},
		control + "GetTemplate":      {right: RightRead, allApps: true},
		control + "ListCatalogues":   {right: RightRead, allApps: true},
		control + "PutCatalogue":     admin,
		control + "PutGitHost":       admin,
		control + "RemoveGitHost":    admin,
		control + "ListGit":          {right: RightRead, allApps: true},
		control + "ConnectGit":       deploy, // and a repository that the host allows, see there
		control + "DisconnectGit":    deploy,
		control + "DeployGit":        deploy,
		control + "SetPreviews":      deploy,
		control + "ApprovePreview":   deploy,

		control + "ListTimers": read,
		control + "SetTimer":   deploy,
		control + "RunTimer":   deploy,

		control + "ListJobs":    read,
		control + "GetJob":      read,
		control + "RunJob":      deploy,
		control + "CancelJob":   deploy,
		control + "RetryJob":    deploy,
		control + "ListQueues":  read,
		control + "PutQueue":    admin,
		control + "RemoveQueue": admin,

		control + "ListProcesses": {right: RightRead, allApps: true},
		control + "GetProcess":    read,
		control + "StopProcess":   deploy,
		control + "Run":           deploy,
		control + "Session":       {right: RightRead, extraRight: sessionRight},
	}
}

// machineRules returns the rules for machines, images and tokens.
func machineRules() map[string]rule {
	read, admin := rule{right: RightRead}, rule{right: RightAdmin}
	return map[string]rule{
		control + "ListNodes":  read,
		control + "GetNode":    read,
		control + "PlanDrain":  read,
		control + "UpdateNode": admin,
		control + "RemoveNode": admin,
		control + "ListPools":  read,
		control + "PutPool":    admin,

		control + "ListServers":   read,
		control + "RemoveServer":  admin,
		control + "PlanUpgrade":   read,
		control + "FinishUpgrade": admin,
		control + "GetEncryption": read,
		control + "SetEncryption": admin,
		control + "Backup":        {right: RightAdmin, static: true},

		control + "ListAuthorities": read,
		control + "RotateAuthority": admin,

		control + "ListImages":                 read,
		control + "PushImage":                  admin, // all apps may be built on it
		control + "ListCertificates":           admin,
		control + "PutCertificate":             admin,
		control + "RemoveCertificate":          admin,
		control + "RenewCertificate":           admin,
		control + "GetCertificateAuthority":    admin,
		control + "PutCertificateAuthority":    admin,
		control + "RemoveCertificateAuthority": admin,
		control + "ListDNSProviders":           admin,
		control + "PutDNSProvider":             admin,
		control + "RemoveDNSProvider":          admin,
		control + "ListRegistries":             admin,
		control + "PutRegistry":                admin,
		control + "RemoveRegistry":             admin,

		control + "GetEdge":       read,
		control + "PutAddress":    admin,
		control + "RemoveAddress": admin,

		control + "ListDrains":  admin,
		control + "PutDrain":    admin,
		control + "RemoveDrain": admin,
		control + "TestDrain":   admin,

		control + "ListTokens":      admin,
		control + "CreateToken":     {right: RightAdmin, static: true},
		control + "DeleteToken":     admin,
		control + "RotateJoinToken": {right: RightAdmin, static: true},

		control + "Invite": {right: RightAdmin, static: true},

		control + "ListSharedVariables":  read,
		control + "PutSharedVariable":    {right: RightDeploy}, // for a team of the caller, see there
		control + "RemoveSharedVariable": {right: RightDeploy},

		control + "PublishConsole": admin,
		control + "SetRackDomain":  admin,

		control + "GetCaller":   read,
		control + "OpenConsole": read,
		control + "SignIn":      {right: RightSignIn},
		control + "SignOut":     read,
	}
}

// rackRight requires RightAdmin if a request names no app, and so is about the whole rack.
func rackRight(request any) Right {
	if app, _ := appOf(request); app != "" {
		return RightDeploy
	}
	return RightAdmin
}

// diffRight requires RightDeploy if the answer shows values of an environment.
func diffRight(request any) Right {
	if r, ok := request.(interface{ GetReveal() bool }); ok && !r.GetReveal() {
		return RightRead
	}
	return RightDeploy
}

// whatIfRight requires RightDeploy if the request has a manifest: it is read with the environment of the app, and the
// answer may show values.
func whatIfRight(request any) Right {
	if r, ok := request.(*pb.WhatIfRequest); ok && r.GetDeploy() == "" {
		return RightRead
	}
	return RightDeploy
}

// sessionRight requires RightDeploy if a session does more than read logs.
func sessionRight(request any) Right {
	if f, ok := request.(*pb.Frame); ok && f.GetOpen().GetKind() == "logs" {
		return RightRead
	}
	return RightDeploy
}
