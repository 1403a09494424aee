package build

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"slipway/agent/build/stepnet"
	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/damage"
)

// Defaults of Config.
const (
	MemoryDefault       = 4 * api.GiB
	IdleDefault         = 5 * time.Minute
	TimeDefault         = time.Hour
	TasksDefault        = 8192
	EngineMemoryDefault = 2 * api.GiB
	CPUSharesDefault    = 256
)

// Config is what a Builder needs.
type Config struct {
	// Root is the directory of the cache and of sources in progress. Only one process may use
	// it, and its path must leave room for a socket: at most 80 bytes.
	Root string
	// Registry is the access to the rack's registry.
	Registry Registry
	// Command starts a program that calls ChildMain: path and arguments. Empty means this
	// program with the argument "builder".
	Command []string
	// Box is the path of the program of api.BoxImage. Empty means the one beside this program.
	Box string
	// Cgroup is the parent of all build steps, for example "slipway-build". It belongs to this
	// Builder alone.
	Cgroup string
	// AppArmor is the loaded profile that confines the steps; "" for none.
	AppArmor string
	// Memory limits all steps of all builds together.
	Memory api.Bytes
	// Tasks limits the processes and threads of all steps of all builds together.
	Tasks int
	// EngineMemory limits the engine itself: a malicious Dockerfile can make it use memory without end. The files that
	// it unpacks and compresses are page cache, which the kernel reclaims.
	EngineMemory api.Bytes
	// CPUShares is the CPU weight of all builds together. Everything else on the machine has 1024 by default: apps come
	// first, and builds get what is left.
	CPUShares int
	// Time limits one build.
	Time time.Duration
	// Idle is how long the engine keeps running without a build.
	Idle time.Duration
	// Deny lists networks that build steps may not reach and upstream registries may not be in. The machine's own
	// addresses, loopback and link-local ones are always refused.
	Deny []netip.Prefix
	// Roots are the CAs of registries outside the rack; nil means the machine's.
	Roots *x509.CertPool `json:"-"`
	// Transport replaces the network when images are pulled, for the rack's registry and all others. Only tests set it.
	Transport http.RoundTripper `json:"-"`
	// Repairs is told when a damaged cache is discarded; may be nil.
	Repairs *damage.Repairs `json:"-"`
	// Source limits what an uploaded archive may unpack to.
	Source unpackLimits
	Logger *slog.Logger `json:"-"`
}

func (c *Config) setDefaults() error {
	if c.Root == "" || c.Registry.Addr == "" && c.Registry.Machine == "" || c.Cgroup == "" {
		return api.Errorf(api.CodeInvalid,
			"builder: the root directory, the registry address and the cgroup must be configured")
	}
	root, err := filepath.Abs(c.Root)
	if err != nil {
		return fmt.Errorf("builder: %w", err)
	}
	c.Root, c.Box = root, cmp.Or(c.Box, boxBeside())
	if len(root) > 80 {
		return api.Errorf(api.CodeInvalid, "builder: the path of the root directory %q is longer than 80 bytes", root)
	}
	if len(c.Command) == 0 {
		c.Command = []string{"/proc/self/exe", "builder"}
	}
	if c.Memory == 0 {
		c.Memory = MemoryDefault
	}
	if c.Tasks == 0 {
		c.Tasks = TasksDefault
	}
	if c.EngineMemory == 0 {
		c.EngineMemory = EngineMemoryDefault
	}
	if c.CPUShares == 0 {
		c.CPUShares = CPUSharesDefault
	}
	if c.Time == 0 {
		c.Time = TimeDefault
	}
	if c.Idle == 0 {
		c.Idle = IdleDefault
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// Registry is the access to the rack's registry, which is api.RackHost in image names.
type Registry struct {
	// Machine is the directory of the node's identity (api/machine): any server of its rack has the registry, and the
	// identity's certificate gives access. The other fields are for a registry without such an identity.
	Machine string `json:"machine,omitempty"`
	// Addr is its current address, host:port. It uses HTTPS.
	Addr string `json:"addr"`
	// ServerName is the name that its certificate must have; empty means the host of Addr.
	ServerName string `json:"server_name,omitempty"`
	// CA holds the certificates of its CA, in PEM; empty means the machine's CAs.
	CA []byte `json:"ca,omitempty"`
	// User and Password must allow to pull everything and to push to the app's repository.
	User     string `json:"user"`
	Password string `json:"password"`
}

// client returns a client that sends every request for api.RackHost to the registry, with the credentials. Requests
// for other hosts, such as a redirect to a bucket, go there without credentials. If dial is nil, the default is used.
func (r Registry) client(dial stepnet.DialFunc) (*http.Client, error) {
	if r.Machine != "" {
		return &http.Client{Transport: rereader{&http.Transport{
			DialContext: dial, DialTLSContext: machine.RegistryDialer(r.Machine, machine.DialFunc(dial)),
			MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second,
		}}}, nil
	}
	config := &tls.Config{ServerName: r.ServerName, MinVersion: tls.VersionTLS12}
	if len(r.CA) > 0 {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(r.CA) {
			return nil, api.Errorf(api.CodeInvalid, "builder: the registry's CA holds no certificate in PEM")
		}
	}
	t := &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     config,
		ForceAttemptHTTP2:   true,
		MaxIdleConnsPerHost: 8,
		IdleConnTimeout:     30 * time.Second,
		TLSHandshakeTimeout: 10 * time.Second,
	}
	return &http.Client{Transport: registryTransport{r, t}}, nil
}

type registryTransport struct {
	registry Registry
	next     *http.Transport
}

// RoundTrip implements http.RoundTripper.
func (t registryTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == api.RackHost {
		req = req.Clone(req.Context())
		req.URL.Host = t.registry.Addr
		req.Host = ""
		req.SetBasicAuth(t.registry.User, t.registry.Password)
	}
	resp, err := t.next.RoundTrip(req)
	if err == nil && req.URL.Host == t.registry.Addr {
		// Relative redirects and upload locations are resolved against this request.
		resp.Request = resp.Request.Clone(req.Context())
		resp.Request.URL.Host = api.RackHost
	}
	return resp, err
}

// CloseIdleConnections lets http.Client close them.
func (t registryTransport) CloseIdleConnections() { t.next.CloseIdleConnections() }

// The layout of Config.Root.

func (c *Config) engineDir() string { return filepath.Join(c.Root, "engine") }
func (c *Config) sourceDir() string { return filepath.Join(c.Root, "source") }
func (c *Config) keyDir() string    { return filepath.Join(c.Root, "contexts") }
func (c *Config) tempDir() string   { return filepath.Join(c.Root, "tmp") }
func (c *Config) socket() string    { return filepath.Join(c.Root, "builder.sock") }

// unsyncedFile is the marker of cacheGuard.
func (c *Config) unsyncedFile() string { return filepath.Join(c.Root, "unsynced") }

func (c *Config) makeDirs() error {
	// Sources of builds that a crash interrupted are useless.
	if err := os.RemoveAll(c.sourceDir()); err != nil {
		return fmt.Errorf("builder: remove old sources: %w", err)
	}
	for _, d := range []string{c.engineDir(), c.sourceDir(), c.keyDir(), c.tempDir()} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			return fmt.Errorf("builder: %w", err)
		}
	}
	return nil
}

// clearTemp removes the empty directories that a killed engine has mounted snapshots on.
func (c *Config) clearTemp() {
	left, _ := os.ReadDir(c.tempDir())
	for _, d := range left {
		_ = os.Remove(filepath.Join(c.tempDir(), d.Name())) // never what is in it
	}
}
