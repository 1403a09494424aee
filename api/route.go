package api

import (
	"maps"
	"reflect"
	"slices"
	"time"
)

// RouteTable is everything that a router needs. A router serves exactly one version at a time.
type RouteTable struct {
	Version uint64  `json:"version"`
	Routes  []Route `json:"routes"`
	// StickyKeys are the keys for the session cookies of sticky routes, newest first. The first one signs new cookies,
	// and all of them are accepted. If there are none, a router uses its own key.
	StickyKeys [][]byte `json:"sticky_keys,omitempty"`
	// Challenges are the questions of CAs that a router must answer now.
	Challenges []Challenge `json:"challenges,omitempty"`
	// Certificates are those for the domains of apps. The agent gets them from a server and gives them to the router.
	Certificates []CertificateVersion `json:"certificates,omitempty"`
	// Pauses are those of all apps.
	Pauses []AppPause `json:"pauses,omitempty"`
	// Added are the host names that were added without a release. A name in Routes comes first.
	Added []AddedHosts `json:"added,omitzero"`
	// Nodes are the addresses of all nodes, if a route has forward auth. Routers do not connect to them for an app.
	Nodes []string `json:"nodes,omitzero"`
	// Floating are the floating addresses. Watched means that DNS records follow the routers. With either, agents
	// report whether their routers serve.
	Floating []FloatingAddress `json:"floating,omitzero"`
	Watched  bool              `json:"watched,omitzero"`
	// DrainingNodes are the nodes that drain. The agent of such a node sets Draining for its router, which then fails
	// its health path. With Reconnect, a router asks its clients to close their connections.
	DrainingNodes []NodeID `json:"draining_nodes,omitzero"`
	Draining      bool     `json:"draining,omitzero"`
	Reconnect     bool     `json:"reconnect,omitzero"`
	// Settings are those of the rack. The agent starts its router with them.
	Settings RouterSettings `json:"settings,omitzero"`
}

// AddedHosts are more host names for the route of a service.
type AddedHosts struct {
	Key   ServiceKey `json:"key"`
	Hosts []string   `json:"hosts"`
}

// Route sends requests for its hosts to the processes of one service.
type Route struct {
	Key   ServiceKey `json:"key"`
	Hosts []string   `json:"hosts"` // lower case; "*.example.com" matches one label
	// Paths are parts of host names. The longest one that fits a request wins.
	Paths []HostPath `json:"paths,omitzero" since:"12"`
	// Main is set if the paths without a host, of the other routes of the app, are under the names of this one.
	Main bool `json:"main,omitzero" since:"12"`
	// Verifier is set if forward auth names a service of the rack.
	Verifier *Verifier `json:"verifier,omitzero" since:"12"`
	// Barrier marks a route that routers must ignore. Only a leader of 0.6.0 sends one.
	Barrier bool `json:"barrier,omitzero" since:"12"`
	// Redirects are host names that the router itself answers for, by naming another one.
	Redirects []Redirect `json:"redirects,omitempty" since:"6"`
	// Scheme is the protocol that the targets speak.
	Scheme   Scheme        `json:"scheme"`
	Sticky   bool          `json:"sticky,omitempty"`
	Redirect bool          `json:"redirect,omitempty"`
	Timeout  time.Duration `json:"timeout"`
	Drain    time.Duration `json:"drain"`
	// WebSocketTimeout is that of the service.
	WebSocketTimeout time.Duration `json:"websocket_timeout,omitempty" since:"4"`
	Whitelist        []string      `json:"whitelist,omitempty"`
	Denylist         []string      `json:"denylist,omitzero" since:"15"`
	// Certificate is the ID of the certificate for the hosts; "" lets the router choose.
	Certificate string   `json:"certificate,omitempty" since:"6"`
	Targets     []Target `json:"targets,omitempty"`
	// Balancers are the ports of the rack that lead to the service. A service that gets no requests for hosts has the
	// scheme tcp.
	Balancers []RouteBalancer `json:"balancers,omitempty" since:"6"`
	// Draining are the former targets that still run, if the service has a balancer for UDP: they keep their sessions.
	Draining []ProcessID `json:"draining,omitempty" since:"6"`
	HTTP     *HTTP       `json:"http,omitempty" since:"6"`
	// CountRequests is set if the number of copies follows the requests.
	CountRequests bool `json:"count_requests,omitempty" since:"6"`
	// Wakes is set if the service may have no copy for a while, because it sleeps or its last copy is being replaced. A
	// router then holds its requests. With CountRequests it reports them, so that a service that sleeps gets a copy.
	Wakes bool `json:"wakes,omitempty" since:"7"`
	// Bucket is set for the route of one. Its app uses it too, so it is not paused with the app.
	Bucket bool `json:"bucket,omitzero" since:"13"`
	// Canary divides the clients between two releases; nil if any target may get any request.
	Canary *RouteCanary `json:"canary,omitempty" since:"6"`
}

// SameSettings reports whether two routes are equal except for their targets.
func (r *Route) SameSettings(o *Route) bool {
	return r.Key == o.Key && r.Scheme == o.Scheme && r.Sticky == o.Sticky && r.Redirect == o.Redirect &&
		r.Timeout == o.Timeout && r.WebSocketTimeout == o.WebSocketTimeout && r.Drain == o.Drain &&
		r.Certificate == o.Certificate && r.CountRequests == o.CountRequests && r.Wakes == o.Wakes && r.Bucket == o.Bucket &&
		slices.Equal(r.Hosts, o.Hosts) && slices.Equal(r.Redirects, o.Redirects) &&
		slices.Equal(r.Paths, o.Paths) && r.Main == o.Main && reflect.DeepEqual(r.Verifier, o.Verifier) &&
		slices.Equal(r.Whitelist, o.Whitelist) && slices.Equal(r.Denylist, o.Denylist) &&
		slices.Equal(r.Draining, o.Draining) && reflect.DeepEqual(r.HTTP, o.HTTP) && r.Canary.same(o.Canary) &&
		slices.EqualFunc(r.Balancers, o.Balancers, func(a, b RouteBalancer) bool {
			return a.Same(&b.Balancer) && maps.Equal(a.Ports, b.Ports)
		})
}

// Target is one process that may receive traffic.
type Target struct {
	Process ProcessID `json:"process"`
	// Addr is "10.88.0.4:3000". Port 0 means that the process serves only balancers.
	Addr string `json:"addr"`
	// Since is the version of the table in which the target first appeared.
	Since uint64 `json:"since"`
}

// RouterStatus is what a router reports: the version that it serves, and which removed processes still have requests.
type RouterStatus struct {
	Version  uint64           `json:"version"`
	Draining []DrainingTarget `json:"draining,omitempty"`
	// Requests and Errors count since the router started: all requests, and those that the router itself answered with
	// a 502, 503 or 504. Retries counts retried requests.
	Requests uint64 `json:"requests"`
	Errors   uint64 `json:"errors"`
	Retries  uint64 `json:"retries"`
	// Balancers are the ports for TCP and UDP.
	Balancers []BalancerStatus `json:"balancers,omitempty"`
	// Canaries are the counts of the shares in the table.
	Canaries []CanaryCount `json:"canaries,omitempty"`
	// Services has the requests for the routes with CountRequests, and for those that have shed requests.
	Services []ServiceRequests `json:"services,omitempty"`
}

// ServiceRequests is how many requests a router has counted for a service. Open are those that have not ended, with the
// connections that they became. Held are those that wait for a copy.
type ServiceRequests struct {
	Key      ServiceKey `json:"key"`
	Requests uint64     `json:"requests"`
	Open     int        `json:"open,omitempty"`
	Held     int        `json:"held,omitempty"`
	// Lookups is how often processes have asked DNS for the service. Those that wait for a copy are among Held.
	Lookups uint64 `json:"lookups,omitempty"`
	// Shed is how many of the requests got a 503 because the service was overloaded.
	Shed uint64 `json:"shed,omitzero"`
}

// DrainingTarget is a process that is no longer in the table but still has requests in flight.
type DrainingTarget struct {
	Process  ProcessID `json:"process"`
	InFlight int       `json:"in_flight"`
}
