package machine

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/pb"
)

// ErrDamaged is wrapped by the error for an identity whose files are invalid or incomplete.
var ErrDamaged = errors.New("the machine's identity is damaged")

// reissueMax is the timeout of Reissue.
const reissueMax = 10 * time.Second

// Valid reports whether a time is within the certificate's validity. Otherwise servers refuse even to renew it.
func (i *Identity) Valid(now time.Time) bool {
	from, until := i.Life()
	return !now.Before(from) && now.Before(until)
}

// LocalServer is the server that runs on the same machine as a node.
type LocalServer struct {
	// Dir is the directory with the server's identity.
	Dir string
	// Dial opens connections; nil dials TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Reissue gets a new certificate for a node whose own is unusable, and stores it in dir. An Identity that is open on
// dir must be reloaded. The request is authenticated with the server's key, which only root on that machine can read.
// The rack refuses a node that it has removed or never had. While the server is not ready, the error has the code
// unavailable.
func (l LocalServer) Reissue(ctx context.Context, dir string, node api.NodeID, hosts []string) error {
	server, conn, err := l.connect()
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "reach the server on this machine: %w", err)
	}
	defer conn.Close()
	name := Name{Cluster: server.Cluster, Role: RoleAgent, ID: string(node)}
	key, _, err := NewRequest()
	if err != nil {
		return err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{URIs: []*url.URL{name.URI()}}, key)
	if err != nil {
		return fmt.Errorf("ask for a certificate: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, reissueMax)
	defer cancel()
	reply, err := pb.NewMachinesClient(conn).Renew(ctx, &pb.RenewRequest{Request: request, Host: hosts})
	if err != nil {
		return fmt.Errorf("get a certificate from the server on this machine: %w", pb.FromError(err))
	}
	chain, err := parseAuthorities(reply.GetChain())
	if err != nil {
		return err
	}
	if got, _ := NameOf(chain[0]); got != name {
		return api.Errorf(api.CodeConflict, "the server on this machine is too old to certify %s; upgrade the server", name)
	}
	_, err = Keep(dir, key, reply.GetChain(), reply.GetTrust())
	return err
}

// connect returns the server's name, and a connection to the server with its own identity.
func (l LocalServer) connect() (Name, *grpc.ClientConn, error) {
	id, err := Open(l.Dir)
	if err != nil {
		return Name{}, nil, err
	}
	rack, err := LoadRack(l.Dir)
	if err != nil {
		return Name{}, nil, err
	}
	if len(rack.Servers) == 0 {
		return Name{}, nil, fmt.Errorf("%s has no address", l.Dir)
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(credentials.NewTLS(id.Client(RoleServer))), grpc.WithNoProxy(),
	}
	if l.Dial != nil {
		options = append(options, grpc.WithContextDialer(l.Dial))
	}
	conn, err := grpc.NewClient("passthrough:///"+rack.Servers[0].Addr, options...)
	return id.Name(), conn, err
}

// RequestedName returns the machine that a certificate signing request names. Only the requests of Reissue name one.
func RequestedName(request []byte) (Name, bool) {
	r, err := x509.ParseCertificateRequest(request)
	if err != nil {
		return Name{}, false
	}
	return NameOf(&x509.Certificate{URIs: r.URIs})
}
