package view

import (
	"fmt"
	"math"
	"net/netip"
	"time"

	"slipway/api"
	"slipway/raftstore/table"
)

// Change is an entry being applied: the new view, and what has changed in it.
type Change struct {
	View
	// At, Actor and Reason are those of the entry.
	At            time.Time
	Actor, Reason string
	Changes       Changes
	Happened      []api.Event
	wrote         bool
}

// Begin starts to change a view. Changes with the same number, tx, write to the same copies of tables, so nobody may
// read the views between them.
func (c *Change) Begin(from *View, index, tx uint64) {
	if c.View = *from; from.tx != tx {
		c.written = nil
	}
	c.index, c.tx = index, tx
}

// Wrote reports whether a table has changed.
func (c *Change) Wrote() bool { return c.wrote }

// Event adds an event, for people to read.
func (c *Change) Event(kind string, app api.AppName, object, message string) {
	c.Happened = append(c.Happened, api.Event{
		Index: c.index, At: c.At, Type: kind, App: app, Object: object, Actor: c.Actor, Message: message, Reason: c.Reason,
	})
}

// SaveApp stores an app.
func (c *Change) SaveApp(a api.App) {
	put(c, &c.apps, string(a.Name), &a)
	c.Changes.MarkApp(a.Name)
}

// SaveBuild stores a build.
func (c *Change) SaveBuild(b api.Build) {
	put(c, &c.builds, string(b.ID), &b)
	put(c, &c.buildsOf, newestFirst(b.App, b.Created, string(b.ID)), &b)
	set(c, &c.buildsOpen, !b.Status.Ended(), string(b.ID), string(b.ID))
	c.Changes.build(b.ID)
}

// SaveRelease stores a release.
func (c *Change) SaveRelease(r api.Release) {
	stored := &release{Release: r}
	put(c, &c.releases, string(r.ID), stored)
	put(c, &c.releasesOf, releaseKey(&r), &stored.Release)
	c.Changes.MarkApp(r.App)
}

func releaseKey(r *api.Release) string {
	return fmt.Sprintf("%s\x00%010d", r.App, math.MaxInt32-r.Number)
}

// SaveDeployment stores a deployment.
func (c *Change) SaveDeployment(d api.Deployment) {
	put(c, &c.deployments, string(d.ID), &d)
	put(c, &c.deploymentsOf, newestFirst(d.App, d.Created, string(d.ID)), &d)
	set(c, &c.deploysOpen, !d.Status.Ended(), string(d.ID), string(d.ID))
	c.Changes.MarkApp(d.App)
}

// SaveService stores the record of a service.
func (c *Change) SaveService(s api.Service) {
	put(c, &c.services, s.Key.String(), &s)
	set(c, &c.waiting, s.Waiting != "", s.Key.String(), s.Key.String())
	agent := false
	for _, w := range s.Want {
		spec, ok := c.Spec(w.Release, s.Key.Service)
		agent = agent || ok && spec.Agent
	}
	set(c, &c.agents, agent, s.Key.String(), s.Key.String())
	c.Changes.MarkService(s.Key)
}

// SaveNode stores a node.
func (c *Change) SaveNode(n api.Node) {
	if old, ok := c.Node(n.ID); ok && old.Subnet != n.Subnet {
		c.freeSubnet(old)
	}
	if n.Subnet != "" {
		put(c, &c.subnets, n.Subnet, string(n.ID))
	}
	put(c, &c.nodes, string(n.ID), &n)
	c.nodeByID.Put(c.tx, string(n.ID), &n)
	c.Changes.node(n.ID)
}

// freeSubnet releases the subnet of a node.
func (c *Change) freeSubnet(n *api.Node) {
	if n.Subnet != "" {
		drop(c, &c.subnets, n.Subnet)
		c.subnetsFrom = netip.Prefix{}
	}
}

// EraseNode removes a node, with the report about its certificate.
func (c *Change) EraseNode(n *api.Node) {
	drop(c, &c.nodes, string(n.ID))
	c.nodeByID.Delete(c.tx, string(n.ID))
	c.freeSubnet(n)
	drop(c, &c.holdings, "node/"+string(n.ID))
	c.Changes.node(n.ID)
}

// SavePool stores the settings of a pool.
func (c *Change) SavePool(p api.Pool) {
	put(c, &c.pools, string(p.Name), &p)
	c.Changes.All = true // the order of all nodes of the pool may have changed
}

// SaveToken stores a token.
func (c *Change) SaveToken(t Token) {
	if old, ok := c.Token(t.ID); ok {
		drop(c, &c.tokenByHash, string(old.Hash))
	}
	put(c, &c.tokens, t.ID, &t)
	put(c, &c.tokenByHash, string(t.Hash), t.ID)
}

// EraseService removes the record of a service.
func (c *Change) EraseService(k api.ServiceKey) {
	drop(c, &c.services, k.String())
	drop(c, &c.waiting, k.String())
	drop(c, &c.agents, k.String())
	c.Changes.MarkService(k)
}

// EraseDeployment removes a deployment.
func (c *Change) EraseDeployment(d *api.Deployment) {
	drop(c, &c.deployments, string(d.ID))
	drop(c, &c.deploymentsOf, newestFirst(d.App, d.Created, string(d.ID)))
	drop(c, &c.deploysOpen, string(d.ID))
}

// EraseRelease removes a release.
func (c *Change) EraseRelease(r *api.Release) {
	drop(c, &c.releases, string(r.ID))
	drop(c, &c.releasesOf, releaseKey(r))
}

// EraseBuild removes a build.
func (c *Change) EraseBuild(b *api.Build) {
	drop(c, &c.builds, string(b.ID))
	drop(c, &c.buildsOf, newestFirst(b.App, b.Created, string(b.ID)))
	drop(c, &c.buildsOpen, string(b.ID))
}

// put sets a key.
func put[V any](c *Change, t *table.Table[V], key string, v V) {
	c.wrote = true
	t.Put(c.tx, key, v)
}

// drop removes a key.
func drop[V any](c *Change, t *table.Table[V], key string) {
	if _, ok := t.Get(key); ok {
		c.wrote = true
		t.Delete(c.tx, key)
	}
}

// set adds a key to an index, or removes it.
func set(c *Change, t *table.Table[string], in bool, key, id string) {
	if in {
		put(c, t, key, id)
	} else {
		drop(c, t, key)
	}
}

// SaveRoutes replaces the routes of an app, which gives the route table a new version.
func (c *Change) SaveRoutes(app api.AppName, routes []api.Route) {
	c.routesVersion = c.index
	put(c, &c.routes, string(app), &appRoutes{Changed: c.index, Routes: routes})
	c.Changes.MarkRoutes(app)
}

// EraseApp removes an app and its routes.
func (c *Change) EraseApp(app api.AppName) {
	if len(c.Routes(app)) > 0 {
		c.routesVersion = c.index
	}
	drop(c, &c.routes, string(app))
	drop(c, &c.apps, string(app))
	c.Changes.MarkApp(app)
	c.Changes.MarkRoutes(app)
}

// EraseToken removes a token.
func (c *Change) EraseToken(t *Token) {
	drop(c, &c.tokens, t.ID)
	drop(c, &c.tokenByHash, string(t.Hash))
}

// SaveRack stores the settings of the rack.
func (c *Change) SaveRack(r Rack) {
	c.rack = r
	c.Changes.All = true
}

// SaveFormat stores the format of the rack.
func (c *Change) SaveFormat(format uint32) {
	c.format = format
	c.Changes.All = true
}
