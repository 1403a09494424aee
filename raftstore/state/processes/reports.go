package processes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"slipway/api"
)

// Report is the status of a process, as its node reports it. Each process of a rack is reported when it runs and is
// healthy. This usual status has a short form, which takes a quarter of the memory.
type Report struct {
	Process api.ProcessID
	// Addr, Started and Healthy are the usual status. The times are in ns since 1970.
	Addr             string
	Started, Healthy int64
	// Other is any other status; nil for the usual one.
	Other *api.ProcessReport
}

// ReportOf returns the report with a status.
func ReportOf(id api.ProcessID, s api.ProcessReport) Report {
	if s.Seen == nil && usual(&s.ProcessStatus) {
		return Report{Process: id, Addr: s.Addr, Started: s.Started.UnixNano(), Healthy: s.Healthy.UnixNano()}
	}
	return Report{Process: id, Other: new(s)}
}

// usual reports whether a process runs and is healthy, and nothing else is to say.
func usual(s *api.ProcessStatus) bool {
	if s.State != api.StateRunning || s.Health != api.HealthHealthy ||
		!inNanoseconds(s.Started) || !inNanoseconds(s.Healthy) {
		return false
	}
	rest := *s
	rest.State, rest.Health, rest.Addr, rest.Started, rest.Healthy = 0, "", "", time.Time{}, time.Time{}
	return reflect.ValueOf(&rest).Elem().IsZero()
}

// inNanoseconds reports whether a time can be written as ns since 1970. The zero time cannot.
func inNanoseconds(t time.Time) bool { return t.Equal(time.Unix(0, t.UnixNano())) }

// Status returns what was reported.
func (r *Report) Status() api.ProcessReport {
	if r.Other != nil {
		return *r.Other
	}
	return api.ProcessReport{ProcessStatus: api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy,
		Addr: r.Addr, Started: time.Unix(0, r.Started).UTC(), Healthy: time.Unix(0, r.Healthy).UTC()}}
}

// Reports are reports about different processes, sorted by their IDs. As JSON, they are an object with each status.
type Reports []Report

// ReportsOf returns the reports with some statuses.
func ReportsOf(statuses map[api.ProcessID]api.ProcessStatus) Reports {
	all := make(Reports, 0, len(statuses))
	for id, s := range statuses {
		all = append(all, ReportOf(id, api.ProcessReport{ProcessStatus: s}))
	}
	all.Sort()
	return all
}

// Sort puts reports into their order.
func (all Reports) Sort() {
	slices.SortFunc(all, func(a, b Report) int { return cmp.Compare(a.Process, b.Process) })
}

// MarshalJSON implements json.Marshaler.
func (all Reports) MarshalJSON() ([]byte, error) {
	statuses := make(map[api.ProcessID]api.ProcessReport, len(all))
	for i := range all {
		statuses[all[i].Process] = all[i].Status()
	}
	return json.Marshal(statuses)
}

// UnmarshalJSON implements json.Unmarshaler. An unknown field is an error, as everywhere in the log. Times keep their
// zones, as they do on servers of earlier versions that apply the same entry.
func (all *Reports) UnmarshalJSON(doc []byte) error {
	var statuses map[api.ProcessID]*api.ProcessReport
	dec := json.NewDecoder(bytes.NewReader(doc))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&statuses); err != nil {
		return err
	}
	*all = make(Reports, 0, len(statuses))
	for id, s := range statuses {
		*all = append(*all, Report{Process: id, Other: cmp.Or(s, &api.ProcessReport{})})
	}
	all.Sort()
	return nil
}
