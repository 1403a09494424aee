package view

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/buckets"
	"slipway/raftstore/certificates"
	"slipway/raftstore/drains"
	"slipway/raftstore/managed"
	"slipway/raftstore/nodes"
	"slipway/raftstore/passes"
	"slipway/raftstore/pools"
	"slipway/raftstore/processes"
	"slipway/raftstore/table"
	"slipway/raftstore/timers"
)

// View is one immutable state of the rack. Reading it never blocks and costs no copy; what its
// methods return is shared and must not be modified. Every iteration is in key order.
type View struct {
	index         uint64
	tx            uint64 // of the change that made it
	routesVersion uint64
	format        uint32
	lastEvent     uint64 // number of the last event that was kept
	rack          Rack
	// written has the sets of processesOf that this change owns. The reports in one entry of the log name the same
	// services again and again, and the table takes several times as long to search.
	written map[api.ServiceKey]*processSet

	apps         table.Table[*api.App]
	builds       table.Table[*api.Build]
	releases     table.Table[*release]
	deployments  table.Table[*api.Deployment]
	services     table.Table[*api.Service]
	processes    *processSet
	nodes        table.Table[*api.Node]
	pools        table.Table[*api.Pool]
	fleets       table.Table[*pools.Fleet]
	clouds       table.Table[*managed.Cloud] // one or none
	routes       table.Table[*appRoutes]
	hosts        table.Table[*Host] // by hostKey
	deletedApps  table.Table[*DeletedApp]
	tokens       table.Table[*Token]
	passes       table.Table[*passes.Pass]
	removed      table.Table[*nodes.Removal]
	servers      table.Table[*api.Server]
	authorities  table.Table[*Authority]
	holdings     table.Table[*Holding]
	registries   table.Table[*Registry]
	certificates table.Table[*certificates.Certificate]
	challenges   table.Table[*challenges]             // by host
	certifier    table.Table[*certificates.Certifier] // one or none
	dnsProviders table.Table[*certificates.DNSProvider]
	ticketKeys   table.Table[*certificates.TicketKeys] // one or none
	drains       table.Table[*drains.Drain]
	requests     table.Table[*Outcome]
	timers       table.Table[*timers.Timer]
	backups      table.Table[*api.Backup]          // by app/resource/id
	backupStore  table.Table[*buckets.BackupStore] // one or none
	leftovers    table.Table[*buckets.Leftover]    // keyed as backups
	volumes      table.Table[*api.VolumeRecord]    // by app/service/id
	audit        table.Table[*api.Event]           // of users; keyed by number, as history
	history      table.Table[*api.Event]

	// Indexes are derived, so snapshots do not contain them. String values are primary keys. Where a record is stored
	// together with its index, the index has the record itself: a look-up for each would take ten times as long.
	buildsOf      table.Table[*api.Build]      // app NUL inverted time, id
	buildsOpen    table.Table[string]          // id
	releasesOf    table.Table[*api.Release]    // app NUL inverted number
	deploymentsOf table.Table[*api.Deployment] // app NUL inverted time, id
	deploysOpen   table.Table[string]          // id
	processesOf   table.Table[*processSet]     // by app/service
	pending       *processSet                  // live ones without a node
	tallies       table.Table[*tally]          // app/service NUL release
	waiting       table.Table[string]          // services with a reason in Waiting
	agents        table.Table[string]          // services with a copy on each node
	nodeByID      table.Hashed[*api.Node]      // faster than nodes
	used          table.Hashed[*usage]         // by node, only nodes with live processes
	tokenByHash   table.Table[string]          // hash
	subnets       table.Table[string]          // by subnet
	timersDue     table.Table[string]          // not suspended, by due time
	backupsOpen   table.Table[string]          // being made or tried again
	restoresOpen  table.Table[string]          // volumes
	auditIndex    eventIndex
	historyIndex  eventIndex
	// subnetsFrom is where the search for a free subnet starts: all before it are taken.
	subnetsFrom netip.Prefix
}

type processSet = processes.Set[*api.Process]

// Assigned is what the node of a process has to do with it. It is replaced when that changes.
type Assigned = processes.Assigned

// appRoutes is the part of the route table that belongs to one app.
type appRoutes struct {
	Changed uint64      `json:"changed"` // version of the table that last changed it
	Routes  []api.Route `json:"routes,omitempty"`
}

// Outcome is the result of a write with a request ID.
type Outcome struct {
	At    time.Time  `json:"at"`
	Err   *api.Error `json:"err,omitempty"`
	Value string     `json:"value,omitempty"`
}

// Formats of the rack that change what a view says.
const (
	// FormatFirst is the format of a rack that was never raised.
	FormatFirst = 2
	// FormatHosts is the first format in which each host name has one owner. Before it, routers decide.
	FormatHosts = 3
	// FormatUndelete is the first format in which a deleted app can be restored. Before it, nodes remove the volumes of an
	// app with its processes.
	FormatUndelete = 3
	// FormatApart is the first format in which tokens follow apps instead of names, events are kept for each app, and
	// the addresses of a node are counted.
	FormatApart = 12
)

// New returns the view of an empty state.
func New() *View {
	return &View{format: FormatFirst, processes: &processSet{}, pending: &processSet{}}
}

// Index is the index of the last entry that the view contains.
func (v *View) Index() uint64 { return v.index }

// Rack returns the settings of the rack.
func (v *View) Rack() Rack { return v.rack }

// App returns an app.
func (v *View) App(name api.AppName) (*api.App, bool) { return v.apps.Get(string(name)) }

// Apps iterates over all apps.
func (v *View) Apps() iter.Seq[*api.App] { return v.apps.Values("") }

// AppNames returns the names of all apps.
func (v *View) AppNames() []string { return v.apps.Keys() }

// Build returns a build.
func (v *View) Build(id api.BuildID) (*api.Build, bool) { return v.builds.Get(string(id)) }

// Builds iterates over the builds of an app, newest first.
func (v *View) Builds(app api.AppName) iter.Seq[*api.Build] {
	return v.buildsOf.Values(string(app) + "\x00")
}

// BuildsOpen iterates over the builds that have not ended.
func (v *View) BuildsOpen() iter.Seq[*api.Build] { return table.Joined(v.buildsOpen, "", v.builds) }

// Release returns a release.
func (v *View) Release(id api.ReleaseID) (*api.Release, bool) {
	r, ok := v.releases.Get(string(id))
	if !ok {
		return nil, false
	}
	return &r.Release, true
}

// Releases iterates over the releases of an app, newest first.
func (v *View) Releases(app api.AppName) iter.Seq[*api.Release] {
	return v.releasesOf.Values(string(app) + "\x00")
}

// Spec returns a service as a release describes it.
func (v *View) Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool) {
	r, ok := v.Release(release)
	if !ok {
		return nil, false
	}
	for i := range r.Services {
		if r.Services[i].Name == service {
			return &r.Services[i], true
		}
	}
	return nil, false
}

// Deployment returns a deployment.
func (v *View) Deployment(id api.DeploymentID) (*api.Deployment, bool) {
	return v.deployments.Get(string(id))
}

// Deployments iterates over the deployments of an app, newest first.
func (v *View) Deployments(app api.AppName) iter.Seq[*api.Deployment] {
	return v.deploymentsOf.Values(string(app) + "\x00")
}

// DeploymentsOpen iterates over the deployments that have not ended.
func (v *View) DeploymentsOpen() iter.Seq[*api.Deployment] {
	return table.Joined(v.deploysOpen, "", v.deployments)
}

// Service returns the record of a service.
func (v *View) Service(k api.ServiceKey) (*api.Service, bool) {
	return v.services.Get(k.String())
}

// Services iterates over the services of an app.
func (v *View) Services(app api.AppName) iter.Seq[*api.Service] {
	return v.services.Values(string(app) + "/")
}

// AllServices iterates over the services of all apps.
func (v *View) AllServices() iter.Seq[*api.Service] { return v.services.Values("") }

// Process returns a process.
func (v *View) Process(id api.ProcessID) (*api.Process, bool) { return v.processes.Get(id) }

// none iterates over nothing.
func none[T any](func(T) bool) {}

// ProcessesOf iterates over the processes of a service, live and ended, of every kind.
func (v *View) ProcessesOf(k api.ServiceKey) iter.Seq[*api.Process] {
	if r, ok := v.processesOf.Get(k.String()); ok {
		return r.All()
	}
	return none
}

// ProcessesOfApp iterates over the processes of an app, live and ended.
func (v *View) ProcessesOfApp(app api.AppName) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for r := range v.processesOf.Values(string(app) + "/") {
			for p := range r.All() {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// LiveOf iterates over the live processes of a service, of every kind.
func (v *View) LiveOf(k api.ServiceKey) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range v.ProcessesOf(k) {
			if p.Live() && !yield(p) {
				return
			}
		}
	}
}

// HookRun returns the process that ran, or runs, a hook of a service in a deployment.
func (v *View) HookRun(d api.DeploymentID, k api.ServiceKey, hook api.Hook) (*api.Process, bool) {
	for p := range v.ProcessesOf(k) {
		if p.Run != nil && p.Run.Hook == hook && p.Run.Deployment == d {
			return p, true
		}
	}
	return nil, false
}

// WaitingServices iterates over the services with copies that could not be placed.
func (v *View) WaitingServices() iter.Seq[*api.Service] {
	return table.Joined(v.waiting, "", v.services)
}

// AgentServices iterates over the services that have a copy on each node.
func (v *View) AgentServices() iter.Seq[*api.Service] { return table.Joined(v.agents, "", v.services) }

// ProcessesOn iterates over the live processes of a node.
func (v *View) ProcessesOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for a := range v.AssignedTo(node) {
			if p, _ := v.Process(a.ID); !yield(p) {
				return
			}
		}
	}
}

// TransientOn iterates over the live processes of a node, except the copies of services that are meant to keep running.
// These are nearly all, and it does not read them.
func (v *View) TransientOn(node api.NodeID) iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for a := range v.AssignedTo(node) {
			if !a.Transient {
				continue
			}
			if p, _ := v.Process(a.ID); !yield(p) {
				return
			}
		}
	}
}

// AssignedTo iterates over the same processes as ProcessesOn, and is much faster.
func (v *View) AssignedTo(node api.NodeID) iter.Seq[*Assigned] {
	if u, ok := v.used.Get(string(node)); ok {
		return u.live.All()
	}
	return none
}

// LiveProcesses iterates over all live processes.
func (v *View) LiveProcesses() iter.Seq[*api.Process] {
	return func(yield func(*api.Process) bool) {
		for p := range v.Processes() { // those that ended are reaped before they are many
			if p.Live() && !yield(p) {
				return
			}
		}
	}
}

// Processes iterates over all processes, live and ended.
func (v *View) Processes() iter.Seq[*api.Process] { return v.processes.All() }

// Pending iterates over the live processes without a node.
func (v *View) Pending() iter.Seq[*api.Process] { return v.pending.All() }

// Node returns a node.
func (v *View) Node(id api.NodeID) (*api.Node, bool) { return v.nodeByID.Get(string(id)) }

// Nodes iterates over all nodes.
func (v *View) Nodes() iter.Seq[*api.Node] { return v.nodes.Values("") }

// Pool returns the settings of a pool, if an operator has set any.
func (v *View) Pool(name api.PoolName) (*api.Pool, bool) { return v.pools.Get(string(name)) }

// Pools iterates over the pools with settings.
func (v *View) Pools() iter.Seq[*api.Pool] { return v.pools.Values("") }

// Used returns the resources that the live processes of a node hold.
func (v *View) Used(node api.NodeID) api.Usage {
	if u, ok := v.used.Get(string(node)); ok {
		return u.Usage
	}
	return api.Usage{}
}

// Routes returns the routes of an app.
func (v *View) Routes(app api.AppName) []api.Route {
	if r, ok := v.routes.Get(string(app)); ok {
		return r.Routes
	}
	return nil
}

// RoutesChanged is the version of the table in which the routes of an app last changed. A router that serves this
// version or a later one has the current routes.
func (v *View) RoutesChanged(app api.AppName) uint64 {
	if r, ok := v.routes.Get(string(app)); ok {
		return r.Changed
	}
	return v.routesVersion
}

// RoutesVersion is the index of the last command that changed a route.
func (v *View) RoutesVersion() uint64 { return v.routesVersion }

// RouteTable joins the routes of all apps.
func (v *View) RouteTable() api.RouteTable {
	t := api.RouteTable{Version: v.routesVersion}
	for r := range v.routes.Values("") {
		t.Routes = append(t.Routes, r.Routes...)
	}
	v.certifyTable(&t)
	v.pauseTable(&t)
	return t
}

// Token returns a token.
func (v *View) Token(id string) (*Token, bool) { return v.tokens.Get(string(id)) }

// TokenByHash returns the token with the given hash of its secret.
func (v *View) TokenByHash(hash []byte) (*Token, bool) {
	id, ok := v.tokenByHash.Get(string(hash))
	if !ok {
		return nil, false
	}
	return v.Token(id)
}

// Pass returns a pass for the console by its ID. It may have expired, and its token may be gone.
func (v *View) Pass(id string) (*passes.Pass, bool) { return v.passes.Get(id) }

// Passes iterates over all passes.
func (v *View) Passes() iter.Seq[*passes.Pass] { return v.passes.Values("") }

// Tokens iterates over all tokens.
func (v *View) Tokens() iter.Seq[*Token] { return v.tokens.Values("") }

// Requests iterates over the remembered request IDs and when they were applied.
func (v *View) Requests() iter.Seq2[api.RequestID, time.Time] {
	return func(yield func(api.RequestID, time.Time) bool) {
		for k, o := range v.requests.All("") {
			if !yield(api.RequestID(k), o.At) {
				return
			}
		}
	}
}

// Outcome returns the result of a write with a request ID.
func (v *View) Outcome(id api.RequestID) (*Outcome, bool) { return v.requests.Get(string(id)) }

// Succeeded reports whether a write with a request ID was applied.
func (v *View) Succeeded(id api.RequestID) bool {
	o, known := v.Outcome(id)
	return known && o.Err == nil
}

// newestFirst is a key that sorts later times before earlier ones, and equal times by ID.
func newestFirst(app api.AppName, at time.Time, id string) string {
	var b strings.Builder
	b.WriteString(string(app))
	b.WriteByte(0)
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], ^uint64(at.UnixNano()))
	b.Write(n[:])
	b.WriteString(id)
	return b.String()
}
