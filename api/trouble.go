package api

import "time"

// TroubleKind says what kind of object has a trouble. Later versions may add kinds.
type TroubleKind string

// The kinds of trouble.
const (
	TroubleService     TroubleKind = "service"
	TroubleDatabase    TroubleKind = "database"    // a resource that the rack runs
	TroubleStandby     TroubleKind = "standby"     // its object is the resource
	TroubleConnections TroubleKind = "connections" // its object is the resource
	TroubleNode        TroubleKind = "node"
	TroubleServer      TroubleKind = "server"
	TroubleBucket      TroubleKind = "bucket" // its object says which aspect
	TroubleDisk        TroubleKind = "disk"
	TroubleVolume      TroubleKind = "volume"
	TroubleFiles       TroubleKind = "files"   // outside of volumes; its object is the service
	TroublePort        TroubleKind = "port"    // its object is the service, or APP/protection
	TroubleBackup      TroubleKind = "backup"  // its object is the resource
	TroubleArchive     TroubleKind = "archive" // its object is the resource
	TroubleCertificate TroubleKind = "certificate"
	TroubleDomain      TroubleKind = "domain"     // its object is the service
	TroubleBuild       TroubleKind = "build"      // its object is the app
	TroubleGit         TroubleKind = "git"        // its object is the app
	TroubleDeployment  TroubleKind = "deployment" // its object is the app
	TroubleOperation   TroubleKind = "operation"  // its object is the resource or the service
	TroubleTimer       TroubleKind = "timer"
	TroubleJob         TroubleKind = "job"   // its object is the name of the job
	TroubleDrain       TroubleKind = "drain" // of log lines
	TroubleAWS         TroubleKind = "aws"
	TroublePool        TroubleKind = "pool"
	TroubleUpgrade     TroubleKind = "upgrade"
	TroubleAlert       TroubleKind = "alert"    // of a manifest
	TroubleChannel     TroubleKind = "channel"  // for messages about troubles
	TroubleLogin       TroubleKind = "login"    // its object is "provider"
	TroubleVariable    TroubleKind = "variable" // its object is the reference to a shared value
	TroubleRequests    TroubleKind = "requests" // its object is the service
	TroubleNetwork     TroubleKind = "network"  // its object is the calling service, or a node
)

// TroubleKinds returns all kinds of trouble.
func TroubleKinds() []TroubleKind {
	return []TroubleKind{
		TroubleService, TroubleDatabase, TroubleStandby, TroubleNode, TroubleServer, TroubleBucket, TroubleDisk,
		TroubleVolume, TroubleBackup, TroubleArchive, TroubleCertificate, TroubleBuild, TroubleDeployment, TroubleTimer,
		TroubleDrain, TroubleAWS, TroublePool, TroubleUpgrade, TroubleAlert, TroubleChannel, TroubleGit, TroubleJob,
		TroubleOperation, TroubleVariable, TroubleFiles, TroublePort, TroubleConnections, TroubleLogin,
		TroubleRequests, TroubleDomain, TroubleNetwork,
	}
}

// The states of a service or database that has a trouble.
const (
	TroubleDown     = "down"     // no copy is ready
	TroubleCrashing = "crashing" // copies are ready now, but they end again and again
	TroubleDegraded = "degraded" // some copies are missing
)

// The reasons of a service or database that has a trouble.
const (
	ReasonOutOfMemory Reason = "out_of_memory"
	ReasonCrashed     Reason = "crashed"
	ReasonUnhealthy   Reason = "unhealthy"
	ReasonNotPlaced   Reason = "not_placed"
)

// Trouble is something that is wrong now.
type Trouble struct {
	// Key is the same as long as the object has a trouble, also if State changes: "service/shop/web". See TroubleKey.
	Key  string      `json:"key"`
	Kind TroubleKind `json:"kind"`
	// App is "" for a trouble of the rack. Object is the name of what has the trouble; for machines, the ID.
	App    AppName `json:"app,omitempty"`
	Object string  `json:"object"`
	// Route is the failing route of a trouble of the kind "requests", such as "POST /checkout". It is also the last part
	// of Key. It is "" if the trouble is about the whole service.
	Route string `json:"route,omitempty"`
	// State is one word: "down", "late", "failed". Summary says it in a few, without the app: "web is down".
	State   string `json:"state"`
	Summary string `json:"summary"`
	// Reason is the cause as far as the rack knows it, such as "out_of_memory"; else Kind and State: "backup_late".
	Reason Reason `json:"reason,omitempty"`
	// Urgent means that something does not serve, or that data are at risk now.
	Urgent bool `json:"urgent,omitempty"`
	// Since is when it began. If the state does not record that, it is when the leader noticed it.
	Since time.Time `json:"since,omitzero"`
	// Evidence has what the rack knows about it, one fact each.
	Evidence []string `json:"evidence,omitempty"`
	// Next has command lines that can be typed as they stand, in this order. Advice says what they cannot do.
	Next   []string `json:"next,omitempty"`
	Advice string   `json:"advice,omitempty"`
	// Cause is the key of the trouble that causes this one; "" for none. The caller may not be allowed to see it.
	Cause string `json:"cause,omitempty"`
	// Undo is set if the trouble began with the app's current deployment, and the rack knows of no other cause.
	Undo *TroubleUndo `json:"undo,omitempty"`
}

// TroubleUndo says how to undo the deployment with which a trouble began.
type TroubleUndo struct {
	// Release and Number identify the release that was live before it.
	Release ReleaseID `json:"release"`
	Number  int       `json:"number"`
	// Cancel means that the deployment is still running, so it must be cancelled instead of rolled back.
	Cancel bool `json:"cancel,omitempty"`
}

// TroubleKey returns the key of the trouble of an object. app is "" for an object of the rack.
func TroubleKey(kind TroubleKind, app AppName, object string) string {
	if app == "" {
		return string(kind) + "/" + object
	}
	return string(kind) + "/" + string(app) + "/" + object
}
