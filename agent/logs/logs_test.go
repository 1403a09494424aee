package logs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime/logfmt"
)

func write(t *testing.T, s *Store, id api.ProcessID, service api.ServiceName, lines ...string) *logfmt.Writer {
	t.Helper()
	dir, err := s.Dir(id, "shop", service, "")
	if err != nil {
		t.Fatal(err)
	}
	w, err := logfmt.NewWriter(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close(true) })
	for _, l := range lines {
		w.Write(logfmt.Stdout, time.Now(), []byte(l+"\n"))
	}
	return w
}

func TestHistoryIsMergedByTime(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	a := write(t, s, "pa", "web")
	b := write(t, s, "pb", "worker")
	for i := range 6 {
		w := a
		if i%2 == 1 {
			w = b
		}
		w.Write(logfmt.Stdout, time.Unix(int64(i), 0), []byte(fmt.Sprintf("line %d\n", i)))
	}
	a.Close(true)
	b.Close(true)
	read := func(q api.LogQuery) []string {
		var got []string
		if err := s.Read(t.Context(), q, func(l []api.LogLine) error {
			for _, x := range l {
				got = append(got, string(x.Service)+" "+x.Text)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return got
	}
	want := []string{"web line 0", "worker line 1", "web line 2", "worker line 3", "web line 4", "worker line 5"}
	if got := read(api.LogQuery{App: "shop"}); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if got := read(api.LogQuery{App: "shop", Service: "worker", Filter: "3"}); !slices.Equal(got, want[3:4]) {
		t.Errorf("filtered: %q", got)
	}
	if got := read(api.LogQuery{App: "other"}); len(got) != 0 {
		t.Errorf("another app sees %q", got)
	}
	if got := s.Tail("pa", 2); !slices.Equal(got, []string{"line 2", "line 4"}) {
		t.Errorf("tail %q", got)
	}
}

// TestTheLastLinesOfALevel: the limit counts only the lines that are wanted, so that others cannot crowd them out.
func TestTheLastLinesOfALevel(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	web := write(t, s, "pa", "web", "ERROR first", "WARN slow", "no error")
	web.Write(logfmt.Stderr, time.Now(), []byte("Traceback\nINFO started\nDEBUG tick\n"))
	web.Close(true)
	write(t, s, "pb", "resource-db", "ERROR: no such table").Close(true)
	for level, want := range map[string][]string{
		"error": {"ERROR first", "Traceback"}, "warning": {"WARN slow", "Traceback"},
		"info": {"Traceback", "INFO started"}, "": {"INFO started", "DEBUG tick"},
	} {
		var got []string
		q := api.LogQuery{App: "shop", Level: level, Last: 2, Except: []api.ServiceName{"resource-db"}}
		err := s.Read(t.Context(), q, func(lines []api.LogLine) error {
			for _, l := range lines {
				got = append(got, l.Text)
			}
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("level %q: got %q, want %q: %v", level, got, want, err)
		}
	}
}

// TestASearch finds lines by their time, text and release, with those around them, and the newest if there are many.
func TestASearch(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	a, b := write(t, s, "pa", "web"), write(t, s, "pb", "web")
	if _, err := s.Dir("pb", "shop", "web", "RB"); err != nil {
		t.Fatal(err)
	}
	const lines = 40_000 // several segments
	for i := range lines {
		text := "ok"
		if i%1000 == 500 {
			text = "Error"
		}
		a.Write(logfmt.Stdout, time.Unix(int64(i), 0), fmt.Appendf(nil, "a%d %s %080d\n", i, text, 0))
	}
	b.Write(logfmt.Stdout, time.Unix(39_200, 0), []byte("b error\n"))
	a.Close(true)
	b.Close(true)
	for _, tt := range []struct {
		name  string
		query api.LogQuery
		want  string
	}{
		{"text", api.LogQuery{Filter: "Error", Until: time.Unix(1500, 0)}, "a500 a1500"},
		{"time", api.LogQuery{Filter: "Error", Since: time.Unix(1500, 0), Until: time.Unix(2499, 0)}, "a1500"},
		{"case", api.LogQuery{Filter: "ERROR", IgnoreCase: true, Since: time.Unix(38_500, 0)}, "a38500 b a39500"},
		{"expression", api.LogQuery{Filter: `^a1\d500 E`, Regexp: true, Until: time.Unix(12_000, 0)}, "a10500 a11500"},
		{"around", api.LogQuery{Filter: "a7 ", Near: 2, Until: time.Unix(600, 0)}, "(a5) (a6) a7 (a8) (a9)"},
		{"around two", api.LogQuery{Filter: "a[57] ", Regexp: true, Near: 1}, "(a4) a5 (a6) a7 (a8)"},
		{"newest", api.LogQuery{Filter: "Error", Last: 2}, "a38500 a39500"},
		{"newest of old ones", api.LogQuery{Filter: "Error", Last: 2, Until: time.Unix(2000, 0)}, "a500 a1500"},
		{"newest since", api.LogQuery{Filter: "Error", Last: 5, Since: time.Unix(39_000, 0)}, "a39500"},
		{"newest of each log", api.LogQuery{Last: 1, Near: 1}, "b a39999"},
		{"newest with others", api.LogQuery{Filter: "Error", Last: 1, Near: 1}, "(a39499) a39500 (a39501)"},
		{"release", api.LogQuery{Release: "RB"}, "b"},
		{"nothing", api.LogQuery{Filter: "nothing", Last: 3}, ""},
	} {
		var got []string
		tt.query.App = "shop"
		if err := s.Read(t.Context(), tt.query, func(l []api.LogLine) error {
			for _, x := range l {
				word, _, _ := strings.Cut(x.Text, " ")
				if x.Near {
					word = "(" + word + ")"
				}
				got = append(got, word)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(got, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// BenchmarkSearch says how many bytes of logs a node searches in a second.
func BenchmarkSearch(b *testing.B) {
	s, err := Open(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	dir, err := s.Dir("pa", "shop", "web", "")
	if err != nil {
		b.Fatal(err)
	}
	w, err := logfmt.NewWriter(dir, 64<<20)
	if err != nil {
		b.Fatal(err)
	}
	for i := range 300_000 {
		w.Write(logfmt.Stdout, time.Now(), fmt.Appendf(nil, "GET /products/%d?page=2 status=200 duration=%dms agent=Mozilla/5.0 bytes=48213\n", i, i%97))
	}
	w.Close(true)
	for name, q := range map[string]api.LogQuery{
		"text":       {Filter: "products/299999?"},
		"any case":   {Filter: "PRODUCTS/299999?", IgnoreCase: true},
		"expression": {Filter: `products/299999\?.*duration=\d+ms`, Regexp: true},
		"many":       {Filter: "duration=5ms"},
		"newest":     {Filter: "duration=5ms", Last: 100},
	} {
		b.Run(name, func(b *testing.B) {
			q.App = "shop"
			b.SetBytes(int64(s.Size()))
			for b.Loop() {
				found := 0
				err := s.Read(b.Context(), q, func(l []api.LogLine) error {
					found += len(l)
					return nil
				})
				if err != nil || found == 0 {
					b.Fatal(found, err)
				}
			}
		})
	}
}

func TestFollowSeesNewProcesses(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	w := write(t, s, "pa", "web", "first")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var got []string
	err = s.Read(ctx, api.LogQuery{App: "shop", Follow: true}, func(l []api.LogLine) error {
		for _, x := range l {
			got = append(got, x.Stream+" "+x.Text)
			switch x.Text {
			case "first":
				w.Write(logfmt.Stderr, time.Now(), []byte("second\n"))
			case "second":
				write(t, s, "pb", "web", "third")
			case "third":
				s.WriteSystem("pb", "running")
			case "running":
				cancel()
			}
		}
		return nil
	})
	want := []string{"stdout first", "stderr second", "stdout third", "system running"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// TestAReaderGoesOnWhereItStopped: a reader that was interrupted gets the lines of each log after the last one that it
// knows, however the logs were merged.
func TestAReaderGoesOnWhereItStopped(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	a, b := write(t, s, "pa", "web"), write(t, s, "pb", "web")
	for i := range 5 {
		a.Write(logfmt.Stdout, time.Unix(int64(i), 0), []byte(fmt.Sprintf("a%d\n", i)))
		b.Write(logfmt.Stdout, time.Unix(int64(i), 0), []byte(fmt.Sprintf("b%d\n", i)))
	}
	s.WriteSystem("pa", "a word of the rack")
	s.CloseSystem("pa")
	a.Close(true)
	b.Close(true)
	// The reader knows only the first line of a, although it knows newer ones of b.
	q := api.LogQuery{App: "shop", Since: time.Unix(0, 0), After: map[string]api.LogMark{
		api.LogName("pa", false): {At: time.Unix(0, 0), Seq: 1},
		api.LogName("pb", false): {At: time.Unix(3, 0), Seq: 4},
	}}
	var got []string
	if err := s.Read(t.Context(), q, func(lines []api.LogLine) error {
		for _, l := range lines {
			got = append(got, l.Text)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if want := []string{"a1", "a2", "a3", "a4", "b4", "a word of the rack"}; !slices.Equal(got[:3], want[:3]) || len(got) != len(want) || !slices.Contains(got, "b4") || got[5] != want[5] {
		t.Errorf("read %q, want %q", got, want)
	}
}

// TestTheLastLinesOfAnEndedProcessAreWaitedFor: WaitComplete waits until the log of an ended process has its last
// lines.
func TestTheLastLinesOfAnEndedProcessAreWaitedFor(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	w := write(t, s, "pa", "web", "first")
	got := make(chan []string)
	go func() {
		s.WaitComplete(t.Context(), "pa")
		got <- s.Tail("pa", 5)
	}()
	w.Write(logfmt.Stderr, time.Now(), []byte("the reason\n"))
	w.Close(true)
	if lines := <-got; !slices.Equal(lines, []string{"first", "the reason"}) {
		t.Errorf("the last lines are %q", lines)
	}
	began := time.Now()
	s.WaitComplete(t.Context(), "unknown")
	s.WaitComplete(t.Context(), "pa")
	if took := time.Since(began); took >= completeMax {
		t.Errorf("a log that is complete was waited for %s", took)
	}
}

// TestTheOutputOfATaskIsExact: a reader that comes late gets more than other processes keep, byte for byte, in batches
// that fit a message, and can go on behind any of them.
func TestTheOutputOfATaskIsExact(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := s.TaskDir(&api.Assignment{Process: "p", App: "shop", Run: &api.RunSpec{Task: &api.TaskRun{Job: "J"}}})
	if err != nil {
		t.Fatal(err)
	}
	w, err := logfmt.NewWriter(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	want := []byte("\n\n" + strings.Repeat("\x00", logfmt.DefaultMax+4<<20) + "\r\n\xff\xfe")
	w.Write(logfmt.Stdout, time.Now(), want) // so all segments begin at the same time
	q := api.LogQuery{App: "shop", Job: "J", Exact: true, After: map[string]api.LogMark{}}
	var got []byte
	ended, enough := false, errors.New("one batch")
	read := func(lines []api.LogLine) error {
		before := len(got)
		lines, err := pb.Unmarshal[[]api.LogLine](pb.Marshal(lines))
		if err != nil {
			return err
		}
		for _, l := range lines {
			ended = l.End
			if !ended {
				got = append(got, l.Output()...)
				q.After[l.Log()] = api.LogMark{At: l.At, Seq: l.Seq}
			}
		}
		if len(got)-before > 2*batchBytesMax {
			t.Errorf("a batch has %d bytes", len(got)-before)
		}
		return enough
	}
	for errors.Is(s.Read(t.Context(), q, read), enough) {
		if ended {
			t.Fatal("the output ends before its writer")
		}
	}
	w.Close(true)
	if err := s.Read(t.Context(), q, read); !ended || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes, ended: %t, %v", len(got), len(want), ended, err)
	}
}
