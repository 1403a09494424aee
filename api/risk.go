package api

import "time"

// Risk is what would happen if a part of the rack vanished now, with its disks.
type Risk struct {
	// Kind is node, zone, server for a machine that is only that, or aws for the machine of the resource APP/NAME there.
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Nodes and Servers are the names of what vanishes. A server does with the node on its machine.
	Nodes   []string `json:"nodes"`
	Servers []string `json:"servers"`
	// Rack says what becomes of the rack itself.
	Rack RackFate `json:"rack"`
	// Down are the services that would have no ready copy.
	Down []Outage `json:"down"`
	// Leased names the singletons and timer runs that stop when their leases expire, if the loss leaves no leader.
	Leased []string `json:"leased,omitempty"`
	// Unplaced are the copies that no other node would take. Unchecked means that this was not calculated, because the
	// rack has too many nodes.
	Unplaced  []Unplaced `json:"unplaced"`
	Unchecked bool       `json:"unchecked,omitempty"`
	// Data are the databases and volumes whose data in use would vanish.
	Data []DataRisk `json:"data"`
}

// RackFate is what a loss leaves of the servers.
type RackFate string

// The fates of a rack, from the best to the worst.
const (
	RackGoesOn     RackFate = "goes on"     // a majority of the servers is left
	RackNoMajority RackFate = "no majority" // nothing is replaced until somebody recovers it from a server
	RackInBucket   RackFate = "in bucket"   // no server is left, and it can be restored from its bucket
	RackLost       RackFate = "lost"        // no server is left, and the bucket does not have its state
)

// Outage is a service without a ready copy.
type Outage struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	// Until says what ends it. Heals means that the rack does that by itself.
	Until string `json:"until"`
	Heals bool   `json:"heals"`
}

// Unplaced are copies of a service that have no node.
type Unplaced struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Copies  int         `json:"copies"`
	Why     string      `json:"why,omitempty"`
}

// DataLoss says how much of some data is lost.
type DataLoss string

// The losses, from the best to the worst.
const (
	LosesNothing DataLoss = "nothing"
	LosesSeconds DataLoss = "seconds" // the last commits
	LosesSince   DataLoss = "since"   // what was written after DataRisk.Since
	LosesAll     DataLoss = "all"
)

// DataRisk says what would be lost of a database, or of the volumes of a service.
type DataRisk struct {
	App    AppName   `json:"app"`
	Name   string    `json:"name"`
	Volume VolumeID  `json:"volume"`
	Loses  DataLoss  `json:"loses"`
	Since  time.Time `json:"since,omitzero"`
	// Why says where the rest would come from, or why there is none.
	Why string `json:"why"`
	// Advice says how to lose less, or why an automatic restore would not happen.
	Advice string `json:"advice,omitempty"`
}
