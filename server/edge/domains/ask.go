package domains

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/forbidden"
)

const (
	// tokenPath is where routers answer challenges. Proxies must pass it on for CAs anyway.
	tokenPath = "/.well-known/acme-challenge/"
	// askMax is how long an address may take to answer.
	askMax = 3 * time.Second
	// headerMax is the largest header of a response, in bytes.
	headerMax = 32 << 10
	// addressesMax is how many addresses of a name are asked, for each IP version.
	addressesMax = 3
	// proxyBits is how many host bits a network of trusted proxies may have, if its addresses are to be asked. Wider
	// networks usually contain more than proxies.
	proxyBits = 8
)

// Dial connects to an IP address and a port.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// mayAsk reports whether the rack may send a request to an address. Deployers choose where their names lead, so an
// internal address must be one that an admin has chosen: a node's, that of the rack's domain, or a trusted proxy's.
func (e Entrance) mayAsk(a netip.Addr) bool {
	if unreachable(a) {
		return false
	}
	return forbidden.Public(a) || e.has(a) || slices.ContainsFunc(e.proxies, func(proxy string) bool {
		if one, err := netip.ParseAddr(proxy); err == nil {
			return one.Unmap() == a
		}
		network, err := netip.ParsePrefix(proxy)
		return err == nil && network.Contains(a) && a.BitLen()-network.Bits() <= proxyBits
	})
}

// Askable returns the first few of a name's addresses to which the rack may send a request.
func (e Entrance) Askable(leads []netip.Addr) (out []netip.Addr) {
	taken := map[int]int{}
	for _, a := range unmap(leads) {
		if e.mayAsk(a) && taken[a.BitLen()] < addressesMax {
			taken[a.BitLen()]++
			out = append(out, a)
		}
	}
	return out
}

// Response is all that the rack keeps of the response to a challenge.
type Response struct {
	Status int  // 0 if there was no response
	Right  bool // it has the answer
	Secure bool // it redirects to HTTPS at the same host
}

// Ask requests the answer to a challenge from one address, over "http" or "https". The address must come from Askable.
// Ask resolves no name and follows no redirect, so nobody can send it to another address.
func Ask(ctx context.Context, dial Dial, scheme string, at netip.Addr, q api.Challenge) Response {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: headerMax,
		TLSHandshakeTimeout: askMax,
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true}, // the name may have no certificate yet
		DialContext: func(_ context.Context, network, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr) // the default port of the scheme
			return dial(ctx, network, net.JoinHostPort(at.String(), port))
		},
	}
	req := &http.Request{
		Method: http.MethodGet, URL: &url.URL{Scheme: scheme, Host: q.Host, Path: tokenPath + q.Token},
		Header: http.Header{"User-Agent": {"slipway"}},
	}
	res, err := transport.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return Response{}
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		to, err := res.Location()
		secure := err == nil && to.Scheme == "https" && scheme == "http" && strings.EqualFold(to.Hostname(), q.Host)
		return Response{Status: res.StatusCode, Secure: secure}
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(len(q.Answer)+10)))
	if err != nil {
		return Response{}
	}
	return Response{Status: res.StatusCode, Right: strings.TrimSpace(string(body)) == q.Answer}
}

// askBoth asks an address over HTTP and HTTPS at once. One right answer is enough: a proxy may redirect HTTP to HTTPS,
// and a firewall may close either port.
func askBoth(ctx context.Context, dial Dial, at netip.Addr, q api.Challenge) reply {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	schemes := []string{"http", "https"}
	responses := make(chan Response, len(schemes))
	for _, scheme := range schemes {
		go func() { responses <- Ask(ctx, dial, scheme, at, q) }()
	}
	result := silent
	for range schemes {
		switch got := <-responses; {
		case got.Right:
			return proved
		case got.Status != 0 && !got.Secure:
			result = foreign
		}
	}
	return result
}
