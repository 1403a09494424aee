package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Recovery is what the rack needs in order to come back from its bucket.
type Recovery struct {
	// Recipient is the public part of the recovery key, as age writes it; "" for none.
	Recipient  string    `json:",omitempty"`
	KeyCreated time.Time `json:",omitzero"`
	// Life is where the rack writes in the bucket. Former are the lives of the racks that it was restored from, the last
	// one first. It only reads there: those racks may still run.
	Life   Life   `json:",omitzero"`
	Former []Life `json:",omitempty"`
	// Status is what the leader has noted last.
	Status    api.BucketStatus `json:",omitzero"`
	Comebacks []api.Comeback   `json:",omitempty"`
	// Drill means that this is a scratch rack, which changes nothing outside itself.
	Drill bool `json:",omitempty"`
	// Declined means that an admin has decided to run the rack without a bucket.
	Declined bool `json:",omitzero" since:"16"`
}

// Life is the time in which one rack writes to one folder of one bucket.
type Life struct {
	ID string
	// Epoch is that of the servers. A rack with another one is a copy, and must begin a life of its own.
	Epoch string
	// Bucket is its URL; "" once the rack has left it.
	Bucket string
	Began  time.Time
	// Dumps is the folder with the backups of databases. That of the first life is the one of earlier versions.
	Dumps string
}

// LifeFolder returns the folder of a life in the bucket. No app has a name that begins like it.
func LifeFolder(rack, life string) string { return rack + "/_" + life + "/" }

// The commands about the way back from the bucket.
type (
	// SetRecoveryKey sets the key to which states in the bucket are encrypted. It replaces one only with Replace.
	SetRecoveryKey struct {
		Recipient string
		Replace   bool
	}
	// BeginLife gives the rack a new folder in its bucket. With another epoch than before, or with Twin, another rack may
	// use the old one. Then all that is there counts as not stored, and nothing is removed there.
	BeginLife struct {
		ID, Epoch string
		Twin      bool
	}
	// NoteBucket records the status of the bucket in a life.
	NoteBucket struct {
		Life   string
		Status api.BucketStatus
	}
	// BeginComeback is the first command of a rack that was restored from its bucket. It removes all nodes, and has the
	// data that were on them restored.
	BeginComeback struct{ Drill bool }
	// NoteComeback records the progress of one restore.
	NoteComeback struct{ Comeback api.Comeback }
)

// Type names of the commands in the log.
func (SetRecoveryKey) Type() string { return "set_recovery_key" }
func (BeginLife) Type() string      { return "begin_life" }
func (NoteBucket) Type() string     { return "note_bucket" }
func (BeginComeback) Type() string  { return "begin_comeback" }
func (NoteComeback) Type() string   { return "note_comeback" }

// recoveryCommand is one of these commands. It changes a copy of the record, whose slices are shared.
type recoveryCommand interface {
	changeRecovery(c *change, r *Recovery) *api.Error
}

// theRecovery is the key of the only record in its table.
const theRecovery = "recovery"

// formerMax is how many former lives are remembered.
const formerMax = 8

// Recovery returns the record, which is empty in a rack that has never had a bucket.
func (v *View) Recovery() Recovery {
	if r, ok := table.Get(v.recovery, theRecovery); ok {
		return *r
	}
	return Recovery{}
}

// DumpFolders returns the folders of the bucket that may have backups of databases. New ones go into the first.
func (v *View) DumpFolders() []string {
	r := v.Recovery()
	all := []string{cmp.Or(r.Life.Dumps, v.Rack().ClusterID+"/")}
	for _, l := range r.Former {
		all = append(all, l.Dumps)
	}
	return slices.Compact(all)
}

// IsCopy reports whether servers in an epoch have the state of another rack, which may still use its folders in the
// bucket. Before the first life, that holds in every epoch but the first: the rack was restored or recovered.
func (v *View) IsCopy(epoch string) bool {
	if life := v.Recovery().Life; life.ID != "" {
		return life.Epoch != epoch
	}
	return !v.older().restoredRackOwnsBucket() && epoch != "" && !strings.HasPrefix(epoch, "1-")
}

// LastAudit returns the newest event that a user has caused; nil for none.
func (v *View) LastAudit() (last *api.Event) {
	for last = range table.Values(v.audit, "") {
	}
	return last
}

func (c *change) changeRecovery(cmd recoveryCommand) *api.Error {
	r := c.Recovery()
	if err := cmd.changeRecovery(c, &r); err != nil {
		return err
	}
	put(c, &c.recovery, theRecovery, &r)
	return nil
}

// leaveBucket ends the life in a bucket. If the rack came back to its folder, it would find files that it has removed.
func (c *change) leaveBucket() {
	if r := c.Recovery(); r.Life.Bucket != "" {
		r.Life.Bucket, r.Status = "", api.BucketStatus{}
		put(c, &c.recovery, theRecovery, &r)
	}
}

func (cmd SetRecoveryKey) apply(c *change) *api.Error { return c.changeRecovery(cmd) }

func (cmd SetRecoveryKey) changeRecovery(c *change, r *Recovery) *api.Error {
	switch _, has := c.BackupStore(); {
	case !has:
		return api.Errorf(api.CodeNotFound, "the rack has no bucket for backups; set one with: slipway rack bucket set")
	case cmd.Recipient == "":
		return api.Errorf(api.CodeInvalid, "a recovery key needs its public part")
	case r.Recipient != "" && !cmd.Replace:
		return api.Errorf(api.CodeConflict,
			"the rack has recovery key %s already; to make a new one: slipway rack bucket key --replace",
			api.RecoveryKeyID(r.Recipient))
	}
	r.Recipient, r.KeyCreated = cmd.Recipient, c.at
	c.event("bucket.key", "", api.RecoveryKeyID(cmd.Recipient), "opens the states in the bucket from now on")
	return nil
}

func (cmd BeginLife) apply(c *change) *api.Error { return c.changeRecovery(cmd) }

func (cmd BeginLife) changeRecovery(c *change, r *Recovery) *api.Error {
	store, ok := c.BackupStore()
	if !ok || cmd.ID == "" || cmd.ID == r.Life.ID {
		return api.Errorf(api.CodeConflict, "life %q needs a bucket and a new ID", cmd.ID)
	}
	next := Life{ID: cmd.ID, Epoch: cmd.Epoch, Bucket: store.URL(), Began: c.at, Dumps: c.DumpFolders()[0]}
	if cmd.Twin || c.IsCopy(cmd.Epoch) {
		r.Life.Dumps = next.Dumps // before the first life, that is all there is to remember
		next.Dumps = LifeFolder(c.Rack().ClusterID, cmd.ID) + "dumps/"
		r.Former = append([]Life{r.Life}, r.Former[:min(len(r.Former), formerMax-1)]...)
		c.disownDumps()
	}
	r.Life, r.Status = next, api.BucketStatus{}
	c.event("bucket.life", "", cmd.ID, "the rack writes to "+store.URL()+"/"+LifeFolder(c.Rack().ClusterID, cmd.ID))
	return nil
}

// disownDumps forgets which backups are in the bucket: they are those of another rack now.
func (c *change) disownDumps() {
	for _, b := range slices.Collect(c.AllBackups()) {
		own := *b
		own.Elsewhere, own.StoreProblem = "", ""
		c.saveBackup(own)
	}
	for _, d := range slices.Collect(c.DeletedApps()) {
		own := *d
		own.Backups = slices.Clone(d.Backups)
		for i := range own.Backups {
			own.Backups[i].Elsewhere, own.Backups[i].StoreProblem = "", ""
		}
		c.saveDeletedApp(own)
	}
	for _, l := range slices.Collect(c.Leftovers()) {
		c.eraseLeftover(l.Name)
	}
}

func (cmd NoteBucket) apply(c *change) *api.Error { return c.changeRecovery(cmd) }

func (cmd NoteBucket) changeRecovery(c *change, r *Recovery) *api.Error {
	if cmd.Life != r.Life.ID || r.Life.Bucket == "" {
		return api.Errorf(api.CodeConflict, "life %s has ended", cmd.Life)
	}
	old, now := r.Status, cmd.Status
	if now.Problem != "" && old.Problem == "" {
		c.event("bucket.failing", "", r.Life.Bucket, now.Problem)
	}
	if now.Problem == "" && old.Problem != "" {
		c.event("bucket.working", "", r.Life.Bucket, "")
	}
	if now.Damaged.Count > 0 && !now.Checked.Equal(old.Checked) {
		c.event("bucket.damaged", "", r.Life.Bucket, strings.Join(now.Damaged.First, ", "))
	}
	if len(now.Twins) > 0 && len(old.Twins) == 0 {
		c.event("bucket.twin", "", r.Life.Bucket, "life "+strings.Join(now.Twins, ", "))
	}
	r.Status = now
	return nil
}

func (cmd BeginComeback) apply(c *change) *api.Error { return c.changeRecovery(cmd) }

func (cmd BeginComeback) changeRecovery(c *change, r *Recovery) *api.Error {
	for _, n := range slices.Collect(c.Nodes()) {
		down := SetNodeStatus{Node: n.ID, Status: api.NodeDown, Reason: "the rack was restored from its bucket"}
		if err := cmp.Or(down.apply(c), (RemoveNode{Node: n.ID}).apply(c)); err != nil {
			return err
		}
	}
	r.Drill, r.Comebacks = cmd.Drill, nil
	for _, v := range c.VolumesInUse() {
		r.Comebacks = append(r.Comebacks, api.Comeback{App: v.App, Name: v.Name(), Volume: v.ID, Status: api.RestoreRunning})
	}
	c.event("rack.restored", "", c.Rack().Name, fmt.Sprintf("%d databases and volumes follow", len(r.Comebacks)))
	return nil
}

// VolumesInUse returns the records whose data a service of a manifest needs, and that only one node has.
func (v *View) VolumesInUse() (all []*api.VolumeRecord) {
	for a := range v.Apps() {
		for _, r := range v.Volumes(a.Name) {
			spec, used := v.SpecAt(r.Key())
			if used && v.TargetRelease(a) != "" && spec.Pinned() && !a.Deleting && r.Current.Node != "" {
				all = append(all, r)
			}
		}
	}
	return all
}

func (cmd NoteComeback) apply(c *change) *api.Error { return c.changeRecovery(cmd) }

func (cmd NoteComeback) changeRecovery(_ *change, r *Recovery) *api.Error {
	i := slices.IndexFunc(r.Comebacks, func(old api.Comeback) bool { return old.Volume == cmd.Comeback.Volume })
	if i < 0 || r.Comebacks[i].Status != api.RestoreRunning {
		return api.Errorf(api.CodeConflict, "volume %s is not coming back", cmd.Comeback.Volume)
	}
	r.Comebacks = slices.Clone(r.Comebacks)
	r.Comebacks[i] = cmd.Comeback
	return nil
}
