package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

const capturedApp = `resources:
  db: {type: postgres, options: {version: "15", cpu: 50, mem: 128, durable: true}}
  cache: {type: redis, options: {version: "7", cpu: 20, mem: 32}}
services:
  web: {build: ., port: 8000, resources: [db], scale: {count: 1, cpu: 20, memory: 32}}
  each: {build: ., agent: true, port: 8000, internal: true, scale: {cpu: 20, memory: 32}}
  client:
    image: redis:7
    agent: true
    command: sleep 9999
    resources: [cache]
    scale: {cpu: 20, memory: 32}
    termination: {grace: 1}
`

const standbyStream = "the stream of a standby"

// markedSize is about how many marked bytes each kind of traffic carries.
const markedSize = 48 << 10

// TestNothingIsReadableBetweenMachines captures the links of a rack with default settings, from before its second node
// joins. No marker is in the capture, which has only WireGuard and TLS. Without encryption, plain protocols show it.
func TestNothingIsReadableBetweenMachines(t *testing.T) {
	need.Rack(t)
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Spares: 1})}
	r.BaseImages("postgres", "redis")
	first, second := r.Nodes()[0], r.Spares()[0]
	if pids, links := wireGuardGo(t, first), run(t, first, "ip link"); len(pids) > 0 || strings.Contains(links, "slx") {
		t.Errorf("a single node runs wireguard-go as %v, or has a device:\n%s", pids, links)
	}
	nodes, server := tap(t, first), tap(t, r.Servers()[0])
	r.must(second.Boot(nil, func() error { return nil }))
	r.Await("the second node", time.Minute, func() (string, bool) {
		all, err := r.Client.Nodes(t.Context())
		return fmt.Sprint(all, err), len(all) == 2 && all[0].Eligible() && all[1].Eligible()
	})

	check := func(w *wire, what, marker, port string, least int, move func()) (readable bool) {
		t.Helper()
		got := w.during(marker, move)
		if t.Logf("%s: %v", what, got.bytes); got.bytes[port] < least {
			t.Errorf("%s: %d bytes were moved, and the capture has %d on %s", what, least, got.bytes[port], port)
		}
		return got.readable
	}
	// Random bytes are the same in a compressed layer.
	noise := make([]byte, 2<<20)
	rand.Read(noise)
	if check(server, "image pull", string(noise[1<<20:][:24]), "tcp/7421", 2*len(noise), func() { r.deployWith(noise) }) {
		t.Error("an image is readable")
	}
	traffic := r.markedTraffic(first, second)
	for what, move := range traffic {
		if marker := rand.Text(); check(nodes, what, marker, "udp/7425", markedSize, func() { move(marker) }) {
			t.Errorf("%s is readable", what)
		}
	}
	marker := rand.Text()
	r.askPrimary(fmt.Sprintf("INSERT INTO notes SELECT '%s' || md5(n::text) FROM generate_series(1, 20000) n", marker))
	if check(server, "backup", marker, "tcp/7420", 20000*16, func() { r.Must("resources", "backup", "db", "-a", "shop") }) {
		t.Error("a backup is readable")
	}
	for _, w := range []*wire{nodes, server} {
		if other := w.portsExcept("udp/7425", "tcp/7420", "tcp/7421", "tcp/443"); len(other) > 0 {
			t.Errorf("packets that are neither WireGuard nor TLS: %v", other)
		}
	}

	r.Must("rack", "encrypt", "off")
	delete(traffic, standbyStream) // Postgres replicates over TLS
	for what, move := range traffic {
		if marker := rand.Text(); !nodes.during(marker, func() { move(marker) }).readable {
			t.Errorf("without encryption, the capture does not find %s", what)
		}
	}
}

// deployWith deploys an app whose image has some more bytes, and waits for its standby.
func (r *rack) deployWith(file []byte) {
	source := r.Source("shop", capturedApp)
	r.must(os.WriteFile(filepath.Join(source, "noise"), file, 0o644))
	const dockerfile = "FROM scratch\nCOPY testapp /testapp\nCOPY noise /noise\nENTRYPOINT [\"/testapp\"]\n"
	r.must(os.WriteFile(filepath.Join(source, "Dockerfile"), []byte(dockerfile), 0o644))
	r.Must("deploy", source, "-a", "shop")
	r.askPrimary("CREATE TABLE notes (text text)")
	r.awaitStandby()
}

func (r *rack) askPrimary(sql string) string {
	r.T.Helper()
	return strings.TrimSpace(r.Must("exec", "resource-db", "-a", "shop", "--", "sh", "-c",
		`PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U app -v ON_ERROR_STOP=1 -qAtc "$0" app`, sql))
}

// awaitStandby waits until a standby has received all that the primary has written. The archive of the log
// replicates too, but as another user.
func (r *rack) awaitStandby() {
	r.T.Helper()
	written := r.askPrimary("SELECT pg_current_wal_lsn()")
	r.Await("the standby", 2*time.Minute, func() (string, bool) {
		count := r.askPrimary("SELECT count(*) FROM pg_stat_replication " +
			"WHERE usename = 'slipway_standby' AND replay_lsn >= '" + written + "'")
		return count, count != "0"
	})
}

// markedTraffic returns functions that each carry a marker from one node to the other, many times over.
func (r *rack) markedTraffic(one, two *rig.Part) map[string]func(marker string) {
	many := func(marker string) string { return strings.Repeat(marker, markedSize/len(marker)+1) }
	exec := func(service api.ServiceName, node *rig.Part, command ...string) string {
		return r.Must(append([]string{"exec", "-a", "shop", string(r.awaitCopy(service, node).ID), "--"}, command...)...)
	}
	return map[string]func(string){
		"a call between processes": func(marker string) {
			exec("each", one, "/testapp", "get", "http://"+r.awaitCopy("each", two).Addr+":8000/?"+many(marker))
		},
		"a request through a router": func(marker string) {
			for _, node := range slices.Repeat([]*rig.Part{one, two}, 4) { // one of them does not have the copy
				answer, err := rig.HTTP(node.Host.Addr().String()).Get("https://web.shop." + rig.Domain + "/?" +
					many(marker)[:markedSize/4])
				r.must(err)
				_, err = io.Copy(io.Discard, answer.Body)
				r.must(err)
				answer.Body.Close()
			}
		},
		"a Redis command": func(marker string) {
			for _, node := range []*rig.Part{one, two} {
				const set = `redis-cli --no-auth-warning -u "redis://default:${CACHE_URL#*://*:}" set note "$0"`
				if out := exec("client", node, "sh", "-c", set, many(marker)); !strings.Contains(out, "OK") {
					r.T.Fatalf("Redis answers %s", out)
				}
			}
		},
		standbyStream: func(marker string) {
			r.askPrimary(fmt.Sprintf("INSERT INTO notes SELECT '%s' FROM generate_series(0, %d)", marker, markedSize/len(marker)))
			r.awaitStandby()
		},
	}
}

// wire follows the frames on the link of a machine.
type wire struct {
	t       *testing.T
	capture *hosts.Capture

	mu     sync.Mutex
	marker []byte
	seen   sighting
	ports  map[string]bool // of all frames so far
}

// sighting is what has passed a link: whether a marker was among it, and the bytes for each port.
type sighting struct {
	readable bool
	bytes    map[string]int
}

// tap captures the link of a machine until the test ends.
func tap(t *testing.T, p *rig.Part) *wire {
	w := &wire{t: t, ports: map[string]bool{}, seen: sighting{bytes: map[string]int{}}}
	if err := p.Within(func() (err error) { w.capture, err = hosts.NewCapture("eth0"); return err }); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	reader.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			w.drain()
		}
	})
	t.Cleanup(func() { stop(); reader.Wait(); w.capture.Close() })
	return w
}

func (w *wire) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.capture.Read(func(frame []byte) {
		w.seen.readable = w.seen.readable || len(w.marker) > 0 && bytes.Contains(frame, w.marker)
		if port := portOf(frame); port != "" {
			w.seen.bytes[port] += len(frame)
			w.ports[port] = true
		}
	})
	if err != nil {
		w.t.Error(err)
	}
}

// during returns what passes while f runs.
func (w *wire) during(marker string, f func()) sighting {
	swap := func(marker string) sighting {
		w.drain()
		w.mu.Lock()
		defer w.mu.Unlock()
		seen := w.seen
		w.marker, w.seen = []byte(marker), sighting{bytes: map[string]int{}}
		return seen
	}
	swap(marker)
	f()
	return swap("")
}

func (w *wire) portsExcept(known ...string) (other []string) {
	w.drain()
	w.mu.Lock()
	defer w.mu.Unlock()
	for port := range w.ports {
		if !slices.Contains(known, port) {
			other = append(other, port)
		}
	}
	return other
}

// portOf returns the protocol and the lower port of an Ethernet frame, such as "udp/7425"; "" unless it has TCP or UDP
// over IPv4.
func portOf(frame []byte) string {
	const ethernet, ipv4 = 14, 0x0800
	if len(frame) < ethernet+28 || binary.BigEndian.Uint16(frame[12:]) != ipv4 {
		return ""
	}
	packet := frame[ethernet:]
	protocol := map[byte]string{6: "tcp", 17: "udp"}[packet[9]]
	if protocol == "" {
		return ""
	}
	ports := packet[4*int(packet[0]&0xf):]
	return fmt.Sprint(protocol, "/", min(binary.BigEndian.Uint16(ports), binary.BigEndian.Uint16(ports[2:])))
}
