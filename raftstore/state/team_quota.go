package state

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// limit is one of the sums that a quota limits.
type limit struct {
	name string
	most int64
	of   func(api.Reserved) int64
	show func(int64) string
}

// limitsOf returns the limits that a quota sets.
func limitsOf(q *api.Quota) (all []limit) {
	size, count := func(n int64) string { return api.Bytes(n).String() }, func(n int64) string {
		return strconv.FormatInt(n, 10)
	}
	cores := func(n int64) string { return strings.TrimSuffix(api.MilliCPU(n).String(), " cpu") }
	all = withLimit(all, q.CPU, "cpu", cores, func(r api.Reserved) int64 { return int64(r.CPU) })
	all = withLimit(all, q.Memory, "memory", size, func(r api.Reserved) int64 { return int64(r.Memory) })
	all = withLimit(all, q.Disk, "disk", size, func(r api.Reserved) int64 { return int64(r.Disk) })
	all = withLimit(all, q.GPUs, "gpus", count, func(r api.Reserved) int64 { return int64(r.GPUs) })
	all = withLimit(all, q.Apps, "apps", count, func(r api.Reserved) int64 { return int64(r.Apps) })
	return withLimit(all, q.Previews, "previews", count, func(r api.Reserved) int64 { return int64(r.Previews) })
}

func withLimit[T ~int | ~int64](
	all []limit, most *T, name string, show func(int64) string, of func(api.Reserved) int64,
) []limit {
	if most == nil {
		return all
	}
	return append(all, limit{name, int64(*most), of, show})
}

// Room is what a team has left of its quota. The zero value has no limits.
type Room struct {
	team   api.TeamName
	limits []limit
	used   api.Reserved
}

// Room returns what the team of an app has left. It reads the services and processes of the team, unless the app has
// none, or that has no limits.
func (v *View) Room(app api.AppName) Room {
	if t := v.TeamOf(app); t != nil {
		return v.RoomOf(t)
	}
	return Room{}
}

// RoomOf returns what a team has left.
func (v *View) RoomOf(t *api.Team) Room {
	r := Room{team: t.Name, limits: limitsOf(&t.Quota)}
	if len(r.limits) > 0 {
		r.used = v.ReservedByTeam(t.Name)
	}
	return r
}

// roomOfApp is RoomOf for the services and one-offs of an app. Unless that is a preview, the previews do not count:
// they give way, see InTheWay.
func (v *View) roomOfApp(t *api.Team, app api.AppName) Room {
	r := v.RoomOf(t)
	if a, ok := v.App(app); !ok || isPreview(a) || len(r.limits) == 0 {
		return r
	}
	for _, p := range v.yielding(t.Name) {
		reserved := v.ReservedBy(p)
		r.used.Amount, r.used.GPUs = r.used.Sub(reserved.Amount), r.used.GPUs-reserved.GPUs
	}
	return r
}

// yielding returns the previews of a team that can give way, the one that expires first at the beginning.
func (v *View) yielding(team api.TeamName) (all []*api.App) {
	for a := range v.AppsOf(team) {
		if !v.older().previewsNeverYield() && isPreview(a) && !a.Deleting && !a.Locked && !a.Expires.IsZero() {
			all = append(all, a)
		}
	}
	slices.SortStableFunc(all, func(a, b *api.App) int { return a.Expires.Compare(b.Expires) })
	return all
}

// InTheWay returns the previews that must go, so that the services of a team fit its quota. One-offs end by themselves,
// so no preview goes for them.
func (v *View) InTheWay(t *api.Team) (all []*api.App) {
	previews, limits := v.yielding(t.Name), limitsOf(&t.Quota)
	if len(previews) == 0 || len(limits) == 0 {
		return nil
	}
	steady := func(a *api.App) api.Reserved { return v.reservedByServices(a, v.servicesIn(v.TargetRelease(a)), nil) }
	var used api.Reserved
	for a := range v.AppsOf(t.Name) {
		if !a.Deleting {
			used = plus(used, steady(a))
		}
	}
	for _, a := range previews {
		own := steady(a)
		if slices.ContainsFunc(limits, func(l limit) bool { return l.of(used) > l.most && l.of(own) > 0 }) {
			all, used = append(all, a), less(used, own)
		}
	}
	return all
}

// Fits returns how often something fits; math.MaxInt if nothing limits it.
func (r Room) Fits(each api.Reserved) int {
	n := int64(math.MaxInt)
	for _, l := range r.limits {
		if one := l.of(each); one > 0 {
			n = min(n, max(0, l.most-l.of(r.used))/one)
		}
	}
	return int(n)
}

// Lacks says why something does not fit; "" if it does. Only its parts above 0 matter, so a team that is above a
// limit can do all that needs no more of that.
func (r Room) Lacks(more api.Reserved) string {
	for _, l := range r.limits {
		if n, used := l.of(more), l.of(r.used); n > 0 && used+n > l.most {
			return fmt.Sprintf("the quota of team %s for %s is %s, of which %s is reserved, and this needs %s more",
				r.team, l.name, l.show(l.most), l.show(used), l.show(n))
		}
	}
	return ""
}

// After returns the room that is left when something is reserved.
func (r Room) After(more api.Reserved) Room {
	r.used = plus(r.used, more)
	return r
}

// Over returns a sentence for each limit that the team is above.
func (r Room) Over() (all []string) {
	for _, l := range r.limits {
		if used := l.of(r.used); used > l.most {
			all = append(all, fmt.Sprintf("the quota of team %s for %s is %s, and %s is reserved", r.team, l.name,
				l.show(l.most), l.show(used)))
		}
	}
	return all
}

// checkRoom returns an error about what, if a team has no room for more of an app.
func (v *View) checkRoom(t *api.Team, app api.AppName, what string, more api.Reserved) *api.Error {
	if !slices.ContainsFunc(limitsOf(&t.Quota), func(l limit) bool { return l.of(more) > 0 }) {
		return nil
	}
	if why := v.roomOfApp(t, app).Lacks(more); why != "" {
		return api.Errorf(api.CodeExhausted,
			"%s does not fit: %s; reserve less, or ask an admin for more, see: slipway rack teams info %s", what, why, t.Name)
	}
	return nil
}

// CheckQuota returns an error if the team of an app does not allow it to deploy a release, of which only App, Services
// and Managed must be set.
func (v *View) CheckQuota(r *api.Release) *api.Error {
	t := v.TeamOf(r.App)
	if t == nil {
		return nil
	}
	a, _ := v.App(r.App)
	if err := checkServices(t, r, v.servicesIn(a.Release), v.servicesIn(a.Release)); err != nil {
		return err
	}
	now := v.reservedByServices(a, v.servicesIn(v.TargetRelease(a)), nil)
	return v.checkRoom(t, a.Name, "app "+string(a.Name), less(v.reservedByServices(a, r.Services, nil), now))
}

// CheckRollback is CheckQuota for a release that repeats an earlier one. If that one has been active, it needs no room:
// a rollback is how an outage ends.
func (v *View) CheckRollback(r *api.Release, repeats api.ReleaseID) *api.Error {
	t := v.TeamOf(r.App)
	if _, was := table.Get(v.wasActive, string(repeats)); t == nil || !was {
		return v.CheckQuota(r)
	}
	a, _ := v.App(r.App)
	return checkServices(t, r, v.servicesIn(repeats), v.servicesIn(a.Release))
}

// noteActive records that the app of a team has run a release.
func (c *change) noteActive(a *api.App, id api.ReleaseID) {
	if a.Team != "" && c.servicesIn(id) != nil {
		put(c, &c.wasActive, string(id), new(true))
	}
}

// CheckScale returns an error if the services of an app, with these records, would not fit the quota of its team.
func (v *View) CheckScale(app api.AppName, changed ...api.Service) *api.Error {
	t := v.TeamOf(app)
	if t == nil {
		return nil
	}
	return v.checkRoom(t, app, "this scale of app "+string(app), v.growth(app, changed))
}

// growth returns how much more an app would reserve with other records of services.
func (v *View) growth(app api.AppName, changed []api.Service) api.Reserved {
	a, _ := v.App(app)
	target := v.servicesIn(v.TargetRelease(a))
	return less(v.reservedByServices(a, target, changed), v.reservedByServices(a, target, nil))
}

// capCopies lowers the count that autoscaling asks for to the most that fits, and notes why.
func (v *View) capCopies(s *api.Service) {
	room, asked := Room{}, s.Auto.Count
	if t := v.TeamOf(s.Key.App); t != nil {
		room = v.roomOfApp(t, s.Key.App)
	}
	lacks := func(count int) string {
		try := *s
		try.Auto = &api.AutoCount{Count: count}
		return room.Lacks(v.growth(s.Key.App, []api.Service{try}))
	}
	if len(room.limits) == 0 || lacks(asked) == "" {
		return
	}
	fits, over := 0, asked
	for over-fits > 1 {
		if middle := (fits + over) / 2; lacks(middle) == "" {
			fits = middle
		} else {
			over = middle
		}
	}
	s.Auto.Count, s.Auto.Quota = fits, fmt.Sprintf("it would have %d copies, but %s", asked, lacks(over))
}

// checkProcess returns an error if the team of its app does not allow a new process that is no copy.
func (v *View) checkProcess(p *api.Process) *api.Error {
	t := v.TeamOf(p.App)
	if t == nil || !askedFor(p) {
		return nil
	}
	a, _ := v.App(p.App)
	if spec, ok := v.Spec(p.Release, p.Service); ok { // its release may never have been deployed
		r, _ := v.Release(p.Release)
		active := specIn(v.servicesIn(a.Release), p.Service)
		if err := checkPool(t, spec, active); err != nil {
			return err
		}
		if err := checkAccess(t, r, spec, active); err != nil {
			return err
		}
	}
	return v.checkRoom(t, p.App, "a process of "+p.Key().String(), v.ReservedByProcess(p))
}

// runLacks says why the processes of a run of a timer do not fit together; "" if they do.
func (v *View) runLacks(app api.AppName, all []api.Process) string {
	if len(all) == 0 || v.TeamOf(app) == nil {
		return ""
	}
	var sum api.Reserved
	for i := range all {
		sum = plus(sum, v.ReservedByProcess(&all[i]))
	}
	return v.roomOfApp(v.TeamOf(app), app).Lacks(sum)
}

// BuildLacks says why a build cannot get a node now, if planned others of its team get one too; "" if it can. A team
// can always run one, or it could not deploy what makes it smaller.
func (v *View) BuildLacks(p *api.Process, planned int) string {
	t := v.TeamOf(p.App)
	if t == nil {
		return ""
	}
	if len(v.buildsOfTeam(t.Name)) == 0 {
		planned--
	}
	if planned < 0 {
		return ""
	}
	if why := v.RoomOf(t).After(copiesOf(nil, p.Ask, planned)).Lacks(copiesOf(nil, p.Ask, 1)); why != "" {
		return "it waits for the other builds of its team: " + why
	}
	return ""
}

func specIn(specs []api.ServiceSpec, name api.ServiceName) *api.ServiceSpec {
	for i := range specs {
		if specs[i].Name == name {
			return &specs[i]
		}
	}
	return nil
}

// checkServices returns an error if a release asks for what a team may not have. A service keeps the priority and
// the pool that it has in before, and the access that it has in active.
func checkServices(t *api.Team, r *api.Release, before, active []api.ServiceSpec) *api.Error {
	for i := range r.Services {
		spec := &r.Services[i]
		had := specIn(before, spec.Name)
		chosen := spec.Resource == "" && spec.PoolerOf == "" // the rack sets the priority of the others
		if most := t.Quota.PriorityMax(); spec.Priority > most && chosen &&
			(had == nil || spec.Priority > had.Priority) {
			return api.Errorf(api.CodeExhausted, "service %s has priority %d, and the quota of team %s allows %d; "+
				"lower it, or ask an admin for: slipway rack teams set %s --priority %d", spec.Name, spec.Priority, t.Name, most,
				t.Name, spec.Priority)
		}
		if err := checkPool(t, spec, had); err != nil {
			return err
		}
		if err := checkAccess(t, r, spec, specIn(active, spec.Name)); err != nil {
			return err
		}
	}
	return nil
}

func checkPool(t *api.Team, spec, had *api.ServiceSpec) *api.Error {
	pool := spec.PoolName()
	if len(t.Quota.Pools) == 0 || slices.Contains(t.Quota.Pools, pool) || had != nil && had.PoolName() == pool {
		return nil
	}
	return api.Errorf(api.CodeExhausted, "service %s is for pool %s, and the quota of team %s allows only %s; "+
		"name one of these as its pool, or ask an admin", spec.Name, pool, t.Name, joined(t.Quota.Pools, ", "))
}

// checkAccess returns an error if a service asks for a privilege, or a directory of an NFS server, that its team does
// not have. A file system that AWS holds for the app has the name of its resource as the server.
func checkAccess(t *api.Team, r *api.Release, spec, had *api.ServiceSpec) *api.Error {
	for _, asked := range spec.Privileges() {
		if !t.Privileged && (had == nil || !slices.Contains(had.Privileges(), asked)) {
			return api.Errorf(api.CodeConflict, "service %s asks for %s, and team %s has no privileges; "+
				"remove it, or ask an admin for: slipway rack teams set %[3]s --privileged", spec.Name, asked, t.Name)
		}
	}
	for _, share := range sharesOf(spec) {
		server, _, _ := strings.Cut(share, ":")
		below := func(dir string) bool { return strings.HasPrefix(share+"/", strings.TrimSuffix(dir, "/")+"/") }
		if r.Managed[api.ResourceName(server)]["type"] != "efs" && !slices.ContainsFunc(t.Shares, below) &&
			!slices.Contains(sharesOf(had), share) {
			return api.Errorf(api.CodeConflict, "service %s mounts %s, which is no NFS directory of team %s; "+
				"ask an admin to add it with: slipway rack teams set %s --nfs", spec.Name, share, t.Name, t.Name)
		}
	}
	return nil
}

// ShareServers returns the NFS servers whose directories a service mounts.
func ShareServers(spec *api.ServiceSpec) []string {
	all := sharesOf(spec)
	for i := range all {
		all[i], _, _ = strings.Cut(all[i], ":")
	}
	return all
}

func sharesOf(spec *api.ServiceSpec) (all []string) {
	if spec == nil {
		return nil
	}
	mounts := spec.Mounts
	if spec.InitContainer != nil {
		mounts = slices.Concat(mounts, spec.InitContainer.Mounts)
	}
	for _, m := range mounts {
		if m.Share != "" {
			all = append(all, m.Share)
		}
	}
	return all
}
