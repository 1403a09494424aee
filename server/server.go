package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/internal/damage"
	"slipway/internal/history"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
	"slipway/raftstore"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server/alerts"
	"slipway/server/auth"
	"slipway/server/blobs/objects"
	"slipway/server/blobs/registry"
	"slipway/server/blobs/vault"
	"slipway/server/calls"
	"slipway/server/capacity/pools"
	"slipway/server/cloud/aws"
	"slipway/server/control"
	"slipway/server/convox"
	"slipway/server/data/backups"
	"slipway/server/data/recovery"
	"slipway/server/data/wal"
	"slipway/server/disks"
	"slipway/server/dispatch"
	"slipway/server/edge/domains"
	"slipway/server/git"
	"slipway/server/git/catalogues"
	"slipway/server/git/githosts"
	"slipway/server/panics"
	"slipway/server/peers/forward"
	"slipway/server/peers/gossip"
	"slipway/server/peers/raftlink"
	"slipway/server/redact"
	"slipway/server/secrets"
	"slipway/server/steps"
	"slipway/server/troubles"
	"slipway/source/uploads"
)

// Config configures a Server.
type Config struct {
	Dir string // the data directory
	// Development means that the rack is for trying things out, so nobody is told that it has no backup bucket, and new
	// resources default to the images that were pushed to it.
	Development bool
	// Bootstrap creates a new rack, which the fields from Rack on describe. Join lists servers of an existing rack,
	// and Token is the join token for it. Both are for an empty data directory.
	Bootstrap bool
	Join      []string
	Token     string
	Rack      string // name
	Domain    string // of the routes
	HTTPPort  int    // of the routers, as clients see them
	HTTPSPort int
	// Network is the range that the addresses of processes come from. If it is empty, nodes choose their own, which
	// works only in a rack of one machine.
	Network string
	// GRPCAddr serves clients and agents; HTTPAddr the registry, metrics and health; RaftAddr the other servers.
	// Servers find each other on GossipAddr; if it is empty, this server stays alone.
	GRPCAddr, HTTPAddr, RaftAddr, GossipAddr string
	Version                                  string
	// ClientHost is a second IP address with the ports of GRPCAddr and HTTPAddr, for clients outside; "" for none.
	ClientHost string
	// Locate returns the IP address that replaces a configured one, or the same if the machine still has it. A rack of
	// one machine follows it, see ErrMoved. With nil, the server never moves.
	Locate func(configured string) string
	// CertificateLife is how long the certificates of machines are valid; 0 means thirty days.
	CertificateLife time.Duration
	// AllowPrivileged accepts manifests whose services could take over their node: privileged ones, those that add
	// dangerous capabilities, and those without a seccomp profile.
	AllowPrivileged bool
	// Resolver is the address of the DNS server that says where the domains of apps lead; "" asks the one of the machine.
	Resolver string
	// LookUp takes the place of that server for the lists of domains, in tests without a network.
	LookUp domains.Resolver
	// PoolPrograms is the directory with the programs that may create machines for pools; "" allows none.
	PoolPrograms string
	// Manual has the pages of the manual for the console; nil for none.
	Manual fs.FS
	// StorePrograms is the directory with the programs that read secret stores; "" allows none.
	StorePrograms string
	// KMSKey is the key of KMS that encrypts the keyring on the disk: an ARN, an alias, or kms.None. "" leaves the
	// keyring as it is.
	KMSKey string
	// AWSClient makes the calls to AWS, if the rack has an account there or a KMS key; nil uses one of the SDK.
	AWSClient *http.Client
	// ReadUpload reads the sources from the console, the API and git hosts; nil refuses them.
	ReadUpload uploads.Reader
	// DialChannel connects to the receivers of alerts; nil uses TCP.
	DialChannel func(ctx context.Context, network, addr string) (net.Conn, error)
	// DialGit connects to the APIs of git hosts; nil uses TCP. FetchCommit gets the files of a commit; nil runs git.
	DialGit     githosts.Dial
	FetchCommit func(githosts.Repository, context.Context, githosts.Fetch) (githosts.Fetched, error)
	// FetchCatalogue gets the templates of a catalogue; nil runs git.
	FetchCatalogue catalogues.Fetch
	// NoArchives is for racks whose databases are simulated: the leader does not ask them for their WAL.
	NoArchives bool
	Log        *slog.Logger
	// MeasureDisk measures the disk for all stores; nil means statfs.Measure.
	MeasureDisk func(dir string) (space.Disk, error)
	// Releases are the limits that hold while this server leads.
	Releases steps.ReleaseLimits
	// Listen opens the listeners for clients, agents, the registry and Raft; nil listens on TCP.
	Listen func(addr string) (net.Listener, error)
	// dial and listenGossip connect the servers of a test in virtual time; nil uses TCP and UDP.
	dial         func(ctx context.Context, addr string) (net.Conn, error)
	listenGossip func(addr string) (memberlist.Transport, error)
	// Transport carries Raft; nil listens on RaftAddr.
	Transport raft.Transport
	// settle is how long a CA stays trusted after it stopped signing; 0 means the default of package rotation.
	settle time.Duration
	// logDisk is what the log is written to; nil for the disk of the machine.
	logDisk boltlog.Disk
	// Died is called once if the replica cannot continue, usually because of its disk. The program must then exit at
	// once, without waiting for anything. nil only logs the error.
	Died func(error)
	// Lines answers questions about what this server logs, and SetDrains gets the log drains for that. Both are nil if
	// an agent in the same process does it.
	Lines     PeerAnswer
	SetDrains func(*pb.Drains)
	// Metrics is where the server registers its metrics; nil creates a registry that also has those of the process.
	Metrics *prometheus.Registry
}

// Server is one server of a rack.
type Server struct {
	cfg       Config
	store     *raftstore.Store
	identity  *machine.Identity
	keyring   *keyring.Keyring
	epoch     string
	authority *authority
	stored    atomic.Pointer[state.View] // see newestView
	link      *raftlink.Link
	gossip    *gossip.Gossip
	forward   *forward.Forwarder
	guard     *auth.Guard
	panics    *panics.Recorder
	trust     trust
	// machineSecret is the password with which machines are let into the registry's handler. It never leaves this
	// process.
	machineSecret string

	// advancedAt is when the leader last made progress, in ns since 1970. processedIndex is the index of the state that
	// its loop last processed.
	advancedAt, processedIndex atomic.Int64
	catchingUp                 atomic.Bool // applying what former leaders committed
	caughtUp                   uint64      // the index that the watchdog saw last

	restarted       bool   // the data directory had a state
	configuredHost  string // of Config.GRPCAddr, before followAddress
	repairs         *damage.Repairs
	repairsRecorded int // how many of them have an event

	seenMu sync.Mutex
	seen   map[string]serverHealth // servers, by ID
	// removing is held while a server is being removed.
	removing sync.Mutex
	// files is the result of the last round of watchFiles. It is nil unless this server leads.
	files atomic.Pointer[troubles.Files]

	dispatch *dispatch.Server
	answers  canaryAnswers
	control  *control.Server
	parts    control.Parts
	alerts   *alerts.Runner
	git      *git.Runner
	backups  *backups.Runner
	archives *wal.Runner
	disks    *disks.Manager
	provider *pools.Runner
	targets  *aws.Targets
	registry *registry.Registry
	asking   *http.Client // for questions to the other servers
	sources  *objects.Store
	vault    *vault.Store
	keeper   *recovery.Keeper
	bucket   atomic.Pointer[openedBucket] // see openBucket
	metrics  *metrics
	history  *history.Store
	grpc     *grpc.Server

	grpcListener, httpListener net.Listener
	selfListener               *memoryListener // a second listener of the gRPC server, for selfConn
	selfConn                   *grpc.ClientConn
	ready                      chan struct{}
	migrated                   chan struct{} // closed when this server has run the migrations as the leader
}

// New opens the data directory and the listeners, and joins the rack if cfg says so. Run then serves.
func New(ctx context.Context, cfg Config) (*Server, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if cfg.Metrics == nil {
		cfg.Metrics = processRegistry()
	}
	if cfg.MeasureDisk == nil {
		cfg.MeasureDisk = statfs.Measure
	}
	s := &Server{cfg: cfg, ready: make(chan struct{}), migrated: make(chan struct{}), seen: map[string]serverHealth{},
		machineSecret: auth.NewSecret()}
	s.panics = panics.NewRecorder(cfg.Log)
	if err := s.open(ctx); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// open opens everything in the data directory, and the listeners.
func (s *Server) open(ctx context.Context) (err error) {
	s.repairs, s.restarted = damage.NewRepairs(s.cfg.Log), raftstore.HasState(raftDir(s.cfg))
	if err := s.repairFiles(ctx); err != nil {
		return err
	}
	if err := s.followAddress(); err != nil {
		return err
	}
	if s.identity, s.keyring, err = openIdentity(ctx, s.cfg); err != nil {
		return err
	}
	s.renewFromDisk()
	s.metrics = newMetrics()
	if s.store, err = s.openStore(); err != nil {
		return err
	}
	if s.epoch, err = raftstore.Epoch(raftDir(s.cfg)); err != nil {
		return err
	}
	s.authority = &authority{view: s.store.View, keyring: s.keyring, life: s.cfg.certificateLife()}
	if s.forward, err = forward.New(s.store.IsLeader, s.forwardAddr, s.identity, s.cfg.dialOptions()...); err != nil {
		return err
	}
	if err := s.openServices(); err != nil {
		return err
	}
	if err := s.metrics.register(s.cfg.Metrics, s.store); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	if err := s.cfg.Metrics.Register(troublesCollector{Store: s.store, Find: s.parts.Troubles.Find}); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	s.serveGRPC()
	if err := s.openSelfConn(); err != nil {
		return err
	}
	if err := s.openGossip(); err != nil {
		return err
	}
	return s.listen()
}

// openServices opens the services for clients and agents.
func (s *Server) openServices() (err error) {
	if s.sources, err = objects.Open(filepath.Join(s.cfg.Dir, sourcesDir)); err != nil {
		return err
	}
	if s.history, err = history.Open(filepath.Join(s.cfg.Dir, "metrics"), s.cfg.Log); err != nil {
		return err
	}
	s.guard = auth.NewGuard(s.store, time.Now)
	s.guard.Check(s.identity.Check)
	s.guard.Panics = s.panics
	s.asking = s.peerClient()
	if s.vault, err = s.openVault(); err != nil {
		return err
	}
	s.registry, err = registry.New(registry.Config{
		Root: filepath.Join(s.cfg.Dir, registryDir), HTTPSecret: s.keyring.Digest([]byte("registry")),
		Authorize: s.mayUseImages, Logger: s.cfg.Log, Measure: s.cfg.MeasureDisk,
		ID: s.identity.Name().ID, Peers: s.peers, Client: s.asking, Shared: shared,
	})
	if err != nil {
		return err
	}
	s.sources.Measure = s.cfg.MeasureDisk
	s.sources.SetPeers(s.registry.Peers())
	secrets := secrets.New(s.keyring)
	s.dispatch = dispatch.New(dispatch.Config{
		Store: s.store, Secrets: processSecrets{secrets, s.authority},
		Sources: nodeFiles{sourceFiles{s.sources, s}}, Now: time.Now, Log: s.cfg.Log,
		ConfirmedView: s.store.Linearizable, Development: s.cfg.Development,
		ExchangeLogin: s.aws().RegistryLogin,
		Authorize:     auth.AuthorizeNode, Issue: s.authority.issue, Leader: s.leaderAddr,
		Leaving:    func(v *state.View, n *api.Node) (string, error) { return s.control.Leaving(v, n) },
		Servers:    func() *pb.Servers { return serverAddresses(s.store.View(), s.leaderID()) },
		StickyKeys: func() [][]byte { return s.keyring.Derive("session cookies") },
	})
	s.archives = s.newArchives(secrets)
	s.backups = backups.New(backups.Config{
		Archives: s.archives, TempFile: s.sources.TempFile, ImageEnv: s.registry.Env,
		Store: s.store, Agents: tunnels{s}, Objects: s.sources, Secrets: secrets, Spread: s.spreadSource, Rand: randomSeed,
		Vault: s.vault, Now: time.Now, Log: s.cfg.Log,
		Bucket: func(at *state.BackupStore) (backups.Bucket, error) { return s.openBucket(at) },
		Epoch:  s.epoch,
	})
	s.keeper, s.alerts = s.newKeeper(), s.newAlerts(secrets)
	s.targets = aws.NewTargets(s.aws())
	s.provider = s.newProvider(secrets)
	if s.disks, err = s.newDisks(); err != nil {
		return err
	}
	s.control = s.newControl()
	s.parts = s.control.Parts()
	s.git = s.newGit(secrets)
	return nil
}

// newControl returns the service that answers the calls of clients.
func (s *Server) newControl() *control.Server {
	return control.New(control.Config{
		Store: s.store, Keyring: s.keyring, Objects: sourceFiles{s.sources, s}, Agents: tunnels{s},
		Callers: callers{}, As: actAs, Scheduler: Planner{}, Rand: randomSeed, Now: time.Now, Log: s.cfg.Log,
		Spread: nextSpread,
		Epoch:  s.epoch, NeedsBucket: !s.cfg.Development, Development: s.cfg.Development,
		Version: s.cfg.Version, AllowPrivileged: s.cfg.AllowPrivileged, Servers: s.store.Servers, Members: s,
		SpreadImage: s.spreadImage, CopyImage: images{s.registry}.copy, Backup: s.Backup,
		ReadStore: s.readStore, ImageEnv: s.registry.Env, ImageVolumes: s.registry.Volumes,
		NewAuthority: s.authority.replacement, Images: images{s.registry}, Backups: s.backups, Loads: s.dispatch.Loads,
		Balancers: s.dispatch.Balancers, Canaries: s.canaries, Confirmed: s.dispatch.Confirmed,
		WriteVolumeBackup: s.writeVolumeBackup,
		ReadUpload:        s.cfg.ReadUpload,
		Uploads:           filepath.Join(s.cfg.Dir, "console"), // emptied at each start
		Archives:          s.archives,
		Disks:             s.disks,
		History:           s.history.Read,
		CheckDNSProvider:  s.zones().Check,
		CheckProvider:     s.provider.Check,
		Recovery:          s.keeper,
		CheckTargets:      s.targets.Check,
		NextOf:            s.provider.Next,
		AWSNumber:         s.aws().Number,
		AWSValues:         s.aws().Values,
		Panics:            s.knownPanics,
		Files:             s.knownFiles,
		Seen:              s.sighting,
		TestChannel:       s.testChannel,
		Domains:           s.domainProver(),
		DialGit:           s.cfg.DialGit,
		Templates:         s.newCatalogues().Templates,
		HintGit:           func(host string, repository int64) { s.git.Hint(host, repository) },
	})
}

// leaderAddr returns the address where the leader serves clients and agents, or "" if there is no leader.
func (s *Server) leaderAddr() string {
	if known, ok := s.store.View().Server(s.leaderID()); ok {
		return known.Addr
	}
	return ""
}

// forwardAddr returns where to forward calls. A server whose disk hangs does not learn who leads, so it tries each of
// the others for a second.
func (s *Server) forwardAddr() string {
	if !s.store.Silenced() {
		return s.leaderAddr()
	}
	var others []string
	for other := range s.store.View().Servers() {
		if other.ID != s.identity.Name().ID {
			others = append(others, other.Addr)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return others[time.Now().Second()%len(others)]
}

// window is the flow-control window: how many bytes a caller may send before they are read. A fixed size turns off
// gRPC's bandwidth estimation, which would send a ping after each heartbeat of each node.
const window = 1 << 20

// callWorkers is how many goroutines handle calls. A new one for each call would copy its stack several times while it
// grows. If streams keep all of them, the other calls get goroutines of their own.
const callWorkers = 64

// connOptions saves memory on connections, which are many and mostly idle. There is no read buffer, because TLS has its
// own. Write buffers exist only while they are used, which is gRPC's default.
var connOptions = []grpc.ServerOption{
	grpc.ReadBufferSize(0), grpc.InitialWindowSize(window), grpc.InitialConnWindowSize(window),
}

// confirmReads refuses the answer of a call if this server may not have led while the call has read the state.
func (s *Server) confirmReads(
	ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (reply any, err error) {
	stale := s.store.Call(ctx, func(ctx context.Context) { reply, err = next(ctx, request) })
	if stale != nil {
		return nil, pb.Error(stale)
	}
	return reply, err
}

// serveGRPC sets up the gRPC server for clients, agents and machines that join.
func (s *Server) serveGRPC() {
	filter := redact.New(redact.Config{
		View: s.store.View, Redactor: secrets.New(s.keyring).Redactor, MayRead: auth.CanExec, IsAdmin: auth.IsAdmin,
	})
	options := append(s.guard.ServerOptions(s.forward),
		grpc.ChainUnaryInterceptor(s.unaryAtFloor, filter.Unary, s.confirmReads),
		grpc.ChainStreamInterceptor(s.streamAtFloor, filter.Stream),
		grpc.Creds(forward.NewHandshakes(credentials.NewTLS(s.identity.Server()))), grpc.NumStreamWorkers(callWorkers))
	s.grpc = grpc.NewServer(slices.Concat(recoverCalls(s.panics), checkLevels(s.cfg.Version), options, connOptions)...)
	calls.Register(s.grpc, s.control.Handlers())
	pb.RegisterAgentsServer(s.grpc, s.dispatch)
	pb.RegisterMachinesServer(s.grpc, machines{server: s})
}

func (s *Server) listen() (err error) {
	if s.grpcListener, err = s.cfg.listen(s.cfg.GRPCAddr); err != nil {
		return fmt.Errorf("listen for clients and agents: %w", err)
	}
	if s.httpListener, err = s.cfg.listen(s.cfg.HTTPAddr); err != nil {
		return fmt.Errorf("listen for the registry: %w", err)
	}
	if s.cfg.ClientHost != "" {
		s.grpcListener = alsoAt(s.grpcListener, s.cfg.ClientHost, s.cfg.Log)
		s.httpListener = alsoAt(s.httpListener, s.cfg.ClientHost, s.cfg.Log)
	}
	return nil
}

// GRPCAddr returns the address that clients and agents dial.
func (s *Server) GRPCAddr() string { return s.grpcListener.Addr().String() }

// HTTPAddr returns the address of the registry and the metrics.
func (s *Server) HTTPAddr() string { return s.httpListener.Addr().String() }

// Trust returns the CAs that sign the certificates of the rack's servers, in PEM.
func (s *Server) Trust() []byte { return s.identity.Trust() }

// Run serves until ctx ends or a part fails.
func (s *Server) Run(ctx context.Context) error {
	defer s.close()
	open := convox.NewConnTable()
	web := &http.Server{Handler: recoverRequests(s.panics, s.closeStaleConns(s.routes())), TLSConfig: s.identity.Server(),
		ReadHeaderTimeout: headerTimeout, ConnContext: open.Context, ConnState: open.Changed,
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug)}
	group, ctx := errgroup.WithContext(panics.WithRecorder(ctx, s.panics))
	leading, stopLeading := context.WithCancel(ctx)
	defer stopLeading()
	group.Go(func() error { return s.lead(leading) })
	group.Go(func() error { return s.keepContent(ctx) })
	if !s.isDrill() { // which reads only what it needs from the bucket
		group.Go(func() error { s.vault.Run(ctx); return nil })
	}
	group.Go(func() error { return s.collect(ctx) })
	group.Go(func() error {
		s.history.Record(ctx, s.cfg.serverRecord(s.identity.Name().ID).Name,
			[]history.Job{{Name: "slipway-server", Gather: history.Own(s.cfg.Metrics)}})
		return nil
	})
	group.Go(func() error { return s.identity.KeepFresh(ctx, s.renew, s.notRenewed) })
	group.Go(func() error { return s.keepTrust(ctx) })
	group.Go(func() error { return s.watchAddress(ctx) })
	group.Go(func() error { return s.dispatch.RackDrains(ctx, s.store.Next, s.cfg.SetDrains) })
	if s.gossip != nil {
		group.Go(func() error { return s.gossip.Run(ctx) })
	}
	group.Go(func() error {
		if err := s.awaitRack(ctx); err != nil {
			return err
		}
		s.storeAddress()
		close(s.ready)
		group.Go(func() error {
			if err := s.grpc.Serve(s.selfListener); err != nil && ctx.Err() == nil {
				return fmt.Errorf("serve this process: %w", err)
			}
			return nil
		})
		if err := s.grpc.Serve(s.grpcListener); err != nil && ctx.Err() == nil {
			return fmt.Errorf("serve clients and agents: %w", err)
		}
		return nil
	})
	group.Go(func() error {
		if err := web.ServeTLS(s.httpListener, "", ""); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve the registry: %w", err)
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		// The contexts below ctx end a moment after it. Until then, work would record a cut stream as its own failure.
		stopLeading()
		s.grpc.Stop()
		if err := web.Close(); err != nil {
			return fmt.Errorf("close the registry: %w", err)
		}
		return nil
	})
	err := group.Wait()
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// awaitRack waits until this replica knows its rack. Before that it knows no tokens, and would reject valid callers.
// Then it deletes the key file of a new rack's CA: the state has the key, encrypted, and a directory with the
// file looks like an interrupted first start.
func (s *Server) awaitRack(ctx context.Context) error {
	v := s.store.View()
	for v.Rack().ClusterID == "" {
		var err error
		if v, err = s.store.Next(ctx, v.Index()); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(s.cfg.Dir, newCADir))
}

// Ready returns a channel that is closed when the server begins to serve clients.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// close closes what open opened.
func (s *Server) close() {
	for _, l := range []net.Listener{s.grpcListener, s.httpListener} {
		if l != nil {
			l.Close()
		}
	}
	if s.grpc != nil {
		s.grpc.Stop() // ends its goroutines, also if it never served
	}
	if s.selfConn != nil {
		_ = s.selfConn.Close() // can only be ErrClientConnClosing, which is fine
		s.selfListener.Close()
	}
	if s.forward != nil {
		s.forward.Close()
	}
	if s.gossip != nil {
		s.gossip.Close()
	}
	if s.link != nil {
		defer s.link.Close()
	}
	if s.store != nil {
		if err := s.store.Close(); err != nil {
			s.cfg.Log.Warn("store not closed cleanly", "err", err)
		}
	}
}
