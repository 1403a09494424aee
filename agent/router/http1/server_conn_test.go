package http1

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

const request = "GET / HTTP/1.1\r\nHost: app.test\r\n\r\n"

// dial connects to a server, and lets a Server take the connection over.
func dial(t *testing.T, addr string) (*net.TCPConn, *bufio.Reader) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(30 * time.Second)) // less than an idle connection may stay open
	br := bufio.NewReader(c)
	io.WriteString(c, request)
	answered(t, br)
	return c.(*net.TCPConn), br
}

// answered reads a response.
func answered(t *testing.T, br *bufio.Reader) string {
	t.Helper()
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestEnd: a connection ends with the client, also if its end arrives together with a request or while another one is
// served. What it has sent before is answered.
func TestEnd(t *testing.T) {
	t.Parallel()
	began, goOn := make(chan struct{}), make(chan struct{})
	addr := serve(t, 0, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			began <- struct{}{}
			<-goOn
		}
		io.WriteString(w, r.URL.Path)
	})
	c, br := dial(t, addr)
	c.CloseWrite()
	if b, err := io.ReadAll(br); len(b) > 0 || err != nil {
		t.Errorf("idle: %q, %v", b, err)
	}
	c, br = dial(t, addr)
	c.SetNoDelay(false)
	io.WriteString(c, request)
	c.CloseWrite()
	if _, err := io.ReadAll(br); err != nil {
		t.Errorf("with a request: %v", err)
	}
	c, br = dial(t, addr)
	io.WriteString(c, strings.Replace(request, "/", "/slow", 1))
	<-began
	io.WriteString(c, strings.Replace(request, "/", "/next", 1))
	c.CloseWrite()
	time.Sleep(50 * time.Millisecond) // so that the end is noticed first
	goOn <- struct{}{}
	if a, b := answered(t, br), answered(t, br); a != "/slow" || b != "/next" {
		t.Errorf("answered %q and %q", a, b)
	}
	if b, err := io.ReadAll(br); len(b) > 0 || err != nil {
		t.Errorf("after two requests: %q, %v", b, err)
	}
}

// TestLeaving: when a client leaves, the context of its request ends, and the connection to the process is closed.
func TestLeaving(t *testing.T) {
	t.Parallel()
	began, closed := make(chan struct{}, 1), make(chan bool, 1)
	addr := serve(t, 0, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			b, _ := io.ReadAll(r.Body)
			w.Write(b)
			return
		}
		here, there := net.Pipe()
		stop := w.(*ResponseWriter).CloseWithClient(there)
		began <- struct{}{}
		_, err := here.Read(make([]byte, 1))
		<-r.Context().Done()
		closed <- err == io.EOF && !stop()
	})
	c, br := dial(t, addr)
	large := strings.Repeat("x", 2*bufferSize) // net/http serves this one
	fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: app.test\r\nContent-Length: %d\r\n\r\n%s", len(large), large)
	if got := answered(t, br); got != large {
		t.Errorf("%d bytes came back as %d", len(large), len(got))
	}
	io.WriteString(c, strings.Replace(request, "/", "/slow", 1))
	<-began
	c.Close()
	select {
	case ok := <-closed:
		if !ok {
			t.Error("the connection to the process was not closed")
		}
	case <-time.After(30 * time.Second):
		t.Error("the request goes on")
	}
}

// TestShutdown: idle connections are closed at once, and others after their response, or when the time is over.
func TestShutdown(t *testing.T) {
	t.Parallel()
	s := NewServer(0, time.Minute)
	began, goOn := make(chan struct{}), make(chan struct{})
	addr := serveWith(t, s, func(_ http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/busy":
			began <- struct{}{}
			<-goOn
		case "/stuck":
			began <- struct{}{}
			<-r.Context().Done()
		}
	})
	_, idle := dial(t, addr)
	busy, answer := dial(t, addr)
	stuck, none := dial(t, addr)
	io.WriteString(busy, strings.Replace(request, "/", "/busy", 1))
	<-began
	io.WriteString(stuck, strings.Replace(request, "/", "/stuck", 1))
	<-began
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Shutdown(ctx)
	}()
	if b, err := io.ReadAll(idle); len(b) > 0 || err != nil {
		t.Errorf("idle: %q, %v", b, err)
	}
	goOn <- struct{}{}
	if resp, err := http.ReadResponse(answer, nil); err != nil || !resp.Close {
		t.Errorf("busy: %v, %v", resp, err)
	}
	select {
	case <-ended:
		t.Error("ended before the last request")
	default:
	}
	cancel()
	<-ended
	if b, _ := io.ReadAll(none); len(b) > 0 {
		t.Errorf("stuck: %q", b)
	}
}
