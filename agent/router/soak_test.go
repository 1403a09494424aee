package router

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/e2e/need"
)

var soakSeed = flag.Uint64("seed", 1, "where TestSoak begins to draw")

// TestSoak sends requests to copies of an app, while one after another is replaced or dies. The copies hang up, reset,
// answer early, cut their answers, send wrong lengths and close idle connections at random. No request that is not
// idempotent may be carried out twice, no answer may contain bytes of another, and no request may fail unless a copy
// failed.
func TestSoak(t *testing.T) {
	t.Parallel()
	const clients, copies = 16, 6
	requests, rolls := need.Size(10_000, 1_000_000), need.Size(12, 200)
	s := &soak{
		t: t, g: newRig(t), due: make(chan struct{}, rolls),
		acts: make([]atomic.Int32, requests), failed: make([]atomic.Bool, requests),
	}
	for range copies {
		s.copies = append(s.copies, s.start())
	}
	s.apply()
	var roller, wait sync.WaitGroup
	roller.Go(func() {
		for range s.due {
			s.roll()
		}
	})
	for n := range clients {
		wait.Go(func() { s.client(rand.New(rand.NewPCG(*soakSeed, uint64(n)))) })
	}
	wait.Wait()
	close(s.due)
	roller.Wait()
	for _, c := range s.copies {
		c.die()
	}
	t.Logf("seed %d: %d requests, %d copies replaced: %d answered, %d failed by a copy, %d lost with an idle connection",
		*soakSeed, requests, s.rolls, s.answered.Load(), s.excused.Load(), s.lost.Load())
	if lost := s.lost.Load(); lost > int64(5+requests/10_000) {
		t.Errorf("%d requests were lost with connections that copies closed while they were idle", lost)
	}
}

// soak is a run of TestSoak. Requests are numbered.
type soak struct {
	t      *testing.T
	g      *rig
	copies []*soakCopy // in the current table
	rolls  int
	due    chan struct{} // receives a value for each copy that must be replaced
	next   atomic.Int64
	begun  atomic.Uint64 // number of copies started
	// deaths is odd while the table contains a copy that has died.
	deaths atomic.Int64
	// acts counts how often copies received each request. failed marks the requests that a copy did not answer
	// correctly.
	acts   []atomic.Int32
	failed []atomic.Bool

	answered, excused, lost atomic.Int64
}

func (s *soak) apply() {
	var addrs []string
	for _, c := range s.copies {
		addrs = append(addrs, c.l.Addr().String())
	}
	s.g.apply(routeTo(addrs...))
}

// roll replaces the oldest copy. Three times it drains first, the fourth time it dies.
func (s *soak) roll() {
	old, dies := s.copies[0], s.rolls%4 == 3
	s.rolls++
	s.copies = append(s.copies[1:], s.start())
	if dies {
		s.deaths.Add(1)
		old.die()
		s.apply()
		s.deaths.Add(1)
		return
	}
	s.apply()
	eventually(s.t, "a copy that was replaced", func() (bool, string) {
		st := s.g.router.Status()
		for _, d := range st.Draining {
			if d.Process == process(old.l.Addr().String()) {
				return false, fmt.Sprintf("has %d requests", d.InFlight)
			}
		}
		return true, ""
	})
	old.die()
}

// client sends requests until all were sent.
func (s *soak) client(random *rand.Rand) {
	transport := &http.Transport{DisableCompression: true}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: deadline}
	for {
		id := int(s.next.Add(1)) - 1
		if id >= len(s.acts) {
			return
		}
		if every := max(1, len(s.acts)/cap(s.due)); id%every == every/2 {
			s.due <- struct{}{}
		}
		size := []int{0, 0, 10, 1000, 1000, 5000}[random.IntN(6)]
		if random.IntN(40) == 0 {
			size = replayBodyMax + random.IntN(200_000)
		}
		method := []string{"GET", "POST", "POST", "PUT", "PATCH"}[random.IntN(5)]
		var body io.Reader
		if method != "GET" {
			body = bytes.NewReader(make([]byte, size))
		}
		s.request(client, id, method, body)
	}
}

func (s *soak) request(client *http.Client, id int, method string, body io.Reader) {
	req, err := http.NewRequest(method, fmt.Sprintf("http://%s/%d", s.g.router.HTTPAddr(), id), body)
	if err != nil {
		s.t.Error(err)
		return
	}
	req.Host = "app.test"
	deaths := s.deaths.Load()
	var got []byte
	resp, err := client.Do(req)
	if err == nil {
		got, err = io.ReadAll(resp.Body)
		resp.Body.Close()
	}
	acts := s.acts[id].Load()
	if once := method == "POST" || method == "PATCH"; once && acts > 1 {
		s.t.Errorf("%s %d was carried out %d times", method, id, acts)
	}
	switch {
	case err == nil && resp.StatusCode == 200:
		s.answered.Add(1)
		if !bytes.Equal(got, soakAnswer(id)) {
			s.t.Errorf("%s %d was answered %d bytes: %.100q", method, id, len(got), got)
		}
	case s.failed[id].Load() || deaths%2 == 1 || s.deaths.Load() != deaths:
		s.excused.Add(1)
	case err == nil && resp.StatusCode == 502 && acts == 0 && !idempotent(req):
		s.lost.Add(1)
	default:
		s.t.Errorf("%s %d failed, though no copy failed it (taken in %d times): %v %v %.100q", method, id, acts, resp, err, got)
	}
}

// soakAnswer returns the answer to a request. Some are longer than any buffer on the way.
func soakAnswer(id int) []byte {
	times := id % 200
	if id%50 == 0 {
		times = 20_000
	}
	return bytes.Repeat([]byte(strconv.Itoa(id)+" "), times)
}

// soakCopy is one copy of the app, with its own faults.
type soakCopy struct {
	s         *soak
	l         net.Listener
	keep      time.Duration // how long an idle connection stays open
	miscounts bool
	rude      int // how many of 1000 requests it does not answer correctly

	mu    sync.Mutex
	conns map[net.Conn]bool
	done  sync.WaitGroup
}

func (s *soak) start() *soakCopy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Error(err)
		return nil
	}
	n := s.begun.Add(1)
	random := rand.New(rand.NewPCG(*soakSeed, n<<32))
	c := &soakCopy{
		s: s, l: l, conns: map[net.Conn]bool{}, miscounts: n%4 == 0, rude: []int{0, 5, 50}[random.IntN(3)],
		keep: []time.Duration{0, time.Millisecond, 50 * time.Millisecond, 5 * time.Second}[random.IntN(4)],
	}
	c.done.Go(func() {
		for i := uint64(1); ; i++ {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			c.mu.Lock()
			c.conns[nc] = true
			c.mu.Unlock()
			c.done.Go(func() { c.serve(nc, rand.New(rand.NewPCG(*soakSeed, n<<32+i))) })
		}
	})
	return c
}

// die ends the copy and closes its connections, even those with open requests.
func (c *soakCopy) die() {
	c.l.Close()
	c.mu.Lock()
	for nc := range c.conns {
		nc.Close()
	}
	c.mu.Unlock()
	c.done.Wait()
}

func (c *soakCopy) serve(nc net.Conn, random *rand.Rand) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.conns, nc)
		nc.Close()
	}()
	br := bufio.NewReader(nc)
	for {
		r, err := http.ReadRequest(br)
		if err != nil {
			return
		}
		nc.SetReadDeadline(time.Time{})
		id, err := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"))
		if err != nil {
			c.s.t.Errorf("a copy was asked for %q", r.URL.Path)
			return
		}
		c.s.acts[id].Add(1)
		if random.IntN(1000) < c.rude {
			c.s.failed[id].Store(true)
			c.fail(nc, r, id, random)
			return
		}
		if n, err := io.Copy(io.Discard, r.Body); err != nil || n != r.ContentLength {
			return // the router has closed the connection, or the copy dies
		}
		if _, err := nc.Write(c.answer(id, random)); err != nil || c.keep == 0 {
			return
		}
		nc.SetReadDeadline(time.Now().Add(c.keep))
	}
}

// fail fails a request in one of several ways, and the caller then closes the connection.
func (c *soakCopy) fail(nc net.Conn, r *http.Request, id int, random *rand.Rand) {
	switch random.IntN(5) {
	case 0: // hangs up with the body unread
	case 1:
		io.Copy(io.Discard, r.Body)
	case 2:
		nc.(*net.TCPConn).SetLinger(0)
	case 3: // answers with the body unread
		nc.Write(c.answer(id, random))
	case 4:
		answer := c.answer(id, random)
		nc.Write(answer[:random.IntN(len(answer))])
	}
}

// answer returns the answer to a request. A copy that miscounts sometimes adds bytes that look like the next answer.
func (c *soakCopy) answer(id int, random *rand.Rand) []byte {
	body := soakAnswer(id)
	var b []byte
	if random.IntN(3) == 0 && len(body) > 0 {
		b = fmt.Appendf(b, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	} else {
		b = fmt.Appendf(b, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
	if c.miscounts {
		b = append(b, []string{"", "", "x", "\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nevil"}[random.IntN(5)]...)
	}
	return b
}
