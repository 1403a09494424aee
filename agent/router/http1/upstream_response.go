package http1

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Limits for what a process sends.
const (
	responseHeadMax = 64 << 10
	trailerMax      = 8 << 10
)

// Response is the parsed status line and headers of a response. An ambiguous head is an error.
type Response struct {
	Status int
	Fields Fields
	// Length is the length of the body in bytes. It is -1 if the body is chunked, or else ends when the connection
	// closes.
	Length  int64
	Chunked bool
	// Keep: the connection can be reused after this response.
	Keep bool
}

// field is a line of a header. Written is its name as the process has spelt it, which some clients tell apart.
type field struct{ Name, Value, Written string }

// Fields are the lines of a header in their order, with canonical names. Most responses go on as they came, so they
// need no http.Header.
type Fields []field

// Header returns the fields as an http.Header.
func (f Fields) Header() http.Header {
	header := make(http.Header, len(f)+1)
	values := make([]string, len(f)) // one allocation for all values
	for i, field := range f {
		if old, ok := header[field.Name]; ok {
			header[field.Name] = append(old, field.Value)
			continue
		}
		values[i] = field.Value
		header[field.Name] = values[i : i+1 : i+1]
	}
	return header
}

// Spell gives the names in a header the spelling of the fields. It must be the last to use the header before that is
// sent. Names that a server looks up itself stay canonical.
func (f Fields) Spell(header http.Header) {
	for _, field := range f {
		switch field.Name {
		case field.Written, "Connection", "Content-Encoding", "Content-Length", "Content-Type", "Date", "Trailer":
			continue
		}
		if values, ok := header[field.Name]; ok {
			header[field.Written] = values
			delete(header, field.Name)
		}
	}
}

// Malformed describes a malformed response of the process; the client gets a 502.
type Malformed string

func (e Malformed) Error() string { return "malformed response: " + string(e) }

// ReadResponse reads the head of a response. If it is longer than the buffer of br, br gets a larger one. An error
// before the first byte is returned unchanged.
func ReadResponse(br **bufio.Reader) (Response, error) {
	for searched := 0; ; {
		b, _ := (*br).Peek((*br).Buffered())
		if end := headEnd(b, searched); end > 0 {
			h, err := parseHead(string(b[:end]))
			if err != nil {
				return h, err
			}
			_, err = (*br).Discard(end)
			return h, err
		}
		searched = len(b)
		switch {
		case len(b) >= responseHeadMax:
			return Response{}, Malformed("head of more than 64 KiB; send fewer or smaller headers, cookies first")
		case len(b) >= (*br).Size():
			*br = bufio.NewReaderSize(*br, responseHeadMax)
		}
		if _, err := (*br).Peek(len(b) + 1); err != nil {
			if len(b) > 0 && errors.Is(err, io.EOF) {
				err = Malformed("connection closed within the head")
			}
			return Response{}, err
		}
	}
}

// headEnd returns the length of the head at the start of b, including its empty line, or 0 if b does not contain all
// of it. The first `from` bytes were searched before.
func headEnd(b []byte, from int) int {
	for i := max(0, from-2); ; {
		n := bytes.IndexByte(b[i:], '\n')
		if n < 0 {
			return 0
		}
		i += n + 1
		switch {
		case i < len(b) && b[i] == '\n':
			return i + 1
		case i+1 < len(b) && b[i] == '\r' && b[i+1] == '\n':
			return i + 2
		}
	}
}

// Switching returns the 101 response with a header, after which the client's connection is no longer HTTP.
func Switching(h http.Header) []byte {
	b := []byte("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n")
	for name, values := range h {
		if name == "Content-Length" {
			continue
		}
		for _, v := range values {
			b = append(append(append(append(b, name...), ": "...), v...), "\r\n"...)
		}
	}
	return append(b, "\r\n"...)
}

// parseHead parses a head, including its empty line.
func parseHead(s string) (Response, error) {
	var h Response
	line, s := cutLine(s)
	http11, status, ok := parseStatusLine(line)
	if !ok {
		return h, Malformed("status line")
	}
	h.Status, h.Length = status, -1
	var f framing
	var err error
	if h.Fields, err = parseFields(s, &f); err != nil {
		return h, err
	}
	return h, h.frame(f, http11)
}

// framing collects what the headers say about the length of the body and the connection.
type framing struct {
	length   int64
	lengths  int
	codings  int
	chunked  bool
	close    bool
	keep     bool
	badValue bool
}

// frame determines the length of the body, and whether the connection can be reused.
func (h *Response) frame(f framing, http11 bool) error {
	h.Keep = !f.close && (http11 || f.keep)
	switch {
	case f.badValue:
		return Malformed("content-length")
	case f.codings > 0 && f.lengths > 0:
		return Malformed("content-length beside transfer-encoding")
	case f.codings > 0 && (f.codings > 1 || !f.chunked || !http11):
		return Malformed("transfer-encoding")
	case f.chunked:
		h.Chunked = true
	case f.lengths > 0:
		h.Length = f.length
	}
	return nil
}

func parseStatusLine(line string) (http11 bool, status int, ok bool) {
	if len(line) < 12 || line[:7] != "HTTP/1." || (line[7] != '0' && line[7] != '1') || line[8] != ' ' {
		return false, 0, false
	}
	for _, b := range []byte(line[9:12]) {
		if b < '0' || b > '9' {
			return false, 0, false
		}
		status = status*10 + int(b-'0')
	}
	ok = status >= 100 && status <= 599 && (len(line) == 12 || line[12] == ' ') && validValue(line)
	return line[7] == '1', status, ok
}

// cutLine returns the first line of s without its line end, and the rest.
func cutLine(s string) (line, rest string) {
	i := strings.IndexByte(s, '\n')
	if i < 0 {
		return s, ""
	}
	line, rest = s[:i], s[i+1:]
	if i > 0 && line[i-1] == '\r' {
		line = line[:i-1]
	}
	return line, rest
}

// parseFields parses header lines up to the empty line. Framing and hop-by-hop headers are recorded in f and left out
// of the result; if f is nil (trailers), they are errors.
func parseFields(s string, f *framing) (Fields, error) {
	fields := make(Fields, 0, strings.Count(s, "\n"))
	var listed []string
	for {
		var line string
		line, s = cutLine(s)
		if line == "" {
			break
		}
		name, value, ok := strings.Cut(line, ":")
		name = strings.TrimRight(name, " \t") // spaces before the colon must be removed (RFC 9112 §5.1)
		if !ok || !isToken(name) {
			return nil, Malformed("header line")
		}
		written := name
		name, value = http.CanonicalHeaderKey(name), strings.Trim(value, " \t")
		if !validValue(value) {
			return nil, Malformed("header value")
		}
		if hop, bad := f.field(name, value); bad {
			return nil, Malformed("framing in a trailer")
		} else if hop {
			if name == "Connection" {
				listed = append(listed, value)
			}
			continue
		}
		fields = append(fields, field{name, value, written})
	}
	if listed != nil {
		fields = drop(fields, listed)
	}
	if f != nil && f.lengths > 0 {
		fields = append(fields, field{Name: "Content-Length", Value: strconv.FormatInt(f.length, 10)})
	}
	return fields, nil
}

// field records a framing or hop-by-hop header. hop: the header must not be forwarded. bad: it is not allowed, because
// f is nil.
func (f *framing) field(name, value string) (hop, bad bool) {
	switch name {
	case "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Upgrade":
	default:
		return false, false
	}
	if f == nil {
		return false, true
	}
	switch name {
	case "Content-Length":
		n, ok := parseLength(value)
		f.badValue = f.badValue || !ok || (f.lengths > 0 && n != f.length)
		f.length = n
		f.lengths++
	case "Transfer-Encoding":
		f.codings++
		f.chunked = strings.EqualFold(value, "chunked")
	case "Connection":
		f.close = f.close || hasToken([]string{value}, "close")
		f.keep = f.keep || hasToken([]string{value}, "keep-alive")
	case "Upgrade":
		return false, false // needed with a 101; writeHead drops it from other responses
	}
	return true, false
}

// drop removes the headers that the process listed in Connection.
func drop(fields Fields, listed []string) Fields {
	for _, line := range listed {
		for name := range strings.SplitSeq(line, ",") {
			if key := http.CanonicalHeaderKey(strings.TrimSpace(name)); key != "Upgrade" {
				fields = slices.DeleteFunc(fields, func(f field) bool { return f.Name == key })
			}
		}
	}
	return fields
}

// parseLength accepts digits only: no sign, no spaces, no overflow.
func parseLength(s string) (int64, bool) {
	if s == "" || len(s) > 18 {
		return 0, false
	}
	var n int64
	for i := 0; i < len(s); i++ {
		if s[i] < '0' || s[i] > '9' {
			return 0, false
		}
		n = n*10 + int64(s[i]-'0')
	}
	return n, true
}

// validValue reports whether a header value has no control characters except tabs (RFC 9110 §5.5).
func validValue(s string) bool {
	for i := 0; i < len(s); i++ {
		if b := s[i]; (b < ' ' && b != '\t') || b == 0x7f {
			return false
		}
	}
	return true
}

// ReadTrailer reads the trailer after the last chunk of a body, including its empty line.
func ReadTrailer(br *bufio.Reader) (http.Header, error) {
	var lines []byte
	for {
		line, err := br.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		lines = append(lines, line...)
		if len(line) == 1 || (len(line) == 2 && line[0] == '\r') {
			break
		}
		if len(lines) > trailerMax {
			return nil, Malformed("trailer of more than 8 KiB")
		}
	}
	if len(lines) <= 2 {
		return nil, nil
	}
	fields, err := parseFields(string(lines), nil)
	return fields.Header(), err
}
