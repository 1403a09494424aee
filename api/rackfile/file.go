// Package rackfile has the settings of a rack as one document: what `slipway rack export` writes, and `slipway rack
// apply` reads.
package rackfile

import (
	"slipway/api"
)

// Version is the newest version of the file that this program reads.
const Version = 1

// File has the settings of a rack. A section that is nil says nothing. An empty one says that the rack has none of
// them.
type File struct {
	Version  int              `json:"version"`
	Settings *Settings        `json:"settings,omitempty"`
	Pools    map[string]Pool  `json:"pools,omitzero"`
	Queues   map[string]Queue `json:"queues,omitzero"`
	Teams    map[string]Team  `json:"teams,omitzero"`
	Logins   *Logins          `json:"logins,omitempty"`
	// GitHosts are by their names.
	GitHosts map[string]GitHost `json:"git_hosts,omitzero"`
	// Shared are the shared variables: NAME for the whole rack, or team:TEAM/NAME.
	Shared map[string]Secret `json:"shared,omitzero"`
	// Channels are by NAME for the whole rack, by team:TEAM/NAME, or by APP/NAME.
	Channels map[string]Channel `json:"channels,omitzero"`
	// Apps are created if they do not exist, and never deleted.
	Apps map[string]App `json:"apps,omitzero"`
}

// Settings is api.RackSettings, with a time as people write it.
type Settings struct {
	KeepReleases     int      `json:"keep_releases,omitempty"`
	KeepReleasesDays int      `json:"keep_releases_days,omitempty"`
	TrustedProxies   []string `json:"trusted_proxies,omitempty"`
	ProxySetsProto   bool     `json:"proxy_sets_proto,omitempty"`
	PublicHTTPS      int      `json:"public_https,omitempty"`
	KeepAlive        Span     `json:"keep_alive,omitempty"`
	// BucketLag is how long the servers collect a database's log before they upload it to the bucket as one file.
	BucketLag Span `json:"bucket_lag,omitempty"`
	// UserNamespaces is asked, default or required.
	UserNamespaces api.UserNamespaces `json:"user_namespaces,omitempty"`
	// Console is the name under which routers serve the console, below the domain of the rack.
	Console string `json:"console,omitempty"`
	// RegistryMirrors maps a registry, such as docker.io, to the mirror that builds ask first.
	RegistryMirrors map[string]string `json:"registry_mirrors,omitempty"`
}

// Pool is how a pool fills its nodes, and how it gets them.
type Pool struct {
	Strategy     api.Strategy `json:"strategy,omitempty"`
	Growth       *Growth      `json:"growth,omitempty"`
	TargetGroups []string     `json:"target_groups,omitempty"`
}

// Growth is pools.Growth, with the secret of a webhook.
type Growth struct {
	Provider string  `json:"provider"`
	Min      int     `json:"min,omitempty"`
	Max      int     `json:"max"`
	Headroom int     `json:"headroom,omitempty"`
	Program  string  `json:"program,omitempty"`
	URL      string  `json:"url,omitempty"`
	Secret   Secret  `json:"secret,omitempty"`
	Group    string  `json:"group,omitempty"`
	Idle     Span    `json:"idle,omitempty"`
	Price    float64 `json:"price,omitempty"`
}

// Queue has the limits of a queue of jobs.
type Queue struct {
	Tasks    int          `json:"tasks,omitempty"`
	CPU      api.MilliCPU `json:"cpu,omitempty"`
	Memory   Size         `json:"memory,omitempty"`
	PerNode  int          `json:"per_node,omitempty"`
	Priority int          `json:"priority,omitempty"`
}

// Team has the quota of a team, with the names of the flags of `slipway rack teams set`.
type Team struct {
	CPU        *api.MilliCPU  `json:"cpu,omitempty"`
	Memory     *Size          `json:"memory,omitempty"`
	Disk       *Size          `json:"disk,omitempty"`
	GPUs       *int           `json:"gpus,omitempty"`
	Apps       *int           `json:"apps,omitempty"`
	Previews   *int           `json:"previews,omitempty"`
	Priority   *int           `json:"priority,omitempty"`
	Series     *int           `json:"series,omitempty"`
	Pools      []api.PoolName `json:"pools,omitempty"`
	NFS        []string       `json:"nfs,omitempty"`
	Privileged bool           `json:"privileged,omitempty"`
}

// Logins says how people and CI jobs log in.
type Logins struct {
	Provider *Provider       `json:"provider,omitempty"`
	Rules    map[string]Rule `json:"rules,omitempty"`
}

// Provider is the OpenID Connect provider.
type Provider struct {
	api.LoginProvider
	ClientSecret Secret `json:"client_secret"`
}

// Rule is api.LoginRule without its name.
type Rule struct {
	Group   string         `json:"group,omitempty"`
	Domain  string         `json:"domain,omitempty"`
	Subject string         `json:"subject,omitempty"`
	Jobs    *api.JobRule   `json:"jobs,omitempty"`
	Role    string         `json:"role"`
	Apps    []api.AppName  `json:"apps,omitempty"`
	Teams   []api.TeamName `json:"teams,omitempty"`
}

// GitHost is api.GitHost with its token, or the key of its GitHub App.
type GitHost struct {
	Kind       api.GitKind `json:"kind,omitempty"`
	URL        string      `json:"url"`
	AppID      int64       `json:"app_id,omitempty"`
	Credential Secret      `json:"credential"`
	Allow      []string    `json:"allow,omitempty"`
	Poll       Span        `json:"poll,omitempty"`
	HookURL    string      `json:"hook_url,omitempty"`
	CA         string      `json:"ca,omitempty"`
}

// Channel is where messages go.
type Channel struct {
	Kind api.ChannelKind `json:"kind,omitempty"`
	URL  Secret          `json:"url"`
	// Secret signs the requests of a webhook.
	Secret      Secret `json:"secret,omitempty"`
	CA          string `json:"ca,omitempty"`
	Deployments bool   `json:"deployments,omitempty"`
}

// App has what is set for an app outside of its manifest.
type App struct {
	Team     *api.TeamName    `json:"team,omitempty"`
	Pipeline *Pipeline        `json:"pipeline,omitempty"`
	Git      *api.GitSettings `json:"git,omitempty"`
	Previews *Previews        `json:"previews,omitempty"`
}

// Pipeline has the gates of an app. A freeze is none of them.
type Pipeline struct {
	From      api.AppName    `json:"from,omitempty"`
	Automatic bool           `json:"automatic,omitempty"`
	Wait      Span           `json:"wait,omitempty"`
	Tests     []api.GateTest `json:"tests,omitempty"`
	Approval  bool           `json:"approval,omitempty"`
	Approvers []string       `json:"approvers,omitempty"`
}

// Previews is api.PreviewSettings with the variables.
type Previews struct {
	Max       int               `json:"max,omitempty"`
	Seed      string            `json:"seed,omitempty"`
	Mask      string            `json:"mask,omitempty"`
	Service   api.ServiceName   `json:"service,omitempty"`
	Drafts    bool              `json:"drafts,omitempty"`
	Label     string            `json:"label,omitempty"`
	Login     bool              `json:"login,omitempty"`
	Variables map[string]Secret `json:"variables,omitempty"`
	Forks     []string          `json:"forks,omitempty"`
}

// Action says what becomes of an object.
type Action string

// The actions.
const (
	Add    Action = "add"
	Change Action = "change"
	Remove Action = "remove"
	// Keep is for what the rack has and the file lacks, and that stays.
	Keep Action = "keep"
)

// Difference is how one object differs between a file and a rack.
type Difference struct {
	Action Action `json:"action"`
	// Path leads to the object in the file: "teams.shop".
	Path string `json:"path"`
	// Details have a line for each field, or say why it stays. They have no secrets.
	Details []string `json:"details,omitempty"`
	// Protected means that pruning leaves this difference as it is too.
	Protected bool `json:"protected,omitzero"`
}

// Plan is what a file changes.
type Plan struct {
	Differences []Difference `json:"differences"`
	// Digest stands for the differences.
	Digest string `json:"digest"`
	// Applied means that the rack has made changes.
	Applied bool `json:"applied"`
}

// Changes counts the differences that change the rack.
func (p *Plan) Changes() (n int) {
	for _, d := range p.Differences {
		if d.Action != Keep {
			n++
		}
	}
	return n
}

// ReasonSetting is the reason of an error about one object of a file. The object of the error is its path.
const ReasonSetting api.Reason = "setting"

// CheckVersion returns an error if this program cannot read a file.
func CheckVersion(version int) error {
	switch {
	case version > Version:
		return api.Errorf(api.CodeInvalid, "the file has version %d, and this version of slipway reads %d; upgrade it first",
			version, Version)
	case version < 1:
		return api.Errorf(api.CodeInvalid, "the file has no version; begin it with the line: version: %d", Version)
	}
	return nil
}
