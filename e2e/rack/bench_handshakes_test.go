package rack

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/ports"
)

// burstClients is how many clients connect at once, as after the loss of another node.
const burstClients = 200

const bursts = 15

// TestBenchHandshakes compares what a burst of new clients does to a client that is already connected. Each proxy has
// one processor. The rows go to the file in SLIPWAY_BENCH_HANDSHAKES.
func TestBenchHandshakes(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_HANDSHAKES")
	r, p := start(t), ports.For(t, 2)
	r.Must("deploy", r.source("shop", 1, ""), "-a", "shop")
	peer := startHAProxy(t, p[0], p[1], backendAddr(t, r))
	r.Await("answer of HAProxy", 10*time.Second, func() (string, bool) {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p[1]))
		return fmt.Sprint(err), err == nil && conn.Close() == nil
	})
	pin(t, peer, 0)
	pin(t, routerPid(t, r), 0)
	pinContainers(t, r, 1)
	var waits, totals [2][]float64
	for range bursts {
		for i, port := range []int{r.HTTPS, p[1]} {
			wait, total := burst(t, fmt.Sprint("127.0.0.1:", port))
			waits[i], totals[i] = append(waits[i], wait.Seconds()*1e3), append(totals[i], total.Seconds()*1e3)
		}
	}
	const against = "haproxy, one thread, TLS 1.3"
	rows.Add("router_burst_wait_over_haproxy", bench.Median(waits[0]), "ms", against, bench.Median(waits[1]),
		fmt.Sprintf("the slowest request on an open connection while %d clients begin a handshake at once; median of %d",
			burstClients, bursts))
	rows.Add("router_burst_over_haproxy", bench.Median(totals[0]), "ms", against, bench.Median(totals[1]),
		"until all of these clients have an answer")
}

// burst returns the longest request of one client until many new ones have an answer, and how long that takes.
func burst(t *testing.T, addr string) (longest, total time.Duration) {
	t.Helper()
	config := &tls.Config{InsecureSkipVerify: true, ServerName: "web.shop.localhost", NextProtos: []string{"http/1.1"}}
	open, err := tls.Dial("tcp", addr, config)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	open.SetDeadline(time.Now().Add(time.Minute))
	responses := bufio.NewReader(open)
	for range 5 {
		timeRequest(t, open, responses)
	}
	c := newCrowd(t, addr, config)
	defer c.finish()
	began := time.Now()
	for _, client := range c.clients {
		client.Conn.Write(client.hello) // its handshake reports an error
	}
	for longest == 0 || c.answered.Load() < burstClients {
		longest = max(longest, timeRequest(t, open, responses))
	}
	return longest, time.Since(began)
}

func timeRequest(t *testing.T, c net.Conn, responses *bufio.Reader) time.Duration {
	t.Helper()
	began := time.Now()
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: web.shop.localhost\r\n\r\n") // the read reports an error
	resp, err := http.ReadResponse(responses, nil)
	if err == nil {
		_, err = io.Copy(io.Discard, resp.Body)
	}
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp, err)
	}
	return time.Since(began)
}

// crowd is clients that compute their part of a handshake before and after the measured time. Real ones have
// processors of their own.
type crowd struct {
	clients         []*newcomer
	answered        atomic.Int64
	measured        chan struct{}
	prepared, ended sync.WaitGroup
}

// newCrowd returns when all clients are connected, and have their first message.
func newCrowd(t *testing.T, addr string, config *tls.Config) *crowd {
	t.Helper()
	c := &crowd{measured: make(chan struct{})}
	for range burstClients {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			c.finish()
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		client := &newcomer{Conn: conn, crowd: c}
		c.clients = append(c.clients, client)
		c.prepared.Add(1)
		c.ended.Go(func() {
			defer conn.Close()
			if err := tls.Client(client, config).Handshake(); err != nil {
				t.Errorf("handshake with %s: %v", addr, err)
			}
		})
	}
	c.prepared.Wait()
	return c
}

// finish lets the clients complete their handshakes.
func (c *crowd) finish() {
	close(c.measured)
	c.ended.Wait()
}

// newcomer keeps back the first message of a handshake, and the answer to it.
type newcomer struct {
	net.Conn
	crowd    *crowd
	hello    []byte
	answered bool
}

func (n *newcomer) Write(p []byte) (int, error) {
	if n.hello != nil {
		return n.Conn.Write(p)
	}
	n.hello = append(n.hello, p...)
	n.crowd.prepared.Done()
	return len(p), nil
}

func (n *newcomer) Read(p []byte) (int, error) {
	size, err := n.Conn.Read(p)
	if !n.answered {
		n.answered = true
		n.crowd.answered.Add(1)
		<-n.crowd.measured
	}
	return size, err
}
