package codec

import (
	"encoding/json"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
)

// reportFormat is the format that introduced the encoding of encodeReports. Each process of a rack is reported when it
// runs and is healthy. As JSON, this takes four times as much space, and eight times as long to read.
//
// The encoding: the node, the number of processes, and then each, in the order of their IDs: its ID and its status as
// JSON, empty if it runs and is healthy. In this case follow its address, when it started and when it became healthy,
// in ns since 1970. Numbers and strings are as in a plan.
const reportFormat = state.FormatReports

// encodeReports writes what a node reports about its processes.
func encodeReports(u state.UpdateProcesses) ([]byte, error) {
	w := &writer{b: make([]byte, 0, 48*len(u.Statuses)+32)}
	w.text(string(u.Node))
	w.number(uint64(len(u.Statuses)))
	for _, r := range u.Statuses {
		w.text(string(r.Process))
		if r.Other == nil {
			w.text("")
			w.text(r.Addr)
			w.signed(r.Started)
			w.signed(r.Healthy)
			continue
		}
		doc, err := json.Marshal(r.Other)
		if err != nil {
			return nil, err
		}
		w.text(string(doc))
	}
	return w.b, nil
}

// decodeReports reads what encodeReports wrote.
func decodeReports(b []byte, docs *bodies) (state.UpdateProcesses, error) {
	r := &reader{b: b}
	u := state.UpdateProcesses{Node: api.NodeID(r.text())}
	u.Statuses = make(processes.Reports, r.count(4))
	for i := 0; i < len(u.Statuses) && r.err == nil; i++ {
		s := &u.Statuses[i]
		s.Process = api.ProcessID(r.text())
		doc := r.text()
		if len(doc) == 0 {
			s.Addr, s.Started, s.Healthy = string(r.text()), r.signed(), r.signed()
			continue
		}
		s.Other = &api.ProcessReport{}
		if err := docs.next(doc, s.Other); err != nil {
			return u, fmt.Errorf("process %s: %w", s.Process, err)
		}
	}
	if r.err == nil && len(r.b) > 0 {
		r.err = errCut
	}
	return u, r.err
}
