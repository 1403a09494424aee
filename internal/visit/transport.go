package visit

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Transport returns the connections for visits. Like a browser, it finds names below localhost on this machine.
//
// It accepts any certificate: a visit sends nothing secret, and a new app often still waits for a trusted one.
func Transport() *http.Transport {
	local := func(host string) bool { return strings.HasSuffix(host, ".localhost") }
	return &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true,
		Proxy: func(r *http.Request) (*url.URL, error) {
			if local(r.URL.Hostname()) {
				return nil, nil
			}
			return http.ProxyFromEnvironment(r)
		},
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if host, port, err := net.SplitHostPort(addr); err == nil && local(host) {
				addr = net.JoinHostPort("localhost", port)
			}
			return (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, addr)
		},
	}
}
