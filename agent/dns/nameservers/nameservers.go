// Package nameservers forwards DNS queries to the name servers of a machine, as a good resolver does: in their order,
// with the next one if one fails or is slow. It reads only the header of a message, and forwards messages unchanged.
//
// Goroutines: one per queried server, until Forward returns.
package nameservers

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// NextServerDelay is how long a server has to respond before the next one is queried as well. Most clients wait for 5
	// seconds, and most machines have two or three name servers.
	NextServerDelay = time.Second
	// waitMax limits a query, so that the answer comes before the client retries.
	waitMax = 4500 * time.Millisecond
	// timeoutsMax is the number of consecutive timeouts after which a server is queried last, for restPeriod. One
	// timeout changes nothing, because the first server may know names that the others do not.
	timeoutsMax = 3
	restPeriod  = 10 * time.Second

	messageMax = 4096 // bytes, over UDP
	headerSize = 12
)

// Dial connects to a server.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// Forwarder queries name servers, and remembers which ones time out. The zero value is ready to use. It is safe for
// concurrent use.
type Forwarder struct {
	Dial Dial // nil means that of package net

	mu       sync.Mutex
	timeouts map[string]serverTimeouts
}

// serverTimeouts records the timeouts of a server.
type serverTimeouts struct {
	times int // consecutive timeouts
	last  time.Time
}

// reply is the result of querying one server.
type reply struct {
	message []byte
	err     error
}

// Forward sends a query over network, "udp" or "tcp", and returns the first useful answer. If there is none, it returns
// the first answer of any kind, or an error if no server answered.
func (a *Forwarder) Forward(ctx context.Context, network string, servers []string, question []byte) ([]byte, error) {
	if len(question) < headerSize {
		return nil, errors.New("the query is not a DNS message")
	}
	if len(servers) == 0 {
		return nil, errors.New("the machine has no name server")
	}
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	replies := make(chan reply, len(servers))
	waiting, left := 0, a.order(servers)
	next := time.NewTimer(NextServerDelay)
	defer next.Stop()
	more := func() {
		if len(left) == 0 {
			return
		}
		server := left[0]
		left = left[1:]
		waiting++
		asking.Go(func() { replies <- a.askOne(ctx, network, server, question) })
		next.Reset(NextServerDelay)
	}
	var first reply
	for more(); waiting > 0; {
		select {
		case <-next.C:
			more()
		case r := <-replies:
			waiting--
			if r.err == nil && useful(r.message) {
				return r.message, nil
			}
			if first.message == nil && (r.message != nil || first.err == nil) {
				first = r
			}
			more()
		}
	}
	return first.message, first.err
}

// order returns the servers in the machine's order, but with those that repeatedly timed out at the end.
func (a *Forwarder) order(servers []string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	rests := func(server string) int {
		if s := a.timeouts[server]; s.times >= timeoutsMax && time.Since(s.last) < restPeriod {
			return 1
		}
		return 0
	}
	out := slices.Clone(servers)
	slices.SortStableFunc(out, func(x, y string) int { return rests(x) - rests(y) })
	return out
}

// record notes whether a server has answered.
func (a *Forwarder) record(server string, answered bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if answered {
		delete(a.timeouts, server)
		return
	}
	if a.timeouts == nil {
		a.timeouts = map[string]serverTimeouts{}
	}
	a.timeouts[server] = serverTimeouts{a.timeouts[server].times + 1, time.Now()}
}

// askOne queries one server. If the query is cancelled before NextServerDelay has passed, it does not count as a
// timeout.
func (a *Forwarder) askOne(ctx context.Context, network, server string, question []byte) reply {
	begin := time.Now()
	message, err := a.exchange(ctx, network, server, question)
	if err == nil || time.Since(begin) >= NextServerDelay {
		a.record(server, err == nil)
	}
	if err != nil {
		return reply{err: fmt.Errorf("name server %s: %w", server, err)}
	}
	return reply{message: message}
}

func (a *Forwarder) exchange(ctx context.Context, network, server string, question []byte) ([]byte, error) {
	dial := a.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if network == "tcp" {
		return overTCP(conn, question)
	}
	if _, err := conn.Write(question); err != nil {
		return nil, err
	}
	for answer := make([]byte, messageMax); ; {
		n, err := conn.Read(answer)
		if err != nil {
			return nil, err
		}
		if n >= headerSize && answer[0] == question[0] && answer[1] == question[1] { // otherwise it answers another query
			return answer[:n], nil
		}
	}
}

// overTCP exchanges messages, each with its length in front (RFC 1035 §4.2.2).
func overTCP(conn net.Conn, question []byte) ([]byte, error) {
	if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(question))), question...)); err != nil {
		return nil, err
	}
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	answer := make([]byte, binary.BigEndian.Uint16(size[:]))
	if _, err := io.ReadFull(conn, answer); err != nil {
		return nil, err
	}
	if len(answer) < headerSize {
		return nil, errors.New("its response is not a DNS message")
	}
	return answer, nil
}

// useful reports whether an answer is conclusive. If a server failed (SERVFAIL), does not support the query (NOTIMP)
// or refused it (REFUSED), another one may have an answer.
func useful(answer []byte) bool {
	code := answer[3] & 0xf
	return code != 2 && code != 4 && code != 5
}
