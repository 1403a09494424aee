package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAccepted(t *testing.T) {
	t.Parallel()
	for accept, want := range map[string]string{
		"": "", "gzip": "gzip", "gzip, deflate, br, zstd": "zstd", "GZIP;q=1.0": "gzip", "gzip;q=1, zstd;q=0.5": "gzip",
		"gzip;q=0": "", "*": "zstd", "zstd;q=0, *": "gzip", "identity": "", "gzip;q=0.5, identity": "", "identity;q=0.5, gzip": "gzip",
		"br": "", "gzip ; q = 0.2": "gzip", "gzip;q=x": "", "*;q=0": "", "x-gzip": "gzip",
	} {
		if got := acceptedEncoding([]string{accept}); got != want {
			t.Errorf("%q: %q, want %q", accept, got, want)
		}
	}
	if got := acceptedEncoding([]string{"zstd;q=0", "gzip"}); got != "gzip" {
		t.Errorf("two lines: %q", got)
	}
}

// TestDecide: each row has headers of the request, "|", the status and the headers of the response, "|", and what the
// client gets.
func TestDecide(t *testing.T) {
	t.Parallel()
	headers := func(text string) http.Header {
		h := http.Header{}
		for line := range strings.SplitSeq(text, ";;") {
			if name, value, ok := strings.Cut(line, ":"); ok {
				h.Add(strings.TrimSpace(name), strings.TrimSpace(value))
			}
		}
		return h
	}
	for _, row := range []string{
		`|200 Content-Type: text/html;; Content-Length: 5000;; Etag: "a";; Accept-Ranges: bytes| map[Content-Encoding:[gzip] Content-Type:[text/html] Etag:[W/"a"] Vary:[Accept-Encoding]]`,
		`|200 Content-Type: application/json; charset=utf-8;; Etag: W/"a";; Vary: Cookie| map[Content-Encoding:[gzip] Content-Type:[application/json; charset=utf-8] Etag:[W/"a"] Vary:[Cookie Accept-Encoding]]`,
		`Accept-Encoding: br|200 Content-Type: text/css;; Content-Length: 5000;; Etag: "a"| map[Content-Length:[5000] Content-Type:[text/css] Etag:["a"] Vary:[Accept-Encoding]]`,
		`|200 Content-Type: text/html;; Content-Length: 1023| map[Content-Length:[1023] Content-Type:[text/html]]`,
		`|200 Content-Type: image/png| map[Content-Type:[image/png]]`,
		`|200 | map[]`,
		`|200 Content-Type: text/event-stream| map[Content-Type:[text/event-stream]]`,
		`|200 Content-Type: text/html;; Cache-Control: public, No-Transform| map[Cache-Control:[public, No-Transform] Content-Type:[text/html]]`,
		`|200 Content-Type: text/html;; Content-Encoding: br| map[Content-Encoding:[br] Content-Type:[text/html]]`,
		`Range: bytes=0-9|200 Content-Type: text/html| map[Content-Type:[text/html]]`,
		`|206 Content-Type: text/html;; Content-Range: bytes 0-9/50| map[Content-Range:[bytes 0-9/50] Content-Type:[text/html]]`,
		`If-None-Match: W/"a"|304 Etag: "a"| map[Etag:[W/"a"] Vary:[Accept-Encoding]]`,
		`If-None-Match: "a"|304 Etag: "a"| map[Etag:["a"]]`,
	} {
		parts := strings.Split(row, "|")
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		if r.Header = headers(parts[0]); r.Header.Get("Accept-Encoding") == "" {
			r.Header.Set("Accept-Encoding", "gzip")
		}
		status := 0
		fmt.Sscan(parts[1], &status)
		h := headers(parts[1][3:])
		coding := decideCompression(r, status, h)
		if got := " " + fmt.Sprint(map[string][]string(h)); got != parts[2] || (coding == "gzip") != strings.Contains(got, "[gzip]") {
			t.Errorf("%s\ngot%s, coding %q", row, got, coding)
		}
	}
}
