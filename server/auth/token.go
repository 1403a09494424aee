package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/raftstore/state"
	"slipway/server/calls"
	"slipway/server/panics"
)

// The roles of a token.
const (
	RoleAdmin    = api.RoleAdmin
	RoleDeployer = api.RoleDeployer
	RoleProposer = api.RoleProposer
	RoleViewer   = api.RoleViewer

	// Roles of machines, which are in their certificates.
	RoleNode   = "node"   // agents
	RoleServer = "server" // other servers

	// Roles of join tokens, which allow nothing but to join.
	RoleJoinServer = "join-server"
	RoleJoinAgent  = "join-agent"

	// RoleLink is the role of links to the console, which can only be exchanged for a pass.
	RoleLink = "link"
)

// secretPrefix makes leaked secrets easy to find.
const secretPrefix = "slip_"

// secretBytes is the entropy of a secret, in bytes.
const secretBytes = 32

// NewSecret returns a random secret for a token.
func NewSecret() string {
	b := make([]byte, secretBytes)
	_, _ = rand.Read(b) // never fails, as documented
	return secretPrefix + strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b))
}

// Hash returns the hash of a secret that the rack stores. Secrets are random with 256 bits, so nobody can find one
// from its plain SHA-256 by trying.
func Hash(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// Identity is an authenticated caller.
type Identity struct {
	Token string // ID of the token; "" for a machine
	Name  string // of the token, or "node/<id>", "server/<id>"; also the actor in events
	Role  string
	// Apps and Teams restrict the token to these apps, and those of these teams. See Limited.
	Apps  []api.AppName
	Teams []api.TeamName
	// Pass is the ID of the pass that a browser has for the token; "" for the token itself.
	Pass string
	// Person or Job has logged in to get the token. Both are nil for a static token.
	Person *api.Person
	Job    *api.Job

	// token is as it was when the call began, and least the role that Apps and Teams are for.
	token *state.Token
	least string

	store Store // says which apps the names in Apps mean; nil if no Guard has made the identity
}

// CanAccess reports whether the identity has access to the app that has a name now. A stream keeps its identity, so
// the answer comes from the current state.
func (i Identity) CanAccess(app api.AppName) bool {
	if !i.Limited() || i.store == nil {
		return !i.Limited() || slices.Contains(i.Apps, app)
	}
	v := i.store.View()
	t, ok := v.Token(i.Token)
	return ok && v.ReachesName(t.As(i.least), app)
}

// CheckAccess is CanAccess with an error that says why not.
func (i Identity) CheckAccess(app api.AppName) error {
	if i.CanAccess(app) {
		return nil
	}
	switch role := i.roleIn(app); {
	case role != "":
		return api.Errorf(api.CodeDenied, "token %q has the role %s for app %s, and this needs the role %s; ask an admin",
			i.Name, role, app, i.least)
	case slices.Contains(i.Apps, app):
		return api.Errorf(api.CodeDenied,
			"token %q does not reach app %q: it is for a deleted app of this name; ask an admin for a new one, and run: "+
				"slipway login", i.Name, app)
	}
	return api.Errorf(api.CodeDenied,
		"token %q does not reach app %q; ask an admin for one that does, and run: slipway login", i.Name, app)
}

// roleIn returns the role of the identity for an app; "" for none.
func (i Identity) roleIn(app api.AppName) string {
	if i.token == nil {
		return ""
	}
	v := i.store.View()
	if t, ok := v.Token(i.Token); ok {
		if a, ok := v.App(app); ok {
			return v.RoleIn(t, a)
		}
	}
	return ""
}

// Store returns the current state; raftstore.Store is one.
type Store interface{ View() *state.View }

// Guard authenticates and authorises callers.
type Guard struct {
	// Panics records a panic in the check of headers, which runs before any interceptor. It may be nil.
	Panics *panics.Recorder

	store Store
	now   func() time.Time
	check func(tls.ConnectionState) error // see Check; nil checks nothing
	seen  sightings
}

// NewGuard returns a Guard over the tokens in store.
func NewGuard(store Store, now func() time.Time) *Guard { return &Guard{store: store, now: now} }

// Check sets an additional check of machines, which runs on every use of their connection: a connection can outlive
// the trust in the CA that signed its certificate.
func (g *Guard) Check(check func(tls.ConnectionState) error) { g.check = check }

// Identify returns the owner of a secret. An unknown or expired one is an error with the code denied.
func (g *Guard) Identify(secret string) (Identity, error) {
	hash, v := Hash(secret), g.store.View()
	t, ok := v.TokenByHash(hash)
	if !ok {
		if p, has := v.Pass(hex.EncodeToString(hash)); has && g.now().Before(p.Expires) {
			return g.browser(v, p)
		}
	}
	if !ok || subtle.ConstantTimeCompare(t.Hash, hash) != 1 {
		return Identity{}, unknown(v)
	}
	return g.owner(t)
}

// browser returns the owner of the token that a pass or a link is for.
func (g *Guard) browser(v *state.View, p *state.Pass) (Identity, error) {
	t, ok := v.Token(p.Token)
	if !ok {
		return Identity{}, api.Errorf(api.CodeDenied, "the token of this login was deleted; run: slipway login")
	}
	if parent, ok := v.Pass(p.Parent); p.Parent != "" && (!ok || !g.now().Before(parent.Expires)) {
		return Identity{}, api.Errorf(api.CodeDenied, "the login that has let this browser in has ended")
	}
	who, err := g.owner(t)
	who.Pass = p.ID
	if p.Link {
		who.Role = RoleLink
	}
	return who, err
}

// owner returns the owner of a token, unless it has expired.
func (g *Guard) owner(t *state.Token) (Identity, error) {
	if !t.Expires.IsZero() && t.Person == nil && t.Job == nil {
		g.Saw(t.ID, t.Created, t.Expires)
	}
	if !t.Expires.IsZero() && !g.now().Before(t.Expires) {
		return Identity{}, expired(t)
	}
	who := Identity{Token: t.ID, Name: t.Name, Role: t.Role, Apps: t.Apps, Teams: t.Teams, store: g.store}
	who.Person, who.Job, who.token, who.least = t.Person, t.Job, t, t.Role
	return who, nil
}

// IdentifyMachine returns the machine at the other end of a connection. The error has the code denied if there is no
// certificate, if it is no longer valid, or if the machine was removed.
func (g *Guard) IdentifyMachine(s tls.ConnectionState) (Identity, error) {
	name, ok := machine.Peer(s)
	if !ok {
		return Identity{}, api.Errorf(api.CodeDenied,
			"the connection carries no certificate of a machine; join the rack with: slipwayd agent --join HOST:PORT --token-file FILE")
	}
	if !g.now().Before(s.PeerCertificates[0].NotAfter) {
		return Identity{}, api.Errorf(api.CodeDenied, "the certificate of %s has expired", name)
	}
	if g.check != nil {
		if err := g.check(s); err != nil {
			return Identity{}, api.Errorf(api.CodeDenied, "the certificate of %s is no longer valid: %w", name, err)
		}
	}
	leaf := s.PeerCertificates[0]
	if name.Role == machine.RoleServer {
		if g.store.View().ServerRemoved(name.ID) {
			return Identity{}, ServerRemoved(name.ID)
		}
		g.Saw("server/"+name.ID, leaf.NotBefore, leaf.NotAfter)
		return Identity{Name: "server/" + name.ID, Role: RoleServer}, nil
	}
	if g.removed(name) {
		return Identity{}, api.Errorf(api.CodeDenied,
			"node %s was removed from the rack; to let the machine join anew, empty the data directory of its agent and start it with a join token", name.ID)
	}
	g.Saw("node/"+name.ID, leaf.NotBefore, leaf.NotAfter)
	return Identity{Name: "node/" + name.ID, Role: RoleNode}, nil
}

// ServerRemoved returns the error for a server that was removed.
func ServerRemoved(server string) error {
	return api.Errorf(api.CodeDenied, "server %s was removed from the rack; empty its data directory and let it join anew",
		server)
}

type identityKey struct{}

// WithIdentity returns ctx with the caller in it.
func WithIdentity(ctx context.Context, i Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, i)
}

// Caller returns the caller, or false if the context does not come from the interceptors.
func Caller(ctx context.Context) (Identity, bool) {
	i, ok := ctx.Value(identityKey{}).(Identity)
	return i, ok
}

// Actor returns the actor for the commands of this call.
func Actor(ctx context.Context) string {
	i, _ := Caller(ctx)
	return i.Name
}

// Visible reports whether the caller has the right of the call for the app.
func Visible(ctx context.Context, app api.AppName) bool {
	i, ok := Caller(ctx)
	return ok && i.CanAccess(app)
}

// Pass returns the ID of the caller's token, and that of its pass; "" for none. A link can only be exchanged.
func Pass(ctx context.Context) (token, pass string, link bool) {
	i, _ := Caller(ctx)
	return i.Token, i.Pass, i.Role == RoleLink
}

// CanExec reports whether the caller may run commands in the processes of an app.
func CanExec(ctx context.Context, app api.AppName) bool {
	i, ok := Caller(ctx)
	return ok && i.Can(calls.Deploy) && i.For(calls.Deploy).CanAccess(app)
}

// Needs returns the role that the call needs.
func Needs(ctx context.Context) string {
	i, _ := Caller(ctx)
	return i.least
}

// AuthorizeNode returns an error if the caller may not act for node; "" stands for any node.
func AuthorizeNode(ctx context.Context, node api.NodeID) error {
	i, ok := Caller(ctx)
	if !ok || !i.Can(calls.Node) {
		return api.Errorf(api.CodeDenied, "the certificate of a node is needed to speak for one")
	}
	if node != "" && i.Name != "node/"+string(node) {
		return api.Errorf(api.CodeDenied, "%s cannot speak for node %s", i.Name, node)
	}
	return nil
}

// String returns name and role, never a secret.
func (i Identity) String() string { return fmt.Sprintf("%s (%s)", i.Name, i.Role) }
