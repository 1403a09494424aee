package visitors

import (
	"fmt"
	"slices"
	"time"
)

const (
	pace     = 500 * time.Millisecond // between two requests of a stream
	patience = 5 * time.Second        // of a visitor
	boot     = 8 * time.Second        // of the app
	calm     = 10 * time.Second       // without a failure, after which service counts as restored

	// slack is how much longer than the control the rack may fail when a fault strikes. The two are not in
	// step: health checks, ARP and TCP retransmissions each have a phase of up to a second. It is far less than boot, so
	// one needless restart exceeds it.
	slack = 3 * time.Second
	// slackPerRepeat is added each time that the fault comes back. It is smaller, because the phases average out.
	slackPerRepeat = time.Second
	// healMax is the longest outage while there is healthy capacity.
	healMax = 2 * time.Minute
	// tellMax is how long visitors may fail before the status names the cause.
	tellMax = time.Minute
	// thawMax is how long a machine may take after a pause to end a process whose lease has expired meanwhile.
	thawMax = 3 * time.Second
	// downtimeMax is how long a stream may fail if a drain's preview has announced downtime: one move and one start.
	downtimeMax = boot + 7*time.Second
	// leaseOutlasts is the longest fault that a lease must survive.
	leaseOutlasts = 30*time.Second + slack
	// leaseMin is how long a process with a lease keeps running in a longer fault, at least.
	leaseMin = 45 * time.Second
	// resumeMax is how long after the repair the servers may need to lead the nodes again.
	resumeMax = 30 * time.Second
)

// promise is a rule that every record must satisfy. Its check returns the violations.
type promise struct {
	name  string
	check func(record) []string
}

const neverWorseName = "never worse"

var promises = []promise{
	{neverWorseName, neverWorse},
	{"it heals", heals},
	{"it tells", tells},
	{"the right app", rightApp},
	{"at most one", atMostOne},
	{"no write lost", noWriteLost},
	{"copies are kept", copiesKept},
	{"no work lost", noWorkLost},
	{"timers run", timersRun},
}

// broken returns the names of the promises that a record breaks.
func broken(r record) (names []string) {
	for _, p := range promises {
		if len(p.check(r)) > 0 {
			names = append(names, p.name)
		}
	}
	return names
}

// tolerance is how many more requests of a stream the rack may lose than the control.
func (r record) tolerance() int { return int(slack/pace) + r.repeats*int(slackPerRepeat/pace) }

// neverWorse compares each stream as well as the total, so that a gain for one service hides no harm to another.
func neverWorse(r record) (found []string) {
	tolerance := r.tolerance()
	for _, s := range streams {
		if slices.Contains(r.announced, s) {
			if n := len(failures(r.visits, s)); n > int(downtimeMax/pace) {
				found = append(found, fmt.Sprintf("%d %s failed, which is more than a move explains", n, s.name))
			}
		} else if n := r.excess(s); n > tolerance && r.knownGap(s) == "" {
			found = append(found, fmt.Sprintf("%d more %s failed than in the control; %d are tolerated", n, s.name, tolerance))
		}
	}
	unannounced := func(v visit) bool { return v.failed() && !slices.Contains(r.announced, v.stream) }
	failed := len(where(r.visits, unannounced))
	baseline := len(where(r.control, unannounced))
	if failed > baseline+tolerance*len(streams) || r.harmless && failed > 0 {
		found = append(found, fmt.Sprintf("%d requests failed, and %d in the control", failed, baseline))
	}
	return found
}

func heals(r record) (found []string) {
	if r.unhealed != "" {
		found = append(found, "after the repair: "+r.unhealed)
	}
	for _, s := range streams {
		for _, o := range r.outages(s) {
			if (r.noSpare || r.pinned(s)) && o.from.Before(r.repaired) {
				o.from = r.repaired
			}
			if took := o.to.Sub(o.from); took > healMax {
				found = append(found, fmt.Sprintf("%s failed for %.0f s beside healthy capacity", s.name, took.Seconds()))
			}
		}
	}
	return found
}

// tells requires every status to name the cause, from the second minute of an outage until shortly before its end.
func tells(r record) (found []string) {
	for _, s := range streams {
		for _, o := range r.outages(s) {
			from := o.from.Add(tellMax)
			to := o.to.Add(-patience)
			answers := where(r.statuses, func(a status) bool { return a.at.After(from) && a.at.Before(to) })
			silent := where(answers, func(a status) bool { return !a.namesMachine(r.culprits) && !a.namesService(s) })
			switch {
			case len(silent) > 0:
				found = append(found, fmt.Sprintf("%s had failed for %.0f s, and %d of %d statuses named no cause",
					s.name, silent[0].at.Sub(o.from).Seconds(), len(silent), len(answers)))
			case len(answers) == 0 && to.Sub(from) > calm && !r.noLeader:
				found = append(found, s.name+" failed for over a minute, and the status did not answer")
			}
		}
	}
	return found
}

func rightApp(r record) []string {
	wrong := where(slices.Concat(r.visits, r.direct), func(v visit) bool { return v.by != "" && v.by != v.stream.to })
	if len(wrong) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d wrong answers, such as from %s for %s", len(wrong), wrong[0].by, wrong[0].stream.to)}
}

func atMostOne(r record) (found []string) {
	for _, exclusive := range []role{singleton, timer, files} {
		twice := where(r.censuses, func(c census) bool {
			waking := slices.ContainsFunc(r.thaws, func(at time.Time) bool { return !c.at.Before(at) && c.at.Sub(at) < thawMax })
			return len(c.of(exclusive)) > 1 && !waking
		})
		if len(twice) > 0 {
			found = append(found, fmt.Sprintf("%s ran twice from second %.0f to %.0f", exclusive,
				twice[0].at.Sub(r.began).Seconds(), twice[len(twice)-1].at.Sub(r.began).Seconds()))
		}
	}
	return found
}

func noWriteLost(r record) (found []string) {
	for _, s := range []stream{orders, uploads} {
		keys, read := r.stored[s]
		lost := where(r.visits, func(v visit) bool { return v.stream == s && !v.failed() && !slices.Contains(keys, v.key) })
		switch {
		case !read:
			found = append(found, "the "+s.name+" cannot be read back")
		case len(lost) > 0:
			found = append(found, fmt.Sprintf("%d acknowledged %s are lost, such as %s", len(lost), s.name, lost[0].key))
		}
	}
	return found
}

// copiesKept lets the rack move a copy that shares its node with another one while a node has none: an earlier case may
// have left them so, and spread heals at any time.
func copiesKept(r record) (found []string) {
	first := r.censuses[0]
	several := slices.ContainsFunc(first.running, func(i instance) bool { return i.machine != first.running[0].machine })
	for _, gone := range r.lost() {
		crowded := len(where(first.of(gone.role), func(i instance) bool { return i.machine == gone.machine })) > 1
		if r.keeps && !(crowded && several) {
			found = append(found, fmt.Sprintf("%s on %s has ended", gone.role, gone.machine))
		}
	}
	return found
}

// noWorkLost requires every task and timer run to finish and to count, unless the fault itself has ended it.
func noWorkLost(r record) (found []string) {
	for _, gone := range where(r.lost(), instance.isWork) {
		if !slices.Contains(r.lostPower, gone.machine) && !r.leaseEnded(gone) {
			found = append(found, fmt.Sprintf("the %s on %s was killed after second %.0f", gone.role, gone.machine,
				r.lastSeen(gone).Sub(r.began).Seconds()))
		}
	}
	if n := r.discarded(); n > 0 {
		found = append(found, fmt.Sprintf("%d tasks have finished, and their results were discarded", n))
	}
	return found
}

// leaseEnded reports whether a timer run was stopped so that it cannot overlap with the next, as the manual says.
func (r record) leaseEnded(i instance) bool {
	cutOff := r.noLeader || slices.Contains(r.culprits, i.machine)
	long := r.repaired.Sub(r.began) > leaseOutlasts && r.lastSeen(i).Sub(r.began) >= leaseMin
	return i.role == timer && !r.planned && cutOff && long
}

func timersRun(r record) (found []string) {
	for _, due := range r.missedTicks() {
		found = append(found, fmt.Sprintf("the run that was due at second %.0f is missing", due.Sub(r.began).Seconds()))
	}
	return found
}

// missedTicks returns the minutes that have no run of their own. A run may be late, so it matches the newest first.
func (r record) missedTicks() (missed []time.Time) {
	starts := r.ticks()
	for due := r.ticksUntil.Truncate(time.Minute); due.After(r.began); due = due.Add(-time.Minute) {
		if last := len(starts) - 1; last >= 0 && !starts[last].Before(due) {
			starts = starts[:last]
		} else if !r.maySkip(due) {
			missed = append(missed, due)
		}
	}
	return missed
}

// maySkip reports whether a tick need not run. A machine without power would not have run it either. And of the runs
// that are due while no node has a leader, the rack makes up only one. A leader whose clock goes back does not repeat the
// times that it has already passed.
func (r record) maySkip(due time.Time) bool {
	if r.wrongServerClock || r.wentToSilentNode(due) {
		return true
	}
	overtaken := due.Add(time.Minute).Before(r.repaired.Add(resumeMax))
	return len(r.lostPower) > 0 && due.Before(r.repaired) || (r.noLeader || r.lostServers) && overtaken
}

// noWorseThan compares two racks under the same fault. They may place their copies differently, so it compares the
// stream that each has harmed most. Both may restart the app, and the time for that varies by up to one health check.
func noWorseThan(old, r record) (found []string) {
	const tolerance = int((slack + 5*time.Second) / pace)
	harm := func(r record) (most int) {
		for _, s := range streams {
			most = max(most, r.excess(s))
		}
		return most
	}
	if harm(r) > harm(old)+tolerance {
		found = append(found, fmt.Sprintf("a stream lost %d requests more than the control, against %d", harm(r), harm(old)))
	}
	for _, p := range promises {
		if p.name != neverWorseName && len(p.check(old)) == 0 {
			found = append(found, p.check(r)...)
		}
	}
	return found
}
