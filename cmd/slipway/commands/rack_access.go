package commands

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// accessRoles maps role names to those of the rack. It accepts the names that Convox uses too.
func accessRoles() map[string]string {
	return map[string]string{
		"read": api.RoleViewer, "write": api.RoleDeployer,
		api.RoleViewer: api.RoleViewer, api.RoleDeployer: api.RoleDeployer, api.RoleAdmin: api.RoleAdmin,
	}
}

func (s CLI) accessCommand() *cobra.Command {
	role, expires, hours := "", "12h", 0
	var life time.Duration
	c := s.NewCommand(shell.Command{
		Use: "access", Short: "Create a RACK_URL for the convox CLI",
		Long: "Create a token and print it as a RACK_URL, for the convox CLI and other\n" +
			"programs that use Convox's rack API. The roles are admin, deployer and viewer,\n" +
			"which Convox calls admin, write and read. To list or remove these tokens, use\n" +
			"`slipway rack tokens`.",
		Example: "  slipway rack access --role write\n  slipway rack access --role read --expires 90d",
		Check: func(_ context.Context, _ []string) (err error) {
			if accessRoles()[role] == "" {
				return shell.Usage("--role must be admin, deployer or viewer; write and read work too")
			}
			life, err = shell.ParseLife(expires)
			if err != nil {
				return err
			}
			if hours > 0 {
				life = time.Duration(hours) * time.Hour
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.access(ctx, c, accessRoles()[role], life)
		}),
	})
	c.Flags().StringVar(&role, "role", "", "admin, deployer or viewer")
	c.Flags().StringVar(&expires, "expires", expires, "how long the token lasts, such as 90d or 12h, or never")
	c.Flags().IntVar(&hours, "duration-in-hours", 0, "same as --expires, in hours")
	return c
}

func (s CLI) access(ctx context.Context, c shell.Call, role string, life time.Duration) error {
	host, err := s.apiHost(ctx, c.Rack)
	if err != nil {
		return err
	}
	random := make([]byte, 6)
	_, _ = rand.Read(random) // documented to never fail
	token, secret, err := c.Rack.CreateToken(ctx,
		client.NewToken{Name: "jwt-" + role + "-" + hex.EncodeToString(random), Role: role, Life: life})
	if err != nil {
		return err
	}
	at := url.URL{Scheme: "https", User: url.UserPassword("jwt", secret), Host: host}
	return s.Print(map[string]any{"url": at.String(), "token": token}, func() error {
		return s.Println("RACK_URL=" + at.String())
	})
}

// apiHost returns the address of the HTTP API of the rack that the CLI is logged in to.
func (s CLI) apiHost(ctx context.Context, rack *client.Client) (string, error) {
	servers, err := rack.Servers(ctx)
	if err != nil {
		return "", err
	}
	conf, err := s.LoadConfig()
	if err != nil {
		return "", err
	}
	_, target, err := s.ChooseRack(conf)
	if err != nil {
		return "", err
	}
	return httpsAddress(answering(ctx, target, servers), servers)
}

// answering returns the address of a login. If that machine is gone, it returns the address of a server that is alive.
func answering(ctx context.Context, login client.Context, servers []api.Server) string {
	alive := slices.IndexFunc(servers, func(one api.Server) bool { return one.Status == "alive" })
	if alive < 0 || len(login.Others)+len(login.Servers) == 0 { // so the CLI has reached the rack at that address
		return login.Addr
	}
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", login.Addr)
	if err != nil {
		return servers[alive].Addr
	}
	conn.Close()
	return login.Addr
}

// httpsAddress returns the host of an address, with the HTTPS port of the server there.
func httpsAddress(addr string, servers []api.Server) (string, error) {
	i := max(slices.IndexFunc(servers, func(one api.Server) bool { return one.Addr == addr }), 0)
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return "", fmt.Errorf("address %q of the rack: %w", addr, err)
	}
	if len(servers) == 0 {
		return "", api.Errorf(api.CodeUnavailable, "the rack reports no servers; try again in a moment")
	}
	_, port, err := net.SplitHostPort(servers[i].Registry)
	if err != nil {
		return "", fmt.Errorf("server %s does not report its HTTPS port: %w", servers[i].Called(), err)
	}
	return net.JoinHostPort(host, port), nil
}
