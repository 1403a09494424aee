package api

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// VolumeID is "V" and ten letters.
type VolumeID string

// VolumeRecord is what the rack knows about the volumes of a service on one node. They are on the same node, and are
// replaced together. The ID stays the same when they are replaced or get another node.
type VolumeRecord struct {
	ID      VolumeID    `json:"id"`
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	// Slot is the copy that they belong to, if each has its own; otherwise 1.
	Slot int `json:"slot"`
	// Resource is the type of the database, "" for a service of the manifest. PerNode means that the service has a copy on
	// each node, with its own volumes.
	Resource string `json:"resource,omitempty"`
	PerNode  bool   `json:"per_node,omitempty"`
	// Shared lists the shared volumes that it has had. Service is then the home of all services that have them, see
	// ServiceSpec.VolumeHome, and need not exist any more.
	Shared []string `json:"shared,omitempty" since:"12"`
	// Current is the generation in use. Older are those that it replaced, newest first.
	Current Generation   `json:"current"`
	Older   []Generation `json:"older,omitempty"`
	// Standbys are the other copies of a database. Replication is nil if it has never had one.
	Standbys    []Standby    `json:"standbys,omitempty"`
	Replication *Replication `json:"replication,omitempty"`
	// Restore is the last restore; nil for none.
	Restore *Restore `json:"restore,omitempty"`
	// Archive is what the vault has of a database; nil for nothing.
	Archive *Archive `json:"archive,omitempty"`
	// Move is the last move; nil for none.
	Move *VolumeMove `json:"move,omitempty" since:"12"`
	// Backups are those of the volumes of a service, newest first; a database has others. BackedUp is when the last one
	// began, also if it was deleted since.
	Backups  []VolumeBackup `json:"backups,omitempty" since:"12"`
	BackedUp time.Time      `json:"backed_up,omitzero" since:"12"`
	// Generations is the highest number that a generation has had.
	Generations int32 `json:"generations"`
	// Version is the server that an upgrade, or the way back from one, has given a database; nil if there was none.
	Version *DatabaseVersion `json:"version,omitempty"`
	// Bucket means that its files are the objects of a bucket. It has no Resource, as they are kept like any files.
	Bucket bool `json:"bucket,omitzero" since:"13"`
	// Password is the last change of the password of a database; nil for none.
	Password *Password `json:"password,omitempty"`
}

// Key returns the key of the service.
func (r *VolumeRecord) Key() ServiceKey { return ServiceKey{r.App, r.Service} }

// Serves reports whether its data are those of a database or a bucket, which other services use over the network.
func (r *VolumeRecord) Serves() bool { return r.Resource != "" || r.Bucket }

// Type returns the type of the resource that has the volume, or "" if a service has it.
func (r *VolumeRecord) Type() string {
	if r.Bucket {
		return TypeBucket
	}
	return r.Resource
}

// Name returns the name by which users know the service: that of the resource, if it is one.
func (r *VolumeRecord) Name() string {
	if r.Serves() {
		return string(r.Service.Resource())
	}
	return string(r.Service)
}

// Restoring reports whether a restore is in progress.
func (r *VolumeRecord) Restoring() bool {
	return r.Restore != nil && r.Restore.Status == RestoreRunning
}

// All returns the generations that have a directory on a node, the one in use first.
func (r *VolumeRecord) All() []Generation {
	all := append([]Generation{r.Current}, r.Older...)
	for _, s := range r.Standbys {
		all = append(all, s.Generation)
	}
	if r.Restoring() {
		all = append(all, r.Restore.Into)
	}
	if r.Moving() && !r.Move.Switch {
		all = append(all, r.Move.Into)
	}
	return slices.DeleteFunc(all, func(g Generation) bool { return g.Node == "" })
}

// Pinned reports whether the copies of a service run only on the node that has their volumes.
func (s *ServiceSpec) Pinned() bool {
	return !s.Agent && slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Kept() })
}

// Generation is one set of contents of the volumes of a service: a directory on a node.
type Generation struct {
	Number int32 `json:"number"` // from 1
	// Node is "" until a process has started on it. NodeName is still known when the node has been removed.
	Node     NodeID `json:"node,omitempty"`
	NodeName string `json:"node_name,omitempty"`
	// Directory is its directory below that of all volumes of the node. It has one for the service, and that has one for
	// each volume.
	Directory string    `json:"directory"`
	Created   time.Time `json:"created"`
	// Since is when it last replaced another generation; zero if it never has.
	Since time.Time `json:"since,omitzero"`
	// Order replaces Since where generations are compared. It is set only if a wrong clock has given an earlier
	// generation a later time.
	Order time.Time `json:"order,omitzero" since:"14"`
	// Backup is the backup that it was filled from; "" if it began empty.
	Backup BackupID `json:"backup,omitempty"`
	// Imported means that an import filled it.
	Imported bool `json:"imported,omitzero" since:"14"`
	// Moment is the time to which the WAL after that backup was replayed; zero if it was not a base backup.
	Moment time.Time `json:"moment,omitzero"`
	// Version is the server that its data need, if an upgrade lies between it and the generation in use.
	Version *DatabaseVersion `json:"version,omitempty"`
	// Used lists the volumes that have had data, as Volume.Directory names them: a process has started on them, and for a
	// database it has also accepted connections. No process starts while one of them is missing.
	Used []string `json:"used,omitempty"`
	// Missing is since when the node does not find one of these; zero if it does.
	Missing time.Time `json:"missing,omitzero"`
	// Until is the earliest time at which a generation that is not in use is deleted. Unfinished means that a restore
	// into it failed.
	Until      time.Time `json:"until,omitzero"`
	Unfinished bool      `json:"unfinished,omitempty"`
	// Moved means that a move replaced it, so the next generation began with all its data.
	Moved bool `json:"moved,omitempty" since:"12"`
	// Retained means that an automatic restore replaced it. It stays until a user deletes it or removes its node.
	Retained bool `json:"retained,omitzero" since:"14"`
	// Unproved is the backup of its data that the restore which replaced it has made, until that passes its test. As long
	// as it is set, only a user can delete the generation.
	Unproved BackupID `json:"unproved,omitzero" since:"16"`
}

// Source returns the words for what a generation was filled from; "" if it began empty.
func (g *Generation) Source() string {
	switch {
	case !g.Moment.IsZero():
		return "the state of " + FormatMoment(g.Moment.Truncate(time.Second))
	case g.Imported:
		return "an imported dump"
	case g.Backup != "":
		return "backup " + string(g.Backup)
	}
	return ""
}

// KeptGeneration is how long a generation is kept after it was replaced.
const KeptGeneration = 24 * time.Hour

// Left returns when an older generation went out of use. It has nothing that was written later.
func (g *Generation) Left() time.Time { return g.Until.Add(-KeptGeneration) }

// Replaced returns the generation whose place the one in use has taken; nil if that is not kept.
func (r *VolumeRecord) Replaced() *Generation {
	return r.firstOlder(func(g *Generation) bool { return g.Left().Equal(r.Current.Since) })
}

// firstOlder returns the first older generation that is whole and fits; nil for none.
func (r *VolumeRecord) firstOlder(fits func(*Generation) bool) *Generation {
	for i := range r.Older {
		if g := &r.Older[i]; !g.Unfinished && fits(g) {
			return g
		}
	}
	return nil
}

// RevertCommand returns the command that goes back to a generation of a volume, which has a name or an ID. It names the
// generation, so it means the same after the data have moved or were replaced again.
func RevertCommand(app AppName, volume string, generation int32) string {
	return fmt.Sprintf("slipway backups undo %s --generation %d -a %s", volume, generation, app)
}

// Undo returns the end of a message, with the command that goes back to what was Replaced; "" if there is none.
func (r *VolumeRecord) Undo() string {
	g := r.Replaced()
	if g == nil {
		return ""
	}
	return "; to go back: " + RevertCommand(r.App, string(r.ID), g.Number)
}

// RestoreStatus is the status of a restore.
type RestoreStatus string

// The statuses of a restore.
const (
	RestoreRunning RestoreStatus = "running" // the backup is being loaded; the old data are in use
	RestoreDone    RestoreStatus = "done"    // the data of the backup are in use
	RestoreFailed  RestoreStatus = "failed"  // the old data are still in use; Message says why
)

// Restore is the attempt to replace the data of a database with those of a backup.
type Restore struct {
	Backup BackupID      `json:"backup"`
	Status RestoreStatus `json:"status"`
	// Into is the generation that it fills, and Process the database server that does so; "" until that is created.
	Into    Generation `json:"into"`
	Process ProcessID  `json:"process,omitempty"`
	Message string     `json:"message,omitempty"`
	Author  string     `json:"author,omitempty"`
	Ended   time.Time  `json:"ended,omitzero"`
	// Set is the backup of the whole app From that Backup is a part of; "" for none. Filled means that the data are
	// loaded, and wait for the other parts, or for those who use the present data.
	Set    BackupID `json:"set,omitempty"`
	From   AppName  `json:"from,omitempty"`
	Filled bool     `json:"filled,omitempty"`
	// Files is set if the backup is of the volumes of a service. No process fills the generation then.
	Files *FileRestore `json:"files,omitempty" since:"12"`
	// Point is set if the data come from an archive. Backup is then its base backup.
	Point *Point `json:"point,omitempty"`
	// Upgrade is set, and Backup is not, if the data come from the database itself.
	Upgrade *ResourceUpgrade `json:"upgrade,omitempty"`
	// Import is set, and Backup is not, if a client has uploaded the data.
	Import *ResourceImport `json:"import,omitzero" since:"14"`
	// Course is nil for a restore that began before format 13.
	Course *Course `json:"course,omitzero" since:"13"`
}

// Source returns the words for what is restored.
func (r *Restore) Source() string {
	if r.Point != nil || r.Import != nil {
		return r.Into.Source()
	}
	if r.Files != nil && r.Files.Rescue != nil {
		return "process " + string(r.Files.Rescue.Process)
	}
	return "backup " + string(r.Backup)
}

// StartMax is how long a service may take to become ready on another generation before that counts as a failure.
const StartMax = 10 * time.Minute

// AwaitRestore reports whether to go on waiting for the restore into a generation, or returns why it has failed. ready
// means that the database accepts connections on the generation in use.
func (r *VolumeRecord) AwaitRestore(generation int32, ready bool, now time.Time) (more bool, err error) {
	switch last := r.Restore; {
	case last != nil && last.Into.Number == generation && last.Status == RestoreFailed && last.Upgrade != nil:
		return false, Errorf(CodeConflict, "%s was not upgraded: %s; it keeps %s and all its data", r.Name(), last.Message,
			last.Upgrade.From)
	case last != nil && last.Into.Number == generation && last.Status == RestoreFailed && last.Import != nil:
		return false, Errorf(CodeConflict, "the import into %s failed, and its data is unchanged: %s", r.Name(), last.Message)
	case last != nil && last.Into.Number == generation && last.Status == RestoreFailed:
		return false, Errorf(CodeConflict, "%s was not restored: %s; the data of %s has not changed", last.Source(),
			last.Message, r.Name())
	case r.Restoring() && last.Into.Number == generation:
		return true, nil
	case last.Patch() != nil && last.Into.Number == generation:
		if last.Course != nil && last.Course.Settled.IsZero() {
			return true, nil
		}
	case last == nil || r.Current.Number != generation:
		return false, Errorf(CodeConflict, "somebody else has changed the volume of %s; see: slipway volumes -a %s",
			r.Name(), r.App)
	}
	return r.AwaitStart(ready, now.Sub(r.Restore.Ended))
}

// AwaitStart reports whether to go on waiting until a service is ready on the generation that has come into use.
func (r *VolumeRecord) AwaitStart(ready bool, waited time.Duration) (more bool, err error) {
	if ready || waited < StartMax {
		return !ready, nil
	}
	return false, Errorf(CodeConflict, "%s is not ready on generation %d after %s; see: slipway why %s -a %s%s",
		r.Name(), r.Current.Number, StartMax, r.Service, r.App, r.Undo())
}

// VolumeStatus is a record with what follows from the rest of the state.
type VolumeStatus struct {
	VolumeRecord
	// Ready means that a copy is ready on the generation in use. Loss says why none can be; nil if one can.
	Ready bool  `json:"ready"`
	Loss  *Loss `json:"loss,omitempty"`
	// Waiting says why the restore in progress has no node.
	Waiting string `json:"waiting,omitempty"`
	// WaitsFor is what the restore, upgrade or move in progress waits for; nil for nothing.
	WaitsFor *Blocker `json:"waits_for,omitempty"`
	// Idle means that no copy should run on the volumes now, so there is none to wait for.
	Idle bool `json:"idle,omitempty"`
	// Services are those that have the volumes, unless that is only the one that the record is named after.
	Services []ServiceName `json:"services,omitempty"`
	// RenamedTo has the present names of its resource or shared volumes, if the manifest has renamed them.
	RenamedTo []string `json:"renamed_to,omitempty"`
}

// WayBack returns the generation for a revert that names none; nil if there is none. What a move has left is only an
// earlier state of the data in use. It is taken if there is nothing else, and nobody can mean to undo a restore.
func (v *VolumeStatus) WayBack() *Generation {
	g := v.firstOlder(func(g *Generation) bool { return !g.Moved })
	if g == nil && (v.Restore == nil || v.Loss != nil) {
		return v.firstOlder(func(g *Generation) bool { return g.Moved })
	}
	return g
}

// Loss says why the data of a volume cannot be used, and how to go on without them.
type Loss struct {
	Since time.Time `json:"since,omitzero"`
	// Cause says where the data are. If is what the commands in Next assume; "" for nothing.
	Cause string `json:"cause"`
	If    string `json:"if,omitempty"`
	// Next are commands, to be run in this order. Backup says what the rack has instead of the data.
	Next   []string `json:"next"`
	Backup string   `json:"backup"`
}

// String returns all of it in one line.
func (l *Loss) String() string {
	return fmt.Sprintf("%s; %s; %s: %s", l.Cause, l.Backup, strings.TrimPrefix(l.If+", run", ", "),
		strings.Join(l.Next, "; then: "))
}

// VolumeState tells a node what it must find in the volumes of a process.
type VolumeState struct {
	// Used and Since are those of the generation.
	Used  []string  `json:"used,omitempty"`
	Since time.Time `json:"since,omitzero"`
	// First is the directory of the first generation. It tells the app from others that had its name.
	First string `json:"first,omitempty"`
}

// Successor says where the data of a volume went when its generation was replaced. The old node keeps it in a file, so
// that servers which were restored to an earlier state cannot start the service on the old data.
type Successor struct {
	// Node is a name, and Directory is that of the service, below that of all volumes on that node.
	Node      string `json:"node"`
	Directory string `json:"directory"`
	// Since is the Rank of the new generation.
	Since time.Time `json:"since"`
}

// SuccessorSuffix is that of the file beside a volume that has its Successor as JSON.
const SuccessorSuffix = "@replaced"

// Rank returns a time that is later than that of every generation which came into use before this one.
func (g Generation) Rank() time.Time {
	if g.Order.IsZero() {
		return g.Since
	}
	return g.Order
}
