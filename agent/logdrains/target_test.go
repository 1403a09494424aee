package logdrains

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/endpoint"
)

// some returns n lines of a process, the last one to stderr.
func some(n int) []logLine {
	log := &logSource{App: "shop", Service: "web", Process: "p1", Node: "node-1"}
	lines := make([]logLine, n)
	for i := range lines {
		lines[i] = logLine{logSource: log, Seq: uint64(i + 1), At: time.Unix(1795467600, 1000*int64(i)), Stream: "stdout", Text: fmt.Appendf(nil, "line %d", i+1)}
	}
	lines[n-1].Stream = "stderr"
	return lines
}

func open(t *testing.T, url string) target {
	t.Helper()
	target, err := newTarget(api.DrainTarget{URL: url, Headers: map[string]string{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(target.Close)
	return target
}

func TestMessagesOfSyslog(t *testing.T) {
	lines := some(2)
	head := `<30>1 2026-11-23T21:00:00.000000Z shop web p1 stdout [meta sequenceId="1"] `
	got := string(appendFrame(nil, &lines[0], &endpoint.Endpoint{Max: 8192}))
	if want := fmt.Sprintf("%d %sline 1", len(head)+6, head); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	got = string(appendFrame([]byte("before"), &lines[1], &endpoint.Endpoint{Max: 8192, Newline: true}))
	if want := `before<27>1 2026-11-23T21:00:00.000001Z shop web p1 stderr [meta sequenceId="2"] line 2` + "\n"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	lines[0].Text = []byte(strings.Repeat("é", 1000))
	got = string(appendFrame(nil, &lines[0], &endpoint.Endpoint{Max: 500}))
	length, message, _ := strings.Cut(got, " ")
	if n := len(message); length != fmt.Sprint(n) || n > 500 || n < 499 || !strings.HasSuffix(message, "é") {
		t.Errorf("a message of up to 500 bytes has %d, and says %s: …%q", n, length, message[n-3:])
	}
	lines[0].Service, lines[0].Text = api.ServiceName(strings.Repeat("s", api.NameMax)), []byte("WARN slow")
	if got := strings.Fields(string(appendMessage(nil, &lines[0], &endpoint.Endpoint{Max: 500}))); got[0] != "<28>1" || len(got[3]) != 48 {
		t.Errorf("a warning of a service with a long name: %q", got)
	}
	lines[0].Seq = sequenceMax + 1
	if got := string(appendMessage(nil, &lines[0], &endpoint.Endpoint{Max: 500})); !strings.Contains(got, `sequenceId="1"`) {
		t.Errorf("after the largest number comes %q", got[:120])
	}
}

// TestAnswersOfServices: what each service answers has the consequence that its documentation asks for.
func TestAnswersOfServices(t *testing.T) {
	const all = 3
	for _, c := range []struct {
		format, answer string
		status         int
		want           outcome
	}{
		{"json", "", 204, outcome{}},
		{"json", "", 500, outcome{Verdict: sendAgain}},
		{"json", "", 408, outcome{Verdict: sendAgain}},
		{"json", "", 302, outcome{Verdict: targetDenied}},
		{"json", "", 404, outcome{Verdict: targetDenied}},
		{"datadog", "{}", 202, outcome{}},
		{"datadog", "", 429, outcome{Verdict: sendAgain}},
		{"datadog", "", 400, outcome{Verdict: batchRefused}},
		{"datadog", "", 403, outcome{Verdict: targetDenied}},
		{"datadog", "", 413, outcome{Verdict: batchTooLarge}},
		{"loki", "", 204, outcome{}},
		{"loki", "entry too far behind", 400, outcome{Verdict: batchRefused}},
		{"loki", "entry too far behind,\nuser 'fake', total ignored: 1 out of 3 for stream: {}", 400, outcome{Verdict: batchPartly, Refused: 1}},
		{"loki", "entry too far behind,\nuser 'fake', total ignored: 1 out of 2 for stream: {}", 400, outcome{Verdict: batchRefused}},
		{"loki", "ingestion blocked", 260, outcome{Verdict: sendAgain}},
		{"loki", "", 503, outcome{Verdict: sendAgain}},
		{"otlp", `{"partialSuccess":{}}`, 200, outcome{}},
		{"otlp", `{"partialSuccess":{"rejectedLogRecords":"2","errorMessage":"no"}}`, 200, outcome{Verdict: batchPartly, Refused: 2}},
		{"otlp", "\x0a\x06\x08\x02\x12\x02no", 200, outcome{Verdict: batchPartly, Refused: 2}},
		{"otlp", "", 503, outcome{Verdict: sendAgain}},
		{"otlp", "", 500, outcome{Verdict: targetDenied}},
		{"elasticsearch", `{"errors":false,"items":[]}`, 200, outcome{}},
		{"elasticsearch", `{"errors":true,"items":[{"create":{"status":201}},{"create":{"status":429}},{"create":{"status":400}}]}`, 200, outcome{Verdict: batchPartly, Again: []int{1}, Refused: 1}},
		{"elasticsearch", `{"errors":true,"items":[{"create":{"status":201}},{"create":{"status":409}},{"create":{"status":409}}]}`, 200, outcome{}},
		{"elasticsearch", `{"errors":true,"items":[{"create":{"status":403}},{"create":{"status":404}},{"create":{"status":500}}]}`, 200, outcome{Verdict: batchPartly, Again: []int{0, 1, 2}}},
		{"elasticsearch", `{"errors":true,"items":[{"create":{"status":400,"error":{"type":"index_closed_exception"}}},{"create":{"status":400,"error":{"type":"mapper_parsing_exception"}}},` +
			`{"create":{"status":400,"error":{"type":"validation_exception"}}}]}`, 200, outcome{Verdict: batchPartly, Again: []int{0, 2}, Refused: 1}},
		{"elasticsearch", `<html>`, 200, outcome{Verdict: targetDenied}},
		{"elasticsearch", "", 503, outcome{Verdict: sendAgain}},
	} {
		var body []byte
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ = io.ReadAll(r.Body)
			w.Header().Set("Retry-After", "7")
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.answer)
		}))
		got := open(t, s.URL+"?format="+c.format).Send(t.Context(), some(all))
		s.Close()
		if (got.Problem == "") != (got.Verdict == batchAccepted) || got.Wait != 7*time.Second {
			t.Errorf("%s, %d: problem %q, wait %s", c.format, c.status, got.Problem, got.Wait)
		}
		if got.Problem, got.Wait = "", 0; fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s, %d %s: %+v, want %+v", c.format, c.status, c.answer, got, c.want)
		}
		for d := json.NewDecoder(bytes.NewReader(body)); ; {
			var doc any
			if err := d.Decode(&doc); err == io.EOF {
				break
			} else if err != nil {
				t.Fatalf("%s sends %q: %v", c.format, body, err)
			}
		}
		if n := bytes.Count(body, []byte(`"line `)); n != all {
			t.Errorf("%s sends %d lines: %s", c.format, n, body)
		}
	}
}

// TestIdentities: Elasticsearch answers that it has a line if it has another with the same ID, so no two may share one.
func TestIdentities(t *testing.T) {
	at, seen := time.Unix(1795467600, 0), map[string]bool{}
	for _, l := range []logLine{
		{logSource: &logSource{App: "shop", Service: "web", Process: "p1"}, At: at},
		{logSource: &logSource{App: "shop", Service: "web", Process: "p1", System: true}, At: at},
		{logSource: &logSource{App: rackApp, Service: "agent", Process: "node-1"}, At: at},
		{logSource: &logSource{App: rackApp, Service: "router", Process: "node-1"}, At: at},
		{logSource: &logSource{App: rackApp, Service: "router", Process: "node-1"}, At: at.Add(time.Hour)}, // installed again
		{logSource: &logSource{App: rackApp, Node: "node-1", System: true}, At: at},                        // tests
		{logSource: &logSource{App: rackApp, Node: "node-2", System: true}, At: at},
		{logSource: &logSource{App: rackApp, Node: "node-2", System: true}, At: at.Add(time.Second)},
	} {
		l.Seq = 1
		if seen[identity(&l)] {
			t.Errorf("%+v has the ID of another line, %s", l.logSource, identity(&l))
		}
		seen[identity(&l)] = true
	}
}

// TestDataStreamOfElasticsearch: lines go to the data stream in the URL, or else to one whose template is built in.
func TestDataStreamOfElasticsearch(t *testing.T) {
	for path, want := range map[string]string{
		"/_bulk": "/logs-slipway-default/_bulk", "/logs-shop/_bulk": "/logs-shop/_bulk",
	} {
		var got string
		s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = r.URL.Path }))
		open(t, s.URL+path).Send(t.Context(), some(1))
		if s.Close(); got != want {
			t.Errorf("lines for %s go to %s, want %s", path, got, want)
		}
	}
}

// TestBodies shows what each service gets.
func TestBodies(t *testing.T) {
	for format, want := range map[endpoint.Format]string{
		endpoint.JSON: `{"at":"2026-11-23T21:00:00Z","app":"shop","service":"web","process":"p1","node":"node-1","stream":"stderr","seq":1,"text":"line 1"}`,
		endpoint.Loki: `{"streams":[{"stream":{"app":"shop","node":"node-1","service":"web"},"values":[["1795467600000000000","line 1",{"process":"p1","stream":"stderr"}]]}]}`,
		endpoint.Datadog: `[{"ddsource":"slipway","ddtags":"app:shop,process:p1,stream:stderr","hostname":"node-1","message":"line 1",` +
			`"seq":1,"service":"web","status":"error","timestamp":1795467600000}]`,
		endpoint.Elasticsearch: `{"create":{"_id":"p1-out-1"}}` + "\n" + `{"@timestamp":"2026-11-23T21:00:00Z","event.sequence":1,"host.name":"node-1",` +
			`"labels":{"app":"shop","process":"p1","stream":"stderr"},"log.level":"error","message":"line 1","service.name":"web"}`,
		oldElasticsearch: `{"create":{"_id":"p1-out-1"}}` + "\n" + `{"@timestamp":"2026-11-23T21:00:00Z","host.name":"node-1",` +
			`"labels":{"app":"shop","process":"p1","stream":"stderr"},"message":"line 1","service.name":"web"}`,
		endpoint.OTLP: `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"web"}},` +
			`{"key":"service.namespace","value":{"stringValue":"shop"}},{"key":"service.instance.id","value":{"stringValue":"p1"}},` +
			`{"key":"host.name","value":{"stringValue":"node-1"}}]},"scopeLogs":[{"scope":{"name":"slipway"},"logRecords":[{` +
			`"timeUnixNano":"1795467600000000000","severityNumber":17,"severityText":"ERROR","body":{"stringValue":"line 1"},` +
			`"attributes":[{"key":"log.iostream","value":{"stringValue":"stderr"}},{"key":"seq","value":{"intValue":"1"}}]}]}]}]}`,
	} {
		var b bytes.Buffer
		if encode(&b, format, some(1)); strings.ReplaceAll(strings.TrimSpace(b.String()), ", ", ",") != want {
			t.Errorf("%s:\ngot  %s\nwant %s", format, b.String(), want)
		}
	}
}

func TestServicesThatDoNotAnswer(t *testing.T) {
	reset := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			_ = c.(*net.TCPConn).SetLinger(0)
			c.Close()
		}
	}))
	defer reset.Close()
	if o := open(t, reset.URL+"/secret").Send(t.Context(), some(1)); o.Verdict != sendAgain || strings.Contains(o.Problem, "secret") {
		t.Errorf("after a reset: %+v", o)
	}
	release := make(chan struct{})
	hangs := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer hangs.Close()
	defer close(release)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if o := open(t, hangs.URL).Send(ctx, some(1)); o.Verdict != sendAgain {
		t.Errorf("without an answer: %+v", o)
	}
}

// TestStreamsEnd: the end of a connection is noticed before the next line is written. What was written before the drain
// ends a connection arrives.
func TestStreamsEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	target := open(t, "syslog+tcp://"+l.Addr().String())
	if o := target.Send(t.Context(), some(1)); o.Verdict != batchAccepted {
		t.Fatalf("first: %+v", o)
	}
	first, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	first.Close()
	<-target.Gone()
	if o := target.Send(t.Context(), some(1)); o.Verdict != targetBroken || target.Unsettled() != 2 {
		t.Errorf("after the end: %+v, %d lines may be lost", o, target.Unsettled())
	}
	read := make(chan string, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		text, _ := io.ReadAll(c)
		read <- string(text)
	}()
	if o := target.Send(t.Context(), some(2)); o.Verdict != batchAccepted {
		t.Errorf("second: %+v", o)
	}
	target.Close()
	if n := target.Unsettled(); n != 0 {
		t.Errorf("%d lines may be lost after the receiver has read everything", n)
	}
	if text := <-read; !strings.Contains(text, "line 1") || !strings.HasSuffix(text, "line 2") {
		t.Errorf("the receiver got %q", text)
	}
}

// TestASlowReceiverHoldsUpOnlyItsOwnDrain: a batch waits for a receiver that reads almost nothing, and ends with its
// context.
func TestASlowReceiverHoldsUpOnlyItsOwnDrain(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			defer c.Close()
			_, _ = c.Read(make([]byte, 1))
			<-t.Context().Done()
		}
	}()
	target := open(t, "syslog+tcp://"+l.Addr().String()+"?max=1000000")
	lines := some(20)
	for i := range lines {
		lines[i].Text = bytes.Repeat([]byte("x"), 900_000)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if o := target.Send(ctx, lines); o.Verdict != targetBroken || ctx.Err() == nil {
		t.Errorf("18 MB to a receiver that reads a byte: %+v", o)
	}
}

func TestTLSWithAnOwnAuthority(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	address := strings.TrimPrefix(s.URL, "https://")
	roots := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	for _, url := range []string{s.URL, "syslog+tls://" + address} {
		if o := open(t, url).Send(t.Context(), some(1)); o.Verdict != sendAgain || !strings.Contains(o.Problem, "certificate") {
			t.Errorf("%s without the authority: %+v", url, o)
		}
		target, err := newTarget(api.DrainTarget{URL: url, Roots: roots})
		if err != nil {
			t.Fatal(err)
		}
		if o := target.Send(t.Context(), some(1)); o.Verdict != batchAccepted {
			t.Errorf("%s: %+v", url, o)
		}
		target.Close()
	}
}

// TestEndOfTLS: when the drain ends a connection, the receiver reads the rest, and nothing has to be sent again.
func TestEndOfTLS(t *testing.T) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", s.TLS)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	read := make(chan string, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		text, _ := io.ReadAll(c)
		read <- string(text)
	}()
	roots := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	target, err := newTarget(api.DrainTarget{URL: "syslog+tls://" + l.Addr().String(), Roots: roots})
	if err != nil {
		t.Fatal(err)
	}
	if o := target.Send(t.Context(), some(3)); o.Verdict != batchAccepted || target.Unsettled() != 3 {
		t.Fatalf("%+v, %d lines may be lost", o, target.Unsettled())
	}
	target.Close()
	if n := target.Unsettled(); n != 0 {
		t.Errorf("%d lines may be lost after the end", n)
	}
	if text := <-read; !strings.HasSuffix(text, "line 3") {
		t.Errorf("the receiver got %q", text)
	}
}

func TestDatagrams(t *testing.T) {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	target := open(t, "syslog+udp://"+c.LocalAddr().String())
	if o := target.Send(t.Context(), some(2)); o.Verdict != batchAccepted {
		t.Fatalf("%+v", o)
	}
	buf := make([]byte, 2000)
	for i := range 2 {
		if n, _, err := c.ReadFrom(buf); err != nil || !strings.HasSuffix(string(buf[:n]), fmt.Sprint("line ", i+1)) {
			t.Errorf("datagram %d is %q, %v", i+1, buf[:n], err)
		}
	}
	c.Close()
	o := target.Send(t.Context(), some(1)) // nobody hears it, which the next one notices
	for deadline := time.Now().Add(5 * time.Second); o.Verdict == batchAccepted && time.Now().Before(deadline); {
		o = target.Send(t.Context(), some(1))
	}
	if o.Verdict != targetBroken {
		t.Errorf("after the receiver is gone: %+v", o)
	}
}

// TestAppsCannotWriteToTheNode: the target in a manifest is not the node itself, under whatever name.
func TestAppsCannotWriteToTheNode(t *testing.T) {
	for address, allowed := range map[string]bool{
		"192.0.2.7:514": true, "10.0.0.7:514": true, "[2001:db8::1]:514": true, "127.0.0.1:514": false, "[::1]:514": false,
		"[::ffff:127.0.0.1]:514": false, "0.0.0.0:514": false, "[fe80::1%eth0]:514": false, "logs:514": false,
	} {
		if err := (sender{}).check(&endpoint.Endpoint{Guarded: true}, "tcp", address); (err == nil) != allowed {
			t.Errorf("%s: %v", address, err)
		}
		if err := (sender{}).check(&endpoint.Endpoint{}, "tcp", address); err != nil {
			t.Errorf("an admin may not use %s: %v", address, err)
		}
	}
}

func TestTemplate(t *testing.T) {
	l := logLine{logSource: &logSource{App: "shop", Service: "web", Process: "pabc"}, Seq: 1, At: time.Unix(0, 0), Text: []byte("a {DATE} line")}
	e := &endpoint.Endpoint{Max: 100, Newline: true, Template: "TOKEN <22>1 {DATE} {GROUP} {SERVICE} {CONTAINER} - {x} {MESSAGE}"}
	want := "TOKEN <22>1 1970-01-01T00:00:00.000000Z shop web pabc - {x} a {DATE} line\n"
	if got := string(appendFrame(nil, &l, e)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFile: a file takes lines until it is full. Then it gets a number, and the oldest one is deleted. It may be moved away.
func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sub", "apps.log")
	f := &file{endpoint: endpoint.Endpoint{Format: endpoint.File, Path: path, Max: 200, Files: 2}}
	defer f.Close()
	const line = "2026-11-23T21:00:00.000000Z shop web p1 stdout line 1\n2026-11-23T21:00:00.000001Z shop web p1 stderr line 2\n"
	for range 5 {
		if o := f.Send(t.Context(), some(2)); o.Verdict != batchAccepted {
			t.Fatal(o)
		}
	}
	has := func(name, want string) {
		t.Helper()
		if got, err := os.ReadFile(path + name); string(got) != want || err != nil && want != "" {
			t.Errorf("apps.log%s has %q, %v", name, got, err)
		}
	}
	has("", line)
	has(".1", line)
	has(".2", line)
	has(".3", "")
	if err := os.Rename(path, path+".moved"); err != nil {
		t.Fatal(err)
	}
	f.endpoint.JSON = true
	if o := f.Send(t.Context(), some(1)); o.Verdict != batchAccepted {
		t.Fatal(o)
	}
	has("", `{"at":"2026-11-23T21:00:00Z","app":"shop","service":"web","process":"p1","node":"node-1","stream":"stderr","seq":1,"text":"line 1"}`+"\n")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/dev/null", path); err != nil {
		t.Fatal(err)
	}
	if o := f.Send(t.Context(), some(1)); o.Verdict != sendAgain || o.Problem == "" {
		t.Errorf("a link is followed: %+v", o)
	}
}
