package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// The log of a task can end a moment after the task. It is read again endTries times, endPause apart.
const endTries, endPause = 5, time.Second

// errNoLog is no loss if the task has never run.
var errNoLog = errors.New("no node has it any more")

// taskOutput prints the output of a single task, and knows whether that is what the task has written.
type taskOutput struct {
	stdout, stderr io.Writer

	tries  map[api.ProcessID]*tryOutput
	lost   uint64 // lines
	found  bool   // a node has the log of a try
	unread string // why the logs of a node could not be read
}

// tryOutput is how far the output of one try is printed.
type tryOutput struct {
	last uint64 // number of a line
	open bool   // the rack will mark its end, and has not yet
}

// printTaskOutput prints the output of a job until it has ended. An error means that this was not exact.
func (s CLI) printTaskOutput(ctx context.Context, rack *client.Client, j api.JobInfo, bar *jobProgress) error {
	o := &taskOutput{stdout: s.Out, stderr: s.Err, tries: map[api.ProcessID]*tryOutput{}}
	q := api.LogQuery{App: j.App, Job: j.ID, Previous: true, Follow: true, Exact: true, After: map[string]api.LogMark{}}
	for try := 0; ; try++ {
		err := s.jobLogs(ctx, rack, q, func(lines []api.LogLine) error {
			bar.mu.Lock()
			defer bar.mu.Unlock()
			return o.print(lines)
		})
		if err != nil {
			return err
		}
		if o.complete() || try == endTries {
			o.sayTries(bar)
			return o.fault()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(endPause):
		}
	}
}

// sayTries warns that the output is that of several tries.
func (o *taskOutput) sayTries(bar *jobProgress) {
	bar.mu.Lock()
	defer bar.mu.Unlock()
	if len(o.tries) > 1 {
		fmt.Fprintf(o.stderr, "note: the task ran %d times, and this is the output of all\n", len(o.tries))
	}
}

func (o *taskOutput) print(lines []api.LogLine) error {
	for i := range lines {
		l := &lines[i]
		o.note(l)
		to := o.stdout
		switch l.Stream {
		case "system":
			continue
		case "stderr":
			to = o.stderr
		}
		if _, err := to.Write(l.Output()); err != nil {
			return err
		}
	}
	return nil
}

// note looks for a loss. Lines are numbered from 1, so it also finds those of which the node has said nothing.
func (o *taskOutput) note(l *api.LogLine) {
	if l.Process == "" {
		o.unread = l.Text
		return
	}
	o.found = true
	if l.Stream == "system" && !l.End && l.Dropped == 0 {
		return
	}
	try := o.tries[l.Process]
	if try == nil {
		try = &tryOutput{}
		o.tries[l.Process] = try
	}
	switch {
	case l.End:
		try.open = false
	case l.Seq <= try.last:
	case l.Dropped > 0:
		o.lost += l.Seq - try.last
	default:
		o.lost += l.Seq - try.last - 1
		try.open = true
	}
	try.last = max(try.last, l.Seq)
}

// complete reports whether the end of the output was read. A node that does not answer may not have run the task.
func (o *taskOutput) complete() bool {
	for _, try := range o.tries {
		if try.open {
			return false
		}
	}
	return len(o.tries) > 0 || o.unread == ""
}

// fault says how the printed output differs from what the task has written; nil if it does not.
func (o *taskOutput) fault() error {
	switch {
	case o.lost > 0:
		return fmt.Errorf("its node has not kept %s of it; read faster, or let the task store its result elsewhere",
			shell.Count(int(o.lost), "line"))
	case !o.complete() && o.unread != "":
		return fmt.Errorf("its end is missing: %s", o.unread)
	case !o.complete():
		return errors.New("its node does not have its end")
	case !o.found:
		return errNoLog
	}
	return nil
}
