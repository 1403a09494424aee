package http1

import (
	"bufio"
	"bytes"
	"net/http"
	"net/url"
	"reflect"
	"testing"
)

// FuzzRequest compares our parser with that of net/http. What ours accepts, net/http must read in the same way. Ours may
// leave more to it.
func FuzzRequest(f *testing.F) {
	for _, s := range []string{
		"GET /a?b=c HTTP/1.1\r\nHost: app.test\r\nUser-Agent: x\r\nAccept: a\r\naccept:b \r\n\r\n",
		"POST /a%2Fb HTTP/1.1\r\nHost: app.test:80\r\nContent-Length: 2\r\nConnection: close\r\n\r\nokGET",
		"GET /? HTTP/1.1\r\nHost: [::1]\r\nConnection: keep-alive\r\n\r\n",
		"GET //x/../#y HTTP/1.1\r\nhost: a\r\nCookie: a=b; c=d\r\nPragma: no-cache\r\n\r\n",
		"GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"GET / HTTP/1.1\r\nHost: a\r\n X: folded\r\n\r\n",
		"GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx",
		"GET / HTTP/1.1\r\nHost: a\nX: y\r\n\r\n",
		"GET / HTTP/1.1\r\nHost:\r\nHost: a\r\n\r\n",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, memory := &http.Request{URL: new(url.URL)}, new(fields)
		n := memory.parse(b, got)
		if n == 0 {
			return
		}
		br := bufio.NewReaderSize(bytes.NewReader(b), len(b)+16)
		want, err := http.ReadRequest(br)
		if err != nil {
			t.Fatalf("we took what net/http refuses (%v): %q", err, b)
		}
		if left := br.Buffered(); left != len(b)-n {
			t.Errorf("the head ends %d bytes before the end, net/http says %d: %q", len(b)-n, left, b)
		}
		delete(want.Header, "Host") // as the server does
		for _, c := range []struct{ got, want any }{
			{got.Method, want.Method}, {got.RequestURI, want.RequestURI}, {*got.URL, *want.URL}, {got.Host, want.Host},
			{got.Header, want.Header}, {got.ContentLength, want.ContentLength}, {got.Close, want.Close},
		} {
			if !reflect.DeepEqual(c.got, c.want) {
				t.Errorf("%+v, net/http says %+v: %q", c.got, c.want, b)
			}
		}
	})
}
