package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/net/idna"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/server"
)

// setupNodeMax is how long a new node may take to become ready.
const setupNodeMax = 3 * time.Minute

// setup creates a rack on one machine from the installed package.
type setup struct {
	domain, address string
	clients         string // a second address of a server; "" for none
	network         string // of the processes; "" for the default
	etc, data       string // directories of the package
	templates       string // the directory with the settings as the package has them
	out             io.Writer
	// run runs a program with stdin as its input, and returns its output.
	run func(ctx context.Context, stdin, program string, args ...string) (string, error)
}

// packageSetup returns a setup with the directories of the package.
func packageSetup() setup {
	return setup{etc: "/etc/slipway", data: "/var/lib/slipway", templates: "/usr/share/slipway", run: runProgram}
}

func setupCommand() *cobra.Command {
	s := packageSetup()
	cmd := &cobra.Command{
		Use: "setup --domain apps.example.com", Short: "Set up a public rack on this machine", Args: cobra.NoArgs,
		Long: "Set up a rack on this machine, with a server and a node that run as systemd\n" +
			"services and start at boot. Apps are served on ports 80 and 443 at\n" +
			"<app>.<domain>. You can add more machines later with `slipwayd join`.\n\n" +
			"You need root, and the Slipway package must be installed. If the command is\n" +
			"interrupted, run it again to continue.",
		Example: "  slipwayd setup --domain apps.example.com",
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.out = cmd.OutOrStdout()
			if err := s.complete(); err != nil {
				return err
			}
			return s.make(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&s.domain, "domain", "", "base domain for apps; point *.DOMAIN to this machine")
	cmd.Flags().StringVar(&s.address, "address", "",
		"IP address that other machines use to reach this one (default: the address of the default route)")
	cmd.Flags().StringVar(&s.network, "network", "",
		"address range for processes, with a /24 per node; must not be used by anything else (default: 10.192.0.0/10)")
	s.clientFlag(cmd)
	return cmd
}

func (s *setup) clientFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.clients, "client-address", "",
		"second IP address of this machine for the API and the console, if --address is in a private network")
}

// serverAddresses returns the flags with the addresses of the server.
func (s *setup) serverAddresses() string {
	if s.clients != "" {
		return "--advertise " + s.address + " --client-address " + s.clients
	}
	return "--advertise " + s.address
}

func runProgram(ctx context.Context, stdin, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// complete checks the options and the machine.
func (s *setup) complete() error {
	domain, err := idna.Lookup.ToASCII(strings.TrimSuffix(s.domain, "."))
	if s.domain == "" || err != nil || strings.ContainsAny(domain, ":/*") {
		return api.Errorf(api.CodeInvalid, "--domain %q is not a domain, such as apps.example.com", s.domain)
	}
	s.domain = domain
	if _, err := netip.ParsePrefix(s.network); s.network != "" && err != nil {
		return api.Errorf(api.CodeInvalid, "--network %q is not a network, such as 172.20.0.0/14", s.network)
	}
	if _, err := netip.ParseAddr(s.clients); s.clients != "" && err != nil {
		return api.Errorf(api.CodeInvalid, "--client-address %q is not an IP address", s.clients)
	}
	return s.checkMachine()
}

// checkMachine checks that services can be started here, and finds the address if none was given.
func (s *setup) checkMachine() error {
	if _, err := os.Stat(filepath.Join(s.etc, "server.env")); err != nil {
		return api.Errorf(api.CodeNotFound,
			"the package is not installed (%w); build and install it: make deb && apt-get install --no-remove ./bin/slipway_*.deb", err)
	}
	if os.Geteuid() != 0 {
		return api.Errorf(api.CodeDenied, "this command starts services: run it as root")
	}
	if s.address == "" {
		addr, ok := defaultAddress()
		if !ok {
			return api.Errorf(api.CodeInvalid, "this machine has no address with a route to others; name one with --address")
		}
		s.address = addr.String()
	}
	return nil
}

// make creates the rack, and says how to use it.
func (s *setup) make(ctx context.Context) error {
	existed := exists(filepath.Join(s.data, "server", "raft"))
	if !existed && exists(filepath.Join(s.data, "machine", machine.IdentityFile)) {
		return api.Errorf(api.CodeConflict, "this machine is already a node of a rack, so no new rack is created; "+
			"to reuse it, first run: slipway nodes remove NODE --clean")
	}
	if err := s.startAll(ctx); err != nil {
		return err
	}
	return s.finish(ctx, s.address+":7420", existed)
}

// finish checks the rack at addr, and says how to use it.
func (s *setup) finish(ctx context.Context, addr string, existed bool) error {
	trust, token := s.serverFile(server.TrustFile), s.serverFile(server.AdminTokenFile)
	_, info, err := s.logIn(ctx, addr)
	// A restored rack has no first token, and an admin may have revoked it.
	if existed && (!exists(token) || api.CodeOf(err) == api.CodeDenied) {
		fmt.Fprintf(s.out, `
The server and the node have started, and the rack keeps its domain and its tokens.
Its first token is no longer valid, so the rack was not checked. To log in and check it, run:
  slipwayd admin-token | slipway login %s --ca %s
  slipway status
`, addr, trust)
		return nil
	}
	if err != nil {
		return err
	}
	if info.Domain != s.domain {
		fmt.Fprintf(s.out, "\nWARNING: the rack keeps its domain %s. To change it, see: slipway rack domain --help\n",
			info.Domain)
	}
	fmt.Fprintf(s.out, `
The rack is ready. Point *.%[1]s to this machine, then deploy an app from its directory:
  slipway deploy
It answers at https://<app>.%[1]s.

To use the rack from your own computer, copy these two files there, then log in. The second one is secret:
  slipway login %[2]s --ca %[3]s < %[4]s
`, info.Domain, cmp.Or(s.clients, s.address)+":7420", trust, token)
	return nil
}

func (s *setup) serverFile(name string) string { return filepath.Join(s.data, "server", name) }

// logIn logs this machine's CLI in to the rack at addr with its first token, and waits for the node.
func (s *setup) logIn(ctx context.Context, addr string) (access client.Context, info api.RackInfo, err error) {
	trust := s.serverFile(server.TrustFile)
	access, err = readAccess(addr, trust, s.serverFile(server.AdminTokenFile))
	if err == nil {
		info, err = rackInfo(ctx, access) // unlike the CLI's exit code, this tells a refused token from other errors
	}
	if err == nil {
		_, err = s.run(ctx, access.Token, "slipway", "login", addr, "--ca", trust)
	}
	if err != nil {
		return access, info, fmt.Errorf("log in with the initial admin token: %w", err)
	}
	return access, info, awaitNode(ctx, access)
}

func rackInfo(ctx context.Context, access client.Context) (api.RackInfo, error) {
	rack, err := client.Dial(ctx, access)
	if err != nil {
		return api.RackInfo{}, err
	}
	defer rack.Close()
	return rack.Rack(ctx)
}

// startAll starts the server and the node. A step that was done before changes nothing.
func (s *setup) startAll(ctx context.Context) error {
	main, addr := filepath.Join(s.data, "server"), s.address+":7420"
	fmt.Fprintf(s.out, "Starting the server at %s...\n", s.address)
	flags := "--rack main --domain " + s.domain + " --http 80 --https 443"
	if s.network != "" {
		flags += " --network " + s.network
	}
	err := s.start(ctx, "server", filepath.Join(main, "machine"), "--bootstrap", s.serverAddresses(), flags)
	if err != nil {
		return err
	}
	fmt.Fprintln(s.out, "Starting the node...")
	join := "--join " + addr + " --token-file " + filepath.Join(main, server.JoinAgentTokenFile)
	return s.start(ctx, "agent", filepath.Join(s.data, "machine"), join,
		"--node-addr "+s.address+" --router-host 0.0.0.0", "--http 80 --https 443")
}

// start starts a service. The flags that create or join a rack are removed once the machine has an identity: a machine
// that lost its disk must not create a new rack by itself.
func (s *setup) start(ctx context.Context, name, identity, enter, addresses, flags string) error {
	_, err := machine.Open(identity)
	known := err == nil
	if !known && api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	file, unit := filepath.Join(s.etc, name+".env"), "slipway-"+name
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the settings: %w", err)
	}
	settings := map[string]string{"ADDRESSES": addresses, "START": enter, "FLAGS": withFlags(string(text), flags)}
	template, _ := os.ReadFile(filepath.Join(s.templates, name+".env")) // without it, the settings count as changed
	if known && bytes.Equal(text, template) {
		settings["START"] = "" // apt purge has kept the data, but not the settings
	} else if known { // the operator may have changed its settings
		fmt.Fprintf(s.out, "This machine already has a %s; its settings in %s are kept.\n", name, file)
		settings = map[string]string{"START": ""}
	}
	if err := setSettings(file, settings); err != nil {
		return err
	}
	if _, err := s.run(ctx, "", "systemctl", "enable", "--now", unit); err != nil {
		return fmt.Errorf("%w; see: journalctl -u %s -n 20, and: slipwayd check --role %s", err, unit, name)
	}
	return setSettings(file, map[string]string{"START": ""})
}

var flagsLine = regexp.MustCompile(`(?m)^SLIPWAY_FLAGS=["']?(.*?)["']?$`)

// withFlags returns SLIPWAY_FLAGS of an environment file, with new values for some flags. The operator's others stay.
func withFlags(file, flags string) string {
	var words []string
	if found := flagsLine.FindStringSubmatch(file); found != nil {
		words = strings.Fields(found[1])
	}
	for pair := range slices.Chunk(strings.Fields(flags), 2) {
		if i := slices.Index(words, pair[0]); i >= 0 && i+1 < len(words) {
			words[i+1] = pair[1]
		} else {
			words = append(words, pair...)
		}
	}
	return strings.Join(words, " ")
}

// readAccess returns what a client needs to connect to the rack.
func readAccess(addr, trust, token string) (client.Context, error) {
	ca, err := os.ReadFile(trust)
	if err != nil {
		return client.Context{}, fmt.Errorf("read the rack CA certificates: %w", err)
	}
	secret, err := readToken(token)
	return client.Context{Addr: addr, CA: string(ca), Token: secret}, err
}

// awaitNode waits until the node is ready.
func awaitNode(ctx context.Context, access client.Context) error {
	rack, err := client.Dial(ctx, access)
	if err != nil {
		return err
	}
	defer rack.Close()
	ctx, cancel := context.WithTimeout(ctx, setupNodeMax)
	defer cancel()
	for {
		nodes, err := rack.Nodes(ctx)
		if err == nil && slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Eligible() }) {
			return nil
		}
		select {
		case <-ctx.Done():
			return api.Errorf(api.CodeUnavailable,
				"the node is not ready after %s; see: journalctl -u slipway-agent -n 20, and: slipwayd check --role agent",
				setupNodeMax)
		case <-time.After(time.Second):
		}
	}
}

// setSettings sets SLIPWAY_<name> in an environment file, and keeps everything else.
func setSettings(file string, settings map[string]string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the settings: %w", err)
	}
	lines := strings.Split(string(text), "\n")
	for name, value := range settings {
		set := false
		for i, line := range lines {
			if strings.HasPrefix(line, "SLIPWAY_"+name+"=") {
				lines[i], set = "SLIPWAY_"+name+"="+value, true
			}
		}
		if !set {
			lines = append(lines, "SLIPWAY_"+name+"="+value, "")
		}
	}
	next := file + ".new"
	if err := os.WriteFile(next, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
		return fmt.Errorf("write the settings: %w", err)
	}
	return os.Rename(next, file)
}
