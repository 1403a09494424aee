package router

import (
	"crypto/tls"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
)

// Config configures a router.
type Config struct {
	// HTTPAddr and HTTPSAddr are the addresses to listen on, "host:port". Either may be empty, but not both.
	HTTPAddr  string
	HTTPSAddr string
	// HTTPSPort is the port in redirects to HTTPS; 0 means the port of HTTPSAddr.
	HTTPSPort int
	// TrustedProxies are the networks of the load balancers in front of the router. Only they may send the PROXY
	// protocol, X-Forwarded-For and X-Forwarded-Proto, which tell the client's address and whether it used HTTPS.
	TrustedProxies []netip.Prefix
	// ProxiesSetProto means that those of them that send the PROXY protocol also set X-Forwarded-Proto.
	ProxiesSetProto bool
	// KeepAlive is how long an idle client connection stays open; 0 means KeepAliveDefault. It must be longer than the
	// idle timeout of a load balancer, which would otherwise send requests over closed connections.
	KeepAlive time.Duration
	// StandardHTTP leaves every request to net/http. Otherwise the router's own HTTP/1.1 server, which is faster but
	// gets none of Go's security fixes, takes a connection over after its first requests.
	StandardHTTP bool
	// ControlSocket is the path of the unix socket for the agent. It is created with mode 0600.
	ControlSocket string
	// Takeover takes the listeners over from the router that serves ControlSocket, if there is one, so that no
	// connection is refused while the process is replaced. Without it, a ControlSocket that is in use is an error.
	Takeover bool
	// StateFile is the file for the current route table; empty stores none.
	StateFile string
	// NodeDir is where the agent keeps the other nodes and the addresses of processes; empty probes no nodes.
	NodeDir string
	// IsolationFile is where the agent keeps who may call whom; empty admits all apps.
	IsolationFile string
	// IdentityDir is the directory of the node's identity, whose CAs verify the servers behind the console's route.
	IdentityDir string
	// CertificateDir has a file "<name>.pem" per certificate, with the chain and the key. A certificate is used for
	// the names in it, whatever the name of its file; "default.pem" is used for all other hosts. Changes are found
	// within CertificateInterval.
	CertificateDir string
	// GetCertificate is called for names that no file in CertificateDir covers, before "default.pem" is used. It may
	// be nil.
	GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// StickyKey signs session cookies while the table has no key. Cookies with this key stay valid after that.
	StickyKey []byte
	// LogDir has the logs of all processes of the node, and gets those of requests; empty writes none.
	LogDir string
	// ShutdownLimit limits how long Run waits for open requests after it was told to stop; 0 means ShutdownDefault.
	ShutdownLimit time.Duration
	// Registry is the registry for the metrics, which the control socket serves. Nil creates one.
	Registry *prometheus.Registry
	Logger   *slog.Logger

	bounds bounds
}

// bounds limit what a client can use up. Tests make them smaller.
type bounds struct {
	headerRead time.Duration // from the first to the last byte of the headers
	stall      time.Duration // without progress in a write to the client
	clients    int           // open connections; more wait in the kernel's accept queue
	first      int           // requests of a connection that net/http serves before package http1 does
}

// Default times.
const (
	// ShutdownDefault is how long a router waits for open requests after it was told to stop.
	ShutdownDefault = 30 * time.Second
	// KeepAliveDefault is longer than the idle timeout of most load balancers, 60 s.
	KeepAliveDefault = 75 * time.Second
	// CertificateInterval is how often the certificate directory is checked for changes.
	CertificateInterval = 2 * time.Second
)

// Limits on what a client can use up. They prevent known attacks on net/http and HTTP/2 servers: slow headers, endless
// headers, clients that do not read, floods of streams.
const (
	headerReadMax  = 10 * time.Second
	clientStallMax = 60 * time.Second
	clientsMax     = 32 << 10
	firstRequests  = 2 // taking a connection over takes as long as it saves in one request
	headerBytesMax = 64 << 10
	streamsMax     = 250      // per HTTP/2 connection
	replayBodyMax  = 64 << 10 // a body up to this size is buffered for a retry
	sendsMax       = 3        // attempts to send a request; refused connections do not count
)

// Limits for connections to a target.
const (
	sweepInterval = 5 * time.Second
	expectMax     = time.Second // for a process to respond to Expect: 100-continue; clients wait as long
	uploadWait    = 2 * time.Millisecond
	uploadMargin  = time.Second // how much later the process's deadline is than the client's
)

func (c *Config) complete() error {
	if c.HTTPAddr == "" && c.HTTPSAddr == "" {
		return api.Errorf(api.CodeInvalid, "router: no address to listen on; set HTTPAddr or HTTPSAddr")
	}
	if c.ControlSocket == "" {
		return api.Errorf(api.CodeInvalid, "router: no control socket; set ControlSocket")
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	if c.ShutdownLimit == 0 {
		c.ShutdownLimit = ShutdownDefault
	}
	if c.KeepAlive == 0 {
		c.KeepAlive = KeepAliveDefault
	}
	if c.bounds == (bounds{}) {
		c.bounds = bounds{headerReadMax, clientStallMax, clientsMax, firstRequests}
	}
	return nil
}
