package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
)

// messageMax is the maximum size of one message in either direction, in bytes.
const messageMax = 32 << 20

// Context has what a client needs to connect to a rack.
type Context struct {
	// Addr is "host:port" of a server.
	Addr string `json:"addr"`
	// Others are addresses of other servers, for when that one does not respond.
	Others []string `json:"others,omitempty"`
	// Servers are the servers that the rack has named at the time Learned.
	Servers []string  `json:"servers,omitempty"`
	Learned time.Time `json:"learned,omitzero"`
	// CA is the PEM of the rack CA; if empty, the system's CAs are trusted.
	CA string `json:"ca,omitempty"`
	// Token is the secret of an access token.
	Token string `json:"token"`
	// Person is the name under which a person has logged in to get Token; "" for a static token.
	Person string `json:"person,omitempty"`
	// Dial opens connections to servers; nil dials TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error) `json:"-"`
}

// addrs returns each address once, in the order in which they are tried.
func (c Context) addrs() (all []string) {
	for _, addr := range slices.Concat([]string{c.Addr}, c.Others, c.Servers) {
		if !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

// Client is a connection to a rack.
type Client struct {
	conns *Conn          // nil if the caller of New owns the connection
	trust *machine.Trust // nil for the CAs of the system
	rpc   pb.ControlClient
}

// New returns a client for a connection that the caller owns and closes. The connection identifies the caller.
// Unlike Dial, it does not check whether the rack is too old, because servers use it to call themselves.
func New(conn grpc.ClientConnInterface) *Client {
	own := &levelConn{conn: conn}
	own.accepted.Store(true)
	return &Client{rpc: pb.NewControlClient(own)}
}

// Dial returns a client. It does not wait for a connection: the first call does.
func Dial(_ context.Context, c Context) (*Client, error) {
	if c.Addr == "" {
		return nil, api.Errorf(api.CodeInvalid, "no address of a rack is given")
	}
	if _, _, err := net.SplitHostPort(c.Addr); err != nil {
		return nil, api.Errorf(api.CodeInvalid,
			"address of the rack %.80q is not HOST:PORT, such as rack.example.com:7420", c.Addr)
	}
	conf, trust := &tls.Config{MinVersion: tls.VersionTLS13}, (*machine.Trust)(nil)
	if c.CA != "" {
		var err error
		if trust, err = machine.NewTrust([]byte(c.CA)); err != nil {
			return nil, api.Errorf(api.CodeInvalid, "the CA of the rack at %s is not a PEM certificate", c.Addr)
		}
		conf = trust.Client()
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(credentials.NewTLS(conf)),
		grpc.WithPerRPCCredentials(token(c.Token)),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageMax), grpc.MaxCallSendMsgSize(messageMax)),
		grpc.WithNoProxy(),
	}
	if c.Dial != nil {
		options = append(options, grpc.WithContextDialer(c.Dial))
	}
	conns, err := NewConn(c.addrs(), options...)
	if err != nil {
		return nil, err
	}
	return &Client{conns: conns, trust: trust, rpc: pb.NewControlClient(&levelConn{conn: conns})}, nil
}

// CA returns the PEM of the rack's CAs, as the servers last sent them. Callers should store it: it differs
// from the Context's CA if the rack is replacing its CA, or has replaced it.
func (c *Client) CA() string {
	if c.trust == nil {
		return ""
	}
	return string(c.trust.PEM())
}

// Close closes the connection and ends every call on it. A connection that was passed to New stays open.
func (c *Client) Close() error {
	if c.conns == nil {
		return nil
	}
	return c.conns.Close()
}

// token is a secret that is sent with every call.
type token string

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (t token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(t)}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials: the secret is never sent unencrypted.
func (token) RequireTransportSecurity() bool { return true }

// requestID returns a random ID for a call that writes.
func requestID() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // documented to never fail
	return hex.EncodeToString(b)
}

// one decodes an answer with one object.
func one[T any](d *pb.Document, err error) (T, error) {
	if err != nil {
		var zero T
		return zero, pb.FromError(err)
	}
	return pb.Unmarshal[T](d.GetJson())
}

// many decodes an answer with a list.
func many[T any](d *pb.Documents, err error) ([]T, error) {
	if err != nil {
		return nil, pb.FromError(err)
	}
	return pb.List[T](d)
}

// done converts the error of a call with an empty answer.
func done(_ *pb.Empty, err error) error { return pb.FromError(err) }

// wrap adds the failed operation to an error that does not come from a rack.
func wrap(op string, err error) error { return fmt.Errorf("%s: %w", op, err) }
