package http1

import (
	"net/http"
	"strconv"
	"strings"

	"slipway/agent/router/clients"
)

// Request is a request for a process.
type Request struct {
	*http.Request
	Client  clients.Info
	Upgrade string // protocol that the client wants to upgrade to, or ""
	Expects bool   // the client sent Expect: 100-continue
	// Vouched are headers that are not the client's. They are written whatever their names are.
	Vouched http.Header
}

// Append appends the request line and headers that the process gets.
func (r Request) Append(b []byte) []byte {
	b = append(b, r.Method...)
	b = append(b, ' ')
	b = append(b, Strip(Target(r.Request), r.Client.Prefix)...)
	b = append(b, " HTTP/1.1\r\nHost: "...)
	b = append(b, r.Host...)
	b = append(b, "\r\n"...)
	b = appendHeader(b, r.Header, r.Client)
	for name, values := range r.Vouched {
		for _, v := range values {
			b = append(append(append(append(b, name...), ": "...), v...), "\r\n"...)
		}
	}
	if r.Expects {
		b = append(b, "Expect: 100-continue\r\n"...)
	}
	if r.Upgrade != "" {
		b = append(b, "Connection: Upgrade\r\nUpgrade: "...)
		b = append(b, r.Upgrade...)
		b = append(b, "\r\n"...)
	}
	switch n := r.ContentLength; {
	case n > 0 || (n == 0 && takesBody(r.Method)):
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, n, 10)
		b = append(b, "\r\n"...)
	case n < 0:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
		for name := range r.Trailer {
			if forwardsInTrailer(name) {
				b = append(append(append(b, "Trailer: "...), name...), "\r\n"...)
			}
		}
	}
	return append(b, "\r\n"...)
}

// takesBody reports whether a request without a body needs "Content-Length: 0".
func takesBody(method string) bool {
	return method == http.MethodPost || method == http.MethodPut || method == http.MethodPatch
}

// Trailer returns the trailer that the process gets, with its empty line.
func Trailer(h http.Header) []byte {
	var b []byte
	for name, values := range h {
		if !forwardsInTrailer(name) {
			continue
		}
		for _, v := range values {
			b = append(append(append(append(b, name...), ": "...), v...), "\r\n"...)
		}
	}
	return append(b, "\r\n"...)
}

// forwardsInTrailer is forwards for a field of the trailer. net/http refuses a name with a space only in the head, and
// a process could take "Host " for "Host".
func forwardsInTrailer(name string) bool { return isToken(name) && forwards(name) }

// reserved reports whether a request header must not be forwarded: hop-by-hop headers (RFC 9110 §7.6.1), Host and
// framing headers, which the router writes itself, and those that describe the client.
func reserved(name string) bool {
	switch name {
	case "Connection", "Content-Length", "Expect", "Forwarded", "Host", "Http2-Settings",
		"Keep-Alive", "Proxy-Authenticate",
		"Proxy-Authorization", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "X-Real-Ip":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-")
}

// forwards reports whether a request header is forwarded to the process. Many frameworks treat dashes and underscores
// as the same, so a reserved name with underscores is reserved as well.
func forwards(name string) bool {
	if reserved(name) {
		return false
	}
	return strings.IndexByte(name, '_') < 0 || !reserved(http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-")))
}

// DropListed removes the headers that the client listed in Connection.
func DropListed(h http.Header) {
	for _, line := range h["Connection"] {
		for name := range strings.SplitSeq(line, ",") {
			if name = strings.TrimSpace(name); name != "" {
				if key := http.CanonicalHeaderKey(name); key != "Connection" && key != "Upgrade" {
					delete(h, key)
				}
			}
		}
	}
}

// appendForwarded appends the X-Forwarded headers.
func appendForwarded(b []byte, o clients.Info) []byte {
	b = append(b, "X-Forwarded-For: "...)
	b = append(b, o.Addr...)
	b = append(b, "\r\nX-Forwarded-Proto: "...)
	b = append(b, o.Proto...)
	b = append(b, "\r\nX-Forwarded-Host: "...)
	b = append(b, o.Host...)
	b = append(b, "\r\nX-Forwarded-Port: "...)
	b = append(b, o.Port...)
	if o.Prefix != "" {
		b = append(append(b, "\r\nX-Forwarded-Prefix: "...), o.Prefix...)
	}
	return append(b, "\r\n"...)
}

// appendHeader appends the request headers that are forwarded, and the X-Forwarded headers.
func appendHeader(b []byte, h http.Header, o clients.Info) []byte {
	for name, values := range h {
		if !forwards(name) {
			continue
		}
		for _, v := range values {
			b = append(b, name...)
			b = append(b, ": "...)
			b = append(b, v...)
			b = append(b, "\r\n"...)
		}
	}
	return appendForwarded(b, o)
}

// SetForwarded does the same as appendHeader, but changes an http.Header in place. It keeps Te and Trailer, which gRPC
// needs.
func SetForwarded(h http.Header, o clients.Info) {
	for name := range h {
		if !forwards(name) && name != "Te" && name != "Trailer" {
			delete(h, name)
		}
	}
	h.Set("X-Forwarded-For", o.Addr)
	h.Set("X-Forwarded-Proto", o.Proto)
	h.Set("X-Forwarded-Host", o.Host)
	h.Set("X-Forwarded-Port", o.Port)
	if o.Prefix != "" {
		h.Set("X-Forwarded-Prefix", o.Prefix)
	}
}

// Upgrade returns the protocol that a request without a body wants to upgrade to, or "". That is one name, with or
// without a version (RFC 9110 §7.8). Protocols that carry further HTTP requests are not allowed: those requests would
// bypass the router (CVE-2021-21295 and similar).
func Upgrade(r *http.Request) string {
	up := r.Header["Upgrade"]
	if len(up) != 1 || r.ProtoMajor != 1 || r.ContentLength != 0 || !hasToken(r.Header["Connection"], "upgrade") {
		return ""
	}
	name, version, versioned := strings.Cut(up[0], "/")
	if !isToken(name) || versioned && !isToken(version) {
		return ""
	}
	switch strings.ToLower(name) {
	case "h2c", "h2", "http", "tls":
		return ""
	}
	return up[0]
}

// Expects reports whether the client waits for the process to accept its body (100-continue).
func Expects(r *http.Request) bool {
	return r.ContentLength != 0 && hasToken(r.Header["Expect"], "100-continue")
}

// WellFormed reports whether the method and target of a request can be written on a request line. net/http checks this
// for HTTP/1.1; over HTTP/2 they may contain a space. A target such as x:https://other/ has no path: the process would
// get it with another host and path than those that the router has checked.
func WellFormed(req *http.Request) bool {
	if req.Method == http.MethodConnect || !isToken(req.Method) || req.URL.Opaque != "" {
		return false
	}
	for i := 0; i < len(req.RequestURI); i++ {
		if b := req.RequestURI[i]; b <= ' ' || b == 0x7f {
			return false
		}
	}
	return req.RequestURI != ""
}

// Strip returns a request target without the segments at its beginning.
func Strip(target, prefix string) string {
	if prefix == "" {
		return target
	}
	if target = strings.TrimPrefix(target, prefix); !strings.HasPrefix(target, "/") {
		return "/" + target
	}
	return target
}

// Target returns the request target in origin form (RFC 9112 §3.2.1).
func Target(req *http.Request) string {
	if req.RequestURI[0] == '/' || req.RequestURI == "*" {
		return req.RequestURI
	}
	return req.URL.RequestURI()
}
