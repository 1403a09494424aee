package certificates

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-acme/lego/v4/challenge"
	"github.com/go-acme/lego/v4/challenge/dns01"

	"slipway/api"
	"slipway/server/edge/domains"
	"slipway/server/panics"
)

const (
	// answerMax is how long a name server may take for an answer.
	answerMax = 5 * time.Second
	// outputMax is how much of the output of a failed program an error shows, in bytes.
	outputMax = 500
)

// DNSConfig configures NewDNS.
type DNSConfig struct {
	// Resolver is the address of the DNS server to ask; "" stands for those of the system.
	Resolver string
	// Dial connects to name servers.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Programs is the directory with the programs that the provider "command" may run. Callers with an admin token choose
	// among them, and must not be able to run anything else on the server.
	Programs string
}

// DNSProgramsDefault is where operators put these programs.
const DNSProgramsDefault = "/etc/slipway/dns"

// DNS finds name servers and opens providers.
type DNS struct {
	resolver *net.Resolver
	dial     func(ctx context.Context, network, addr string) (net.Conn, error)
	programs string
	server   string // the DNS server to ask; "" stands for those of the system
}

// NewDNS returns a DNS.
func NewDNS(cfg DNSConfig) *DNS {
	d := &DNS{resolver: &net.Resolver{}, dial: cfg.Dial, programs: cfg.Programs}
	if cfg.Resolver != "" {
		d.resolver, d.server = asking(cfg.Dial, cfg.Resolver), cfg.Resolver
	}
	return d
}

// asking returns a resolver that asks one server.
func asking(dial func(ctx context.Context, network, addr string) (net.Conn, error), server string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, server)
	}}
}

// zoneProvider is a DNS provider with a login.
type zoneProvider struct {
	*DNS
	provider challenge.Provider
	program  string // instead of provider
}

// setServer sets the DNS server of the library, which has one for all providers.
var setServer sync.Once

// Check checks the variables of a provider. It does not call the provider.
func (d *DNS) Check(name string, variables map[string]string) error {
	_, err := d.Open(name, variables)
	return err
}

// Open checks the variables of a provider. It does not call the provider.
func (d *DNS) Open(name string, variables map[string]string) (*zoneProvider, error) {
	k, err := checkProvider(name, variables)
	if err != nil {
		return nil, err
	}
	p := &zoneProvider{DNS: d}
	if k.open == nil {
		p.program, err = d.program(variables["COMMAND"])
		return p, err
	}
	if d.server != "" {
		setServer.Do(func() { _ = dns01.AddRecursiveNameservers([]string{d.server})(nil) }) // it cannot fail
	}
	p.provider, err = k.open(variables)
	return p, err
}

// program returns the path of a program if it may be run.
func (d *DNS) program(path string) (string, error) {
	below, err := filepath.Rel(d.programs, path)
	if d.programs == "" || err != nil || !filepath.IsLocal(below) {
		return "", api.Errorf(api.CodeInvalid,
			"COMMAND=%s is not in %s; put the program there, on all servers, and name its whole path",
			path, d.programs)
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
		return "", api.Errorf(api.CodeInvalid, "COMMAND=%s is no program on this server; put it into %s, on all servers",
			path, d.programs)
	}
	return path, nil
}

// Add adds the answer to the question of a CA about a host. Other records with the same name stay, except with
// rfc2136, which replaces them.
func (p *zoneProvider) Add(ctx context.Context, host, token, answer string) error {
	if p.program != "" {
		return p.run(ctx, "present", host, answer)
	}
	domain, err := p.directLego(ctx, host)
	if err != nil {
		return err
	}
	return within(ctx, func() error { return p.provider.Present(domain, token, answer) })
}

// Remove removes the answer that Add added.
func (p *zoneProvider) Remove(ctx context.Context, host, token, answer string) error {
	if p.program != "" {
		return p.run(ctx, "cleanup", host, answer)
	}
	domain, err := p.directLego(ctx, host)
	if err != nil {
		return err
	}
	return within(ctx, func() error { return p.provider.CleanUp(domain, token, answer) })
}

// within runs a function that knows no context.
func within(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- panics.Catch(ctx, f) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("it did not answer in time")
	}
}

// run runs the program with the arguments that lego's provider "exec" uses. That one has no time limit, and keeps what
// the program prints to itself.
func (p *zoneProvider) run(ctx context.Context, verb, host, answer string) error {
	record, value := p.record(ctx, host, answer)
	cmd := exec.CommandContext(ctx, p.program, verb, record, value)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s %s %s: %w: %s", p.program, verb, record, value, err,
			bytes.TrimSpace(out[max(0, len(out)-outputMax):]))
	}
	return nil
}

// record returns the name and the value of the TXT record with an answer. The name may be an alias for one in another
// zone.
func (d *DNS) record(ctx context.Context, host, answer string) (name, value string) {
	sum := sha256.Sum256([]byte(answer)) // RFC 8555 §8.4
	return d.recordName(ctx, host), base64.RawURLEncoding.EncodeToString(sum[:])
}

// Missing says which name servers of the host do not have the answer yet; "" if all do.
func (d *DNS) Missing(ctx context.Context, host, answer string) string {
	name, value := d.record(ctx, host, answer)
	zone, servers, err := d.servers(ctx, name)
	if err != nil {
		return fmt.Sprintf("the name servers of %s are unknown: %v", host, err)
	}
	for _, s := range servers {
		addrs, err := d.resolver.LookupHost(ctx, s.Host)
		if err != nil {
			return fmt.Sprintf("the name server %s of %s has no address", s.Host, zone)
		}
		if !d.has(ctx, addrs, name, value) {
			return fmt.Sprintf("the name server %s of %s does not have the new record %s yet", strings.TrimSuffix(s.Host, "."),
				strings.TrimSuffix(zone, "."), strings.TrimSuffix(name, "."))
		}
	}
	return ""
}

// has reports whether a name server has a record. One of its addresses is enough: this machine may have no IPv6.
func (d *DNS) has(ctx context.Context, addrs []string, name, value string) bool {
	return slices.ContainsFunc(addrs, func(addr string) bool {
		ctx, cancel := context.WithTimeout(ctx, answerMax)
		defer cancel()
		values, err := asking(d.dial, net.JoinHostPort(addr, "53")).LookupTXT(ctx, name)
		return err == nil && slices.Contains(values, value)
	})
}

// servers returns the zone that a name is in, and its name servers.
func (d *DNS) servers(ctx context.Context, name string) (zone string, servers []*net.NS, err error) {
	for zone = name; strings.Contains(strings.TrimSuffix(zone, "."), "."); {
		servers, err = d.resolver.LookupNS(ctx, zone)
		if err == nil && len(servers) > 0 && d.cname(ctx, zone) == "" { // a CNAME answers with its target's servers
			return zone, servers, nil
		}
		_, zone, _ = strings.Cut(zone, ".")
	}
	if err == nil {
		return "", nil, fmt.Errorf("no domain above %s has any", name)
	}
	return "", nil, fmt.Errorf("no domain above %s has any: %w", name, domains.AskedAt(d.server, err))
}
