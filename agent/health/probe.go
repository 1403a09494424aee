package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/engines"
)

// Limits for reading a response, in bytes.
const (
	bodyMax = 64 << 10
	headMax = 64 << 10
)

// check is a probe that is repeated.
type check struct {
	kind    string
	target  string // description for users
	origin  string // of an HTTP check: its URL without the path
	timeout time.Duration
	do      func(context.Context) (status int, err error)
}

// showing makes an HTTP check name its path as the manifest writes it, unless that is "".
func (c *check) showing(written string) *check {
	if written != "" && c.origin != "" {
		c.target = "GET " + c.origin + "/" + strings.TrimPrefix(written, "/")
	}
	return c
}

// run runs the probe once. The result has no Kind if the probe could not say anything about the process.
func (c *check) run(ctx context.Context, now func() time.Time) api.ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	began := now()
	status, err := c.do(ctx)
	if errors.Is(err, errNoVerdict) {
		return api.ProbeResult{}
	}
	r := api.ProbeResult{Kind: c.kind, Target: c.target, Status: status, Took: now().Sub(began), At: began}
	if err != nil {
		r.Error = explain(err, c.timeout)
	}
	return r
}

// refused is the error of a probe that has found the port closed.
const refused = "connection refused: nothing listens there"

// explain turns an error into a short message for users.
func explain(err error, timeout time.Duration) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no answer within %s", timeout)
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	return err.Error()
}

// moments name the commands of the probes.
var moments = map[string]api.Moment{KindLiveness: api.MomentLiveness, KindStartup: api.MomentStartup}

// checks returns the checks for a process.
func checks(spec *api.ServiceSpec, in Container, addr string) []*check {
	var out []*check
	var main *check
	switch h := spec.Health; {
	case !checksMain(spec):
	case h.Command:
		main = in.healthCheck(&h)
	case in.Greeting != nil:
		main = newCheck(KindHealth, spec, addr, "", true, 0, h.Timeout)
		hostport := net.JoinHostPort(addr, strconv.Itoa(spec.Port.Number))
		main.do = func(ctx context.Context) (int, error) { return 0, greet(ctx, hostport, in.Greeting) }
	default:
		main = newCheck(KindHealth, spec, addr, h.Path, h.TCP || spec.Port.Scheme == api.SchemeTCP && h.Port == 0, h.Port,
			h.Timeout).showing(in.Written[h.Path])
	}
	if c := withPorts(main, spec, addr); c != nil {
		out = append(out, c)
	}
	for kind, p := range map[string]*api.Probe{KindLiveness: spec.Liveness, KindStartup: spec.Startup} {
		switch {
		case p == nil:
		case p.Command:
			out = append(out, in.check(kind, api.TargetCommand, in.Commands[moments[kind]], p.Timeout))
		default:
			c := newCheck(kind, spec, addr, p.Path, p.TCP || p.Path == "", p.Port, p.Timeout)
			out = append(out, c.showing(in.Written[p.Path]))
		}
	}
	return out
}

func newCheck(kind string, spec *api.ServiceSpec, addr, path string, tcp bool, port int, timeout time.Duration) *check {
	if port == 0 {
		port = spec.Port.Number
	}
	hostport := net.JoinHostPort(addr, strconv.Itoa(port))
	c := &check{kind: kind, timeout: max(timeout, time.Second)}
	if !tcp && spec.Port.Scheme == api.SchemeGRPC && port == spec.Port.Number {
		c.target = "grpc.health.v1.Health/Check at " + hostport
		c.do = func(ctx context.Context) (int, error) { return 0, askHealth(ctx, hostport, spec.Health.Host) }
		return c
	}
	if g := engines.Of(spec.Resource).Greeting; g != nil {
		c.target = "greet " + spec.Resource + " at " + hostport
		c.do = func(ctx context.Context) (int, error) { return 0, greet(ctx, hostport, g) }
		return c
	}
	if tcp {
		c.target = "connect to " + hostport
		c.do = func(ctx context.Context) (int, error) { return 0, connect(ctx, hostport) }
		return c
	}
	scheme := "http"
	if spec.Port.Scheme == api.SchemeHTTPS {
		scheme = "https"
	}
	if path == "" {
		path = "/"
	}
	// The user sets the path, but must not be able to change the host.
	u, err := url.ParseRequestURI(path)
	if err != nil || path[0] != '/' {
		c.target = "GET " + path
		c.do = func(context.Context) (int, error) { return 0, fmt.Errorf("%q is not a path such as /health", path) }
		return c
	}
	u.Scheme, u.Host = scheme, hostport
	address := u.String()
	client := newClient()
	c.target, c.origin = "GET "+address, scheme+"://"+hostport
	c.do = func(ctx context.Context) (int, error) { return get(ctx, client, address, spec.Health.Host) }
	return c
}

func connect(ctx context.Context, hostport string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", hostport)
	if err != nil {
		return err
	}
	return conn.Close()
}

// newClient returns a client that follows no redirects, because a probe must only reach this process. It reuses no
// connections, because a probe also tests whether the process accepts new ones.
func newClient() *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: headMax, Proxy: nil,
			TLSClientConfig: anyCertificate(),
		},
	}
}

// get sends a GET request to an address, with host as the Host header if it is not "".
func get(ctx context.Context, client *http.Client, address, host string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return 0, err
	}
	req.Host = host
	req.Header.Set("User-Agent", "slipway-health")
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	// Errors in the body are ignored: only the status counts.
	_, _ = io.CopyN(io.Discard, resp.Body, bodyMax)
	switch code := resp.StatusCode; {
	case host != "" &&
		(code == http.StatusBadRequest || code == http.StatusForbidden || code == http.StatusMisdirectedRequest):
		return code,
			fmt.Errorf("answered %s when asked for the host %s; if it does not know that name, set health.host to one that it knows", resp.Status, host)
	case code < 200 || code > 399:
		return code, fmt.Errorf("answered %s", resp.Status)
	}
	return resp.StatusCode, nil
}
