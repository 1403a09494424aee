package mutants

import (
	"fmt"

	"slipway/api"
)

// Mutant is a bug, and the test that finds it.
type Mutant struct {
	Name string
	// File is the path of the source file, relative to the root. Old occurs in it exactly once, and is replaced by
	// New.
	File, Old, New string
	Finder
}

// Finder is a test of make test or make ci that fails because of the bug, with the seeds and sizes that it has there.
type Finder struct {
	Package string // relative to the root
	Test    string
}

// The simulator with all faults: for a rack, and for a database with standbys.
var storm, ledger = scenario("TestFaults"), scenario("TestStandbys")

// The simulator as visitors see it, and the test of when a silent node is down.
var promises, nodeDown = scenario("TestPromises"), Finder{"./server/steps/liveness", "TestWhenANodeIsDown"}

// rules is the file that says which operations run beside each other, and aRule where it looks one up.
const rules, aRule = "raftstore/state/operation_rules.go", "return rules[kind]"

// during is the test that begins every operation during one of a kind.
func during(kind api.OperationKind) Finder {
	return Finder{"./e2e/bubble", "TestEveryPair/" + string(kind)}
}

// without returns what replaces aRule, so that a list in the rule of one kind of operation lacks another kind.
func without(kind, list, other string) string {
	return fmt.Sprintf(`r := rules[kind]
		if kind == api.%s {
			r.%s = slices.DeleteFunc(slices.Clone(r.%[2]s), func(k api.OperationKind) bool { return k == api.%s })
		}
		return r`, kind, list, other)
}

// scenario is a test of the simulator.
func scenario(test string) Finder { return Finder{"./cmd/slipwayd/sim", test} }

// Mutants are all bugs.
var Mutants = []Mutant{
	// The replicated log.
	{"vote without a sync", "cmd/slipwayd/sim/raft.go", "s.disk.term, s.disk.vote = s.term, s.vote\n\treturn true",
		"return true", scenario("TestAVoteSurvivesARestart")},
	{"answer before the entry is on disk", "cmd/slipwayd/sim/raft.go",
		"\tknown := prev + uint64(len(entries))\n\ts.sync(func() {",
		"\tknown := prev + uint64(len(entries))\n\ts.later(0, func() {", storm},
	{"vote twice in a term", "cmd/slipwayd/sim/raft.go", "s.vote != \"\" && s.vote != c.name || behind", "behind",
		scenario("TestTwoCandidatesGiveOneLeader")},
	{"vote for one that is behind", "cmd/slipwayd/sim/raft.go", "s.vote != c.name || behind {",
		"s.vote != c.name || behind && term == 0 {", storm},
	{"commit without a majority", "cmd/slipwayd/sim/raft.go", "index := have[(len(have)-1)/2]",
		"index := have[len(have)-1]", storm},

	// Machines.
	{"a new leader does not wait for agents", "server/steps/liveness/step.go", "searchFactor * limit}",
		"limit}", Finder{"./server/steps/liveness", "TestStep"}},
	{"a full disk keeps a database from its data", "scheduler/search.go", "!ok || !s.sh.suitsButForDisk(i)",
		"!ok || s.sh.nodeResults[i].why != candidate", Finder{"./scheduler", "TestTranscripts"}},

	// The rules for operations.
	{"a restore does not wait for a one-off", rules, aRule, without("OpRestore", "waits", "OpRun"),
		during(api.OpRun)},
	{"a restore does not wait for a deployment", rules, aRule, without("OpRestore", "waits", "OpDeployment"),
		during(api.OpDeployment)},
	{"a move does not wait for a timer", rules, aRule, without("OpMove", "waits", "OpTimer"),
		during(api.OpTimer)},
	{"an upgrade does not wait for tasks", rules, aRule, without("OpUpgrade", "waits", "OpJob"),
		during(api.OpJob)},
	{"a revert goes beside a one-off", rules, aRule, without("OpRevert", "refused", "OpRun"),
		during(api.OpRun)},
	{"a move goes beside a restore", rules, aRule, without("OpMove", "refused", "OpRestore"),
		Finder{"./e2e/bubble", "TestAMoveIsRefusedDuringARestore"}},
	{"a deployment does not wait for a restore", rules, aRule, without("OpDeployment", "waits", "OpRestore"),
		during(api.OpRestore)},
	{"a one-off starts beside a restore", rules, aRule, without("OpRun", "waits", "OpRestore"),
		during(api.OpRestore)},
	{"a backup does not wait for its database", rules, aRule, without("OpBackup", "waits", "OpRestart"),
		during(api.OpRevert)},
	{"a copy may not return to a draining node", rules, "!v.older().drainingNodesRefuseUsers() || kind", "kind",
		Finder{"./server", "TestStories/volume_no_successor.txt"}},
	{"new timers keep a move waiting", rules, aRule, without("OpTimer", "waits", "OpClaim"),
		Finder{"./e2e/bubble", "TestWhoWaitsSaysForWhat"}},

	// The state.
	{"accept a stale plan", "raftstore/state/plan.go", "case !p.Ask.Fits(n.Available().Sub(used.Amount)) &&",
		"case p.Ask.CPU < 0 &&", Finder{"./raftstore/state", "TestOvercommittingPlans"}},
	{"place a slot twice", "raftstore/state/plan.go", "case shared.live.has(cp.Slot):",
		"case shared.live.has(cp.Slot) && cp.Slot < 0:", Finder{"./raftstore/state", "TestTranscripts"}},
	{"states go back", "raftstore/state/process.go", "case !p.Observed.State.CanMove(status.State):",
		"case p.Observed.State.Ended() && !status.State.Ended():",
		Finder{"./raftstore/state", "TestTranscripts"}},
	{"drop a status", "raftstore/state/process.go", "\tnext.Observed = status\n",
		"\tif status.State != api.StateExited {\n\t\tnext.Observed = status\n\t}\n",
		scenario("TestRollingDeployKeepsTheMinimum")},
	{"a snapshot forgets a table", "raftstore/state/snapshot.go",
		"\t\tplain(c, \"request\", &c.requests),\n", "",
		Finder{"./raftstore/state", "TestReplicasStayEqual"}},
	{"give back what was never taken", "raftstore/state/process_table.go", "\t\tc.reserve(old, -1)\n", "",
		Finder{"./raftstore/state", "TestReplicasStayEqual"}},
	{"write to the tables of a view", "raftstore/state/process_slots.go", "\tif t.tx != c.tx {\n\t\tt = &tally{",
		"\tif t.tx == 0 {\n\t\tt = &tally{", Finder{"./raftstore/state", "TestReplicasStayEqual"}},

	// Silent and sick nodes.
	{"the copies of a dead node are never given up", "server/steps/displace/silent.go",
		"return down || p.overdue(n) || p.silentFor(n, liveness.HoldMax)", "return false",
		scenario("TestNodeLossMovesCopies")},
	{"a node that is down loses its copies", "raftstore/state/node_outage.go",
		"c.setDisplaced(p, api.DisplacedStranded)", "c.loseProcess(p.ID, reason)", promises},
	{"a node is down although others reach it", "server/steps/liveness/step.go", "if p.in.Reached[n.ID] || !p.reached(",
		"if !p.reached(", nodeDown},
	{"the brake overlooks nodes that are almost overdue", "server/steps/liveness/brake.go",
		"case in.Heartbeats != nil && quiet(n, in):", "case in.Heartbeats == nil && quiet(n, in):", nodeDown},
	{"no brake in a rack of three", "server/steps/liveness/brake.go", "return silent >= holdFrom &&",
		"return silent > holdFrom &&", nodeDown},
	{"a leader counts its own pause", "server/steps/steps.go", ":= Later(in.Leader, in.Resumed)", ":= in.Leader",
		Finder{"./server/steps/liveness", "TestStep"}},
	{"a successor starts before the lease has ended", "server/steps/displace/lease.go",
		"p.silentFor(n, lease.Wait)", "p.silentFor(n, lease.Wait/2)", promises},
	{"a displaced copy stops before its successor is ready", "server/steps/stops/gate.go",
		"if r.ready+r.standIns >= r.wanted {", "if r.ready+r.standIns >= r.wanted-1 {", promises},
	{"the last copy that serves is stopped", "server/steps/stops/gate.go", "s.inService > s.minimum && s.serving > 1",
		"s.inService > s.minimum", Finder{"./server", "TestWhatTheGateGrants"}},
	{"a router leaves its visitors to an unhealthy one", "agent/router/peers/health.go",
		"m.version <= h.version || !m.healthy", "m.version <= h.version",
		Finder{"./agent/router/peers", "TestWhoIsLeftBehind"}},
	{"a node vouches without a fresh answer", "agent/router/peers/view.go", "case p.Silent && p.vouched:",
		"case p.Silent:", Finder{"./agent/router/peers", "TestOnlyAFreshAnswerVouches"}},
	{"an address goes to another service", "agent/network/addresses.go", "next(subnet, last, taken)",
		"next(subnet, last, used)", Finder{"./agent/network", "TestAnAddressStaysWithItsService"}},
	{"a rebooted node starts a database by itself", "agent/next_alone.go", "l.Rebooted && !revivable(want)", "false",
		Finder{"./agent", "TestWhatANodeRestartsAlone"}},
	{"a process outlives its lease", "agent/next.go", "case l.lapsed(now):", "case false:",
		Finder{"./agent", "TestNextFollowsTheLease"}},
	{"an unreachable node gets a lease", "server/dispatch/lease.go", "n.Status != api.NodeReady",
		"n.Status == api.NodeDown", Finder{"./server/dispatch", "TestWhoGetsALease"}},
	{"a node gets assignments from before its registration", "server/dispatch/attachment.go",
		"return v.Index() >= a.index", "return true", scenario("TestTheOlderTryContinues")},
	{"a session does not wait for the documents", "server/dispatch/send.go", "awaitView(ctx, c.attachment)",
		"awaitView(ctx, Attachment{})", Finder{"./server/dispatch", "TestTheFirstAssignmentsFollowTheRegistration"}},
	{"work goes to a sick node", "scheduler/sick.go", "c.table[i].sick = worst != nil", "c.table[i].sick = false",
		Finder{"./scheduler", "TestSickNodesAreTheLastChoice"}},
	{"a hook that has started runs again", "raftstore/state/process_retry.go", "!p.Observed.Started.IsZero()", "false",
		Finder{"./server/troubles", "TestAFaultOfTheNodeCostsAHookNoAttempt"}},
	{"spread does not heal", "server/spread.go", "} else if calm {", "} else if calm && nodes > 9 {", promises},

	// Overload and failing requests.
	{"slow answers count as harm", "agent/router/overload/harm.go", "case abandoned && wait >= giveUpMin && k.",
		"case wait >= giveUpMin && k.", Finder{"./agent/router/overload", "TestAnAppThatCopesLosesNothing"}},
	{"shedding goes on although it does not help", "agent/router/overload/episode.go", "case e.cuts == cutsMax:",
		"case false:", Finder{"./agent/router/overload", "TestSheddingEndsWhenItNoLongerHelps"}},
	{"the limit does not recover from a cut", "agent/router/overload/episode.go", "l.setLimit(e.limit+1+e.limit/8, now)",
		"l.setLimit(e.limit/2, now)", Finder{"./agent/router/overload", "TestAnOverloadedAppWorksAtItsCapacity"}},
	{"idle copies are a reason to scale out", "server/steps/autoscale/overload.go", "case o.idle:", "case false:",
		Finder{"./server/steps/autoscale", "TestCopiesFollowTheDemand"}},
	{"most copies are ejected", "agent/router/outliers/ejection.go", "return len(d.members) / 2",
		"return len(d.members)", Finder{"./agent/router/outliers", "TestAtMostHalfAreEjected"}},
	{"one client counts many times", "agent/router/outliers/sample.go", "v.failed[r.Client]; voted {",
		"v.failed[r.Client]; voted && false {", Finder{"./agent/router/outliers", "TestOneAddressEjectsNothing"}},
	{"a request that crashed a copy goes to the next", "agent/router/forward.go", "last = fail.stale", "last = false",
		Finder{"./agent/router", "TestOneRequestCrashesOneCopy"}},
	{"a scanner's paths become routes", "agent/router/stats/table.go", "if !exists {", "if false {",
		Finder{"./agent/router/stats", "TestAMillionPathsLeaveRealRoutesVisible"}},
	{"one client's paths are stored", "agent/router/stats/clients.go", "!t.audiences[prefix].shared() &&", "false &&",
		Finder{"./agent/router/stats", "TestASegmentIsStoredOnlyAfterSeveralClientsHaveUsedIt"}},
	{"a few errors are a trouble", "server/troubles/requests_timeline.go", "sum.failed() < FailuresMin ||",
		"sum.failed() < 1 ||", Finder{"./server/troubles", "TestHarmlessErrorsAreNoTrouble"}},
	{"a single sick copy keeps its traffic", "server/steps/failing.go", "len(c.failing) <= len(c.passing)",
		"len(c.failing) == 0", Finder{"./server/steps/ingress", "TestWhichFailingCopiesKeepTheirTraffic"}},
	{"liveness stops all copies at once", "server/steps/stops/gate.go", "ahead == 0 ||", "ahead >= 0 ||",
		Finder{"./e2e/bubble", "TestHungCopiesAreReplacedInTurn"}},

	// The scheduler.
	{"ignore reserved resources", "scheduler/cluster.go", "classOf(n), n.Available(), statusOf(n)",
		"classOf(n), n.Capacity, statusOf(n)", Finder{"./scheduler", "TestPlansAreSafe"}},
	{"a burst is admitted unmeasured", "internal/room/room.go", "case used == 0:", "case used < 0:",
		Finder{"./scheduler", "TestTranscripts"}},
	{"a crashed copy loses its room", "scheduler/schedule.go", "r.keepRoomOf(h.last)", "_ = h.last",
		Finder{"./scheduler", "TestTranscripts"}},
	{"builds do not take turns", "scheduler/turns.go", "if q.Kind == api.KindBuild || r.keepsTurn(q) {",
		"if r.keepsTurn(q) {", Finder{"./scheduler", "TestTranscripts"}},
	{"plan with an outdated measurement", "scheduler/schedule.go", "c.remeasure(s, services)", "c.remeasure(s, nil)",
		Finder{"./scheduler", "TestOvercommittedRacks"}},
	{"ignore a constraint", "scheduler/feasible.go", "if value, ok := n.Attribute(con.Attribute); !con.Holds(value, ok) {",
		"if value, ok := n.Attribute(con.Attribute); ok && con.Operator == \"=\" && !con.Holds(value, ok) {",
		Finder{"./scheduler", "TestPlansAreSafe"}},
	{"place on a draining node", "scheduler/feasible.go", "case m.status == draining:",
		"case m.status == draining && m.class < 0:", Finder{"./scheduler", "TestPlansAreSafe"}},
	{"lose a wake-up", "server/steps/steps.go", "if a.IsZero() || !b.IsZero() && b.Before(a) {",
		"if !b.IsZero() && b.Before(a) {", scenario("TestNodeLossMovesCopies")},
	{"two copies of a singleton", "scheduler/schedule.go", "case d.singleton && d.alive > 0:",
		"case d.singleton && d.alive > 1:", Finder{"./scheduler", "TestPlansAreSafe"}},
	{"two copies on one volume", "server/steps/stops/allowance.go", "case spec.Alone(n):", "case spec.Singleton:",
		scenario("TestOneCopyHasItsVolumeAlone")},
	{"a successor does not wait for the volume", "scheduler/schedule.go", "case d.guarded && d.alive > 0:",
		"case d.guarded && d.alive > 1:", scenario("TestOneCopyHasItsVolumeAlone")},
	{"a copy gets the volume of another", "scheduler/numbered.go", "home[slot] = cmp.Or(home[slot], node)",
		"home[slot%3+1] = cmp.Or(home[slot%3+1], node)", scenario("TestCopiesKeepTheirVolumes")},
	{"forget a node that changed", "scheduler/shape.go", "for _, i := range c.log[sh.seen-c.cut:] {",
		"for _, i := range c.log[min(len(c.log), sh.seen-c.cut+1):] {", Finder{"./scheduler", "TestKeptIsFresh"}},
	{"not the best node", "scheduler/shape.go", "if child+1 < len(h) && c.before(h[child+1], h[child]) {",
		"if child+1 < len(h) && c.before(h[child], h[child+1]) {", Finder{"./scheduler", "TestBestIsBest"}},
	{"the wrong copies make room", "scheduler/preempt.go", "if (!found || sum.compare(best.cost) < 0) && fits(set) {",
		"if (!found || sum.compare(best.cost) > 0) && fits(set) {", Finder{"./scheduler", "TestPreemptionIsLeastCostly"}},
	{"give a host port twice", "scheduler/feasible.go", "if held.HoldsPort(p.Host, p.Protocol) {",
		"if held.HoldsPort(p.Host, p.Protocol) && p.Port < 0 {", Finder{"./scheduler", "TestPlansAreSafe"}},

	// The leader's steps.
	{"one copy too many", "server/steps/rollout/pace.go", "wantNew = min(b.n, max(fresh, b.n+b.Surge-held))",
		"wantNew = min(b.n+1, max(fresh, b.n+1+b.Surge-held))", scenario("TestRollingDeployKeepsTheMinimum")},
	{"undercut the minimum", "server/steps/rollout/pace.go", "wantOld = max(0, b.n-b.Missing-ready)", "wantOld = 0",
		scenario("TestRollingDeployKeepsTheMinimum")},
	{"a receipt that nobody checked", "server/steps/rollout/receipt.go", "r.Verified = r.Verified && s.Ready >= s.Count",
		"r.Verified = r.Verified && s.Ready > s.Count", scenario("TestRollingDeployKeepsTheMinimum")},
	{"route before health", "server/steps/ingress/routes.go",
		"o.State != api.StateRunning || o.Health != api.HealthHealthy {",
		"o.State != api.StateRunning || o.Health == api.HealthUnhealthy {", scenario("TestRollingDeployKeepsTheMinimum")},
	{"stop before drained", "server/steps/ingress/step.go",
		"drained := !p.acks.any || p.acks.oldest >= p.v.RoutesChanged(q.App) && !p.acks.draining[q.ID]", "drained := true",
		scenario("TestRollingDeployKeepsTheMinimum")},
	{"no grace after an election", "server/steps/liveness/step.go", "in.Listening().Add(greet)",
		"in.Listening().Add(greet - time.Hour)",
		scenario("TestLeaderLossTouchesNoProcess")},
	{"a silent node stays ready", "server/steps/liveness/step.go",
		"if p.reached(s.deadline()) {\n\t\tp.mark(n, api.NodeUnreachable",
		"if p.reached(s.deadline().Add(240 * time.Hour)) {\n\t\tp.mark(n, api.NodeUnreachable",
		scenario("TestNodeLossMovesCopies")},
	{"drain everything at once", "server/steps/displace/draining.go", "case overdue && (",
		"case isCopy, overdue && (", scenario("TestDrainKeepsTheMinimum")},
	{"a deployment waits for the old worker", "server/steps/rollout/finishing.go",
		"(!p.finishesInBackground(q) || p.stopsApp(release))", "true", scenario("TestWorkEnds")},
	{"a migration runs beside older code", "server/steps/rollout/hooks.go", "case !ran && p.v.HeldMigration(d) != nil:",
		"case !ran && p.v.HeldMigration(d) != nil && false:", scenario("TestWorkEnds")},
	{"the serving release only shrinks", "server/steps/rollout/serving.go", "min(old[i].Count+needed, limit)",
		"min(old[i].Count, limit)", Finder{"./server", "TestTheServingReleaseIsRepaired"}},
	{"run at a time of its own", "server/steps/timers/step.go", "cmd.Due = schedule.Last(in.Now.Add(time.Nanosecond));",
		"cmd.Due = in.Now;", scenario("TestTimersRunOnceForEachTime")},
	{"forget what was due while nobody led", "server/steps/timers/step.go", "t.Next.IsZero() {",
		"t.Next.IsZero() || in.Now.Sub(t.Next) > time.Second {", scenario("TestTimersRunOnceForEachTime")},

	{"remove copies that were needed a minute ago", "server/steps/autoscale/step.go", "now.Sub(h.began) >= window",
		"now.Sub(h.began) >= 0", scenario("TestCopiesFollowTheLoad")},
	{"drop lines for a wrong password", "agent/logdrains/next.go", "p.Limit = 1 //",
		"if p.Limit = 1; lines > 0 {\n\t\t\treturn p, Decision{Refused: lines}\n\t\t} //", Finder{"./agent/logdrains", "TestWhatFollowsFromAnAnswer"}},
	{"ask for a machine twice", "server/steps/pools/size.go", "return m.Phase.Coming() && (",
		"return m.Phase.Coming() && m.Phase != pools.Asked && (", Finder{"./server/capacity/sizing", "TestPoolsGrow"}},
	{"take a machine that still runs something", "server/steps/pools/advance.go", "\t\tlive = true\n",
		"\t\tlive = len(n.RoutesDraining) > 0\n", Finder{"./server/capacity/sizing", "TestPoolsGrow"}},

	{"a canary overlooks requests that hang", "server/steps/canary/judge.go", "t.Errors, t.Abandoned, t.ClientErrors}",
		"t.Errors, 0, t.ClientErrors}", Finder{"./server/steps/canary", "TestNext"}},
	{"a canary does not see its database", "server/steps/rollout/canary.go", "return service == s.service && (",
		"return s.service != \"\" && (", Finder{"./server", "TestStories"}},
	{"forget to go back", "server/steps/rollout/step.go", "switch there := p.move(d.Previous) &&",
		"switch there := p.move(d.Release) &&", scenario("TestBadReleasesFailFastAndGoBack")},
	{"depend on the order of a map", "server/schedule.go",
		"slices.SortedFunc(maps.Keys(keys), func(a, b api.ServiceKey) int {\n\t\treturn strings.Compare(a.String(), b.String())\n\t})",
		"slices.Collect(maps.Keys(keys))\n\t_ = strings.Compare", scenario("TestSameSeedSameHistory")},

	// AWS.
	{"undo what an operator has set at AWS", "server/steps/managed/change.go",
		"send, _ = w.kind.Changes(differs, t.Options)",
		"send, _ = w.kind.Changes(w.kind.WithDefaults(w.options), t.Options)",
		Finder{"./server/steps/managed", "TestChanges"}},
	{"take a refused change for accepted", "server/steps/managed/change.go", "case a.Call == Change && accepted:",
		"case a.Call == Change:", Finder{"./server/steps/managed", "TestChanges"}},

	// Troubles.
	{"call a service well between two crashes", "server/troubles/services.go", "if l == nil && !missing {",
		"if !missing {", Finder{"./server/troubles", "TestCrashLoopIsOneTrouble"}},
	// Volumes.
	{"use a database that is still being loaded", "raftstore/state/volume_restore.go",
		"case !filled || p.Observed.State != api.StateExited:", "case !filled || p == nil:",
		Finder{"./raftstore/state", "TestARestoreSwitchesOnlyAtItsEnd"}},
	{"a move leaves the copies running", "raftstore/state/volume_move.go", "c.retire(p, api.StopData, r.Paused())",
		"_ = p", scenario("TestADrainMovesTheVolumes")},
	{"another image gets a volume before its backup", "server/steps/rollout/backups.go", "case len(unsaved) == 0:",
		"case len(unsaved) >= 0:", Finder{"./e2e/bubble", "TestWhileADeploymentWaitsForItsBackup"}},
	{"a backup freezes nothing", "agent/files/backup.go", "for id := range users {",
		"for id := range map[api.ProcessID]bool{} {",
		Finder{"./server/data/volumes", "TestAFreezeHasALimit"}},
	{"empty a database on the word of the servers", "agent/containers/expect.go", "if !exists(mark) {",
		"if mark == \"\" {", Finder{"./agent/containers", "TestOnlyAnUnfinishedFirstStartIsRemoved"}},

	// Standbys.
	{"promote the standby that is behind", "server/steps/standbys/switch.go", "cmp.Compare(c.answer.Position, furthest)",
		"cmp.Compare(furthest, c.answer.Position)", ledger},
	{"confirm standbys that lack commits", "server/steps/standbys/sync.go", "s.Sync && s.Flushed >= p.mark",
		"s.Sync", ledger},
	{"forget a standby that leaves", "api/standby.go", "s.Status == StandbySync || s.Status == StandbyLeaving",
		"s.Status == StandbySync", ledger},
	{"stay safe after a promotion", "raftstore/state/standby_switch.go", "c.setSafe(r, false) // the other",
		"c.setSafe(r, hasSync(r)) // the other", ledger},
	{"let a strict primary go on alone", "server/steps/standbys/step.go",
		"Strict: p.x.Strict, Refusing: p.x.Refusing,", "", ledger},
	{"fail over without asking every standby", "server/steps/standbys/switch.go",
		"case (!fenced || !up) && !forced:\n\t\t\treturn nil",
		"case !fenced && !forced:\n\t\t\tcmd.Fenced = append(cmd.Fenced, s.Number)\n\t\t\tcontinue", ledger},

	// Jobs.
	{"a task that was told to stop has succeeded", "raftstore/state/job_tasks.go", "o.ExitCode == 0 && !o.Signalled &&",
		"o.ExitCode == 0 &&", storm},
	{"a lost task runs again in spite of rerun: false", "raftstore/state/job_tasks.go",
		`unstarted := (o.State == api.StateFailed || o.NodeFault) && o.Addr == "" && o.Started.IsZero()`,
		"unstarted := o.State != api.StateExited",
		scenario("TestAtMostOnceOnARemovedNode")},
	{"two processes for one task", "raftstore/state/job_table.go", "Task: j.Todo.Take(),",
		"Task: j.Todo.Take() &^ 1,", storm},
	{"forget a task that waits for its next try", "raftstore/state/job_tasks.go", "p.Node\n\t\t}\n\t\tj.runAgain(next)",
		"p.Node\n\t\t}", storm},
	{"a retry runs the tasks again that have succeeded", "raftstore/state/job.go", "c.saveJob(next)",
		"next.Todo, next.Counts.Succeeded = ranges.Below(j.Spec.Tasks), 0\n\tc.saveJob(next)", storm},
	{"a queue does not count the memory in use", "api/job.go", "(q.Memory-q.Used.Memory)/ask.Memory",
		"q.Memory/ask.Memory", storm},
	{"a job waits without a reason", "server/capacity/jobs/step.go", "cmds = append(cmds, state.NoteJobs{Waits: part})",
		"_ = part", storm},
	{"keep no room for a large task", "scheduler/tasks.go", "c.take(best, sh, grant)", "_ = grant",
		scenario("TestALargeTaskDoesNotStarve")},

	// Access.
	{"a token follows the name of its app", "raftstore/state/app_life.go",
		"return l.App == a.Name && l.Created.Equal(a.Created)", "return l.App == a.Name",
		Finder{"./raftstore/state", "TestTokensFollowApps"}},
	{"another team moves a deleted app's host name", "server/control/domains.go",
		"return !v.Reaches(t, deleted) }", "return !v.Reaches(t, deleted) && !deleted.Deleting }",
		Finder{"./e2e/bubble", "TestHostNameAtEveryEntrance"}},

	// Approvals.
	{"who chose a repository can approve its commits", "server/control/proposals_names.go",
		"state.AsChoosers(g.Choosers()...)", "state.AsChoosers(g.Choosers()[:0]...)",
		Finder{"./e2e/bubble", "TestApprovalAtEveryEntrance"}},

	// Images.
	{"believe the mirror about a service's tag", "agent/build/pull.go", "\tif w.fallback {", "\tif !w.fallback {",
		Finder{"./e2e/bubble", "TestCurrentImageAtEveryEntrance"}},

	// Backups.
	{"prove a backup that did not load", "server/data/backups/prove.go",
		"Load(b.Type, source, into, nil); err != nil {",
		"Load(b.Type, source, into, nil); err != nil && b.Type == \"\" {",
		Finder{"./server/data/backups", "TestOnlyWhatWasComparedIsProved"}},

	// The agent.
	{"ignore the stop", "agent/next.go", "case want.Desired >= api.DesiredStop || l.Unwanted || l.StopReason != \"\":",
		"case l.Unwanted || l.StopReason != \"\":", scenario("TestRollingDeployKeepsTheMinimum")},
	{"keep what nobody wants", "agent/next.go", "case want.Desired >= api.DesiredStop || l.Unwanted || l.StopReason",
		"case want.Desired >= api.DesiredStop || l.StopReason", Finder{"./agent", "TestNext"}},
}
