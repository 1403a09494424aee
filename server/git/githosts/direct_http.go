package githosts

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"slipway/api"
)

const (
	refsPath = "/info/refs?service=git-upload-pack"
	packPath = "/git-upload-pack"
)

func checkRedirect(r *http.Request, via []*http.Request) error {
	switch {
	case len(via) > 5:
		return errors.New("the server redirects too often")
	case via[len(via)-1].URL.Scheme == "https" && r.URL.Scheme != "https":
		return errors.New("the server redirects from HTTPS to an unencrypted URL")
	}
	return nil
}

// locate checks that a URL is that of a repository which the rack may read, and returns it as it is after redirects.
func (d Direct) locate(ctx context.Context) (string, error) {
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, d.String()+refsPath, nil)
	if err != nil {
		return "", err
	}
	ask.Header = http.Header{"Git-Protocol": {"version=2"}, "User-Agent": {"git/slipway"}} // some servers route by it
	answer, err := d.client().Do(ask)
	if err != nil {
		return "", errors.Unwrap(err)
	}
	defer answer.Body.Close()
	base, found := strings.CutSuffix(answer.Request.URL.String(), refsPath)
	switch status := answer.StatusCode; {
	case status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusNotFound:
		return "", d.refusal(answer)
	case status != http.StatusOK:
		return "", fmt.Errorf("the server answers with status %d", status)
	case !found || !strings.HasPrefix(answer.Header.Get("Content-Type"), "application/x-git-upload-pack-advertisement"):
		return "", api.Errorf(api.CodeNotFound,
			"the server does not answer with git's smart HTTP protocol; use the repository's clone URL")
	}
	return base, nil
}

// refusal explains why a server does not show a repository.
func (d Direct) refusal(answer *http.Response) error {
	switch {
	case d.Secret == "":
		return api.Errorf(api.CodeNotFound, "the repository does not exist or is private (status %d); check the URL; "+
			"for a private repository, pass a token with --token-stdin, or use the SSH URL", answer.StatusCode)
	case !d.owns(answer.Request.URL):
		return api.Errorf(api.CodeNotFound, "%s redirects to another server, which does not get the token and refuses "+
			"the rack (status %d); connect the repository by its new URL", d.host, answer.StatusCode)
	}
	return api.Errorf(api.CodeNotFound, "the repository does not exist, or %s does not accept the token (status %d); "+
		"check the URL, or connect again with a new token and --token-stdin", d.host, answer.StatusCode)
}

// relayHTTP runs git against a loopback port that forwards to the repository.
func (d Direct) relayHTTP(ctx context.Context, g git, limit int64, run relayedRun) (string, error) {
	base, err := d.locate(ctx)
	if err != nil {
		return "", err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	relay := &httpRelay{direct: d, client: d.client(), base: base, secret: rand.Text(), limit: limit,
		failed: make(chan error, 1)}
	server := &http.Server{Handler: relay, ReadHeaderTimeout: connectMax}
	defer server.Close()
	go server.Serve(l) // until its Close
	g.env = append(g.env, "GIT_ALLOW_PROTOCOL=http",
		"GIT_CONFIG_PARAMETERS='http.extraHeader=Authorization: "+relay.secret+"'")
	out, err := run(&g, "http://"+l.Addr().String())
	if err != nil && len(relay.failed) > 0 {
		return "", <-relay.failed
	}
	return out, err
}

// httpRelay forwards the two kinds of requests that a fetch makes.
type httpRelay struct {
	direct Direct
	client *http.Client
	base   string
	secret string // keeps out other programs on this machine
	limit  int64
	failed chan error // has the first failure
}

// ServeHTTP implements http.Handler.
func (h *httpRelay) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(h.secret)) != 1 ||
		r.RequestURI != refsPath && r.RequestURI != packPath {
		http.NotFound(w, r)
		return
	}
	if err := h.forward(w, r); err != nil {
		select {
		case h.failed <- err:
		default:
		}
		panic(http.ErrAbortHandler) // so that git does not take a part for the whole
	}
}

func (h *httpRelay) forward(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(r.Body) // a redirect needs it again
	if err != nil {
		return err
	}
	ask, err := http.NewRequestWithContext(r.Context(), r.Method, h.base+r.RequestURI, bytes.NewReader(body))
	if err != nil {
		return err
	}
	for _, name := range []string{"Accept", "Content-Encoding", "Content-Type", "Git-Protocol", "User-Agent"} {
		ask.Header[name] = r.Header[name]
	}
	answer, err := h.client.Do(ask)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusUnauthorized { // a token can expire between two requests
		return h.direct.refusal(answer)
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the server answers with status %d", answer.StatusCode)
	}
	w.Header().Set("Content-Type", answer.Header.Get("Content-Type"))
	_, err = io.Copy(w, http.MaxBytesReader(nil, answer.Body, h.limit))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return fmt.Errorf("the server sends more than %s, the limit", api.Bytes(h.limit))
	}
	return err
}
