package core

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/durable/history"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/lookup"
)

// Store is the part of the replicated state that control needs.
type Store interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	// View returns the newest state that this server knows.
	View() *state.View
	// Linearizable returns a state with every write that was acknowledged before the call.
	Linearizable(ctx context.Context) (*state.View, error)
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
	// Subscribe returns a view and all updates after it, until ctx ends.
	Subscribe(ctx context.Context) (*state.View, <-chan raftstore.Update)
}

// Objects keeps uploaded sources.
type Objects interface {
	// Put stores what r delivers, at most limit bytes, and returns its digest and size.
	Put(ctx context.Context, r io.Reader, limit api.Bytes) (string, api.Bytes, error)
	Has(digest string) bool
	Open(ctx context.Context, digest string) (io.ReadCloser, error)
}

// Stream is an open stream to an agent.
type Stream = interface {
	Send(f *pb.Frame) error
	// Recv returns the next frame from the agent, or io.EOF after the last.
	Recv() (*pb.Frame, error)
}

// ServerNode comes before the ID of a server where a node could be: servers answer questions about what they log and
// measure.
const ServerNode = "server/"

// Machines returns the nodes and servers that may have lines of the rack itself, sorted.
func Machines(v *state.View) (list []api.NodeID) {
	for n := range v.Nodes() {
		if n.Status == api.NodeReady {
			list = append(list, n.ID)
		}
	}
	for s := range v.Servers() {
		if s.Registry != "" {
			list = append(list, api.NodeID(ServerNode+s.ID))
		}
	}
	slices.Sort(list)
	return list
}

// Agents opens streams to the agents of nodes. A stream ends with its context.
type Agents interface {
	OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (Stream, error)
}

// Callers identifies callers and knows their rights.
type Callers interface {
	// Actor is the name that commands are recorded under.
	Actor(ctx context.Context) string
	// Visible reports whether the caller may see the app.
	Visible(ctx context.Context, app api.AppName) bool
	// CanExec reports whether the caller may run commands in processes, and so see their environment.
	CanExec(ctx context.Context) bool
	// IsAdmin reports whether the caller may change the rack.
	IsAdmin(ctx context.Context) bool
	// Pass returns the IDs of the caller's token and of its pass for the console; "" if it has none. A link is a pass that
	// can only be exchanged for another one.
	Pass(ctx context.Context) (token, pass string, link bool)
	// NewToken creates the secret of a token, and returns it with the hash that the rack stores.
	NewToken() (secret string, hash []byte)
}

// Config configures a Server. SourceMax, Version and Servers are optional.
type Config struct {
	Store   Store
	Keyring Keyring
	Objects Objects
	Agents  Agents
	Callers Callers
	// Scheduler answers questions about placement.
	Scheduler Scheduler
	// Rand returns a random number.
	Rand func() uint64
	Now  func() time.Time
	Log  *slog.Logger
	// SourceMax limits the size of an uploaded source; 0 means 2 GiB.
	SourceMax api.Bytes
	// Version is the version that this server reports.
	Version string
	// AllowPrivileged accepts services that can take over their node. Nodes must allow them too.
	AllowPrivileged bool
	// Servers returns the number of servers in the rack; nil means one. Members knows them; nil knows none.
	Servers func() int
	Members Members
	// Backup writes all that is needed to restore the rack, encrypted; nil writes nothing.
	Backup func(ctx context.Context, w io.Writer, passphrase string) error
	// NewAuthority creates an authority to replace the one that signs; nil cannot.
	NewAuthority func() (state.Authority, error)
	// SpreadImage copies an image to the servers, and returns when a majority has it. It is nil for a rack with one
	// server.
	SpreadImage func(ctx context.Context, app api.AppName, digest string) error
	// ImageVolumes returns the paths that an image declares with VOLUME. It may be nil.
	ImageVolumes func(ctx context.Context, image api.Image) ([]string, error)
	// Images is the registry of the rack, or nil if there is none.
	Images Images
	// ImageEnv returns the variables that an image in the registry sets. It may be nil.
	ImageEnv func(ctx context.Context, repo, digest string) ([]string, error)
	// Loads returns the recently measured load of processes. It may be nil.
	Loads func() map[api.ProcessID]api.Load
	// Balancers returns what routers reported last about their TCP and UDP ports. It may be nil.
	Balancers func() map[api.NodeID][]api.BalancerStatus
	// History reads the metrics of this server. It may be nil.
	History func(history.Query, func([]history.Series) error) error
	// Canaries returns what routers counted of each canary. It may be nil.
	Canaries func() map[api.CanaryID]api.CanaryCount
	// Backups reads the backups of resources. It is nil if there are none.
	Backups Backups
	// CheckProvider checks whether a pool may get machines this way. NextOf returns what the rack will do next in a pool,
	// and why. Both may be nil.
	CheckProvider func(context.Context, api.PoolName, *pools.Growth) error
	NextOf        func(api.PoolName) string
	// CheckTargets checks whether AWS has target groups that can get nodes. It may be nil.
	CheckTargets func(ctx context.Context, groups []string) error
	// AWSNumber asks AWS for the number of an account, with its secret key. If it is nil, nobody asks.
	AWSNumber func(ctx context.Context, at managed.Account, secret string) (string, error)
	// AWSValues asks AWS for what references in an environment stand for.
	AWSValues func(ctx context.Context, at managed.Account, secret string, references []string) (map[string]string, error)
	// CheckDNSProvider checks the variables of a DNS provider.
	CheckDNSProvider func(name string, variables map[string]string) error
	// Resolver says where the domains of apps lead. Nil looks up nothing.
	Resolver lookup.Resolver
}

// sourceMaxDefault limits the size of an uploaded source.
const sourceMaxDefault = 2 * api.GiB

// Server implements pb.ControlServer.
type Server struct {
	Cfg       Config
	Secrets   *Secrets
	Summaries summaryCache
	Present   Presence
	// Moving knows when clients last worked on the move of a database.
	Moving Presence
	// Watch has what the leader remembers to find troubles.
	Watch Watch
}

// New returns a Server.
func New(cfg Config) *Server {
	if cfg.SourceMax == 0 {
		cfg.SourceMax = sourceMaxDefault
	}
	if cfg.Servers == nil {
		cfg.Servers = func() int { return 1 }
	}
	secrets := NewSecrets(cfg.Keyring)
	secrets.format = func() uint32 { return cfg.Store.View().Format() }
	return &Server{Cfg: cfg, Secrets: secrets}
}

// Request describes one call that changes something.
type Request struct {
	id    string // "" if the caller gave none
	Actor string
	// Reason is why the caller makes the change, in the caller's words.
	Reason string
	Ids    *api.IDs
}

// Request returns the Request of a call. id is the request ID of the caller.
func (s *Server) Request(ctx context.Context, id string) Request {
	r := Request{id: id, Actor: s.Cfg.Callers.Actor(ctx)}
	r.Reason, _ = pb.Reason(ctx) // an invalid one was refused earlier
	if id == "" {
		r.Ids = api.NewIDs(s.Cfg.Rand())
		return r
	}
	sum := sha256.Sum256([]byte(r.Actor + "\x00" + id))
	r.Ids = api.NewIDs(binary.BigEndian.Uint64(sum[:]))
	return r
}

// CommandID returns the request ID of one command within a call, or "" if the caller gave none.
func (r Request) CommandID(name string) api.RequestID {
	if r.id == "" {
		return ""
	}
	return api.RequestID(r.Actor + "/" + r.id + "/" + name)
}

// Propose proposes one command. step names the command within its call: it is applied once, however often the call is
// repeated.
func (s *Server) Propose(ctx context.Context, r Request, step string, cmd state.Command) (state.Result, error) {
	e := state.Entry{Request: r.CommandID(step), At: s.Cfg.Now(), Actor: r.Actor, Reason: r.Reason, Command: cmd}
	res, err := s.Cfg.Store.Propose(ctx, e)
	if err != nil {
		return res, err
	}
	if res.Err != nil {
		return res, res.Err
	}
	return res, nil
}

// Repeated returns nil instead of err if err says that an object does not exist, and the same call has changed it
// before. Clients repeat a call when its answer was lost, and by then the object can be gone.
func (s *Server) Repeated(r Request, step string, err error) error {
	if api.CodeOf(err) == api.CodeNotFound && s.Cfg.Store.View().Succeeded(r.CommandID(step)) {
		return nil
	}
	return err
}

// triesMax limits how often a change is tried again because of conflicts. Each conflict means that another change
// succeeded, so this many writers can change one object at the same time.
const triesMax = 64

// RetryConflicts calls make until no other change comes between what make reads and the command that it proposes. Apply
// checks that. overtaken means that such a conflict is the reason for the error. try is different for each attempt, and
// must be part of the names of its commands.
func (s *Server) RetryConflicts(ctx context.Context, make func(try string) (overtaken bool, err error)) error {
	for n := range triesMax {
		overtaken, err := make(strconv.Itoa(n))
		if !overtaken {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return api.Errorf(api.CodeConflict, "gave up after %d conflicting changes; try again", triesMax)
}

// Read returns a view with every write that was acknowledged before the call.
func (s *Server) Read(ctx context.Context) (*state.View, error) { return s.Cfg.Store.Linearizable(ctx) }

// ReadApp returns a view and an app in it.
func (s *Server) ReadApp(ctx context.Context, name string) (*state.View, *api.App, error) {
	v, err := s.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	a, err := s.FindApp(ctx, v, name)
	return v, a, err
}

// FindApp returns an app, or an error that suggests one that the caller may see.
func (s *Server) FindApp(ctx context.Context, v *state.View, name string) (*api.App, error) {
	if name == "" {
		return nil, api.Errorf(api.CodeInvalid, "no app is named")
	}
	if a, ok := v.App(api.AppName(name)); ok {
		return a, nil
	}
	var known []string
	for a := range v.Apps() {
		if s.Cfg.Callers.Visible(ctx, a.Name) {
			known = append(known, string(a.Name))
		}
	}
	return nil, api.NotFoundSee("app", name, known, "slipway apps")
}

// Doc answers with one object.
func Doc(noun any, err error) (*pb.Document, error) {
	if err != nil {
		return nil, pb.Error(err)
	}
	return pb.Doc(noun), nil
}

// Docs answers with a list of objects.
func Docs[T any](nouns []T, err error) (*pb.Documents, error) {
	if err != nil {
		return nil, pb.Error(err)
	}
	return pb.Docs(nouns), nil
}

// Done answers without content.
func Done(err error) (*pb.Empty, error) {
	if err != nil {
		return nil, pb.Error(err)
	}
	return &pb.Empty{}, nil
}
