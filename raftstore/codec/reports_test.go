package codec

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
)

func drawStatuses(t *rapid.T) map[api.ProcessID]api.ProcessStatus {
	at := rapid.SampledFrom([]time.Time{{}, time.Unix(0, 0).UTC(), time.Unix(1_800_000_000, 5).UTC(), time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)})
	statuses := map[api.ProcessID]api.ProcessStatus{}
	for range rapid.IntRange(0, 5).Draw(t, "processes") {
		s := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Addr: rapid.String().Draw(t, "address"),
			Started: at.Draw(t, "started"), Healthy: at.Draw(t, "healthy")}
		switch rapid.IntRange(0, 4).Draw(t, "what") {
		case 0:
			s.Health, s.Message, s.Lines = api.HealthUnhealthy, "no answer", api.TextsOf([]string{"a", "b"})
		case 1:
			s.State, s.ExitCode, s.Finished = api.StateExited, 1, at.Draw(t, "finished")
		}
		statuses[api.ProcessID(rapid.String().Draw(t, "id"))] = s
	}
	return statuses
}

// TestReportsSurviveTheLog: in the format of any rack, a report is the same after it was written and read.
func TestReportsSurviveTheLog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want, rack := drawStatuses(t), rapid.Uint32Range(state.FormatFirst, state.FormatNewest).Draw(t, "format")
		u := state.Reporting(api.NodeID(rapid.String().Draw(t, "node")), want)
		b, err := Current.EncodeFor(rack, []state.Entry{{At: time.Unix(1, 0).UTC(), Actor: "n1", Command: u}})
		if err != nil {
			t.Fatal(err)
		}
		older := &Schema{Newest: rack, Kinds: Current.Kinds}
		got, err := older.Decode(b)
		if err != nil {
			t.Fatal(err)
		}
		back, statuses := got[0].Command.(state.UpdateProcesses), map[api.ProcessID]api.ProcessStatus{}
		var order []api.ProcessID
		for _, r := range back.Statuses {
			statuses[r.Process], order = r.Status().ProcessStatus, append(order, r.Process)
		}
		if back.Node != u.Node || !reflect.DeepEqual(statuses, want) || !slices.IsSorted(order) {
			t.Fatalf("%+v\ncame back as\n%+v, in the order %q", want, statuses, order)
		}
	})
}

// TestReportsKeepTheirJSON: servers of earlier versions read the statuses as a map, and refuse what they do not know.
func TestReportsKeepTheirJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		earlier := struct {
			Node     api.NodeID
			Statuses map[api.ProcessID]api.ProcessStatus
		}{"n1", drawStatuses(t)}
		want, _ := json.Marshal(earlier)
		if got, err := encodeBody(state.Reporting("n1", earlier.Statuses), state.FormatFirst); string(got) != string(want) {
			t.Fatalf("%s, %v; want %s", got, err, want)
		}
	})
	later := []byte(`{"Node":"n1","Statuses":{"p1":{"state":"running","mood":"good"}}}`)
	if c, err := Current.decodeBody(newBodies(), []byte("update_processes"), state.FormatFirst, later); err == nil {
		t.Errorf("an unknown field was left out: %+v", c)
	}
}

// TestUsualReportsAreShort: the log grows with what each process reports.
func TestUsualReportsAreShort(t *testing.T) {
	now := time.Unix(1_800_000_000, 123).UTC()
	s := api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Addr: "10.192.0.7", Started: now, Healthy: now}
	b, err := encodeReports(state.Reporting("", map[api.ProcessID]api.ProcessStatus{"p1": s}))
	if err != nil || len(b) > 40 {
		t.Errorf("a report takes %d bytes: %v", len(b), err)
	}
	s.PeakMemory = 1
	if processes.ReportOf("p1", api.ProcessReport{ProcessStatus: s}).Other == nil {
		t.Error("a report loses what is not usual")
	}
}

// FuzzReports: reports that are cut or changed give an error or other reports. They never cause a panic, or an
// allocation that is too large for their size.
func FuzzReports(f *testing.F) {
	b, err := encodeReports(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
		"p1": {State: api.StateRunning, Health: api.HealthHealthy, Started: time.Unix(1, 0), Healthy: time.Unix(2, 0)},
		"p2": {State: api.StateExited, ExitCode: 3},
	}))
	if err != nil {
		f.Fatal(err)
	}
	for i := range b {
		f.Add(b[:i])
	}
	f.Add(b)
	f.Add([]byte{0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01})
	f.Fuzz(func(t *testing.T, b []byte) {
		if u, err := decodeReports(b, newBodies()); err == nil {
			if _, err := encodeReports(u); err != nil {
				t.Fatalf("reports that were read cannot be written: %v", err)
			}
		}
	})
}
