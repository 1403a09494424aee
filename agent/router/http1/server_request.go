package http1

import (
	"bytes"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// simple reports whether a request that net/http has read can be answered here.
func simple(r *http.Request) bool {
	return r.ContentLength == 0 && r.Method != http.MethodConnect && len(r.TransferEncoding) == 0 &&
		r.Header["Upgrade"] == nil && r.Header["Expect"] == nil && r.Header["Trailer"] == nil
}

// fields is the memory for the header of a request.
type fields struct {
	header http.Header
	values []string
}

// parse parses the head at the start of b as net/http does. It returns the length of the head, or 0 if it is
// incomplete or not simple. It need not understand everything, but must never read a request in another way than
// net/http.
func (f *fields) parse(b []byte, r *http.Request) int {
	end := bytes.Index(b, []byte("\r\n\r\n"))
	if end < 0 {
		return 0
	}
	s := string(b[:end+2])
	line, s, _ := strings.Cut(s, "\r\n")
	if !parseLine(line, r) {
		return 0
	}
	if f.header == nil {
		f.header = make(http.Header)
	}
	r.Header, r.Host, r.ContentLength, r.Close, r.TransferEncoding = f.header, "", 0, false, nil
	for s != "" {
		line, s, _ = strings.Cut(s, "\r\n")
		name, value, ok := strings.Cut(line, ":")
		if !ok || !token(name) {
			return 0
		}
		value = strings.Trim(value, " \t")
		for i := 0; i < len(value); i++ {
			if b := value[i]; b < ' ' && b != '\t' || b == 0x7f {
				return 0
			}
		}
		if name = http.CanonicalHeaderKey(name); !f.add(name, value, r) {
			return 0
		}
	}
	if r.Header["Pragma"] != nil && r.Header["Cache-Control"] == nil {
		return 0 // net/http translates it
	}
	if r.Host == "" {
		return 0
	}
	return end + 4
}

// forget makes the memory free for the next request.
func (f *fields) forget() {
	clear(f.header)
	clear(f.values)
	f.values = f.values[:0]
}

// add adds a header to the request. It returns false if that is not simple any more.
func (f *fields) add(name, value string, r *http.Request) bool {
	switch name {
	case "Host":
		if r.Host != "" || value == "" || !plain(value, ".:-_[]") {
			return false
		}
		r.Host = value
		return true
	case "Content-Length":
		n, err := strconv.ParseUint(value, 10, 16)
		if err != nil || r.Header[name] != nil || value[0] < '0' || value[0] > '9' {
			return false
		}
		r.ContentLength = int64(n)
	case "Connection":
		switch {
		case r.Header[name] != nil:
			return false
		case strings.EqualFold(value, "close"):
			r.Close = true
		case !strings.EqualFold(value, "keep-alive"):
			return false
		}
	case "Transfer-Encoding", "Upgrade", "Expect", "Trailer", "Http2-Settings":
		return false
	}
	if old, ok := r.Header[name]; ok {
		r.Header[name] = append(old, value)
		return true
	}
	f.values = append(f.values, value)
	n := len(f.values)
	r.Header[name] = f.values[n-1 : n : n]
	return true
}

// parseLine parses a request line.
func parseLine(line string, r *http.Request) bool {
	method, rest, _ := strings.Cut(line, " ")
	target, proto, _ := strings.Cut(rest, " ")
	if !token(method) || method == http.MethodConnect || proto != "HTTP/1.1" || target == "" || target[0] != '/' {
		return false
	}
	for i := 0; i < len(target); i++ {
		if target[i] <= ' ' || target[i] >= 0x7f {
			return false
		}
	}
	r.Method, r.RequestURI = method, target
	if path, query, _ := strings.Cut(target, "?"); plain(path, "/-_.~") && !strings.HasSuffix(target, "?") {
		*r.URL = url.URL{Path: path, RawQuery: query}
		return true
	}
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return false
	}
	*r.URL = *u
	return true
}

// plain reports whether s has only letters, digits and the other characters.
func plain(s, others string) bool {
	for i := 0; i < len(s); i++ {
		b := s[i]
		if (b|0x20 < 'a' || b|0x20 > 'z') && (b < '0' || b > '9') && strings.IndexByte(others, b) < 0 {
			return false
		}
	}
	return true
}

// token reports whether s is a token (RFC 9110 §5.6.2).
func token(s string) bool { return s != "" && plain(s, "!#$%&'*+-.^_`|~") }
