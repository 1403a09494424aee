package redact

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/search"
)

// Search repeats a log search on the text that its caller will see. Nodes search what the processes have printed, so
// their results would let a caller guess a hidden secret, one character at a time.
type Search struct {
	pattern  *search.Pattern
	redactor *strings.Replacer
	near     uint64
	logs     map[string]*searchedLog
	// Dropped reports whether any line has matched only by its hidden text.
	Dropped bool
}

// searchedLog has what decides which lines of one log are shown as the context of a match.
type searchedLog struct {
	before []api.LogLine // the last lines that were not shown
	until  uint64        // the last line that belongs to the context of the previous match
}

// NewSearch returns the Search for a query with a filter.
func NewSearch(q *api.LogQuery, redactor *strings.Replacer) (*Search, error) {
	pattern, err := search.New(q)
	near := uint64(max(q.Near, 0))
	return &Search{pattern: pattern, redactor: redactor, near: near, logs: map[string]*searchedLog{}}, err
}

// Keep takes the next results of the nodes, and returns those that still match, with their context.
func (s *Search) Keep(lines []api.LogLine) (kept []api.LogLine) {
	for _, l := range lines {
		if l.Seq == 0 || l.Dropped > 0 { // it says that lines are missing
			kept = append(kept, l)
			continue
		}
		log := s.logs[l.Log()]
		if log == nil {
			log = &searchedLog{}
			s.logs[l.Log()] = log
		}
		if !l.Near && !s.pattern.Match([]byte(s.redactor.Replace(l.Text))) {
			l.Near, s.Dropped = true, true
		}
		log.before = slices.DeleteFunc(log.before, func(old api.LogLine) bool { return old.Seq+s.near < l.Seq })
		switch {
		case !l.Near:
			kept = append(append(kept, log.before...), l)
			log.before, log.until = nil, l.Seq+s.near
		case l.Seq <= log.until:
			kept = append(kept, l)
		default:
			log.before = append(log.before, l)
		}
	}
	return kept
}
