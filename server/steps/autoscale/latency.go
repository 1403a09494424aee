package autoscale

import (
	"fmt"
	"math"
	"time"
)

const (
	// settle is how long the effect of more copies takes to be measured, after they have become ready.
	settle = time.Minute
	// vainMax is how often in a row more copies may have no effect. Then the reason is elsewhere, such as in a database,
	// and for as long as giveUp the other measures decide.
	vainMax = 2
	giveUp  = 30 * time.Minute
)

// pace is what is known of the effect that copies have on the time of requests. Copies do not share this time as they
// share a load, so the rack finds the right number by trying.
type pace struct {
	at   time.Time // when it last asked for more copies, or some were not ready
	last Metric    // what was measured then
	vain int       // how often in a row more copies had no effect
}

// need returns how many copies there should be so that requests take less time. 1 leaves the decision to the other
// measures. If requests take far less time than they may, these can take away a quarter of the copies at once.
func (p *pace) need(now time.Time, copies int, f Metric) int {
	waits := !p.at.IsZero() && now.Sub(p.at) < settle
	switch {
	case f.Partial:
		p.at = now
		return copies
	case f.Total <= f.Target/2:
		*p = pace{}
		return max(1, copies*3/4)
	case f.Total <= tolerance*f.Target || waits && p.vain < vainMax:
		return copies
	case p.vain >= vainMax && now.Sub(p.at) < giveUp:
		return 1
	}
	step := 1.25
	switch helped := f.Total <= 0.9*p.last.Total || f.Served >= 1.1*p.last.Served; {
	case p.vain >= vainMax || p.last.Total == 0 || helped:
		p.vain = 0
		if f.Total > 2*f.Target {
			step = 2
		}
	default:
		p.vain++
	}
	p.at, p.last = now, f
	if p.vain >= vainMax {
		return 1
	}
	return int(math.Ceil(step * float64(copies)))
}

// times says how long requests take.
func (m *Metric) times() string {
	return fmt.Sprintf("p95 latency is %s, and the target is %s", m.number(m.Total), m.number(m.Target))
}
