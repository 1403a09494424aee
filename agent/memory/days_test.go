package memory

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/runtime"
)

// TestOrdinaryDaysOfANode plays each day twice: with the guard, its limit and its OOM scores, and with a kernel that
// has none of them and kills the largest process.
func TestOrdinaryDaysOfANode(t *testing.T) {
	var on, off losses
	var quietDays, thrashingDays, thrashingEnded int
	days := need.Size(40, 1000)
	for seed := range uint64(days) {
		guarded := newDay(seed).playGuarded(t)
		alone := newDay(seed).playAlone()
		on.add(guarded)
		off.add(alone)
		if guarded.work > alone.work || guarded.databases > alone.databases {
			t.Errorf("day %d: more that cannot be repeated was lost: %+v, and %+v without the guard", seed, guarded, alone)
		}
		if guarded.sized > alone.sized {
			t.Errorf("day %d: more copies within their size were killed: %+v, and %+v without the guard", seed, guarded, alone)
		}
		switch {
		case alone.kills > 0:
		case alone.thrashing > 0: // the kernel kills nothing, but the machine does not answer either
			thrashingDays++
			thrashingEnded += min(guarded.kills, 1)
		default:
			quietDays++
			if guarded.kills > 0 {
				t.Errorf("day %d: nothing went wrong without the guard, but with it: %+v", seed, guarded)
			}
		}
	}
	t.Logf("with the guard:   %+v", on)
	t.Logf("the kernel alone: %+v", off)
	t.Logf("of %d days, %d were quiet; on %d the kernel thrashed without a kill, and the guard killed on %d of those",
		days, quietDays, thrashingDays, thrashingEnded)
	if off.kills == 0 || quietDays == 0 {
		t.Error("the days must include both shortages and quiet days")
	}
	if on.thrashing > off.thrashing {
		t.Error("the guard does not reduce thrashing")
	}
}

// TestALeakInATaskSparesMostApps: however large the node is, the apps do not all pay for a task's leak.
func TestALeakInATaskSparesMostApps(t *testing.T) {
	const apps = 10
	for _, total := range []api.Bytes{api.GiB, 2 * api.GiB, 16 * api.GiB, 128 * api.GiB} {
		d := &day{random: rand.New(rand.NewPCG(0, 0)), total: total}
		for range apps {
			d.add(api.KindService, 60*mib)
		}
		available := total - systemMemory - apps*60*mib
		database := d.add(api.KindService, available-Level{Total: total}.floor()-50*mib)
		database.Spec.Resource = "postgres"
		database.Ask.Memory = total
		task := d.add(api.KindTask, 20*mib)
		task.Spec.Scale.MemoryLimit = total
		d.leak(task)
		task.rate = 100 * mib
		if lost := d.playGuarded(t); task.end == dayLength || lost.databases > 0 || lost.bystanders > apps/2 {
			t.Errorf("with %s, the task ran for %s: %+v", total, task.end, lost)
		}
	}
}

// losses counts the processes that were killed because the node ran out of memory.
type losses struct {
	kills      int
	work       int // tasks, one-offs and restores that did not leak
	databases  int
	sized      int           // copies within an explicit size
	bystanders int           // other copies that neither leaked nor had a spike
	thrashing  time.Duration // how long the code of the running programs did not fit into the page cache
}

func (l *losses) add(other losses) {
	l.kills += other.kills
	l.work += other.work
	l.databases += other.databases
	l.sized += other.sized
	l.bystanders += other.bystanders
	l.thrashing += other.thrashing
}

const (
	dayLength, tick = 10 * time.Minute, 50 * time.Millisecond
	restartDelay    = 10 * time.Second
	// The rack and the operating system have memory of their own, and code that they need in the page cache.
	systemMemory, systemCode = 200 * mib, 60 * mib
	systemReserve            = 384 * mib
	defaultSize              = 512 * mib
)

// program is a simulated container or build.
type program struct {
	api.Assignment
	start, end time.Duration
	base       api.Bytes // what it uses right after it starts
	code       api.Bytes // the page cache that it needs to run
	files      api.Bytes // the page cache that it fills if there is room
	workers    api.Bytes // how many processes share its memory; the kernel judges each by itself

	// From growFrom until growUntil, it takes up to extra more memory, at rate bytes a second.
	growFrom, growUntil time.Duration
	extra, rate         api.Bytes
	leaks               bool

	used api.Bytes // 0 while it does not run
}

func (p *program) limit() api.Bytes { return max(p.Spec.Scale.MemoryLimit, p.Ask.Memory) }

func (p *program) user(cached api.Bytes) User {
	if p.Kind == api.KindBuild {
		return User{ID: p.Process, Class: Build, Used: p.used}
	}
	return UserOf(&p.Assignment, runtime.Stats{Memory: p.used + cached, Resident: p.used})
}

// demand returns the memory that the program wants at a time of the day.
func (p *program) demand(now time.Duration) api.Bytes {
	if now < p.start || now >= p.end {
		return 0
	}
	if now < p.growFrom || now >= p.growUntil {
		return p.base
	}
	seconds := (now - max(p.start, p.growFrom)).Seconds()
	return p.base + min(p.extra, api.Bytes(seconds*float64(p.rate)))
}

// day is a simulated node with its kernel, and everything that happens on it.
type day struct {
	random   *rand.Rand
	total    api.Bytes
	programs []*program
	now      time.Duration
	guarded  bool
	limit    api.Bytes // of all containers together; 0 for none
	lost     losses
}

func between[T ~int64](d *day, least, most T) T {
	return least + T(d.random.Int64N(int64(most-least)+1))
}

// newDay fills a node with databases and apps, and adds a few events.
func newDay(seed uint64) *day {
	d := &day{random: rand.New(rand.NewPCG(seed, 0))}
	d.total = api.GiB << d.random.IntN(4)
	room := d.capacity() * between[api.Bytes](d, 60, 100) / 100
	for range 1 + d.random.IntN(3) {
		p := d.add(api.KindService, between(d, 30*mib, min(d.total/10, 300*mib)))
		p.Spec.Resource = "postgres"
		p.workers = 4
		room -= p.base
	}
	for range d.random.IntN(3) {
		size := between(d, 64*mib, max(64*mib, room/2))
		p := d.add(api.KindService, size*between[api.Bytes](d, 40, 95)/100)
		p.Ask.Memory = size
		p.Spec.Scale = api.Scale{Ask: p.Ask, MemoryLimit: size * between[api.Bytes](d, 0, 2)}
		room -= size
	}
	for room > 0 {
		room -= d.add(api.KindService, between(d, 10*mib, min(d.total/16, 300*mib))).base * 5 / 4
	}
	residents := slices.Clone(d.programs)
	for range 1 + d.random.IntN(6) {
		d.addEvent(residents[d.random.IntN(len(residents))])
	}
	return d
}

func (d *day) capacity() api.Bytes { return d.total - systemReserve }

// add adds a program with a default size that runs all day.
func (d *day) add(kind api.Kind, base api.Bytes) *program {
	p := &program{end: dayLength, base: base, code: between(d, 2*mib, 15*mib), workers: 1}
	p.Process = api.ProcessID(rune('A' + len(d.programs)))
	p.Kind = kind
	p.Ask.Memory = defaultSize
	p.Spec.Scale = api.Scale{Ask: p.Ask, Defaults: api.DefaultsOf(true, true)}
	if d.random.IntN(4) == 0 {
		p.files = between(d, 0, 400*mib)
	}
	d.programs = append(d.programs, p)
	return p
}

// addWork adds a program that runs for a few minutes.
func (d *day) addWork(kind api.Kind) *program {
	p := d.add(kind, between(d, 16*mib, 80*mib))
	p.start = between(d, 0, dayLength/2)
	p.end = p.start + between(d, time.Minute, 5*time.Minute)
	return p
}

// addEvent adds work to the day, or lets a resident grow.
func (d *day) addEvent(resident *program) {
	kind := []api.Kind{api.KindRun, api.KindTask, api.KindTimer}[d.random.IntN(3)]
	switch d.random.IntN(8) {
	case 0:
		if resident.Spec.Resource == "" {
			d.leak(resident)
		}
	case 1:
		d.leak(d.addWork(kind))
	case 2, 3: // a spike that passes
		d.grow(resident, between(d, 0, resident.limit()-resident.base))
		resident.growUntil = resident.growFrom + between(d, time.Second, time.Minute)
	case 4:
		build := d.addWork(api.KindBuild)
		build.Ask.Memory = 4 * api.GiB
		d.grow(build, between(d, 0, api.GiB))
	case 5:
		restore := d.addWork(api.KindRun)
		restore.Spec.Resource = "postgres"
		restore.files = 400 * mib
	default:
		d.addWork(kind)
	}
}

func (d *day) grow(p *program, extra api.Bytes) {
	p.growFrom = between(d, p.start, max(p.start, p.end-time.Minute))
	p.growUntil = dayLength
	p.extra = extra
	p.rate = 2 * mib << d.random.IntN(10)
	p.leaks = false
}

// leak lets a program grow until it is killed. A copy leaks again after its restart.
func (d *day) leak(p *program) {
	d.grow(p, d.total)
	p.leaks = true
	p.workers = []api.Bytes{1, 1, 4, 30}[d.random.IntN(4)]
}

// usage returns the memory of all containers, and what the node has left for its page cache.
func (d *day) usage() (containers, available api.Bytes) {
	available = d.total - systemMemory
	for _, p := range d.programs {
		available -= p.used
		if p.Kind != api.KindBuild {
			containers += p.used
		}
	}
	return containers, available
}

// advance plays the day up to a time.
func (d *day) advance(until time.Duration) {
	for ; d.now < min(until, dayLength); d.now += tick {
		code := systemCode
		for _, p := range d.programs {
			p.used = p.demand(d.now)
			if p.used > p.limit() {
				d.stop(p)
			}
			if p.used > 0 {
				code += p.code
			}
		}
		containers, available := d.usage()
		for d.limit > 0 && containers > d.limit {
			d.kill(d.kernelsChoice(d.limit, false))
			containers, available = d.usage()
		}
		for available < 0 {
			d.kill(d.kernelsChoice(d.total, true))
			_, available = d.usage()
		}
		if available < code {
			d.lost.thrashing += tick
		}
	}
}

// kernelsChoice follows oom_badness of Linux, for a shortage in the containers' cgroup or on the whole machine.
func (d *day) kernelsChoice(size api.Bytes, wholeMachine bool) (choice *program) {
	var most api.Bytes
	for _, p := range d.programs {
		if p.used == 0 || p.Kind == api.KindBuild && !wholeMachine {
			continue
		}
		points := p.used / p.workers
		if d.guarded {
			points += api.Bytes(p.user(0).OOMScore(d.capacity())) * size / 1000
		}
		if points > most {
			most = points
			choice = p
		}
	}
	return choice
}

// stop ends a program. A copy starts again.
func (d *day) stop(p *program) {
	p.used = 0
	p.start = d.now + restartDelay
	if p.Kind != api.KindService {
		p.end = d.now
	}
	if !p.leaks && d.now >= p.growFrom {
		p.extra = 0
	}
}

// kill ends a program because the node is out of memory.
func (d *day) kill(p *program) {
	d.lost.kills++
	switch {
	case p.leaks || p.Kind == api.KindBuild:
	case p.Kind != api.KindService:
		d.lost.work++
	case p.Spec.Resource != "":
		d.lost.databases++
	case !p.Spec.Scale.Defaults.Memory() && p.used <= p.Ask.Memory:
		d.lost.sized++
	case p.used == p.base:
		d.lost.bystanders++
	}
	d.stop(p)
}

func (d *day) playAlone() losses {
	d.advance(dayLength)
	return d.lost
}

func (d *day) playGuarded(t *testing.T) losses {
	d.guarded = true
	virtual.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), dayLength+tick/2)
		defer cancel()
		g := Guard{Capacity: d.capacity(), Users: d.users, Evict: d.evict, LimitGrowth: d.limitGrowth,
			Report: func(*api.NodeCondition) {}, Log: slog.New(slog.DiscardHandler)}
		g.Measure = func() (Level, error) {
			d.advance(time.Since(began))
			_, available := d.usage()
			return Level{Total: d.total, Available: available}, nil
		}
		g.Run(ctx)
	})
	return d.lost
}

// users measures the programs as the container engine does. Their files share what the node has left.
func (d *day) users(context.Context) (users []User) {
	_, available := d.usage()
	var files api.Bytes
	for _, p := range d.programs {
		if p.used > 0 {
			files += p.files
		}
	}
	for _, p := range d.programs {
		if p.used > 0 {
			cached := api.Bytes(float64(p.files) * min(1, float64(available)/float64(files+1)))
			users = append(users, p.user(cached))
		}
	}
	return users
}

func (d *day) evict(u User) error {
	d.kill(d.programs[slices.IndexFunc(d.programs, func(p *program) bool { return p.Process == u.ID })])
	return nil
}

func (d *day) limitGrowth(more api.Bytes) error {
	containers, _ := d.usage()
	d.limit = containers + more
	return nil
}
