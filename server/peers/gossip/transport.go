package gossip

import (
	"net"
	"sync"

	"github.com/hashicorp/memberlist"
)

// transport is that of memberlist, without the connections that are not admitted.
type transport struct {
	*memberlist.NetTransport
	admitted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

// listen opens the ports of a configuration. If that has the port 0, it gets the one that the kernel has chosen.
func listen(conf *memberlist.Config, admits func(net.Addr) bool) (*transport, error) {
	inner, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{conf.BindAddr}, BindPort: conf.BindPort, Logger: conf.Logger,
	})
	if err != nil {
		return nil, err
	}
	conf.BindPort, conf.AdvertisePort = inner.GetAutoBindPort(), inner.GetAutoBindPort()
	t := &transport{NetTransport: inner, admitted: make(chan net.Conn), closed: make(chan struct{})}
	go t.pass(admits)
	return t, nil
}

func (t *transport) pass(admits func(net.Addr) bool) {
	for {
		select {
		case <-t.closed:
			return
		case conn := <-t.NetTransport.StreamCh():
			if admits != nil && !admits(conn.RemoteAddr()) {
				conn.Close()
				continue
			}
			select {
			case t.admitted <- conn:
			case <-t.closed:
				conn.Close()
			}
		}
	}
}

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.admitted }

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() error {
	defer t.once.Do(func() { close(t.closed) })
	return t.NetTransport.Shutdown()
}
