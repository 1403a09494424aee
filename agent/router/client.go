package router

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"slipway/agent/router/peers"
	"slipway/api"
	"slipway/internal/isolation"
)

// Client calls a router over its control socket. It is safe for concurrent use. It keeps no connection open, so a call
// after a handover reaches the new router.
type Client struct {
	socket string
	http   *http.Client
}

// Dial returns a client for the router at a control socket. It does not connect before the first call.
func Dial(socket string) *Client {
	return &Client{socket: socket, http: &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		},
		// A kept connection would still lead to the old router after a handover.
		DisableKeepAlives: true,
	}}}
}

// watchWait limits one long poll of Watch. callMax is how long the router may take to answer, beyond such a wait. It is
// longer than the agent's own limit, by which that tells a hung router from one that has exited.
const watchWait, callMax = 30 * time.Second, 30 * time.Second

// Apply makes a table the current one. When it returns without an error, every new request uses the table. If the
// table is older than the current one, the error is api.CodeConflict.
func (c *Client) Apply(ctx context.Context, t api.RouteTable) (api.RouterStatus, error) {
	b, err := json.Marshal(t)
	if err != nil {
		return api.RouterStatus{}, err
	}
	var rep report
	err = c.call(ctx, http.MethodPut, "/table", b, &rep)
	return rep.Status, err
}

// Status returns the current status of the router.
func (c *Client) Status(ctx context.Context) (api.RouterStatus, error) {
	var rep report
	err := c.call(ctx, http.MethodGet, "/status", nil, &rep)
	return rep.Status, err
}

// Watch calls fn with the current status, and again after each new table or drained target, until ctx ends or a call
// fails.
func (c *Client) Watch(ctx context.Context, fn func(api.RouterStatus)) error {
	for path := "/status"; ; {
		var rep report
		if err := c.callWithin(ctx, watchWait+callMax, http.MethodGet, path, nil, &rep); err != nil {
			return err
		}
		fn(rep.Status)
		path = "/status?after=" + strconv.FormatUint(rep.Revision, 10) + "&wait=" + watchWait.String()
	}
}

// Peers returns the router's verdict about the other nodes when its revision is not after, or after a few seconds.
// newest is the version of the servers' newest table; nil if the caller has no session with them.
func (c *Client) Peers(ctx context.Context, after uint64, newest *uint64) (v peers.Verdict, err error) {
	path := "/peers?after=" + strconv.FormatUint(after, 10)
	if newest != nil {
		path += "&newest=" + strconv.FormatUint(*newest, 10)
	}
	err = c.call(ctx, http.MethodPost, path, nil, &v)
	return v, err
}

// SetCertificate stores the certificate for a host, "*.example.com", or "default": the chain and its key as PEM. When
// it returns, the certificate is in use.
func (c *Client) SetCertificate(ctx context.Context, name string, pem []byte) error {
	return c.call(ctx, http.MethodPut, "/certificates/"+url.PathEscape(name), pem, nil)
}

// RemoveCertificate removes a certificate that SetCertificate stored.
func (c *Client) RemoveCertificate(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/certificates/"+url.PathEscape(name), nil, nil)
}

// TakeCalls returns the requests of processes that the router has counted since the last call.
func (c *Client) TakeCalls(ctx context.Context) (counts []isolation.Count, err error) {
	err = c.call(ctx, http.MethodPost, "/calls", nil, &counts)
	return counts, err
}

// Metrics returns the router's metrics as Prometheus text.
func (c *Client) Metrics(ctx context.Context) ([]byte, error) {
	var b []byte
	err := c.call(ctx, http.MethodGet, "/metrics", nil, &b)
	return b, err
}

func (c *Client) call(ctx context.Context, method, path string, body []byte, answer any) error {
	return c.callWithin(ctx, callMax, method, path, body, answer)
}

func (c *Client) callWithin(
	ctx context.Context, limit time.Duration, method, path string, body []byte, answer any,
) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://router"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "router at %s: %w", c.socket, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return api.Errorf(api.CodeUnavailable, "router at %s: %w", c.socket, err)
	}
	if resp.StatusCode != http.StatusOK {
		failed := new(api.Error)
		if json.Unmarshal(b, failed) != nil || failed.Code == "" {
			return api.Errorf(api.CodeInternal, "router at %s: %s answered %s", c.socket, path, resp.Status)
		}
		return failed
	}
	switch answer := answer.(type) {
	case nil:
		return nil
	case *[]byte:
		*answer = b
		return nil
	}
	if err := json.Unmarshal(b, answer); err != nil {
		return fmt.Errorf("router at %s: %w", c.socket, err)
	}
	return nil
}
