package manifest

import (
	"strconv"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// backupsMost is the most backups that a resource can keep.
const backupsMost = 100

// backups returns how many backups of a resource to keep: 0 if the manifest does not say, negative for none.
func (l *loader) backups(r *Resource) int {
	text := r.Options["backups"]
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	switch {
	case err != nil || n < 0 || n > backupsMost:
		l.Problem(r.node.Get("options", "backups"), "resource %s: backups must be how many are kept, from 0 to %d",
			tree.Short(string(r.Name)), backupsMost)
	case n == 0:
		return -1
	}
	return n
}

// historyMost is the most days that a database can go back.
const historyMost = 365

// history returns how many days a database can go back: 0 if the manifest does not say, negative for none.
func (l *loader) history(r *Resource) int {
	text, at, called := r.Options["history"], r.node.Get("options", "history"), tree.Short(string(r.Name))
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	switch {
	case !r.engine().Archive.Can():
		l.Problem(at, "resource %s: a %s cannot be restored to a point in time", called, r.Kind()).
			Hint("remove the option history")
	case err != nil || n < 0 || n > historyMost:
		l.Problem(at, "resource %s: history must be how many days it can go back, from 0 to %d", called, historyMost)
	case n == 0:
		return -1
	case l.backups(r) < 0:
		l.Problem(at, "resource %s: backups: 0 turns its history off too", called).Hint("remove one of the two options")
	}
	return n
}

// backupSchedule returns when the backups of a resource begin; "" if the manifest does not say.
func (l *loader) backupSchedule(r *Resource) string {
	mayBeFrequent := allowsFrequentBackups(&api.ServiceSpec{Resource: r.Kind()})
	return l.checkSchedule(r.node.Get("options", "schedule"), r.Options["schedule"],
		"resource "+tree.Short(string(r.Name)), mayBeFrequent)
}
