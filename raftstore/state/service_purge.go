package state

import (
	"slices"

	"slipway/api"
)

// PurgeService removes the volumes of a service that is no longer in any current release. It creates a process for
// each of their Directories.
type PurgeService struct {
	Key       api.ServiceKey
	Processes []api.ProcessID
}

// Type is the name of the command in the log.
func (PurgeService) Type() string { return "purge_service" }

func (cmd PurgeService) apply(c *change) *api.Error {
	a, err := c.app(cmd.Key.App)
	if err != nil {
		return err
	}
	s, _ := c.Service(cmd.Key)
	_, wanted := c.Spec(c.TargetRelease(&a), cmd.Key.Service)
	for range c.LiveOf(cmd.Key) {
		wanted = true
	}
	for _, r := range c.RecordedVolumes(cmd.Key) {
		wanted = wanted || c.mayHaveOtherUsers(r) && len(c.Sharers(cmd.Key))+len(c.UsersOf(r)) > 0
	}
	if wanted || s != nil && len(s.Want) > 0 {
		return api.Errorf(api.CodeConflict, "%s is in use", cmd.Key)
	}
	records := c.VolumesOf(cmd.Key)
	if len(records) == 0 ||
		!c.purgeAll(cmd.Processes, Directories(records), "the data of "+cmd.Key.String()+" was deleted") {
		return api.NotFound("volume of service", string(cmd.Key.Service), nil)
	}
	for _, r := range c.RecordedVolumes(cmd.Key) {
		c.eraseVolume(r)
	}
	for _, p := range slices.Collect(c.ProcessesOf(cmd.Key)) {
		c.eraseProcess(p) // the next copy may run on any node
	}
	for _, b := range c.Backups(a.Name, cmd.Key.Service) {
		c.forgetBackup(b)
	}
	c.event("service.purged", a.Name, cmd.Key.String(), "")
	return nil
}

// purgeAll removes directories, each with one of the processes. It returns false if their numbers differ.
func (c *change) purgeAll(processes []api.ProcessID, dirs []Directory, cause string) bool {
	if len(processes) != len(dirs) {
		return false
	}
	for i, d := range dirs {
		c.purge(processes[i], d, cause)
	}
	return true
}

// purge tells a node to remove a directory of volumes. If the node is gone, so is its disk.
func (c *change) purge(id api.ProcessID, d Directory, cause string) {
	if _, ok := c.Node(d.Node); !ok {
		return
	}
	c.saveProcess(api.Process{
		ID: id, Kind: api.KindPurge, Run: &api.RunSpec{Purge: d.Path, PurgeSince: d.Since}, Node: d.Node,
		Created: c.at, Cause: cause, Desired: api.DesiredStop,
		Observed: api.ProcessStatus{State: api.StateAssigned, Health: api.HealthUnknown},
	})
}

// checkPurged refuses services whose old directory a node still has to remove, because the new data would be removed
// with it. A service whose volumes have a record has moved on to another generation.
func (c *change) checkPurged(a *api.App, services []api.ServiceSpec) *api.Error {
	for p := range c.ProcessesOf(api.ServiceKey{}) {
		if p.Run == nil || p.Run.Purge == "" {
			continue
		}
		for i := range services {
			if p.Run.Purge == VolumeDir(a)+"/"+string(services[i].Home()) &&
				len(c.RecordedVolumes(services[i].HomeIn(a.Name))) == 0 {
				return api.Errorf(api.CodeConflict,
					"node %s has not removed the old data of %s yet; deploy again when it has, or give the resource another name",
					p.Node, services[i].Name)
			}
		}
	}
	return nil
}
