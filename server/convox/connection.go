package convox

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"slipway/api"
)

// connState remembers the requests of a connection. Clients of Convox need several requests for one command, and do not
// say what they learned from earlier ones: the environment that they send may be based on one that someone else has
// changed since. But they use one connection per command, so the connection shows what they know.
type connState struct {
	mu sync.Mutex

	caller      [sha256.Size]byte // a proxy may mix callers: each starts again
	app         api.AppName
	newest      api.ReleaseID // newest release when the client listed them, or ""
	sawReleases bool
	envRelease  api.ReleaseID // the release whose environment the client changes
	sawNext     bool          // it has seen that environment without the changes that have failed to deploy
	sawManifest api.ReleaseID // the release that the client has last read
	sawApp      bool          // the last request was for the app itself
	created     bool          // the client has created a release
	sawAll      bool          // the client has listed the resources
	last        time.Time     // when the last request began
	ended       time.Time     // when the last request ended
	importing   appImport
	table       *ConnTable // nil if the connection is not in one
}

type connKey struct{}

// connOf returns the state of a connection, or an empty one if there is none.
func connOf(ctx context.Context) *connState {
	if v, ok := ctx.Value(connKey{}).(*connState); ok {
		return v
	}
	return &connState{}
}

// begin starts a request, and reports whether the previous one was for the app itself.
func (v *connState) begin(secret string, app api.AppName) (looked bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	looked, v.sawApp = v.sawApp && v.app == app, false
	caller := sha256.Sum256([]byte(secret))
	if app != "" && v.app != app || v.caller != caller {
		looked, v.app, v.newest, v.sawReleases, v.envRelease = false, app, "", false, ""
		v.sawAll, v.sawManifest, v.sawNext = false, "", false
	}
	if v.caller != caller || time.Since(v.ended) > importPauseMax {
		v.importing = appImport{}
	}
	v.caller, v.last = caller, time.Now()
	return looked
}

// end ends a request.
func (v *connState) end() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ended = time.Now()
}

// recordApp records that the client has requested the app.
func (v *connState) recordApp() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sawApp = true
}

// recordResources records that the client has listed the resources of the app.
func (v *connState) recordResources() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sawAll = true
}

// listedResources reports whether the client has listed the resources, as `apps export` does before it asks for their
// data.
func (v *connState) listedResources() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.sawAll
}

// recordReleases records the newest release that the client knows.
func (v *connState) recordReleases(newest api.ReleaseID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.newest, v.sawReleases, v.envRelease, v.sawNext = newest, true, "", false
}

// listedAsNewest reports whether the client has just found a release to be the newest. That is how it asks for the
// app's current environment.
func (v *connState) listedAsNewest(id api.ReleaseID) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.sawReleases && id == v.newest
}

// recordNext records that the client has seen the newest environment without the changes that have failed to deploy.
func (v *connState) recordNext() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sawNext = true
}

// readNext reports whether recordNext was called for the newest release that the client knows.
func (v *connState) readNext() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.sawNext
}

// recordManifest records that the client has read a release.
func (v *connState) recordManifest(id api.ReleaseID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sawManifest = id
}

// readManifest reports whether a release is the last one that the client has read, as `convox test` does to find the
// test commands.
func (v *connState) readManifest(id api.ReleaseID) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return id != "" && v.sawManifest == id
}

// recordEnv records the release whose environment the client has seen. Clients only base a change on the newest one
// without naming it.
func (v *connState) recordEnv(id api.ReleaseID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.sawReleases && id == v.newest {
		v.envRelease = id
	}
}

// recordCreated records a release that the client has created, on which it bases further changes.
func (v *connState) recordCreated(id api.ReleaseID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.newest, v.sawReleases, v.envRelease, v.created, v.sawNext = id, true, id, true, false
}

// envBase returns the release whose environment the client has changed, or "" for an app without releases. It returns
// false if the client has not seen an environment, so that what it sends is the complete one.
func (v *connState) envBase() (id api.ReleaseID, changed bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.sawReleases && v.table != nil {
		if id, ok := v.table.takeEdit(v.caller, v.app); ok {
			v.newest, v.sawReleases, v.envRelease = id, true, id
		}
	}
	return v.envRelease, v.sawReleases && v.envRelease == v.newest
}

// While an editor is open, the CLI of Convox closes its connection, because it has not used it for 90 seconds. It sends
// the new environment over another one. No other command reads the environment and then waits for so long.
const (
	idleLeast = 85 * time.Second
	idleMost  = 100 * time.Second
	editMax   = 24 * time.Hour // how long an editor may be open
	editsMax  = 1000
)

// ConnTable has the open connections of a server, and the environments that are open in an editor.
type ConnTable struct {
	mu    sync.Mutex
	open  map[net.Conn]*connState
	edits []envEdit // oldest first
}

// envEdit is an environment in an editor.
type envEdit struct {
	caller  [sha256.Size]byte
	app     api.AppName
	release api.ReleaseID // that has the environment
	since   time.Time
}

// NewConnTable returns an empty table.
func NewConnTable() *ConnTable { return &ConnTable{open: map[net.Conn]*connState{}} }

// Context adds an empty connState to the context of a new connection. It is for http.Server.ConnContext.
func (t *ConnTable) Context(ctx context.Context, conn net.Conn) context.Context {
	v := &connState{table: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[conn] = v
	return context.WithValue(ctx, connKey{}, v)
}

// Changed forgets a connection that has ended. It is for http.Server.ConnState.
func (t *ConnTable) Changed(conn net.Conn, state http.ConnState) {
	if state != http.StateClosed && state != http.StateHijacked {
		return
	}
	t.mu.Lock()
	v := t.open[conn]
	delete(t.open, conn)
	t.mu.Unlock()
	if v == nil {
		return
	}
	if e, ok := v.edits(); ok {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.edits = append(t.edits[max(0, len(t.edits)+1-editsMax):], e)
	}
}

// edits reports whether the client has closed the connection because an editor is open, and what is in it.
func (v *connState) edits() (e envEdit, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	idle := time.Since(v.last)
	ok = v.sawReleases && v.envRelease == v.newest && !v.created && idle >= idleLeast && idle <= idleMost
	return envEdit{v.caller, v.app, v.envRelease, time.Now()}, ok
}

// takeEdit returns the release whose environment a client has had in an editor. It does so once, because the next
// environment may be one that replaces everything.
func (t *ConnTable) takeEdit(caller [sha256.Size]byte, app api.AppName) (api.ReleaseID, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.edits, func(e envEdit) bool {
		return e.caller == caller && e.app == app && time.Since(e.since) <= editMax
	})
	if i < 0 {
		return "", false
	}
	release := t.edits[i].release
	t.edits = slices.Delete(t.edits, i, i+1)
	return release, true
}
