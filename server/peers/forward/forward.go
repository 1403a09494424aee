package forward

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/server/panics"
)

const (
	// forwardedKey marks a call that another server has forwarded. It is not forwarded again.
	forwardedKey = "slipway-forwarded"
	// LeaderWait is how long a call waits for a leader.
	LeaderWait = 10 * time.Second
	// leaderPoll is how often a waiting call checks for a leader.
	leaderPoll = 20 * time.Millisecond
	// redialMax is the longest wait between two attempts to reach a server. Calls fail during it, also if that server is
	// back and leads again.
	redialMax = time.Second
)

// Forwarder forwards the calls of users, and of machines that join, to the leader. It forwards their credentials too,
// and the leader authenticates them itself.
type Forwarder struct {
	leads func() bool
	// leader returns the address of the leader, or "" if there is none.
	leader   func() string
	identity *machine.Identity
	dial     []grpc.DialOption
	methods  map[string]method

	mu   sync.Mutex
	addr string
	conn *leaderConn
}

// leaderConn is a connection to the leader. When it is replaced, it closes after its last call.
type leaderConn struct {
	*grpc.ClientConn
	Calls sync.WaitGroup
}

// end closes the connection when every call and stream on it has ended.
func (c *leaderConn) end() {
	go func() {
		c.Calls.Wait()
		c.Close()
	}()
}

// method has the message types of a method that can be forwarded.
type method struct{ in, out protoreflect.MessageType }

// New returns a forwarder. leads reports whether this server is the leader, and leader returns the leader's address.
func New(
	leads func() bool, leader func() string, identity *machine.Identity, dial ...grpc.DialOption,
) (*Forwarder, error) {
	f := &Forwarder{leads: leads, leader: leader, identity: identity, dial: dial, methods: map[string]method{}}
	services := []protoreflect.ServiceDescriptor{
		pb.File_control_proto.Services().ByName("Control"), pb.File_join_proto.Services().ByName("Machines"),
	}
	for _, s := range services {
		for i := range s.Methods().Len() {
			m := s.Methods().Get(i)
			in, err := protoregistry.GlobalTypes.FindMessageByName(m.Input().FullName())
			if err != nil {
				return nil, err
			}
			out, err := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
			if err != nil {
				return nil, err
			}
			f.methods["/"+string(s.FullName())+"/"+string(m.Name())] = method{in, out}
		}
	}
	// These depend on the client certificate of the machine, which cannot be forwarded.
	delete(f.methods, pb.Machines_Renew_FullMethodName)
	delete(f.methods, pb.Machines_Report_FullMethodName)
	delete(f.methods, pb.Machines_CreateAdminToken_FullMethodName)
	return f, nil
}

// Forwards reports whether a call would be forwarded now.
func (f *Forwarder) Forwards(name string) bool {
	_, known := f.methods[name]
	return known && !f.leads()
}

// Unary handles a call on the leader, and forwards it on other servers.
func (f *Forwarder) Unary(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	m, known := f.methods[info.FullMethod]
	if !known {
		return next(ctx, request)
	}
	for limit := (retryLimit{deadline: time.Now().Add(LeaderWait)}); ; {
		conn, err := f.awaitLeader(ctx, limit.deadline)
		if err != nil {
			return nil, pb.Error(err)
		}
		if conn == nil {
			reply, err := next(ctx, request)
			if limit.shouldRetry(ctx, err) {
				continue
			}
			return reply, err
		}
		reply := m.out.New().Interface()
		var trailer metadata.MD
		err = conn.Invoke(outgoing(ctx), info.FullMethod, request, reply, grpc.Trailer(&trailer))
		conn.Calls.Done()
		if limit.shouldRetry(ctx, err) {
			continue
		}
		if len(trailer) > 0 {
			_ = grpc.SetTrailer(ctx, trailer) // fails only if the call is over
		}
		return reply, err
	}
}

// electionWait is how long a call is retried after a leader has refused it.
const electionWait = 2 * LeaderWait

// retryLimit is the time that a call has to find a leader. It starts again with the first refusal, because a leader
// whose disk hangs holds a call for a long time before it steps down.
type retryLimit struct {
	deadline time.Time
	refused  bool
}

// shouldRetry reports, after a short pause, whether to retry a call. That is safe if the server was not the leader any
// more, or was handing over the leadership: it has changed nothing, or the call has a request ID.
func (l *retryLimit) shouldRetry(ctx context.Context, err error) bool {
	if status.Code(err) != codes.Aborted || ctx.Err() != nil {
		return false
	}
	if !l.refused {
		*l = retryLimit{deadline: time.Now().Add(electionWait), refused: true}
	}
	if time.Now().After(l.deadline) {
		return false
	}
	sleep(ctx)
	return true
}

// Stream handles a stream on the leader, and forwards it on other servers.
func (f *Forwarder) Stream(srv any, in grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	m, known := f.methods[info.FullMethod]
	if !known {
		return next(srv, in)
	}
	conn, err := f.awaitLeader(in.Context(), time.Now().Add(LeaderWait))
	if err != nil {
		return pb.Error(err)
	}
	if conn == nil {
		return next(srv, in)
	}
	defer conn.Calls.Done()
	ctx, cancel := context.WithCancel(outgoing(in.Context()))
	defer cancel()
	out, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, info.FullMethod)
	if err != nil {
		return err
	}
	go func() {
		defer panics.Recover(ctx)
		for {
			request := m.in.New().Interface()
			if err := in.RecvMsg(request); err != nil {
				if errors.Is(err, io.EOF) {
					_ = out.CloseSend() // RecvMsg returns its error
				} else {
					cancel()
				}
				return
			}
			if out.SendMsg(request) != nil { // RecvMsg returns its error
				return
			}
		}
	}()
	return pump(in, out, m)
}

// pump copies replies to the caller until the leader ends the stream.
func pump(in grpc.ServerStream, out grpc.ClientStream, m method) error {
	for {
		var reply proto.Message = m.out.New().Interface()
		if err := out.RecvMsg(reply); err != nil {
			in.SetTrailer(out.Trailer())
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		if err := in.SendMsg(reply); err != nil {
			return err
		}
	}
}

// awaitLeader returns the connection to the leader, like Connect, or nil on the leader itself. Without a leader it
// waits for one.
func (f *Forwarder) awaitLeader(ctx context.Context, deadline time.Time) (*leaderConn, error) {
	addr, err := f.awaitAddr(ctx, deadline)
	if err != nil || addr == "" {
		return nil, err
	}
	return f.Connect(addr)
}

// Redirect returns nil on the leader. On another server, it returns the error that makes a client call the leader. It
// is for calls that depend on a client certificate.
func (f *Forwarder) Redirect(ctx context.Context) error {
	addr, err := f.awaitAddr(ctx, time.Now().Add(LeaderWait))
	if err == nil && addr != "" {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(pb.LeaderKey, addr)) // fails only if the call is over
		err = api.Errorf(api.CodeNotLeader, "this server does not lead the rack, %s does", addr)
	}
	return pb.Error(err)
}

// awaitAddr returns the address of the leader, or "" on the leader itself. Without a leader it waits for one.
func (f *Forwarder) awaitAddr(ctx context.Context, deadline time.Time) (string, error) {
	forwarded := len(metadata.ValueFromIncomingContext(ctx, forwardedKey)) > 0
	for {
		if f.leads() {
			return "", nil
		}
		addr := f.leader()
		switch {
		case forwarded:
			return "", api.Errorf(api.CodeNotLeader, "this server does not lead the rack any more")
		case addr != "":
			return addr, nil
		case ctx.Err() != nil || time.Now().After(deadline):
			return "", api.Errorf(api.CodeUnavailable,
				"the rack has no leader: more than half of its servers must run; see on each: systemctl status slipway-server")
		}
		sleep(ctx)
	}
}

func sleep(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(leaderPoll):
	}
}

// Connect returns a connection to an address, and reuses the last one if possible. It adds the caller to Calls, and
// the caller must call Calls.Done when it has its reply.
func (f *Forwarder) Connect(addr string) (*leaderConn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.addr == addr {
		f.conn.Calls.Add(1)
		return f.conn, nil
	}
	wait := backoff.DefaultConfig
	wait.MaxDelay = redialMax
	conn, err := grpc.NewClient("passthrough:///"+addr, append([]grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: wait, MinConnectTimeout: LeaderWait}),
		grpc.WithTransportCredentials(credentials.NewTLS(f.identity.Client(machine.RoleServer))), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MessageMax), grpc.MaxCallSendMsgSize(MessageMax)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		// With fixed windows, gRPC does not measure the bandwidth, which costs a message after each small message.
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window),
	}, f.dial...)...)
	if err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "reach the leader at %s: %w", addr, err)
	}
	if f.conn != nil {
		f.conn.end() // a former leader ends its calls itself
	}
	f.addr, f.conn = addr, &leaderConn{ClientConn: conn}
	f.conn.Calls.Add(1)
	return f.conn, nil
}

// Redial makes later calls use a new connection, with the new certificate. Calls on the old one continue.
func (f *Forwarder) Redial() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conn != nil {
		f.conn.end()
		f.addr, f.conn = "", nil
	}
}

// Close closes the connection to the leader.
func (f *Forwarder) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conn != nil {
		f.conn.Close()
	}
}

// window is the flow control window: how many bytes the leader may send before they are read.
const window = 1 << 20

// MessageMax is the largest message between servers, in bytes.
const MessageMax = 32 << 20

// outgoing copies the metadata that says who calls, and why.
func outgoing(ctx context.Context) context.Context {
	in, _ := metadata.FromIncomingContext(ctx)
	out := metadata.Pairs(forwardedKey, "yes")
	for k, values := range in {
		if k == "authorization" || strings.HasPrefix(k, "slipway-") {
			out[k] = values
		}
	}
	return metadata.NewOutgoingContext(ctx, out)
}
