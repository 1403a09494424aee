package calls

import (
	"reflect"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/api/rackfile"
)

// A variable has the name of its call, unless a right has that name. Each row has the right that the call needs,
// and then its Effect. A section's heading is its tag in openapi.json.

// Rack.
var (
	GetRack      = one[pb.GetRackRequest, api.RackInfo]("GetRack", read, reads)
	ListTroubles = many[pb.AppRequest, api.Trouble]("ListTroubles", readAll, reads)
	GetDisks     = one[pb.DisksRequest, api.DiskReport]("GetDisks", admin, reads)
	FreeDisks    = one[pb.FreeDisksRequest, api.DiskReport]("FreeDisks", admin,
		none("it deletes only what no app and no operation uses"))
	ExportRack = one[pb.GetRackRequest, rackfile.File]("ExportRack", admin, reads)
	ApplyRack  = one[pb.ApplyRackRequest, rackfile.Plan]("ApplyRack", static, setting)
	Events     = feed[pb.EventsRequest, api.Event]("Events", readAll, reads)
)

// Slipway packages.
var (
	GetKeptRelease    = one[pb.GetRackRequest, api.KeptRelease]("GetKeptRelease", read, reads)
	ReadReleaseFile   = stream[pb.ReleaseFileRequest, pb.BackupChunk]("ReadReleaseFile", read, reads)
	UploadReleaseFile = upload[pb.UploadReleaseFileRequest, pb.UploadSourceReply]("UploadReleaseFile", admin,
		stores, nil)
	KeepRelease = done[pb.KeepReleaseRequest]("KeepRelease", admin, stores)
)

// Apps.
var (
	ListApps  = many[pb.ListAppsRequest, api.AppInfo]("ListApps", read, reads)
	GetApp    = one[pb.AppRequest, api.AppInfo]("GetApp", read, reads)
	CreateApp = one[pb.AppRequest, api.AppInfo]("CreateApp", create, setting)
	DeleteApp = done[pb.AppRequest]("DeleteApp", deploy,
		none("it ends all of the app's operations; a test deletes the app in each step of each kind"))
	LockApp        = done[pb.LockAppRequest]("LockApp", govern, setting)
	MoveApp        = done[pb.AppRequest]("MoveApp", admin, setting)
	ListTeams      = many[pb.ListTeamsRequest, api.TeamInfo]("ListTeams", read, reads)
	PutTeam        = one[pb.PutTeamRequest, api.TeamInfo]("PutTeam", admin, setting)
	RemoveTeam     = done[pb.TeamRequest]("RemoveTeam", admin, setting)
	ExpireApp      = done[pb.ExpireAppRequest]("ExpireApp", deploy, setting)
	GetNetwork     = one[pb.AppRequest, api.Network]("GetNetwork", readAll, reads)
	CloseNetwork   = done[pb.CloseNetworkRequest]("CloseNetwork", admin, setting)
	StopApp        = one[pb.AppRequest, api.Deployment]("StopApp", deploy, begins(api.OpStop))
	StartApp       = one[pb.AppRequest, api.Deployment]("StartApp", deploy, begins(api.OpDeployment))
	RenameApp      = one[pb.RenameAppRequest, api.AppInfo]("RenameApp", deploy, begins(api.OpRename))
	GetManifest    = one[pb.AppRequest, api.ManifestInfo]("GetManifest", read, reads)
	ChangeManifest = one[pb.ChangeManifestRequest, api.ManifestResult]("ChangeManifest", deploy,
		begins(api.OpBuild, api.OpDeployment))
	ListTemplates        = one[pb.TemplateRequest, api.Templates]("ListTemplates", readAll, reads)
	GetTemplate          = one[pb.TemplateRequest, api.Template]("GetTemplate", readAll, reads)
	ListCatalogues       = one[pb.GetRackRequest, []api.Catalogue]("ListCatalogues", readAll, reads)
	PutCatalogue         = done[pb.CatalogueRequest]("PutCatalogue", admin, setting)
	ListSharedVariables  = many[pb.SharedVariableRequest, api.SharedVariable]("ListSharedVariables", read, reads)
	PutSharedVariable    = done[pb.SharedVariableRequest]("PutSharedVariable", deploy, begins(api.OpDeployment))
	RemoveSharedVariable = done[pb.SharedVariableRequest]("RemoveSharedVariable", deploy, setting)
	SetRackDomain        = done[pb.RackDomainRequest]("SetRackDomain", admin, setting)
	PauseApp             = one[pb.PauseAppRequest, api.AppInfo]("PauseApp", deploy, setting)
	ResumeApp            = one[pb.ServiceRequest, api.AppInfo]("ResumeApp", deploy, setting)
	CancelDeployment     = one[pb.AppRequest, api.Deployment]("CancelDeployment", deploy, steers)
	ContinueDeployment   = one[pb.AppRequest, api.Deployment]("ContinueDeployment", deploy, steers)
)

// Volumes, app backups and operations.
var (
	ListVolumes        = many[pb.AppRequest, api.VolumeInfo]("ListVolumes", read, reads)
	ListVolumeRecords  = many[pb.AppRequest, api.VolumeStatus]("ListVolumeRecords", read, reads)
	GiveUpVolume       = one[pb.VolumeRequest, api.VolumeRecord]("GiveUpVolume", deploy, begins(api.OpRevert))
	RevertVolume       = one[pb.VolumeRequest, api.VolumeRecord]("RevertVolume", deploy, begins(api.OpRevert))
	MoveVolume         = one[pb.VolumeRequest, api.VolumeRecord]("MoveVolume", deploy, begins(api.OpMove))
	BackUpVolume       = one[pb.VolumeRequest, api.VolumeBackup]("BackUpVolume", deploy, begins(api.OpBackup))
	DeleteVolumeBackup = done[pb.VolumeRequest]("DeleteVolumeBackup", govern, deletes)
	ForceFailover      = one[pb.VolumeRequest, api.VolumeRecord]("ForceFailover", govern, begins(api.OpSwitch))
	ListAppBackups     = many[pb.AppRequest, api.AppBackup]("ListAppBackups", read, reads)
	BackUpApp          = one[pb.AppBackupRequest, api.AppBackup]("BackUpApp", deploy, begins(api.OpBackup))
	DeleteAppBackup    = done[pb.AppBackupRequest]("DeleteAppBackup", govern, deletes)
	UpgradeResource    = one[pb.UpgradeResourceRequest, api.VolumeRecord]("UpgradeResource", deploy,
		begins(api.OpUpgrade))
	ChangePassword = one[pb.ChangePasswordRequest, api.VolumeRecord]("ChangePassword", deploy,
		begins(api.OpPassword))
	PruneVolume     = one[pb.VolumeRequest, api.VolumeRecord]("PruneVolume", deploy, deletes)
	BeginRestore    = one[pb.BeginRestoreRequest, api.Operation]("BeginRestore", deploy, begins(api.OpRestore))
	BeginClone      = one[pb.CloneAppRequest, api.Operation]("BeginClone", create, begins(api.OpClone))
	ListOperations  = many[pb.OperationRequest, api.Operation]("ListOperations", readAll, reads)
	GetOperation    = one[pb.OperationRequest, api.Operation]("GetOperation", readAll, reads)
	CancelOperation = one[pb.OperationRequest, api.Operation]("CancelOperation", appOrRack,
		begins(api.OpPassword)) // a second change undoes the first
	ListDeleted = many[pb.ListAppsRequest, api.DeletedApp]("ListDeleted", readAll, reads)
	UndeleteApp = one[pb.AppRequest, api.AppInfo]("UndeleteApp", undelete, begins(api.OpDeployment))
)

// Domains, balancers and metrics.
var (
	ListDomains   = many[pb.AppRequest, api.Domain]("ListDomains", readAll, reads)
	CheckDomains  = many[pb.AppRequest, api.Domain]("CheckDomains", readAll, reads)
	MoveDomain    = one[pb.MoveDomainRequest, api.Domain]("MoveDomain", deploy, setting)
	AddDomains    = many[pb.DomainsRequest, api.Domain]("AddDomains", deploy, setting)
	RemoveDomains = done[pb.DomainsRequest]("RemoveDomains", deploy, setting)
	FindDomains   = many[pb.DomainsRequest, api.Domain]("FindDomains", readAll, reads)
	ListBalancers = many[pb.AppRequest, api.BalancerInfo]("ListBalancers", readAll, reads)
	QueryMetrics  = one[pb.MetricsRequest, api.MetricsAnswer]("QueryMetrics", readAll, reads)
)

// Builds.
var (
	HasSource    = message[pb.HasSourceRequest, pb.HasSourceReply]("HasSource", deploy, reads)
	UploadSource = upload[pb.UploadSourceRequest, pb.UploadSourceReply]("UploadSource", deploy, stores, nil)
	CreateBuild  = one[pb.CreateBuildRequest, api.BuildInfo]("CreateBuild", deploy,
		begins(api.OpBuild, api.OpDeployment))
	ListBuilds  = many[pb.AppRequest, api.BuildInfo]("ListBuilds", read, reads)
	GetBuild    = one[pb.ObjectRequest, api.BuildInfo]("GetBuild", read, reads)
	ExportBuild = stream[pb.ObjectRequest, pb.BuildChunk]("ExportBuild", deploy, reads)
	ImportBuild = upload[pb.ImportBuildRequest, pb.Document]("ImportBuild", deploy, begins(api.OpBuild),
		reflect.TypeFor[api.BuildInfo]())
	WatchBuild = stream[pb.WatchBuildRequest, pb.Frame]("WatchBuild", read, reads)
)

// Releases.
var (
	ListReleases     = many[pb.AppRequest, api.ReleaseInfo]("ListReleases", read, reads)
	GetRelease       = one[pb.ObjectRequest, api.ReleaseInfo]("GetRelease", read, reads)
	DiffReleases     = one[pb.DiffReleasesRequest, api.ReleaseDiff]("DiffReleases", reveal, reads)
	GetEnv           = message[pb.ObjectRequest, pb.EnvReply]("GetEnv", deploy, reads)
	SetEnv           = one[pb.SetEnvRequest, api.ReleaseInfo]("SetEnv", deploy, begins(api.OpDeployment))
	Promote          = one[pb.ObjectRequest, api.Deployment]("Promote", deploy, begins(api.OpDeployment))
	PromoteRehearsed = one[pb.ObjectRequest, api.Deployment]("PromoteRehearsed", deploy, begins(api.OpDeployment))
	PromoteResources = one[pb.ObjectRequest, api.Deployment]("PromoteResources", deploy, begins(api.OpDeployment))
	Rollback         = one[pb.ObjectRequest, api.Deployment]("Rollback", deploy, begins(api.OpDeployment))
)

// Pipelines and proposals.
var (
	ListPipelines   = many[pb.AppRequest, api.AppPipeline]("ListPipelines", readAll, reads)
	SetPipeline     = done[pb.SetPipelineRequest]("SetPipeline", govern, setting)
	FreezeApp       = done[pb.FreezeAppRequest]("FreezeApp", govern, setting)
	PromoteFrom     = one[pb.ProposeRequest, api.Proposal]("PromoteFrom", deploy, begins(api.OpBuild, api.OpDeployment))
	CreateProposal  = one[pb.ProposeRequest, api.Proposal]("Propose", propose, begins(api.OpBuild, api.OpDeployment))
	ListProposals   = many[pb.AppRequest, api.Proposal]("ListProposals", readAll, reads)
	GetProposal     = one[pb.GetProposalRequest, api.Proposal]("GetProposal", reveal, reads)
	ApproveProposal = one[pb.ObjectRequest, api.Proposal]("ApproveProposal", deploy,
		begins(api.OpBuild, api.OpDeployment))
	RejectProposal = one[pb.ObjectRequest, api.Proposal]("RejectProposal", propose, steers)
)

// Deployments.
var (
	StartDeploy = upload[pb.DeployRequest, pb.Document]("Deploy", create, begins(api.OpBuild, api.OpDeployment),
		reflect.TypeFor[api.DeployStarted]())
	WaitForDeploy   = one[pb.WaitForDeployRequest, api.DeployResult]("WaitForDeploy", read, reads)
	ListDeployments = many[pb.AppRequest, api.Deployment]("ListDeployments", read, reads)
	GetDeployment   = one[pb.ObjectRequest, api.Deployment]("GetDeployment", read, reads)
	WatchDeployment = feed[pb.ObjectRequest, api.DeploymentUpdate]("WatchDeployment", read, reads)
)

// Services.
var (
	ListServices = many[pb.AppRequest, api.ServiceInfo]("ListServices", read, reads)
	Scale        = one[pb.ScaleRequest, api.ServiceInfo]("Scale", deploy,
		none("it sets how many copies should run, and each new copy follows the rule for copies"))
	Restart = done[pb.ServiceRequest]("Restart", deploy, begins(api.OpSwitch))
)

// Resources.
var (
	ListResources  = many[pb.AppRequest, api.ResourceInfo]("ListResources", read, reads)
	DeleteResource = done[pb.ObjectRequest]("DeleteResource", govern, deletes)
	MoveResource   = one[pb.MoveResourceRequest, managed.Move]("MoveResource", deploy, begins(api.OpAWSMove))
)

// Database backups.
var (
	ListBackups      = many[pb.AppRequest, api.Backup]("ListBackups", read, reads)
	CreateBackup     = one[pb.ObjectRequest, api.Backup]("CreateBackup", deploy, begins(api.OpBackup))
	TryBackup        = one[pb.ObjectRequest, api.Backup]("TryBackup", deploy, begins(api.OpBackup))
	DeleteBackup     = done[pb.ObjectRequest]("DeleteBackup", govern, deletes)
	ReadBackup       = stream[pb.ObjectRequest, pb.BuildChunk]("ReadBackup", deploy, reads)
	GetArchive       = one[pb.ObjectRequest, api.Archive]("GetArchive", read, reads)
	CreateBaseBackup = one[pb.ObjectRequest, api.BaseBackup]("CreateBaseBackup", deploy,
		none("it only reads the database, and the archive takes another one if it is interrupted"))
	FindPoint         = one[pb.PointRequest, api.Point]("FindPoint", read, reads)
	StartPointRestore = one[pb.PointRequest, api.VolumeRecord]("StartPointRestore", deploy, begins(api.OpRestore))
	GetBackupStore    = one[pb.GetBackupStoreRequest, api.BackupStore]("GetBackupStore", admin, reads)
	PutBackupStore    = one[pb.PutBackupStoreRequest, api.BackupStore]("PutBackupStore", admin, setting)
	RemoveBackupStore = done[pb.RemoveBackupStoreRequest]("RemoveBackupStore", admin, setting)
	SetRecoveryKey    = done[pb.SetRecoveryKeyRequest]("SetRecoveryKey", static, setting)
	CheckBucket       = one[pb.GetBackupStoreRequest, api.BackupStore]("CheckBucket", admin, probes)
)

// AWS.
var (
	GetAWS    = one[pb.GetAWSRequest, managed.Overview]("GetAWS", admin, reads)
	PutAWS    = one[pb.PutAWSRequest, managed.Overview]("PutAWS", admin, setting)
	RemoveAWS = done[pb.RemoveAWSRequest]("RemoveAWS", admin, setting)
)

// Git and previews.
var (
	ListGitHosts     = many[pb.GetRackRequest, api.GitHost]("ListGitHosts", deploy, reads)
	ListRepositories = many[pb.ListRepositoriesRequest, api.GitRepository]("ListRepositories", deploy, reads)
	PutGitHost       = one[pb.GitHostRequest, api.GitHost]("PutGitHost", admin, setting)
	RemoveGitHost    = done[pb.GitHostRequest]("RemoveGitHost", admin, setting)
	ListGit          = many[pb.AppRequest, api.GitInfo]("ListGit", readAll, reads)
	ConnectGit       = one[pb.ConnectGitRequest, api.GitInfo]("ConnectGit", deploy,
		begins(api.OpBuild, api.OpDeployment))
	DisconnectGit   = done[pb.AppRequest]("DisconnectGit", deploy, setting)
	DeployGit       = one[pb.GitRunRequest, api.GitRun]("DeployGit", deploy, begins(api.OpBuild, api.OpDeployment))
	SetPreviews     = done[pb.SetPreviewsRequest]("SetPreviews", deploy, begins(api.OpBuild, api.OpDeployment))
	PauseGit        = done[pb.PauseGitRequest]("PauseGit", deploy, setting)
	GetVisitorLogin = one[pb.AppRequest, api.VisitorLogin]("GetVisitorLogin", deploy, reads)
	VisitPreview    = message[pb.VisitPreviewRequest, pb.VisitPreviewReply]("VisitPreview", read, access)
	ApprovePreview  = done[pb.GitRunRequest]("ApprovePreview", deploy, begins(api.OpBuild, api.OpDeployment))
)

// Timers.
var (
	ListTimers = many[pb.AppRequest, api.TimerInfo]("ListTimers", read, reads)
	SetTimer   = one[pb.SetTimerRequest, api.TimerInfo]("SetTimer", deploy, setting)
	RunTimer   = many[pb.ObjectRequest, api.ProcessInfo]("RunTimer", deploy, begins(api.OpTimer))
)

// Jobs and queues.
var (
	RunJob      = one[pb.RunJobRequest, api.JobInfo]("RunJob", deploy, begins(api.OpJob))
	ListJobs    = many[pb.AppRequest, api.JobInfo]("ListJobs", read, reads)
	GetJob      = one[pb.GetJobRequest, api.JobInfo]("GetJob", read, reads)
	CancelJob   = one[pb.ObjectRequest, api.JobInfo]("CancelJob", deploy, steers)
	RetryJob    = one[pb.ObjectRequest, api.JobInfo]("RetryJob", deploy, begins(api.OpJob))
	ListQueues  = many[pb.Empty, api.QueueInfo]("ListQueues", read, reads)
	PutQueue    = done[pb.QueueRequest]("PutQueue", admin, setting)
	RemoveQueue = done[pb.QueueRequest]("RemoveQueue", admin, setting)
)

// Processes.
var (
	ListProcesses = many[pb.ListProcessesRequest, api.ProcessInfo]("ListProcesses", readAll, reads)
	GetProcess    = one[pb.ObjectRequest, api.ProcessInfo]("GetProcess", read, reads)
	StopProcess   = done[pb.ObjectRequest]("StopProcess", deploy,
		none("it must always work, because it is how a user ends what an operation waits for"))
	KillProcess = done[pb.ObjectRequest]("KillProcess", deploy, none("it is a stop without a grace period"))
	Run         = one[pb.RunRequest, api.ProcessInfo]("Run", deploy, begins(api.OpRun))
	// Other sessions than imports last only as long as their client, and the rack cannot see what that client does.
	Session = talk("Session", session, begins(api.OpImport, api.OpDeployment))
)

// Explanations.
var (
	GetWhy    = one[pb.ObjectRequest, api.Why]("GetWhy", read, reads)
	Explain   = one[pb.ServiceRequest, api.Explanation]("Explain", read, reads)
	WhyNot    = one[pb.WhyNotRequest, api.WhyNot]("WhyNot", read, reads)
	WhatIf    = one[pb.WhatIfRequest, api.WhatIf]("WhatIf", whatIf, reads)
	ListRisks = many[pb.ListRisksRequest, api.Risk]("ListRisks", readAll, reads)
	Capacity  = many[pb.CapacityRequest, api.Capacity]("Capacity", read, reads)
)

// Nodes and pools.
var (
	ListNodes  = many[pb.ListNodesRequest, api.Node]("ListNodes", read, reads)
	GetNode    = one[pb.NodeRequest, api.NodeInfo]("GetNode", read, reads)
	PlanDrain  = one[pb.NodeRequest, api.DrainPlan]("PlanDrain", read, reads)
	UpdateNode = one[pb.UpdateNodeRequest, api.Node]("UpdateNode", admin, begins(api.OpDrain))
	RemoveNode = done[pb.NodeRequest]("RemoveNode", admin,
		none("it records that a machine is gone, which no operation can delay"))
	SpreadCopies = one[pb.SpreadCopiesRequest, api.Spreading]("SpreadCopies", admin,
		none("it moves only copies without data, of apps that are not being deployed"))
	ListPools = many[pb.ListPoolsRequest, pools.Pool]("ListPools", read, reads)
	PutPool   = one[pb.PutPoolRequest, pools.Pool]("PutPool", admin, begins(api.OpDrain))
)

// Servers.
var (
	ListServers  = many[pb.ListServersRequest, api.Server]("ListServers", read, reads)
	RemoveServer = done[pb.ServerRequest]("RemoveServer", admin,
		none("it records that a machine is gone, which no operation can delay"))
	PlanUpgrade     = one[pb.PlanUpgradeRequest, api.Upgrade]("PlanUpgrade", read, reads)
	FinishUpgrade   = one[pb.FinishUpgradeRequest, api.Upgrade]("FinishUpgrade", admin, setting)
	GetEncryption   = one[pb.GetRackRequest, api.Encryption]("GetEncryption", read, reads)
	SetEncryption   = one[pb.SetEncryptionRequest, api.Encryption]("SetEncryption", admin, setting)
	ListAuthorities = many[pb.ListAuthoritiesRequest, api.Authority]("ListAuthorities", read, reads)
	RotateAuthority = many[pb.RotateAuthorityRequest, api.Authority]("RotateAuthority", admin,
		none("it replaces the machines' certificates, and touches no app"))
	Backup = stream[pb.BackupRequest, pb.BackupChunk]("Backup", static, reads)
)

// Shared images.
var (
	ListImages = many[pb.ListImagesRequest, api.SharedImage]("ListImages", read, reads)
	PushImage  = upload[pb.PushImageRequest, pb.Documents]("PushImage", admin, stores,
		reflect.TypeFor[api.SharedImage]())
)

// Registries.
var (
	ListRegistries = many[pb.ListRegistriesRequest, api.Registry]("ListRegistries", admin, reads)
	PutRegistry    = one[pb.PutRegistryRequest, api.Registry]("PutRegistry", admin, setting)
	ShareRegistry  = one[pb.ShareRegistryRequest, api.Registry]("ShareRegistry", admin, setting)
	RemoveRegistry = done[pb.RemoveRegistryRequest]("RemoveRegistry", admin, setting)
)

// Certificates.
var (
	ListCertificates        = many[pb.ListCertificatesRequest, api.Certificate]("ListCertificates", admin, reads)
	PutCertificate          = one[pb.PutCertificateRequest, api.Certificate]("PutCertificate", admin, setting)
	RemoveCertificate       = done[pb.CertificateRequest]("RemoveCertificate", admin, setting)
	RenewCertificate        = done[pb.CertificateRequest]("RenewCertificate", admin, setting)
	UseCertificate          = done[pb.UseCertificateRequest]("UseCertificate", deploy, setting)
	GetCertificateAuthority = one[pb.GetCertificateAuthorityRequest, api.CertificateAuthority](
		"GetCertificateAuthority", admin, reads)
	PutCertificateAuthority = one[pb.PutCertificateAuthorityRequest, api.CertificateAuthority](
		"PutCertificateAuthority", admin, setting)
	RemoveCertificateAuthority = done[pb.RemoveCertificateAuthorityRequest]("RemoveCertificateAuthority", admin,
		setting)
	ListDNSProviders  = many[pb.ListDNSProvidersRequest, api.DNSProvider]("ListDNSProviders", admin, reads)
	PutDNSProvider    = one[pb.PutDNSProviderRequest, api.DNSProvider]("PutDNSProvider", admin, setting)
	RemoveDNSProvider = done[pb.RemoveDNSProviderRequest]("RemoveDNSProvider", admin, setting)
)

// Floating addresses and DNS records.
var (
	GetEdge       = one[pb.GetEdgeRequest, api.Edge]("GetEdge", read, reads)
	PutAddress    = done[pb.PutAddressRequest]("PutAddress", admin, setting)
	RemoveAddress = done[pb.RemoveAddressRequest]("RemoveAddress", admin, setting)
)

// Log drains.
var (
	ListDrains  = many[pb.ListDrainsRequest, api.Drain]("ListDrains", admin, reads)
	PutDrain    = one[pb.PutDrainRequest, api.Drain]("PutDrain", admin, setting)
	RemoveDrain = done[pb.DrainRequest]("RemoveDrain", admin, setting)
	TestDrain   = many[pb.DrainRequest, api.DrainStatus]("TestDrain", admin, probes)
)

// Alerts.
var (
	ListChannels   = one[pb.AppRequest, api.Channels]("ListChannels", deployAll, reads)
	PutChannel     = one[pb.PutChannelRequest, api.StoredChannel]("PutChannel", anyOwner, setting)
	RemoveChannel  = done[pb.ChannelRequest]("RemoveChannel", anyOwner, setting)
	TestChannel    = done[pb.ChannelRequest]("TestChannel", anyOwner, probes)
	Silence        = one[pb.SilenceRequest, api.Silence]("Silence", appOrRack, setting)
	PublishConsole = done[pb.PublishConsoleRequest]("PublishConsole", admin, setting)
)

// Tokens.
var (
	ListTokens      = many[pb.ListTokensRequest, api.Token]("ListTokens", govern, reads)
	CreateToken     = message[pb.CreateTokenRequest, pb.CreateTokenReply]("CreateToken", giveOut, access)
	DeleteToken     = done[pb.TokenRequest]("DeleteToken", govern, access)
	RotateJoinToken = message[pb.RotateJoinTokenRequest, pb.CreateTokenReply]("RotateJoinToken", static, access)
)

// Logins.
var (
	GetLogins           = one[pb.GetLoginsRequest, api.LoginSettings]("GetLogins", admin, reads)
	PutLoginProvider    = one[pb.PutLoginProviderRequest, api.LoginProvider]("PutLoginProvider", static, access)
	RemoveLoginProvider = done[pb.RemoveLoginProviderRequest]("RemoveLoginProvider", static, access)
	PutLoginRule        = one[pb.PutLoginRuleRequest, api.LoginRule]("PutLoginRule", static, access)
	RemoveLoginRule     = done[pb.LoginNameRequest]("RemoveLoginRule", admin, access)
	RemovePerson        = done[pb.LoginNameRequest]("RemovePerson", admin, access)
	AdmitPerson         = done[pb.LoginNameRequest]("AdmitPerson", static, access)
	GetLoginProvider    = one[pb.GetLoginProviderRequest, api.LoginProvider]("GetLoginProvider", anyone, reads)
	BeginLogin          = message[pb.BeginLoginRequest, pb.BeginLoginReply]("BeginLogin", anyone, access)
	FinishLogin         = message[pb.FinishLoginRequest, pb.LoginReply]("FinishLogin", anyone, access)
	BeginDeviceLogin    = one[pb.BeginDeviceLoginRequest, api.DeviceLogin]("BeginDeviceLogin", anyone, access)
	GetDeviceLogin      = one[pb.DeviceLoginRequest, api.DeviceLogin]("GetDeviceLogin", anyone, reads)
	DenyDeviceLogin     = done[pb.DeviceLoginRequest]("DenyDeviceLogin", anyone, access)
	LogInJob            = message[pb.LogInJobRequest, pb.LoginReply]("LogInJob", anyone, access)
)

// Console.
var (
	GetCaller   = one[pb.GetCallerRequest, api.Token]("GetCaller", read, reads)
	Invite      = message[pb.CreateTokenRequest, pb.PassReply]("Invite", giveOut, access)
	OpenConsole = message[pb.OpenConsoleRequest, pb.PassReply]("OpenConsole", read, access)
	UsePass     = message[pb.SignInRequest, pb.PassReply]("SignIn", signIn, access)
	SignOut     = done[pb.SignOutRequest]("SignOut", read, access)
)
