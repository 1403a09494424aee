package calls

import (
	"reflect"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/api/rackfile"
)

// A variable has the name of its call, unless a right has that name.

// The rack.
var (
	GetRack      = one[pb.GetRackRequest, api.RackInfo]("GetRack", read)
	ListTroubles = many[pb.AppRequest, api.Trouble]("ListTroubles", readAll)
	GetDisks     = one[pb.DisksRequest, api.DiskReport]("GetDisks", admin)
	FreeDisks    = one[pb.FreeDisksRequest, api.DiskReport]("FreeDisks", admin)
	ExportRack   = one[pb.GetRackRequest, rackfile.File]("ExportRack", admin)
	ApplyRack    = one[pb.ApplyRackRequest, rackfile.Plan]("ApplyRack", static)
	Events       = feed[pb.EventsRequest, api.Event]("Events", readAll)
)

// The release of Slipway that the rack keeps.
var (
	GetKeptRelease    = one[pb.GetRackRequest, api.KeptRelease]("GetKeptRelease", read)
	ReadReleaseFile   = stream[pb.ReleaseFileRequest, pb.BackupChunk]("ReadReleaseFile", read)
	UploadReleaseFile = upload[pb.UploadReleaseFileRequest, pb.UploadSourceReply]("UploadReleaseFile", admin, nil)
	KeepRelease       = done[pb.KeepReleaseRequest]("KeepRelease", admin)
)

// Apps.
var (
	ListApps             = many[pb.ListAppsRequest, api.AppInfo]("ListApps", read)
	GetApp               = one[pb.AppRequest, api.AppInfo]("GetApp", read)
	CreateApp            = one[pb.AppRequest, api.AppInfo]("CreateApp", create)
	DeleteApp            = done[pb.AppRequest]("DeleteApp", deploy)
	LockApp              = done[pb.LockAppRequest]("LockApp", govern)
	MoveApp              = done[pb.AppRequest]("MoveApp", admin)
	ListTeams            = many[pb.ListTeamsRequest, api.TeamInfo]("ListTeams", read)
	PutTeam              = one[pb.PutTeamRequest, api.TeamInfo]("PutTeam", admin)
	RemoveTeam           = done[pb.TeamRequest]("RemoveTeam", admin)
	CloneApp             = one[pb.CloneAppRequest, api.BuildInfo]("CloneApp", create)
	ExpireApp            = done[pb.ExpireAppRequest]("ExpireApp", deploy)
	GetNetwork           = one[pb.AppRequest, api.Network]("GetNetwork", readAll)
	CloseNetwork         = done[pb.CloseNetworkRequest]("CloseNetwork", admin)
	StopApp              = one[pb.AppRequest, api.Deployment]("StopApp", deploy)
	StartApp             = one[pb.AppRequest, api.Deployment]("StartApp", deploy)
	RenameApp            = one[pb.RenameAppRequest, api.AppInfo]("RenameApp", deploy)
	GetManifest          = one[pb.AppRequest, api.ManifestInfo]("GetManifest", read)
	ChangeManifest       = one[pb.ChangeManifestRequest, api.ManifestResult]("ChangeManifest", deploy)
	ListTemplates        = one[pb.TemplateRequest, api.Templates]("ListTemplates", readAll)
	GetTemplate          = one[pb.TemplateRequest, api.Template]("GetTemplate", readAll)
	ListCatalogues       = one[pb.GetRackRequest, []api.Catalogue]("ListCatalogues", readAll)
	PutCatalogue         = done[pb.CatalogueRequest]("PutCatalogue", admin)
	ListSharedVariables  = many[pb.SharedVariableRequest, api.SharedVariable]("ListSharedVariables", read)
	PutSharedVariable    = done[pb.SharedVariableRequest]("PutSharedVariable", deploy)
	RemoveSharedVariable = done[pb.SharedVariableRequest]("RemoveSharedVariable", deploy)
	SetRackDomain        = done[pb.RackDomainRequest]("SetRackDomain", admin)
	PauseApp             = one[pb.PauseAppRequest, api.AppInfo]("PauseApp", deploy)
	ResumeApp            = one[pb.ServiceRequest, api.AppInfo]("ResumeApp", deploy)
	CancelDeployment     = one[pb.AppRequest, api.Deployment]("CancelDeployment", deploy)
	ContinueDeployment   = one[pb.AppRequest, api.Deployment]("ContinueDeployment", deploy)
)

// Volumes, backups of whole apps, and operations.
var (
	ListVolumes        = many[pb.AppRequest, api.VolumeInfo]("ListVolumes", read)
	ListVolumeRecords  = many[pb.AppRequest, api.VolumeStatus]("ListVolumeRecords", read)
	GiveUpVolume       = one[pb.VolumeRequest, api.VolumeRecord]("GiveUpVolume", deploy)
	RevertVolume       = one[pb.VolumeRequest, api.VolumeRecord]("RevertVolume", deploy)
	MoveVolume         = one[pb.VolumeRequest, api.VolumeRecord]("MoveVolume", deploy)
	BackUpVolume       = one[pb.VolumeRequest, api.VolumeBackup]("BackUpVolume", deploy)
	DeleteVolumeBackup = done[pb.VolumeRequest]("DeleteVolumeBackup", govern)
	RestoreVolume      = one[pb.RestoreVolumeRequest, api.VolumeRecord]("RestoreVolume", deploy)
	ForceFailover      = one[pb.VolumeRequest, api.VolumeRecord]("ForceFailover", govern)
	ListAppBackups     = many[pb.AppRequest, api.AppBackup]("ListAppBackups", read)
	BackUpApp          = one[pb.AppBackupRequest, api.AppBackup]("BackUpApp", deploy)
	DeleteAppBackup    = done[pb.AppBackupRequest]("DeleteAppBackup", govern)
	RestoreApp         = many[pb.AppBackupRequest, api.VolumeRecord]("RestoreApp", deploy)
	UpgradeResource    = one[pb.UpgradeResourceRequest, api.VolumeRecord]("UpgradeResource", deploy)
	ChangePassword     = one[pb.ChangePasswordRequest, api.VolumeRecord]("ChangePassword", deploy)
	PruneVolume        = one[pb.VolumeRequest, api.VolumeRecord]("PruneVolume", deploy)
	BeginRestore       = one[pb.BeginRestoreRequest, api.Operation]("BeginRestore", deploy)
	BeginClone         = one[pb.CloneAppRequest, api.Operation]("BeginClone", create)
	ListOperations     = many[pb.OperationRequest, api.Operation]("ListOperations", readAll)
	GetOperation       = one[pb.OperationRequest, api.Operation]("GetOperation", readAll)
	CancelOperation    = one[pb.OperationRequest, api.Operation]("CancelOperation", appOrRack)
	ListDeleted        = many[pb.ListAppsRequest, api.DeletedApp]("ListDeleted", readAll)
	UndeleteApp        = one[pb.AppRequest, api.AppInfo]("UndeleteApp", undelete)
)

// Domains, balancers and metrics.
var (
	ListDomains   = many[pb.AppRequest, api.Domain]("ListDomains", readAll)
	CheckDomains  = many[pb.AppRequest, api.Domain]("CheckDomains", readAll)
	MoveDomain    = one[pb.MoveDomainRequest, api.Domain]("MoveDomain", deploy)
	AddDomains    = many[pb.DomainsRequest, api.Domain]("AddDomains", deploy)
	RemoveDomains = done[pb.DomainsRequest]("RemoveDomains", deploy)
	FindDomains   = many[pb.DomainsRequest, api.Domain]("FindDomains", readAll)
	ListBalancers = many[pb.AppRequest, api.BalancerInfo]("ListBalancers", readAll)
	QueryMetrics  = one[pb.MetricsRequest, api.MetricsAnswer]("QueryMetrics", readAll)
)

// Builds.
var (
	HasSource    = message[pb.HasSourceRequest, pb.HasSourceReply]("HasSource", deploy)
	UploadSource = upload[pb.UploadSourceRequest, pb.UploadSourceReply]("UploadSource", deploy, nil)
	CreateBuild  = one[pb.CreateBuildRequest, api.BuildInfo]("CreateBuild", deploy)
	ListBuilds   = many[pb.AppRequest, api.BuildInfo]("ListBuilds", read)
	GetBuild     = one[pb.ObjectRequest, api.BuildInfo]("GetBuild", read)
	ExportBuild  = stream[pb.ObjectRequest, pb.BuildChunk]("ExportBuild", deploy)
	ImportBuild  = upload[pb.ImportBuildRequest, pb.Document]("ImportBuild", deploy,
		reflect.TypeFor[api.BuildInfo]())
	WatchBuild = stream[pb.WatchBuildRequest, pb.Frame]("WatchBuild", read)
)

// Releases and the environment.
var (
	ListReleases     = many[pb.AppRequest, api.ReleaseInfo]("ListReleases", read)
	GetRelease       = one[pb.ObjectRequest, api.ReleaseInfo]("GetRelease", read)
	DiffReleases     = one[pb.DiffReleasesRequest, api.ReleaseDiff]("DiffReleases", reveal)
	GetEnv           = message[pb.ObjectRequest, pb.EnvReply]("GetEnv", deploy)
	SetEnv           = one[pb.SetEnvRequest, api.ReleaseInfo]("SetEnv", deploy)
	Promote          = one[pb.ObjectRequest, api.Deployment]("Promote", deploy)
	PromoteRehearsed = one[pb.ObjectRequest, api.Deployment]("PromoteRehearsed", deploy)
	Rollback         = one[pb.ObjectRequest, api.Deployment]("Rollback", deploy)
)

// Pipelines and proposals.
var (
	ListPipelines   = many[pb.AppRequest, api.AppPipeline]("ListPipelines", readAll)
	SetPipeline     = done[pb.SetPipelineRequest]("SetPipeline", govern)
	FreezeApp       = done[pb.FreezeAppRequest]("FreezeApp", govern)
	PromoteFrom     = one[pb.ProposeRequest, api.Proposal]("PromoteFrom", deploy)
	CreateProposal  = one[pb.ProposeRequest, api.Proposal]("Propose", propose)
	ListProposals   = many[pb.AppRequest, api.Proposal]("ListProposals", readAll)
	GetProposal     = one[pb.GetProposalRequest, api.Proposal]("GetProposal", reveal)
	ApproveProposal = one[pb.ObjectRequest, api.Proposal]("ApproveProposal", deploy)
	RejectProposal  = one[pb.ObjectRequest, api.Proposal]("RejectProposal", propose)
)

// Deployments.
var (
	ListDeployments = many[pb.AppRequest, api.Deployment]("ListDeployments", read)
	GetDeployment   = one[pb.ObjectRequest, api.Deployment]("GetDeployment", read)
	WatchDeployment = feed[pb.ObjectRequest, api.DeploymentUpdate]("WatchDeployment", read)
)

// Services.
var (
	ListServices = many[pb.AppRequest, api.ServiceInfo]("ListServices", read)
	Scale        = one[pb.ScaleRequest, api.ServiceInfo]("Scale", deploy)
	Restart      = done[pb.ServiceRequest]("Restart", deploy)
)

// Resources.
var (
	ListResources  = many[pb.AppRequest, api.ResourceInfo]("ListResources", read)
	DeleteResource = done[pb.ObjectRequest]("DeleteResource", govern)
	MoveResource   = one[pb.MoveResourceRequest, managed.Move]("MoveResource", deploy)
)

// Backups of resources.
var (
	ListBackups       = many[pb.AppRequest, api.Backup]("ListBackups", read)
	CreateBackup      = one[pb.ObjectRequest, api.Backup]("CreateBackup", deploy)
	TryBackup         = one[pb.ObjectRequest, api.Backup]("TryBackup", deploy)
	DeleteBackup      = done[pb.ObjectRequest]("DeleteBackup", govern)
	ReadBackup        = stream[pb.ObjectRequest, pb.BuildChunk]("ReadBackup", deploy)
	RestoreBackup     = done[pb.RestoreBackupRequest]("RestoreBackup", deploy)
	PrepareRestore    = one[pb.RestoreBackupRequest, api.Backup]("PrepareRestore", deploy)
	StartRestore      = one[pb.RestoreBackupRequest, api.VolumeRecord]("StartRestore", deploy)
	GetArchive        = one[pb.ObjectRequest, api.Archive]("GetArchive", read)
	CreateBaseBackup  = one[pb.ObjectRequest, api.BaseBackup]("CreateBaseBackup", deploy)
	FindPoint         = one[pb.PointRequest, api.Point]("FindPoint", read)
	StartPointRestore = one[pb.PointRequest, api.VolumeRecord]("StartPointRestore", deploy)
	GetBackupStore    = one[pb.GetBackupStoreRequest, api.BackupStore]("GetBackupStore", admin)
	PutBackupStore    = one[pb.PutBackupStoreRequest, api.BackupStore]("PutBackupStore", admin)
	RemoveBackupStore = done[pb.RemoveBackupStoreRequest]("RemoveBackupStore", admin)
	SetRecoveryKey    = done[pb.SetRecoveryKeyRequest]("SetRecoveryKey", static)
	CheckBucket       = one[pb.GetBackupStoreRequest, api.BackupStore]("CheckBucket", admin)
)

// AWS.
var (
	GetAWS    = one[pb.GetAWSRequest, managed.Overview]("GetAWS", admin)
	PutAWS    = one[pb.PutAWSRequest, managed.Overview]("PutAWS", admin)
	RemoveAWS = done[pb.RemoveAWSRequest]("RemoveAWS", admin)
)

// Git and previews.
var (
	ListGitHosts     = many[pb.GetRackRequest, api.GitHost]("ListGitHosts", deploy)
	ListRepositories = many[pb.ListRepositoriesRequest, api.GitRepository]("ListRepositories", deploy)
	PutGitHost       = one[pb.GitHostRequest, api.GitHost]("PutGitHost", admin)
	RemoveGitHost    = done[pb.GitHostRequest]("RemoveGitHost", admin)
	ListGit          = many[pb.AppRequest, api.GitInfo]("ListGit", readAll)
	ConnectGit       = one[pb.ConnectGitRequest, api.GitInfo]("ConnectGit", deploy)
	DisconnectGit    = done[pb.AppRequest]("DisconnectGit", deploy)
	DeployGit        = one[pb.GitRunRequest, api.GitRun]("DeployGit", deploy)
	SetPreviews      = done[pb.SetPreviewsRequest]("SetPreviews", deploy)
	PauseGit         = done[pb.PauseGitRequest]("PauseGit", deploy)
	VisitPreview     = message[pb.VisitPreviewRequest, pb.VisitPreviewReply]("VisitPreview", read)
	ApprovePreview   = done[pb.GitRunRequest]("ApprovePreview", deploy)
)

// Timers.
var (
	ListTimers = many[pb.AppRequest, api.TimerInfo]("ListTimers", read)
	SetTimer   = one[pb.SetTimerRequest, api.TimerInfo]("SetTimer", deploy)
	RunTimer   = many[pb.ObjectRequest, api.ProcessInfo]("RunTimer", deploy)
)

// Jobs and their queues.
var (
	RunJob      = one[pb.RunJobRequest, api.JobInfo]("RunJob", deploy)
	ListJobs    = many[pb.AppRequest, api.JobInfo]("ListJobs", read)
	GetJob      = one[pb.GetJobRequest, api.JobInfo]("GetJob", read)
	CancelJob   = one[pb.ObjectRequest, api.JobInfo]("CancelJob", deploy)
	RetryJob    = one[pb.ObjectRequest, api.JobInfo]("RetryJob", deploy)
	ListQueues  = many[pb.Empty, api.QueueInfo]("ListQueues", read)
	PutQueue    = done[pb.QueueRequest]("PutQueue", admin)
	RemoveQueue = done[pb.QueueRequest]("RemoveQueue", admin)
)

// Processes.
var (
	ListProcesses = many[pb.ListProcessesRequest, api.ProcessInfo]("ListProcesses", readAll)
	GetProcess    = one[pb.ObjectRequest, api.ProcessInfo]("GetProcess", read)
	StopProcess   = done[pb.ObjectRequest]("StopProcess", deploy)
	Run           = one[pb.RunRequest, api.ProcessInfo]("Run", deploy)
	Session       = talk("Session", session)
)

// Explanations.
var (
	GetWhy    = one[pb.ObjectRequest, api.Why]("GetWhy", read)
	Explain   = one[pb.ServiceRequest, api.Explanation]("Explain", read)
	WhyNot    = one[pb.WhyNotRequest, api.WhyNot]("WhyNot", read)
	WhatIf    = one[pb.WhatIfRequest, api.WhatIf]("WhatIf", whatIf)
	ListRisks = many[pb.ListRisksRequest, api.Risk]("ListRisks", readAll)
	Capacity  = many[pb.CapacityRequest, api.Capacity]("Capacity", read)
)

// Nodes and pools.
var (
	ListNodes  = many[pb.ListNodesRequest, api.Node]("ListNodes", read)
	GetNode    = one[pb.NodeRequest, api.NodeInfo]("GetNode", read)
	PlanDrain  = one[pb.NodeRequest, api.DrainPlan]("PlanDrain", read)
	UpdateNode = one[pb.UpdateNodeRequest, api.Node]("UpdateNode", admin)
	RemoveNode = done[pb.NodeRequest]("RemoveNode", admin)
	ListPools  = many[pb.ListPoolsRequest, pools.Pool]("ListPools", read)
	PutPool    = one[pb.PutPoolRequest, pools.Pool]("PutPool", admin)
)

// Servers.
var (
	ListServers     = many[pb.ListServersRequest, api.Server]("ListServers", read)
	RemoveServer    = done[pb.ServerRequest]("RemoveServer", admin)
	PlanUpgrade     = one[pb.PlanUpgradeRequest, api.Upgrade]("PlanUpgrade", read)
	FinishUpgrade   = one[pb.FinishUpgradeRequest, api.Upgrade]("FinishUpgrade", admin)
	GetEncryption   = one[pb.GetRackRequest, api.Encryption]("GetEncryption", read)
	SetEncryption   = one[pb.SetEncryptionRequest, api.Encryption]("SetEncryption", admin)
	ListAuthorities = many[pb.ListAuthoritiesRequest, api.Authority]("ListAuthorities", read)
	RotateAuthority = many[pb.RotateAuthorityRequest, api.Authority]("RotateAuthority", admin)
	Backup          = stream[pb.BackupRequest, pb.BackupChunk]("Backup", static)
)

// Images of no app.
var (
	ListImages = many[pb.ListImagesRequest, api.SharedImage]("ListImages", read)
	PushImage  = upload[pb.PushImageRequest, pb.Documents]("PushImage", admin,
		reflect.TypeFor[api.SharedImage]())
)

// Registries.
var (
	ListRegistries = many[pb.ListRegistriesRequest, api.Registry]("ListRegistries", admin)
	PutRegistry    = one[pb.PutRegistryRequest, api.Registry]("PutRegistry", admin)
	RemoveRegistry = done[pb.RemoveRegistryRequest]("RemoveRegistry", admin)
)

// Certificates.
var (
	ListCertificates        = many[pb.ListCertificatesRequest, api.Certificate]("ListCertificates", admin)
	PutCertificate          = one[pb.PutCertificateRequest, api.Certificate]("PutCertificate", admin)
	RemoveCertificate       = done[pb.CertificateRequest]("RemoveCertificate", admin)
	RenewCertificate        = done[pb.CertificateRequest]("RenewCertificate", admin)
	UseCertificate          = done[pb.UseCertificateRequest]("UseCertificate", deploy)
	GetCertificateAuthority = one[pb.GetCertificateAuthorityRequest, api.CertificateAuthority](
		"GetCertificateAuthority", admin)
	PutCertificateAuthority = one[pb.PutCertificateAuthorityRequest, api.CertificateAuthority](
		"PutCertificateAuthority", admin)
	RemoveCertificateAuthority = done[pb.RemoveCertificateAuthorityRequest]("RemoveCertificateAuthority", admin)
	ListDNSProviders           = many[pb.ListDNSProvidersRequest, api.DNSProvider]("ListDNSProviders", admin)
	PutDNSProvider             = one[pb.PutDNSProviderRequest, api.DNSProvider]("PutDNSProvider", admin)
	RemoveDNSProvider          = done[pb.RemoveDNSProviderRequest]("RemoveDNSProvider", admin)
)

// Floating addresses and DNS records.
var (
	GetEdge       = one[pb.GetEdgeRequest, api.Edge]("GetEdge", read)
	PutAddress    = done[pb.PutAddressRequest]("PutAddress", admin)
	RemoveAddress = done[pb.RemoveAddressRequest]("RemoveAddress", admin)
)

// Log drains.
var (
	ListDrains  = many[pb.ListDrainsRequest, api.Drain]("ListDrains", admin)
	PutDrain    = one[pb.PutDrainRequest, api.Drain]("PutDrain", admin)
	RemoveDrain = done[pb.DrainRequest]("RemoveDrain", admin)
	TestDrain   = many[pb.DrainRequest, api.DrainStatus]("TestDrain", admin)
)

// Channels.
var (
	ListChannels   = one[pb.AppRequest, api.Channels]("ListChannels", deployAll)
	PutChannel     = one[pb.PutChannelRequest, api.Channel]("PutChannel", anyOwner)
	RemoveChannel  = done[pb.ChannelRequest]("RemoveChannel", anyOwner)
	TestChannel    = done[pb.ChannelRequest]("TestChannel", anyOwner)
	Silence        = one[pb.SilenceRequest, api.Silence]("Silence", appOrRack)
	PublishConsole = done[pb.PublishConsoleRequest]("PublishConsole", admin)
)

// Tokens.
var (
	ListTokens      = many[pb.ListTokensRequest, api.Token]("ListTokens", govern)
	CreateToken     = message[pb.CreateTokenRequest, pb.CreateTokenReply]("CreateToken", giveOut)
	DeleteToken     = done[pb.TokenRequest]("DeleteToken", govern)
	RotateJoinToken = message[pb.RotateJoinTokenRequest, pb.CreateTokenReply]("RotateJoinToken", static)
)

// Logins.
var (
	GetLogins           = one[pb.GetLoginsRequest, api.LoginSettings]("GetLogins", admin)
	PutLoginProvider    = one[pb.PutLoginProviderRequest, api.LoginProvider]("PutLoginProvider", static)
	RemoveLoginProvider = done[pb.RemoveLoginProviderRequest]("RemoveLoginProvider", static)
	PutLoginRule        = one[pb.PutLoginRuleRequest, api.LoginRule]("PutLoginRule", static)
	RemoveLoginRule     = done[pb.LoginNameRequest]("RemoveLoginRule", admin)
	RemovePerson        = done[pb.LoginNameRequest]("RemovePerson", admin)
	AdmitPerson         = done[pb.LoginNameRequest]("AdmitPerson", static)
	GetLoginProvider    = one[pb.GetLoginProviderRequest, api.LoginProvider]("GetLoginProvider", anyone)
	BeginLogin          = message[pb.BeginLoginRequest, pb.BeginLoginReply]("BeginLogin", anyone)
	FinishLogin         = message[pb.FinishLoginRequest, pb.LoginReply]("FinishLogin", anyone)
	BeginDeviceLogin    = one[pb.BeginDeviceLoginRequest, api.DeviceLogin]("BeginDeviceLogin", anyone)
	GetDeviceLogin      = one[pb.DeviceLoginRequest, api.DeviceLogin]("GetDeviceLogin", anyone)
	DenyDeviceLogin     = done[pb.DeviceLoginRequest]("DenyDeviceLogin", anyone)
	LogInJob            = message[pb.LogInJobRequest, pb.LoginReply]("LogInJob", anyone)
)

// The console.
var (
	GetCaller   = one[pb.GetCallerRequest, api.Token]("GetCaller", read)
	Invite      = message[pb.CreateTokenRequest, pb.PassReply]("Invite", giveOut)
	OpenConsole = message[pb.OpenConsoleRequest, pb.PassReply]("OpenConsole", read)
	UsePass     = message[pb.SignInRequest, pb.PassReply]("SignIn", signIn)
	SignOut     = done[pb.SignOutRequest]("SignOut", read)
)
