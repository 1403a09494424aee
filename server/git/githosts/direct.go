package githosts

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"slipway/api"
)

const (
	connectMax = 10 * time.Second
	// silenceMax is how long a server may send nothing. Git sends keepalives while it prepares a pack.
	silenceMax = time.Minute
)

// Direct is a repository that the rack reads by its URL, without the API of a host. Git never connects to it: the rack
// makes each connection, checks its address, and relays the data.
type Direct struct {
	Address
	// Secret is the private deploy key in PEM for SSH. For HTTP it is TOKEN, USER:TOKEN, or "" for no login.
	Secret string
	// HostKey is the key that the SSH server must have. The zero value accepts any.
	HostKey HostKey
	// Guard returns an error for an internal address. Internal exempts the repository's own host and port from it.
	Guard    func(netip.Addr) error
	Internal bool
	// shown receives the key that the SSH server has shown; nil if nobody wants to know.
	shown *HostKey
}

// Found is what one listing of a direct repository shows.
type Found struct {
	// Head has no commit if the branch does not exist, or no tag matches. Only a fetch finds its title and its author.
	Head    Head
	Branch  string
	HostKey HostKey
}

// Find returns the highest tag that matches a pattern, or else the head of a branch, or else that of the default
// branch. It logs in once. The host key is also set if the server refuses the deploy key.
func (d Direct) Find(ctx context.Context, branch, tag string) (Found, error) {
	found := Found{Branch: branch}
	d.shown = &found.HostKey
	var err error
	switch r := d.Repository(); {
	case tag != "":
		found.Head, err = r.HighestTag(ctx, tag)
	case branch == "":
		found.Branch, found.Head.Commit, err = r.defaultBranch(ctx)
	default:
		found.Head, err = r.Head(ctx, branch)
	}
	return found, err
}

// Repository returns the repository. Only Head, HighestTag and Fetch work on it.
func (d Direct) Repository() Repository {
	h := &Host{GitHost: api.GitHost{URL: d.scheme + "://" + d.host}, direct: &d, http: d.client()}
	h.http.Timeout = callMax
	return h.Repository(0, d.String())
}

func (d Direct) client() *http.Client {
	transport := &http.Transport{DialContext: d.dial, DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10}
	return &http.Client{CheckRedirect: checkRedirect, Transport: tokenTransport{d, transport}}
}

// dial checks each address after the name was resolved, so a name that changes its address gains nothing.
func (d Direct) dial(ctx context.Context, network, server string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: connectMax}
	if !d.Internal || server != d.Server() {
		dialer.Control = d.checkAddress
	}
	conn, err := dialer.DialContext(ctx, network, server)
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return nil, refusal
	} else if err != nil {
		return nil, err
	}
	return impatientConn{conn}, nil
}

func (d Direct) checkAddress(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	if err := d.Guard(to.Addr()); err != nil {
		return api.Errorf(api.CodeDenied, "%w; the rack reads a repository there only if an admin connects it by its "+
			"own URL", err).Because(api.ReasonInternalAddress)
	}
	return nil
}

// impatientConn fails a read after silenceMax.
type impatientConn struct{ net.Conn }

// Read implements io.Reader.
func (c impatientConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(silenceMax)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// relayedRun runs a git command with the URL of a relay.
type relayedRun func(g *git, url string) (string, error)

// runAt runs a git command that reads a repository: options, the URL, and then names. A direct repository may send at
// most limit bytes.
func (g *git) runAt(ctx context.Context, url string, limit api.Bytes, options, names []string) (string, error) {
	run := func(g *git, url string) (string, error) {
		return g.run(ctx, append(append(options, "--", url), names...)...)
	}
	switch {
	case g.direct == nil:
		return run(g, url)
	case g.direct.SSH():
		return g.direct.relaySSH(ctx, *g, int64(limit), run)
	}
	return g.direct.relayHTTP(ctx, *g, int64(limit), run)
}
