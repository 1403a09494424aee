package convox

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// Sources gives access to uploaded sources.
type Sources interface {
	Open(ctx context.Context, digest string) (io.ReadCloser, error)
}

// Config configures an API.
type Config struct {
	// Conn is a connection to the control API. It adds no credentials.
	Conn    grpc.ClientConnInterface
	Sources Sources
	Now     func() time.Time
	Log     *slog.Logger
}

// API is the HTTP handler.
type API struct {
	cfg  Config
	mux  *http.ServeMux
	safe http.Handler
	// failedUploads has the names of the apps that `apps import` has created and then left without a build.
	failedUploads sync.Map
}

// New returns a handler for all routes.
func New(cfg Config) *API {
	a := &API{cfg: cfg, mux: http.NewServeMux()}
	byPattern := map[string][]route{}
	for _, rt := range routes() {
		byPattern[rt.pattern()] = append(byPattern[rt.pattern()], rt)
	}
	for pattern, rows := range byPattern {
		a.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { a.answer(w, r, choose(rows, r)) })
	}
	description := sync.OnceValue(openAPI)
	a.mux.HandleFunc("GET /openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write(description())
	})
	a.mux.HandleFunc("/", a.noRoute)
	// A browser may have stored the password, and other web sites must not be able to use it.
	a.safe = http.NewCrossOriginProtection().Handler(a.mux)
	return a
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.RequestURI == "*" { // the mux would reject it without a message
		a.noRoute(w, r)
		return
	}
	a.safe.ServeHTTP(w, r)
}

// choose returns the right one of the routes with the same pattern in the mux.
func choose(rows []route, r *http.Request) *route {
	archive := strings.HasSuffix(r.URL.Path, ".tgz")
	if i := slices.IndexFunc(rows, func(rt route) bool { return rt.archive() == archive }); i >= 0 {
		return &rows[i]
	}
	return &rows[0]
}

// call is one request.
type call struct {
	context.Context //nolint:containedctx // a call is a context with what was asked for.

	w       http.ResponseWriter
	r       *http.Request
	id      string
	rack    *client.Client // with the token of the caller
	sources Sources
	now     func() time.Time
	log     *slog.Logger
	args    map[string]any
	conn    *connState
	sawApp  bool      // see connState.begin
	socket  *socket   // the websocket, once it is open
	input   io.Reader // what the client of the websocket sends
	exits   bool      // the client gets an exit status

	failedUploads *sync.Map // see API
}

// answer serves a request with its route, and sends the error if there is one.
func (a *API) answer(w http.ResponseWriter, r *http.Request, rt *route) {
	id := requestID()
	w.Header().Set("Request-Id", id)
	err := a.serve(w, r, rt, id)
	if err == nil {
		return
	}
	code := shapes.StatusOf(err)
	log := a.cfg.Log.With("request", id, "method", rt.method, "path", r.URL.Path, "status", code)
	if code == http.StatusInternalServerError {
		log.Error("request failed", "err", err)
	} else {
		log.Debug("request refused", "err", err)
	}
	if code == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="slipway"`)
	}
	http.Error(w, shapes.UserMessage(err, id), code)
}

// serve authenticates the caller and handles the request. It has not sent the error that it returns.
func (a *API) serve(w http.ResponseWriter, r *http.Request, rt *route, id string) error {
	_, secret, ok := r.BasicAuth()
	if !ok || secret == "" {
		return &shapes.StatusError{Status: http.StatusUnauthorized,
			Message: "the request carries no token; set RACK_URL to https://convox:TOKEN@HOST:PORT, with a token of: slipway rack tokens create"}
	}
	c := &call{
		Context: r.Context(), w: w, r: r, id: id, sources: a.cfg.Sources, now: a.cfg.Now, log: a.cfg.Log,
		rack: client.New(&callerConn{a.cfg.Conn, secret, rt.calls}), conn: connOf(r.Context()),
		failedUploads: &a.failedUploads,
	}
	c.sawApp = c.conn.begin(secret, api.AppName(r.PathValue("app")))
	defer c.conn.end()
	var err error
	if rt.unsupported != "" {
		err = shapes.NotImplemented("%s", rt.unsupported)
	} else {
		c.args, err = arguments(w, r, rt)
	}
	switch isSocket := rt.method == socketMethod; {
	case isSocket && strings.EqualFold(r.Header.Get("Upgrade"), "websocket"):
		if denied := a.checkToken(c, secret); denied != nil {
			return denied
		}
		return a.serveSocket(c, rt, err)
	case isSocket && err == nil:
		err = &shapes.StatusError{Status: http.StatusUpgradeRequired,
			Message: r.URL.Path + " is a websocket; ask for it with the header Upgrade: websocket"}
	case err == nil:
		err = rt.serve(c)
	}
	if err == nil || shapes.FromRack(err) {
		return err
	}
	// This error is from before any call to the rack, so the caller is not authenticated yet. Only valid callers may
	// see it.
	if denied := a.checkToken(c, secret); denied != nil {
		return denied
	}
	return err
}

// checkToken returns an error if the rack does not accept the token.
func (a *API) checkToken(ctx context.Context, secret string) error {
	_, err := client.New(&callerConn{a.cfg.Conn, secret, []string{"GetRack"}}).Rack(ctx)
	return err
}

// noRoute answers requests for which there is no route.
func (a *API) noRoute(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Request-Id", requestID())
	var methods []string
	for _, rt := range routes() {
		if method, _, _ := strings.Cut(rt.pattern(), " "); matches(rt.path, r.URL.Path) && !slices.Contains(methods, method) {
			methods = append(methods, method)
		}
	}
	if len(methods) > 0 {
		slices.Sort(methods)
		w.Header().Set("Allow", strings.Join(methods, ", "))
		http.Error(w, fmt.Sprintf("%s does not take %s, but %s", clip(r.URL.Path), clip(r.Method),
			strings.Join(methods, ", ")), http.StatusMethodNotAllowed)
		return
	}
	http.Error(w, fmt.Sprintf("there is no %s; see /openapi.json", clip(r.URL.Path)), http.StatusNotFound)
}

// matches reports whether a path matches the path of a route.
func matches(route, path string) bool {
	want, have := strings.Split(route, "/"), strings.Split(path, "/")
	for i, segment := range want {
		if strings.HasSuffix(segment, "...}") {
			return len(have) > i
		}
		if i >= len(have) || !strings.HasPrefix(segment, "{") && segment != have[i] {
			return false
		}
	}
	return len(want) == len(have)
}

// json sends a value as JSON.
func (c *call) json(v any, err error) error {
	if err != nil {
		return err
	}
	doc, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode %T: %w", v, err)
	}
	c.w.Header().Set("Content-Type", "application/json")
	c.w.Write(append(doc, '\n')) // fails only if the client has disconnected
	return nil
}

// ok sends "ok".
func (c *call) ok(err error) error {
	if err != nil {
		return err
	}
	io.WriteString(c.w, "ok\n")
	return nil
}

// stream sends bytes. After an error in the middle it aborts the connection, so that the client notices that the
// answer is incomplete.
func (c *call) stream(write func(w io.Writer) error) error {
	out := &writeTracker{w: c.w}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	err := write(out)
	if err == nil || !out.written {
		return err
	}
	panic(http.ErrAbortHandler)
}

// writeTracker remembers whether anything was written.
type writeTracker struct {
	w       io.Writer
	written bool
}

// Write implements io.Writer.
func (c *writeTracker) Write(p []byte) (int, error) {
	c.written = c.written || len(p) > 0
	return c.w.Write(p)
}

// app returns the app in the path.
func (c *call) app() api.AppName { return api.AppName(c.text("app")) }

// requestID returns a random ID for a request, which is also in the log.
func requestID() string {
	b := make([]byte, 6)
	_, _ = rand.Read(b) // never fails, as documented
	return hex.EncodeToString(b)
}
