package peers

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestOneConnection: whatever a peer answers, the next request uses the same connection.
func TestOneConnection(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/list" {
			_, _ = w.Write([]byte("[1, 2]" + strings.Repeat(" ", 4<<10)))
			return
		}
		http.Error(w, strings.Repeat("no ", 1<<10), http.StatusNotFound)
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	defer server.Close()
	peer := Peer{ID: "other", Addr: server.Listener.Addr().String()}
	p := New(func() []Peer { return []Peer{peer} }, server.Client(), time.Minute, slog.New(slog.DiscardHandler))
	for range 3 {
		var list []int
		if err := p.ListOf(t.Context(), peer, "/list", &list); err != nil || len(list) != 2 {
			t.Fatalf("the list is %v, %v", list, err)
		}
		if _, err := p.Document(t.Context(), "/document", nil); err == nil {
			t.Fatal("there is a document")
		}
		if _, err := p.Send(t.Context(), peer, http.MethodPost, "/content"); err == nil {
			t.Fatal("there is content")
		}
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("9 requests used %d connections", n)
	}
}
