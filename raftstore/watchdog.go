package raftstore

import (
	"fmt"
	"time"

	"slipway/api"
)

// limits are the time limits of the watchdog.
type limits struct {
	tick   time.Duration // between two checks
	hang   time.Duration // of one disk operation, before a leader offers its leadership
	silent time.Duration // of one disk operation, before a leader is silenced
	dead   time.Duration // of one disk operation, before the program ends
	settle time.Duration // that a leader with a full disk leads before it offers its leadership
	offer  time.Duration // between two offers
	loop   time.Duration // stall of the leader's loop before it offers; the program ends after 10 times this
}

var defaultLimits = limits{
	tick: time.Second, hang: 10 * time.Second, silent: 15 * time.Second, dead: time.Minute,
	settle: 5 * time.Second, offer: time.Minute, loop: 30 * time.Second,
}

// observation is what the watchdog sees in one check.
type observation struct {
	now         time.Time
	countFrom   time.Time // start of the time that counts; see watchdog.checkProgress
	leaderSince time.Time // since when this server is the leader; zero if it is not
	others      bool      // there are other voters, which can lead
	busy        time.Time // start of the oldest disk operation; zero for none
	failed      error     // the log accepts nothing after this error
	unread      error     // the log has an entry that this program cannot read
	full        bool      // the disk is full
	loop        time.Time // since when the leader's loop makes no progress, even within a pass; see watchdog.stuckSince
	loopWaits   bool      // there are changes that it has not seen
	offered     time.Time // when leadership was last offered to another server
	silenced    bool      // this server has stopped sending
}

// step is an action of the watchdog.
type step int

const (
	stepNone    step = iota
	stepOffer        // ask Raft to give the leadership to another server
	stepSilence      // stop Raft, and everything that it sends
	stepDie          // end the program
)

// judge decides what to do, and says why.
//
// Raft sends its heartbeats independently of its log. So a leader whose disk hangs stays leader forever, and nothing
// is ever stored. An offer of the leadership goes through the loop that hangs, so it only helps if the disk is slow or
// something else is stuck. If it did not help, the leader stops sending, and the others elect a new one.
//
// Overload is not a reason: the next leader would have as much to do, and start from the beginning. If the loop
// decides something or has something applied now and then, its server stays leader, however far the loop is behind.
func (l limits) judge(s observation) (step, string) {
	leads := !s.leaderSince.IsZero()
	offers := leads && s.others && s.now.Sub(s.offered) >= l.offer
	// If the whole machine was suspended, the disk had no time to answer either.
	busy, stuck := min(s.since(s.busy), s.now.Sub(s.countFrom)), time.Duration(0)
	if leads && s.loopWaits {
		stuck = min(s.since(s.leaderSince), s.now.Sub(s.loop), s.now.Sub(s.countFrom))
	}
	switch {
	case s.unread != nil:
		return stepDie, s.unread.Error()
	case s.failed != nil:
		return stepDie, fmt.Sprintf("the disk has refused to store the log: %v", s.failed)
	case busy >= l.dead:
		return stepDie, fmt.Sprintf("the disk has not answered for %s", busy.Round(time.Second))
	case s.silenced && s.busy.IsZero():
		return stepDie, "the disk answers again after it had hung; the server starts anew"
	case stuck >= 10*l.loop:
		return stepDie, fmt.Sprintf("the loop of the leader has made no progress for %s", stuck.Round(time.Second))
	case s.silenced:
		return stepNone, ""
	case leads && s.others && busy >= l.silent:
		return stepSilence, fmt.Sprintf("the disk has not answered for %s", busy.Round(time.Second))
	case offers && busy >= l.hang:
		return stepOffer, fmt.Sprintf("the disk has not answered for %s", busy.Round(time.Second))
	case offers && s.full && s.since(s.leaderSince) >= l.settle:
		return stepOffer, "the disk is full"
	case offers && stuck >= l.loop:
		return stepOffer, fmt.Sprintf("the loop of the leader has made no progress for %s", stuck.Round(time.Second))
	}
	return stepNone, ""
}

// since is the time since t, 0 for the zero time.
func (s observation) since(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return s.now.Sub(t)
}

// died returns the error that ends the program.
func died(why string) error {
	return api.Errorf(api.CodeUnavailable,
		"this server cannot go on: %s; it is to be started again, see the disk if that does not help", why)
}
