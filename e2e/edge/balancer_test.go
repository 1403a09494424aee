package edge

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/rig"
)

const (
	drainLimit = 4 * time.Second
)

// TestBalancers: clients reach a service over TCP and UDP while it is deployed several times, and in a long run redis
// too. No connection is refused, or cut before the drain limit. Every datagram is answered, except those on their way
// when a session ends.
func TestBalancers(t *testing.T) {
	need.Rack(t)
	rolls, withRedis := need.Size(3, 10), need.Size(false, true)
	free := ports.For(t, 2)
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	manifest := fmt.Sprintf(`services:
  game:
    build: .
    command: lines 7000
    environment: [ROLL=0]
    drain: %d
    scale: {count: 2, cpu: 50, memory: 32}
balancers:
  play: {service: game, ports: {%[2]d: 7000}}
  move: {service: game, ports: {%[2]d: {port: 7000, protocol: UDP}}}
`, int(drainLimit.Seconds()), free[0])
	questions := map[string]string{fmt.Sprint("127.0.0.1:", free[0]): "x"}
	if withRedis {
		r.BaseImages("redis")
		cache := fmt.Sprintf("  cache:\n    image: redis\n    environment: [ROLL=0]\n    drain: %d\n    scale: {count: 2, cpu: 50, memory: 64}\n", int(drainLimit.Seconds()))
		manifest = strings.Replace(manifest, "balancers:\n", fmt.Sprintf("%sbalancers:\n  keep: {service: cache, ports: {%d: 6379}}\n", cache, free[1]), 1)
		questions[fmt.Sprint("127.0.0.1:", free[1])] = "PING"
	}
	r.Must("apps", "create", "arena")
	r.Must("deploy", r.Source("arena", manifest), "-a", "arena")

	addr := fmt.Sprint("127.0.0.1:", free[0])
	stop := make(chan struct{})
	var clients sync.WaitGroup
	var rolled atomic.Int64 // when the last deployment began, Unix nanoseconds
	var connections, datagrams, lost atomic.Int64
	for range 3 {
		for at, question := range questions {
			clients.Go(func() { talk(t, at, question, stop, &rolled, &connections) })
		}
		clients.Go(func() { shoot(t, addr, stop, &datagrams, &lost) })
	}
	for i := range rolls {
		rolled.Store(time.Now().UnixNano())
		r.Must("env", "set", fmt.Sprint("ROLL=", i+1), "-a", "arena", "--promote")
	}
	var list []api.BalancerInfo
	if err := json.Unmarshal([]byte(r.Must("balancers", "-a", "arena", "--json")), &list); err != nil || len(list) != len(questions)+1 || list[0].Ready != 2 {
		t.Errorf("%+v, %v", list, err)
	}
	close(stop)
	clients.Wait()
	t.Logf("%d connections, %d datagrams, %d without an answer", connections.Load(), datagrams.Load(), lost.Load())
	// Each of three clients may lose one datagram for each copy that stops.
	if lost.Load() > int64(3*2*rolls) || datagrams.Load() < 100 {
		t.Errorf("%d of %d datagrams got no answer", lost.Load(), datagrams.Load())
	}

	taken := r.Source("thief", strings.Replace(manifest, "arena", "thief", 1))
	r.Must("apps", "create", "thief")
	if out, code := r.Slipway("deploy", taken, "-a", "thief"); code == 0 || !strings.Contains(out, "belongs to app arena (service game)") {
		t.Errorf("another app takes the port: exit code %d\n%s", code, out)
	}
	r.Must("apps", "delete", "arena")
	r.Await("closed port", 10*time.Second, func() (string, bool) {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			c.Close()
		}
		return fmt.Sprint(err), err != nil
	})
}

// talk keeps one connection open and sends lines. When the connection ends, which it may only after the drain limit, it
// opens another one.
func talk(t *testing.T, addr, question string, stop chan struct{}, rolled, connections *atomic.Int64) {
	for {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Errorf("connection refused: %v", err)
			return
		}
		connections.Add(1)
		read, begun := bufio.NewReader(c), time.Now()
		for err == nil {
			select {
			case <-stop:
				c.Close()
				return
			case <-time.After(20 * time.Millisecond):
			}
			if _, err = fmt.Fprintln(c, question); err == nil {
				_, err = read.ReadString('\n')
			}
		}
		c.Close()
		if since := time.Since(time.Unix(0, rolled.Load())); since < drainLimit || time.Since(begun) < drainLimit {
			t.Errorf("a connection of %s was cut %s after the deployment began: %v", time.Since(begun), since, err)
		}
	}
}

// shoot sends datagrams from one address, and counts those without an answer.
func shoot(t *testing.T, addr string, stop chan struct{}, datagrams, lost *atomic.Int64) {
	c, err := net.Dial("udp", addr)
	if err != nil {
		t.Error(err)
		return
	}
	defer c.Close()
	buf := make([]byte, 1500)
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		datagrams.Add(1)
		_ = c.SetDeadline(time.Now().Add(2 * time.Second))
		question := fmt.Sprint(n)
		_, err := fmt.Fprint(c, question)
		for answer := ""; err == nil && !strings.HasSuffix(answer, " "+question); {
			var size int
			size, err = c.Read(buf)
			answer = string(buf[:size])
		}
		if err != nil {
			lost.Add(1)
		}
	}
}
