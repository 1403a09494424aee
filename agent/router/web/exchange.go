package web

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"slipway/agent/router/accesslog"
	"slipway/agent/router/clients"
)

// Exchange is one request with its response. It is the http.ResponseWriter for the response.
type Exchange struct {
	http.ResponseWriter
	options *Options
	request *http.Request
	id      string // of the request; "" if it needs none
	begun   bool   // the head of the response was sent
	sent    int64  // bytes of the body
	user    string // who has logged in
	unknown bool   // the client must log in
	retry   int    // seconds until the client may try again; 0 says nothing
	client  clients.Info
	// vouched are the headers that forward auth has set for the process, and cookies those for the client.
	vouched http.Header
	cookies []string
}

// Begin begins the exchange of a request.
func (o *Options) Begin(w http.ResponseWriter, r *http.Request, client clients.Info) *Exchange {
	e := &Exchange{ResponseWriter: w, options: o, request: r, client: client}
	if o.spec.RequestID {
		e.id = requestID(r.Header[idHeader], client.Proxied)
	}
	return e
}

// Identify sets the ID of the request in the headers for the process, or for the client.
func (e *Exchange) Identify(h http.Header) {
	if e == nil || e.id == "" {
		return
	}
	for name := range h { // many frameworks treat dashes and underscores as the same
		if len(name) == len(idHeader) && strings.EqualFold(strings.ReplaceAll(name, "_", "-"), idHeader) {
			delete(h, name)
		}
	}
	h[idHeader] = []string{e.id}
}

// Unwrap returns the writer of the connection, for http.ResponseController.
func (e *Exchange) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// WriteHeader sends the head of the response.
func (e *Exchange) WriteHeader(status int) {
	e.Finish(status)
	e.ResponseWriter.WriteHeader(status)
}

// Finish adds the headers of the service to a final response, once.
func (e *Exchange) Finish(status int) {
	if e == nil || status < http.StatusOK || e.begun {
		return
	}
	e.begun = true
	e.Identify(e.Header())
	e.setHeaders(e.Header())
	if e.unknown {
		e.Header()["Www-Authenticate"] = []string{`Basic realm="` + string(e.options.key.App) + `", charset="UTF-8"`}
	}
	if e.retry > 0 {
		e.Header()["Retry-After"] = []string{strconv.Itoa(e.retry)}
	}
}

// Write sends a part of the body.
func (e *Exchange) Write(p []byte) (int, error) {
	if !e.begun {
		e.WriteHeader(http.StatusOK)
	}
	n, err := e.ResponseWriter.Write(p)
	e.sent += int64(n)
	return n, err
}

// Compress decides whether the response is compressed, and changes its headers to match. It returns the writer for the
// body, or nil if that stays as it is.
func (e *Exchange) Compress(status int, h http.Header) *Compressor {
	if e == nil || !e.options.spec.Compress {
		return nil
	}
	coding := decideCompression(e.request, status, h)
	if coding == "" || e.request.Method == http.MethodHead {
		return nil
	}
	return newCompressor(e, coding)
}

// End ends the exchange. The entry says what only the router knows.
func (e *Exchange) End(entry accesslog.Entry) {
	if e.options.log == nil {
		return
	}
	entry.Took, entry.Sent, entry.ID, entry.User = time.Since(entry.At), e.sent, e.id, e.user
	e.options.log.Write(entry.At, entry.Format(e.options.spec.Log, e.request))
}
