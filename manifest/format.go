package manifest

// Each of these is the first format of a rack with what its comment says. Servers and nodes that read only an older
// one would reject or ignore it.
const (
	formatAutoscaling = 4  // the scale of a service follows its load
	formatFiles       = 5  // processes get files and directories, and run commands beside the main one
	formatBalancers   = 6  // balancers, canaries, http, log drains and the choice of certificates
	formatSleep       = 7  // a service can scale to zero, by queries, and have metrics of its own
	formatWatch       = 12 // overlap, watch, health.ports, rehearse, and how containers start and are checked
	formatOrder       = 12 // shared volumes, an order of start, and more names
	formatPaths       = 12 // domains have paths, and routers set headers and ask other servers about requests
	formatStandbys    = 12 // databases have standbys
	formatAlerts      = 12 // the leader asks the alerts of apps
	formatPlaces      = 13 // the rack runs buckets, mailboxes, MongoDB and the types of AWS
	formatDocker      = 13 // services run as under Docker, volumes start with files, and the rack tries updates
	formatSickness    = 13 // databases are strict, have poolers, and an app that is no superuser
	formatUsers       = 13 // processes have user namespaces
	formatAllowances  = 14 // services can allow setuid and 32-bit programs
	formatValues      = 12 // generate, variables that the rack fills, configs of the source, and logins of resources
	formatSync        = 14 // volumes receive the changes of a config
	formatBackups     = 14 // files and caches have frequent backups and automatic restores
	formatRenames     = 14 // data follows a renamed resource, service or volume
	formatDenylist    = 15 // routers refuse the clients on a denylist
	formatNoRoutes    = 15 // routers can be kept from recording paths
	formatLostAfter   = 15 // a job says how long to wait for a silent node
	formatClaims      = 15 // awsEfs, claims and the like become volumes, and init containers mount volumes
	formatDefaults    = 15 // resources keep their default images, so new ones can get others
)

// unsupported is what the format of a rack does not support yet.
type unsupported struct {
	allowances bool

	alerts, autoscaling, docker, files, balancers, order, places, sickness, sleep, standbys, users, values, watch bool

	renames, frequentBackups, cloudVolumes, newDefaults bool
}

// unsupported combines Format with the deprecated options.
func (o Options) unsupported() unsupported {
	before := func(format uint32) bool { return o.Format != 0 && o.Format < format }
	return unsupported{
		alerts:      before(formatAlerts),
		allowances:  before(formatAllowances),
		autoscaling: before(formatAutoscaling) || o.Steady,
		docker:      before(formatDocker),
		files:       before(formatFiles) || o.Plain,
		balancers:   before(formatBalancers) || o.Inward,
		order:       before(formatOrder),
		places:      before(formatPlaces),
		sickness:    before(formatSickness),
		sleep:       before(formatSleep) || o.Awake,
		standbys:    before(formatStandbys),
		users:       before(formatUsers),
		values:      before(formatValues),
		watch:       before(formatWatch),

		renames:         before(formatRenames),
		frequentBackups: before(formatBackups),
		cloudVolumes:    before(formatClaims),
		newDefaults:     before(formatDefaults),
	}
}

// lacksPaths reports whether the format of the rack is before formatPaths.
func (o Options) lacksPaths() bool { return o.Format != 0 && o.Format < formatPaths }
