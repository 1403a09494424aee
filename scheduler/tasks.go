package scheduler

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"slipway/api"
)

// Patience is how long smaller tasks may pass one that does not fit. After that, room is kept for it.
const Patience = time.Minute

// Work is a job as the scheduler sees it.
type Work struct {
	Job      api.JobID
	App      api.AppName
	Spec     *api.ServiceSpec
	Release  api.ReleaseID // that has Spec; "" for none
	Priority int
	// Ready is how many of its tasks could start, Running how many have a node. Since is when the last one got one.
	Ready, Running int
	Since          time.Time
	// Limits are those of its queue and its team. Barred is why a node takes no task of it; it may be nil.
	Limits []Limit
	Barred func(api.NodeID) string
	// Retries is how many of the next tasks have failed before, on the nodes in Failed. They prefer others.
	Retries int
	Failed  []api.NodeID
	// Placed is told of each task that gets a node; it may be nil.
	Placed func(api.NodeID)

	// On and Wait are the result: the tasks that get a node, and why others do not.
	On   []api.Assign
	Wait api.JobWait
}

// Limit is something that several jobs share, as one of them sees it.
type Limit interface {
	// Admits returns how many more tasks fit. Take counts some.
	Admits() int
	Take(tasks int)
	// Full says why none fits. With keep, later jobs get nothing of what becomes free, if that can help.
	Full(keep bool) api.JobWait
}

// lane has the jobs of one app and priority, oldest first.
type lane struct {
	app  api.AppName
	jobs []*Work
}

// taskRun is one call of Tasks.
type taskRun struct {
	*run
	left  int // how many tasks the plan may still place
	total api.Amount
	used  map[api.AppName]api.Amount
	// full has the shapes that no node takes any more, kept those for which room is kept.
	full map[fullKey]api.JobWait
	kept map[fullKey]bool
}

type fullKey struct {
	shape *shape
	node  api.NodeID // with the volumes
}

// Tasks finds nodes for the tasks of jobs, in the room that the last call of Schedule has left. The order is: the
// higher priority, the app whose tasks use least, the older job. work is sorted by age. Its cost depends on the number
// of jobs and of placed tasks, not on that of tasks that wait.
func (c *Cluster) Tasks(s State, work []*Work, in Input) {
	r := &taskRun{run: &run{state: s, in: in, cluster: c}, left: in.MovesMax, used: map[api.AppName]api.Amount{},
		full: map[fullKey]api.JobWait{}, kept: map[fullKey]bool{}}
	for i := range c.table {
		if c.table[i].status == ready {
			r.total = r.total.Add(c.table[i].avail)
		}
	}
	for _, w := range work {
		r.use(w, w.Running)
	}
	work = slices.DeleteFunc(slices.Clone(work), func(w *Work) bool { return w.Ready <= 0 })
	slices.SortStableFunc(work, func(a, b *Work) int { return cmp.Compare(b.Priority, a.Priority) })
	for len(work) > 0 {
		n := 1
		for n < len(work) && work[n].Priority == work[0].Priority {
			n++
		}
		r.level(lanesOf(work[:n]))
		work = work[n:]
	}
}

func lanesOf(work []*Work) (lanes []*lane) {
	byApp := map[api.AppName]*lane{}
	for _, w := range work {
		if byApp[w.App] == nil {
			byApp[w.App] = &lane{app: w.App}
			lanes = append(lanes, byApp[w.App])
		}
		byApp[w.App].jobs = append(byApp[w.App].jobs, w)
	}
	return lanes
}

func (r *taskRun) use(w *Work, tasks int) {
	ask := w.Spec.Scale.Ask
	r.used[w.App] = r.used[w.App].Add(api.Amount{ // a task that reserves nothing still counts
		CPU: max(1, ask.CPU) * api.MilliCPU(tasks), Memory: ask.Memory * api.Bytes(tasks)})
}

// share returns the largest part of a resource of the rack that the tasks of an app use.
func (r *taskRun) share(app api.AppName) float64 {
	u := r.used[app]
	return max(float64(u.CPU)/float64(max(1, r.total.CPU)), float64(u.Memory)/float64(max(1, r.total.Memory)))
}

// level places the tasks of one priority. The app that uses least goes on until it has passed the next one.
func (r *taskRun) level(lanes []*lane) {
	for _, l := range lanes { // or an app that uses less could take each piece that becomes free
		if w := l.jobs[0]; r.starves(w) && r.left > 0 && !r.place(w, -1) {
			l.jobs = l.jobs[1:]
		}
	}
	lanes = slices.DeleteFunc(lanes, func(l *lane) bool { return len(l.jobs) == 0 })
	for len(lanes) > 0 && r.left > 0 {
		best, least, next := 0, 2.0, 2.0
		for i, l := range lanes {
			if share := r.share(l.app); share < least {
				best, least, next = i, share, least
			} else {
				next = min(next, share)
			}
		}
		l := lanes[best]
		if !r.place(l.jobs[0], next) {
			l.jobs = l.jobs[1:]
		}
		if len(l.jobs) == 0 {
			lanes = slices.Delete(lanes, best, best+1)
		}
	}
}

// starves reports whether a job has had no task for too long.
func (r *taskRun) starves(w *Work) bool {
	return w.Running+len(w.On) == 0 && r.in.Now.Sub(w.Since) >= Patience
}

// place places tasks of a job while its app has at most a share. It reports whether the job can place more.
func (r *taskRun) place(w *Work, share float64) bool {
	k := api.ServiceKey{App: w.App, Service: w.Spec.Name}
	if why := paused(r.state, k, w.Spec, api.LentSlot); why != "" {
		w.Wait = api.JobWait{Kind: api.WaitData, Text: why}
		return false
	}
	q := &request{key: k, spec: w.Spec, ask: w.Spec.Scale.Ask}
	if keepsData(w.Spec) {
		q.volumeNode = r.lentNode(k, w.Spec)
		r.together(q)
	}
	if q.barred == nil {
		q.barred = w.Barred
	}
	key := fullKey{r.cluster.shapeOfKind(r.state, w.Spec, q.ask, api.KindTask), q.volumeNode}
	if !r.hasHealthyNode(key) {
		q.urgent = w.Ready
	}
	starves, most := r.starves(w), w.Ready-len(w.On)
	for _, l := range w.Limits {
		if most = min(most, l.Admits()); most > 0 {
			continue
		}
		w.Wait = l.Full(false)
		if w.Running+len(w.On) > 0 {
			return false
		}
		if r.possible(key) < 0 { // nothing is kept for it
			w.Wait = r.impossible(key)
		} else {
			l.Full(starves)
		}
		return false
	}
	w.Wait = r.full[key]
	if w.Wait.Kind == "" {
		most -= r.retry(w, q, key, most)
	}
	if w.Wait.Kind == "" && most > 0 {
		r.fill(w, q, key, most, share)
	}
	if w.Wait.Kind == api.WaitNode {
		r.fillByUse(w, q, key)
	}
	if starves && len(w.On) == 0 && w.Wait.Kind == api.WaitRoom && !r.kept[key] {
		r.kept[key] = true
		r.keepRoom(key)
	}
	return w.Wait.Kind == "" && len(w.On) < w.Ready
}

// fillByUse runs one task of a job at a time in the room that measured use leaves. It is for a job whose tasks would
// not fit in full even if no other tasks ran.
func (r *taskRun) fillByUse(w *Work, q *request, key fullKey) {
	if w.Running+len(w.On) == 0 {
		q.state = r.state
		q.process = &api.Process{App: w.App, Service: w.Spec.Name, Kind: api.KindTask, Release: w.Release, Ask: q.ask}
		r.fill(w, q, key, 1, math.Inf(1))
	}
	if w.Running+len(w.On) == 1 && r.state.Overcommits() && r.lacksRoom(key) {
		w.Wait = api.JobWait{Kind: api.WaitRoom, Text: "the nodes are full, so its tasks run one at a time"}
	}
}

// lacksRoom reports whether a node refuses the tasks of a shape because they do not fit in full.
func (r *taskRun) lacksRoom(key fullKey) bool {
	return slices.ContainsFunc(r.cluster.inOrder(), key.shape.isShort)
}

// retry places the tasks that have failed before, as far as other nodes take them. It returns how many that are.
func (r *taskRun) retry(w *Work, q *request, key fullKey, most int) int {
	before := len(w.On)
	most = min(most, w.Retries-before)
	if most <= 0 || q.volumeNode != "" {
		return 0
	}
	elsewhere := *q
	elsewhere.barred = func(node api.NodeID) string {
		if slices.Contains(w.Failed, node) {
			return "where the last try has failed"
		}
		if q.barred == nil {
			return ""
		}
		return q.barred(node)
	}
	r.fill(w, &elsewhere, key, most, math.Inf(1))
	q.volumeNode, w.Wait = elsewhere.volumeNode, api.JobWait{}
	return len(w.On) - before
}

// fill places at most some tasks. If a task finds no node, it says why in the job.
func (r *taskRun) fill(w *Work, q *request, key fullKey, most int, share float64) {
	nodes := newSearch(r.cluster, key.shape, q)
	defer nodes.done()
	nodes.placed = w.Placed
	if most > r.in.MovesMax { // or each node would get one task from each plan, and a message costs as much as many tasks
		nodes.portion = int32(most / max(1, len(r.cluster.ids)))
	}
	for n := 0; n < most && r.left > 0 && (n == 0 || r.share(w.App) <= share); n++ {
		i, grant, ok := nodes.next(0)
		if !ok {
			w.Wait = r.whyFull(nodes)
			if q.barred == nil {
				r.full[key] = w.Wait
			}
			return
		}
		node := r.cluster.ids[i]
		w.On = append(w.On, api.Assign{Process: r.in.IDs.Process(), Node: node, Grant: grant})
		r.left--
		r.use(w, 1)
		for _, l := range w.Limits {
			l.Take(1)
		}
		if keepsData(w.Spec) { // the first one may create the volumes
			q.volumeNode = node
			r.settle(w.App, w.Spec, node)
		}
	}
}

// whyFull says why no node takes a task. The text does not change while tasks come and go, because it is stored.
func (r *taskRun) whyFull(nodes *search) api.JobWait {
	key := fullKey{nodes.sh, nodes.q.volumeNode}
	i := r.possible(key)
	if i < 0 {
		return api.JobWait{Kind: api.WaitNode, Text: "no node can take a task: " + nodes.why().causes()}
	}
	if why := nodes.serviceRefusal(i); why.what != "" && nodes.sh.nodeResults[i].why == candidate {
		return api.JobWait{Kind: api.WaitQueue, Text: "each node with room is " + why.what}
	}
	return api.JobWait{Kind: api.WaitRoom,
		Text: fmt.Sprintf("no node has %s and %s free%s", nodes.q.ask.CPU, nodes.q.ask.Memory, devicesText(nodes.q.spec))}
}

// possible returns a node that could take a task if no other ran there; -1 for none.
func (r *taskRun) possible(key fullKey) int32 {
	for i := range r.cluster.ids {
		if _, ok := r.withoutTasks(key, int32(i)); ok {
			return int32(i)
		}
	}
	return -1
}

// hasHealthyNode reports whether tasks can do without sick nodes. They wait for their turn on a healthy node, because a
// node where tasks fail fast always has room, and would use up the attempts of a whole job.
func (r *taskRun) hasHealthyNode(key fullKey) bool {
	if len(r.cluster.sick) == 0 {
		return true
	}
	return slices.ContainsFunc(r.cluster.inOrder(), func(i int32) bool {
		_, ok := r.withoutTasks(key, i)
		return ok && !r.cluster.table[i].sick
	})
}

// impossible says why no node could take a task.
func (r *taskRun) impossible(key fullKey) api.JobWait {
	nodes := newSearch(r.cluster, key.shape, &request{spec: key.shape.spec, ask: key.shape.ask, volumeNode: key.node})
	defer nodes.done()
	return r.whyFull(nodes)
}

func devicesText(spec *api.ServiceSpec) (text string) {
	for i := range spec.Devices {
		text += fmt.Sprintf(", with %d %s", spec.Devices[i].Count, &spec.Devices[i])
	}
	return text
}

// withoutTasks reports whether a node could take a task if no other ran there, and which devices it would get.
func (r *taskRun) withoutTasks(key fullKey, i int32) (*api.Grant, bool) {
	c, sh := r.cluster, key.shape
	why := sh.nodeResults[i].why
	if why == absent || why >= 0 && !sh.causes[why].kind.scarce() && !sh.isLastChoice(i) ||
		key.node != "" && key.node != c.ids[i] || !sh.ask.Fits(c.table[i].avail) {
		return nil, false
	}
	used := r.state.Used(c.ids[i])
	for p := range r.state.TransientOn(c.ids[i]) {
		used = used.Without(p)
	}
	grant, no := c.grant(sh.spec, i, used, 0)
	return grant, no == (refusal{}) && sh.ask.Fits(c.table[i].avail.Sub(used.Amount))
}

// keepRoom reserves what a task needs on the node that lacks least. Later jobs get only what is left there, so that
// node lacks no more in the next plan.
func (r *taskRun) keepRoom(key fullKey) {
	c, sh := r.cluster, key.shape
	best, least := int32(-1), int64(0)
	var grant *api.Grant
	onlyHealthy := r.hasHealthyNode(key)
	for _, i := range c.inOrder() {
		m := &c.table[i]
		lack := sh.ask.Sub(m.free)
		lacks := max(0, portion(int64(lack.CPU), int64(m.avail.CPU)), portion(int64(lack.Memory), int64(m.avail.Memory)))
		if len(sh.spec.Devices) > 0 {
			lacks += pointsFit * int64(len(c.held[i].Devices))
		}
		if best >= 0 && lacks >= least || m.sick && onlyHealthy {
			continue
		}
		if g, ok := r.withoutTasks(key, i); ok {
			best, least, grant = i, lacks, g
		}
	}
	if best >= 0 {
		c.take(best, sh, grant)
	}
}
