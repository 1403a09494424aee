package api

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// ServiceSpec is one service as the manifest describes it, with all defaults filled in. Values that may be secret
// (environment, command) are in ServiceSecrets instead.
type ServiceSpec struct {
	Name ServiceName `json:"name"`
	// Build is nil for a service that runs an existing image.
	Build *BuildSpec `json:"build,omitempty"`
	Image string     `json:"image,omitempty"`
	// PullLogins are the logins for fetching Image. Only the services of a build have them.
	PullLogins []PullLogin `json:"pull_logins,omitzero" since:"12"`

	// OwnEntrypoint replaces the ENTRYPOINT of the image by the command for MomentEntrypoint, which may be empty.
	OwnEntrypoint bool `json:"own_entrypoint,omitzero" since:"12"`
	// WorkDir, User ("name" or "name:group", or numbers) and StopSignal (see ParseSignal) replace those of the image.
	WorkDir    string `json:"workdir,omitzero" since:"12"`
	User       string `json:"user,omitzero" since:"12"`
	StopSignal string `json:"stop_signal,omitzero" since:"12"`
	// TTY gives each copy a terminal, whose input stays open.
	TTY bool `json:"tty,omitzero" since:"12"`
	// Ulimits are sorted by name. Sysctls are settings of the container's own namespaces, see OwnSysctl.
	Ulimits []Ulimit          `json:"ulimits,omitzero" since:"12"`
	Sysctls map[string]string `json:"sysctls,omitzero" since:"12"`

	// Port is the main port, to which the router sends requests; 0 for none.
	Port Port `json:"port,omitzero"`
	// Ports are additional ports of the process, reachable inside the rack.
	Ports []Port `json:"ports,omitempty"`

	Domains []string `json:"domains,omitempty"`
	// Paths are the entries under domain that have a path. Domains has only whole hosts.
	Paths []HostPath `json:"paths,omitzero" since:"12"`
	// Redirects are host names whose requests the router sends to other host names.
	Redirects []Redirect `json:"redirects,omitempty" since:"6"`
	Internal  bool       `json:"internal,omitempty"`
	Sticky    bool       `json:"sticky,omitempty"`
	// Timeout limits the wait for the start of a response from the process, and every pause in it.
	Timeout time.Duration `json:"timeout"`
	// WebSocketTimeout is the idle timeout of WebSockets, other upgraded connections and gRPC streams. 0 means an
	// hour, or Timeout if that is longer.
	WebSocketTimeout time.Duration `json:"websocket_timeout,omitempty" since:"4"`
	// Redirect redirects plain HTTP to HTTPS.
	Redirect  bool     `json:"redirect"`
	Whitelist []string `json:"whitelist,omitempty"` // CIDRs; empty allows all
	// Denylist has the networks whose clients are refused, even if Whitelist allows them.
	Denylist []string `json:"denylist,omitzero" since:"15"`
	// Certificate is the ID of the imported certificate for the domains; "" lets the routers choose. CertificateLife is
	// how long those that the rack requests should be valid; 0 leaves it to their CA.
	Certificate     string        `json:"certificate,omitempty" since:"6"`
	CertificateLife time.Duration `json:"certificate_life,omitempty" since:"6"`

	Health   Health `json:"health"`
	Liveness *Probe `json:"liveness,omitempty"`
	Startup  *Probe `json:"startup,omitempty"`

	// Drain limits how long requests in flight may continue after the router stops sending new ones.
	Drain time.Duration `json:"drain"`
	// Grace is the time between the stop signal and SIGKILL.
	Grace time.Duration `json:"grace"`
	// Minimum and Maximum limit the number of copies during a rollout, in percent of the count.
	Minimum int `json:"minimum"`
	Maximum int `json:"maximum"`
	// Canary moves the clients share by share; nil replaces the copies only.
	Canary *Canary `json:"canary,omitempty" since:"6"`
	// Overlap lets several copies write to the same volumes, and the only copy start beside the one that it replaces.
	Overlap bool `json:"overlap,omitzero" since:"12"`
	// Watch is how long a new copy must run before it is ready; 0 means the default, see Watched.
	Watch time.Duration `json:"watch,omitzero" since:"12"`
	// ProgressDeadline is how long a deployment waits for its next ready copy; 0 means ProgressDeadlineDefault.
	// CrashRestartLimit is how many crashed copies a deployment replaces before it fails; 0 means the default.
	ProgressDeadline  time.Duration `json:"progress_deadline,omitzero" since:"12"`
	CrashRestartLimit int           `json:"crash_restart_limit,omitzero" since:"12"`
	// DependsOn is what it waits for before it starts.
	DependsOn []Dependency `json:"depends_on,omitzero" since:"12"`
	// Once means that it has no copies, and runs to its end in each deployment, see HookOnce.
	Once bool `json:"once,omitzero" since:"12"`
	// Docker means that its processes find what Docker gives them, and says what becomes of one that ends.
	Docker Restart `json:"docker,omitzero" since:"13"`
	// Batch means that it has no copies, and runs only as the tasks of jobs.
	Batch bool `json:"batch,omitzero" since:"12"`

	// Aliases are more names under which the services of its app reach it.
	Aliases []string `json:"aliases,omitzero" since:"12"`
	// Hosts are lines of /etc/hosts: addresses by name. Hostname is "" for the ID of the process.
	Hosts    map[string]string `json:"hosts,omitzero" since:"12"`
	Hostname string            `json:"hostname,omitzero" since:"12"`
	DNS      *DNSConfig        `json:"dns,omitzero" since:"12"`
	// Closed means that no other apps may call it than those in Allow, which is sorted.
	Closed bool      `json:"closed,omitzero" since:"12"`
	Allow  []AppName `json:"allow,omitzero" since:"12"`
	// Networks, which are sorted, limit which services of its app it connects with: those that share one, or have none.
	// Isolated means that it connects neither with other apps nor with the internet.
	Networks []string `json:"networks,omitzero" since:"16"`
	Isolated bool     `json:"isolated,omitzero" since:"16"`
	// Links are the services whose URL it gets as a variable.
	Links []ServiceLink `json:"links,omitzero" since:"12"`

	Scale Scale `json:"scale"`
	// Agent runs one copy on every eligible node instead of Scale.Count copies.
	Agent bool `json:"agent,omitempty"`
	// NoLease prefers availability: a singleton is replaced as soon as its node is silent, and may then run twice.
	NoLease bool `json:"no_lease,omitzero" since:"14"`
	// Singleton services never have two copies at once.
	Singleton  bool            `json:"singleton,omitempty"`
	Init       bool            `json:"init,omitempty"`
	Privileged bool            `json:"privileged,omitempty"`
	Security   SecurityContext `json:"security,omitzero"`

	Volumes   []Volume `json:"volumes,omitempty"`
	Resources []string `json:"resources,omitempty"`
	// Environment lists the names of the variables that the service receives, sorted.
	Environment []string          `json:"environment,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`

	// VolumeHome is the service under whose name its volumes are kept; "" for its own. Services that share a volume have
	// the same Home. The rack sets it when it makes a release, and it stays when that service is removed.
	VolumeHome ServiceName `json:"volume_home,omitzero" since:"12"`
	// RenamedFrom is the former name of the service or resource, as its manifest states it.
	RenamedFrom string `json:"renamed_from,omitzero" since:"14"`
	// StoredAs is the first name of a renamed service, to which its volumes still belong. The rack sets it.
	StoredAs ServiceName `json:"stored_as,omitzero" since:"14"`
	// RenamedTo is the manifest's name for a renamed resource, whose service keeps its first Name.
	RenamedTo ResourceName `json:"renamed_to,omitzero" since:"14"`
	// RenamedLinks has the services of the renamed resources among Resources.
	RenamedLinks map[ResourceName]ServiceName `json:"renamed_links,omitzero" since:"14"`

	// Devices are reserved for each copy alone, such as GPUs.
	Devices []DeviceAsk `json:"devices,omitempty"`
	// HostPorts are ports of the node that are mapped to ports of each copy.
	HostPorts []HostPort `json:"host_ports,omitempty"`
	// HostPortAccess restricts who may connect to host ports. A port without an entry is open to all.
	HostPortAccess []PortAccess `json:"host_port_access,omitempty" since:"16"`

	Pool        PoolName     `json:"pool,omitempty"` // "" is the default pool
	Constraints []Constraint `json:"constraints,omitempty"`
	Affinities  []Affinity   `json:"affinities,omitempty"`
	Spreads     []Spread     `json:"spreads,omitempty"`
	// Priority orders services when capacity is short; higher wins. Default 50.
	Priority int `json:"priority"`

	// Resource is the type of this backing service, such as "postgres"; "" for a service of the manifest.
	Resource string `json:"resource,omitempty" since:"3"`
	// OwnLogin means that the manifest says how to log in to this resource.
	OwnLogin bool `json:"own_login,omitzero" since:"12"`
	// Copies is how many copies a database has, with its primary; 0 means one, without standbys.
	Copies int `json:"copies,omitzero" since:"12"`
	// Strict means that its primary acknowledges no commit without a standby.
	Strict bool `json:"strict,omitzero" since:"13"`
	// PoolerOf is the service of the database whose connections it pools; "" for any other.
	PoolerOf ServiceName `json:"pooler_of,omitzero" since:"13"`
	// Hooks are the points of a deployment at which the service runs a command once.
	Hooks []Hook `json:"hooks,omitempty" since:"3"`
	// Rehearse gives each deployment of a new build a rehearsal.
	Rehearse bool `json:"rehearse,omitzero" since:"12"`
	// Backups is how many backups of a resource, or of the volumes of a service, are kept; 0 means BackupsDefault, and a
	// negative number turns backups off.
	Backups int `json:"backups,omitempty" since:"4"`
	// BackupSchedule is when backups begin, as a schedule of cron in UTC; "" is once a night.
	BackupSchedule string `json:"backup_schedule,omitzero" since:"12"`
	// RestoreAfter is how long the rack waits for a lost node before it restores the newest backup on another one; 0
	// means that it waits for a person.
	RestoreAfter time.Duration `json:"restore_after,omitzero" since:"14"`
	// History is how many days a database can go back; 0 means HistoryDefault, and a negative number none.
	History int `json:"history,omitzero" since:"12"`
	// Platforms are the platforms of the release's image, in the format of Image.Platforms.
	Platforms string `json:"platforms,omitempty" since:"4"`
	// Files are configs of the manifest, and secrets, that each process gets as files.
	Files []File `json:"files,omitempty" since:"5"`
	// Mounts are directories that the rack does not keep, in addition to Volumes.
	Mounts []Mount `json:"mounts,omitempty" since:"5"`
	// InitContainer prepares each copy before it starts; nil for none.
	InitContainer *InitContainer `json:"init_container,omitempty" since:"5"`
	// Moments are the points in its life at which a copy runs a command in addition to the main one: MomentPostStart
	// and MomentPreStop. Other fields tell of the others.
	Moments []Moment `json:"moments,omitempty" since:"5"`
	// Balancers are the ports of the rack that lead to the service.
	Balancers []Balancer `json:"balancers,omitempty" since:"6"`
	// HTTP is what routers do with its requests; nil for nothing.
	HTTP *HTTP `json:"http,omitempty" since:"6"`
	// Metrics is where each copy has metrics of its own, in the text format of Prometheus; nil for nowhere.
	Metrics *MetricsPage `json:"metrics,omitempty" since:"7"`
}

// MetricsPage is where a process answers with its metrics.
type MetricsPage struct {
	Port int    `json:"port,omitempty" since:"7"`
	Path string `json:"path,omitempty" since:"7"`
}

// Routed reports whether the service receives requests through the router.
func (s *ServiceSpec) Routed() bool { return s.Port.Number != 0 && !s.Internal && !s.Agent }

// Database returns the type of a resource whose backups are dumps; "" for a service, and for a bucket, whose files are
// backed up like those of any volume.
func (s *ServiceSpec) Database() string {
	if s.Resource == TypeBucket {
		return ""
	}
	return s.Resource
}

// Reached reports whether the service receives requests or connections through the router.
func (s *ServiceSpec) Reached() bool { return s.Routed() || len(s.Balancers) > 0 }

// Stateful reports whether each copy has its own volumes.
func (s *ServiceSpec) Stateful() bool {
	return slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.PerCopy })
}

// BuildSpec says how to build an image.
type BuildSpec struct {
	Path       string   `json:"path"`       // below the source root; "." is the root
	Dockerfile string   `json:"dockerfile"` // below Path
	Args       []string `json:"args,omitempty"`
	Target     string   `json:"target,omitempty"`
	// Images are built first.
	Images []BaseImage `json:"images,omitempty" since:"12"`
}

// BaseImage is the image of a service, as the build of another one uses it.
type BaseImage struct {
	Name    string      `json:"name,omitzero" since:"12"` // in the Dockerfile
	Service ServiceName `json:"service,omitzero" since:"12"`
}

// Scheme is the protocol that a port speaks.
type Scheme string

// The schemes of a port.
const (
	SchemeHTTP  Scheme = "http"
	SchemeHTTPS Scheme = "https"
	SchemeGRPC  Scheme = "grpc"
	SchemeTCP   Scheme = "tcp"
	SchemeUDP   Scheme = "udp"
)

// Port is a port that a process listens on.
type Port struct {
	Number int    `json:"number"` // 1–65535; 0 means no port
	Scheme Scheme `json:"scheme"`
}

// Health is the check that a process must pass before it receives traffic.
type Health struct {
	// Disabled treats every running process as healthy.
	Disabled bool `json:"disabled,omitempty"`
	// TCP probes only open a connection.
	TCP  bool   `json:"tcp,omitempty"`
	Path string `json:"path,omitempty"`
	// Port overrides the service's port; 0 means no override.
	Port int `json:"port,omitempty"`
	// Ports means that a process is healthy only after each TCP port in ServiceSpec.Ports has accepted a connection.
	Ports bool `json:"ports,omitzero" since:"12"`
	// Host is the host name that HTTP and gRPC probes send; "" means the address of the process.
	Host     string        `json:"host,omitempty" since:"4"`
	Grace    time.Duration `json:"grace"`    // failures before this age do not count
	Interval time.Duration `json:"interval"` // between two probes
	Timeout  time.Duration `json:"timeout"`  // of one probe
	// Retries is how many failures in a row make a process unhealthy; 0 means those of the image, or RetriesDefault.
	Retries int `json:"retries,omitzero" since:"12"`
	// Command runs the command for MomentHealth in the container, instead of a probe over the network.
	Command bool `json:"command,omitzero" since:"12"`
	// Image runs the HEALTHCHECK of the image instead, if it has one. Its times apply, unless Overrides has them.
	Image     bool       `json:"image,omitzero" since:"12"`
	Overrides CheckTimes `json:"overrides,omitzero" since:"12"`
}

// Probe is a liveness or startup check.
type Probe struct {
	Path             string        `json:"path,omitempty"`
	TCP              bool          `json:"tcp,omitempty"`
	Port             int           `json:"port,omitempty"` // 0 keeps the service's port
	Grace            time.Duration `json:"grace"`
	Interval         time.Duration `json:"interval"`
	Timeout          time.Duration `json:"timeout"`
	SuccessThreshold int           `json:"success_threshold"`
	FailureThreshold int           `json:"failure_threshold"`
	// Command runs the command for MomentLiveness or MomentStartup in the container, instead of a probe over the network.
	Command bool `json:"command,omitzero" since:"12"`
}

// Scale is how many copies run and what each one reserves.
type Scale struct {
	Count int `json:"count"` // = Min, or 1 if that is 0 because of Idle; autoscaling changes it
	Min   int `json:"min"`
	Max   int `json:"max"`
	// Ask is what the scheduler reserves for one copy.
	Ask Amount `json:"ask"`
	// Defaults says which parts of Ask nobody wrote. The rack sets it in releases.
	Defaults Defaults `json:"defaults,omitzero" since:"14"`
	// CPULimit limits processor time; 0 means no limit. MemoryLimit limits memory; 0 means Ask.Memory.
	CPULimit    MilliCPU `json:"cpu_limit,omitempty"`
	MemoryLimit Bytes    `json:"memory_limit,omitempty"`
	// Idle is after how long without use the last copy stops, until a request waits for one; 0 for never.
	Idle time.Duration `json:"idle,omitempty" since:"7"`
	// Targets control autoscaling between Min and Max; nil turns it off.
	Targets *ScaleTargets `json:"targets,omitempty" since:"4"`
	// Stopped means that there is no copy, whatever users and the load ask for: the app is stopped, or a database of it
	// moves.
	Stopped bool `json:"stopped,omitempty" since:"10"`
}

// ScaleTargets are the target utilisations for autoscaling, in percent of what a copy reserves; 0 sets no target.
type ScaleTargets struct {
	CPU    int `json:"cpu,omitempty" since:"4"`
	Memory int `json:"memory,omitempty" since:"4"`
	// Requests is how many requests a minute a copy should get.
	Requests int `json:"requests,omitempty" since:"6"`
	// Queries are targets for what queries about metrics return, such as the length of a queue; nil for none.
	Queries *[]ScaleQuery `json:"queries,omitempty" since:"7"`
	// Latency is how long 95 % of the requests may take, in milliseconds.
	Latency int `json:"latency,omitempty" since:"10"`
	// Cooldown slows autoscaling down, or speeds it up; nil means no wait to add copies, and CooldownDefault.
	Cooldown *Cooldown `json:"cooldown,omitzero" since:"12"`
}

// CooldownDefault is the default of Cooldown.Down.
const CooldownDefault = 5 * time.Minute

// Cooldown is how long autoscaling waits.
type Cooldown struct {
	// Up is the least time from adding copies to adding more.
	Up time.Duration `json:"up,omitzero" since:"12"`
	// Down is how long fewer copies must have been enough before some are removed.
	Down time.Duration `json:"down,omitzero" since:"12"`
}

// ScaleQuery is a query in PromQL, and how much of its result a copy should have.
type ScaleQuery struct {
	Query string  `json:"query,omitempty" since:"7"`
	Value float64 `json:"value,omitempty" since:"7"`
}

// SecurityContext restricts what a process may do.
type SecurityContext struct {
	RunAsUser        *int64   `json:"run_as_user,omitempty"`
	RunAsGroup       *int64   `json:"run_as_group,omitempty"`
	RunAsNonRoot     bool     `json:"run_as_non_root,omitempty"`
	ReadOnlyRootFS   bool     `json:"read_only_root_fs,omitempty"`
	CapabilitiesDrop []string `json:"capabilities_drop,omitempty"`
	CapabilitiesAdd  []string `json:"capabilities_add,omitempty"`
	// DisableHostUsers says whether it runs in a user namespace; nil leaves that to the rack.
	DisableHostUsers *bool `json:"disable_host_users,omitempty" since:"13"`
	// AllowPrivilegeEscalation lets setuid programs such as sudo work. Allow32Bit permits 32-bit system calls.
	AllowPrivilegeEscalation bool `json:"allow_privilege_escalation,omitzero" since:"14"`
	Allow32Bit               bool `json:"allow_32_bit,omitzero" since:"14"`
}

// Volume is a directory that outlives the process.
type Volume struct {
	// Name identifies a directory that the rack manages, unique in app and service. It is empty if Host is set.
	Name string `json:"name,omitempty"`
	// Host is one of the few host paths that may be mounted.
	Host string `json:"host,omitempty"`
	// Path is the mount path in the container.
	Path string `json:"path"`
	// ReadOnly volumes cannot be written to. Volumes with Host are always read-only.
	ReadOnly bool `json:"read_only,omitempty"`
	// Memory volumes start empty and live in memory. Size limits them; of a volume that is kept, it is the storage.
	Memory bool  `json:"memory,omitempty"`
	Size   Bytes `json:"size,omitempty"`
	// PerCopy gives each slot its own directory, which a replacement in that slot gets again.
	PerCopy bool `json:"per_copy,omitempty" since:"5"`
	// Shared means that the manifest declares it at the top: all services that name it get the same directory. Sub is
	// the directory in it that is mounted; "" for all of it.
	Shared bool   `json:"shared,omitzero" since:"12"`
	Sub    string `json:"sub,omitzero" since:"12"`
	// Owner is its service, if it is not shared and the home of that service is another one.
	Owner ServiceName `json:"owner,omitzero" since:"12"`
	// Seed is the digest of the image with the files that it starts with, as in File.Image; "" for none.
	Seed string `json:"seed,omitzero" since:"13"`
	// RenamedFrom is its former name, as the manifest states it. In a release, Name is the first name of a renamed
	// volume, and RenamedTo is the manifest's name for it.
	RenamedFrom string `json:"renamed_from,omitzero" since:"14"`
	RenamedTo   string `json:"renamed_to,omitzero" since:"14"`
	// Sync is the path in the volume that receives Seed, and every later change of it; "." is the whole volume. If it
	// is empty, only a new volume gets the files.
	Sync string `json:"sync,omitzero" since:"14"`
	// AnyUser lets every user write to a new volume, if the image has neither files nor another owner than root there.
	AnyUser bool `json:"any_user,omitzero" since:"15"`
	// FromImage means that the manifest does not list it: the rack has added it for a VOLUME of the image.
	// Inherited means that the VOLUME is not in the app's own Dockerfile, so the service may never use it.
	FromImage bool `json:"from_image,omitzero" since:"16"`
	Inherited bool `json:"inherited,omitzero" since:"16"`
}

// Kept reports whether the contents of the volume survive the process.
func (v *Volume) Kept() bool { return v.Name != "" && !v.Memory }

// Directory returns the directory of the volume for a copy, relative to the directory of its home.
func (v *Volume) Directory(slot int) string {
	if v.PerCopy {
		return fmt.Sprintf("%s@%d", v.Name, slot) // names contain no @
	}
	if v.Owner != "" {
		return v.Name + "+" + string(v.Owner) // and no +
	}
	return v.Name
}

// Constraint must hold on every node that a copy is placed on.
type Constraint struct {
	Attribute string `json:"attribute"` // "node.label.zone", "node.arch", …
	// Operator is one of Operators. distinct_property allows at most Value copies of a release per value of the
	// attribute, 1 if Value is empty. distinct_hosts has no attribute and puts copies on different nodes.
	Operator string `json:"operator"`
	Value    string `json:"value,omitempty"`
}

// Affinity prefers nodes, or avoids them if the weight is negative.
type Affinity struct {
	Attribute string `json:"attribute"`
	Operator  string `json:"operator"`
	Value     string `json:"value,omitempty"`
	Weight    int    `json:"weight"` // -100 … 100
}

// Spread distributes copies over the values of an attribute.
type Spread struct {
	Attribute string `json:"attribute"`
	Weight    int    `json:"weight"` // 1 … 100
	// Targets gives the percentage of copies per value; empty spreads evenly.
	Targets map[string]int `json:"targets,omitempty"`
}

// Service is the current target of a service: how many copies of each release should be alive. The rollout writes
// Want, and the scheduler makes the processes match it.
type Service struct {
	Key ServiceKey `json:"key"`
	// Want lists how many copies of which release should be alive, newest release first.
	Want []Want `json:"want"`
	// Override replaces the manifest's scale until it is reset; nil for none.
	Override *ScaleOverride `json:"override,omitempty"`
	// Waiting says why wanted copies are not placed; empty if all are.
	Waiting string `json:"waiting,omitempty"`
	// Reason is that of Waiting, if a decision depends on it.
	Reason Reason `json:"reason,omitzero" since:"13"`
	// RestartAt is when a restart was last requested. Processes created before it are replaced.
	RestartAt time.Time `json:"restart_at,omitzero"`
	// Done means that its copy has done its work, see ServiceSpec.MayEnd. A deployment or a restart takes that back.
	Done bool `json:"done,omitzero" since:"13"`
	// Seen has what nodes have noticed about its copies, and the manifest does not say. It is never changed in place.
	Seen map[ProcessID]*Seen `json:"seen,omitempty" since:"13"`
	// Measured is how much memory its processes use, if their memory size is a default.
	Measured MemoryUse `json:"measured,omitzero" since:"14"`
	// Auto is the last count that autoscaling asked for; nil if it never did.
	Auto *AutoCount `json:"auto,omitempty" since:"4"`
	// Certificate is the ID of the certificate that somebody chose for the domains; "" leaves it to the manifest.
	Certificate string `json:"certificate,omitempty" since:"7"`
	// SharesVolumes means that somebody has allowed several copies to write to the same volumes.
	SharesVolumes bool `json:"shares_volumes,omitzero" since:"16"`
	// Inherited is what its copies have reported about their inherited volumes. Once used, they stay so.
	Inherited VolumeUse `json:"inherited,omitzero" since:"16"`
	// Discardable are the paths outside its volumes whose files somebody has agreed to lose when a copy stops.
	Discardable []string `json:"discardable,omitempty" since:"16"`
}

// AutoCount is a count that autoscaling asked for.
type AutoCount struct {
	Count  int       `json:"count"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	// Quota says why Count is lower than what the load requires; "" if it is not.
	Quota string `json:"quota,omitzero" since:"12"`
}

// Scaled returns the current scale: the manifest's, with the count from autoscaling, unless a user has set an
// override.
func (s *Service) Scaled(manifest Scale) Scale {
	if manifest.Stopped || s.Done {
		manifest.Count = 0
		return manifest
	}
	if s.Auto != nil && manifest.Autoscaled() {
		limits := s.Override.limit(manifest)
		manifest.Count = min(max(s.Auto.Count, limits.Min), limits.Max)
	}
	return s.Override.Apply(manifest)
}

// Want is how many copies of one release of a service should be alive.
type Want struct {
	Release ReleaseID `json:"release"`
	Count   int       `json:"count"`
}

// ScaleOverride is the scale that `slipway scale` sets; zero parts keep the manifest's value.
type ScaleOverride struct {
	Count  *int      `json:"count,omitempty"`
	CPU    MilliCPU  `json:"cpu,omitempty"`
	Memory Bytes     `json:"memory,omitempty"`
	Author string    `json:"author"`
	At     time.Time `json:"at"`
	// Min and Max replace the limits of autoscaling. They have no effect while Count is set.
	Min *int `json:"min,omitzero" since:"12"`
	Max *int `json:"max,omitzero" since:"12"`
}

// Over returns the override with its missing parts taken from an earlier one; either may be nil. New limits end an
// earlier count, so that autoscaling goes on.
func (o *ScaleOverride) Over(earlier *ScaleOverride) *ScaleOverride {
	if o == nil || earlier == nil {
		return o
	}
	next := *o
	if next.Min == nil && next.Max == nil {
		next.Count = cmp.Or(next.Count, earlier.Count)
	}
	next.Min, next.Max = cmp.Or(next.Min, earlier.Min), cmp.Or(next.Max, earlier.Max)
	next.CPU, next.Memory = cmp.Or(next.CPU, earlier.CPU), cmp.Or(next.Memory, earlier.Memory)
	return &next
}

// Apply returns the scale with the override applied.
func (o *ScaleOverride) Apply(s Scale) Scale {
	if o == nil {
		return s
	}
	s = o.limit(s)
	if o.Count != nil {
		s.Count = *o.Count
	}
	if o.CPU > 0 {
		s.Ask.CPU = o.CPU
	}
	if o.Memory > 0 {
		s.Ask.Memory, s.MemoryLimit = o.Memory, 0
	}
	return s
}
