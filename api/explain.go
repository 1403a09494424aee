package api

import "fmt"

// Explanation says which nodes can run copies of a service, and why the others cannot.
type Explanation struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Release ReleaseID   `json:"release"`
	Pool    PoolName    `json:"pool"`
	Ask     Amount      `json:"ask"`
	// Wanted is how many copies should run, and Alive how many of them do.
	Wanted int `json:"wanted"`
	Alive  int `json:"alive"`
	// Nodes is the number of nodes in the rack. Filters remove nodes in order; Candidates are left.
	Nodes      int      `json:"nodes"`
	Filters    []Filter `json:"filters"`
	Candidates int      `json:"candidates"`
	// Top lists the best candidates for one more copy, best first.
	Top []Score `json:"top"`
	// Fits is how many more copies the rack has capacity for, at most FitsMax.
	Fits int `json:"fits"`
	// Waiting says why wanted copies are not placed; "" if all are.
	Waiting string `json:"waiting,omitempty"`
	// Balancers are the ports that the service has on every node.
	Balancers []Balancer `json:"balancers,omitempty"`
}

// FitsMax is the highest value of Explanation.Fits: counting stops there.
const FitsMax = 10_000

// Filter is one reason to remove nodes. A node is counted only in the first filter that removes it.
type Filter struct {
	Name    string `json:"name"`    // "pool", "constraint", "status", "memory", …
	Text    string `json:"text"`    // "node.arch = arm64 does not hold"
	Removed int    `json:"removed"` // nodes
	// Nodes lists the first few removed nodes, by ID.
	Nodes []NodeID `json:"nodes"`
}

// Score is the score of a candidate. Total is the sum of Parts.
type Score struct {
	Node  NodeID      `json:"node"`
	Total int64       `json:"total"`
	Parts []ScorePart `json:"parts"`
}

// ScorePart is one part of a score, in points.
type ScorePart struct {
	Name   string `json:"name"` // "affinity", "fit", "own copies", …
	Points int64  `json:"points"`
	Text   string `json:"text,omitempty"`
}

// WhyNot lists everything that prevents a copy of a service from running on one node. If Reasons is empty, it fits.
type WhyNot struct {
	App     AppName       `json:"app"`
	Service ServiceName   `json:"service"`
	Node    NodeID        `json:"node"`
	Reasons []Shortcoming `json:"reasons"`
	// Score is the score of the node for one more copy if it fits, and Best that of the best node.
	Score *Score `json:"score,omitempty"`
	Best  *Score `json:"best,omitempty"`
}

// Shortcoming is one requirement that a node does not meet, with numbers if there are any.
type Shortcoming struct {
	Name  string `json:"name"` // as Filter.Name
	Text  string `json:"text"` // "not enough memory: needs 512 MiB, 300 MiB are free (212 MiB short)"
	Needs int64  `json:"needs,omitempty"`
	Has   int64  `json:"has,omitempty"`
}

// Change is the change that a what-if evaluates; only one of its parts is set.
type Change struct {
	Remove, Drain NodeID
	// Add is a template for new nodes, and Nodes how many to add.
	Add   *Node
	Nodes int
	// Scale changes the number of copies of services.
	Scale map[ServiceKey]int
	// Deploy promotes these services of App and removes its others.
	App    AppName
	Deploy []ServiceSpec
}

// WhatIf is the simulated result of a change. The change itself is not made.
type WhatIf struct {
	Change string `json:"change"` // "node n3 is removed"
	// Fits reports whether every wanted copy has a place in the end.
	Fits bool `json:"fits"`
	// Services lists the services that the change affects.
	Services []WhatIfService `json:"services"`
	// Evictions lists the processes that would be stopped to make room for others.
	Evictions []Eviction `json:"evictions,omitempty"`
	// Quota says why the team of the app would refuse the change; Fits is false then.
	Quota string `json:"quota,omitempty"`
	// Plan is the plan of a deployment, if the request asked for it.
	Plan *DeploymentPlan `json:"plan,omitempty" since:"14"`
}

// Eviction is a process that would be stopped to make room for a more important one.
type Eviction struct {
	Process  ProcessID   `json:"process"`
	App      AppName     `json:"app"`
	Service  ServiceName `json:"service"`
	Kind     Kind        `json:"kind"`
	Node     NodeID      `json:"node"`
	NodeName string      `json:"node_name"`
	Reason   string      `json:"reason"` // "makes room for shop/web (priority 80)"
	// Unplaced means that its service would then lack a copy, until a node has room.
	Unplaced bool `json:"unplaced,omitempty"`
}

// String describes the eviction in one line.
func (e Eviction) String() string {
	text := fmt.Sprintf("%s/%s %s on node %s %s", e.App, e.Service, e.Process, e.NodeName, e.Reason)
	if e.Unplaced {
		return text + ", and is down until a node has room"
	}
	return text + ", and has to start again"
}

// WhatIfService is the simulated result for one service.
type WhatIfService struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	// Displaced counts copies that lose their node, and Placed copies that get one.
	Displaced int `json:"displaced"`
	Placed    int `json:"placed"`
	// Preempted counts copies that are stopped for a more important service.
	Preempted int      `json:"preempted,omitempty"`
	Nodes     []NodeID `json:"nodes,omitempty"` // where copies are placed, one entry per copy
	// Missing counts copies that are left without a place, and Waiting says why.
	Missing int    `json:"missing"`
	Waiting string `json:"waiting,omitempty"`
}

// Capacity is the capacity of one pool.
type Capacity struct {
	Pool     PoolName `json:"pool"`
	Strategy Strategy `json:"strategy"`
	// Nodes is the number of nodes in the pool. Eligible is how many of them accept new processes now.
	Nodes    int `json:"nodes"`
	Eligible int `json:"eligible"`
	// Total is the capacity of the eligible nodes, without what is Reserved for the system. Used is the part of it
	// that processes hold.
	Total    Amount `json:"total"`
	Reserved Amount `json:"reserved"`
	Used     Amount `json:"used"`
	// Largest is the free capacity of the node with the most free memory, and On is that node.
	Largest Amount `json:"largest"`
	On      NodeID `json:"on,omitempty"`
}
