package api

import "time"

// Assignment is everything that an agent needs to run one process. It is derived from the state. A node always gets
// its complete set: an agent runs exactly what the newest set contains.
type Assignment struct {
	Process ProcessID   `json:"process"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Kind    Kind        `json:"kind"`
	Slot    int         `json:"slot,omitempty"`
	Release ReleaseID   `json:"release,omitempty"`
	Attempt int         `json:"attempt,omitempty"`
	Desired Desired     `json:"desired"`
	Image   Image       `json:"image,omitzero"`
	Spec    ServiceSpec `json:"spec"`
	// Ask is what the process reserves, after any scale override.
	Ask Amount `json:"ask"`
	// Grant is the host ports and devices that the process has for itself; nil for none.
	Grant *Grant `json:"grant,omitempty"`
	// Env and Command are secret: the agent never stores them unencrypted. An empty command means the command of
	// the image.
	Env     map[string]string `json:"env,omitempty"`
	Command []string          `json:"command,omitempty"`
	// Configs, Secrets and Moments are secret, too: the contents of the files of Spec, by config ID and by variable,
	// and the additional commands.
	Configs map[string]string   `json:"configs,omitempty"`
	Secrets map[string]string   `json:"secrets,omitempty"`
	Moments map[Moment][]string `json:"moments,omitempty"`
	// Written has the paths of Spec that contain values of variables, as the manifest writes them. Messages show these.
	Written map[string]string `json:"written,omitempty"`
	// InitImage is the image of Spec.InitContainer, if it has its own.
	InitImage Image            `json:"init_image,omitzero"`
	Run       *RunSpec         `json:"run,omitempty"`
	Build     *BuildAssignment `json:"build,omitempty"`
	// NoMail closes the mail ports outside the rack for the process.
	NoMail bool `json:"no_mail,omitempty"`
	// Portless means that no service of its release has a port, so that one which the process opens is news.
	Portless bool `json:"portless,omitempty"`
	// Connections is that of ResourceInfo, for the server of a resource. With it, the node notices when that is full.
	Connections []string `json:"connections,omitempty"`
	// Exclusive means that the process must never run beside its successor. It may need a lease, see Agents.RenewLease.
	Exclusive bool `json:"exclusive,omitempty"`
	// Replicated means that it is a server of a database with standbys, whose role may change at any time.
	Replicated bool `json:"replicated,omitempty"`
	// TakesTurns means that the leader decides when the copy stops after it has failed its liveness check. Otherwise its
	// node stops it at once.
	TakesTurns bool `json:"takes_turns,omitempty"`
	// Users is nil if its users are those of the node.
	Users *Users `json:"users,omitempty"`
	// Purge means that the app is deleted for good: the data of the service is deleted with the process.
	Purge bool `json:"purge,omitempty"`
	// Volumes is the directory of the generation of its volumes, or else App.Volumes.
	Volumes string `json:"volumes,omitempty"`
	// VolumeState is nil if it has no volumes, or the rack has no records of them yet.
	VolumeState *VolumeState `json:"volume_state,omitempty"`
	// Handover is nil unless files move between the container of an old copy and a new volume.
	Handover *Handover `json:"handover,omitempty"`
}

// BuildAssignment is what a build process needs in addition to its image.
type BuildAssignment struct {
	ID     BuildID `json:"id"`
	Source string  `json:"source"` // digest of the tar in the object store
	// Services are the services to build or mirror; identical build sections are built once.
	Services []ServiceSpec `json:"services"`
	// Args are the build arguments, on top of the environment. Secret.
	Args    map[string]string `json:"args,omitempty"`
	Options BuildOptions      `json:"options"`
	// Inputs say what each service gets besides Args, or instead of them. Secret.
	Inputs ServiceInputs `json:"inputs,omitempty"`
	// Registries are the logins for pulling images. Secret.
	Registries []RegistryLogin `json:"registries,omitempty"`
	// Platforms are the platforms of the rack's nodes. An image that exists for several of them is mirrored for all of
	// these.
	Platforms []string `json:"platforms,omitempty"`
	// AppCreated tells the app from others that had its name. Older servers do not send it.
	AppCreated time.Time `json:"app_created,omitzero"`
	// Team owns the app, and its apps share the results of build steps. It is nil if an older server sent the assignment.
	Team *BuildTeam `json:"team,omitempty"`
	// Fork means that strangers wrote the source. No result of its steps may serve another app.
	Fork bool `json:"fork,omitempty"`
	// Pulls is zero if an older server sent the assignment.
	Pulls PullOptions `json:"pulls,omitzero"`
}

// BuildTeam identifies the team of a build. The zero value stands for all apps without a team.
type BuildTeam struct {
	Name TeamName `json:"name,omitempty"`
	// Created tells the team from others that had its name.
	Created time.Time `json:"created,omitzero"`
}

// AssignmentSet is the complete, newest set of assignments for one node.
type AssignmentSet struct {
	// Version is the index of the state that the set was derived from.
	Version     uint64       `json:"version"`
	Assignments []Assignment `json:"assignments"`
}

// Heartbeat is what an agent sends at the interval that the server sets.
type Heartbeat struct {
	Node   NodeID        `json:"node"`
	Router *RouterStatus `json:"router,omitempty"`
	// Used is the measured usage, not what is reserved.
	Used Amount    `json:"used"`
	At   time.Time `json:"at"`
	// Loads is what each process uses; most heartbeats leave it out.
	Loads *Loads `json:"loads,omitempty"`
	// Disk is the newest measurement; nil if there is none. VolumesPending means that the agent has just started, and
	// does not know Disk.Oversized yet.
	Disk           *Disk `json:"disk,omitempty"`
	VolumesPending bool  `json:"volumes_pending,omitempty"`
	// Edge is nil while the agent does not know it yet.
	Edge *EdgeReport `json:"edge,omitempty"`
	// Inventory is nil until the agent has taken it in this session.
	Inventory *Inventory `json:"inventory,omitempty"`
	// WireGuard is nil if the agent has none.
	WireGuard *WireGuard `json:"wireguard,omitempty"`
	// Paths is nil while the agent does not know them yet.
	Paths *Paths `json:"paths,omitempty"`
	// Conditions has the faults that the agent has found. It is nil while the agent does not know them yet.
	Conditions *NodeConditions `json:"conditions,omitempty"`
	// Reaches lists the nodes that the leader does not hear, but that answer this node now; nil for none.
	Reaches *[]NodeID `json:"reaches,omitempty"`
}

// Loads is the usage of each process.
type Loads map[ProcessID]Load

// Load is the measured usage of a process.
type Load struct {
	CPU    MilliCPU `json:"cpu"`    // average since the last measurement
	Memory Bytes    `json:"memory"` // without what the kernel can reclaim
	// Callers is how many connections to it are open that come from no router. Only services that may sleep have it.
	Callers int `json:"callers,omitempty"`
}
