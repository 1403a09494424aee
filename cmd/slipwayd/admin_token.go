package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/server"
)

const (
	// adminTokenLife is how long the token is valid by default. That is enough to log in and create one that lasts.
	adminTokenLife = 24 * time.Hour
	// dialOwnMax is how long the server on this machine may take to accept a connection.
	dialOwnMax = 5 * time.Second
)

// adminTokenCommand creates an admin token for root on a server.
func adminTokenCommand() *cobra.Command {
	var dir, reason string
	var life time.Duration
	cmd := &cobra.Command{
		Use: "admin-token [NAME]", Short: "Create an admin token if all admin tokens are lost",
		Args: cobra.MaximumNArgs(1),
		Long: "Get back into a rack after all its admins have lost their tokens. Run this\n" +
			"command as root on a server, while the server is running. It authenticates with\n" +
			"the key of the server's certificate, which only root can read. The audit log\n" +
			"records which server the token was created on.\n\n" +
			"The token's secret is printed once, to standard output. The token expires soon,\n" +
			"so log in with it and create a permanent token. If you omit NAME, the token is\n" +
			"named after the current time.",
		Example: "  slipwayd admin-token\n" +
			"  slipwayd admin-token | slipway login 192.0.2.1:7420 --ca /var/lib/slipway/server/machine/trust.pem",
		RunE: func(cmd *cobra.Command, args []string) error {
			r := &pb.AdminTokenRequest{Name: "root-" + time.Now().UTC().Format("2006-01-02-150405"),
				ExpiresSeconds: int64(life / time.Second)}
			if len(args) > 0 {
				r.Name = args[0]
			}
			addr, reply, err := createAdminToken(pb.WithReason(cmd.Context(), reason), dir, r)
			if err != nil {
				return err
			}
			token, err := pb.Unmarshal[api.Token](reply.GetToken())
			if err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), reply.GetSecret())
			fmt.Fprintf(cmd.ErrOrStderr(), `This is the secret of the admin token %s. It is shown only once, and expires on %s.
Log in with it, and create a token that lasts:
  slipway login %s --ca %s
  slipway rack tokens create NAME --role admin
`, token.Name, token.Expires.UTC().Format("2006-01-02 15:04:05 MST"), addr, filepath.Join(dir, server.TrustFile))
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "/var/lib/slipway/server", "the server's data directory")
	cmd.Flags().DurationVar(&life, "expires", adminTokenLife, "how long the token lasts, such as 30m or 12h")
	cmd.Flags().StringVar(&reason, "reason", "", "reason for creating the token, recorded in the audit log")
	return cmd
}

// createAdminToken asks the rack of the server in dir for an admin token, and returns the server's address as well.
func createAdminToken(ctx context.Context, dir string, r *pb.AdminTokenRequest) (string, *pb.CreateTokenReply, error) {
	identity, addr, err := ownServer(dir)
	if err != nil {
		return "", nil, err
	}
	probe, err := (&net.Dialer{Timeout: dialOwnMax}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", nil, api.Errorf(api.CodeUnavailable,
			"the server in %s does not run (%w); start it first, for example with: systemctl start slipway-server", dir, err)
	}
	probe.Close()
	conn, err := client.NewConn([]string{addr}, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(identity.Client(machine.RoleServer))))
	if err != nil {
		return "", nil, err
	}
	defer conn.Close()
	reply, err := pb.NewMachinesClient(conn).CreateAdminToken(ctx, r)
	switch status.Code(err) {
	case codes.OK:
		return addr, reply, nil
	case codes.Aborted:
		return "", nil, api.Errorf(api.CodeNotLeader, "the rack is electing a leader; try again in a few seconds")
	}
	return "", nil, pb.FromError(err)
}

// ownServer returns the identity and the address of the server whose data is in dir.
func ownServer(dir string) (*machine.Identity, string, error) {
	at := filepath.Dir(filepath.Join(dir, server.TrustFile))
	identity, err := machine.Open(at)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, "", api.Errorf(api.CodeDenied, "only root can create an admin token: %w", err)
	case api.CodeOf(err) == api.CodeNotFound:
		return nil, "", api.Errorf(api.CodeNotFound,
			"%s has no data of a server; type this on a server, and name the directory with --dir if it is another one", dir)
	case err != nil:
		return nil, "", err
	case identity.Name().Role != machine.RoleServer:
		return nil, "", api.Errorf(api.CodeDenied, "%s belongs to a node, and only servers can create an admin token", dir)
	}
	rack, err := machine.LoadRack(at)
	if err != nil || len(rack.Servers) == 0 {
		return nil, "", api.Errorf(api.CodeUnavailable,
			"the server in %s has not run with this version yet; start it again, for example with: systemctl restart slipway-server",
			dir)
	}
	return identity, rack.Servers[0].Addr, nil
}
