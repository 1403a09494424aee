package dns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/miekg/dns"
)

const (
	refreshEvery = 200 * time.Millisecond // how often a secondary looks for its first gateway
	moveEvery    = 2 * time.Second        // how often it checks for a new one
	serveRetry   = time.Second            // back-off after an error
	portTries    = 100                    // attempts to find a port that is free for UDP and TCP
)

// Zone is the content of the file from which a secondary answers queries. It has everything that the agent knows.
type Zone struct {
	Gateway netip.Addr                  `json:"gateway"`
	Domain  string                      `json:"domain"`
	Network netip.Prefix                `json:"inside"`
	Names   map[string][]netip.AddrPort `json:"names"` // as for Server.Set
}

// Save writes the zone to a file, where the secondary finds it.
func (n Zone) Save(file string) error {
	doc, err := json.Marshal(n)
	if err == nil {
		err = writeWhole(file, doc)
	}
	if err != nil {
		return fmt.Errorf("keep names for the time without an agent: %w", err)
	}
	return nil
}

// Secondary answers DNS queries in another process than the agent's, which keeps running without the agent. It listens
// on a port of the gateway that the kernel chooses, and writes the port to a file next to its zone. Others redirect
// queries to that port. So a secondary never conflicts with an agent of any version, or with the next secondary.
type Secondary struct {
	// Sleepers hear of lookups; nil for nobody. Set it before Run.
	Sleepers Sleepers

	file   string
	log    *slog.Logger
	server atomic.Pointer[Server]

	mu   sync.Mutex
	read fs.FileInfo   // the version of the zone that server uses
	at   netip.Addr    // the gateway in the zone
	next chan struct{} // closed when the file changes; nil while nobody waits for that
	away awayDatabases
}

// NewSecondary returns a secondary that uses the zone in file. The file need not exist yet.
func NewSecondary(file string, log *slog.Logger) *Secondary {
	return &Secondary{file: file, log: log, away: awayDatabases{}}
}

func portFile(notes string) string { return notes + ".port" }

// Run serves until ctx ends. It logs errors and retries, because the process has other tasks.
func (d *Secondary) Run(ctx context.Context) {
	failed := ""
	for ctx.Err() == nil {
		wait := refreshEvery
		if gateway := d.refresh(); gateway.IsValid() {
			if err := d.serve(ctx, gateway); err != nil {
				wait = serveRetry
				if err.Error() != failed {
					d.log.Warn("secondary DNS server not serving", "err", err)
				}
				failed = err.Error()
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// refresh reads the zone if it has changed, and returns its gateway. Before there is a zone, it returns the zero
// value.
func (d *Secondary) refresh() netip.Addr {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := os.Stat(d.file)
	if err != nil || d.read != nil && os.SameFile(info, d.read) && info.ModTime().Equal(d.read.ModTime()) {
		return d.at
	}
	var n Zone
	doc, err := os.ReadFile(d.file)
	if err == nil {
		err = json.Unmarshal(doc, &n)
	}
	if err != nil {
		d.log.Warn("names of the agent not read", "err", err)
		return d.at
	}
	s := d.server.Load()
	if s == nil || s.zone != dns.Fqdn(n.Domain) || d.at != n.Gateway {
		s = New(net.JoinHostPort(n.Gateway.String(), "53"), n.Domain)
		s.SetNetworks(n.Network)
	}
	before := s.table.Load()
	s.Set(n.Names)
	d.away.update(before, s.table.Load(), time.Now())
	d.server.Store(s)
	d.read, d.at = info, n.Gateway
	d.wake()
	return d.at
}

// nextChange returns a channel that is closed when the file of the zone may have changed.
func (d *Secondary) nextChange() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.next == nil {
		d.next = make(chan struct{})
	}
	return d.next
}

// wake ends the waits for nextChange. The caller holds mu.
func (d *Secondary) wake() {
	if d.next != nil {
		close(d.next)
		d.next = nil
	}
}

// watch ends the waits for nextChange whenever the agent replaces the file, until stop is called. It reads nothing: a
// large zone may change often while nobody asks.
func (d *Secondary) watch() (stop func(), err error) {
	w, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	if err := w.Add(filepath.Dir(d.file)); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for open := true; open; {
			var e fsnotify.Event
			select {
			case e, open = <-w.Events:
			case _, open = <-w.Errors: // events may be lost
			}
			if e.Name == "" || filepath.Base(e.Name) == filepath.Base(d.file) {
				d.mu.Lock()
				d.wake()
				d.mu.Unlock()
			}
		}
	})
	return func() { _ = w.Close(); watching.Wait() }, nil // nothing is lost if it fails
}

// ServeDNS implements dns.Handler. It answers like the agent, from the newest zone.
func (d *Secondary) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	d.refresh()
	if !d.awaitSleeper(w.RemoteAddr(), q) {
		_ = w.WriteMsg(reply(q, dns.RcodeServerFailure)) // an error means that the client no longer waits
		return
	}
	d.server.Load().ServeDNS(w, q)
}

// serve answers queries on a gateway until ctx ends or the node has a different gateway.
func (d *Secondary) serve(ctx context.Context, gateway netip.Addr) error {
	packets, stream, err := listenBoth(gateway, d.lastPort())
	if err != nil {
		return err
	}
	servers := []*dns.Server{{PacketConn: packets, ReadTimeout: packetMax, Handler: d}, {Listener: stream, Handler: d}}
	ended := make(chan error, len(servers))
	for _, s := range servers {
		go func() { ended <- s.ActivateAndServe() }()
	}
	defer func() {
		for _, s := range servers {
			// The sockets of a server that never started are closed below.
			_ = s.Shutdown()
		}
		_, _ = packets.Close(), stream.Close()
		for range servers {
			<-ended
		}
	}()
	if stop, err := d.watch(); err != nil { // the loop below still finds each zone
		d.log.Warn("lookups that wake a service may take two seconds longer", "err", err)
	} else {
		defer stop()
	}
	port := stream.Addr().(*net.TCPAddr).Port
	if err := writeWhole(portFile(d.file), []byte(strconv.Itoa(port))); err != nil {
		return err
	}
	tick := time.NewTicker(moveEvery)
	defer tick.Stop()
	for d.refresh() == gateway {
		select {
		case <-ctx.Done():
			return nil
		case err := <-ended:
			ended <- err // the deferred function receives it again
			return err
		case <-tick.C:
		}
	}
	return nil
}

// lastPort returns the port of the previous secondary. After a crash it is free again, and queries that are redirected
// to it work at once.
func (d *Secondary) lastPort() int {
	doc, _ := os.ReadFile(portFile(d.file)) // without a file, use any port
	port, _ := strconv.Atoi(string(doc))
	return port
}

// listenBoth listens on the same port for UDP and TCP: on the wanted one if it is free.
func listenBoth(gateway netip.Addr, wanted int) (packets net.PacketConn, stream net.Listener, err error) {
	for range portTries {
		addr := net.JoinHostPort(gateway.String(), strconv.Itoa(wanted))
		wanted = 0
		if stream, err = net.Listen("tcp", addr); err != nil {
			continue
		}
		if packets, err = net.ListenPacket("udp", stream.Addr().String()); err == nil {
			return packets, stream, nil
		}
		stream.Close()
	}
	return nil, nil, fmt.Errorf("listen for names: %w", err)
}

// writeWhole writes a file atomically.
func writeWhole(file string, doc []byte) error {
	tmp, err := os.CreateTemp(filepath.Dir(file), ".names")
	if err != nil {
		return err
	}
	_, err = tmp.Write(doc)
	if err = errors.Join(err, tmp.Close()); err == nil {
		// Timestamps of the kernel are some milliseconds apart, in which the file may change twice.
		err = os.Chtimes(tmp.Name(), time.Time{}, time.Now())
	}
	if err == nil {
		err = os.Rename(tmp.Name(), file)
	}
	if err != nil {
		_ = os.Remove(tmp.Name()) // return the error of the write
	}
	return err
}
