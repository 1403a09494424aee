package state

import (
	"net/netip"
	"time"

	"slipway/api"
	"slipway/raftstore/state/processes"
	"slipway/raftstore/state/table"
)

// View is one immutable state of the rack. Reading it never blocks and costs no copy; what its
// methods return is shared and must not be modified. Every iteration is in key order.
type View struct {
	index         uint64
	tx            uint64 // of the change that made it
	routesVersion uint64
	format        uint32
	lastEvent     uint64 // number of the last event that was kept
	sequence      uint64 // see nextSequence
	rack          Rack
	// written has the sets of processesOf that this change owns. The reports in one entry of the log name the same
	// services again and again, and the table takes several times as long to search.
	written map[api.ServiceKey]*processSet

	apps         table.Table[*api.App]
	teams        table.Table[*api.Team]
	wasActive    table.Table[*bool] // by release, see noteActive
	builds       table.Table[*api.Build]
	releases     table.Table[*release]
	deployments  table.Table[*api.Deployment]
	proposals    table.Table[*Proposal] // by app/id
	services     table.Table[*api.Service]
	processes    *processSet
	nodes        table.Table[*api.Node]
	pools        table.Table[*api.Pool]
	fleets       table.Table[*Fleet]
	clouds       table.Table[*Cloud] // one or none
	routes       table.Table[*appRoutes]
	hosts        table.Table[*Host]        // by hostKey
	domains      table.Table[*AddedDomain] // by app/host
	deletedApps  table.Table[*DeletedApp]
	tokens       table.Table[*Token]
	passes       table.Table[*Pass]
	login        table.Table[*LoginProvider] // one or none
	loginRules   table.Table[*LoginRule]
	people       table.Table[*Person]    // by personKey
	devices      table.Table[*time.Time] // when device logins were approved, by pass
	removed      table.Table[*Removal]
	servers      table.Table[*api.Server]
	authorities  table.Table[*Authority]
	holdings     table.Table[*Holding]
	registries   table.Table[*Registry]
	certificates table.Table[*Certificate]
	challenges   table.Table[*challenges] // by host
	certifier    table.Table[*Certifier]  // one or none
	dnsProviders table.Table[*DNSProvider]
	dnsNames     table.Table[*api.DNSName]
	floating     table.Table[*api.FloatingAddress]
	ticketKeys   table.Table[*TicketKeys] // one or none
	drains       table.Table[*LogDrain]
	channels     table.Table[*Channel]     // by app/name
	incidents    table.Table[*Incident]    // by app/name/id
	outbox       table.Table[*api.Message] // by app/name/number
	silences     table.Table[*api.Silence] // by app/trouble
	firing       table.Table[*Firing]      // by app/alert
	requests     table.Table[*Outcome]
	timers       table.Table[*Timer]
	jobs         table.Table[*Job]
	queues       table.Table[*api.Queue]
	backups      table.Table[*api.Backup]       // by app/resource/id
	backupStore  table.Table[*BackupStore]      // one or none
	recovery     table.Table[*Recovery]         // one or none
	leftovers    table.Table[*Leftover]         // keyed as backups
	volumes      table.Table[*api.VolumeRecord] // by app/service/id
	shared       table.Table[*Shared]           // by team/reference
	clones       table.Table[*Clone]            // by ID
	audit        table.Table[*api.Event]        // of users; keyed by number, as history
	history      table.Table[*api.Event]

	gitHosts       table.Table[*GitHost]
	gitConnections table.Table[*GitConnection] // by app
	gitRuns        table.Table[*api.GitRun]    // by app/inverted number
	pulls          table.Table[*Pull]          // by app/number

	// Indexes are derived, so snapshots do not contain them. String values are primary keys. Where a record is stored
	// together with its index, the index has the record itself: a look-up for each would take ten times as long.
	appsOf        table.Table[string]          // team/app
	buildsOf      table.Table[*api.Build]      // see newestFirst
	buildsOpen    table.Table[string]          // id
	releasesOf    table.Table[*api.Release]    // app NUL inverted number
	deploymentsOf table.Table[*api.Deployment] // see newestFirst
	deploysOpen   table.Table[string]          // id
	proposalsOpen table.Table[string]          // that wait
	automatic     table.Table[string]          // apps with an automatic pipeline
	deleting      table.Table[string]          // the apps that are being deleted
	processesOf   table.Table[*processSet]     // by app/service
	pending       *processSet                  // live ones without a node
	displaced     *processSet                  // see Displaced
	tallies       table.Table[*tally]          // app/service NUL release
	waiting       table.Table[string]          // services with a reason in Waiting
	agents        table.Table[string]          // services with a copy on each node
	nodeByID      table.Hashed[*api.Node]      // faster than nodes
	used          table.Hashed[*usage]         // by node, only nodes with live processes
	tokenByHash   table.Table[string]          // hash
	subnets       table.Table[string]          // by subnet
	timersDue     table.Table[string]          // not suspended, by due time
	jobsOf        table.Table[string]          // see newestFirst
	jobsOpen      table.Table[string]          // sequence, time, id
	jobsAfter     table.Table[string]          // the job that it waits for, id
	jobKeys       table.Table[string]          // app/key
	backupsOpen   table.Table[string]          // being made or tried again
	restoresOpen  table.Table[string]          // volumes
	volumesBusy   table.Table[string]          // whose files are being backed up, restored or moved
	unsettled     table.Table[string]          // volumes with an Unsettled operation
	passwords     table.Table[string]          // volumes
	// subnetsFrom is where the search for a free subnet starts: all before it are taken.
	subnetsFrom netip.Prefix
}

// Assigned is what the node of a process has to do with it. It is replaced when that changes.
type Assigned = processes.Assigned

// newView returns the view of an empty state.
func newView() *View {
	return &View{format: startingFormat, processes: &processSet{}, pending: &processSet{}, displaced: &processSet{}}
}

// Index is the index of the last entry that the view contains.
func (v *View) Index() uint64 { return v.index }

// Stamp stands for the processes of a service. If two views have equal stamps for it, they have the same processes.
type Stamp struct{ set *processSet }

// StampOf returns the stamp of a service, without reading its processes.
func (v *View) StampOf(k api.ServiceKey) Stamp {
	set, _ := table.Get(v.processesOf, k.String())
	return Stamp{set}
}
