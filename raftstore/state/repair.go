package state

import (
	"slices"
	"strings"

	"slipway/api"
)

// RecordRepairs records an event for each repair that a node or a server has made by itself.
type RecordRepairs struct {
	Node    api.NodeID `json:",omitempty"`
	Server  string     `json:",omitempty"`
	Repairs []api.Repair
}

// SetUnowned stores which volume directories of a node belong to no app.
type SetUnowned struct {
	Node        api.NodeID
	Directories []string
}

// Type names of the commands in the log.
func (RecordRepairs) Type() string { return "record_repairs" }
func (SetUnowned) Type() string    { return "set_unowned" }

// NewRepairs returns the repairs in a node's report that have no event yet.
func NewRepairs(n *api.Node, reported []api.Repair) []api.Repair {
	last := slices.IndexFunc(reported, func(r api.Repair) bool { return r.ID == n.LastRepair })
	return reported[last+1:]
}

func (cmd RecordRepairs) apply(c *change) *api.Error {
	if cmd.Node == "" {
		for _, r := range cmd.Repairs {
			c.event("server.repaired", "", cmd.Server, cutMessage(r.Message))
		}
		return nil
	}
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	for _, r := range NewRepairs(&n, cmd.Repairs) {
		c.event("node.repaired", "", string(n.ID), n.Name+": "+cutMessage(r.Message))
		n.LastRepair = r.ID
	}
	c.saveNode(n)
	return nil
}

// noteNewStore gives up the processes of a node whose agent has lost its store, and with it its secret. The agent has
// removed their containers. If they stayed assigned, it would run a task or a migration for a second time.
func (c *change) noteNewStore(old, n *api.Node) {
	if c.older().newStoresKeepProcesses() {
		return
	}
	if old == nil || old.ProofHash == "" || n.ProofHash == "" || old.ProofHash == n.ProofHash {
		return
	}
	c.event("node.repaired", "", string(n.ID), n.Name+": the agent has a new agent.db, so its processes are replaced")
	c.lose(n.ID, "node "+n.Name+" has lost its record of the process")
}

func (cmd SetUnowned) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	if len(cmd.Directories) > len(n.Unowned) {
		c.event("node.unowned_volumes", "", string(n.ID), n.Name+" has volumes that belong to no app")
	}
	n.Unowned = cmd.Directories
	c.saveNode(n)
	return nil
}

// Unowned returns the volume directories (DIRECTORY/SERVICE) that the rack neither uses, keeps nor is deleting.
func (v *View) Unowned(directories []string) []string {
	left := slices.DeleteFunc(slices.Clone(directories), v.namedAfterService)
	if len(left) == 0 {
		return nil
	}
	known := Directories(slices.Collect(v.AllVolumes()))
	for d := range v.DeletedApps() {
		known = append(known, d.Directories()...)
	}
	for p := range v.ProcessesOf(api.ServiceKey{}) {
		if p.Run != nil && p.Live() {
			known = append(known, Directory{Path: p.Run.Purge})
		}
	}
	return slices.DeleteFunc(left, func(dir string) bool {
		return slices.ContainsFunc(known, func(d Directory) bool { return strings.HasPrefix(d.Path+"/", dir+"/") })
	})
}

// namedAfterService reports whether a volume directory is, by its name, a generation of an existing service. Restores
// and moves fill such directories before a record lists them.
func (v *View) namedAfterService(dir string) bool {
	top, service, _ := strings.Cut(dir, "/")
	first, _, later := strings.Cut(top, "@")
	name, _, _ := strings.Cut(first, ".")
	app, ok := v.App(api.AppName(name))
	if !ok || !later && VolumeDir(app) != first {
		return false
	}
	_, ok = v.Service(api.ServiceKey{App: app.Name, Service: api.ServiceName(service)})
	return ok || app.Deleting
}
