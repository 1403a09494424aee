package logdrains

import "time"

const (
	// waitMin and waitMax limit the wait after a failure. It doubles each time.
	waitMin = 500 * time.Millisecond
	waitMax = time.Minute
	// refusedWait is the wait after the target refused some lines for good. The next ones may be fine, but a target that
	// refuses all of them should not get thousands of requests.
	refusedWait = time.Second
	// askedMax limits the wait that a target may ask for.
	askedMax = time.Hour
	// steadyAfter is how long a connection must have worked before the next failure counts as the first.
	steadyAfter = 10 * time.Second
)

// Pace is how fast a drain may send.
type Pace struct {
	Limit    int       // of lines in a batch; 0 for no limit
	Failures int       // in a row
	Until    time.Time // nothing is sent before
	Problem  string    // "" if the target takes lines
	Broke    time.Time // when the connection last broke
}

// Decision is what happens to the lines of a batch.
type Decision struct {
	// Again are the indexes of lines that stay in the queue. With All, all of them do.
	Again []int
	All   bool
	// Refused is how many of the others the target will never have.
	Refused int
	// Rewind means that the lines which may not have arrived must be sent again. The batch may have arrived in part.
	Rewind bool
}

// Next decides what follows from the outcome of a batch. It is pure. random is from 0 to 1.
func Next(p Pace, lines int, o outcome, now time.Time, random float64) (Pace, Decision) {
	if o.Verdict == batchAccepted {
		if now.Sub(p.Broke) > steadyAfter {
			p.Failures = 0
		}
		p.Problem, p.Until, p.Limit = "", time.Time{}, grown(p.Limit)
		return p, Decision{}
	}
	p.Problem = o.Problem
	switch o.Verdict {
	case batchTooLarge:
		if lines > 1 {
			p.Limit = (lines + 1) / 2
			return p, Decision{All: true}
		}
		return p, Decision{Refused: lines} // even alone it is too large
	case batchPartly:
		if len(o.Again) == 0 {
			return p, Decision{Refused: o.Refused}
		}
		return p.wait(o.Wait, now, random), Decision{Again: o.Again, Refused: o.Refused}
	case batchRefused:
		p.Until = now.Add(refusedWait)
		return p, Decision{Refused: lines}
	case targetDenied:
		p.Limit = 1 // for one line, the target can find out whether it is the reason
	case targetBroken:
		if lines == 0 {
			p.Problem = "" // receivers may close idle connections
		}
		p.Broke = now
		return p.wait(o.Wait, now, random), Decision{All: true, Rewind: true}
	}
	return p.wait(o.Wait, now, random), Decision{All: true}
}

// wait returns the pace after another failure: it waits as long as the target asked, or exponentially longer each time.
// The random part keeps the nodes from asking at the same moment.
func (p Pace) wait(asked time.Duration, now time.Time, random float64) Pace {
	d := waitMin
	for n := 0; n < p.Failures && d < waitMax; n++ {
		d *= 2
	}
	p.Failures++
	d = min(d, waitMax)
	d = d/2 + time.Duration(random*float64(d/2))
	p.Until = now.Add(max(d, min(asked, askedMax)))
	return p
}

// grown returns a higher limit after a success, or 0 when it is as high as a whole batch.
func grown(limit int) int {
	if limit = 2 * limit; limit >= linesMax {
		return 0
	}
	return limit
}
