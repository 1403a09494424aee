package githosts

import (
	"encoding/base64"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"slipway/api"
)

const (
	// tokenMax limits the length of a token, in bytes.
	tokenMax = 4096
	// tokenUser is the user name for a token that comes without one. Most servers ignore it, and Bitbucket needs this one.
	tokenUser = "x-token-auth"
)

// CheckToken returns an error if a token cannot be used with an address. Its errors do not repeat the token.
func (a Address) CheckToken(token string) error {
	ip, _ := netip.ParseAddr(a.hostname()) // a name is no loopback address
	switch {
	case a.SSH():
		return api.Errorf(api.CodeInvalid, "an SSH URL uses a deploy key; leave out the token, or use the HTTPS URL")
	case a.scheme != "https" && !ip.IsLoopback():
		return api.Errorf(api.CodeInvalid, "the token would travel unencrypted to %s; use an https:// URL", a.host)
	case len(token) > tokenMax:
		return api.Errorf(api.CodeInvalid, "the token is longer than %d bytes, the limit; pass only the token", tokenMax)
	case strings.HasSuffix(token, ":") || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return api.Errorf(api.CodeInvalid, "the token is not valid; write it as TOKEN or USER:TOKEN, without spaces")
	}
	return nil
}

// owns reports whether a URL has the scheme, host and port of the address.
func (a Address) owns(u *url.URL) bool {
	return u.Scheme == a.scheme && Address{scheme: u.Scheme, host: strings.ToLower(u.Host)}.Server() == a.Server()
}

// login returns the token, and the credentials for HTTP's basic authentication; "" if there is no token.
func (d Direct) login() (token, credentials string) {
	if d.SSH() || d.Secret == "" {
		return "", ""
	}
	user, token, named := strings.Cut(d.Secret, ":")
	if !named {
		user, token = tokenUser, d.Secret
	}
	return token, base64.StdEncoding.EncodeToString([]byte(user + ":" + token))
}

// redact removes the token from a text that a server has written.
func (d Direct) redact(text string) string {
	token, credentials := d.login()
	if token == "" {
		return text
	}
	return strings.NewReplacer(credentials, "…", token, "…").Replace(text)
}

// tokenTransport is the only place that sends the token of a direct repository. It decides for each request, so no
// redirect and no address from Git LFS leads the token to another server.
type tokenTransport struct {
	direct Direct
	next   *http.Transport
}

// RoundTrip implements http.RoundTripper.
func (t tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	_, credentials := t.direct.login()
	if credentials == "" {
		return t.next.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	switch own, header := t.direct.owns(r.URL), r.Header.Get("Authorization"); {
	case own && header == "":
		r.Header.Set("Authorization", "Basic "+credentials)
	case !own && t.direct.redact(header) != header: // Git LFS servers repeat the header for their downloads
		r.Header.Del("Authorization")
	}
	return t.next.RoundTrip(r)
}
