package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/agent/network"
	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/durable"
)

// joinMax is how long a service may take to join.
const joinMax = 3 * time.Minute

// connectMax is how long a node that has joined may take to reach another over WireGuard.
const connectMax = 45 * time.Second

// joining brings a machine with the installed package into a rack.
type joining struct {
	setup
	role, token string
	servers     []string
	http, https int
	// connected tests the encrypted network of the node in a directory; it may be nil.
	connected func(dir string) error
}

func joinCommand() *cobra.Command {
	j := joining{setup: packageSetup(), connected: network.CheckConnected}
	cmd := &cobra.Command{
		Use: "join SERVER...", Short: "Join this machine to a rack", Args: cobra.MinimumNArgs(1),
		Long: "Join this machine to a rack as a node or as a server. The command writes the\n" +
			"service's settings, starts the service, and enables it at boot. SERVER is the\n" +
			"HOST:PORT of one of the rack's servers. To give the machine both roles, run the\n" +
			"command twice, starting with --role server.\n\n" +
			"The join token is read from standard input, and is not stored. An admin can\n" +
			"create one with `slipway rack join-token`.\n\n" +
			"You need root, and the Slipway package must be installed. If the command is\n" +
			"interrupted, run it again. `slipway nodes add` does all of this for you over\n" +
			"SSH.",
		Example: "  slipwayd join 192.0.2.1:7420 < join-agent.token\n" +
			"  slipwayd join 192.0.2.1:7420 --role server --domain apps.example.com < join-server.token",
		RunE: func(cmd *cobra.Command, args []string) error {
			j.out, j.servers = cmd.OutOrStdout(), args
			if err := j.complete(); err != nil {
				return err
			}
			token, err := io.ReadAll(io.LimitReader(cmd.InOrStdin(), 4<<10))
			if err != nil {
				return fmt.Errorf("read the join token from standard input: %w", err)
			}
			j.token = strings.TrimSpace(string(token))
			return j.join(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&j.role, "role", machine.RoleAgent, "role of the machine: agent (a node) or server")
	cmd.Flags().StringVar(&j.address, "address", "",
		"IP address that other machines use to reach this one (default: the address of the default route)")
	cmd.Flags().StringVar(&j.domain, "domain", "", "for a server: the rack's domain, as shown by slipway rack")
	cmd.Flags().IntVar(&j.http, "http", 80, "HTTP port of the rack's routers")
	cmd.Flags().IntVar(&j.https, "https", 443, "HTTPS port of the rack's routers")
	j.clientFlag(cmd)
	return cmd
}

// plainAddr matches the addresses that can stand in an environment file.
var plainAddr = regexp.MustCompile(`^[\w.:\[\]-]+:\d+$`)

// complete checks the options and the machine.
func (j *joining) complete() error {
	for _, addr := range j.servers {
		if _, _, err := net.SplitHostPort(addr); err != nil || !plainAddr.MatchString(addr) {
			// Not quoted: it may be a token.
			return api.Errorf(api.CodeInvalid, "a server is HOST:PORT, such as 10.0.0.11:7420; the token goes to standard input")
		}
	}
	if _, err := netip.ParseAddr(j.address); j.address != "" && err != nil {
		return api.Errorf(api.CodeInvalid, "--address %q is not an IP address", j.address)
	}
	switch j.role {
	case machine.RoleServer:
		return j.setup.complete()
	case machine.RoleAgent:
		return j.checkMachine()
	}
	return api.Errorf(api.CodeInvalid, "--role %q is not agent or server", j.role)
}

// identity returns the directory with the identity of a role.
func (j *joining) identity(role string) string {
	if role == machine.RoleServer {
		return filepath.Join(j.data, "server", "machine")
	}
	return filepath.Join(j.data, "machine")
}

// checkRack returns an error if the machine belongs to another rack than the token. known means that it has joined in
// its role.
func (j *joining) checkRack() (known bool, err error) {
	_, fingerprint, err := machine.ParseJoinToken(j.token)
	if err != nil {
		return false, err
	}
	for _, role := range []string{machine.RoleServer, machine.RoleAgent} {
		id, err := machine.Open(j.identity(role))
		if api.CodeOf(err) == api.CodeNotFound {
			continue
		}
		if err != nil {
			return false, err
		}
		if _, trusts := id.Holds(); !slices.Contains(trusts, fingerprint) {
			return false, api.Errorf(api.CodeConflict, "this machine is %s, and the token is for another rack or another CA; "+
				"to move the machine, remove it from its rack and clean it, see docs/rack/operate.md", id.Name())
		}
		known = known || role == j.role
	}
	return known, nil
}

// join starts the service with the token, and removes the token afterwards.
func (j *joining) join(ctx context.Context) error {
	known, err := j.checkRack()
	if err != nil {
		return err
	}
	unit, file := "slipway-"+j.role, filepath.Join(j.etc, "joining-"+j.role+".token")
	if !known { // it may still try with the token of an earlier run
		if _, err := j.run(ctx, "", "systemctl", "stop", unit); err != nil {
			return err
		}
	}
	if err := durable.WriteFile(file, []byte(j.token+"\n")); err != nil {
		return fmt.Errorf("write the join token: %w", err)
	}
	addresses := "--node-addr " + j.address + " --router-host 0.0.0.0"
	flags := fmt.Sprint("--http ", j.http, " --https ", j.https)
	if j.role == machine.RoleServer {
		addresses, flags = j.serverAddresses(), "--domain "+j.domain+" "+flags
	}
	servers := strings.Join(j.servers, ",")
	limited, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	err = j.start(limited, j.role, j.identity(j.role), "--join "+servers+" --token-file "+file, addresses, flags)
	if err != nil && errors.Is(limited.Err(), context.DeadlineExceeded) {
		return api.Errorf(api.CodeUnavailable, "%s has not joined after %s, and keeps trying; see: journalctl -u %[1]s -n 20, "+
			"and: slipwayd check --role %[3]s --peer %[4]s", unit, joinMax, j.role, j.servers[0])
	}
	if err != nil {
		return err
	}
	if err := os.Remove(file); err != nil {
		return fmt.Errorf("remove the join token: %w", err)
	}
	if err := j.awaitConnection(ctx); err != nil {
		return err
	}
	fmt.Fprintf(j.out, "This machine has joined, and %s runs.\n", unit)
	return nil
}

// awaitConnection waits until a new node has reached another one. Until then, the rack gives it no work.
func (j *joining) awaitConnection(ctx context.Context) error {
	if j.role != machine.RoleAgent || j.connected == nil {
		return nil
	}
	for end := time.Now().Add(connectMax); ; {
		err := j.connected(filepath.Join(j.data, "node"))
		if err == nil {
			return nil
		}
		if time.Now().After(end) {
			return api.Errorf(api.CodeUnavailable, "this machine has joined, but gets no work yet: %w; it keeps trying, "+
				"see: slipway status", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
