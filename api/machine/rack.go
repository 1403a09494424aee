package machine

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/durable"
)

// rackFile has what a machine stores about its rack, next to its identity.
const rackFile = "rack.json"

// Rack is what a machine stores about its rack.
type Rack struct {
	Name    string    `json:"name"`
	Servers []Address `json:"servers"` // the leader at that time first
}

// Address has the addresses of a server.
type Address struct {
	Addr     string `json:"addr"` // for clients and agents
	Registry string `json:"registry"`
}

// Addresses returns the addresses that servers report.
func Addresses(s *pb.Servers) []Address {
	var out []Address
	for _, a := range s.GetServer() {
		out = append(out, Address{a.Addr, a.Registry})
	}
	return out
}

// LoadRack reads what Keep stored in the directory of an identity. If there is nothing, the error has the code
// not_found.
func LoadRack(dir string) (Rack, error) {
	var r Rack
	b, err := os.ReadFile(filepath.Join(dir, rackFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, api.Errorf(api.CodeNotFound, "%s remembers no rack: %w", dir, err)
	}
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		return r, fmt.Errorf("read what is known of the rack: %w", err)
	}
	return r, nil
}

// Keep stores it in the directory of an identity.
func (r Rack) Keep(dir string) error {
	b, err := json.Marshal(r)
	if err == nil {
		err = durable.WriteFile(filepath.Join(dir, rackFile), b)
	}
	if err != nil {
		return fmt.Errorf("keep what is known of the rack: %w", err)
	}
	return nil
}

// Grpc returns the addresses for clients and agents.
func (r Rack) Grpc() []string {
	var out []string
	for _, s := range r.Servers {
		out = append(out, s.Addr)
	}
	return out
}

// DialFunc opens a connection.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// RegistryDialer returns a function for http.Transport.DialTLSContext. It connects api.RackHost to the registry of the
// first server that answers, with the identity in dir. It reads the servers and the certificate for each connection,
// because both may change on disk at any time. Every other host gets normal TLS. A nil dial dials TCP.
func RegistryDialer(dir string, dial DialFunc) DialFunc {
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		if host != api.RackHost {
			return overTLS(ctx, dial, addr, &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12})
		}
		id, err := Open(dir)
		if err != nil {
			return nil, err
		}
		rack, err := LoadRack(dir)
		if err != nil {
			return nil, err
		}
		return firstRegistry(ctx, rack.Servers, func(ctx context.Context, addr string) (net.Conn, error) {
			return overTLS(ctx, dial, addr, id.Client(RoleServer))
		})
	}
}

// headStart is how long a server may take to accept a connection before the next one is dialled, too. A machine
// without power refuses nothing.
const headStart = 500 * time.Millisecond

// firstRegistry dials the registries of servers in order, and returns the first connection.
func firstRegistry(
	ctx context.Context, servers []Address, dial func(context.Context, string) (net.Conn, error),
) (net.Conn, error) {
	ctx, decided := context.WithCancel(ctx)
	defer decided()
	conns, failures := make(chan net.Conn), make(chan error, len(servers))
	var failed error = api.Errorf(api.CodeUnavailable, "no server of the rack is known")
	for pending := 0; pending > 0 || len(servers) > 0; {
		var next <-chan time.Time
		if len(servers) > 0 {
			addr := servers[0].Registry
			servers, pending, next = servers[1:], pending+1, time.After(headStart)
			go func() {
				conn, err := dial(ctx, addr)
				if err != nil {
					failures <- api.Errorf(api.CodeUnavailable, "reach the registry at %s: %w", addr, err)
					return
				}
				select {
				case conns <- conn:
				case <-ctx.Done():
					conn.Close()
					failures <- context.Cause(ctx)
				}
			}()
		}
		select {
		case conn := <-conns:
			return conn, nil
		case failed = <-failures:
			pending--
		case <-next:
		}
	}
	return nil, failed
}

func overTLS(ctx context.Context, dial DialFunc, addr string, conf *tls.Config) (net.Conn, error) {
	raw, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, conf)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}
