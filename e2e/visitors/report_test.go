package visitors

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// result returns the figures of a case on one line.
func (r record) result() string {
	named := "-"
	if after, ok := r.named(); ok {
		named = fmt.Sprintf("%.0fs", after.Seconds())
	}
	const format = "fault=%.0fs requests=%d failed=%d baseline=%d healed=%.0fs named=%s " +
		"lost=%d work-lost=%d ticks=%d broken=%q"
	return fmt.Sprintf(format,
		r.repaired.Sub(r.began).Seconds(), len(r.visits), len(where(r.visits, visit.failed)),
		len(where(r.control, visit.failed)), r.healed().Seconds(), named, len(r.lost()),
		len(where(r.lost(), instance.isWork))+r.discarded(), len(r.ticks()), broken(r))
}

// chart shows how many requests of each stream failed in every two seconds.
func (r record) chart() string {
	const step = 2 * time.Second
	row := func(failed []visit) []byte {
		cells := []byte(strings.Repeat(".", int(r.ended.Sub(r.began)/step)+1))
		for _, v := range failed {
			at := max(0, v.sent.Sub(r.began)/step)
			cells[at] = min(max(cells[at], '0')+1, '9')
		}
		return cells
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%-8s %s %s\n", "fault", strings.Repeat("#", int(r.repaired.Sub(r.began)/step)+1), r.culprits)
	for _, s := range streams {
		if failed := failures(r.visits, s); len(failed) > 0 {
			fmt.Fprintf(&b, "%-8s %s %.90q\n", s.name, row(failed), failed[len(failed)/2].problem)
			fmt.Fprintf(&b, "%8s %s\n", "control", row(failures(r.control, s)))
		}
	}
	return b.String()
}

// timeline lists the instances that came and went, the changes of the status, and the rack's events.
func (r record) timeline(events []api.Event) string {
	var before []instance
	for _, c := range r.censuses {
		if change := missing("-", before, c.running) + missing("+", c.running, before); change != "" {
			events = append(events, api.Event{At: c.at, Type: "RUNS", Message: change})
		}
		before = c.running
	}
	said := ""
	for _, s := range r.statuses {
		says := ""
		for _, t := range s.troubles {
			says += t.Summary + "; "
		}
		if says != said {
			events = append(events, api.Event{At: s.at, Type: "STATUS", Message: says})
		}
		said = says
	}
	slices.SortStableFunc(events, func(a, b api.Event) int { return a.At.Compare(b.At) })
	var b strings.Builder
	for _, e := range events {
		fmt.Fprintf(&b, "%6.1f %s %s %.240s\n", e.At.Sub(r.began).Seconds(), e.Type, e.Object, e.Message)
	}
	return b.String()
}

// missing lists the instances that are not among some others, each after a sign.
func missing(sign string, all, others []instance) (list string) {
	for _, i := range all {
		if !slices.Contains(others, i) {
			list += fmt.Sprintf("%s%s@%s ", sign, i.role, i.machine)
		}
	}
	return list
}

// explain logs what happened in a case that has failed.
func (s *scene) explain(r record) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var events []api.Event
	err := s.Events(ctx, client.EventQuery{Since: r.began, Last: 120, Past: true}, func(e api.Event) error {
		events = append(events, e)
		return nil
	})
	if err != nil {
		s.T.Logf("no events: %v", err)
	}
	out, _ := s.command(patience, "status") // it fails if anything is wrong
	s.T.Logf("the fault began at %s\n%s%s%s", r.began.Format(time.TimeOnly), r.chart(), r.timeline(events), out)
}
