package agent

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"slipway/agent/containers"
	"slipway/agent/files"
	"slipway/agent/fingerprint"
	"slipway/agent/floating"
	"slipway/agent/strays"
	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/internal/damage"
	"slipway/runtime"
)

// Ingress is the agent's interface to the router of the node.
type Ingress interface {
	// Apply swaps the table; when it returns, every new request uses the new one.
	Apply(ctx context.Context, t api.RouteTable) (api.RouterStatus, error)
	// Watch reports the status now and whenever it changes, until ctx ends or the router stops answering.
	Watch(ctx context.Context, report func(api.RouterStatus)) error
	// Status returns what the router serves now.
	Status(ctx context.Context) (api.RouterStatus, error)
	// SetCertificate gives the router a certificate, chain and key in PEM, under a name.
	SetCertificate(ctx context.Context, name string, pem []byte) error
}

// Streams handles the streams that servers open to the node: exec, attach, logs, file copies.
type Streams interface {
	// Serve handles one stream until it ends. An error is sent to the other end.
	Serve(ctx context.Context, open *pb.Open, stream FrameStream) error
}

// FrameStream carries frames both ways.
type FrameStream interface {
	Send(*pb.Frame) error
	Recv() (*pb.Frame, error)
}

// systemLogs are the directories of logs, and the agent's own lines in them.
type systemLogs interface {
	containers.Logs
	// CloseSystem closes the agent's own log of a process.
	CloseSystem(id api.ProcessID)
}

// Config holds the settings and dependencies of an Agent.
type Config struct {
	Dir    string // holds the store and the volumes
	Server grpc.ClientConnInterface
	Node   api.Node // describes the machine; a stored ID takes precedence
	// Ending receives why the machine ends soon, whenever that changes; may be nil.
	Ending <-chan string
	// DiskTotal is the size of the file system that has Node.Capacity.Disk free now. If it is 0, Node.Capacity.Disk is
	// the capacity.
	DiskTotal api.Bytes
	Disks     Disks
	Runtime   runtime.Runtime
	// Restart has a function for each part that the agent may restart when it hangs.
	Restart map[api.NodePart]func() error
	// Networks, Logs and Observer are described at their interfaces.
	Networks containers.Networks
	Logs     systemLogs
	Observer observer
	Builder  builder
	Ingress  Ingress // nil for a node without a router
	Streams  Streams
	// Floating keeps the floating addresses; may be nil.
	Floating *floating.Keeper
	// Isolation is nil for a node that is not told who may call whom.
	Isolation Isolation
	// Names receives what DNS answers: "service.app" to addresses, with ports where they are known. It must not modify
	// the map.
	Names func(map[string][]netip.AddrPort)
	// Peers receives the other nodes of the rack, and is retried when it fails. Servers receives the addresses of the
	// servers, and Drains where the logs of apps are sent. All may be nil.
	Peers   func(ctx context.Context, peers []*pb.Peer) error
	Servers func(*pb.Servers)
	Drains  func(*pb.Drains)
	// WireGuard returns the report of the encrypted network, without waiting; may be nil.
	WireGuard func() *api.WireGuard
	// Paths returns which other nodes this one does not reach. It may be nil.
	Paths func() *api.Paths
	// Unreached returns the subnets of those nodes. It may be nil.
	Unreached func() []netip.Prefix
	// Nodes receives the same list as Peers, but at once, and must not wait. It may be nil.
	Nodes func([]*pb.Peer)
	// Reaches reports, without waiting, whether a node that the leader does not hear answers this one. It may be nil.
	Reaches func(api.NodeID) bool
	// Repairs are reported to the servers; may be nil.
	Repairs *damage.Repairs
	// Leases has defaults for a node without a guard.
	Leases Leases
	// Attaching is called before the first session; may be nil.
	Attaching func()
	// Collect receives all processes that the node knows, at start and every collectEvery, and removes what belongs to
	// none of them.
	Collect    func(ctx context.Context, known map[api.ProcessID]bool)
	Privileged bool
	Users      *containers.Users
	// Metrics is where the agent registers its metrics, and LogBytes returns the size of the node's logs. Both may be nil.
	Metrics  prometheus.Registerer
	LogBytes func() float64
	Now      func() time.Time
	Log      *slog.Logger
}

// collectEvery is the interval of Config.Collect. listRetry is the wait before the containers are listed again, after
// an error, to find missed exits.
const collectEvery, listRetry = 10 * time.Minute, 500 * time.Millisecond

// Agent runs processes on one node.
type Agent struct {
	cfg    Config
	id     api.NodeID
	store  *store
	engine *containers.Engine
	files  *files.Node
	strays *strayKeeper
	leases leaseKeeper
	now    func() time.Time
	log    *slog.Logger

	metrics *metrics

	conditions conditions
	ranOut     chan struct{} // capacity 1: a process was killed because the node ran out of memory
	writes     diskWrites
	space      spaceKeeper
	survey     atomic.Pointer[diskSurvey]
	pins       *imagePins

	reports      *reports
	tables       chan []byte                      // newest route table; capacity 1
	names        chan map[string][]netip.AddrPort // newest addresses for DNS; capacity 1
	peers        chan []*pb.Peer                  // newest other nodes; capacity 1
	silent       chan []api.NodeID                // newest nodes to vouch for; capacity 1
	moved        chan struct{}                    // capacity 1: the heartbeat has news
	routerStale  chan struct{}                    // capacity 1: the router serves an older table than it was given
	pathsChanged chan struct{}                    // capacity 1: other nodes may be out of reach
	crowded      chan struct{}                    // capacity 1: the disk is nearly full
	sets         chan api.AssignmentSet
	built        chan newImage        // some new images that processes may need soon
	announced    chan *pb.Upcoming    // those of them that the leader does not know yet
	unused       map[string]time.Time // when each image was first seen unused; only keepSpace uses it
	// certified holds the certificates that the router has. Only publish uses it.
	certified map[api.AppName]certified
	given     map[string]uint64 // versions of the table's certificates that the router has, by ID; as certified
	// sessionTable is the version of the servers' newest route table; nil while the agent has no session.
	sessionTable atomic.Pointer[uint64]
	// inventory is in every heartbeat, because a busy server reads only the newest.
	inventory atomic.Pointer[api.Inventory]

	meter   *meter
	spawned sync.WaitGroup
	streams sync.WaitGroup
	// closed is set when the machine shuts down: no assignment counts any more.
	closed           atomic.Bool
	detach, detached chan struct{}
	// halting is set before closed if no leader takes part in the shutdown.
	halting  atomic.Bool
	overruns overruns

	mu             sync.Mutex
	supervisors    map[api.ProcessID]*supervisor
	assigned       map[api.ProcessID]api.Assignment
	states         map[api.ProcessID]api.ProcessStatus // last reported
	revived        map[string]bool                     // IDs of the copies that came back after a reboot
	abortRegister  func()                              // ends a registration that lacks one of them
	router         *api.RouterStatus
	disk           *api.Disk
	oversized      []api.OversizedVolume // nil until the volumes were measured
	reaches        []api.NodeID          // the silent nodes that answer this one
	toldVersion    uint64                // version of the last table from the servers
	appliedVersion uint64                // version of the last table given to the router
	appliedEmpty   bool                  // that table has no routes
}

// New creates an agent and opens its store.
func New(cfg Config) (*Agent, error) {
	s, err := openStore(cfg.Dir)
	if err != nil {
		return nil, err
	}
	id, err := s.nodeID(func() api.NodeID { return cfg.Node.ID })
	if err != nil {
		s.close()
		return nil, err
	}
	proof, err := s.proof()
	if err != nil {
		s.close()
		return nil, err
	}
	cfg.Node.ID, cfg.Node.ProofHash = id, machine.ProofHash(proof)
	attributes := map[string]string{api.AttributeLevel: api.CurrentLevel.String()}
	maps.Copy(attributes, cfg.Node.Attributes)
	cfg.Node.Attributes = attributes
	if cfg.DiskTotal > 0 {
		if cfg.Node.Capacity.Disk, err = s.disk(cfg.DiskTotal, cfg.Node.Capacity.Disk); err != nil {
			s.close()
			return nil, err
		}
	}
	a := &Agent{
		cfg: cfg, id: id, store: s, now: cfg.Now, log: cfg.Log,
		engine: containers.New(containers.Config{
			Log: cfg.Log, Users: cfg.Users, Kernel: cfg.Node.Attributes["kernel"],
			Dir: cfg.Dir, Runtime: cfg.Runtime, Networks: cfg.Networks, Logs: cfg.Logs, Privileged: cfg.Privileged,
			Devices:     cfg.Node.Devices,
			Strays:      strays.Store(filepath.Join(cfg.Dir, "strays")),
			Memory:      cfg.Node.Capacity.Memory - cfg.Node.Reserved.Memory,
			Note:        func(id api.ProcessID, text string) { cfg.Observer.Note(id, text) },
			Fetch:       fetcher(cfg.Server),
			DeviceNodes: func(instance string) []string { return fingerprint.DeviceNodes("/", instance) },
		}),
		reports: newReports(), tables: make(chan []byte, 1), names: make(chan map[string][]netip.AddrPort, 1),
		peers: make(chan []*pb.Peer, 1), moved: make(chan struct{}, 1), routerStale: make(chan struct{}, 1),
		sets: make(chan api.AssignmentSet, 1), built: make(chan newImage, 8), certified: map[api.AppName]certified{},
		silent:      make(chan []api.NodeID, 1),
		announced:   make(chan *pb.Upcoming, 8),
		supervisors: map[api.ProcessID]*supervisor{}, assigned: map[api.ProcessID]api.Assignment{},
		states: map[api.ProcessID]api.ProcessStatus{}, metrics: newMetrics(),
		crowded: make(chan struct{}, 1),
		detach:  make(chan struct{}, 1), detached: make(chan struct{}), pathsChanged: make(chan struct{}, 1),
	}
	a.strays = &strayKeeper{store: a.engine.Strays, dirs: cfg.Disks.LayerDirs, log: cfg.Log,
		volumeDir: a.engine.VolumePath, mounted: a.engine.Mounted,
		image: func(ctx context.Context, ref string) (runtime.ImageInfo, error) { return cfg.Runtime.Image(ctx, ref) }}
	a.files = files.New(files.Config{Dir: filepath.Join(cfg.Dir, "volumes"), Freezer: cfg.Runtime, Users: a.usersOf,
		Starting: a.isStarting, Pull: a.pull, Strays: a.strays.store})
	a.space.measured = make(chan []fileSystem, 1)
	a.space.unstarted = make(chan struct{}, 1)
	a.pins = newImagePins(cfg.Now)
	a.leases = newLeaseKeeper(cfg)
	a.ranOut = make(chan struct{}, 1)
	a.revived = map[string]bool{}
	a.meter = newMeter(cfg.Runtime, a.running)
	a.meter.callers = a.callersOf
	if cfg.Metrics != nil {
		if err := a.register(cfg.Metrics); err != nil {
			s.close()
			return nil, fmt.Errorf("register metrics: %w", err)
		}
	}
	return a, nil
}

// ID returns the identity of the node.
func (a *Agent) ID() api.NodeID { return a.id }

// Run adopts existing containers, connects to a server and serves until ctx ends. Containers and the router keep
// running.
func (a *Agent) Run(ctx context.Context) error {
	defer a.store.close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	events, err := a.cfg.Runtime.Events(ctx)
	if err != nil {
		return fmt.Errorf("follow the container engine: %w", err)
	}
	if err := a.adopt(ctx); err != nil {
		return err
	}
	a.endFileJobs()
	var wg sync.WaitGroup
	if a.cfg.Disks.Measure != nil {
		a.measureDisk() // for the first heartbeat
		wg.Go(func() { a.watchDisk(ctx) })
		wg.Go(func() { a.watchVolumes(ctx) })
	}
	wg.Go(func() { a.keepSpace(ctx) })
	for _, p := range a.vitalProbes() {
		wg.Go(func() { a.watchPart(ctx, p) })
	}
	if a.cfg.Disks.Layer != nil {
		wg.Go(func() { a.stopWriters(ctx) })
	}
	w := &worker{agent: a, conn: a.cfg.Server, reports: a.reports}
	wg.Go(func() { a.keepSessions(ctx, w) })
	wg.Go(func() { a.keepLeases(ctx) })
	wg.Go(func() { a.follow(ctx, events) })
	wg.Go(func() { a.reconcile(ctx) })
	wg.Go(func() { a.meter.run(ctx) })
	if a.cfg.Names != nil {
		wg.Go(func() { a.resolve(ctx) })
	}
	if a.cfg.Peers != nil {
		wg.Go(func() { a.connect(ctx) })
	}
	if a.cfg.Reaches != nil {
		wg.Go(func() { a.vouch(ctx) })
	}
	if a.cfg.Ingress != nil {
		wg.Go(func() { a.publish(ctx) })
		wg.Go(func() { a.watchRouter(ctx) })
	}
	if a.cfg.Floating != nil {
		wg.Go(func() { a.cfg.Floating.Run(ctx, a.id, func() { keepNewest(a.moved, struct{}{}) }) })
	}
	<-ctx.Done()
	wg.Wait()
	a.spawned.Wait()
	a.streams.Wait()
	return nil
}

// keepSessions runs the worker until ctx ends, or endSessions is called.
func (a *Agent) keepSessions(ctx context.Context, w *worker) {
	defer close(a.detached)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-a.detach:
			cancel()
		case <-ctx.Done():
		}
	}()
	if a.cfg.Attaching != nil {
		a.cfg.Attaching()
	}
	w.run(ctx)
}

// endSessions returns when the agent has no session, and will begin none.
func (a *Agent) endSessions() {
	keepNewest(a.detach, struct{}{})
	<-a.detached
}
