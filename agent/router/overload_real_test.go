package router

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/need"
)

// realServers run the apps of testdata/overload on the socket in descriptor 3. A long poll takes one of gunicorn's
// four workers, and costs Node nothing. late is the share of requests whose clients may give up under overload: a busy
// Node accepts new connections so slowly that some of the requests that the router sends get stuck.
var realServers = []struct {
	command []string
	pollers int
	late    float64
}{
	{[]string{"gunicorn", "--workers", "4", "--bind", "fd://3", "app:app"}, 1, 0.01},
	{[]string{"node", "app.js"}, 200, 0.12},
}

// serveWith starts a server, and returns its address.
func serveWith(t *testing.T, command ...string) string {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	socket, err := l.File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	cmd := exec.Command(need.Path(t, command[0]), command[1:]...)
	cmd.Dir = "testdata/overload"
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	cmd.ExtraFiles = []*os.File{socket}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	if got := newCrowd(t, time.Minute, l.Addr().String()).visit("/", nil); got != http.StatusOK {
		t.Fatalf("%s answers with %d", command[0], got)
	}
	return l.Addr().String()
}

func behindRouter(t *testing.T, app string) string {
	g := newRig(t)
	route := routeTo(app)
	route.Timeout = time.Minute
	g.apply(route)
	return g.router.HTTPAddr()
}

// behindHAProxy sends the app a few more requests than it has workers, and refuses those that would have to wait.
func behindHAProxy(t *testing.T, app string) string {
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	config := "global\nmaxconn 1000\nlisten app\nmode http\nbind fd@3\ntimeout connect 2s\ntimeout client 60s\n" +
		"timeout server 60s\ntimeout queue 300ms\nhttp-reuse always\nserver app " + app + " maxconn 8\n"
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	return serveWith(t, "haproxy", "-db", "-f", file)
}

// crowd sends each request to any of some addresses, and counts the statuses; 0 stands for no answer in time.
type crowd struct {
	sync.WaitGroup
	addrs  []string
	client *http.Client

	mu       sync.Mutex
	statuses map[int]int
	ends     []visitEnd
}

// visitEnd is when a request was sent, and when and how it ended.
type visitEnd struct {
	sent, at time.Time
	status   int
}

func newCrowd(t *testing.T, patience time.Duration, addrs ...string) *crowd {
	c := &crowd{addrs: addrs, statuses: map[int]int{}}
	c.client = &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 1000}}
	t.Cleanup(func() {
		c.Wait()
		c.client.CloseIdleConnections()
	})
	return c
}

func (c *crowd) visit(path string, upload io.Reader) (status int) {
	sent := time.Now()
	req, _ := http.NewRequest(http.MethodGet, "http://"+c.addrs[rand.IntN(len(c.addrs))]+path, upload)
	req.Host = "app.test"
	if upload != nil {
		req.Method = http.MethodPost
	}
	if resp, err := c.client.Do(req); err == nil {
		if _, err := io.Copy(io.Discard, resp.Body); err == nil {
			status = resp.StatusCode
		}
		resp.Body.Close()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.statuses[status]++
	c.ends = append(c.ends, visitEnd{sent, time.Now(), status})
	return status
}

// arrive sends requests for pages at random times, with a rate a second. It does not wait for the answers.
func (c *crowd) arrive(rate float64, length time.Duration) {
	random, began := rand.New(rand.NewPCG(1, 0)), time.Now()
	for at := time.Duration(0); at < length; at += time.Duration(random.ExpFloat64() / rate * float64(time.Second)) {
		time.Sleep(time.Until(began.Add(at))) // until the next visitor arrives
		c.Go(func() { c.visit("/page", nil) })
	}
}

// repeat lets some clients do something again and again.
func (c *crowd) repeat(clients int, length time.Duration, do func()) {
	end := time.Now().Add(length)
	for range clients {
		c.Go(func() {
			for time.Now().Before(end) {
				do()
			}
		})
	}
}

// capacityOf returns how many pages an app answers a second.
func capacityOf(t *testing.T, app string) float64 {
	c, began := newCrowd(t, time.Minute, app), time.Now()
	c.repeat(8, 5*time.Second, func() { c.visit("/page", nil) })
	c.Wait()
	return float64(c.statuses[http.StatusOK]) / time.Since(began).Seconds()
}

// An overload is judged after overloadOnset, for overloadRest. Its clients wait for overloadPatience.
const overloadOnset, overloadRest, overloadPatience = 45 * time.Second, 30 * time.Second, 10 * time.Second

// overloadAt sends half of an app's capacity and then twice its capacity. It returns the statuses of the requests that
// were sent in the onset, and of those after it.
func overloadAt(t *testing.T, addr string, capacity float64, patience time.Duration) (first, then map[int]int) {
	newCrowd(t, patience, addr).arrive(capacity/2, 6*time.Second)
	beginning, rest := newCrowd(t, patience, addr), newCrowd(t, patience, addr)
	beginning.arrive(2*capacity, overloadOnset)
	rest.arrive(2*capacity, overloadRest)
	beginning.Wait()
	rest.Wait()
	return beginning.statuses, rest.statuses
}

// sideBySide runs a subtest at once. These mostly wait, so the limit of parallel tests would only cost time.
func sideBySide(t *testing.T, all *sync.WaitGroup, name string, test func(*testing.T)) {
	all.Go(func() { t.Run(name, test) })
}

func TestRealServersUnderOverload(t *testing.T) {
	need.Long(t)
	need.Program(t, "gunicorn", "node")
	var all sync.WaitGroup
	defer all.Wait()
	for _, server := range realServers {
		for _, patience := range []time.Duration{3 * time.Second, overloadPatience} {
			sideBySide(t, &all, fmt.Sprint(server.command[0], " ", patience), func(t *testing.T) {
				app := serveWith(t, server.command...)
				capacity, addr := capacityOf(t, app), behindRouter(t, app)
				first, then := overloadAt(t, addr, capacity, patience)
				t.Logf("capacity %.0f a second; statuses at first %v, then %v", capacity, first, then)
				ok, shed, late := then[200], then[503], then[0]
				if ok < shed/2 || shed < ok/2 || float64(late) > server.late*float64(ok+shed+late) {
					t.Error("about half of the requests should be answered, and the others refused")
				}
				// Node accepts the connections of clients that left long ago only now, and works on their requests. The
				// overload is over when the app answers on a new connection, which has to wait behind them.
				began := time.Now()
				if got := newCrowd(t, time.Minute, app).visit("/", nil); got != http.StatusOK {
					t.Fatalf("the app itself answers with %d", got)
				}
				t.Logf("the app had a backlog of %.1f s", time.Since(began).Seconds())
				after := newCrowd(t, patience, addr)
				after.arrive(capacity/4, 5*time.Second)
				if after.Wait(); len(after.statuses) != 1 || after.statuses[200] == 0 {
					t.Errorf("after the overload: %v", after.statuses)
				}
			})
		}
	}
}

// slowUpload has a byte every 100 ms.
type slowUpload struct{}

func (slowUpload) Read(p []byte) (int, error) {
	time.Sleep(100 * time.Millisecond) // the pace of a slow client
	return copy(p, "x"), nil
}

func TestRealServersWithMixedTraffic(t *testing.T) {
	need.Long(t)
	need.Program(t, "gunicorn", "node")
	var all sync.WaitGroup
	defer all.Wait()
	for _, server := range realServers {
		sideBySide(t, &all, server.command[0], func(t *testing.T) {
			c := newCrowd(t, time.Minute, behindRouter(t, serveWith(t, server.command...)))
			c.repeat(server.pollers, time.Minute, func() { c.visit("/poll", nil) })
			c.repeat(1+server.pollers/20, time.Minute, func() {
				c.visit("/report", nil)
				c.visit("/events", nil)
				c.visit("/upload", io.LimitReader(slowUpload{}, 30))
			})
			c.arrive(10, 10*time.Second)
			c.arrive(150, time.Second)
			c.arrive(10, 20*time.Second)
			c.arrive(60, 5*time.Second)
			c.arrive(10, 24*time.Second)
			c.Wait()
			t.Logf("statuses %v", c.statuses)
			if len(c.statuses) != 1 || c.statuses[200] == 0 {
				t.Error("not all requests were answered")
			}
		})
	}
}
