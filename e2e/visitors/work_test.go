package visitors

import (
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"slipway/api"
)

// Tasks and the runs of the timer bill work until the test tells them to finish. So one that ends earlier was killed.

// tasks is the size of the job that runs during each case.
const tasks = 3

// startJob returns when all tasks of a new job run.
func (s *scene) startJob() {
	running := func(want int) func() error {
		return func() error {
			got := s.census().of(task)
			return unless(len(got) == want, "%d tasks run, not %d: %v", len(got), want, got)
		}
	}
	s.check(s.until(deployMax, running(0))) // those of the last case
	job, err := s.RunJob(s.briefly(), "shop", api.JobRequest{Name: "report"})
	s.check(err)
	s.job = job.ID
	s.check(s.until(deployMax, running(tasks)))
}

// finish lets those instances finish that have run since the start of the case. Their successors keep working.
func (s *scene) finish(work []instance) {
	now := s.census()
	for _, i := range work {
		if slices.Contains(now.running, i) && i.signal(unix.SIGUSR1) == nil {
			note(s, &s.seen.finished, i)
		}
	}
}

// signal uses the instance's directory in /proc, because its number is only valid on its own machine.
func (i instance) signal(sig unix.Signal) error {
	dir, err := os.Open(i.id)
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.PidfdSendSignal(int(dir.Fd()), sig, nil, 0)
}

// awaitTicks gives late runs of the timer tick a minute to start.
func (s *scene) awaitTicks() {
	_ = s.until(time.Minute, func() error { // the verdict reports it
		s.seen.ticksUntil = time.Now()
		return unless(len(s.sofar().missedTicks()) == 0, "a run is missing")
	})
}

// endJob lets the original tasks finish, notes how many results the rack accepts, and cancels the rest.
func (s *scene) endJob() {
	s.finish(s.seen.censuses[0].of(task))
	var job api.JobInfo
	_ = s.until(2*calm, func() (err error) { // the verdict reports it
		if job, err = s.Job(s.briefly(), "shop", s.job); err != nil {
			return err
		}
		s.seen.accepted = job.Succeeded
		return unless(s.seen.discarded() == 0, "a result is missing")
	})
	if !job.Status.Ended() {
		_, _ = s.CancelJob(s.briefly(), "shop", s.job) // if its tasks stay, the next case does not start
	}
}
