package dns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"time"

	"github.com/miekg/dns"
)

// answerMax is how long a secondary may take to answer.
const answerMax = time.Second

// past is a deadline that ends a read at once.
var past = time.Unix(1, 0)

// link is a TCP connection to a secondary, which ends with it.
type link struct {
	port uint16
	conn *dns.Conn
}

// FindSecondary returns the port of the secondary with this zone. It returns an error if there is none, or if it does
// not respond.
func FindSecondary(ctx context.Context, file string, z Zone) (port uint16, err error) {
	l, err := connect(ctx, file, z)
	if err != nil {
		return 0, err
	}
	l.close()
	return l.port, nil
}

// connect connects to the secondary with this zone, and checks that it answers.
func connect(ctx context.Context, file string, z Zone) (*link, error) {
	doc, err := os.ReadFile(portFile(file))
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(string(doc), 10, 16)
	if err != nil {
		return nil, fmt.Errorf("port of the secondary DNS server: %w", err)
	}
	client := &dns.Client{Net: "tcp", Timeout: answerMax}
	conn, err := client.DialContext(ctx, netip.AddrPortFrom(z.Gateway, uint16(port)).String())
	if err != nil {
		return nil, err
	}
	l := &link{uint16(port), conn}
	if err := l.ask(ctx, z); err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

// ask checks that the secondary answers, and that it has the domain of the rack.
func (l *link) ask(ctx context.Context, z Zone) error {
	client := &dns.Client{Net: "tcp", Timeout: answerMax}
	m, _, err := client.ExchangeWithConnContext(ctx, new(dns.Msg).SetQuestion(dns.Fqdn(z.Domain), dns.TypeSOA), l.conn)
	if err == nil && m.Rcode != dns.RcodeSuccess {
		err = errors.New("it does not know the names of the rack: " + dns.RcodeToString[m.Rcode])
	}
	return err
}

// rest returns when the secondary ends, or at the time of wakeAt.
func (l *link) rest() { _, _ = l.conn.Conn.Read(make([]byte, 1)) }

func (l *link) wakeAt(at time.Time) { _ = l.conn.SetReadDeadline(at) } // fails only if it has ended

func (l *link) close() {
	if l != nil {
		_ = l.conn.Close()
	}
}
