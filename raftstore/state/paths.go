package state

import (
	"reflect"

	"slipway/api"
)

// ReportPaths is the command that stores which other nodes a node does not reach.
type ReportPaths struct {
	Node  api.NodeID
	Paths api.Paths
}

// Type is the name of the command in the log.
func (ReportPaths) Type() string { return "report_paths" }

// PathsOf returns the command for what a node has reported, and whether that would change its record. It leaves out the
// nodes that are down: otherwise each loss of a node would make all others write to the log.
func (v *View) PathsOf(node api.NodeID, reported *api.Paths) (cmd ReportPaths, news bool) {
	n, known := v.Node(node)
	if !known || reported == nil || v.older().pathsAreUnrecorded() {
		return cmd, false
	}
	cmd.Node = node
	for _, p := range reported.Broken {
		if to, ok := v.Node(p.To); ok && to.Status == api.NodeReady {
			cmd.Paths.Broken = append(cmd.Paths.Broken, p)
		}
	}
	return cmd, !reflect.DeepEqual(n.Paths, &cmd.Paths)
}

func (cmd ReportPaths) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	n.Paths = &cmd.Paths
	c.saveNode(n)
	return nil
}
