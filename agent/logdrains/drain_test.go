package logdrains

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime/logfmt"
)

// files are the logs of processes of the app "shop". The name of the directory is the process.
type files struct{ root string }

func (f files) Root() string                             { return f.root }
func (f files) Keep(map[api.AppName]api.LogPolicy) error { return nil }

func (f files) Process(name string) (api.LogLine, bool) {
	return api.LogLine{App: "shop", Service: "web", Process: api.ProcessID(name)}, true
}

func (f files) writer(t testing.TB, process string, max int64) *logfmt.Writer {
	w, err := logfmt.NewWriter(filepath.Join(f.root, process, "out"), max)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// receiver is a target that does what a plan says, batch by batch, and accepts everything after its end. As a stream, it
// confirms nothing: lines are on their way for a while, and lost if the connection ends before. For some time, it also
// does not know whether the newest of the lines that arrived have, as many as unsure says.
type receiver struct {
	plan   []verdict
	stream bool
	unsure int

	gone    chan struct{}
	lost    int // lines, at the end of the connection
	ends    int // of connections
	last    time.Time
	flight  []logLine
	sentAt  []time.Time
	got     map[api.ProcessID][]uint64
	notes   []string // of the rack, about missing lines
	refused []lineID
}

// lineID names a line among those of all processes.
type lineID struct {
	process api.ProcessID
	seq     uint64
}

// underway is how long a line may be on its way.
const underway = 4 * time.Second

func (r *receiver) Gone() <-chan struct{} {
	if !r.stream {
		return nil
	}
	return r.gone
}

func (r *receiver) Unsettled() int {
	if !r.stream {
		return 0
	}
	if r.lost == 0 {
		r.arrive(time.Now().Add(-underway))
	}
	if time.Since(r.last) > 2*underway {
		return r.lost + len(r.flight)
	}
	return r.lost + len(r.flight) + r.unsure
}

func (r *receiver) arrive(before time.Time) {
	for len(r.flight) > 0 && !r.sentAt[0].After(before) {
		l := r.flight[0]
		if l.Stream == "system" {
			r.notes = append(r.notes, string(l.Text))
		} else {
			r.got[l.Process] = append(r.got[l.Process], l.Seq)
		}
		r.flight, r.sentAt = r.flight[1:], r.sentAt[1:]
	}
}

func (r *receiver) accept(lines []logLine) {
	r.lost, r.last = 0, time.Now()
	for _, l := range lines {
		l.Text = []byte(string(l.Text))
		r.flight, r.sentAt = append(r.flight, l), append(r.sentAt, time.Now())
	}
	if r.stream {
		r.arrive(time.Now().Add(-underway))
		return
	}
	r.arrive(time.Now())
}

func (r *receiver) refuse(lines []logLine) {
	for _, l := range lines {
		r.refused = append(r.refused, lineID{l.Process, l.Seq})
	}
}

// answered returns how many lines have arrived or were refused. Of a line that came twice, both can be true.
func (r *receiver) answered() uint64 {
	all := map[lineID]bool{}
	for _, id := range r.refused {
		all[id] = true
	}
	for process, seqs := range r.got {
		for _, seq := range seqs {
			all[lineID{process, seq}] = true
		}
	}
	return uint64(len(all))
}

// ahead returns how many lines have arrived although an earlier one of their process is still to come.
func (r *receiver) ahead() (n int) {
	for process, seqs := range r.got {
		missing := uint64(1)
		for slices.Contains(seqs, missing) || slices.Contains(r.refused, lineID{process, missing}) {
			missing++
		}
		for _, seq := range seqs {
			if seq > missing {
				n++
			}
		}
	}
	return n
}

func (r *receiver) Send(ctx context.Context, lines []logLine) outcome {
	verdict := batchAccepted
	if len(r.plan) > 0 {
		verdict, r.plan = r.plan[0], r.plan[1:]
	}
	o := outcome{Verdict: verdict, Problem: "as planned"}
	switch verdict {
	case batchAccepted:
		r.accept(lines)
		o.Problem = ""
	case batchRefused:
		r.refuse(lines)
	case batchTooLarge:
		if len(lines) == 1 {
			r.refuse(lines)
		}
	case batchPartly: // the first line is bad, the second comes too early
		r.refuse(lines[:1])
		if len(lines) > 1 {
			o.Again = []int{1}
			r.accept(lines[2:])
		}
		o.Refused = 1
	case targetBroken:
		r.accept(lines[:len(lines)/2])
		r.end(len(lines) - len(lines)/2)
	}
	return o
}

// end loses what is on its way, and lines that were not written.
func (r *receiver) end(unwritten int) {
	r.ends++
	r.lost = len(r.flight) + unwritten
	r.flight, r.sentAt = nil, nil
}

// Close loses what is on its way, half of the time.
func (r *receiver) Close() {
	if len(r.plan)%2 == 0 {
		r.arrive(time.Now())
	}
	r.end(0)
}

func start(t testing.TB, f files, r target, created time.Time) (d *drain, stop func()) {
	a := api.DrainAssignment{Name: "all", Created: created, Target: api.DrainTarget{URL: "syslog+tcp://127.0.0.1:1"}}
	d, err := newDrain(a, "node", &catalog{logs: f}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	d.target = r
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		d.run(ctx)
	}()
	return d, func() {
		cancel()
		<-ended
	}
}

// TestNoLineIsLostWhateverTheTargetDoes: every line arrives or is counted as refused, those of a process in their order,
// also when the agent restarts meanwhile. A log goes on at its first line that may not have arrived, and no earlier.
func TestNoLineIsLostWhateverTheTargetDoes(t *testing.T) {
	dir, n := t.TempDir(), 0
	rapid.Check(t, func(rt *rapid.T) {
		n++
		f := files{filepath.Join(dir, fmt.Sprint(n))}
		stream := rapid.Bool().Draw(rt, "stream")
		verdicts := []verdict{batchAccepted, sendAgain, batchTooLarge, batchRefused, targetDenied, batchPartly}
		if stream {
			verdicts = []verdict{batchAccepted, batchAccepted, sendAgain, targetBroken}
		}
		r := &receiver{stream: stream, got: map[api.ProcessID][]uint64{}}
		if stream {
			r.unsure = rapid.IntRange(0, 20).Draw(rt, "unsure")
		}
		r.plan = rapid.SliceOfN(rapid.SampledFrom(verdicts), 0, 7).Draw(rt, "plan")
		ordered := true
		for _, v := range r.plan {
			ordered = ordered && v != batchPartly
		}
		pauses := rapid.SliceOfN(rapid.IntRange(0, 3000), 1, 8).Draw(rt, "pauses") // ms
		restart := rapid.IntRange(0, len(pauses)).Draw(rt, "restart")
		wrong := ""
		virtual.Test(t, func(t *testing.T) { wrong = play(t, f, r, pauses, restart, ordered) })
		if wrong != "" {
			rt.Fatal(wrong)
		}
	})
}

// TestARestartInABatchThatWasPartlyTaken: a log has one place, so the drain goes on at the line that the target has put
// off. The lines after it come twice, and none is lost, also if the target then refuses one that it has.
func TestARestartInABatchThatWasPartlyTaken(t *testing.T) {
	f := files{t.TempDir()}
	virtual.Test(t, func(t *testing.T) {
		r := &receiver{plan: []verdict{batchPartly, batchPartly, batchPartly}, got: map[api.ProcessID][]uint64{}}
		if wrong := play(t, f, r, []int{200, 0}, 1, false); wrong != "" {
			t.Fatal(wrong)
		}
		arrived := func(id lineID) bool { return slices.Contains(r.got[id.process], id.seq) }
		if !slices.ContainsFunc(r.refused, arrived) {
			t.Errorf("none of the refused lines %v has come twice", r.refused)
		}
	})
}

// TestARestartInALargeBatch: only the lines that are ahead in their log come twice, however many they are.
func TestARestartInALargeBatch(t *testing.T) {
	f := files{t.TempDir()}
	virtual.Test(t, func(t *testing.T) {
		plan := append([]verdict{batchPartly}, slices.Repeat([]verdict{sendAgain}, 4)...)
		r := &receiver{plan: plan, got: map[api.ProcessID][]uint64{}}
		if wrong := play(t, f, r, []int{0, 0, 0, 0, 0, 0, 1500, 0}, 7, false); wrong != "" {
			t.Fatal(wrong)
		}
	})
}

// play writes lines of two processes, and says what is wrong with those that arrive.
func play(t *testing.T, f files, r *receiver, pauses []int, restart int, ordered bool) string {
	if err := os.MkdirAll(f.root, 0o750); err != nil {
		t.Fatal(err)
	}
	r.gone = make(chan struct{})
	created := time.Now()
	writers := map[api.ProcessID]*logfmt.Writer{"pa": f.writer(t, "pa", 0), "pb": f.writer(t, "pb", 0)}
	d, stop := start(t, f, r, created)
	lines, mayRepeat := uint64(0), 0
	for i, pause := range pauses {
		synctest.Wait() // whatever the drain does at this instant comes first, so that each run has the same batches
		if i == restart {
			stop()
			mayRepeat = r.ahead()
			d, stop = start(t, f, r, created)
			synctest.Wait()
		}
		for range 30 {
			lines++
			for _, w := range writers {
				w.Write(logfmt.Stdout, time.Now(), fmt.Appendf(nil, "line %d\n", lines))
			}
		}
		time.Sleep(time.Duration(pause) * time.Millisecond) // virtual
	}
	for _, w := range writers {
		w.Close(true)
	}
	// The waits after failures double up to waitMax. Then the last lines settle, and a log that never came is given up.
	time.Sleep(2*waitMax + 2*underway + absentMax) // virtual
	r.arrive(time.Now())
	left := d.status()
	stop()
	arrived, repeated := uint64(0), 0
	for id, seqs := range r.got {
		seen, last := map[uint64]bool{}, uint64(0)
		for _, seq := range seqs {
			if !seen[seq] && seq < last && ordered {
				return fmt.Sprintf("line %d of %s comes after line %d: %v", seq, id, last, seqs)
			}
			seen[seq], last = true, max(last, seq)
		}
		arrived += uint64(len(seen))
		repeated += len(seqs) - len(seen)
	}
	if r.stream {
		mayRepeat = r.ends * (r.unsure + len(writers)*sentMax)
	}
	if repeated > mayRepeat {
		return fmt.Sprintf("%d lines came again after %d ends; the most is %d", repeated, r.ends, mayRepeat)
	}
	if r.answered() != 2*lines || len(r.notes) > 0 {
		return fmt.Sprintf("%d lines arrived or were refused, of %d; notes %q", r.answered(), 2*lines, r.notes)
	}
	refused := uint64(len(r.refused))
	if restart == len(pauses) && (left.Sent != arrived || left.Dropped != refused) {
		return fmt.Sprintf("%d lines arrived and %d were refused, but the drain has %+v", arrived, refused, left)
	}
	if left.Waiting != 0 || left.Problem != "" && refused == 0 || len(d.open) > 0 {
		return fmt.Sprintf("at the end, the drain has %+v and %d open logs", left, len(d.open))
	}
	return ""
}

// TestTheSpoolIsBounded: while the target is away, the files grow up to a limit above the usual one. Beyond it, the
// oldest lines are deleted and counted, and the stream says so.
func TestTheSpoolIsBounded(t *testing.T) {
	const usual = 64 << 10
	for size, lost := range map[int]bool{5 * usual: false, 20 * usual: true} {
		f := files{t.TempDir()}
		virtual.Test(t, func(t *testing.T) {
			away := make([]verdict, 7)
			for i := range away {
				away[i] = sendAgain
			}
			r := &receiver{plan: away, got: map[api.ProcessID][]uint64{}}
			d, stop := start(t, f, r, time.Now())
			w := f.writer(t, "pa", usual)
			text, lines := strings.Repeat("x", 99)+"\n", 0
			for written := 0; written < size; written += len(text) {
				w.Write(logfmt.Stdout, time.Now(), []byte(text))
				if lines++; lines%10 == 0 {
					time.Sleep(10 * time.Millisecond) // virtual
				}
			}
			if c := d.status(); c.Problem != "as planned" || c.Waiting < usual {
				t.Errorf("while the target is away, the drain has %+v", c)
			}
			w.Close(true)
			time.Sleep(2 * time.Minute) // virtual: the target is back
			c := d.status()
			stop()
			if int(c.Sent) != len(r.got["pa"]) || int(c.Sent+c.Dropped) != lines || (c.Dropped > 0) != lost {
				t.Errorf("of %d lines, %d arrived; the drain has %+v", lines, len(r.got["pa"]), c)
			}
			if note := fmt.Sprintf("%d lines are missing here", c.Dropped); lost && strings.Join(r.notes, "") != note {
				t.Errorf("the stream says %q, not %q", r.notes, note)
			}
		})
	}
}

func TestOutputAfterARestartInPlaceIsSent(t *testing.T) {
	f := files{t.TempDir()}
	virtual.Test(t, func(t *testing.T) {
		r := &receiver{got: map[api.ProcessID][]uint64{}}
		_, stop := start(t, f, r, time.Now())
		system, err := logfmt.NewWriter(filepath.Join(f.root, "pa", "system"), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer system.Close(true)
		system.Write(logfmt.Stdout, time.Now(), []byte("running\n"))
		for range 2 {
			w := f.writer(t, "pa", 0)
			w.Write(logfmt.Stdout, time.Now(), []byte("hello\n"))
			w.Close(true)
			time.Sleep(2 * time.Minute) // virtual time
		}
		stop()
		if len(r.got["pa"]) != 2 {
			t.Errorf("of the lines of two containers, %v arrived", r.got["pa"])
		}
	})
}
