package machine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/pb"
)

// joinMax is the timeout of one attempt to join. For a server, this includes becoming part of the quorum.
const joinMax = 30 * time.Second

// Joining has the parameters with which a machine joins a rack.
type Joining struct {
	Servers []string // addresses, tried in order
	Token   string
	// Request is the request to send. Its Token and Request are filled in.
	Request *pb.JoinRequest
	// Taken receives the reply before the certificate is stored; may be nil. If it returns an error, the machine has
	// not joined.
	Taken func(*pb.JoinReply) error
	// Dial opens connections; nil dials TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Join requests a certificate from the servers, stores it in dir and returns it with the reply. It asks each server
// once; the error contains the answer of each one.
func Join(ctx context.Context, dir string, j Joining) (*Identity, *pb.JoinReply, error) {
	secret, fingerprint, err := ParseJoinToken(j.Token)
	if err != nil {
		return nil, nil, err
	}
	key, request, err := NewRequest()
	if err != nil {
		return nil, nil, err
	}
	j.Request.Token, j.Request.Request = secret, request
	failed := api.Errorf(api.CodeInvalid, "no address of a server is given; use --join HOST:PORT")
	for _, addr := range j.Servers {
		reply, err := j.ask(ctx, addr, fingerprint)
		if err == nil && j.Taken != nil {
			err = j.Taken(reply)
		}
		if err == nil {
			id, err := Keep(dir, key, reply.GetCertificate().GetChain(), reply.GetCertificate().GetTrust())
			return id, reply, err
		}
		failed = api.Errorf(api.CodeOf(err), "join through %s: %w", addr, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, nil, failed
}

// ask sends the request to one server.
func (j *Joining) ask(ctx context.Context, addr, fingerprint string) (*pb.JoinReply, error) {
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	refused := make(chan error, 1)
	conf := pinned(fingerprint)
	check := conf.VerifyConnection
	conf.VerifyConnection = keepFirst(check, refused)
	options := []grpc.DialOption{grpc.WithTransportCredentials(credentials.NewTLS(conf)), grpc.WithNoProxy()}
	if j.Dial != nil {
		options = append(options, grpc.WithContextDialer(j.Dial))
	}
	conn, err := grpc.NewClient("passthrough:///"+addr, options...)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	defer conn.Close()
	reply, err := pb.NewMachinesClient(conn).Join(ctx, j.Request)
	if err == nil {
		return reply, nil
	}
	select {
	case why := <-refused: // says more than "connection error"
		return nil, why
	default:
		return nil, pb.FromError(err)
	}
}

// ProofHash returns what the rack stores of the secret with which a node joins again.
func ProofHash(proof string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(proof))) }

// Renew replaces the certificate with a new one, with a new key. conn is a connection to a server that was
// authenticated with the old certificate.
func (i *Identity) Renew(ctx context.Context, conn grpc.ClientConnInterface, hosts []string) error {
	key, request, err := NewRequest()
	if err != nil {
		return err
	}
	reply, err := pb.NewMachinesClient(conn).Renew(ctx, &pb.RenewRequest{Request: request, Host: hosts})
	if err != nil {
		return fmt.Errorf("renew the machine's certificate: %w", pb.FromError(err))
	}
	return i.Replace(key, reply.GetChain(), reply.GetTrust())
}

const (
	// reportWait is how long the servers may hold a report while nothing changes.
	reportWait = 5 * time.Minute
	// reportRetry and reportRetryMax are the first and the longest wait after a failed report. Each wait is twice as
	// long as the one before.
	reportRetry    = time.Second
	reportRetryMax = 15 * time.Second
)

// Follow reports to the servers which certificates the machine has, over a connection that is authenticated with its
// own. It renews the certificate as soon as the servers want others, because the rack is replacing its CA. It
// runs until ctx ends, and reports errors to failed.
func (i *Identity) Follow(
	ctx context.Context, conn grpc.ClientConnInterface, renew func(context.Context) error, failed func(error),
) error {
	retry := reportRetry
	for {
		issuer, trusts := i.Holds()
		reply, err := pb.NewMachinesClient(conn).Report(ctx,
			&pb.ReportRequest{Issuer: issuer, Trusts: trusts, WaitMs: reportWait.Milliseconds()})
		if err = pb.FromError(err); err == nil && (reply.Issuer != issuer || !slices.Equal(reply.Trusts, trusts)) {
			if err = renew(ctx); err == nil {
				if now, all := i.Holds(); now != reply.Issuer || !slices.Equal(all, reply.Trusts) {
					err = api.Errorf(api.CodeUnavailable, "the server that renews certificates does not know the rack CA yet")
				}
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			retry = reportRetry
			continue
		}
		failed(err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retry):
		}
		retry = min(2*retry, reportRetryMax)
	}
}

// keepFirst wraps check and keeps its first error, because gRPC wraps it until it cannot be recognised.
func keepFirst[T any](check func(T) error, refused chan error) func(T) error {
	return func(s T) error {
		err := check(s)
		var known *api.Error
		if errors.As(err, &known) {
			select {
			case refused <- err:
			default:
			}
		}
		return err
	}
}
