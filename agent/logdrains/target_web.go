package logdrains

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/klauspost/compress/gzip"

	"slipway/api"
	"slipway/api/endpoint"
)

const (
	// requestMax limits a request with its answer.
	requestMax = 30 * time.Second
	// answerMax is how much of an answer is read, in bytes. That of Elasticsearch grows with the batch.
	answerMax = 8 << 20
	// shownMax is how much of an answer a problem shows, in bytes.
	shownMax = 200
)

// web is a service that takes lines over HTTP.
type web struct {
	endpoint endpoint.Endpoint
	headers  map[string]string
	client   *http.Client
	// encodings are those that the target may want. Once it has accepted one, there is no other.
	encodings    []encoding
	body, packed bytes.Buffer
	packer       *gzip.Writer
}

// defaultStream is the data stream for lines in Elasticsearch if the URL names none. Its template is built in.
const defaultStream = "logs-slipway-default"

func newWeb(e endpoint.Endpoint, t api.DrainTarget, trust *tls.Config) *web {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = trust
	if u, err := url.Parse(e.URL); err == nil && e.Format == endpoint.Elasticsearch && u.Path == "/_bulk" {
		e.URL = u.JoinPath("..", defaultStream, "_bulk").String()
	}
	return &web{endpoint: e, headers: t.Headers, encodings: encodingsOf(e.Format, t), client: &http.Client{
		Timeout: requestMax, Transport: transport,
		// Another address gets neither the lines nor the passwords.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Send sends the lines in one request.
func (w *web) Send(ctx context.Context, lines []logLine) outcome {
	o := w.post(ctx, lines)
	if o.Verdict == targetDenied && len(lines) == 1 && lines[0].Process != "" {
		return w.isolate(ctx, lines, o)
	}
	return o
}

// isolate finds out whether the target denies everything or only this line, as a firewall does that dislikes its text.
// Such a line would hold up all others for ever. It is refused only if the target takes a harmless line twice, and then
// denies this one twice: one of several servers behind a load balancer may be broken, or the trouble may just have
// ended.
func (w *web) isolate(ctx context.Context, line []logLine, denied outcome) outcome {
	l := &line[0]
	harmless := []logLine{{
		logSource: &logSource{App: l.App, Node: l.Node, System: true}, Seq: 1, At: time.Now(), Stream: "system",
		Text: fmt.Appendf(nil, "test of the log drain, because the target did not accept log line %d of process %s", l.Seq, l.Process),
	}}
	for range 2 {
		if w.post(ctx, harmless).Verdict != batchAccepted {
			return denied
		}
	}
	for range 2 {
		if o := w.post(ctx, line); o.Verdict != targetDenied {
			return o
		}
	}
	return outcome{Verdict: batchRefused, Problem: denied.Problem + "; it accepts other log lines"}
}

// post sends lines in the first encoding that the target can read. If it refuses all, the first answer counts, unless
// another one lets the lines wait.
func (w *web) post(ctx context.Context, lines []logLine) (first outcome) {
	for i := range w.encodings {
		o, status := w.postAs(ctx, &w.encodings[i], lines)
		if o.Verdict == batchAccepted || o.Verdict == batchPartly {
			w.encodings = w.encodings[i : i+1]
			return o
		}
		if !unreadable(status) {
			return o
		}
		if i == 0 {
			first = o
		}
	}
	return first
}

// request returns the request with some lines.
func (w *web) request(ctx context.Context, as encoding, lines []logLine) (*http.Request, error) {
	w.body.Reset()
	kind, body := encode(&w.body, as.format, lines), &w.body
	if as.gzip {
		if w.packer == nil {
			w.packer, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
		}
		body = &w.packed
		body.Reset()
		w.packer.Reset(body)
		_, _ = w.packer.Write(w.body.Bytes()) // a buffer cannot fail
		_ = w.packer.Close()
	}
	// A copy: after an early answer, the transport may still read the body when the next one is written.
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.endpoint.URL, bytes.NewReader(bytes.Clone(body.Bytes())))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", kind)
	r.Header.Set("User-Agent", "slipway")
	for name, value := range w.headers {
		r.Header.Set(name, value)
	}
	r.Header.Del("Content-Encoding")
	if as.gzip {
		r.Header.Set("Content-Encoding", "gzip")
	}
	return r, nil
}

// postAs makes one request. The status is 0 if there is no answer.
func (w *web) postAs(ctx context.Context, as *encoding, lines []logLine) (o outcome, status int) {
	r, err := w.request(ctx, *as, lines)
	if err != nil {
		return outcome{Verdict: sendAgain, Problem: "the URL is not valid"}, 0
	}
	res, err := w.client.Do(r)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // without the URL, which may be secret
		}
		return outcome{Verdict: sendAgain, Problem: fmt.Sprintf("no answer from %s: %v", r.URL.Host, err)}, 0
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, answerMax))
	if err != nil && res.StatusCode/100 == 2 && w.endpoint.Format == endpoint.Elasticsearch {
		return outcome{Verdict: sendAgain, Problem: fmt.Sprintf("the answer of %s broke off: %v", r.URL.Host, err)}, 0
	}
	if as.format == endpoint.Loki && refusesMetadata(res.StatusCode, text) {
		as.format = oldLoki
		return w.postAs(ctx, as, lines)
	}
	o = judge(w.endpoint.Format, res.StatusCode, text, len(lines))
	o.Wait = retryAfter(res.Header.Get("Retry-After"), time.Now())
	if o.Verdict != batchAccepted && o.Problem == "" {
		o.Problem = strings.TrimSpace(fmt.Sprintf("%s answers %s: %s", r.URL.Host, res.Status, excerpt(text)))
	}
	return o, res.StatusCode
}

// Gone returns nil: each request finds out by itself.
func (w *web) Gone() <-chan struct{} { return nil }

// Unsettled returns 0: each answer tells what has arrived.
func (w *web) Unsettled() int { return 0 }

// Close closes idle connections.
func (w *web) Close() { w.client.CloseIdleConnections() }

// judge returns the verdict of an answer.
func judge(f endpoint.Format, status int, body []byte, lines int) outcome {
	switch {
	case status == lokiBlocked && f == endpoint.Loki:
		return outcome{Verdict: sendAgain}
	case status == http.StatusBadRequest && f == endpoint.Loki:
		return judgeIgnored(body, lines)
	case status/100 == 2 && f == endpoint.Elasticsearch:
		return judgeBulk(body, lines)
	case status/100 == 2 && f == endpoint.OTLP:
		return judgePartial(body, lines)
	case status/100 == 2:
		return outcome{}
	case status == http.StatusRequestEntityTooLarge:
		return outcome{Verdict: batchTooLarge}
	case repeatable(f, status):
		return outcome{Verdict: sendAgain}
	case status == http.StatusBadRequest || status == http.StatusUnprocessableEntity:
		return outcome{Verdict: batchRefused}
	}
	return outcome{Verdict: targetDenied} // a wrong address or password, a redirect
}

// repeatable reports whether the same request may be sent again after an answer. The services say so in their
// documentation.
func repeatable(f endpoint.Format, status int) bool {
	switch f {
	case endpoint.OTLP:
		return status == http.StatusTooManyRequests || status == http.StatusBadGateway ||
			status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
	case endpoint.Loki, endpoint.Elasticsearch:
		return status == http.StatusTooManyRequests || status/100 == 5
	}
	return status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status/100 == 5
}

// retryAfter reads the header Retry-After: seconds, or a date.
func retryAfter(text string, now time.Time) time.Duration {
	if n, err := strconv.Atoi(text); err == nil {
		return time.Duration(max(n, 0)) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(at.Sub(now), 0)
	}
	return 0
}

// excerpt returns the start of an answer, on one line.
func excerpt(text []byte) string {
	blank := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) } // protobuf has those among its texts
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(string(cut(text, shownMax)), ""), blank), " ")
}
