package peers

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/e2e/bench"
	"slipway/e2e/programs"
)

// The proxies send requests for callHost to callBackend, with HTTP/2 in the clear.
const callHost, callBackend = "calls.localhost", "127.0.0.1:3001"

var (
	largePage = strings.Repeat("0123456789abcdef", 4096)
	// callMessage is a gRPC message: a flag, a length and the content.
	callMessage = string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(sitePage)))) + sitePage
)

// Workload is a kind of HTTP/2 traffic.
type Workload struct {
	Name, Says string
	host, path string
	size       int // of each response
	flags      func(s *Site, seconds int) []string
}

// Workloads are those that the proxies are compared with.
var Workloads = []Workload{
	{"small", "16 open connections with 4 requests each, responses of 1 KB", "localhost", "/", len(sitePage), steady},
	{"large", "the same with responses of 64 KB", "localhost", "/large", len(largePage), steady},
	{"page", "a new connection with 50 parallel requests every 20 ms, with a browser's headers", "localhost", "/",
		len(sitePage), pageLoads},
	{"grpc", "16 open connections with 4 unary calls each, messages of 1 KB", callHost, "/site.Pages/Get",
		len(callMessage), calls},
}

func steady(_ *Site, seconds int) []string {
	return []string{"--clients", "16", "--max-concurrent-streams", "4", "--duration", strconv.Itoa(seconds)}
}

func pageLoads(_ *Site, seconds int) []string {
	pages := seconds * 50
	return []string{"--clients", strconv.Itoa(pages), "--requests", strconv.Itoa(pages * 50),
		"--max-concurrent-streams", "50", "--rate", "1", "--rate-period", "20ms",
		"--header", "user-agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
		"--header", "accept-language: en-US,en;q=0.5", "--header", "accept-encoding: gzip, deflate, br, zstd",
		"--header", "referer: https://localhost/", "--header", "cookie: session=" + sitePage[:64],
		"--header", "sec-fetch-dest: image", "--header", "sec-fetch-mode: no-cors",
		"--header", "sec-fetch-site: same-origin"}
}

func calls(s *Site, seconds int) []string {
	return append(steady(s, seconds), "--data", filepath.Join(s.Dir(), "message"),
		"--header", "content-type: application/grpc", "--header", "te: trailers")
}

// startCallBackend writes the responses, and starts the gRPC backend.
func (s *Site) startCallBackend() {
	s.t.Helper()
	s.write("page", sitePage)
	s.write("large", largePage)
	s.write("message", callMessage)
	if err := programs.Build(s.Dir(), "slipway/e2e/peers/floor"); err != nil {
		s.t.Fatal(err)
	}
	s.startOn(loadCore, "calls", "env", routersGC, filepath.Join(s.Dir(), "floor"), callBackend, s.Dir())
	s.awaitPage("http://" + callBackend)
}

// StartFloor starts Go's HTTP/2 server in the place of a proxy. It answers by itself, and only over TLS.
func (s *Site) StartFloor() *Proxy {
	s.t.Helper()
	p := s.newProxy("floor")
	p.Version = "(Go's server, answering by itself)"
	delete(p.ports, "http")
	p.start("env", routersGC, filepath.Join(s.Dir(), "floor"), p.fill("127.0.0.1:$SECURE"), s.Dir(), s.certificate)
	return p
}

// LoadHTTP2 sends a workload with h2load over TLS. It also returns the proxy's CPU time, with that of the handshakes.
func (p *Proxy) LoadHTTP2(w Workload, seconds int) (bench.Load, time.Duration) {
	s := p.site
	s.t.Helper()
	file := s.write("h2load.log", "")
	command := slices.Concat([]string{s.tool("usr/bin/h2load"), "--log-file", file, "--connect-to",
		p.fill("127.0.0.1:$SECURE"), fmt.Sprintf("https://%s:%d%s", w.host, p.ports["https"], w.path)}, w.flags(s, seconds))
	before := p.cpuTime(p.pid)
	out, err := s.commandOn(loadCore, command...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("h2load at %s: %v\n%s", p.Name, err, out)
	}
	used := p.cpuTime(p.pid) - before
	log, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	load, err := bench.ReadH2load(string(out), string(log), w.size)
	if err != nil {
		s.t.Fatalf("%s, %s: %v", p.Name, w.Name, err)
	}
	return load, used
}
