package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

const tickEvent = "data: tick\n\n"

// quietStream is a backend that sends one event in a chunk, and then nothing.
func quietStream(t *testing.T, contentType string) string {
	return backend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", contentType)
		io.WriteString(w, tickEvent)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
}

// subscribe opens a stream, and reads its first event.
func (g *rig) subscribe(method, protocol string) io.Reader {
	g.t.Helper()
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(protocol != "h2")
	transport.Protocols.SetUnencryptedHTTP2(protocol == "h2")
	g.t.Cleanup(transport.CloseIdleConnections)
	req, _ := http.NewRequestWithContext(g.t.Context(), method, "http://"+g.router.HTTPAddr(), nil)
	req.Host = "app.test"
	resp, err := (&http.Client{Transport: transport, Timeout: deadline}).Do(req)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { resp.Body.Close() })
	if _, err := io.CopyN(io.Discard, resp.Body, int64(len(tickEvent))); err != nil {
		g.t.Fatal(err)
	}
	return resp.Body
}

func patientRoute(addr string) api.Route {
	route := routeTo(addr)
	route.Drain = time.Hour
	route.Timeout = time.Hour
	return route
}

// replaceOnlyCopy holds requests for a successor, as for a service with a volume, and waits until the copy has drained.
func (g *rig) replaceOnlyCopy(t *testing.T) {
	t.Helper()
	g.apply(sleeper())
	eventually(t, "the end of the drain", func() (bool, string) {
		open := g.router.Status().Draining
		return len(open) == 0, fmt.Sprint(open)
	})
}

func TestEventStreamsDoNotHoldUpASuccessor(t *testing.T) {
	t.Parallel()
	cgi := rawBackend(t, func(c net.Conn, in *bufio.Reader) {
		http.ReadRequest(in)
		io.WriteString(c, "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n"+tickEvent)
		io.Copy(io.Discard, in)
	})
	for _, addr := range []string{cgi, quietStream(t, "Text/Event-Stream ; charset=utf-8")} {
		for _, protocol := range []string{"own", "standard", "h2"} {
			g := newRig(t, func(c *Config) { c.StandardHTTP = protocol == "standard" })
			g.apply(patientRoute(addr))
			get, post := g.subscribe("GET", protocol), g.subscribe("POST", protocol)
			g.replaceOnlyCopy(t)
			if _, err := io.ReadAll(get); err != nil {
				t.Errorf("%s: the stream of a GET ended with: %v", protocol, err)
			}
			if _, err := io.ReadAll(post); err == nil {
				t.Errorf("%s: the interrupted answer to a POST looks complete", protocol)
			}
		}
	}
}

func TestAnUnreadEventStreamDoesNotHoldUpASuccessor(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"own", "h2"} {
		var blocked atomic.Bool
		g := newRig(t, func(c *Config) { c.bounds.stall = time.Hour })
		g.apply(patientRoute(backend(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for err := error(nil); err == nil; {
				timer := time.AfterFunc(200*time.Millisecond, func() { blocked.Store(true) })
				_, err = io.WriteString(w, strings.Repeat(tickEvent, 5000))
				timer.Stop()
			}
		})))
		g.subscribe("GET", protocol)
		eventually(t, "full buffers", func() (bool, string) { return blocked.Load(), "the process still writes" })
		g.replaceOnlyCopy(t)
	}
}

func TestAnEventStreamEndsAtTheDrainLimit(t *testing.T) {
	t.Parallel()
	g := newRig(t)
	route := patientRoute(quietStream(t, "text/event-stream"))
	route.Drain = 300 * time.Millisecond
	g.apply(route)
	stream := g.subscribe("GET", "own")
	began := time.Now()
	g.apply(routeTo(backend(t, mirror)))
	if _, err := io.ReadAll(stream); err != nil || time.Since(began) < route.Drain {
		t.Errorf("the stream ended after %s with: %v", time.Since(began), err)
	}
}

func TestOnlyAnEventStreamMayBeIdleLikeAWebSocket(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for contentType, events := range map[string]bool{"text/event-stream": true, "text/event-streams": false} {
		g := newRig(t)
		route := routeTo(quietStream(t, contentType))
		route.Timeout = time.Second
		route.WebSocketTimeout = 1500 * time.Millisecond
		g.apply(route)
		began := time.Now()
		_, err := io.ReadAll(g.subscribe("GET", "own"))
		if took := time.Since(began); (err == nil) != events || events && took < route.WebSocketTimeout {
			t.Errorf("%s ended after %s with: %v", contentType, took, err)
		}
	}
}
