package console

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/client"
	"slipway/source/uploads"
)

// Path is where the console is below the root of a server.
const Path = "/console/"

// SchemaPath is where everybody can get the JSON Schema of the manifest: also at the published console.
const SchemaPath = Path + "schema.json"

// Config configures a Console.
type Config struct {
	// Conn is a connection to the control API. It adds no credentials.
	Conn grpc.ClientConnInterface
	Now  func() time.Time
	Log  *slog.Logger
	// Uploads is a directory for the sources that browsers send, which New empties; "" uses that of the system
	// for temporary files.
	Uploads string
	// Manual has the pages of the manual, in Markdown; nil for none.
	Manual fs.FS
}

// Console is the HTTP handler for everything below Path.
type Console struct {
	cfg     Config
	assets  *assets
	pages   func() *template.Template // parsed for the first visitor
	mux     *http.ServeMux
	safe    http.Handler
	streams chan struct{} // has an element for each open stream
	uploads chan struct{} // and this one for each upload
	sent    sentForms
	hurry   time.Duration // see hurryMax
}

//go:embed files
var embedded embed.FS

// New returns a Console.
func New(cfg Config) *Console {
	files, err := fs.Sub(embedded, "files")
	if err != nil {
		panic(err) // the name is a constant
	}
	if err := os.RemoveAll(cfg.Uploads); err != nil {
		cfg.Log.Warn("old uploads not removed", "err", err)
	}
	return open(cfg, files)
}

// open returns a Console with the given templates and assets.
func open(cfg Config, files fs.FS) *Console {
	c := &Console{cfg: cfg, assets: openAssets(files), mux: http.NewServeMux(), streams: make(chan struct{}, streamsMax),
		uploads: make(chan struct{}, uploads.ConcurrentMax), hurry: hurryMax, sent: sentForms{all: map[string]func() try{}}}
	c.pages = sync.OnceValue(func() *template.Template {
		return template.Must(template.New("").Funcs(c.functions()).ParseFS(files, "*.html"))
	})
	for path, show := range views() {
		c.mux.HandleFunc("GET "+Path+path, func(w http.ResponseWriter, r *http.Request) { c.show(w, r, show) })
	}
	for path, send := range downloads() {
		c.mux.HandleFunc("GET "+Path+path, func(w http.ResponseWriter, r *http.Request) { c.download(w, r, send) })
	}
	for path, a := range actions() {
		c.mux.HandleFunc("GET "+Path+path, func(w http.ResponseWriter, r *http.Request) { c.ask(w, r, a) })
		c.mux.HandleFunc("POST "+Path+path, func(w http.ResponseWriter, r *http.Request) { c.act(w, r, a) })
	}
	c.mux.HandleFunc("GET "+Path+"apps/{app}/processes/{process}/terminal", c.terminal)
	c.mux.Handle("GET "+Path+"assets/{version}/{name}", c.assets)
	c.mux.HandleFunc("GET "+Path+"sign-in", func(w http.ResponseWriter, r *http.Request) {
		c.askToSignIn(w, r, http.StatusOK, "")
	})
	c.mux.HandleFunc("POST "+Path+"sign-in", c.signIn)
	c.mux.HandleFunc("POST "+Path+"sign-out", c.signOut)
	c.routeLogins()
	c.safe = http.NewCrossOriginProtection().Handler(c.mux)
	return c
}

// policy allows a page nothing but what comes from this server, and no scripts or styles inside the page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; " +
	"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	c.safe.ServeHTTP(w, r)
}

// call is one request of a browser that has signed in.
type call struct {
	context.Context //nolint:containedctx // a call is a context with what was asked for.

	r    *http.Request
	rack *client.Client // with the pass of the browser
	who  api.Token
	now  time.Time
	conn *callerConn

	seen   seen
	slow   slowAnswer
	hurry  time.Duration
	waited time.Duration // for slow answers, which costs no processor
	upload *upload       // of a form with files
	manual fs.FS
	role   string // of the caller: for the app in the path, or else the highest

	slowTraffic slowAnswer // for the app's header
	slowBuild   slowAnswer // for the build log on a deployment's page
}

// seen has what several parts of one version of a page need.
type seen struct {
	rack  *api.RackInfo
	apps  []api.AppInfo
	wrong *wrong // of all apps
}

// begin finds out who has sent a request. The error has the code denied if the browser has no valid pass.
func (c *Console) begin(r *http.Request) (*call, error) {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return nil, api.Errorf(api.CodeDenied, "you are not signed in")
	}
	l := &call{Context: r.Context(), r: r, now: c.cfg.Now(), hurry: c.hurry, manual: c.cfg.Manual,
		conn: &callerConn{conn: c.cfg.Conn, secret: cookie.Value}}
	l.rack = client.New(l.conn)
	l.who, err = l.rack.Caller(l)
	l.role = l.who.Role
	if err == nil && len(l.who.Also) > 0 && l.app() != "" {
		app, _ := l.rack.App(l, l.app()) // the page says why there is none
		l.role = app.Role
	}
	return l, err
}

// app returns the app in the path.
func (l *call) app() api.AppName { return api.AppName(l.r.PathValue("app")) }

// query returns a parameter of the address.
func (l *call) query(name string) string {
	return strings.TrimSpace(l.r.URL.Query().Get(name))
}

// has reports whether the caller has at least a role.
func (l *call) has(role string) bool { return api.RoleRank(l.role) >= api.RoleRank(role) }

// deploys reports whether the caller may change the app in the path, or without one any app.
func (l *call) deploys() bool { return l.has(api.RoleDeployer) }

// admin reports whether the caller may change the rack.
func (l *call) admin() bool { return l.who.Role == api.RoleAdmin }

// appPath returns the address of a page of an app; "" is its first one.
func appPath(app api.AppName, page string) string {
	return strings.TrimSuffix(Path+"apps/"+url.PathEscape(string(app))+"/"+page, "/")
}

// at returns the address of a page of the app in the path.
func (l *call) at(page string) string { return appPath(l.app(), page) }

// title returns the title of a page of the app in the path.
func (l *call) title(page string) string { return page + " – " + string(l.app()) }

// command returns a command of the CLI for the app in the path.
func (l *call) command(format string, args ...any) string {
	return fmt.Sprintf("slipway %s -a %s", fmt.Sprintf(format, args...), l.app())
}

// firstError returns the first error that is not nil.
func firstError(errs ...error) error { return cmp.Or(errs...) }

// show answers with a page, or with a stream of its changes.
func (c *Console) show(w http.ResponseWriter, r *http.Request, v view) {
	l, err := c.begin(r)
	stream := strings.Contains(r.Header.Get("Accept"), "text/event-stream")
	switch {
	case err != nil && stream: // an EventSource does not try again after an error
		http.Error(w, err.Error(), http.StatusUnauthorized)
	case err != nil:
		c.refuse(w, r, err)
	case stream:
		c.follow(w, l, v)
	default:
		p, err := v(l)
		if err != nil {
			c.fail(w, l, err)
			return
		}
		c.write(w, l, p, http.StatusOK)
	}
}

// refuse answers a request without a valid pass, or one that the rack cannot check now.
func (c *Console) refuse(w http.ResponseWriter, r *http.Request, err error) {
	if api.CodeOf(err) == api.CodeDenied {
		c.askToSignIn(w, r, http.StatusUnauthorized, "")
		return
	}
	c.fail(w, &call{Context: r.Context(), r: r, now: c.cfg.Now()}, err)
}

// statusOf returns the status of an answer with an error. It logs those that are no fault of the user.
func (c *Console) statusOf(l *call, err error) int {
	code := http.StatusInternalServerError
	switch api.CodeOf(err) {
	case api.CodeNotFound:
		code = http.StatusNotFound
	case api.CodeInvalid:
		code = http.StatusBadRequest
	case api.CodeConflict, api.CodeExhausted:
		code = http.StatusConflict
	case api.CodeDenied:
		code = http.StatusForbidden
	case api.CodeUnavailable, api.CodeNotLeader:
		code = http.StatusServiceUnavailable
	default:
		c.cfg.Log.Error("page of the console failed", "path", l.r.URL.Path, "err", err)
	}
	return code
}

// fail answers with a page about an error.
func (c *Console) fail(w http.ResponseWriter, l *call, err error) {
	code, back := c.statusOf(l, err), Path
	if l.app() != "" && code != http.StatusNotFound {
		back = l.at("")
	}
	c.write(w, l, &page{Title: "Error", Parts: []part{{ID: "error", Data: map[string]any{
		"Changed": l.r.Method == http.MethodPost, "Message": err.Error(), "Back": back,
	}}}}, code)
}
