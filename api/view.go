package api

import "time"

// The types in this file are API responses: `--json` prints them, one object for each row.

// RackInfo describes the rack.
type RackInfo struct {
	Name    string `json:"name"`
	Domain  string `json:"domain"`
	Status  string `json:"status"`
	Version string `json:"version"`
	Servers int    `json:"servers"`
	Nodes   int    `json:"nodes"`
	Apps    int    `json:"apps"`
	// Capacity and Used are sums over the ready nodes; Used is what is reserved.
	Capacity  Amount `json:"capacity"`
	Used      Amount `json:"used"`
	Processes int    `json:"processes"`
	HTTPPort  int    `json:"http_port"`
	HTTPSPort int    `json:"https_port"`
	// Troubles is how many troubles the caller may see. Status is only about the nodes.
	Troubles int `json:"troubles,omitempty"`
	// Console is the URL under which the routers serve the console, without a path; "" if it is not published.
	Console string `json:"console,omitempty"`
	// FormerDomains are those that the rack had before. Their names redirect to those below Domain.
	FormerDomains Texts `json:"former_domains,omitzero"`
	// Network is the address range of all processes, as a CIDR; "" if each node chooses its own.
	Network string `json:"network,omitempty"`
}

// AppInfo describes an app.
type AppInfo struct {
	Name AppName `json:"name"`
	// Status is created, building, running, updating, rolling-back, failed, stopped, renaming or deleting.
	Status     string       `json:"status"`
	Release    ReleaseID    `json:"release"`
	Deployment DeploymentID `json:"deployment,omitempty"`
	// Team owns the app; "" for none.
	Team TeamName `json:"team,omitempty"`
	// Role is that of the caller for this app. Only GetApp has it, and only for a token with several roles.
	Role string `json:"role,omitempty"`
	// ReleaseNumber is the number of Release: 4 for v4.
	ReleaseNumber int `json:"release_number,omitempty"`
	// Down are the services of a running app that should have copies, but of which none is ready or about to be.
	Down Texts `json:"down,omitzero"`
	// Troubles has the summary of each trouble of the app. Status is only about its deployments.
	Troubles Texts     `json:"troubles,omitzero"`
	Locked   bool      `json:"locked"`
	Created  time.Time `json:"created"`
	// Resource is the type of the backing service that the app consists of, so that other apps can share it. Such an
	// app has no other resource and no services of its own. "" for all other apps.
	Resource string `json:"resource,omitempty"`
	// Pauses keep new requests from the app or some of its services.
	Pauses *Pauses `json:"pauses,omitempty"`
	// Origin is the app that this one is a clone of, and Expires when the rack deletes it; zero for never.
	Origin  AppName   `json:"origin,omitempty"`
	Expires time.Time `json:"expires,omitzero"`
	// Preview is set if the app is the preview of a pull request.
	Preview *PreviewOf `json:"preview,omitempty"`
	// PromotesFrom is the app before this one in its pipeline, such as its staging app; "" for none.
	PromotesFrom AppName `json:"promotes_from,omitempty"`
	// Closed and Confined are those of App.
	Closed   bool `json:"closed,omitempty"`
	Confined bool `json:"confined,omitempty"`
	// EndOfSupport describes each resource and pooler whose image gets no more security fixes, and the next step. These
	// are not troubles.
	EndOfSupport Texts `json:"end_of_support,omitzero"`
	// Logs is what nodes keep of its lines. Only LogsKept of the client sets it.
	Logs *LogsKept `json:"logs,omitempty"`
}

// ServiceInfo describes a service of the active release.
type ServiceInfo struct {
	Name    ServiceName `json:"name"`
	URL     string      `json:"url"`
	Domain  string      `json:"domain"`
	Domains []string    `json:"domains,omitempty"`
	Paths   []HostPath  `json:"paths,omitzero"`
	Ports   []string    `json:"ports"`
	Count   int         `json:"count"`
	Ready   int         `json:"ready"`
	CPU     MilliCPU    `json:"cpu"`
	Memory  Bytes       `json:"memory"`
	Release ReleaseID   `json:"release"`
	// Override is set while `slipway scale` overrides the manifest.
	Override *ScaleOverride `json:"override,omitempty"`
	// SharesVolumes means that `slipway scale --share-volumes` has allowed several copies to write to its volumes.
	SharesVolumes bool `json:"shares_volumes,omitzero"`
	// Auto is the last count that autoscaling asked for, and Min and Max are its limits. All are left out if the
	// service is not autoscaled.
	Auto    *AutoCount `json:"auto,omitempty"`
	Min     int        `json:"min,omitempty"`
	Max     int        `json:"max,omitempty"`
	Waiting string     `json:"waiting,omitempty"`
	// Reason is that of Waiting, if a decision depends on it.
	Reason Reason `json:"reason,omitempty"`
	// Certificate is the ID of the certificate that clients get for the first domain; "" if there is none.
	Certificate string `json:"certificate,omitempty"`
	// Targets are what autoscaling follows; nil for nothing.
	Targets *ScaleTargets `json:"targets,omitempty"`
	// Labels are those of the manifest.
	Labels Labels `json:"labels,omitempty"`
	// Uses are the resources whose URLs it gets, and Volumes the paths of its volumes.
	Uses    []ResourceName `json:"uses,omitempty"`
	Volumes []string       `json:"volumes,omitempty"`
}

// Labels are names with values that a manifest gives a service.
type Labels map[string]string

// ProcessInfo describes a process.
type ProcessInfo struct {
	ID      ProcessID   `json:"id"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Kind    Kind        `json:"kind"`
	Status  string      `json:"status"` // the state, or "unhealthy", "crashed", "complete"
	Health  HealthState `json:"health"`
	Ready   bool        `json:"ready"`
	Node    string      `json:"node"`
	// Release is the release that the process runs for. KeptFrom is the release that it was started for, if later
	// releases changed nothing for it: its variables RELEASE and BUILD are from that one.
	Release  ReleaseID `json:"release"`
	KeptFrom ReleaseID `json:"kept_from,omitempty"`
	Created  time.Time `json:"created"`
	Started  time.Time `json:"started,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	Command  string    `json:"command"`
	Addr     string    `json:"addr,omitempty"`
	Exit     *int      `json:"exit,omitempty"`
	// ReleaseNumber is the number of Release: 4 for v4.
	ReleaseNumber int `json:"release_number,omitempty"`
	// FinishBy is set for a copy that was told to stop and is finishing its work. It is the end of its grace period.
	FinishBy time.Time `json:"finish_by,omitzero"`
	// OOM means that the kernel ended the process because of its memory limit.
	OOM     bool   `json:"oom,omitempty"`
	Message string `json:"message,omitempty"`
	// Hint says what to check if a process that has not passed its health check yet listens on other addresses, or if
	// a one-off uses a resource that does not run yet.
	Hint string `json:"hint,omitempty"`
	// Used is its last measured usage, and Asked what is reserved for it.
	Used  *Load   `json:"used,omitempty"`
	Asked *Amount `json:"asked,omitempty"`
	// Variables reports whether the process has variables of its own, in addition to those of the release.
	Variables bool `json:"variables,omitempty"`
	// AwaitsFiles reports whether the process is a one-off that gets the files of slipway start before its command runs.
	AwaitsFiles bool `json:"awaits_files,omitempty"`
	// RepeatedAs is the process that has taken over, because the node of this one could not run it; "" for none.
	RepeatedAs ProcessID `json:"repeated_as,omitempty"`
	// Paused is the pause that keeps new requests from the process, without its page.
	Paused *Pause `json:"paused,omitempty"`
	// Labels are those of its service in its release; nil for none.
	Labels *Labels `json:"labels,omitempty"`
	// Seen is what its node has noticed; nil for nothing.
	Seen *Seen `json:"seen,omitempty"`
}

// ReleaseInfo describes a release.
type ReleaseInfo struct {
	ID          ReleaseID `json:"id"`
	Number      int       `json:"number"`
	Status      string    `json:"status"` // "active", "promoting", or ""
	Build       BuildID   `json:"build"`
	Created     time.Time `json:"created"`
	Author      string    `json:"author"`
	Description string    `json:"description"`
	Manifest    string    `json:"manifest,omitempty"`
	EnvNames    []string  `json:"env,omitempty"`
	// Notes lists what the manifest asks for and the rack does not support. Lists of releases leave it out.
	Notes []string `json:"notes,omitempty"`
	// Unused are those of EnvNames that no service gets. Lists of releases leave it out too.
	Unused []string `json:"unused,omitempty"`
	// Supplied are the variables that the rack gives to services for their resources. Lists of releases leave it out too.
	Supplied []SuppliedVariable `json:"supplied,omitempty"`
	// Stopped means that it has no processes, because somebody has stopped the app.
	Stopped bool `json:"stopped,omitempty"`
	// Rebuild lists the build arguments that have changed since its images were built, if the rack can build the same
	// source again now. Promote does that by itself. Lists of releases leave it out.
	Rebuild []string `json:"rebuild,omitempty"`
	// FailedCommit is the newest commit that the app follows, if that has failed and the app still runs older code.
	// Lists of releases leave it out.
	FailedCommit *Commit `json:"failed_commit,omitempty"`
	// Next is what the next release starts from. Only the newest release has it, and only if something is not live.
	// Lists of releases leave it out.
	Next *NextRelease `json:"next,omitempty"`
}

// NextRelease is what the next release of an app starts from: what is live, plus the saved changes that were never
// tried.
type NextRelease struct {
	Build    BuildID  `json:"build,omitempty"`
	EnvNames []string `json:"env,omitempty"`
	// NotLive are the variables that differ from those of the active release.
	NotLive []ValueDiff `json:"not_live,omitempty"`
	// Failed are the recent changes that it leaves out because they did not go live, newest first.
	Failed []FailedVariables `json:"failed,omitempty"`
	// FailedBuild is the number of the release that was deployed last, if it did not go live and had another build.
	FailedBuild int `json:"failed_build,omitzero"`
	// Outdated means that the newest release was saved with something that has failed since. Promoting it deploys a new
	// release without that.
	Outdated bool `json:"outdated,omitzero"`
}

// FailedVariables are the changes of variables in a release that did not go live.
type FailedVariables struct {
	Number  int         `json:"number"`
	Changes []ValueDiff `json:"changes"`
	// CanPromote means that the release is newer than the active one, so that it can be tried again.
	CanPromote bool `json:"can_promote,omitzero"`
}

// BuildInfo describes a build.
type BuildInfo struct {
	ID          BuildID               `json:"id"`
	Status      BuildStatus           `json:"status"`
	Release     ReleaseID             `json:"release"`
	Deployment  DeploymentID          `json:"deployment,omitempty"`
	Promote     bool                  `json:"promote,omitempty"`
	Author      string                `json:"author"`
	Description string                `json:"description"`
	GitSHA      string                `json:"git_sha,omitempty"`
	Created     time.Time             `json:"created"`
	Started     time.Time             `json:"started,omitzero"`
	Ended       time.Time             `json:"ended,omitzero"`
	Process     ProcessID             `json:"process,omitempty"`
	Images      map[ServiceName]Image `json:"images,omitempty"`
	Failure     string                `json:"failure,omitempty"`
	// Proposal is where its deployment waits for the gates of the app; "" if it does not.
	Proposal ProposalID `json:"proposal,omitempty"`
	// Waiting says why the build has no node yet; "" if it has one, or needs none.
	Waiting string `json:"waiting,omitempty"`
	// Project is where its source is in git; nil if that is not known.
	Project *Project `json:"project,omitempty"`
	// Notes say how the source was read, and what the user should check.
	Notes []string `json:"notes,omitempty"`
	// Unconfirmed means that one of its images may be out of date, because only a mirror answered for the tag.
	Unconfirmed bool `json:"unconfirmed,omitzero"`
}

// Why is the chain of causes for one object, from the object back to the first cause.
type Why struct {
	Object  string   `json:"object"`
	Status  string   `json:"status"`
	Causes  []Cause  `json:"causes"`
	Failed  *Failure `json:"failure,omitempty"`
	Receipt *Receipt `json:"receipt,omitempty"`
	// Canaries are the open ones of the deployment.
	Canaries []CanaryStatus `json:"canaries,omitempty"`
	At       time.Time      `json:"at"`
	// Troubles are those of the object, if it is the app or a service.
	Troubles []Trouble `json:"troubles,omitempty"`
}

// Cause is one link of a chain.
type Cause struct {
	At     time.Time `json:"at,omitzero"`
	Object string    `json:"object"`
	Text   string    `json:"text"`
}

// ReleaseDiff is the difference between two releases.
type ReleaseDiff struct {
	From ReleaseID `json:"from"`
	To   ReleaseID `json:"to"`
	// Env lists the variables that differ. Values are empty unless they were requested.
	Env      []ValueDiff   `json:"env"`
	Services []ServiceDiff `json:"services"`
	// Manifest is a unified diff of the manifests; empty when they are equal.
	Manifest string     `json:"manifest,omitempty"`
	Builds   [2]BuildID `json:"builds"`
}

// ValueDiff is one changed value.
type ValueDiff struct {
	Name   string `json:"name"`
	Change string `json:"change"` // add, change, remove
	From   string `json:"from,omitempty"`
	To     string `json:"to,omitempty"`
}

// ServiceDiff is what differs in one service.
type ServiceDiff struct {
	Service ServiceName `json:"service"`
	Change  string      `json:"change"` // add, change, remove
	Fields  []ValueDiff `json:"fields,omitempty"`
}

// DeploymentUpdate is the state of a deployment at one time, while it is watched.
type DeploymentUpdate struct {
	Deployment Deployment    `json:"deployment"`
	Services   []ServiceInfo `json:"services"`
	Processes  []ProcessInfo `json:"processes"`
	Release    ReleaseInfo   `json:"release"`
	// Canaries are the services whose clients move share by share, and what each waits for.
	Canaries []CanaryStatus `json:"canaries,omitempty"`
	// Unmet is what the release wants of resources at AWS and does not have, once it is active.
	Unmet []UnmetOptions `json:"unmet,omitempty"`
	// Uncertified has the app's host names that still wait for a trusted certificate, once the release is active.
	Uncertified []CertificateWait `json:"uncertified,omitempty"`
	// AfterHook means that the release has a hook that runs once it is active and the old copies have ended.
	AfterHook bool `json:"after_hook,omitempty"`
}
