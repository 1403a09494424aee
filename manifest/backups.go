package manifest

import (
	"cmp"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest/cron"
	"slipway/manifest/internal/tree"
)

// shortestInterval is the least time between two scheduled backups, and fastestSchedule is a schedule with it.
const (
	shortestInterval = 5 * time.Minute
	fastestSchedule  = "*/5 * * * *"
)

// allowsFrequentBackups reports whether the data of a service may be backed up more than once an hour. That is true of
// files and caches. The dump of a database takes too long.
func allowsFrequentBackups(spec *api.ServiceSpec) bool {
	return spec.Database() == "" || engines.Of(spec.Resource).Cache
}

// appBackups applies the top-level key backups to the app's volumes, buckets and caches.
func (l *loader) appBackups(m *Manifest, n *tree.Node) {
	if len(n.Entries()) == 0 {
		return
	}
	schedule := l.checkSchedule(n.Get("schedule"), n.Get("schedule").String(""), "the app", true)
	restoreAfter := n.Get("restoreAfter").Seconds(0)
	if restoreAfter > 0 {
		schedule = cmp.Or(schedule, fastestSchedule)
	}
	covered := false
	for _, spec := range specsWithData(m) {
		switch {
		case allowsFrequentBackups(spec) && spec.Backups >= 0:
			spec.BackupSchedule = cmp.Or(spec.BackupSchedule, schedule)
			spec.RestoreAfter = restoreAfter
			covered = true
		case restoreAfter > 0 && !allowsFrequentBackups(spec) && spec.Copies < 2:
			l.warnNotRestored(n.Get("restoreAfter"), spec)
		}
	}
	if !covered {
		l.Warn(n, "backups has no effect, because the app has no volume, bucket or Redis that is backed up")
	}
}

// specsWithData returns the services and resources whose data is on one node.
func specsWithData(m *Manifest) (all []*api.ServiceSpec) {
	for i := range m.Services {
		if spec := &m.Services[i].Spec; spec.Pinned() {
			all = append(all, spec)
		}
	}
	for i := range m.Resources {
		if s := m.Resources[i].Service; s != nil && s.Spec.Pinned() {
			all = append(all, &s.Spec)
		}
	}
	return all
}

func (l *loader) warnNotRestored(at *tree.Node, database *api.ServiceSpec) {
	hint := "if its node is lost, restore it with: slipway backups restore " + string(database.Name.Resource())
	if engines.Of(database.Resource).Standbys.Can() {
		hint = "to survive the loss of its node, give it the option durable: true"
	}
	l.Warn(at, "backups.restoreAfter does not cover the database %s", database.Name.Resource()).Hint(hint)
}

// checkSchedule returns a schedule of backups, or reports why its owner cannot have it.
func (l *loader) checkSchedule(at *tree.Node, text, owner string, mayBeFrequent bool) string {
	if text == "" {
		return ""
	}
	const example = `write five fields of cron, in UTC, such as "30 2 * * *"`
	s, err := cron.Parse(text, "")
	if err != nil || strings.Contains(text, "TZ=") {
		l.Problem(at, "%s: the schedule of its backups cannot be read", owner).Hint(example)
		return ""
	}
	switch interval := s.ShortestInterval(); {
	case interval == 0:
		l.Problem(at, "%s: the schedule of its backups names a day that never comes", owner).Hint(example)
	case interval < time.Hour && !mayBeFrequent:
		l.Problem(at, "%s: backups can be made at most once an hour", owner).Hint(example)
	case interval < shortestInterval:
		l.Problem(at, "%s: backups must be at least five minutes apart", owner).Hint(`write "` + fastestSchedule + `"`)
	}
	return text
}
