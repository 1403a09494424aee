package http1

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/agent/router/clients"
)

// serve serves h, and returns the address. net/http serves the first requests of each connection.
func serve(t *testing.T, first int, h http.HandlerFunc) string {
	t.Helper()
	return serveWith(t, NewServer(first, time.Minute), h)
}

func serveWith(t *testing.T, s *Server, h http.HandlerFunc) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ConnContext: clients.Context, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.Take(w, r, h) {
			h(w, r)
		}
	})}
	go server.Serve(clients.New(clients.Config{Max: 100, Stall: time.Minute}).Listener(l))
	t.Cleanup(func() {
		server.Close()
		s.Shutdown(t.Context()) // which has ended
	})
	return l.Addr().String()
}

// answers sends two requests over one connection, and describes what came back.
func answers(t *testing.T, addr, method string) string {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	var seen strings.Builder
	br := bufio.NewReader(c)
	for range 2 {
		fmt.Fprintf(c, "%s / HTTP/1.1\r\nHost: app.test\r\n\r\n", method)
		for status := 100; status < 200; {
			resp, err := http.ReadResponse(br, &http.Request{Method: method})
			if err != nil { // the end, or a reset if it came before the second request
				return seen.String() + "closed\n"
			}
			status = resp.StatusCode
			body, err := io.ReadAll(resp.Body)
			delete(resp.Header, "Date")
			fmt.Fprintf(&seen, "%s %v %d %v %v %.20q of %d %v %v\n", resp.Status, resp.Header, resp.ContentLength,
				resp.TransferEncoding, resp.Close, body, len(body), err, resp.Trailer)
			if err != nil {
				return seen.String()
			}
		}
	}
	return seen.String()
}

// TestLikeNetHTTP compares the responses of handlers with those that net/http sends for them.
func TestLikeNetHTTP(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]http.HandlerFunc{
		"nothing": func(http.ResponseWriter, *http.Request) {},
		"text":    func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>hello") },
		"two parts": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "hello ")
			io.WriteString(w, "world")
		},
		"flushed": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "hello ")
			w.(http.Flusher).Flush()
			io.WriteString(w, "world")
		},
		"flushed at once": func(w http.ResponseWriter, _ *http.Request) {
			w.(http.Flusher).Flush()
			io.WriteString(w, "hello")
		},
		"large": func(w http.ResponseWriter, _ *http.Request) {
			for range 100 {
				w.Write(make([]byte, 1000))
			}
		},
		"sized": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100000")
			w.Header()["Content-Type"] = nil
			w.Write(make([]byte, 100_000))
		},
		"too short": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "10")
			io.WriteString(w, "hello")
		},
		"no content": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "5")
			w.WriteHeader(http.StatusNoContent)
			io.WriteString(w, "hello")
		},
		"not modified": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain")
			w.Header().Set("Etag", `"x"`)
			w.WriteHeader(http.StatusNotModified)
		},
		"interim": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Link", "<a>")
			w.WriteHeader(http.StatusEarlyHints)
			w.Header().Set("Content-Type", "a/b")
			io.WriteString(w, "hello")
		},
		"trailer": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "hello")
			w.(http.Flusher).Flush()
			w.Header().Set(http.TrailerPrefix+"X-Sum", "1")
		},
		"last": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "close")
			io.WriteString(w, "hello")
		},
		"several lines": func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["X-A"] = []string{"1", "2\r\nX-B: 3"}
			w.WriteHeader(http.StatusTeapot)
			w.WriteHeader(http.StatusOK)
		},
		"aborted": func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "hello")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ours, theirs := serve(t, 0, h), serve(t, 100, h)
			for _, method := range []string{http.MethodGet, http.MethodHead} {
				if got, want := answers(t, ours, method), answers(t, theirs, method); !reflect.DeepEqual(got, want) {
					t.Errorf("%s\n%snet/http sends\n%s", method, got, want)
				}
			}
		})
	}
}
