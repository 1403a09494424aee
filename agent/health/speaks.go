package health

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// Ports is what a node has found out about the ports of a process, as in api.Seen.
type Ports struct {
	NotHTTP bool
	Web     int
}

// speech is what a port answers to a request of HTTP.
type speech int

const (
	shut speech = iota
	silent
	speaksHTTP
	speaksOther
)

// silencesMax is how often a port may say nothing before that counts as another protocol.
const silencesMax = 3

// PortAsker asks the ports of one process, each only until it has answered.
type PortAsker struct {
	addr    string
	own     int // 0 if its service has none
	sockets func() []string

	answers  map[int]speech
	silences int
	done     bool
}

// NewPortAsker returns nil if there is nothing to find out: the process gets no requests, or its check is one.
func NewPortAsker(a *api.Assignment, addr string, sockets func() []string) *PortAsker {
	s, h := &a.Spec, &a.Spec.Health
	proved := !h.Disabled && !h.TCP && !h.Command && !h.Image && h.Port == 0
	if a.Kind != api.KindService || s.Resource != "" ||
		!a.Portless && (!s.Routed() || s.Port.Scheme != api.SchemeHTTP || proved) {
		return nil
	}
	return &PortAsker{addr: addr, own: s.Port.Number, sockets: sockets, answers: map[int]speech{}}
}

// Done reports whether another look would tell nothing new.
func (p *PortAsker) Done() bool { return p.done }

// Look asks the port of the service, and the others if that is closed. It waits so long for each answer.
func (p *PortAsker) Look(ctx context.Context, patience time.Duration) Ports {
	if p.own != 0 {
		said := ask(ctx, p.addr, p.own, patience)
		if said == silent {
			p.silences++
		}
		if said != shut {
			p.done = said != silent || p.silences == silencesMax
			return Ports{NotHTTP: p.done && said != speaksHTTP}
		}
	}
	for _, socket := range p.sockets() {
		at, err := netip.ParseAddrPort(strings.TrimPrefix(socket, "tcp "))
		port := int(at.Port())
		if err != nil || at.Addr().IsLoopback() || port == p.own {
			continue
		}
		if p.answers[port] == shut {
			p.answers[port] = ask(ctx, p.addr, port, time.Second)
		}
		if p.answers[port] == speaksHTTP {
			p.done = p.own == 0 // its own may still open
			return Ports{Web: port}
		}
	}
	return Ports{}
}

// ask sends a port the request that servers answer without their app. If it hangs up, it gets one as from a router:
// some servers do that to what they do not expect. Only that one has the header Host, at which Redis logs an attack.
func ask(ctx context.Context, addr string, port int, patience time.Duration) speech {
	for _, request := range []string{"OPTIONS * HTTP/1.0", "HEAD / HTTP/1.1\r\nHost: " + addr} {
		conn, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, "tcp", net.JoinHostPort(addr, strconv.Itoa(port)))
		if err != nil {
			return shut
		}
		const greeting = "HTTP/"
		head, stop := make([]byte, len(greeting)), context.AfterFunc(ctx, func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(patience))  // fails only if it is closed
		_, _ = io.WriteString(conn, request+"\r\n\r\n") // it may have answered and closed already
		n, err := io.ReadFull(conn, head)
		stop()
		conn.Close()
		switch {
		case string(head) == greeting:
			return speaksHTTP
		case n > 0:
			return speaksOther
		case errors.Is(err, os.ErrDeadlineExceeded):
			return silent
		}
	}
	return silent
}
