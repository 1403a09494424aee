package api

// Plan is the result of the scheduler. It is only a value: the caller applies it, and Apply checks it again.
type Plan struct {
	// Place creates copies of services.
	Place []Group `json:"place,omitempty"`
	// Assign assigns nodes to pending processes.
	Assign []Assign `json:"assign,omitempty"`
	Stop   []Stop   `json:"stop,omitempty"`
	// Waiting says for each examined service why copies are not placed; "" if all are.
	Waiting map[ServiceKey]string `json:"-"`
	// Reasons has the reason of those for which a decision depends on it.
	Reasons map[ServiceKey]Reason `json:"-"`
	// Evicted has the processes in Stop that make room for others.
	Evicted map[ProcessID]bool `json:"-"`
	// Pending says for each pending one-off or build why it found no node.
	Pending map[ProcessID]string `json:"-"`
	// Left lists services that were not examined, because the plan was already large enough.
	Left []ServiceKey `json:"-"`
	// BackingOff lists services that keep the room of a crashed or restarting copy. The next plan must examine them too.
	BackingOff []ServiceKey `json:"-"`
	// Overcommits means that some of the placed processes do not fit on their nodes with their full sizes.
	Overcommits bool `json:"-"`
}

// Empty reports whether the plan changes nothing.
func (p *Plan) Empty() bool { return len(p.Place)+len(p.Assign)+len(p.Stop) == 0 }

// Placed counts the copies and pending processes that get a node.
func (p *Plan) Placed() int {
	n := len(p.Assign)
	for i := range p.Place {
		n += len(p.Place[i].Copies)
	}
	return n
}

// Group is a set of new copies of one release of a service, with the same requirements.
type Group struct {
	Key     ServiceKey `json:"key"`
	Release ReleaseID  `json:"release"`
	Ask     Amount     `json:"ask"`
	Copies  []Copy     `json:"copies"`
}

// Copy is one new process of a group.
type Copy struct {
	ID   ProcessID `json:"id"`
	Slot int       `json:"slot"`
	Node NodeID    `json:"node"`
	// Attempt and Cause are those of Process.
	Attempt int    `json:"attempt,omitempty"`
	Cause   string `json:"cause,omitempty"`
	Grant   *Grant `json:"grant,omitempty"`
}

// Assign assigns a node to a pending process.
type Assign struct {
	Process ProcessID `json:"process"`
	Node    NodeID    `json:"node"`
	Grant   *Grant    `json:"grant,omitempty"`
}

// Stop takes one process out of service.
type Stop struct {
	Process ProcessID `json:"process"`
	Cause   StopCause `json:"cause,omitzero" since:"15"`
	Reason  string    `json:"reason"`
}

// Arrival is room that a node needs for the copies of a service, before the scheduler can place them.
type Arrival struct {
	Key  ServiceKey
	Node NodeID
	Ask  Amount
}
