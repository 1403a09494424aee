package state

import (
	"cmp"
	"fmt"

	"slipway/api"
)

// LossOf returns why the generation in use cannot be used; nil if it can.
func (v *View) LossOf(r *api.VolumeRecord) *api.Loss {
	g, l := r.Current, &api.Loss{}
	n, known := v.Node(g.Node)
	switch {
	case g.Node == "":
		return nil
	case !known:
		l.Cause = fmt.Sprintf("the data of %s was on node %s, which was removed", r.Name(), g.NodeName)
		if gone, ok := v.Removal(g.Node); ok {
			l.Since = gone.At
		}
	case n.Status == api.NodeDown:
		l.Since, l.Cause = n.Since, fmt.Sprintf("the data of %s is on node %s, which is down", r.Name(), n.Name)
		l.If, l.Next = "if it does not come back", []string{"slipway nodes remove " + string(n.ID)}
	case !g.Missing.IsZero():
		l.Since, l.Cause = g.Missing, fmt.Sprintf("the data of %s is missing on node %s, perhaps because a disk is not mounted",
			r.Name(), n.Name)
		l.If = "if it is gone for good"
	default:
		return nil
	}
	if r.PerNode && (!known || n.Status == api.NodeDown) {
		return nil // the other nodes have their own
	}
	if v.older().volumesHaveNoRecords() {
		l.Next = append(l.Next, "slipway rack upgrade --finish")
	}
	if f := v.ForgottenOf(r); f != nil && f.Newest != nil {
		l.If, l.Next, l.Backup = "", f.Next, f.Cause
		return l
	}
	if usable := v.Usable(r); len(usable) > 0 {
		l.Next = []string{fmt.Sprintf("slipway resources failover %s --force -a %s", r.Name(), r.App)}
		l.Backup = fmt.Sprintf("node %s has a standby", usable[0].NodeName)
		return l
	}
	command, backup := v.wayBack(r)
	l.Next, l.Backup = append(l.Next, command), backup
	return l
}

// NodeLost reports whether the data of a record cannot be used because its node is down or was removed.
func (v *View) NodeLost(r *api.VolumeRecord) bool {
	n, known := v.Node(r.Current.Node)
	return r.Current.Node != "" && !r.PerNode && (!known || n.Status == api.NodeDown)
}

// wayBack returns the command that lets a service run without its data, and what the rack has instead.
func (v *View) wayBack(r *api.VolumeRecord) (command, backup string) {
	a, _ := v.App(r.App)
	_, deployed := v.Spec(v.TargetRelease(a), r.Service)
	deployed = deployed || v.mayHaveOtherUsers(r) && len(v.Sharers(r.Key())) > 0
	b, usual := v.lastBackup(r.Key())
	if command, backup = v.archiveWayBack(r, b); command != "" && deployed {
		return command, backup
	}
	if b != nil && deployed {
		name := v.BackupName(r)
		if !usual {
			name += " " + string(b.ID)
		}
		return fmt.Sprintf("slipway backups restore %s -a %s", name, r.App),
			"the last backup is from " + b.Created.UTC().Format("2006-01-02 15:04") + " UTC"
	}
	if command, made := v.filesBack(r); command != "" {
		return command, "the last backup is from " + made.UTC().Format("2006-01-02 15:04") + " UTC"
	}
	backup = "there is no backup"
	if !deployed {
		backup = "it is not in the manifest any more"
	}
	return fmt.Sprintf("slipway volumes give-up %s -a %s", v.VolumeName(r), r.App), backup
}

// lastBackup returns the newest backup that can be restored, a proved one if there is any; nil for none. usual means
// that a restore takes it if no backup is named.
func (v *View) lastBackup(k api.ServiceKey) (last *api.Backup, usual bool) {
	var kept []api.Backup
	for _, b := range v.Backups(k.App, k.Service) {
		if b.Status.Kept() {
			kept = append(kept, *b)
		}
	}
	if len(kept) == 0 {
		return nil, false
	}
	last = api.DefaultBackup(kept, k.Service)
	return cmp.Or(last, &kept[0]), last != nil
}
