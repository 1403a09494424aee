// Package relay lets processes of a rack connect to something that only a user's computer reaches.
//
// Serve runs in the rack. Carry runs on the computer, and keeps a few connections to it waiting. When a client
// connects, Serve tells one of these carriers, which then connects to the target and passes the bytes.
//
// Goroutines: two for each connection.
package relay

import (
	"context"
	"crypto/subtle"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// KeyVariable has the key that carriers must know. Others would see the logins of clients.
const KeyVariable = "RELAY_KEY"

const (
	// answerMax limits each wait of Serve for a carrier that has connected, and clientMax that for one to connect.
	answerMax = 10 * time.Second
	clientMax = time.Minute
	// waiting is how many carriers wait at a time.
	waiting = 4
	// retryAfter is the pause of a carrier after a failure.
	retryAfter = 500 * time.Millisecond
)

// Serve gives each client a carrier, until ctx ends.
func Serve(ctx context.Context, clients, carriers net.Listener, key string) error {
	if key == "" {
		return errors.New("a relay needs " + KeyVariable)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ready, ended := make(chan net.Conn), make(chan error, 2)
	go func() { ended <- accept(ctx, carriers, func(c net.Conn) { admit(ctx, c, key, ready) }) }()
	go func() { ended <- accept(ctx, clients, func(c net.Conn) { pair(ctx, c, ready) }) }()
	return <-ended
}

func accept(ctx context.Context, l net.Listener, serve func(net.Conn)) error {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		go serve(c)
	}
}

// admit offers a carrier that knows the key.
func admit(ctx context.Context, c net.Conn, key string, ready chan<- net.Conn) {
	given := make([]byte, len(key))
	_ = c.SetDeadline(time.Now().Add(answerMax)) // or the read fails
	if _, err := io.ReadFull(c, given); err != nil || subtle.ConstantTimeCompare(given, []byte(key)) != 1 {
		c.Close()
		return
	}
	select {
	case ready <- c:
	case <-ctx.Done():
		c.Close()
	}
}

// pair passes a client on to the first carrier that answers. Others have lost their computer.
func pair(ctx context.Context, client net.Conn, ready <-chan net.Conn) {
	defer client.Close()
	for end := time.After(clientMax); ; {
		select {
		case carrier := <-ready:
			if call(carrier) == nil {
				join(ctx, client, carrier)
				return
			}
			carrier.Close()
		case <-end:
			return
		case <-ctx.Done():
			return
		}
	}
}

// call tells a carrier of a client, with one byte, and waits until that comes back.
func call(carrier net.Conn) error {
	_ = carrier.SetDeadline(time.Now().Add(answerMax)) // or the write fails
	sign := []byte{0}
	if _, err := carrier.Write(sign); err != nil {
		return err
	}
	if _, err := io.ReadFull(carrier, sign); err != nil {
		return err
	}
	return carrier.SetDeadline(time.Time{})
}

// Dial opens a connection.
type Dial func(context.Context) (net.Conn, error)

// Carry carries the clients of a relay to a target, until ctx ends.
func Carry(ctx context.Context, relay, target Dial, key string) {
	var all sync.WaitGroup
	defer all.Wait()
	for range waiting {
		all.Go(func() {
			for ctx.Err() == nil {
				c, err := awaitClient(ctx, relay, key)
				if err == nil {
					all.Go(func() { carry(ctx, c, target) })
					continue
				}
				select { // the relay may not run yet, or no more
				case <-ctx.Done():
				case <-time.After(retryAfter):
				}
			}
		})
	}
}

// awaitClient returns a connection to the relay that has a client at its other end.
func awaitClient(ctx context.Context, relay Dial, key string) (net.Conn, error) {
	c, err := relay(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if _, err = io.WriteString(c, key); err == nil {
		_, err = io.CopyN(c, c, 1)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func carry(ctx context.Context, client net.Conn, target Dial) {
	defer client.Close()
	if c, err := target(ctx); err == nil { // otherwise the client sees its connection end
		join(ctx, client, c)
	}
}

// join copies in both directions, until both have ended, or ctx has.
func join(ctx context.Context, a, b net.Conn) {
	end := func() {
		a.Close()
		b.Close()
	}
	defer end()
	defer context.AfterFunc(ctx, end)()
	pass := func(to, from net.Conn) {
		_, err := io.Copy(to, from)
		if half, ok := to.(interface{ CloseWrite() error }); err != nil || !ok || half.CloseWrite() != nil {
			end()
		}
	}
	var back sync.WaitGroup
	back.Go(func() { pass(a, b) })
	pass(b, a)
	back.Wait()
}
