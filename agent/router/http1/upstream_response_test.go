package http1

import (
	"bufio"
	"bytes"
	"net"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
)

// spaceBeforeColon is what a proxy must remove from a response (RFC 9112 §5.1). net/http keeps it in the name.
var spaceBeforeColon = regexp.MustCompile(`(\n[^:\s]+)[ \t]+:`)

// FuzzResponse compares our parser with that of net/http. What ours accepts, net/http must accept too, with the same
// result. Ours may refuse more.
func FuzzResponse(f *testing.F) {
	for _, s := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nX: y\r\n\r\nok",
		"HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
		"HTTP/1.0 404 Not Found\nConnection: keep-alive\nContent-Length: 0\n\n",
		"HTTP/1.1 304 Not Modified\r\nEtag: \"x\"\r\nConnection: close, X-Hop\r\nX-Hop: 1\r\n\r\n",
		"HTTP/1.1 103 Early Hints\r\nLink: <a>\r\n\r\nHTTP/1.1 200 OK\r\n\r\n",
		"HTTP/1.1 200 OK\r\nSet-Cookie: a=b\r\nSet-Cookie: c=d\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx",
		"HTTP/1.1 200 OK\r\nX-Spaced : 1\r\nContent-Length\t: 1\r\n\r\nx",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		br := bufio.NewReader(iotest.OneByteReader(bytes.NewReader(b)))
		got, err := ReadResponse(&br)
		if err != nil {
			return
		}
		plain := spaceBeforeColon.ReplaceAll(b, []byte("$1:"))
		want, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(plain)), nil)
		if err != nil {
			t.Fatalf("we took what net/http refuses (%v): %q", err, b)
		}
		if got.Status != want.StatusCode {
			t.Errorf("status %d, net/http says %d: %q", got.Status, want.StatusCode, b)
		}
		if chunked := len(want.TransferEncoding) > 0; got.Chunked != chunked {
			t.Errorf("chunked %v, net/http says %v: %q", got.Chunked, chunked, b)
		}
		if bodyless := got.Status < 200 || got.Status == 204 || got.Status == 304; !bodyless && got.Length != want.ContentLength {
			t.Errorf("length %d, net/http says %d: %q", got.Length, want.ContentLength, b)
		}
		for name, values := range got.Fields.Header() {
			if name != "Content-Length" && !reflect.DeepEqual(values, want.Header[name]) {
				t.Errorf("%s: %q, net/http says %q: %q", name, values, want.Header[name], b)
			}
			for _, v := range values {
				if strings.ContainsAny(v, "\r\n\x00") {
					t.Errorf("%s splits: %q", name, v)
				}
			}
		}
	})
}

// TestGrowingHead reads a head that is larger than the usual buffer, followed by its body.
func TestGrowingHead(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n")
	for range 30 {
		b.WriteString("X-Filler: " + strings.Repeat("x", 1000) + "\r\n")
	}
	b.WriteString("\r\nok")
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		defer server.Close()
		server.Write([]byte(b.String()))
	}()
	br := bufio.NewReader(client)
	h, err := ReadResponse(&br)
	if err != nil || len(h.Fields.Header()["X-Filler"]) != 30 || h.Length != 2 {
		t.Fatalf("%+v %v", h, err)
	}
	body := make([]byte, 2)
	if _, err := br.Read(body[:1]); err != nil {
		t.Fatal(err)
	}
	if _, err := br.Read(body[1:]); err != nil || string(body) != "ok" {
		t.Fatalf("%q %v", body, err)
	}
}
