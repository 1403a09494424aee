package build

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"slipway/agent/build/stepnet"
	"slipway/api"
)

const (
	// silenceMax is how long a registry may send nothing before the request is aborted and repeated.
	silenceMax = 30 * time.Second
	// documentMax is more than the size of any real manifest or configuration, in bytes.
	documentMax  = 8 << 20
	redirectsMax = 10
)

// origin is an image in a registry outside the rack.
type origin struct {
	ref   name.Reference
	login api.RegistryLogin   // empty if the build has none for the registry
	auth  authn.Authenticator // nil until the login is exchanged
	team  api.TeamName        // of the build
	// exchange is Job.Exchange.
	exchange func(ctx context.Context, server string) (api.RegistryLogin, error)
	// authorized adds tokens to the requests of plain, and renews them. It is set by connect.
	plain, authorized http.RoundTripper
}

func (p *puller) newOrigin(ref name.Reference, logins []api.RegistryLogin) *origin {
	external := externalTransport{limitedTransport{p.upstream, p.silence}, logins}
	login, auth := external.login(ref.Context().RegistryStr())
	team := cmp.Or(p.job.Build.Team, &api.BuildTeam{}).Name
	return &origin{ref: ref, login: login, auth: auth, team: team, exchange: p.job.Exchange, plain: external}
}

func (o *origin) connect(ctx context.Context) (err error) {
	if o.auth == nil {
		temporary, err := o.exchange(ctx, o.login.Server)
		if err != nil {
			return err
		}
		o.auth = &authn.Basic{Username: temporary.Username, Password: temporary.Password}
	}
	scopes := []string{o.ref.Scope(transport.PullScope)}
	o.authorized, err = transport.NewWithContext(ctx, o.ref.Context().Registry, o.auth, o.plain, scopes)
	return err
}

// head returns the image's current digest, or "" if the registry does not tell.
func (o *origin) head(ctx context.Context) string {
	d, err := remote.Head(o.ref, remote.WithContext(ctx), remote.WithTransport(o.authorized))
	if err != nil {
		return ""
	}
	return d.Digest.String()
}

// blame marks an error as caused by the registry.
func (o *origin) blame(err error) error {
	return &registryError{server: serverOf(o.ref), team: o.team, err: explainLogin(o.login, o.team, err)}
}

// serverOf returns the registry of an image as users write it, such as docker.io.
func serverOf(ref name.Reference) string {
	server, _ := api.RegistryServer(ref.Context().RegistryStr())
	return cmp.Or(server, ref.Context().RegistryStr())
}

// upstreamTransport returns a transport that connects only to addresses that a build step may reach. It uses HTTP/1,
// so that a retry never shares the connection that has stalled.
func upstreamTransport(e stepnet.Egress, roots *x509.CertPool) *http.Transport {
	guard := func(network, address string, conn syscall.RawConn) error {
		if err := e.Control(network, address, conn); err != nil {
			return api.Errorf(api.CodeInvalid, "%w; use a registry on another machine, or push the image to the rack", err)
		}
		return nil
	}
	dialer := &net.Dialer{Timeout: 10 * time.Second, Control: guard}
	return &http.Transport{Proxy: e.ProxyFunc(), DialContext: dialer.DialContext, DisableCompression: true,
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: downloadsMax, IdleConnTimeout: 30 * time.Second}
}

// limitedTransport limits the silence and the redirects of a foreign registry, and the size of all answers but blobs.
type limitedTransport struct {
	next    http.RoundTripper
	silence time.Duration
}

// RoundTrip implements http.RoundTripper.
func (t limitedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	first := req
	for redirects := 0; first.Response != nil; redirects++ {
		if redirects == redirectsMax {
			return nil, errors.New("too many redirects")
		}
		first = first.Response.Request
	}
	ctx, cancel := context.WithCancelCause(req.Context())
	timer := time.AfterFunc(t.silence, func() { cancel(fmt.Errorf("%w for %s", errSilent, t.silence)) })
	defer timer.Stop()
	resp, err := t.next.RoundTrip(req.WithContext(ctx))
	if err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	resp.Body = &watchedBody{resp.Body, timer, t.silence, cancel}
	if path.Base(path.Dir(first.URL.Path)) != "blobs" || resp.StatusCode >= http.StatusMultipleChoices {
		resp.Body = http.MaxBytesReader(nil, resp.Body, documentMax)
	}
	return resp, nil
}

// watchedBody runs the timer that cancels its request while it waits for data.
type watchedBody struct {
	body    io.ReadCloser
	timer   *time.Timer
	silence time.Duration
	cancel  context.CancelCauseFunc
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.silence)
	defer b.timer.Stop()
	return b.body.Read(p)
}

// Close implements io.Closer.
func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
