package api

import "time"

// TeamName names a team, unique in a rack.
type TeamName string

// Team owns apps. They can call each other, are closed to all others, and share a quota.
type Team struct {
	Name    TeamName  `json:"name"`
	Created time.Time `json:"created,omitzero"`
	Quota   Quota     `json:"quota"`
	// Shares are the directories of NFS servers that its apps may mount, with all below them: "HOST:/DIRECTORY".
	Shares []string `json:"shares,omitempty"`
	// Privileged lets its services ask for ServiceSpec.Privileges, where the rack allows them.
	Privileged bool `json:"privileged,omitempty"`
}

// Quota limits what the apps of a team reserve together. nil is no limit, unless the field says otherwise.
type Quota struct {
	CPU    *MilliCPU `json:"cpu,omitempty"`
	Memory *Bytes    `json:"memory,omitempty"`
	Disk   *Bytes    `json:"disk,omitempty"`
	GPUs   *int      `json:"gpus,omitempty"`
	// Apps does not count previews.
	Apps     *int `json:"apps,omitempty"`
	Previews *int `json:"previews,omitempty"`
	// Priority is the highest that a service may have; nil means 50, the default of services.
	Priority *int `json:"priority,omitempty"`
	// Series is how many series of its own metrics each node keeps in an hour; nil means 5,000.
	Series *int `json:"series,omitempty"`
	// Pools are those in which its services may run; empty allows all.
	Pools []PoolName `json:"pools,omitempty"`
}

// The defaults of a quota.
const (
	teamPriority = 50
	teamSeries   = 5000
)

// PriorityMax returns Priority, or its default.
func (q *Quota) PriorityMax() int {
	if q.Priority == nil {
		return teamPriority
	}
	return *q.Priority
}

// SeriesMax returns Series, or its default.
func (q *Quota) SeriesMax() int {
	if q.Series == nil {
		return teamSeries
	}
	return *q.Series
}

// Reserved is what counts towards a quota.
type Reserved struct {
	Amount
	GPUs     int `json:"gpus"`
	Apps     int `json:"apps"`
	Previews int `json:"previews"`
}

// TeamInfo is a team as users see it.
type TeamInfo struct {
	Team
	Reserved Reserved `json:"reserved"`
	// Apps are sorted by name.
	Apps []TeamApp `json:"apps"`
	// Over has a sentence for each limit that the team is above. It cannot reserve more of that.
	Over []string `json:"over,omitempty"`
}

// TeamApp is an app of a team, with its part of what that reserves.
type TeamApp struct {
	Name     AppName  `json:"name"`
	Reserved Reserved `json:"reserved"`
}
