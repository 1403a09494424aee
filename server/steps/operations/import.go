package operations

import (
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

func importSummary(r *api.VolumeRecord) string {
	if r.Restore.Import.Replace {
		return "replace the data of " + r.Name() + " with a dump"
	}
	return "import a dump into " + r.Name()
}

// importing describes an import whose data is not in use yet.
func importing(v *state.View, op api.Operation, r *api.VolumeRecord) api.Operation {
	var blocker *api.Blocker
	switch last := r.Restore; {
	case last.Filled:
		op.Step, op.Doing, blocker = 3, "switching to the imported data", v.NoSwitch(r)
	case last.Into.Node == "":
		op.Step, op.Doing, blocker = 1, "starting a second database", noRoom(v, r)
	default:
		op.Step, op.Doing = 2, "loading the dump"
	}
	op.Steps = dataSteps
	return going(op, blocker)
}

// awaitsBaseBackup reports whether a database serves imported data, and the base backup of that data is on its way.
func awaitsBaseBackup(v *state.View, r *api.VolumeRecord) bool {
	if id, _ := state.Unsettled(r); r.Restore == nil || id != state.RestoreID(r) {
		return false
	}
	lacks, obstacle := v.LacksBaseBackup(r)
	return lacks && obstacle == "" && servesNewData(v, r)
}

// baseBackupMax returns how long after its switch an import waits for the base backup. The wait is short if the archive
// has never received any log, because nothing shows that it works.
func baseBackupMax(r *api.VolumeRecord) time.Duration {
	if r.Archive == nil || r.Archive.Through.IsZero() {
		return 30 * time.Second
	}
	return api.StartMax
}
