package pools

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// roomsPerNode is how finely the headroom is divided: into rooms of a quarter of a node.
const roomsPerNode = 4

// triesMax limits how many nodes one decision tries to do without.
const triesMax = 5

// count is how many nodes a pool has.
type count struct {
	all      int // with those that are down or drain, and machines that have not joined; without vanished ones
	eligible int
	coming   int // machines that are not ready yet
	like     *api.Node
	used     api.Amount
}

func (s *step) count() count {
	c := count{like: s.f.Like}
	for n := range s.v.Nodes() {
		if n.Pool != s.f.Pool || s.vanished(n) {
			continue
		}
		c.all++
		c.used = c.used.Add(s.v.Used(n.ID).Amount)
		if n.Eligible() {
			c.eligible++
			if c.like == nil {
				c.like = n
			}
		}
	}
	for i, m := range s.f.Machines {
		_, joined := s.v.Node(m.ID)
		if s.joins(i) {
			c.coming++
		}
		if !joined && m.Phase != pools.Removing {
			c.all++
		}
	}
	return c
}

// joins reports whether a machine will probably be a node soon. It cannot join without a secret, unless its provider
// gives all the same.
func (s *step) joins(i int) bool {
	m := &s.f.Machines[i]
	return m.Phase.Coming() && (len(m.Hash) > 0 || m.Phase == pools.Joined || s.f.Names())
}

// size compares the nodes with what is needed, and adds or removes some.
func (s *step) size() {
	c := s.count()
	rooms := s.rooms(c)
	missing, err := s.Missing(Trial{Pool: s.f.Pool, Rooms: rooms})
	if err != nil {
		s.plan.Next = "nothing: " + err.Error()
		return
	}
	more, why := s.more(c, rooms, missing)
	if c.eligible+more < s.f.Min {
		more, why = s.f.Min-c.eligible, fmt.Sprintf("it is to have at least %s", nodes(s.f.Min))
	}
	switch {
	case more > 0:
		s.grow(c, more, why)
	case s.cancelled(0):
	case c.coming > 0:
		s.plan.Next = fmt.Sprintf("waits for %s to join", nodes(c.coming))
	default:
		s.shrink(c, rooms, missing)
	}
	if missing > 0 && more == 0 && len(s.plan.Acts) == 0 {
		s.plan.Next += s.stuck(c)
	}
}

// stuck says why another node is no help for what waits.
func (s *step) stuck(c count) string {
	if c.eligible >= s.f.Max {
		return fmt.Sprintf("; something waits for room, but it has %s, and may not have more", nodes(c.eligible))
	}
	return "; something waits that another node like these has no room for"
}

func nodes(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}

// rooms returns the room that is needed besides that for services: for one-offs, builds and admitted tasks that
// wait, and the headroom.
func (s *step) rooms(c count) (out []Room) {
	for p := range s.v.Pending() {
		pool := api.DefaultPool
		if spec, ok := s.v.Spec(p.Release, p.Service); ok && p.Kind != api.KindBuild {
			pool = spec.PoolName()
		}
		if p.Waiting != "" && pool == s.f.Pool && (p.Kind != api.KindBuild || s.v.BuildLacks(p, 0) == "") {
			out = append(out, Room{Ask: p.Ask, Count: 1})
		}
	}
	out = append(out, s.Tasks...)
	if s.f.Headroom == 0 || c.like == nil {
		return out
	}
	one := c.like.Available()
	share := max(float64(c.used.CPU)/float64(max(1, one.CPU)), float64(c.used.Memory)/float64(max(1, one.Memory)))
	if n := int(share*float64(s.f.Headroom)/100*roomsPerNode + 0.999); n > 0 {
		out = append(out, Room{Ask: api.Amount{CPU: one.CPU / roomsPerNode, Memory: one.Memory / roomsPerNode}, Count: n})
	}
	return out
}

// more returns how many more nodes give a place to as much as possible, and what waits.
func (s *step) more(c count, rooms []Room, missing int) (int, string) {
	high := s.f.Max - c.eligible
	if missing == 0 || high <= 0 {
		return 0, ""
	}
	why := "its headroom is used up"
	if len(s.Tasks) > 0 {
		why = "the tasks of jobs wait"
	}
	for svc := range s.v.WaitingServices() {
		if PoolOf(s.v, svc) == s.f.Pool {
			why = fmt.Sprintf("%s waits: %s", svc.Key, svc.Waiting)
			break
		}
	}
	if c.like == nil {
		return 1, why // the first one shows what they have
	}
	with := func(n int) int {
		left, err := s.Missing(Trial{Pool: s.f.Pool, Rooms: rooms, Add: n, Like: c.like})
		if err != nil {
			return missing
		}
		return left
	}
	least := with(high)
	if least >= missing {
		return 0, ""
	}
	low := 1
	for low < high {
		if n := (low + high) / 2; with(n) <= least {
			high = n
		} else {
			low = n + 1
		}
	}
	return low, why
}

// PoolOf returns the pool in which copies of a service run; "" if none should run, or if each node has one.
func PoolOf(v *state.View, svc *api.Service) api.PoolName {
	if len(svc.Want) == 0 {
		return ""
	}
	if spec, ok := v.Spec(svc.Want[0].Release, svc.Key.Service); ok && !spec.Agent {
		return spec.PoolName()
	}
	return ""
}

// grow makes a pool have more nodes: those that are being removed first, then new ones.
func (s *step) grow(c count, more int, why string) {
	lack := more - c.coming
	for _, m := range s.f.Machines {
		switch m.Phase {
		case pools.Unneeded:
			s.move(&m.Machine, pools.Ready, "", "%s", why)
		case pools.Cordoned, pools.Drained:
			if n, _ := s.v.Node(m.ID); lack > 0 && s.List.Machines[m.ID] == 1 && n.Ending == "" && unusable(n) == nil {
				s.move(&m.Machine, pools.Ready, "", "%s", why)
				lack--
			}
		}
	}
	if len(s.plan.Acts) > 0 || s.cancelled(more) {
		return
	}
	free := s.f.Max - c.all
	switch {
	case lack > 0 && s.Now.Before(s.f.Next):
		s.plan.Next = fmt.Sprintf("asks for %s at %s, because the last one did not join: %s", nodes(lack),
			s.f.Next.UTC().Format("15:04 UTC"), why)
	case lack > 0 && free > 0:
		for range min(lack, free) {
			s.move(&pools.Machine{ID: s.newID()}, pools.Wanted, "", "%s", why)
		}
	case c.coming > 0:
		s.plan.Next = fmt.Sprintf("waits for %s to join: %s", nodes(c.coming), why)
		s.ask()
	default:
		s.plan.Next = fmt.Sprintf("nothing: it has %s, and may not have more, although %s", nodes(c.all), why)
	}
}

// cancelled drops machines that nobody was asked for yet, if fewer are needed, and reports whether there were any.
func (s *step) cancelled(more int) bool {
	var waiting []*pools.Machine
	for i := range s.f.Machines {
		switch m := &s.f.Machines[i].Machine; {
		case m.Phase == pools.Wanted:
			waiting = append(waiting, m)
		case s.joins(i):
			more--
		}
	}
	for _, m := range waiting[min(len(waiting), max(0, more)):] {
		s.move(m, pools.Gone, "", "it is not needed any more")
	}
	return len(s.plan.Acts) > 0
}

// ask asks for the machines that have been wanted for long enough.
func (s *step) ask() {
	for _, m := range s.f.Machines {
		if m.Phase == pools.Wanted && s.since(m.Since) >= growAfter {
			s.move(&m.Machine, pools.Asked, Add, "%s", m.Reason)
		}
	}
}

// newID returns the ID of a new machine, which is also a good host name.
func (s *step) newID() api.NodeID {
	const letters = "abcdefghijkmnpqrstuvwxyz23456789"
	b, n := []byte{}, s.IDs.Uint64()
	for range 8 {
		b, n = append(b, letters[n%32]), n/32
	}
	name := string(s.f.Pool)
	return api.NodeID(name[:min(len(name), 40)] + "-" + string(b))
}

// shrink removes machines that the others have room for, one after the other, after they were not needed for a while.
func (s *step) shrink(c count, rooms []Room, missing int) {
	var unneeded, ready []*pools.Machine
	draining := 0
	for i := range s.f.Machines {
		switch m := &s.f.Machines[i].Machine; m.Phase {
		case pools.Unneeded:
			unneeded = append(unneeded, m)
		case pools.Ready:
			ready = append(ready, m)
		case pools.Cordoned, pools.Drained:
			draining++
		}
	}
	slices.SortStableFunc(unneeded, func(a, b *pools.Machine) int { return a.Since.Compare(b.Since) })
	if s.many() {
		s.plan.Next = "removes nothing while so many of its nodes are down"
		return
	}
	var without []api.NodeID
	for _, m := range unneeded {
		without = append(without, m.ID)
	}
	fits := func(ids []api.NodeID) bool {
		left, err := s.Missing(Trial{Pool: s.f.Pool, Rooms: rooms, Without: ids})
		return err == nil && left <= missing && c.eligible-len(ids) >= s.f.Min
	}
	if n := len(unneeded); n > 0 && !fits(without) {
		s.move(unneeded[n-1], pools.Ready, "", "it is needed again")
		return
	}
	s.drain(unneeded, max(1, c.eligible/10)-draining)
	if len(s.plan.Acts) > 0 {
		return
	}
	spare := func(m *pools.Machine) bool { return fits(append(slices.Clip(without), m.ID)) }
	free, held := s.cheapest(ready)
	if i := slices.IndexFunc(free, spare); i >= 0 {
		s.move(free[i], pools.Unneeded, "", "the others have room for what it runs")
		return
	}
	switch {
	case len(unneeded) > 0:
		at := unneeded[0].Since.Add(s.f.Idle)
		s.plan.Next = fmt.Sprintf("removes %s at %s, because %s", unneeded[0].ID, at.UTC().Format("15:04 UTC"),
			unneeded[0].Reason)
	case draining > 0:
		s.plan.Next = fmt.Sprintf("removes %s%s", nodes(draining), s.backingUp)
	default:
		s.plan.Next = fmt.Sprintf("nothing: it needs its %s", nodes(c.eligible))
		if i := slices.IndexFunc(held, func(h heldMachine) bool { return spare(h.Machine) }); i >= 0 {
			s.plan.Next = fmt.Sprintf("nothing: it could do without %s, but %s", held[i].ID, held[i].why)
		}
	}
}

// drain drains machines that have not been needed for long enough, at most n.
func (s *step) drain(unneeded []*pools.Machine, n int) {
	for _, m := range unneeded {
		if s.runsTasks(m.ID) {
			s.move(m, pools.Ready, "", "it runs tasks")
		} else if n > 0 && s.since(m.Since) >= s.f.Idle {
			s.move(m, pools.Cordoned, "", "%s", m.Reason)
			n--
		}
	}
}

// heldMachine is a machine that stays even if the others have room for its processes, and why.
type heldMachine struct {
	*pools.Machine
	why string
}

// cheapest returns a few machines whose processes are the least work to move, cheapest first. Those with data come
// last, because their services pause. held has a few of those with data that cannot move, or where a service without
// volumes would stop answering for a while.
func (s *step) cheapest(ready []*pools.Machine) (free []*pools.Machine, held []heldMachine) {
	cost := map[api.NodeID]time.Duration{}
	for _, m := range ready {
		n, ok := s.v.Node(m.ID)
		if !ok || !n.Eligible() || n.Pool != s.f.Pool || s.runsTasks(m.ID) {
			continue
		}
		total, outage := s.costOf(m.ID)
		if why := cmp.Or(outage, s.keptData(m.ID)); why != "" {
			held = append(held, heldMachine{m, why})
			continue
		}
		cost[m.ID], free = total, append(free, m)
	}
	slices.SortStableFunc(free, func(a, b *pools.Machine) int { return cmp.Compare(cost[a.ID], cost[b.ID]) })
	free = slices.DeleteFunc(free[:min(len(free), triesMax)], func(m *pools.Machine) bool {
		why := s.stuckData(m.ID)
		if why != "" {
			held = append(held, heldMachine{m, why})
		}
		return why != ""
	})
	return free, held[:min(len(held), triesMax)]
}

// costOf returns how much work it is to empty a node, and which service would stop answering meanwhile; "" for none.
func (s *step) costOf(id api.NodeID) (total time.Duration, outage string) {
	for p := range s.v.ProcessesOn(id) {
		spec, ok := s.v.Spec(p.Release, p.Service)
		switch {
		case p.Kind != api.KindService || !ok:
			total += time.Hour // the drain waits for its end
		case spec.Pinned():
			total += dataCost
		case !spec.Agent:
			total += time.Second + spec.Drain + spec.Grace
			if spec.Singleton || spec.Minimum <= 0 && !s.elsewhere(p) {
				outage = fmt.Sprintf("%s of app %s would be down while it moves", p.Service, p.App)
			}
		}
	}
	return total, outage
}

// runsTasks reports whether a node has tasks, whose work would be lost.
func (s *step) runsTasks(id api.NodeID) bool {
	for p := range s.v.TransientOn(id) {
		if p.Kind == api.KindTask {
			return true
		}
	}
	return false
}

// dataCost is what the move of a copy with volumes counts as.
const dataCost = 24 * time.Hour

// elsewhere reports whether another node has a ready copy of the same service.
func (s *step) elsewhere(p *api.Process) bool {
	for other := range s.v.LiveOf(p.Key()) {
		if other.Ready && other.Node != p.Node {
			return true
		}
	}
	return false
}
