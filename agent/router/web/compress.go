package web

import (
	"mime"
	"net/http"
	"strconv"
	"strings"
)

// sizeMin is the size from which compression is worth its time: less fits into one packet anyway.
const sizeMin = 1 << 10

// Codings that the router can use. The first one wins if a client likes several equally.
var codings = []string{"zstd", "gzip"}

// decideCompression returns the coding for a response, "" for none, and changes its headers to match. The answer to a
// HEAD gets the headers that a GET would get.
func decideCompression(r *http.Request, status int, h http.Header) string {
	if status == http.StatusNotModified {
		revalidated(r, h)
		return ""
	}
	if !suitable(r, status, h) {
		return ""
	}
	vary(h)
	coding := acceptedEncoding(r.Header["Accept-Encoding"])
	if coding == "" {
		return ""
	}
	h["Content-Encoding"] = []string{coding}
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges") // ranges of what the process has are not ranges of this
	if tag := h.Get("Etag"); strings.HasPrefix(tag, `"`) {
		h["Etag"] = []string{"W/" + tag}
	}
	return coding
}

// revalidated gives the answer that nothing has changed the headers of the compressed response which the client has.
func revalidated(r *http.Request, h http.Header) {
	tag := h.Get("Etag")
	if strings.HasPrefix(tag, `"`) && strings.Contains(r.Header.Get("If-None-Match"), "W/"+tag) {
		h["Etag"] = []string{"W/" + tag}
		vary(h)
	}
}

// suitable reports whether a response may be compressed, for clients that accept it.
func suitable(r *http.Request, status int, h http.Header) bool {
	switch {
	case status < http.StatusOK, status == http.StatusNoContent, status == http.StatusPartialContent:
		return false
	case len(r.Header["Range"]) > 0, len(h["Content-Range"]) > 0, len(h["Content-Encoding"]) > 0:
		return false
	case has(h["Cache-Control"], "no-transform"), has(r.Header["Cache-Control"], "no-transform"):
		return false
	// of the bytes that the process sends
	case len(h["Content-Digest"]) > 0, len(h["Digest"]) > 0, len(h["Content-Md5"]) > 0:
		return false
	}
	if size, err := strconv.ParseInt(h.Get("Content-Length"), 10, 64); err == nil && size < sizeMin {
		return false
	}
	return isText(h.Get("Content-Type"))
}

// isText reports whether a content type is text that compresses well. Server-sent events are not: each is small, and
// must not wait for the next.
func isText(kind string) bool {
	kind, _, _ = mime.ParseMediaType(kind) // "" if it is malformed
	switch kind {
	case "text/event-stream":
		return false
	case "application/json", "application/javascript", "application/x-javascript", "application/xml", "application/wasm",
		"application/x-ndjson", "application/graphql", "application/manifest+json", "application/vnd.ms-fontobject",
		"font/ttf", "font/otf", "image/bmp", "image/x-icon", "image/vnd.microsoft.icon":
		return true
	}
	return strings.HasPrefix(kind, "text/") || strings.HasSuffix(kind, "+json") || strings.HasSuffix(kind, "+xml")
}

// vary tells caches that the response depends on Accept-Encoding.
func vary(h http.Header) {
	if !has(h["Vary"], "Accept-Encoding") && !has(h["Vary"], "*") {
		h["Vary"] = append(h["Vary"], "Accept-Encoding")
	}
}

// has reports whether a header with commas has a word.
func has(lines []string, word string) bool {
	for _, line := range lines {
		for part := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(part), word) {
				return true
			}
		}
	}
	return false
}

// acceptedEncoding returns the coding that a client likes best, "" for none (RFC 9110 §12.5.3).
func acceptedEncoding(lines []string) string {
	best, most := "", 0.0
	for _, coding := range codings {
		if q := quality(lines, coding); q > most {
			best, most = coding, q
		}
	}
	if best != "" && quality(lines, "identity") > most {
		return ""
	}
	return best
}

// quality returns how much a client likes a coding, from 0 to 1. One that it does not name has the quality of "*".
// "identity" is acceptable anyway, and only counts if it is named.
func quality(lines []string, coding string) float64 {
	other := 0.0
	for _, line := range lines {
		for part := range strings.SplitSeq(line, ",") {
			name, parameter, _ := strings.Cut(part, ";")
			name, q := strings.TrimSpace(name), 1.0
			if key, value, ok := strings.Cut(parameter, "="); ok && strings.EqualFold(strings.TrimSpace(key), "q") {
				var err error
				if q, err = strconv.ParseFloat(strings.TrimSpace(value), 64); err != nil || q < 0 || q > 1 {
					q = 0
				}
			}
			switch {
			case strings.EqualFold(name, coding), coding == "gzip" && strings.EqualFold(name, "x-gzip"):
				return q
			case name == "*" && coding != "identity":
				other = q
			}
		}
	}
	return other
}
