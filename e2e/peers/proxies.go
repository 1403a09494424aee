package peers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/bench"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/internal/isolation"
)

// The proxies share one core, and only one of them has work at a time. The load and the backend share the other.
const proxyCore, loadCore = "0", "1"

// siteBackend is where the backend of a Site listens. The host has a network of its own, so no port is taken.
const siteBackend = "127.0.0.1:3000"

// sitePage is the response to each request.
var sitePage = strings.Repeat("0123456789", 100)

// Site is a backend, and the proxies in front of it. All of them do the same work: they choose the backend by the host
// name, keep their connections to it open, tell it the client's address and scheme, and log no requests. They have
// one certificate, with ECDSA on P-256, and speak TLS 1.3 with AES-128.
type Site struct {
	*Machine
	certificate string // the file, which also has the key
	port        int    // the last one that a proxy got
}

// Proxy is a proxy of a Site.
type Proxy struct {
	Name, Version string
	site          *Site
	ports         map[string]int // by scheme
	pid           int
}

// StartSite starts the backend. It is nginx, which needs less time for a request than any proxy.
func (m *Machine) StartSite() *Site {
	m.t.Helper()
	s := &Site{Machine: m, port: 8000}
	s.certificate = m.write("site.pem", s.selfSigned())
	s.startCallBackend()
	s.startOn(loadCore, "backend", s.nginx("backend", fmt.Sprintf(`server {
  listen %s;
  location / { return 200 %s; }
  location = /large { root %s; sendfile on; open_file_cache max=1; }
}`, siteBackend, sitePage, s.Dir()))...)
	s.awaitPage("http://" + siteBackend)
	return s
}

// StartRouter starts the router of a program slipwayd, as the agent of an open rack does.
func (s *Site) StartRouter(slipwayd string) *Proxy {
	s.t.Helper()
	p := s.newProxy("slipway")
	own := func(name string) string { return fmt.Sprint(name, p.ports["http"]) }
	table := api.RouteTable{Version: 1, Routes: []api.Route{{
		Key: api.ServiceKey{App: "site", Service: "web"}, Hosts: []string{"localhost"}, Scheme: api.SchemeHTTP,
		Timeout: time.Minute, Targets: []api.Target{{Process: "web-1", Addr: siteBackend}},
	}, {
		Key: api.ServiceKey{App: "site", Service: "calls"}, Hosts: []string{callHost}, Scheme: api.SchemeGRPC,
		Timeout: time.Minute, Targets: []api.Target{{Process: "calls-1", Addr: callBackend}},
	}}}
	open := isolation.Table{Network: netip.MustParsePrefix("10.88.0.0/16"), SubnetBits: 24}
	p.start(slipwayd, "router", "--socket", filepath.Join(s.Dir(), own("socket")),
		"--state", s.writeJSON(own("routes"), table), "--isolation", s.writeJSON(own("isolation"), open),
		"--certificates", filepath.Dir(s.certificate), "--key", s.write(own("key"), rand.Text()),
		"--http", strconv.Itoa(p.ports["http"]), "--https", strconv.Itoa(p.ports["https"]))
	return p
}

// StartHAProxy starts HAProxy, with one thread.
func (s *Site) StartHAProxy() *Proxy {
	s.t.Helper()
	p, program := s.newProxy("haproxy"), s.tool("usr/sbin/haproxy")
	p.Version = s.version(program, "-v")
	p.start(program, "-db", "-f", s.write("haproxy.cfg", p.fill(`global
  nbthread 1
  maxconn 1024
  ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
frontend site
  bind 127.0.0.1:$PLAIN
  bind 127.0.0.1:$SECURE ssl crt $CERTIFICATE alpn h2,http/1.1
  option forwardfor
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
  use_backend web if { req.hdr(host),field(1,:) -i localhost }
  use_backend calls if { req.hdr(host),field(1,:) -i calls.localhost }
backend calls
  http-reuse always
  server one $CALLS proto h2
backend web
  http-reuse safe
  server one $BACKEND
`)))
	return p
}

// StartNginx starts nginx, with one worker.
func (s *Site) StartNginx() *Proxy {
	s.t.Helper()
	p := s.newProxy("nginx")
	command := s.nginx("nginx", p.fill(`upstream web { server $BACKEND; keepalive 256; keepalive_requests 1000000000; }
server {
  listen 127.0.0.1:$PLAIN;
  listen 127.0.0.1:$SECURE ssl http2;
  server_name localhost calls.localhost;
  ssl_certificate $CERTIFICATE;
  ssl_certificate_key $CERTIFICATE;
  ssl_protocols TLSv1.2 TLSv1.3;
  ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
  location / {
    proxy_pass http://web;
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_set_header Host $host;
    proxy_set_header X-Forwarded-For $remote_addr;
    proxy_set_header X-Forwarded-Proto $scheme;
  }
  location /site.Pages/ {
    grpc_pass grpc://calls;
    grpc_set_header X-Forwarded-For $remote_addr;
    grpc_set_header X-Forwarded-Proto $scheme;
  }
}
upstream calls { server $CALLS; keepalive 256; keepalive_requests 1000000000; }`))
	p.Version = s.version(command[0], "-v")
	p.start(command...)
	return p
}

// nginx returns the command for an nginx with a part of its configuration. It does not close a connection after 1,000
// requests, as it would by default.
func (s *Site) nginx(name, servers string) []string {
	config := fmt.Sprintf(`daemon off; user root; worker_processes 1; pid %s.pid;
events { worker_connections 1024; }
http {
client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
access_log off; keepalive_requests 1000000000;
%s
}`, name, servers)
	return []string{s.tool("usr/sbin/nginx"), "-e", "stderr", "-p", s.Dir(), "-c", s.write(name+".conf", config)}
}

// routersGC lets a peer that is written in Go collect garbage as seldom as the router does.
const routersGC = "GOGC=400"

// StartCaddy starts Caddy.
func (s *Site) StartCaddy() *Proxy {
	s.t.Helper()
	p, program := s.newProxy("caddy"), s.tool("usr/bin/caddy")
	p.Version = s.version(program, "version")
	p.start("env", routersGC, program, "run", "--adapter", "caddyfile", "--config", s.write("Caddyfile", p.fill(`{
	admin off
	auto_https off
	ocsp_stapling off
	default_bind 127.0.0.1
	servers {
		protocols h1 h2
	}
}
(web) {
	reverse_proxy $BACKEND {
		transport http {
			keepalive_idle_conns_per_host 256
			compression off
		}
	}
}
http://localhost:$PLAIN {
	import web
}
https://localhost:$SECURE {
	tls $CERTIFICATE $CERTIFICATE
	import web
}
https://calls.localhost:$SECURE {
	tls $CERTIFICATE $CERTIFICATE
	reverse_proxy h2c://$CALLS
}
`)))
	return p
}

// StartTraefik starts Traefik, without its experimental fast proxy.
func (s *Site) StartTraefik() *Proxy {
	s.t.Helper()
	p, program := s.newProxy("traefik"), need.Conda(s.t, "traefik=3.7.1")+"/bin/traefik"
	p.Version = s.version(program, "version")
	routes := s.write("routes.yml", p.fill(`http:
  routers:
    plain: {entryPoints: [plain], rule: 'Host("localhost")', service: web}
    secure: {entryPoints: [secure], rule: 'Host("localhost")', service: web, tls: {}}
    calls: {entryPoints: [secure], rule: 'Host("calls.localhost")', service: calls, tls: {}}
  services:
    calls: {loadBalancer: {servers: [{url: "h2c://$CALLS"}]}}
    web: {loadBalancer: {servers: [{url: "http://$BACKEND"}]}}
tls:
  certificates: [{certFile: $CERTIFICATE, keyFile: $CERTIFICATE}]
`))
	p.start("env", routersGC, program, "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false",
		"--providers.file.filename="+routes, "--providers.file.watch=false", "--serversTransport.maxIdleConnsPerHost=256",
		p.fill("--entryPoints.plain.address=127.0.0.1:$PLAIN"), p.fill("--entryPoints.secure.address=127.0.0.1:$SECURE"))
	return p
}

func (s *Site) newProxy(name string) *Proxy {
	s.port += 2
	return &Proxy{Name: name, site: s, ports: map[string]int{"http": s.port - 1, "https": s.port}}
}

// fill puts the ports, the backend and the certificate into a configuration.
func (p *Proxy) fill(config string) string {
	return strings.NewReplacer("$PLAIN", strconv.Itoa(p.ports["http"]), "$SECURE", strconv.Itoa(p.ports["https"]),
		"$BACKEND", siteBackend, "$CALLS", callBackend, "$CERTIFICATE", p.site.certificate).Replace(config)
}

func (p *Proxy) url(scheme string) string {
	return fmt.Sprintf("%s://localhost:%d/", scheme, p.ports[scheme])
}

// start runs the proxy, and waits until it serves the page with each of its schemes.
func (p *Proxy) start(command ...string) {
	p.site.t.Helper()
	p.pid = p.site.startOn(proxyCore, fmt.Sprint(p.Name, p.ports["https"]), command...)
	for scheme := range p.ports {
		p.site.awaitPage(p.url(scheme))
	}
}

// Load sends requests with wrk over 64 connections, for whole seconds. With TLS, it opens them in a second before
// that. It also returns the proxy's CPU time, which includes the handshakes.
func (p *Proxy) Load(scheme string, seconds int) (bench.Load, time.Duration) {
	s := p.site
	s.t.Helper()
	command := []string{s.tool("usr/bin/wrk"), "--threads", "1", "--connections", "64", "--latency", "--timeout", "10"}
	opening := 0
	if scheme == "https" {
		command, opening = append(command, "--script", bench.OpenFirst(s.t)), 1
	}
	before := p.cpuTime(p.pid)
	out, err := s.commandOn(loadCore, append(command, "--duration", strconv.Itoa(opening+seconds), p.url(scheme))...).
		CombinedOutput()
	if err != nil {
		s.t.Fatalf("wrk at %s: %v\n%s", p.Name, err, out)
	}
	load, err := bench.ReadWrk(string(out))
	if err != nil {
		s.t.Fatalf("%s: %v", p.Name, err)
	}
	load.Rate = float64(load.Requests) / (float64(load.Requests)/load.Rate - float64(opening))
	return load, p.cpuTime(p.pid) - before
}

// cpuTime returns what a process and its children have used (proc(5), fields 14 and 15 of stat).
func (p *Proxy) cpuTime(pid int) (used time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		p.site.t.Fatalf("%s has ended: %v", p.Name, err)
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	for _, field := range strings.Fields(rest)[11:13] {
		ticks, _ := strconv.Atoi(field)
		used += time.Duration(ticks) * 10 * time.Millisecond
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	if err != nil {
		p.site.t.Fatal(err)
	}
	for field := range strings.FieldsSeq(string(children)) {
		child, _ := strconv.Atoi(field)
		used += p.cpuTime(child)
	}
	return used
}

func (s *Site) tool(path string) string {
	return filepath.Join(need.Unpacked(s.t, "caddy", "haproxy", "nghttp2-client", "nginx", "wrk"), path)
}

// commandOn returns a command that runs on one core, with the libraries that were unpacked.
func (s *Site) commandOn(core string, command ...string) *hosts.Cmd {
	cmd := s.Command(s.t.Context(), "taskset", append([]string{"--cpu-list", core}, command...)...)
	libraries, _ := filepath.Glob(s.tool("usr/lib/*-linux-gnu"))
	cmd.Env = append([]string{"LD_LIBRARY_PATH=" + strings.Join(append(libraries, s.tool("usr/lib")), ":")}, s.env...)
	return cmd
}

// startOn starts a daemon on one core, and returns its pid.
func (s *Site) startOn(core, name string, command ...string) int {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.Dir(), name+".log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd := s.commandOn(core, command...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if text, _ := os.ReadFile(log.Name()); s.t.Failed() {
			s.t.Logf("%s:\n%s", name, text[max(0, len(text)-1000):])
		}
	})
	return cmd.Process.Pid
}

// awaitPage waits until a URL has the page of the backend.
func (s *Site) awaitPage(url string) {
	s.t.Helper()
	await.For(s.t, "the page at "+url, time.Minute, func() (string, bool) {
		out, err := s.commandOn(loadCore, "curl", "--silent", "--show-error", "--max-time", "10",
			"--cacert", s.certificate, url).CombinedOutput()
		return string(out), err == nil && string(out) == sitePage
	})
}

var proxyVersion = regexp.MustCompile(`\d+\.\d+\.\d+`)

// version returns the version that a command prints.
func (s *Site) version(command ...string) string {
	s.t.Helper()
	out, err := s.commandOn(loadCore, command...).CombinedOutput()
	version := proxyVersion.Find(out)
	if err != nil || version == nil {
		s.t.Fatalf("%s prints no version: %v\n%s", command[0], err, out)
	}
	return string(version)
}

func (s *Site) writeJSON(name string, value any) string {
	s.t.Helper()
	doc, err := json.Marshal(value)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.write(name, string(doc))
}

// selfSigned returns a certificate for localhost with its key, in PEM.
func (s *Site) selfSigned() string {
	s.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		s.t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(1, 0, 0), DNSNames: []string{"localhost", callHost}}
	c.Subject.CommonName = "localhost"
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		s.t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
}
