package router

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"

	"slipway/agent/router/http1"
	"slipway/agent/router/web"
	"slipway/api"
)

const (
	// refusalMax is the largest page with which forward auth can refuse a request.
	refusalMax = 1 << 20
	// verifyingHeader marks the requests of routers to forward auth, so that two services cannot ask each other forever.
	verifyingHeader = "Slipway-Verifying"
)

// verify lets forward auth decide about the request, unless its path is open. It returns false if the client has got
// its answer. Whatever fails, the request does not pass.
func (f *proxyRequest) verify(host string, open bool) bool {
	spec := f.route.Web.ForwardAuth()
	if spec == nil {
		return true
	}
	defer f.web.Unforge(f.r.Header)
	if open {
		return true
	}
	if _, ok := web.Loose(web.PathOf(http1.Target(f.r))); !ok { // its rules may be about paths too
		f.refuse(http.StatusBadRequest, ambiguousPath)
		return false
	}
	if f.r.Header[verifyingHeader] != nil {
		f.refuse(http.StatusLoopDetected, "forward auth leads to a service that has forward auth itself")
		return false
	}
	ctx, cancel := context.WithTimeout(f.r.Context(), spec.Timeout)
	defer cancel()
	answer, body, err := f.ask(ctx, host, spec)
	switch {
	case err != nil && f.r.Context().Err() != nil:
		f.status = statusClientGone
		panic(http.ErrAbortHandler) // a plain return would send a 200
	case err != nil:
		f.refuse(http.StatusServiceUnavailable, "your login cannot be checked now")
		f.router.failures.note(f.route.Key, f.status, fmt.Errorf("forward auth: %w", err))
	case answer.StatusCode < http.StatusMultipleChoices:
		f.web.Verified(answer.Header)
		return true
	default:
		f.passRefusal(answer, body)
	}
	return false
}

// ask returns the decision of forward auth, and its body.
func (f *proxyRequest) ask(ctx context.Context, host string, spec *api.ForwardAuth) (*http.Response, []byte, error) {
	question, err := http.NewRequestWithContext(ctx, http.MethodGet, spec.URL, nil)
	if err != nil {
		return nil, nil, err
	}
	question.Header = f.describe(host)
	answer, err := f.router.verifiers.send(question, f.route)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode < http.StatusOK || answer.StatusCode >= http.StatusInternalServerError {
		return nil, nil, errors.New("it answers with status " + answer.Status)
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, refusalMax+1))
	if len(body) > refusalMax {
		err = fmt.Errorf("its answer is larger than %s", api.Bytes(refusalMax))
	}
	return answer, body, err
}

// describe returns the headers that tell forward auth about the request: those of the client, and what the router
// knows, under the names that Traefik and Caddy use and under those that are usual with nginx.
func (f *proxyRequest) describe(host string) http.Header {
	h := f.r.Header.Clone()
	http1.DropListed(h)
	f.web.Unforge(h)
	for name := range h {
		folded := strings.ToLower(strings.ReplaceAll(name, "_", "-"))
		if strings.HasPrefix(folded, "x-original-") || strings.HasPrefix(folded, "if-") {
			delete(h, name)
		}
	}
	for _, name := range []string{"Authorization", "Cookie"} { // it may both read and replace these
		if values := f.r.Header[name]; values != nil {
			h[name] = values
		}
	}
	client, target := f.client, http1.Target(f.r)
	client.Host, client.Prefix = host, ""
	if strings.Contains(f.r.Host, ":") {
		client.Host = net.JoinHostPort(host, client.Port)
	}
	http1.SetForwarded(h, client)
	for _, name := range []string{"Te", "Trailer", "Range"} {
		delete(h, name)
	}
	f.web.Identify(h)
	h.Set("X-Forwarded-Method", f.r.Method)
	h.Set("X-Forwarded-Uri", target)
	h.Set("X-Original-Method", f.r.Method)
	h.Set("X-Original-Url", client.Proto+"://"+client.Host+target)
	h.Set(verifyingHeader, "1")
	return h
}

// passRefusal gives the client the answer of forward auth, such as a redirect to its login page.
func (f *proxyRequest) passRefusal(answer *http.Response, body []byte) {
	http1.DropListed(answer.Header)
	for _, name := range []string{"Connection", "Content-Length", "Keep-Alive", "Trailer", "Upgrade"} {
		delete(answer.Header, name)
	}
	maps.Copy(f.w.Header(), answer.Header)
	f.status = answer.StatusCode
	f.w.WriteHeader(f.status)
	_, _ = f.w.Write(body)
}
