package scheduler

import "fmt"

// advice says what to change if nodes have refused for lack of room; "" if none has.
func (s *search) advice(r *reasons) string {
	lacks := func(what string) bool { return r.nodes[refusal{notEnough, what}] > 0 }
	memory, cpu, disk := "scale.memory", "scale.cpu", "the size of its volumes"
	if s.q.spec.Resource != "" {
		memory, cpu, disk = "options.mem", "options.cpu", "options.storage"
	}
	if s.q.enlarged {
		memory, cpu = "the one-off's memory", "the one-off's CPU"
	}
	unwritten := s.countsByUse() && s.use.need.Memory != s.q.ask.Memory
	switch {
	case !lacks("memory") && !lacks("cpu") && !lacks("disk"):
		return ""
	case s.behind == forOneOff, s.behind == forTimer:
		return fmt.Sprintf("it starts after another %s, or when you add a node; "+
			"find one that hangs with slipway ps, and end it with slipway ps stop", s.behind)
	case s.behind != "":
		return fmt.Sprintf("it starts after another %s, or when you add a node", s.behind)
	case s.q.overlaps:
		return "the timer's previous run has not ended: stop that run, or set concurrency: replace"
	case s.q.process != nil && s.q.state.Overcommits() && !s.countsByUse():
		return "its pool can add a node; see: slipway rack pools"
	case lacks("memory") && unwritten && s.guesses:
		return "there may be room once the newest copies are measured; if not, stop a service or add a node"
	case lacks("memory") && unwritten:
		return "stop a service, lower another service's scale.memory, or add a node"
	case lacks("memory"):
		return "lower " + memory + ", stop a service, or add a node"
	case lacks("cpu"):
		return "lower " + cpu + ", stop a service, or add a node"
	}
	return "lower " + disk + ", or add a node with a larger disk"
}
