package api

import (
	"path"
	"slices"
	"strings"
	"time"
)

// VolumeBackup is a backup of the volumes of one VolumeRecord.
type VolumeBackup struct {
	ID     BackupID     `json:"id"`
	Status BackupStatus `json:"status"`
	// Message says what went wrong, or why it is not proved.
	Message string    `json:"message,omitempty"`
	Reason  Reason    `json:"reason,omitzero" since:"13"`
	Author  string    `json:"author,omitempty"`
	Created time.Time `json:"created"`
	Ended   time.Time `json:"ended,omitzero"`
	// Volumes are those that it has, as Generation.Used names them. Paths has where processes saw each of them; ""
	// for one that was not in the manifest any more.
	Volumes []string `json:"volumes,omitempty"`
	Paths   []string `json:"paths,omitempty"`
	// Mounts is where each service saw them, if some are shared.
	Mounts []VolumeMount `json:"mounts,omitempty" since:"12"`
	// Files counts files, directories and links, and Size is the length of their contents, without holes. Added is the
	// space that it took on the servers in addition to the backups before.
	Files int64 `json:"files,omitempty"`
	Size  Bytes `json:"size,omitempty"`
	Added Bytes `json:"added,omitempty"`
	// Took is how long it took without its proof, and Frozen for how long of that the processes were frozen.
	Took   time.Duration `json:"took,omitempty"`
	Frozen time.Duration `json:"frozen,omitempty"`
	// Torn means that files changed while they were read, so they are not of one moment. It is never proved.
	Torn bool `json:"torn,omitempty"`
	// Set, Before, Keep and Expires are as in Backup.
	Set     *BackupSet `json:"set,omitempty"`
	Before  BackupID   `json:"before,omitempty"`
	Keep    int        `json:"keep,omitempty"`
	Expires time.Time  `json:"expires,omitzero"`
	// Deployment is the deployment that it precedes; "" for none. Down means that the active release was not ready on the
	// volumes when such a backup began.
	Deployment DeploymentID `json:"deployment,omitzero" since:"13"`
	Down       bool         `json:"down,omitzero" since:"13"`
	// Interim is as in Backup.
	Interim bool `json:"interim,omitzero" since:"14"`
}

// Locate returns where a backup has a path of the processes: the name of a volume, and the path in it.
func (b *VolumeBackup) Locate(mounted string) (string, error) {
	if len(b.Mounts) > 0 && !strings.ContainsRune(mounted, 0) {
		return b.locateShared(mounted)
	}
	clean, best := path.Clean(mounted), -1
	for i, at := range b.Paths {
		if at != "" && (clean == at || strings.HasPrefix(clean, at+"/")) && (best < 0 || len(at) > len(b.Paths[best])) {
			best = i
		}
	}
	if best < 0 || strings.ContainsRune(clean, 0) {
		return "", Errorf(CodeInvalid, "path %q is in no volume of backup %s; give an absolute path below: %s", mounted,
			b.ID, strings.Join(strings.Fields(strings.Join(b.Paths, " ")), ", "))
	}
	return b.Volumes[best] + strings.TrimPrefix(clean, b.Paths[best]), nil
}

// Backup returns a backup of the volumes; nil if there is none with the ID.
func (r *VolumeRecord) Backup(id BackupID) *VolumeBackup {
	if i := slices.IndexFunc(r.Backups, func(b VolumeBackup) bool { return b.ID == id }); i >= 0 {
		return &r.Backups[i]
	}
	return nil
}

// BackingUp returns the backup that is being made; nil for none.
func (r *VolumeRecord) BackingUp() *VolumeBackup {
	if len(r.Backups) > 0 && r.Backups[0].Status == BackupRunning {
		return &r.Backups[0]
	}
	return nil
}

// NewestBackup returns the backup that a restore takes if none is named; nil for none. One that is torn, or has what a
// restore was about to replace, counts only if there is no other.
func (r *VolumeRecord) NewestBackup() (found *VolumeBackup) {
	for i := range r.Backups {
		switch b := &r.Backups[i]; {
		case !b.Status.Kept():
		case b.Before == "" && !b.Torn:
			return b
		case found == nil:
			found = b
		}
	}
	return found
}

// FileRestore is what a Restore of the volumes of a service has in addition to that of a database.
type FileRestore struct {
	// App and Volume name the record that has the backup. Newest means that the caller named none.
	App    AppName  `json:"app"`
	Volume VolumeID `json:"volume"`
	Newest bool     `json:"newest,omitempty"`
	// Path is the only path that is restored, as processes see it; "" for all. It goes into the generation in use, so
	// Restore.Into has the number of that one, and no node.
	Path string `json:"path,omitempty"`
	// Rescue is set if Path comes from a process that has ended, and not from a backup.
	Rescue *Rescue `json:"rescue,omitempty" since:"13"`
	// Started is when the leader began to copy. Stopped is when it stopped the copies, to put Path in its place.
	Started time.Time `json:"started,omitzero"`
	Stopped time.Time `json:"stopped,omitzero"`
}

// Rescue is a stray that goes into a volume.
type Rescue struct {
	// Node keeps it for Process, which had it at Path.
	Process ProcessID `json:"process,omitempty" since:"13"`
	Node    NodeID    `json:"node,omitempty" since:"13"`
	Path    string    `json:"path,omitempty" since:"13"`
	// KeptUnder is as in Seen.
	KeptUnder AppName `json:"kept_under,omitzero" since:"14"`
	// Into is the directory of the volume, and the path in it.
	Into string `json:"into,omitempty" since:"13"`
}

// MoveStatus is the status of a move.
type MoveStatus string

// The statuses of a move.
const (
	MoveRequested MoveStatus = "requested" // it waits for its turn
	MoveCopying   MoveStatus = "copying"   // the service runs on the old node
	MovePaused    MoveStatus = "paused"    // the service is stopped, and the rest is copied
	MoveDone      MoveStatus = "done"      // the data on the new node are in use
	MoveFailed    MoveStatus = "failed"    // the old data are still in use; Message says why
)

// VolumeMove is the attempt to bring the data in use to another node.
type VolumeMove struct {
	Status MoveStatus `json:"status"`
	// From is the node that it leaves. Into is the generation that it fills, with its node.
	From NodeID     `json:"from"`
	Into Generation `json:"into"`
	// Drain means that the rack began it, because the node drains. Failures counts those in a row that failed before it.
	Drain    bool   `json:"drain,omitempty"`
	Failures int    `json:"failures,omitempty"`
	Author   string `json:"author,omitempty"`
	Message  string `json:"message,omitempty"`
	// Switch means that Into is a standby, which takes over in a planned switch.
	Switch bool `json:"switch,omitempty"`
	// Size is the length of the data, once it has ended; 0 if that is not known.
	Size Bytes `json:"size,omitempty"`
	// Stopped is when the pause began, and Resumed when a copy was healthy again.
	Stopped time.Time `json:"stopped,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	Resumed time.Time `json:"resumed,omitzero"`
	// Course is nil for a move that began before format 13.
	Course *Course `json:"course,omitzero" since:"13"`
}

// Moving reports whether a move is in progress.
func (r *VolumeRecord) Moving() bool {
	return r.Move != nil && r.Move.Status != MoveDone && r.Move.Status != MoveFailed
}

// RestoringFiles reports whether a backup of volumes is being restored.
func (r *VolumeRecord) RestoringFiles() bool { return r.Restoring() && r.Restore.Files != nil }

// Paused returns why no process may start on the volumes now; "" if one may.
func (r *VolumeRecord) Paused() string {
	switch {
	case r.Moving() && r.Move.Status == MovePaused:
		return "its volume is moving to node " + r.Move.Into.NodeName
	case r.RestoringFiles() && !r.Restore.Files.Stopped.IsZero():
		return "a path of its volume is being restored from " + r.Restore.Source()
	}
	return ""
}

// Returns reports whether a move or a restore has stopped the copies on the node of the volumes, or may have. Before
// format 13, only these copies may start there while the node is cordoned or drains.
func (r *VolumeRecord) Returns() bool {
	last := r.Restore
	return r.Move != nil && r.Move.Status != MoveDone && r.Move.From == r.Current.Node ||
		last != nil && last.Files != nil && !last.Files.Stopped.IsZero() && last.Into.Number == r.Current.Number
}

// AwaitMove reports whether to go on waiting for the move into a generation, or returns why it has failed. ready means
// that the service is ready on the generation in use, or need not be.
func (r *VolumeRecord) AwaitMove(generation int32, ready bool, now time.Time) (more bool, err error) {
	switch last := r.Move; {
	case last == nil || last.Into.Number != generation:
		return false, Errorf(CodeConflict, "somebody else has changed the volume of %s; see: slipway volumes -a %s",
			r.Name(), r.App)
	case last.Status == MoveFailed:
		return false, Errorf(CodeConflict, "%s was not moved: %s; its data stays on node %s", r.Name(), last.Message,
			r.Current.NodeName)
	case r.Moving():
		return true, nil
	}
	return r.AwaitStart(ready, now.Sub(r.Move.Ended))
}
