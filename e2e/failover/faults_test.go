package failover

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

var (
	only    = flag.Int("seed", -1, "cause the fault of this seed instead of the usual ones")
	count   = flag.Int("seeds", 1, "with -seed, how many seeds follow each other")
	version = flag.String("postgres", "15", "with -seed, the version of Postgres")
)

// scene is a database that is whole, before a fault.
type scene struct {
	*rack
	*rand.Rand
	// round counts how often the fault was chosen for lower seeds.
	round    int
	before   api.VolumeStatus
	primary  *rig.Part
	standbys []*rig.Part // in random order
}

// faults are chosen in turn. Each ends when all that it has broken is repaired.
var faults = []struct {
	name   string
	inject func(*scene)
}{
	{"the primary is cut off with a client", (*scene).cutPrimary},
	{"a standby is away, and then the primary loses power", (*scene).staleStandby},
	{"the leader is lost in a step of a failover", (*scene).loseLeader},
	{"everything loses power", (*scene).blackout},
	{"the primary loses power", (*scene).powerPrimary},
	{"the primary freezes", (*scene).freeze},
	{"the primary reaches its standbys, but no server", (*scene).cutFromServers},
	{"Postgres is killed", (*scene).killPostgres},
	{"a node loses power in a planned switch", (*scene).breakSwitch},
	{"the primary reaches the servers, but no standby", (*scene).cutFromStandbys},
	{"the disk of the primary is frozen", watched((*scene).freezeDisk)},
	{"the primary has no connections left", watched((*scene).crowdPrimary)},
	{"the disk of the primary is slow", watched((*scene).slowDisk)},
	{"the standbys have no connections left, and the primary loses power", watched((*scene).crowdStandbys)},
	{"the disk of the primary is full", watched((*scene).fillDisk)},
	{"the postmaster is stopped", watched((*scene).stopPostmaster)},
	{"the rack is restored to before a failover", (*scene).restoreRack},
}

// TestFaults breaks a rack again and again. To repeat a seed: -args -seed N.
func TestFaults(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	from, seeds, versions := 0, need.Size(3, 102), need.Size([]string{"15"}, []string{"15", "18", "15", "18"})
	if *only >= 0 {
		from, seeds, versions = *only, *count, []string{*version}
	}
	racks := len(versions)
	for i, version := range versions {
		t.Run(fmt.Sprintf("rack %d with Postgres %s", i+1, version), func(t *testing.T) {
			t.Parallel()
			r := startOnDisks(t, version, 3, "mem: 192, durable: true, settings: max_connections=30")
			for seed := from + i*seeds/racks; seed < from+(i+1)*seeds/racks; seed++ {
				r.suffer(seed)
			}
			r.restoreLatest()
		})
	}
}

// TestASampleOfFaults continues with the faults after those that make ci causes. It is part of the release check.
func TestASampleOfFaults(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startOnDisks(t, "15", 3, "mem: 192, durable: true, settings: max_connections=30")
	for seed := 3; seed < 10; seed++ {
		r.suffer(seed)
	}
	r.restoreLatest()
}

// scene waits until the database is whole.
func (r *rack) scene(seed int) *scene {
	s := &scene{rack: r, Rand: rand.New(rand.NewPCG(uint64(seed), 0)), before: r.whole(3)}
	s.primary = r.node(s.before.Current.NodeName)
	s.standbys = r.others(s.primary)
	s.Shuffle(len(s.standbys), func(i, j int) { s.standbys[i], s.standbys[j] = s.standbys[j], s.standbys[i] })
	return s
}

func (r *rack) suffer(seed int) {
	s := r.scene(seed)
	s.round = seed / len(faults)
	fault, began := faults[seed%len(faults)], time.Now()
	r.T.Logf("seed %d: %s (primary on %s)", seed, fault.name, s.primary.Name())
	fault.inject(s)
	r.Launch()
	after := r.whole(3)
	r.writes()
	acks := r.intact()
	r.T.Logf("seed %d: none of %d rows lost; pause %s, whole after %s, primary on %s", seed, len(acks),
		pause(acks, began).Round(100*time.Millisecond), time.Since(began).Round(time.Second), after.Current.NodeName)
}

// restoreLatest checks that the archive of the WAL has followed every failover.
func (r *rack) restoreLatest() {
	acks := r.acks()
	if out := r.Must("resources", "info", "database", "-a", app); strings.Contains(strings.ToLower(out), "gap") {
		r.T.Errorf("the archive has a gap:\n%s", out)
	}
	at := api.FormatMoment(acks[len(acks)-1].came.Add(time.Millisecond))
	r.Await("the last row in the archive", 30*time.Second, func() (string, bool) { // the primary may just have started
		out, code := r.Slipway("resources", "restore", "database", "--at", at, "--no-backup", "--yes", "-a", app)
		if code != 0 && !strings.Contains(out, "is after its window") {
			r.T.Fatalf("the restore ends with %d:\n%s", code, out)
		}
		return out, code == 0
	})
	if missing := lost(acks, r.query("SELECT name FROM entries")); len(missing) > 0 {
		r.T.Errorf("the restore to %s lacks %d of %d rows", at, len(missing), len(acks))
	}
	r.whole(3)
}

// wait lets a random time pass, up to a limit.
func (s *scene) wait(limit time.Duration) {
	time.Sleep(time.Duration(s.Int64N(int64(limit)))) // a fault lasts
}

// takenOver waits until a standby has become the primary, and the writers beside the standbys go on.
func (s *scene) takenOver() {
	s.T.Helper()
	s.Await("another primary", 2*time.Minute, func() (string, bool) {
		v, err := s.record()
		return fmt.Sprintf("%+v %v", v, err), err == nil && v.Ready && v.Current.Number != s.before.Current.Number
	})
	s.writes(s.standbys...)
}

// apart cuts the network between a part and some others.
func (s *scene) apart(one *rig.Part, others []*rig.Part) {
	var rest []int
	for _, p := range others {
		rest = append(rest, s.number(p))
	}
	s.check(s.Partition([]int{s.number(one)}, rest))
}

func (s *scene) powerPrimary() {
	s.check(s.primary.PowerOff())
	if s.round%3 == 2 { // it may be back before anybody has noticed
		s.wait(4 * time.Second)
	} else {
		s.takenOver()
	}
	s.check(s.primary.PowerOn())
}

func (s *scene) cutPrimary() {
	s.apart(s.primary, slices.Concat(s.standbys, s.Servers()))
	s.takenOver()
	s.wait(time.Second)
	s.check(s.HealAll())
}

func (s *scene) cutFromServers() {
	s.apart(s.primary, s.Servers())
	s.takenOver()
	s.wait(time.Second)
	s.check(s.HealAll())
}

// cutFromStandbys lasts so long, in every other round, that the primary goes on alone. Then it loses its power, and no
// standby may take over.
func (s *scene) cutFromStandbys() {
	s.apart(s.primary, s.standbys)
	if s.round%2 == 0 {
		s.says("status", "database cannot fail over")
		s.writes(s.primary)
		s.check(s.primary.PowerOff())
		s.check(s.HealAll())
		s.says("status", "no standby of database can take over", s.primary.Name()+" may have commits")
		s.check(s.primary.PowerOn())
		return
	}
	s.wait(12 * time.Second)
	s.check(s.HealAll())
}

// staleStandby lets one standby miss commits. In every other round, the one that has them loses its power too.
func (s *scene) staleStandby() {
	stale, good := s.standbys[0], s.standbys[1]
	s.apart(stale, []*rig.Part{s.primary})
	s.writes(good, s.primary)
	s.wait(2 * time.Second)
	s.check(s.primary.PowerOff())
	if s.round%2 == 1 {
		s.check(good.PowerOff())
		s.says("status", "no standby of database can take over", good.Name())
		s.check(good.PowerOn())
	}
	s.check(s.HealAll())
	s.wait(8 * time.Second)
	s.check(s.primary.PowerOn())
}

func (s *scene) freeze() {
	s.check(s.primary.Freeze())
	if s.round%2 == 0 {
		s.takenOver()
	} else {
		s.wait(9 * time.Second)
	}
	s.check(s.primary.Thaw())
}

// killPostgres kills the server of the primary, or in every third round that of a standby too.
func (s *scene) killPostgres() {
	victims := []*rig.Part{s.primary}
	if s.round%3 == 2 {
		victims = append(victims, s.standbys[0])
	}
	for _, node := range victims {
		all, err := node.Processes()
		s.check(err)
		for _, p := range all {
			if len(p.Args) > 0 && strings.HasPrefix(p.Args[0], "postgres") {
				_ = syscall.Kill(p.PID, syscall.SIGKILL) // it may have ended with another
			}
		}
	}
	s.Await("the end of the primary", time.Minute, func() (string, bool) {
		v, err := s.record()
		return fmt.Sprint(err), err == nil && v.Replication.Revision != s.before.Replication.Revision
	})
}

// stages are the steps of a failover, by what the state shows of each.
var stages = []func(before, now *api.VolumeStatus) bool{
	func(_, _ *api.VolumeStatus) bool { return true }, // nobody has noticed yet
	func(before, now *api.VolumeStatus) bool {
		return now.Switching() || now.Current.Number != before.Current.Number
	},
	func(before, now *api.VolumeStatus) bool { return now.Current.Number != before.Current.Number },
	func(before, now *api.VolumeStatus) bool {
		return now.Current.Number != before.Current.Number && now.Replication.Served == now.Replication.Primary
	},
}

// reach returns as soon as a failover has come to a stage.
func (s *scene) reach(stage int) {
	s.T.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Millisecond) { // a step takes 100 ms or more
		if v, err := s.record(); err == nil && stages[stage](&s.before, &v) {
			return
		} else if time.Now().After(end) {
			s.T.Fatalf("no stage %d: %+v, %v", stage, v, err)
		}
	}
}

func (s *scene) loseLeader() {
	leader, stage := s.leader(), (s.round+1)%len(stages)
	s.check(s.primary.PowerOff())
	s.reach(stage)
	if s.round/len(stages)%2 == 0 {
		leader.Kill()
	} else {
		s.check(leader.PowerOff())
		defer func() { s.check(leader.PowerOn()) }()
	}
	s.takenOver()
	s.check(s.primary.PowerOn())
}

func (s *scene) breakSwitch() {
	victim := slices.Concat(s.standbys, []*rig.Part{s.primary})[s.round%3]
	s.Must("restart", "resource-database", "-a", app, "--wait=false")
	s.reach(1 + s.IntN(2))
	s.check(victim.PowerOff())
	s.wait(8 * time.Second)
	s.check(victim.PowerOn())
}

// orders are those in which three nodes can come back.
var orders = [][]int{{1, 2, 0}, {1, 0, 2}, {2, 1, 0}, {2, 0, 1}, {0, 1, 2}, {0, 2, 1}}

// blackout takes the power from all machines, while one standby lacks commits. The nodes come back in each order, and each
// has time to do harm before the next.
func (s *scene) blackout() {
	s.apart(s.standbys[0], []*rig.Part{s.primary})
	s.writes(s.standbys[1])
	nodes := slices.Concat([]*rig.Part{s.primary}, s.standbys)
	for _, p := range slices.Concat(nodes, s.Servers()) {
		s.check(p.PowerOff())
	}
	s.check(s.HealAll())
	for _, p := range s.Servers() {
		s.check(p.PowerOn())
	}
	for _, i := range orders[s.round%len(orders)] {
		s.check(nodes[i].PowerOn())
		time.Sleep(3 * time.Second) // it joins the rack
		s.wait(time.Duration(1+s.round/len(orders)%3*8) * time.Second)
	}
}
