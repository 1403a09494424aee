// Package githosts speaks with GitHub, GitLab and Gitea: their APIs, their webhooks, and git itself. Direct
// reads a repository on any other server.
//
// A credential goes only to the URL that an admin has given. No redirect to another server is followed. The only
// address from an answer that is used is that of a file in Git LFS, whose hash is known.
package githosts

import (
	"bytes"
	"context"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/api/plain"
)

const (
	callMax   = 30 * time.Second
	answerMax = 16 << 20 // bytes
	// pageSize is the most that Gitea lists at once, and pagesMax how many pages of a list are read.
	pageSize, pagesMax = 50, 20
)

// Dial connects to a host; nil uses TCP.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// Host is a client of one git host. It is safe for concurrent use.
type Host struct {
	api.GitHost
	base  string // of the API
	token string
	key   *rsa.PrivateKey // of a GitHub App, which has no token
	http  *http.Client
	calls atomic.Int64
	// direct is set if this is only the server of one repository, without an API.
	direct *Direct

	mu      sync.Mutex
	limited time.Time // until when the host wants no calls
	tokens  map[int64]appToken
}

// New checks the settings of a host, and returns its client. It makes no call.
func New(at api.GitHost, credential string, dial Dial) (*Host, error) {
	u, err := checkURL(at.URL)
	if err != nil {
		return nil, err
	}
	h := &Host{GitHost: at, token: strings.TrimSpace(credential), tokens: map[int64]appToken{}}
	switch {
	case at.Kind == api.GitLab:
		h.base = at.URL + "/api/v4"
	case at.Kind == api.Gitea:
		h.base = at.URL + "/api/v1"
	case at.Kind != api.GitHub:
		return nil, api.Errorf(api.CodeInvalid, "%.20q is no kind of git host; write github, gitlab or gitea", at.Kind)
	case u.Host == "github.com" || strings.HasSuffix(u.Host, ".ghe.com"):
		h.base = "https://api." + u.Host
	default:
		h.base = at.URL + "/api/v3"
	}
	if at.AppID != 0 {
		if h.key, err = parseKey(at.Kind, credential); err != nil {
			return nil, err
		}
	} else if h.token == "" || strings.ContainsFunc(h.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, api.Errorf(api.CodeInvalid, "the token is empty or not one word; the key of a GitHub App needs its ID")
	}
	t := &http.Transport{DialContext: dial, Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute}
	if at.Roots != "" {
		if t.TLSClientConfig = (&tls.Config{RootCAs: x509.NewCertPool()}); !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(
			[]byte(at.Roots)) {
			return nil, api.Errorf(api.CodeInvalid, "the CA of the git host has no certificate in PEM")
		}
	}
	h.http = &http.Client{Transport: t, Timeout: callMax, CheckRedirect: sameServer}
	return h, nil
}

func checkURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?# ") {
		return nil, api.Errorf(api.CodeInvalid, "the URL of a git host is like https://git.example.com, without a login")
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name is no loopback address
	if u.Scheme != "https" && (u.Scheme != "http" || !ip.IsLoopback()) {
		return nil, api.Errorf(api.CodeInvalid, "the token would travel unencrypted to %s; write https://", u.Host)
	}
	return u, nil
}

func sameServer(r *http.Request, via []*http.Request) error {
	if first := via[0]; len(via) > 2 || first.Method != http.MethodGet || r.URL.Host != first.URL.Host ||
		r.URL.Scheme != first.URL.Scheme {
		return http.ErrUseLastResponse
	}
	return nil
}

// Close closes idle connections.
func (h *Host) Close() { h.http.CloseIdleConnections() }

// Calls counts the requests so far.
func (h *Host) Calls() int64 { return h.calls.Load() }

// refusal is an answer of a host that is no success.
type refusal struct {
	status int
	text   string
}

// Error implements error.
func (r *refusal) Error() string { return r.text }

func statusOf(err error) int {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status
	}
	return 0
}

// Missing reports whether a host has answered that something does not exist, or is hidden from the rack.
func Missing(err error) bool { return statusOf(err) == http.StatusNotFound }

// Refused reports whether a host has answered that the rack may not have something, or that it does not exist.
func Refused(err error) bool {
	return statusOf(err) >= http.StatusBadRequest && statusOf(err) < http.StatusInternalServerError
}

// send makes a call such as "GET /user". body and into are JSON, and may be nil.
func (h *Host) send(ctx context.Context, token, call string, body, into any) error {
	h.mu.Lock()
	limited := h.limited
	h.mu.Unlock()
	if time.Now().Before(limited) {
		return h.limitError(limited)
	}
	var doc bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&doc).Encode(body); err != nil {
			return err
		}
	}
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(ctx, method, h.base+path, &doc)
	if err != nil {
		return err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"},
		"Accept": {"application/json"}, "User-Agent": {"slipway"}}
	h.calls.Add(1)
	answer, err := h.http.Do(r)
	if err != nil {
		return fmt.Errorf("%s does not answer: %w", h.URL, errors.Unwrap(err))
	}
	defer answer.Body.Close()
	if answer.StatusCode >= 300 {
		return h.refused(answer, token)
	}
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, answerMax)).Decode(into); err != nil {
		return fmt.Errorf("%s does not answer as %s does: %w", h.URL, h.Kind, err)
	}
	return nil
}

func (h *Host) refused(answer *http.Response, token string) error {
	var said struct{ Message string }
	_ = json.NewDecoder(io.LimitReader(answer.Body, 4<<10)).Decode(&said) // the status says enough
	if wait := waitOf(answer, said.Message); wait > 0 {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.limited = time.Now().Add(min(wait, time.Hour))
		return h.limitError(h.limited)
	}
	return &refusal{answer.StatusCode, strings.TrimSpace(fmt.Sprintf("%s answers %d %s", h.URL, answer.StatusCode,
		line(strings.ReplaceAll(said.Message, token, "…"))))}
}

func (h *Host) limitError(until time.Time) error {
	return fmt.Errorf("%s limits the calls of the rack until %s UTC", h.URL, until.UTC().Format(time.TimeOnly))
}

// waitOf returns how long an answer tells the rack to wait; 0 if it is not about a rate limit.
func waitOf(answer *http.Response, message string) time.Duration {
	if seconds, err := strconv.ParseInt(answer.Header.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(max(seconds, 1)) * time.Second
	}
	if reset, err := strconv.ParseInt(answer.Header.Get("X-RateLimit-Reset"), 10, 64); err == nil &&
		answer.Header.Get("X-RateLimit-Remaining") == "0" {
		return max(time.Until(time.Unix(reset, 0)), time.Second)
	}
	secondary := answer.StatusCode == http.StatusForbidden && strings.Contains(message, "secondary rate limit") // GitHub
	if secondary || answer.StatusCode == http.StatusTooManyRequests {
		return time.Minute
	}
	return 0
}

// line returns the beginning of a text of others, without anything that controls a terminal.
func line(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return strings.TrimSpace(plain.Text(fmt.Sprintf("%.200s", first)))
}

// Login returns the name under which the rack acts. It fails if the host refuses the credential.
func (h *Host) Login(ctx context.Context) (string, error) {
	if h.key != nil {
		var app struct{ Slug string }
		err := h.asApp(ctx, "GET /app", nil, &app)
		return app.Slug + "[bot]", err
	}
	var u user
	err := h.send(ctx, h.token, "GET /user", nil, &u)
	return u.name(), err
}

// user is an account, as any of the hosts describes it.
type user struct {
	ID              int64
	Login, Username string
}

func (u user) name() string {
	if u.Login != "" {
		return line(u.Login)
	}
	return line(u.Username)
}
