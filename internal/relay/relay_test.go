package relay

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
)

func listen(t *testing.T) (net.Listener, Dial) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", l.Addr().String())
	}
}

// TestClientsReachTheTarget: also more than there are carriers, past one that has gone and one with a wrong key.
func TestClientsReachTheTarget(t *testing.T) {
	clients, asClient := listen(t)
	carriers, asCarrier := listen(t)
	server, toServer := listen(t)
	ctx, stop := context.WithCancel(t.Context())
	var parts, users sync.WaitGroup
	defer parts.Wait()
	defer stop()
	parts.Go(func() { _ = Serve(ctx, clients, carriers, "key") })
	parts.Go(func() {
		_ = accept(ctx, server, func(c net.Conn) { // it speaks first, as MySQL does
			defer c.Close()
			fmt.Fprint(c, "hello ")
			_, _ = io.Copy(c, c)
		})
	})
	gone, _ := asCarrier(ctx)
	fmt.Fprint(gone, "key")
	gone.Close()
	stranger, _ := asCarrier(ctx)
	defer stranger.Close()
	fmt.Fprint(stranger, "kex")

	for i := range 3 * waiting {
		users.Go(func() {
			c, err := asClient(ctx)
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			fmt.Fprint(c, i)
			_ = c.(*net.TCPConn).CloseWrite()
			if got, err := io.ReadAll(c); string(got) != fmt.Sprint("hello ", i) {
				t.Errorf("client %d reads %q: %v", i, got, err)
			}
		})
	}
	parts.Go(func() { Carry(ctx, asCarrier, toServer, "key") })
	users.Wait()
	if got, _ := io.ReadAll(stranger); len(got) > 0 {
		t.Errorf("a carrier with a wrong key gets %q", got)
	}
}
