package visitors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/rig"
)

func (r role) host() string { return string(r) + "." + rig.Domain }

// browser returns a client that sends every request to one address.
func (s *scene) browser(network, address string) *http.Client {
	c := &http.Client{Timeout: patience, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{Timeout: patience}).DialContext(ctx, network, address)
		},
	}}
	s.T.Cleanup(c.CloseIdleConnections)
	return c
}

// fetch sends one request. It returns who signed the answer, also with an error.
func fetch(c *http.Client, method, url string) (body string, by role, err error) {
	request, err := http.NewRequest(method, "http://"+url, nil)
	if err != nil {
		return "", "", err
	}
	request.Header.Set("X-Visit", request.URL.RawQuery)
	answer, err := c.Do(request)
	if err != nil {
		return "", "", errors.Unwrap(err) // without the URL
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%d %.200s", answer.StatusCode, text)
	}
	return string(text), role(answer.Header.Get("X-App")), err
}

func newKey() string { return fmt.Sprint(time.Now().UnixNano()) }

func (s stream) visit(c *http.Client, path, key string) visit {
	v := visit{stream: s, key: key, sent: time.Now()}
	method := http.MethodGet
	if s.writes {
		method = http.MethodPost
	}
	_, by, err := fetch(c, method, s.to.host()+path+"?"+key)
	v.by = by
	v.done = time.Now()
	if err = cmp.Or(err, unless(by == s.to, "answered by %q", by)); err != nil {
		v.problem = err.Error()
	}
	return v
}

// every calls a function at an interval, in the background, until the observation ends.
func (s *scene) every(interval time.Duration, do func()) {
	s.observers.Go(func() {
		for tick := time.Tick(interval); ; {
			select {
			case <-s.observing.Done():
				return
			case <-tick:
				do()
			}
		}
	})
}

// note adds an observation to a list of the scene's record.
func note[T any](s *scene, list *[]T, seen T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, seen)
}

// sendVisitors sends requests at a fixed rate, however long the answers take.
func (s *scene) sendVisitors() {
	turn := 0
	s.every(pace/time.Duration(len(streams)), func() {
		kind := streams[turn%len(streams)]
		key := newKey()
		turn++
		s.observers.Go(func() { note(s, &s.seen.visits, kind.visit(s.toRack, "/", key)) })
		s.observers.Go(func() { note(s, &s.seen.control, kind.visit(s.toControl, "/", key)) })
	})
}

// knock sends requests straight to a node's router, as clients do that know its address. They cost the app no capacity.
func (s *scene) knock(m *machine, interval time.Duration, kinds ...stream) {
	c := s.browser("tcp", m.at(rackPort))
	s.every(interval, func() {
		for _, kind := range kinds {
			s.observers.Go(func() { note(s, &s.seen.direct, kind.visit(c, "/up", "")) })
		}
	})
}

// watchStatus records the troubles that are new in this case. If a server does not answer, it asks the next one.
func (s *scene) watchStatus() {
	old, err := s.Troubles(s.briefly(), "")
	s.check(err)
	isNew := func(t api.Trouble) bool {
		return !slices.ContainsFunc(old, func(o api.Trouble) bool { return o.Key == t.Key && o.State == t.State })
	}
	var clients []*client.Client
	for i := range s.Servers() {
		c, err := s.Dial(i)
		s.check(err)
		s.T.Cleanup(func() { c.Close() })
		clients = append(clients, c)
	}
	turn := 0
	s.every(2*time.Second, func() {
		ctx, cancel := context.WithTimeout(s.observing, 3*time.Second)
		defer cancel()
		troubles, err := clients[turn%len(clients)].Troubles(ctx, "")
		if err != nil {
			turn++
			return
		}
		note(s, &s.seen.statuses, status{time.Now(), where(troubles, isNew)})
	})
}

// engine is the role of containerd.
const engine role = "engine"

// roleOf recognises a program of the rack by its command line. It returns "" for any other, and for the control.
func roleOf(args []string) role {
	switch {
	case len(args) == 0:
		return ""
	case len(args) == 3 && args[0] == "/app":
		return role(args[2])
	case filepath.Base(args[0]) == "postgres":
		return database
	case filepath.Base(args[0]) == "containerd":
		return engine
	case len(args) > 1 && args[1] == "router":
		return router
	}
	return ""
}

func roleAt(procDir string) role {
	line, _ := os.ReadFile(procDir + "/cmdline") // empty if the process has ended
	return roleOf(strings.Split(strings.TrimRight(string(line), "\x00"), "\x00"))
}

// census asks the kernel which programs run in containers, so it also sees a machine without a network. It looks at
// each instance again at the end, which proves that they all ran at the same moment.
func (r *rack) census() census {
	var found []instance
	for _, m := range r.nodes() {
		proc, running := m.Proc()
		if !running {
			continue
		}
		dirs, _ := filepath.Glob(proc + "/[0-9]*") // the pattern is valid
		for _, dir := range dirs {
			if is := roleAt(dir); is != "" && is != engine && is != router && !(is == database && forked(dir)) {
				found = append(found, instance{is, m.Name(), dir})
			}
		}
	}
	return census{time.Now(), where(found, func(i instance) bool { return roleAt(i.id) == i.role })}
}

// forked reports whether a process is a child of Postgres. A new one has its parent's command line for a moment.
func forked(procDir string) bool {
	stat, _ := os.ReadFile(procDir + "/stat") // empty if the process has ended
	fields := strings.Fields(string(stat))
	return len(fields) < 4 || roleAt(filepath.Join(filepath.Dir(procDir), fields[3])) == database
}

// readBack returns the keys in the database and on the volume. It leaves out a stream whose keys cannot be read.
func (s *scene) readBack() map[stream][]string {
	stored := map[stream][]string{}
	for _, kind := range []stream{orders, uploads} {
		_ = s.until(calm, func() error { // the verdict reports it
			body, _, err := fetch(s.toRack, http.MethodGet, kind.to.host()+"/keys?"+newKey())
			if err == nil {
				stored[kind] = strings.Fields(body)
			}
			return err
		})
	}
	return stored
}
