package visitors

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// faultCase is one fault on one kind of rack.
type faultCase struct {
	name   string
	layout layout
	terms  terms
	before func(*scene) // runs before the visitors come; may be nil
	fault  func(*scene) // causes the fault, and returns when it is time for the repair

	deploying bool // the fault strikes during a deployment
	slow      bool // it takes minutes, so it starts early
	spoils    bool // no other case can use the rack afterwards
	compared  bool // it is judged against the last release, not by the promises
}

// on returns the cases for a layout.
func on(l layout, cases ...faultCase) (all []faultCase) {
	for _, c := range cases {
		c.layout = l
		c.name = string(l) + "/" + c.name
		all = append(all, c)
	}
	return all
}

func (c faultCase) duringDeployment() faultCase {
	c.name += "-deploying"
	c.deploying = true
	c.terms.keeps = false
	return c
}

func (c faultCase) expecting(t terms) faultCase {
	c.terms = t
	return c
}

// unnoticed are the terms of a fault that has no effect on apps.
var unnoticed = terms{harmless: true, keeps: true}

// blow is a fault of one machine.
type blow struct {
	name   string
	strike func(*scene, *machine)
}

var (
	unplugged   = blow{"unplugged", (*scene).unplug}
	isolated    = blow{"isolated", (*scene).isolate}
	muted       = blow{"muted", (*scene).mute}
	deafened    = blow{"deafened", (*scene).deafen}
	peersCut    = blow{"peers-cut", (*scene).cutPeers}
	paused      = blow{"paused", (*scene).pause}
	suspended   = blow{"suspended", (*scene).suspend}
	poweredOff  = blow{"off", (*scene).powerOff}
	agentDead   = blow{"agent-dead", func(s *scene, m *machine) { s.stop(m.agent) }}
	agentHung   = blow{"agent-hung", func(s *scene, m *machine) { s.hangPart(m.agent) }}
	serverHung  = blow{"server-hung", func(s *scene, m *machine) { s.hangPart(m.server) }}
	serverDead  = blow{"server-dead", func(s *scene, m *machine) { s.stop(m.server) }}
	engineHung  = blow{"engine-hung", func(s *scene, m *machine) { s.hang(m, engine) }}
	routerHung  = blow{"router-hung", func(s *scene, m *machine) { s.hang(m, router) }}
	diskFrozen  = blow{"disk-frozen", func(s *scene, m *machine) { s.freezeDisk(m.agent) }}
	diskFull    = blow{"disk-full", func(s *scene, m *machine) { s.fillDisk(m.agent) }}
	diskAborted = blow{"disk-read-only", (*scene).breakDisk}
)

// leader stands for the leading server where a case chooses its victim.
const leader role = "leader"

func (s *scene) victim(of role) *machine {
	if of == leader {
		return s.leader()
	}
	return s.nodeOf(of)
}

// lasting returns a case that strikes the machine of a role for some seconds.
func (b blow) lasting(seconds int, of role) faultCase {
	return faultCase{name: fmt.Sprintf("%s-%ds-%s", b.name, seconds, of), slow: seconds > 60, fault: func(s *scene) {
		b.strike(s, s.victim(of))
		s.wait(time.Duration(seconds) * time.Second)
	}}
}

// untilHealed returns a case in which the rack must name the machine and restore service before the repair.
func (b blow) untilHealed(of role) faultCase {
	return faultCase{name: fmt.Sprintf("%s-%s", b.name, of), fault: func(s *scene) {
		b.strike(s, s.victim(of))
		s.expectNamed()
		s.expectService()
	}}
}

// untilNamed returns a case that is repaired as soon as the status names the machine.
func (b blow) untilNamed(of role) faultCase {
	return faultCase{name: b.name + "-named", fault: func(s *scene) {
		b.strike(s, s.victim(of))
		s.expectNamed()
	}}
}

func serversCut(seconds int) faultCase {
	return faultCase{
		name: fmt.Sprintf("servers-cut-%ds", seconds), slow: seconds > 60,
		terms: terms{harmless: true, keeps: seconds <= 30},
		fault: func(s *scene) {
			s.cutServers()
			s.wait(time.Duration(seconds) * time.Second)
		},
	}
}

func flapping(seconds int, of role) faultCase {
	return faultCase{name: fmt.Sprintf("flapping-%ds-%s", seconds, of), fault: func(s *scene) {
		s.flap(s.victim(of), time.Duration(seconds)*time.Second)
	}}
}

// volumeCutOff strikes a node that has the volume but not the database, which alone would keep the node in use.
func volumeCutOff(b blow, seconds int) faultCase {
	c := b.lasting(seconds, files)
	c.before = partVolumeFromDatabase
	return c
}

func crashing(what, beside role) faultCase {
	return faultCase{name: "crash-" + string(what), fault: func(s *scene) { s.crash(s.nodeOf(beside), what) }}
}

// documented returns the cases for each row of docs/trust/failures.md.
func documented() map[string][]faultCase {
	headless := terms{noLeader: true, noSpare: true}
	harmless := terms{harmless: true}
	return map[string][]faultCase{
		"a process": {crashing(web, web)},
		"an agent": {
			agentDead.lasting(1, database).expecting(unnoticed),
			agentHung.lasting(45, lone),
			{name: "stale-router", fault: staleRouter, terms: terms{noSpare: true}, slow: true},
		},
		"a router":                          {crashing(router, web), {name: "router-hangs", fault: routerHangs, slow: true}},
		"containerd exits":                  {crashing(engine, database).expecting(unnoticed)},
		"containerd hangs":                  {{name: "engine-hangs", fault: engineHangs, slow: true}},
		"a node loses power or its network": {poweredOff.untilHealed(database), unplugged.untilHealed(lone)},
		"the node of a singleton or a `forbid` timer is cut off": {
			{name: "singleton-cut-off", fault: takeover(singleton), slow: true},
			{name: "timer-cut-off", fault: takeover(timer), slow: true},
		},
		"a machine is paused":  {paused.lasting(40, leader), suspended.lasting(110, singleton)},
		"many nodes at once":   {{name: "many-nodes", fault: manyNodesUnplugged, terms: headless}},
		"a node comes back":    {unplugged.lasting(8, files), {name: "spread-heals", fault: spreadHeals, slow: true}},
		"one server of three":  {serverDead.lasting(20, leader).expecting(unnoticed), poweredOff.untilHealed(leader)},
		"two servers of three": {{name: "crash-without-majority", fault: crashWithoutMajority, terms: headless}},
		"all servers": {
			{name: "all-servers", fault: allServersStop, terms: terms{harmless: true, noLeader: true}, slow: true},
			{name: "reboot-without-servers", fault: rebootWithoutServers, terms: headless},
		},
		"the network between servers and nodes": {serversCut(6), serversCut(30), serversCut(180)},
		"the network between nodes": {
			peersCut.lasting(80, database),
			volumeCutOff(peersCut, 60),
			{name: "peers-cut-heals", fault: peersCutHeals, slow: true},
		},
		"the disk of a server is full":          {{name: "server-disk-full", fault: leaderDiskFills, terms: harmless}},
		"the disk of a server hangs":            {{name: "server-disk-hangs", fault: leaderDiskHangs, terms: harmless}},
		"the disk of a server is lost":          {{name: "server-disk-lost", fault: serverDiskIsLost, terms: unnoticed}},
		"`keyring.json` of a server is lost":    {{name: "keyring-lost", fault: keyringIsLost, terms: unnoticed}},
		"the KMS key of a server does not work": {{name: "kms-key-disabled", fault: kmsKeyIsDisabled, terms: unnoticed}},
		"servers are overloaded":                {{name: "servers-starve", fault: serversStarve, terms: unnoticed}},
		"the disk of a node is full":            {diskFull.untilNamed(files)},
		"the disk of a node hangs or is read-only": {
			{name: "node-disk-hangs", fault: sickNode(diskFrozen.strike), slow: true},
			{name: "node-disk-read-only", fault: sickNode(diskAborted.strike), slow: true},
		},
		"a clock is wrong": {
			wrongClock("ahead", time.Hour, leader), wrongClock("behind", -time.Hour, leader),
			wrongClock("ahead", time.Hour, singleton), wrongClock("behind", -time.Hour, database),
		},
		"an upstream registry is down": {
			{name: "registry-down", before: deployFromUpstream, fault: (*scene).expectChange, terms: harmless},
		},
		"everything loses power": {{name: "blackout", fault: blackout, terms: headless}},
	}
}

// partial returns short and partial faults, each also during a deployment.
func partial() []faultCase {
	all := []faultCase{
		serversCut(6).duringDeployment(), serversCut(30).duringDeployment(),
		isolated.lasting(70, task), volumeCutOff(isolated, 30),
	}
	for _, c := range []faultCase{
		isolated.lasting(2, database).expecting(terms{keeps: true}),
		isolated.lasting(6, leader),
		isolated.lasting(30, lone),
		isolated.lasting(180, web),
		muted.lasting(15, database),
		deafened.lasting(15, lone),
		flapping(6, lone),
		paused.lasting(15, database),
	} {
		all = append(all, c, c.duringDeployment())
	}
	return all
}

// onOneMachine returns the cases for a rack in which nothing can take over.
func onOneMachine() []faultCase {
	return on(single,
		paused.lasting(40, leader).expecting(terms{keeps: true, noSpare: true, noLeader: true}),
		serverHung.lasting(75, leader).expecting(terms{harmless: true, keeps: true, noLeader: true}),
		engineHung.untilNamed(web).expecting(unnoticed),
	)
}

// duringUpgrade returns the same faults for the last release, and for a rack whose agents still have that release.
func duringUpgrade() (all []faultCase) {
	for _, c := range []faultCase{
		isolated.lasting(20, singleton), poweredOff.lasting(30, database), serverDead.lasting(10, leader), serversCut(6),
	} {
		c.compared = true
		all = slices.Concat(all, on(released, c), on(mixed, c))
	}
	return append(all, on(mixed, faultCase{name: "finish", fault: finishUpgrade, terms: unnoticed, spoils: true})...)
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// seeded returns the fault for a seed. Most are short, as real ones are.
func seeded(seed uint64) faultCase {
	random := rand.New(rand.NewPCG(seed, 0))
	seconds := 2 + random.IntN(pick(random, 6, 6, 12, 12, 12, 30, 30, 120))
	of := pick(random, web, lone, files, blog, singleton, timer, database)
	ofMachine := pick(random, unplugged, isolated, muted, deafened, paused, suspended, poweredOff)
	ofNode := pick(random, peersCut, agentDead, agentHung, engineHung, routerHung, diskFrozen)
	var c faultCase
	switch n := random.IntN(12); {
	case n < 5:
		c = ofMachine.lasting(seconds, of)
	case n < 8:
		c = ofNode.lasting(seconds, of)
	case n < 10:
		c = pick(random, ofMachine, serverHung, serverDead).lasting(seconds, leader)
	case n < 11:
		c = serversCut(seconds)
	default:
		c = flapping(min(seconds, 7), of)
	}
	if random.IntN(4) == 0 {
		c = c.duringDeployment()
	}
	c.layout = pick(random, separate, together)
	c.name = fmt.Sprintf("seed/%d-%s-%s", seed, c.layout, c.name)
	return c
}

// everyCase returns all cases in the order in which they start.
func everyCase(firstSeed, seeds uint64) []faultCase {
	cases := []faultCase{{name: "spread-stays", fault: spreadStays, terms: unnoticed}}
	rows := documented()
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		cases = append(cases, rows[row]...)
	}
	var all []faultCase
	for _, c := range slices.Concat(cases, partial(), planned()) {
		all = slices.Concat(all, on(separate, c), on(together, c))
	}
	for n := range seeds {
		all = append(all, seeded(firstSeed+n))
	}
	slow := where(all, func(c faultCase) bool { return c.slow })
	quick := where(all, func(c faultCase) bool { return !c.slow })
	return slices.Concat(onOneMachine(), on(sole, onlyServerStops()), duringUpgrade(), slow, quick)
}
