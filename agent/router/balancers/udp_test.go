package balancers

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// TestUDP: a client keeps its copy. Answers come from the address that was asked, whatever the size of the datagram.
func TestUDP(t *testing.T) {
	a, b := udp(t, "a"), udp(t, "b")
	g := start(t, api.Balancer{Protocol: api.UDP})
	g.apply(a, b)
	count := map[*backend]int{}
	for i := range 40 {
		c := g.dial()
		is := c.expect(fmt.Sprint("hello ", i), a, b)
		c.expect("again", is)
		count[is]++
	}
	if count[a] < 8 || count[b] < 8 {
		t.Errorf("%d sessions with a, %d with b", count[a], count[b])
	}
	for _, node := range []string{"127.0.0.1", "127.0.7.7"} {
		// A connected socket gets datagrams only from the address that it sends to.
		c, err := net.Dial("udp", fmt.Sprint(node, ":", g.route.Balancers[0].Port))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(deadline))
		for _, size := range []int{0, 1, 1400, 60000} {
			sent, got := bytes.Repeat([]byte("x"), size), make([]byte, datagramMax)
			if _, err := c.Write(sent); err != nil {
				t.Fatal(err)
			}
			if n, err := c.Read(got); err != nil || n != size+2 {
				t.Errorf("%s answers %d bytes with %d, %v", node, size, n, err)
			}
		}
	}
}

// TestUDPDrain: a copy that drains keeps its sessions until the limit. The sessions of one that has stopped go to
// another copy at once, and so do those of one that does not listen.
func TestUDPDrain(t *testing.T) {
	need.Time(t)
	a, b := udp(t, "a"), udp(t, "b")
	g := start(t, api.Balancer{Protocol: api.UDP})
	g.route.Drain = time.Second
	g.apply(a)
	c := g.dial()
	c.expect("one", a)
	g.route.Draining = []api.ProcessID{"a"}
	begun := time.Now()
	g.apply(b)
	c.expect("two", a)
	g.dial().expect("new", b)
	answers := func(text, by string) {
		t.Helper()
		await.Eventually(t, by+" that answers "+text, func() (string, bool) {
			_ = c.SetDeadline(time.Now().Add(100 * time.Millisecond)) // what is under way during a change is lost
			answer, err := c.ask(text)
			if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatal(err)
			}
			return fmt.Sprint(answer, err), answer == by+" "+text+"\n"
		})
	}
	answers("three", "b")
	if took := time.Since(begun); took < time.Second {
		t.Errorf("the session moved after %s", took)
	}

	g.route.Draining = nil
	g.apply(a)
	answers("four", "a")
	g.apply(a, b)
	a.stop()
	answers("five", "b")
}

// TestUDPLimits: sessions end when they are silent, and the longest silent one ends when there are too many: first of
// the same client address, then of all.
func TestUDPLimits(t *testing.T) {
	need.Time(t)
	a := udp(t, "a")
	g := start(t, api.Balancer{Protocol: api.UDP, Idle: time.Second})
	g.apply(a)
	u := g.set.ports[portID{api.UDP, g.route.Balancers[0].Port}].udp
	u.mu.Lock()
	u.own, u.most = 3, 5
	u.mu.Unlock()
	from := func(addr string) *client {
		c, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(addr)}}).Dial("udp", g.addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Now().Add(deadline))
		x := g.dial()
		x.Conn = c
		x.read.Reset(c)
		x.expect("hello", a)
		return x
	}
	sessions := func() map[string]int {
		u.mu.Lock()
		defer u.mu.Unlock()
		out := map[string]int{}
		for f := range u.known {
			out[f.client.Addr().Unmap().String()]++
		}
		return out
	}
	for range 5 {
		from("127.0.0.2")
	}
	if got := sessions(); got["127.0.0.2"] != 3 {
		t.Errorf("one source may have 3 sessions: %v", got)
	}
	for range 3 {
		from("127.0.0.3")
	}
	if got := sessions(); got["127.0.0.2"] != 2 || got["127.0.0.3"] != 3 {
		t.Errorf("all may have 5 sessions: %v", got)
	}
	await.Eventually(t, "end of the silent sessions", func() (string, bool) {
		got := sessions()
		return fmt.Sprint(got), len(got) == 0
	})
	if s := g.set.Status(); s[0].Connections != 0 {
		t.Errorf("status %+v", s)
	}
}
