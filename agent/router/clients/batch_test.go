package clients

import (
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"
)

// lastBatch is more than the small socket buffers of stuckClient take, and fits into one batch.
const lastBatch = 30 << 10

// stuckClient returns both ends of a connection whose last batch waits for the client to read.
func stuckClient(t *testing.T, stall time.Duration) (set *Set, server, client net.Conn) {
	set = New(Config{Max: 1, Stall: stall})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = smallWindow.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if server, err = set.Listener(l).Accept(); err != nil {
		t.Fatal(err)
	}
	if err := server.(*conn).SetWriteBuffer(1); err != nil {
		t.Fatal(err)
	}
	Batch(new(http.Request).WithContext(Context(t.Context(), server)))
	if _, err := server.Write(make([]byte, lastBatch)); err != nil {
		t.Fatal(err)
	}
	return set, server, client
}

var smallWindow = net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 1) })
}}

// closeLikeTLS ends the write deadline first, as tls.Conn does.
func closeLikeTLS(c net.Conn) {
	c.SetWriteDeadline(time.Now())
	c.Close()
}

func TestASlowClientGetsTheLastBatch(t *testing.T) {
	_, server, client := stuckClient(t, time.Hour)
	go closeLikeTLS(server)
	time.Sleep(100 * time.Millisecond) // the client is slow
	if n, err := io.Copy(io.Discard, client); n != lastBatch || err != nil {
		t.Errorf("%d of %d bytes arrived: %v", n, lastBatch, err)
	}
}

func TestAClientThatStallsInTheLastBatchIsDisconnected(t *testing.T) {
	set, server, _ := stuckClient(t, 50*time.Millisecond)
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the server reads on: %v", err)
	}
	closeLikeTLS(server)
	if set.Open() != 0 {
		t.Error("the connection still counts")
	}
}

func TestTheEndOfAShutdownWaitsForNoBatch(t *testing.T) {
	set, server, client := stuckClient(t, time.Hour)
	set.Abandon()
	closeLikeTLS(server)
	if n, _ := io.Copy(io.Discard, client); n >= lastBatch {
		t.Errorf("all %d bytes arrived, so the client was never stuck", n)
	}
}
