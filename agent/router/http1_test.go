package router

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// TestMixedRequests: clients send simple requests and others over the same connections, so that package http1 and
// net/http give them to each other again and again. Each client gets the answers to its own requests, in order.
func TestMixedRequests(t *testing.T) {
	t.Parallel()
	g := newTLSRig(t, func(c *Config) { c.bounds.first = 1 })
	g.apply(routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		if len(b)%2 == 1 {
			w.Header().Set("Content-Length", fmt.Sprint(len(r.URL.Path)+len(b)))
		}
		io.WriteString(w, r.URL.Path)
		w.Write(b)
	})))
	var wait sync.WaitGroup
	defer wait.Wait()
	for n := range 8 {
		url, transport := "http://"+g.router.HTTPAddr(), &http.Transport{MaxConnsPerHost: 1}
		if n%2 == 1 {
			url, transport.TLSClientConfig = "https://"+g.router.HTTPSAddr(), &tls.Config{InsecureSkipVerify: true, ServerName: "app.test"}
		}
		wait.Go(func() {
			defer transport.CloseIdleConnections()
			client, random := &http.Client{Transport: transport, Timeout: deadline}, rand.New(rand.NewPCG(1, uint64(n)))
			for i := range 100 {
				sent := bytes.Repeat([]byte{byte('a' + n)}, []int{0, 0, 0, 0, 1, 100, 5000, 300_000}[random.IntN(8)])
				var body io.Reader = bytes.NewReader(sent)
				if random.IntN(4) == 0 {
					body = io.MultiReader(body) // chunked
				}
				path := fmt.Sprintf("/%d/%d", n, i)
				req, err := http.NewRequest("POST", url+path, body)
				if err != nil {
					t.Error(err)
					return
				}
				if len(sent) == 0 {
					req.Method, req.Body = "GET", nil
				}
				req.Host = "app.test"
				resp, err := client.Do(req)
				if err != nil {
					t.Errorf("%s: %v", path, err)
					return
				}
				got, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if want := path + string(sent); err != nil || string(got) != want {
					t.Errorf("%s with %d bytes: %.40q of %d, %v", path, len(sent), got, len(got), err)
				}
			}
		})
	}
}

// TestWhichServerAnswers: net/http answers the first two requests of a connection and the router's own server the
// others, unless StandardHTTP is set.
func TestWhichServerAnswers(t *testing.T) {
	t.Parallel()
	for standard, want := range map[bool]string{false: "00111", true: "00000"} {
		registry := prometheus.NewRegistry()
		g := newRig(t, func(c *Config) { c.StandardHTTP, c.Registry, c.bounds = standard, registry, bounds{} })
		// The app tells how many connections the router's own server has while the request is open.
		g.apply(routeTo(backend(t, func(w http.ResponseWriter, _ *http.Request) {
			families, err := registry.Gather()
			if err != nil {
				t.Error(err)
			}
			for _, f := range families {
				if f.GetName() == "slipway_router_own_server_connections" {
					fmt.Fprint(w, f.GetMetric()[0].GetGauge().GetValue())
				}
			}
		})))
		client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}, Timeout: deadline}
		var got bytes.Buffer
		for range len(want) {
			req, err := http.NewRequest("GET", "http://"+g.router.HTTPAddr(), nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = "app.test"
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(&got, resp.Body)
			resp.Body.Close()
		}
		client.CloseIdleConnections()
		if got.String() != want {
			t.Errorf("StandardHTTP %t: the own server had %s connections in five requests, want %s", standard, &got, want)
		}
	}
}

// TestPipelined: requests that arrive at once are answered in order, whoever serves them.
func TestPipelined(t *testing.T) {
	t.Parallel()
	g := newRig(t, func(c *Config) { c.bounds.first = 1 })
	g.apply(routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "[%s %d]", r.URL.Path, len(b))
	})))
	var all, got, want strings.Builder
	for i := range 100 {
		last, length := "", 4
		if i%10 == 5 {
			length = 5000 // more than package http1 reads
		}
		if i == 99 {
			last = "Connection: close\r\n"
		}
		fmt.Fprintf(&all, "POST /%d HTTP/1.1\r\nHost: app.test\r\n%sContent-Length: %d\r\n\r\n%s", i, last, length, strings.Repeat("x", length))
		fmt.Fprintf(&want, "[/%d %d]", i, length)
	}
	for _, part := range strings.SplitAfter(g.raw(all.String()), "]") {
		if i := strings.LastIndexByte(part, '['); i >= 0 {
			got.WriteString(part[i:])
		}
	}
	if got.String() != want.String() {
		t.Errorf("answered %s", got.String())
	}
}
